// Keeps the page's files for worker.js, and moves this tab to the version that its server has.
//
// During a rolling upgrade one address may answer with two versions.
// A tab stays with its own while that is among the answers.
//
// Each check costs a server a TLS handshake, so a tab checks rarely. A server gets a new version only by a restart,
// which ends the tab's socket. The other servers may be upgraded later and unnoticed, so the checks go on after that,
// with pauses that double.

import { firstScreen, on, sleep, state } from '../lib/state.js';
import { unsentTexts } from '../net/sender.js';
import './installed.js';

// some private windows have none
const workers = /** @type {ServiceWorkerContainer | undefined} */ (navigator.serviceWorker);
const fromServer = !workers?.controller; // how the page was loaded. A worker may claim the tab later

await Start.running; // until then start.js is in charge

const WORKER = '/worker.js';
const ANSWERS = 12; // in a row must name the other version
const MIN_PAUSE_MS = 60000;
const MAX_PAUSE_MS = 60 * 60000;
const STALE_MS = 15 * 60000; // a tab that is shown or hidden checks if its last check is so old
const RECHECK_MS = 10000; // while the server has another version
// an earlier version must last this long: a proxy may just have chosen a server that is not upgraded yet
const GOING_BACK_MS = 5 * 60000;
const IDLE_MS = 10000;

/** @type {{createScriptURL(asked: string): string}} */
const onlyTheWorker = { createScriptURL: () => WORKER };
/** @type {typeof onlyTheWorker} */
const policy = Reflect.get(window, 'trustedTypes')?.createPolicy('service-worker', onlyTheWorker) ?? onlyTheWorker;
const expected = sessionStorage.getItem('updating'); // not null if this file has caused the load
/** @type {{version: string, since: number} | null} the only version that the server has named since then */
let other = null;
let lastInput = -Infinity;
let checkedAt = 0; // by Date.now, which goes on while the device sleeps
let pauseMs = MIN_PAUSE_MS;
let dueTimer = 0;
let wake = () => {};

/** @returns {string[]} the versions that tabs have left, and that of 0.2 */
const earlierVersions = () => ['', ...(localStorage.getItem('earlier versions')?.split(' ') ?? [])];

/** @param {Response | undefined} index */
const versionOf = async (index) => (await index?.text())?.match(/data-version="(\w+)"/)?.[1];

// keepWorker also fetches a worker of another version.
// A browser looks for one only when a page loads, and may then reach an old server.
async function keepWorker() {
  const registration = await workers?.register(policy.createScriptURL(WORKER));
  if (registration?.active) await registration.update().catch(() => {}); // the next check asks again
}

/**
 * keep makes a version the one that the next load gets.
 * index.html is written last, so a half-kept version is never used.
 * @param {Page} page
 * @param {boolean} replace also if another version is kept
 */
async function keep(page, replace) {
  const cache = workers && (await caches.open(Start.CACHE).catch(() => null));
  if (!cache) return;
  const before = await versionOf(await cache.match('/', { ignoreVary: true }));
  if (before && before !== page.version && !replace) return;
  const kept = (await cache.keys()).map(({ url }) => new URL(url).pathname);
  // Only administrators keep the administration. They need it most when the page's own server is down.
  // page may be of another version, so '/admin' must match those files, and no others, in every version.
  const missing = page.files.filter(({ url }) => !kept.includes(url) && (!url.includes('/admin') || state.me.admin));
  const responses = await Promise.all(missing.map((file) => Start.download(file)));
  try {
    await Promise.all(missing.map(({ url }, i) => cache.put(url, responses[i])));
    await cache.put('/', page.response); // also for the same version: its content policy follows the server's settings
  } catch {
    return caches.delete(Start.CACHE); // the disk is full; what is kept would hide the new version
  }
  if (before === page.version && kept.includes('/icon.svg')) return;
  // a tab may be loading before
  const unused = kept.filter((path) => path.startsWith('/v/') && ![page.version, before].includes(path.split('/')[2]));
  await Promise.all(unused.map((path) => cache.delete(path, { ignoreVary: true })));
  // If this fails, the next check tries again.
  await cache.add(new Request('/icon.svg', { signal: AbortSignal.timeout(RECHECK_MS) })).catch(() => {});
}

// forget is for a server of 0.2, whose page would never replace the kept one. A proxy's own page looks the same, so a
// worker that may have a subscription stays: that would end with it. Without kept files it passes every request on.
async function forget() {
  if (!workers) return;
  await caches.delete(Start.CACHE);
  if (window.Notification?.permission !== 'granted') await (await workers.getRegistration())?.unregister();
}

/**
 * check gives true if a reload will bring another version, and should.
 * @param {boolean} opened the user has just opened or reloaded the page, and so wants what the server has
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

// isQuiet says whether a reload would take nothing from the user.
// Drafts and pending texts are stored, but an upload would begin again.
function isQuiet() {
  if (location.pathname === '/signin' && !location.search) return false; // the provider's answer is only in memory
  const idleMs = performance.now() - lastInput;
  if (document.querySelector('#signin:not([hidden])')) return idleMs === Infinity;
  if (document.querySelector('dialog[open], .uploading')) return false;
  const isReading = getSelection()?.toString() || document.querySelector('#panel:not([hidden])');
  return document.hidden || (idleMs >= IDLE_MS && !isReading);
}

async function reloadIfQuiet() {
  if (state.device) await unsentTexts(); // waits for a text that is on its way into the outbox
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

// The tabs of a server that fails all connect anew at once. They must not all check at once, too.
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
  // the reload has brought another version: no loop
  if (expected !== null && expected !== Start.version) await sleep(MIN_PAUSE_MS);
  for (let opened = expected === null; ; opened = false) {
    const woken = new Promise((resolve) => {
      wake = () => resolve(null);
    });
    checkedAt = Date.now();
    pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS);
    try {
      // One tab at a time: they share the cache, and two that take turns at a proxy could each hear one server only.
      if (await (navigator.locks?.request('update', () => check(opened)) ?? check(opened))) await reloadIfQuiet();
    } catch {
      // The server is away, which the banner says.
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
on('offline', checkSoon); // the new version may refuse this tab's socket
on('online', checkSoon);
on('upgraded', checkSoon);
sessionStorage.removeItem('updating');
follow();
