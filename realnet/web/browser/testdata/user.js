// The user in TestRandomSession. It acts and looks only through the document, and records what it has done and seen. It
// runs in the page, so that nothing can happen between a look and the next key.

(() => {
  // The user types the next text without looking at the field for this long after Enter.
  const BLIND_MS = 1000;
  // A message that stays on the screen for this long has been read.
  const READ_MS = 520;

  const all = (css, parent = document) => [...parent.querySelectorAll(css)].filter((node) => node.checkVisibility());
  const pause = (ms) => new Promise((done) => void setTimeout(done, ms));
  const pane = () => all('#thread')[0] ?? document.getElementById('talk');
  const field = () => pane().querySelector('textarea');
  const press = (key) => field().dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true, cancelable: true }));
  const view = () => location.hash + field().placeholder;

  // place returns the name of the conversation or thread that the composer says it writes to.
  const place = () => (pane().id === 'thread' ? 'thread' : field().placeholder.replace('Message ', ''));

  let lastEnter = { view: '', at: -Infinity };
  const cameBack = [];
  const clicks = [];

  // look takes note of the texts that have come back, and clears them away.
  function look() {
    for (const row of all('.returned > :has(button)', pane())) {
      cameBack.push(row.querySelector('bdi').textContent);
      row.querySelector('button:last-child').click();
    }
    const input = field();
    if (!input.value) return;
    cameBack.push(...input.value.split('\n'));
    input.select();
    input.focus();
    document.execCommand('delete');
  }

  async function cancelDialog() {
    for (let dialog; (dialog = document.querySelector('dialog[open]'));) {
      const closed = new Promise((done) => dialog.addEventListener('close', done, { once: true }));
      dialog.querySelector('.close').click();
      await closed;
      await pause(0);
      lastEnter.at = -Infinity;
    }
  }

  function visibleMessages() {
    const frame = pane().querySelector('.scroller').getBoundingClientRect();
    return all('article[data-seq]', pane())
      .filter(
        (node) =>
          node.getBoundingClientRect().bottom > frame.top && node.getBoundingClientRect().bottom <= frame.bottom,
      )
      .map((node) => Number(node.dataset.seq));
  }

  window.user = {
    // enter types a text and presses Enter. It returns the place that the text was addressed to.
    async enter(text) {
      await cancelDialog();
      press('x');
      if (view() !== lastEnter.view || performance.now() - lastEnter.at > BLIND_MS) look();
      field().focus();
      field().setSelectionRange(field().value.length, field().value.length);
      document.execCommand('insertText', false, text);
      const addressed = place();
      lastEnter = { view: view(), at: performance.now() };
      press('Enter');
      await pause(20);
      return addressed;
    },

    async open(hash) {
      await cancelDialog();
      lastEnter.at = -Infinity;
      location.hash = hash;
      await pause(20);
      return true;
    },

    // read returns the messages that have stayed on the screen for long enough to be read.
    async read() {
      await cancelDialog();
      const [before, seqs] = [view(), visibleMessages()];
      await pause(READ_MS);
      const hasStayed = view() === before && !document.querySelector('dialog[open]');
      return { place: place(), seqs: hasStayed ? visibleMessages().filter((seq) => seqs.includes(seq)) : [] };
    },

    // click clicks a bot's button that it hasn't clicked before, if there is one.
    async click() {
      await cancelDialog();
      const button = all('.bot-buttons button').findLast((b) => !clicks.includes(b.textContent));
      if (button) clicks.push(button.textContent);
      button?.click();
      return button?.textContent ?? '';
    },

    async collect() {
      await cancelDialog();
      look();
      return cameBack;
    },
  };
})();
