// The bootstrap script. It monitors the loading of the web app, shows the cause of any failure in #loading, and
// retries.
//
// static_files.go inlines this script in index.html, so it needs no download of its own. It uses only ES2017, so that
// old browsers can run it.

/** @typedef {{url: string, integrity: string, onDemand?: boolean}} PageFile */
/**
 * Page is a fetched index.html, with the app version and the files that it lists. version is empty for a page that
 * isn't Parley's.
 * @typedef {{version: string, files: PageFile[], response: Response}} Page
 */
/**
 * Early holds the requests that a signed-in browser starts while the scripts are still loading, to speed up startup.
 * The code that takes over one of these requests deletes its field.
 * @typedef {object} Early
 * @property {WebSocket} [socket] an opened socket on which nothing has been sent
 * @property {{device: string, stop: AbortController, result: Promise<{answer: any, tookMs: number}>}} [session] the
 *   request for /api/session. answer is null if it failed
 */

/* exported Start */
var Start = (() => {
  // If no file arrives for STALL_MS, a notice is shown. After another STALL_MS, loading is retried.
  const STALL_MS = 4000;
  const DOWNLOAD_MS = 15000;
  // After this many consecutive reloads of one version, reloads back off exponentially, starting at one minute.
  const QUICK_RELOADS = 4;
  // The number of initial reload attempts that use the service worker's cached files, without contacting a server.
  const KEPT_RELOADS = 2;
  // The early session request and socket are discarded if the app hasn't taken them over within this time.
  const EARLY_MS = 5000;
  const CACHE = 'page'; // the cache that worker.js serves from

  const version = document.documentElement.dataset.version;
  const box = /** @type {HTMLElement} */ (document.getElementById('loading'));
  const line = /** @type {HTMLElement} */ (box.querySelector('p'));
  const again = Object.assign(document.createElement('button'), {
    textContent: 'Try again now',
    hidden: true,
    onclick: () => location.reload(),
  });
  // The reload count is stored in window.name, which survives a reload and works when storage is blocked.
  const reloads = Number(window.name.split(`${version} reloads `)[1]) || 0;
  /**
   * The paths of the files that have downloaded completely.
   * @type {Set<string>}
   */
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

  // storageProblem returns an error message if the browser blocks cookies, web storage or IndexedDB, and undefined
  // otherwise.
  async function storageProblem() {
    const allow = 'Allow cookies and site data for this site, or leave private browsing.';
    if (!navigator.cookieEnabled)
      return `This browser blocks cookies. Parley needs them to keep you signed in. ${allow}`;
    try {
      for (const storage of [localStorage, sessionStorage]) {
        // Write only to an empty storage, so that a full one isn't reported as blocked.
        if (!storage.length) storage.setItem('probe', '');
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
   * get fetches a URL and waits for the whole body. It then cancels the timeout, because a later abort would invalidate
   * a response that has yet to be cached.
   * @param {string} url
   * @param {RequestInit} options
   */
  async function get(url, options, withinMs = DOWNLOAD_MS) {
    const stop = new AbortController();
    const late = setTimeout(() => stop.abort(), withinMs);
    const response = await fetch(url, Object.assign({ signal: stop.signal }, options));
    // With an integrity hash, fetch has already waited for the body.
    if (!options.integrity) await response.clone().text();
    clearTimeout(late);
    return response;
  }

  /**
   * fetchPage fetches index.html and parses its version and file list. A proxy's redirect to its own sign-in form is
   * returned as a page without a version.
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
      await get('/', { cache: 'reload' }).catch(silent); // replace the truncated copy in the HTTP cache
      throw new Error('The app did not download completely.');
    }
    const links = version ? [...html.matchAll(/"(\/v\/[^"]+)" integrity="([^"]+)"/g)] : [];
    const template = html.search(/<template id="on-demand">\s|$/);
    const files = links.map((link) => ({ url: link[1], integrity: link[2], onDemand: link.index > template }));
    return { version, files, response };
  }

  /**
   * download fetches a file and verifies its hash. It makes several attempts, because a proxy may route to servers that
   * run other versions. During startup, retry calls it again later. A running app has no such loop, so it makes more
   * attempts here if they fail quickly.
   * @param {PageFile} file
   * @param {boolean} [fresh] whether to bypass the HTTP cache
   */
  async function download({ url, integrity }, fresh) {
    const until = phase === 'running' ? performance.now() + DOWNLOAD_MS : 0;
    for (let tries = 0; tries < 4 || (tries < 32 && performance.now() < until); tries++) {
      // Extend the timeout with each attempt, because shared.js can take longer on a slow connection.
      const withinMs = DOWNLOAD_MS * Math.min(tries + 1, 4);
      const response = await get(url, { integrity, cache: fresh || tries ? 'reload' : 'force-cache' }, withinMs).catch(
        () => null,
      );
      const type = url.endsWith('.css') ? 'css' : 'script';
      if (response && response.ok && `${response.headers.get('Content-Type')}`.includes(type)) return response;
    }
    // A failed integrity check hides the HTTP status, so send a HEAD request to find the cause.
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

  /**
   * nameOf returns a file's path without the /v/VERSION/ prefix. It keeps the folder, because file names aren't unique.
   * @param {string} url
   */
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

  // isKept reports whether the service worker would serve a reload from its cache.
  const isKept = () =>
    navigator.serviceWorker &&
    navigator.serviceWorker.controller &&
    caches.match('/', { cacheName: CACHE, ignoreVary: true }).catch(() => null);

  // retry reloads the app, but only after checking that the reload can succeed, because the browser's own error page
  // would never retry.
  async function retry() {
    try {
      // Cancel pending loads, because Firefox delays other requests while a style sheet hangs.
      window.stop();
      const problem = await storageProblem();
      if (problem) throw new Error(problem);
      // The browser may have dropped requests while stopping or replacing the service worker, so try a plain reload
      // first.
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
      // Clear the cached files, because they may be the cause of the failure.
      if (window.caches) await caches.delete(CACHE).catch(() => {});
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
    // Prefer to report a storage problem, because blocked storage also makes scripts throw.
    tryAgain((await storage) || why);
  }

  /**
   * @param {EventTarget | null} node
   * @returns {string} the path of the app file that node loads, or an empty string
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
    const { device } = JSON.parse(localStorage.getItem('servers') || '{}'); // written by net/servers.js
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

  // ready is called by main.js. It resolves if the app can start, and otherwise stays pending forever.
  async function ready() {
    if (phase === 'loading') clearTimeout(timer);
    if ((await storage) || phase === 'failed') await new Promise(() => {});
    phase = 'running';
    // Move the app's scripts out of the body, so that any script found in the body indicates a bug.
    document.head.append(...document.body.querySelectorAll('script'));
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

  // Use inline styles, because page.css may be the file that failed to load.
  box.style.cssText =
    'max-width: 30em; margin: 20vh auto auto; padding: 0 24px; font: 1rem/1.5 system-ui, sans-serif; text-align: center';
  line.style.margin = '12px 0 16px';
  box.append(again);
  const storage = isTooOld() ? null : storageProblem();
  if (storage) {
    // Errors are ignored here, because the app repeats the request and reports any problem.
    askEarly().catch(() => {});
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
