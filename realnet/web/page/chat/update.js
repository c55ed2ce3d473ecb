// Caches the web app's files for worker.js, and updates this tab to the version that its server runs.
//
// During a rolling upgrade, one address may serve two versions. A tab keeps its current version as long as any response
// reports it.
//
// Each check costs the server a TLS handshake, so checks are rare. A server changes version only by restarting, which
// closes the tab's socket and triggers a check. The other servers may be upgraded later without the tab noticing, so
// checks then continue with exponential backoff.

import { firstScreen, on, sleep, state } from '../lib/state.js';
import { unsentTexts } from '../net/sender.js';
import './installed.js';

// Service workers are unavailable in some private windows.
const workers = /** @type {ServiceWorkerContainer | undefined} */ (navigator.serviceWorker);
// Whether the app was loaded from the server and not from the service worker's cache. It is recorded now, because a
// worker may take control of the tab later.
const fromServer = !workers?.controller;

await Start.running; // start.js handles loading until then

const WORKER = '/worker.js';
// The tab updates only after this many consecutive responses have reported the same other version.
const ANSWERS = 12;
const MIN_PAUSE_MS = 60000;
const MAX_PAUSE_MS = 60 * 60000;
// A visibility change triggers a check if the last one is older than this.
const STALE_MS = 15 * 60000;
const RECHECK_MS = 10000; // the check interval while the server has another version
// A tab downgrades only after the earlier version has been served for this long, because a proxy may just have picked a
// server that isn't upgraded yet.
const GOING_BACK_MS = 5 * 60000;
const IDLE_MS = 10000;

/** @type {{createScriptURL(asked: string): string}} */
const onlyTheWorker = { createScriptURL: () => WORKER };
/** @type {typeof onlyTheWorker} */
const policy = Reflect.get(window, 'trustedTypes')?.createPolicy('service-worker', onlyTheWorker) ?? onlyTheWorker;
// The version that this tab reloaded itself to update to, or null if the page was loaded for another reason.
const expected = sessionStorage.getItem('updating');
/**
 * The app version that the server has consistently reported instead of this tab's, and since when. It is null if there
 * is none.
 * @type {{version: string, since: number} | null}
 */
let other = null;
let lastInput = -Infinity;
let checkedAt = 0; // from Date.now, which advances while the device sleeps
let pauseMs = MIN_PAUSE_MS;
let dueTimer = 0;
let wake = () => {};

/** @returns {string[]} the versions that tabs have updated from, and the empty one of a foreign page */
const earlierVersions = () => ['', ...(localStorage.getItem('earlier versions')?.split(' ') ?? [])];

/** @param {Response | undefined} index */
const versionOf = async (index) => (await index?.text())?.match(/data-version="(\w+)"/)?.[1];

// keepWorker registers the service worker and checks for a new version of it. A browser checks only on page load, when
// it may reach a server that isn't upgraded yet.
async function keepWorker() {
  const registration = await workers?.register(policy.createScriptURL(WORKER));
  if (registration?.active) await registration.update().catch(() => {}); // retried at the next check
}

/**
 * isWorthCaching reports whether this browser is likely to need a file. Only administrators cache the administration UI,
 * which they need most when the origin server is down, and the rarely used parts. url may be from another version, so
 * '/admin' must match the administration UI in every version.
 * @param {string} url
 */
const isWorthCaching = (url) =>
  url.includes('/parts/bots/')
    ? document.querySelector('link[href*="/parts/bots/"]')
    : state.me.admin || !/\/(admin|cleanup|previews|team_emoji)/.test(url);

/**
 * keep caches a version's files, so that the next load uses that version. index.html is written last, so a partly
 * cached version is never used.
 * @param {Page} page
 * @param {boolean} replace whether to replace a different cached version
 */
async function keep(page, replace) {
  const cache = workers && (await caches.open(Start.CACHE).catch(() => null));
  if (!cache) return;
  const before = await versionOf(await cache.match('/', { ignoreVary: true }));
  if (before && before !== page.version && !replace) return;
  const kept = (await cache.keys()).map(({ url }) => new URL(url).pathname);
  const missing = page.files.filter(({ url }) => !kept.includes(url) && isWorthCaching(url));
  const responses = await Promise.all(missing.map((file) => Start.download(file)));
  try {
    await Promise.all(missing.map(({ url }, i) => cache.put(url, responses[i])));
    // Store index.html even for the same version, because its Content Security Policy depends on server settings.
    await cache.put('/', page.response);
  } catch {
    // The disk is full. Clear the cache, because the old files would otherwise mask the new version.
    return caches.delete(Start.CACHE);
  }
  if (before === page.version && kept.includes('/icon.svg')) return;
  // Keep the previous version's files too, because another tab may still be loading them.
  const unused = kept.filter((path) => path.startsWith('/v/') && ![page.version, before].includes(path.split('/')[2]));
  await Promise.all(unused.map((path) => cache.delete(path, { ignoreVary: true })));
  // If this fails, the next check tries again.
  await cache.add(new Request('/icon.svg', { signal: AbortSignal.timeout(RECHECK_MS) })).catch(() => {});
}

// forget clears the cached app files when the address serves a page that isn't Parley's, such as a proxy's sign-in form,
// which the cache would otherwise mask. A service worker that may have a push subscription stays registered, because
// unregistering would cancel it. With an empty cache, the worker passes every request through.
async function forget() {
  if (!workers) return;
  await caches.delete(Start.CACHE);
  if (window.Notification?.permission !== 'granted') await (await workers.getRegistration())?.unregister();
}

/**
 * check compares versions and caches the server's files. It returns true if the tab should reload to switch versions.
 * @param {boolean} opened whether the user has just opened or reloaded the app, and so expects the server's version
 */
async function check(opened) {
  const versions = new Set();
  let page;
  for (let n = 0; n < ANSWERS && page?.version !== Start.version; n++) {
    page = await Start.fetchPage();
    versions.add(page.version);
  }
  if (!page || page.version === Start.version || versions.size > 1) {
    other = null;
    if (!page || page.version !== Start.version) return false;
    keepWorker().catch((error) =>
      console.warn('Service worker registration failed, so reloading requires this server.', error),
    );
    await keep(page, opened && fromServer);
    return false;
  }
  if (other?.version !== page.version) other = { version: page.version, since: opened ? -Infinity : performance.now() };
  if (earlierVersions().includes(page.version) && performance.now() - other.since < GOING_BACK_MS) return false;
  await (page.version ? keep(page, true) : forget());
  return true;
}

// isQuiet reports whether the tab can reload without interrupting the user. Drafts and pending messages survive a
// reload, but an upload would restart.
function isQuiet() {
  // During an SSO callback, the identity provider's response exists only in memory.
  if (location.pathname === '/signin' && !location.search) return false;
  const idleMs = performance.now() - lastInput;
  if (document.querySelector('#signin:not([hidden])')) return idleMs === Infinity;
  if (document.querySelector('dialog[open], .uploading')) return false;
  const isReading = getSelection()?.toString() || document.querySelector('#panel:not([hidden])');
  return document.hidden || (idleMs >= IDLE_MS && !isReading);
}

async function reloadIfQuiet() {
  if (state.device) await unsentTexts(); // wait for any write to the outbox to finish
  if (!isQuiet() || !other) return;
  try {
    sessionStorage.setItem('updating', other.version);
    localStorage.setItem(
      'earlier versions',
      [
        ...earlierVersions()
          .filter((v) => v && v !== other?.version)
          .slice(-4),
        Start.version,
      ].join(' '),
    );
  } finally {
    location.reload();
  }
}

// Add jitter, because all tabs of a failed server reconnect at once and must not all check at once too.
const randomPauseMs = () => pauseMs * (0.5 + Math.random());

function checkDue() {
  dueTimer = 0;
  wake();
}

function checkSoon() {
  pauseMs = MIN_PAUSE_MS;
  dueTimer ||= setTimeout(checkDue, randomPauseMs());
}

async function follow() {
  if (!fromServer) await firstScreen;
  // If the reload loaded an unexpected version, pause to avoid a reload loop.
  if (expected !== null && expected !== Start.version) await sleep(MIN_PAUSE_MS);
  for (let opened = expected === null; ; opened = false) {
    const woken = new Promise((resolve) => {
      wake = () => resolve(null);
    });
    checkedAt = Date.now();
    pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS);
    try {
      // Only one tab checks at a time. Tabs share the cache, and two that alternate at a round-robin proxy could each
      // see only one server.
      if (await (navigator.locks?.request('update', () => check(opened)) ?? check(opened))) await reloadIfQuiet();
    } catch {
      // The server is unreachable, which the banner already shows.
    }
    await Promise.race([sleep(other ? RECHECK_MS : randomPauseMs()), woken]);
  }
}

for (const type of ['keydown', 'input', 'pointerdown', 'touchmove', 'wheel', 'compositionupdate']) {
  addEventListener(
    type,
    () => {
      lastInput = performance.now();
    },
    { capture: true, passive: true },
  );
}
document.addEventListener('visibilitychange', () => (other || Date.now() - checkedAt > STALE_MS) && wake());
on('offline', checkSoon); // a new server version may reject this tab's socket
on('online', checkSoon);
on('upgraded', checkSoon);
sessionStorage.removeItem('updating');
follow();
