// The service worker. It opens the page from the files that update.js has kept, so a reload needs no server.
//
// A browser may run this worker with the files of any other version. So it knows no version, and the cache keeps its form:
// index.html is under /, and every other file under its path.

const worker = /** @type {ServiceWorkerGlobalScope} */ (/** @type {unknown} */ (self));

const PAGE_PATHS = ['/', '/join', '/reset', '/index.html'];

/**
 * keyOf says where the answer to a request would be kept. Nothing for /api, and for fetch(), which is how the page asks the server.
 * @param {Request} request
 */
function keyOf({ url, method, mode, destination }) {
  const { origin, pathname } = new URL(url);
  if (origin !== location.origin || method !== 'GET') return '';
  if (mode === 'navigate') return PAGE_PATHS.includes(pathname) ? '/' : '';
  return destination && (pathname.startsWith('/v/') || pathname === '/icon.svg') ? pathname : '';
}

/** @param {string} key @param {Request} request */
async function keptOrFetched(key, request) {
  const kept = await caches.match(key, { cacheName: 'page', ignoreVary: true }).catch(() => undefined);
  return kept ?? fetch(request);
}

worker.addEventListener('install', () => worker.skipWaiting());

worker.addEventListener('fetch', (event) => {
  const key = keyOf(event.request);
  if (key) event.respondWith(keptOrFetched(key, event.request));
});
