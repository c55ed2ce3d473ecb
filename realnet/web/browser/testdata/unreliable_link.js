// Runs before the web app in TestRandomSession, and puts an unreliable link between the app and its server. Frames stay
// in order, and those in flight are lost when the link drops.

(() => {
  const sockets = new Set();
  const link = { delayMs: 0, isUp: true };
  const delay = () => new Promise((done) => void setTimeout(done, link.delayMs));

  window.setLink = (isUp, delayMs) => {
    const hasChanged = isUp !== link.isUp;
    Object.assign(link, { isUp, delayMs });
    for (const socket of isUp ? [] : sockets) socket.close();
    if (hasChanged) dispatchEvent(new Event(isUp ? 'online' : 'offline'));
    return true;
  };
  Object.defineProperty(navigator, 'onLine', { get: () => link.isUp });

  window.WebSocket = class extends WebSocket {
    #sent = Promise.resolve();
    #received = Promise.resolve();
    #receive = null;

    constructor(url) {
      super(url);
      sockets.add(this);
      this.addEventListener('message', (event) => {
        this.#received = this.#after(this.#received, () => this.#receive?.(event));
      });
      if (!link.isUp) this.close();
    }

    #after(previous, step) {
      return Promise.all([previous, delay()]).then(() => this.readyState === WebSocket.OPEN && step());
    }

    send(text) {
      this.#sent = this.#after(this.#sent, () => super.send(text));
    }

    get onmessage() {
      return this.#receive;
    }

    set onmessage(receive) {
      this.#receive = receive;
    }
  };

  const realFetch = window.fetch.bind(window);
  window.fetch = async (...args) => {
    await delay();
    if (!link.isUp) throw new TypeError('the link is down');
    return realFetch(...args);
  };
})();
