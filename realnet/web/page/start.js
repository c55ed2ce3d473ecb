// Watches the page load. Whatever fails, it says what in #loading, and tries again.
//
// files.go writes this script into index.html, so it cannot fail to arrive by itself.
// It keeps to ES2017, so old browsers can run it.

/** @typedef {{url: string, integrity: string, onDemand?: boolean}} PageFile */
/**
 * @typedef {{version: string, files: PageFile[], response: Response}} Page
 *   version is empty for 0.2, and for what is not Parley
 */
/**
 * @typedef {object} Early what a browser that is signed in asks of the page's own address, while the scripts load.
 *   Who uses a field deletes it
 * @property {WebSocket} [socket] nothing is sent on it
 * @property {{device: string, stop: AbortController, result: Promise<{answer: any, tookMs: number}>}} [session]
 *   answer is null after a failure
 */

/* exported Start */
var Start = (() => {
  const STALL_MS = 4000; // without any file arriving. The page then says so, and after as long again it begins anew.
  const DOWNLOAD_MS = 15000;
  const QUICK_RELOADS = 4; // in a row, of one version. The next waits for a minute, and each further one twice as long.
  const KEPT_RELOADS = 2; // so many of those use the kept files, and ask no server
  const EARLY_MS = 5000; // a page that takes longer to start asks anew
  const CACHE = 'page'; // worker.js reads it

  const version = document.documentElement.dataset.version;
  const box = /** @type {HTMLElement} */ (document.getElementById('loading'));
  const line = /** @type {HTMLElement} */ (box.querySelector('p'));
  const again = Object.assign(document.createElement('button'), {
    textContent: 'Try again now',
    hidden: true,
    onclick: () => location.reload(),
  });
  // the name outlasts a reload, and needs no storage
  const reloads = Number(window.name.split(`${version} reloads `)[1]) || 0;
  /** @type {Set<string>} the paths of the files that have arrived whole */
  const arrived = new Set();
  /** @type {'loading' | 'failed' | 'running'} */
  let phase = 'loading';
  let cause = '';
  let timer = 0;
  let attempts = reloads;
  let onRunning = () => {};
  const running = new Promise((resolve) => {
    onRunning = () => resolve(null);
  });

  /** @param {string} text */
  function say(text) {
    if (line.textContent !== text) line.textContent = text;
    again.hidden = phase !== 'failed';
  }

  /** @param {number} ms @param {() => unknown} action */
  function after(ms, action) {
    clearTimeout(timer);
    timer = setTimeout(action, ms);
  }

  function isTooOld() {
    try {
      return !(
        CSS.supports('selector(:has(a))') &&
        [
          ''.toWellFormed,
          [].at,
          crypto.randomUUID,
          AbortSignal.timeout,
          HTMLDialogElement,
          BroadcastChannel,
          WebSocket,
        ].every(Boolean)
      );
    } catch (_) {
      return true;
    }
  }

  // storageProblem says what the browser forbids, or nothing.
  async function storageProblem() {
    const allow = 'Allow cookies and site data for this site, or leave private browsing.';
    if (!navigator.cookieEnabled)
      return `This browser blocks cookies. Parley needs them to keep you signed in. ${allow}`;
    try {
      for (const storage of [localStorage, sessionStorage]) {
        if (!storage.length) storage.setItem('probe', ''); // one that is merely full passes
        storage.removeItem('probe');
      }
    } catch (_) {
      return `This browser blocks local storage. Parley needs it to save your drafts. ${allow}`;
    }
    return new Promise((resolve, reject) => {
      const opening = indexedDB.open('probe');
      opening.onerror = reject;
      opening.onsuccess = () => resolve(opening.result.close());
      setTimeout(
        resolve,
        10000,
        'This browser’s storage (IndexedDB) is not responding. If this continues, restart the browser.',
      );
    }).catch(
      () => `This browser blocks IndexedDB. Parley needs it to store your messages until they are sent. ${allow}`,
    );
  }

  /**
   * get returns when the body has arrived.
   * Its time limit ends then, or it would destroy a response that waits to be kept.
   * @param {string} url
   * @param {RequestInit} options
   */
  async function get(url, options, withinMs = DOWNLOAD_MS) {
    const stop = new AbortController();
    const late = setTimeout(() => stop.abort(), withinMs);
    const response = await fetch(url, Object.assign({ signal: stop.signal }, options));
    if (!options.integrity) await response.clone().text(); // with a hash, fetch has waited for it
    clearTimeout(late);
    return response;
  }

  /**
   * fetchPage asks the server for index.html. A proxy's redirect to its own sign-in counts as a page.
   * @returns {Promise<Page>}
   */
  async function fetchPage() {
    const silent = () =>
      Promise.reject(new Error(navigator.onLine ? 'The server is not responding.' : 'You are offline.'));
    const response = await get('/', { cache: 'no-cache', redirect: 'manual' }).catch(silent);
    if (response.status > 403) throw new Error(`The server returned error ${response.status}.`);
    const html = await response.clone().text();
    const [, version = ''] = html.match(/<html [^>]*data-version="(\w+)"/) || [];
    if (response.ok && (version || !html.includes('<body')) && !html.trim().endsWith('</html>')) {
      await get('/', { cache: 'reload' }).catch(silent); // replaces what the browser has cached
      throw new Error('The app did not download completely.');
    }
    const links = version ? [...html.matchAll(/"(\/v\/[^"]+)" integrity="([^"]+)"/g)] : [];
    const template = html.search(/<template id="on-demand">\s|$/);
    const files = links.map((link) => ({ url: link[1], integrity: link[2], onDemand: link.index > template }));
    return { version, files, response };
  }

  /**
   * download gets a file whole. It asks several times, as a proxy may choose servers of other versions. While the page
   * starts, retry asks again later. A running page has no such loop, so it asks more often here, if answers come
   * quickly.
   * @param {PageFile} file
   * @param {boolean} [fresh] do not trust the browser's cache
   */
  async function download({ url, integrity }, fresh) {
    const until = phase === 'running' ? performance.now() + DOWNLOAD_MS : 0;
    for (let tries = 0; tries < 4 || (tries < 32 && performance.now() < until); tries++) {
      const withinMs = DOWNLOAD_MS * Math.min(tries + 1, 4); // a slow line needs longer for shared.js
      const response = await get(url, { integrity, cache: fresh || tries ? 'reload' : 'force-cache' }, withinMs).catch(
        () => null,
      );
      const type = url.endsWith('.css') ? 'css' : 'script';
      if (response && response.ok && `${response.headers.get('Content-Type')}`.includes(type)) return response;
    }
    // a wrong hash hides the status
    const answer = await get(url, { method: 'HEAD', cache: 'no-store' }).catch(() => null);
    throw new Error(
      notLoaded(
        url,
        !answer
          ? 'the server is not responding'
          : answer.ok
            ? 'the download is corrupt'
            : `the server returned error ${answer.status}`,
      ),
    );
  }

  /** nameOf leaves out /v/VERSION/. Files of different folders may have the same name. @param {string} url */
  const nameOf = (url) => url.split('/').slice(3).join('/');

  /** @param {string} url */
  const notLoaded = (url, why = '') => `Parley could not load ${nameOf(url)}${why && `: ${why}`}.`;

  /** @param {string} why */
  function tryAgain(why) {
    cause = why;
    say(`${why} Trying again…`);
    after(Math.min(500 * 2 ** attempts++, 8000), retry);
  }

  function reload() {
    window.name = `${version} reloads ${reloads + 1}`;
    location.reload();
  }

  // isKept says whether the worker would answer a reload.
  const isKept = () =>
    navigator.serviceWorker &&
    navigator.serviceWorker.controller &&
    caches.match('/', { cacheName: CACHE, ignoreVary: true }).catch(() => null);

  // retry reloads only when that will help: a browser's own error page would not try again.
  async function retry() {
    try {
      window.stop(); // Firefox holds back other requests while a style sheet hangs
      const problem = await storageProblem();
      if (problem) throw new Error(problem);
      // a browser that stops or replaces the worker may drop its requests
      if (reloads < KEPT_RELOADS && (await isKept())) return reload();
      const page = await fetchPage();
      await Promise.all(
        page.files
          .filter((file) => !file.onDemand && !arrived.has(file.url))
          .map((file) => download(file, true).then(() => arrived.add(file.url))),
      );
      if (
        page.version === version &&
        reloads >= QUICK_RELOADS &&
        performance.now() < 60000 * 2 ** (reloads - QUICK_RELOADS)
      ) {
        say(`${cause} Reloading did not help. If this continues, contact an administrator.`);
        return after(60000, retry);
      }
      if (window.caches) await caches.delete(CACHE).catch(() => {}); // the kept files may be the cause
      reload();
    } catch (error) {
      tryAgain(/** @type {Error} */ (error).message);
    }
  }

  /** @param {string} why */
  async function fail(why) {
    if (phase === 'failed') return;
    phase = 'failed';
    clearTimeout(timer);
    if (!box.isConnected) document.body.prepend(box);
    // blocked storage makes scripts throw
    tryAgain((await storage) || why);
  }

  /**
   * @param {EventTarget | null} node
   * @returns {string} the path of the file that node loads, if it is one of the page's
   */
  const fileOf = (node) =>
    (node instanceof Element &&
      node.hasAttribute('integrity') &&
      (node.getAttribute('src') || node.getAttribute('href'))) ||
    '';

  function stalled() {
    const late = [...document.querySelectorAll('[integrity]')].map(fileOf).find((url) => !arrived.has(url));
    const why = `Parley is still waiting for ${late ? nameOf(late) : 'the rest of the app'}.`;
    say(why);
    after(STALL_MS, () => fail(why));
  }

  const isShown = () => document.querySelector('#app:not([hidden]), #signin:not([hidden])');

  /** @param {Event} event */
  function onError(event) {
    if (isShown()) return;
    if (fileOf(event.target)) fail(notLoaded(fileOf(event.target)));
    else if (event instanceof ErrorEvent && event.filename.startsWith(location.origin))
      fail(`Parley could not start: ${event.message}.`);
  }

  /** @type {Early} */
  const early = {};

  async function askEarly() {
    const { device } = JSON.parse(localStorage.getItem('servers') || '{}'); // net/servers.js writes it
    if (!device) return;
    const [began, stop] = [performance.now(), new AbortController()];
    const answer = fetch('/api/session', { cache: 'no-store', signal: stop.signal })
      .then((response) => response.json())
      .catch(() => null);
    early.session = { device, stop, result: answer.then((answer) => ({ answer, tookMs: performance.now() - began })) };
    setTimeout(() => {
      if (early.session) stop.abort();
      if (early.socket) early.socket.close();
      delete early.session;
    }, EARLY_MS);
    early.socket = new WebSocket(`${location.origin.replace('http', 'ws')}/api/socket?device=${device}`);
  }

  // ready is for main.js. It returns if the page can start, and otherwise never.
  async function ready() {
    if (phase === 'loading') clearTimeout(timer);
    if ((await storage) || phase === 'failed') await new Promise(() => {});
    phase = 'running';
    document.head.append(...document.body.querySelectorAll('script')); // so that a script in the body is always a fault
    onRunning();
    say('Connecting…');
    after(
      3000,
      () => document.querySelector('#banner:empty') && say('The server has not responded yet. Trying again…'),
    );
    new MutationObserver((_, observer) => {
      if (!isShown()) return;
      window.name = '';
      observer.disconnect();
    }).observe(document.body, { subtree: true, attributeFilter: ['hidden'] });
  }

  // page.css may be what is missing.
  box.style.cssText =
    'max-width: 30em; margin: 20vh auto auto; padding: 0 24px; font: 1rem/1.5 system-ui, sans-serif; text-align: center';
  line.style.margin = '12px 0 16px';
  box.append(again);
  const storage = isTooOld() ? null : storageProblem();
  if (storage) {
    askEarly().catch(() => {}); // the page asks again, and says what is wrong
    say('Loading…');
    after(STALL_MS, stalled);
    new PerformanceObserver(() => phase === 'loading' && after(STALL_MS, stalled)).observe({ type: 'resource' });
    document.addEventListener('load', (event) => arrived.add(fileOf(event.target)), true);
    addEventListener('error', onError, true);
    storage.then((problem) => problem && fail(problem));
  } else {
    phase = 'failed';
    say('This browser is too old for Parley. Use Safari 16.4, Chrome 111, Firefox 121, or a later version.');
  }
  return { CACHE, version, early, ready, running, fetchPage, download };
})();
