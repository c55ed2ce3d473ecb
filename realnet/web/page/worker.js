// The service worker. It serves the web app from the files that chat/update.js has cached, so a reload needs no server.
// It also shows Web Push notifications and opens the message when one is clicked.
//
// A browser may run this worker with the files of any other version. The worker is therefore version-independent, and
// the cache layout is fixed: index.html is stored under /, and every other file under its path. Notification data and
// messages to tabs may only gain fields.

/**
 * The data attached to a notification, including those that the web app shows itself.
 * @typedef {object} About
 * @property {number} [account] the recipient's account ID
 * @property {string} [link] the URL fragment that a click opens, such as #/c/5/9
 * @property {number} [seq]
 * @property {number} [time] the message's timestamp, in Unix ms
 */
/** @typedef {{title: string, body: string, tag: string, data: About}} Notice */

const worker = /** @type {ServiceWorkerGlobalScope} */ (/** @type {unknown} */ (self));

const PAGE_PATHS = ['/', '/join', '/reset', '/rescue', '/signin', '/approve', '/email', '/index.html'];
// The timeout for each optional step of showing a notification, such as loading an icon.
const WAIT_MS = 2000;
// The timeout for a tab to acknowledge a message. The browser may have frozen the tab.
const TAB_MS = 4000;
const MAX_TAGS = 200;

/**
 * keyOf returns the cache key for a request. It returns an empty string for requests that must reach the server: those
 * for /api, and those that the app makes with fetch().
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

/**
 * optional returns the result of work, or undefined if it fails or times out.
 * @template T
 * @param {() => Promise<T> | undefined} work
 * @returns {Promise<T | undefined>}
 */
const optional = (work, ms = WAIT_MS) =>
  new Promise((resolve) => {
    setTimeout(resolve, ms);
    Promise.resolve()
      .then(work)
      .then(resolve, () => resolve(undefined));
  });

/**
 * picture returns an icon as a data: URL. With a path, the browser would delay the notification while the server is
 * unresponsive.
 * @param {string} name
 */
const picture = (name) =>
  optional(async () => {
    const response = await fetch(`/icons/${name}.png`, { cache: 'force-cache' });
    if (response.headers.get('Content-Type') !== 'image/png') return undefined;
    return `data:image/png;base64,${btoa(String.fromCharCode(...new Uint8Array(await response.arrayBuffer())))}`;
  });

/** @param {Notice} notice @param {boolean} alerts */
async function show({ title, body, tag, data }, alerts) {
  const [icon, badge] = await Promise.all([picture('192'), picture('badge')]);
  const options = {
    body,
    tag,
    data,
    icon,
    badge,
    timestamp: data.time,
    renotify: alerts,
    silent: alerts ? null : true,
  };
  await worker.registration.showNotification(title, options);
}

/**
 * read parses a payload in the Declarative Web Push format. It returns a generic notification for an unreadable
 * payload, because browsers cancel a subscription whose pushes show nothing.
 * @param {PushMessageData | null} payload
 * @returns {Notice & {count?: number}}
 */
function read(payload) {
  try {
    const all = payload?.json();
    const { title, body = '', tag, navigate, timestamp, data } = all.notification;
    if (typeof title === 'string' && title) {
      const link = `${navigate}`.match(/#.*/)?.[0];
      return {
        title,
        body: `${body}`,
        tag: `${tag || 'other'}`,
        count: parseInt(all.app_badge),
        data: { ...data, link, time: Number(timestamp) || undefined },
      };
    }
  } catch {
    // The payload isn't JSON or has an unknown structure.
  }
  return { title: 'Parley', body: 'Open Parley to see what is new.', tag: 'other', data: {} };
}

/**
 * isNews reports whether a message is newer than the last one shown under its tag, and records it if so. The record is
 * needed because the user may have dismissed earlier notifications. Either a later timestamp or a higher sequence
 * number suffices, because a restored cluster reuses sequence numbers and a new leader's clock may be behind.
 * @param {Notice} notice
 */
async function isNews({ tag, data: { account, time, seq = 0 } }) {
  if (!time || tag === 'test') return true;
  const cache = await caches.open('notified'); // deleted by chat/installed.js at sign-out
  const key = `${account} ${tag}`;
  /**
   * Ordered from oldest to newest.
   * @type {[key: string, time: number, seq: number][]}
   */
  const all = (await (await cache.match('/notified'))?.json().catch(() => null)) ?? [];
  const [, lastTime = 0, lastSeq = 0] = all.find(([other]) => other === key) ?? [];
  if (time <= lastTime && seq <= lastSeq) return false;
  await cache.put(
    '/notified',
    new Response(JSON.stringify([...all.filter(([other]) => other !== key), [key, time, seq]].slice(-MAX_TAGS))),
  );
  return true;
}

/**
 * onPush shows the notification for a push message. For a duplicate, it silently shows the latest existing notification
 * again.
 * @param {PushMessageData | null} payload
 */
async function onPush(payload) {
  const notice = read(payload);
  const [news = true, shown = []] = await Promise.all([
    optional(() => isNews(notice)),
    optional(() => worker.registration.getNotifications({ tag: notice.tag })),
  ]);
  const latest = shown.findLast(({ data }) => data?.account === notice.data.account && data?.time);
  // Safari doesn't replace notifications that have the same tag, so close the old ones explicitly.
  if (!navigator.userAgent.match(/Chrome\/|Firefox\//)) shown.forEach((old) => old.close());
  await show(news ? notice : (latest ?? notice), news);
  // eslint-disable-next-line safari/scripts -- only some browsers have a badge
  if (news && Number(notice.count) >= 0) await optional(() => navigator.setAppBadge?.(notice.count));
}

/** tabs returns the web app's open tabs, most recently focused first. */
async function tabs() {
  const all = await worker.clients.matchAll({ type: 'window', includeUncontrolled: true });
  return all.filter(({ url }) => PAGE_PATHS.includes(new URL(url).pathname));
}

/**
 * onTap opens the message of a clicked notification. It uses only the link's fragment, so it never leaves this origin.
 * chat/installed.js checks that the right account is signed in.
 * @param {About} about
 */
async function onTap({ account, link }) {
  const hash = typeof link === 'string' && link.startsWith('#/') ? link : '';
  const url = `${location.origin}/${hash && account ? `?account=${Number(account)}` : ''}${hash}`;
  const [tab] = await tabs();
  if (!tab) return worker.clients.openWindow(url);
  await optional(() => tab.focus());
  if (!hash) return null;
  const { port1, port2 } = new MessageChannel();
  tab.postMessage({ open: url }, [port2]);
  if (
    await optional(
      () =>
        new Promise((resolve) => {
          port1.onmessage = resolve;
        }),
      TAB_MS,
    )
  )
    return null;
  // The tab didn't acknowledge the message, so it is unresponsive or runs a version that doesn't handle it.
  return tab.navigate(url).catch(() => worker.clients.openWindow(url));
}

/**
 * onSubscriptionChange handles an expired or replaced push subscription. The worker can't update the cluster, because
 * only the web app's outbox assigns sequence numbers to commands. It asks the open tabs to do so, and asks the user to
 * open the app if no tab is visible.
 * @param {{oldSubscription?: PushSubscription | null, newSubscription?: PushSubscription | null}} change
 */
async function onSubscriptionChange({ oldSubscription: old, newSubscription }) {
  if (old && !newSubscription)
    await optional(() => worker.registration.pushManager.subscribe(old.options), 5 * WAIT_MS);
  const open = await tabs();
  for (const tab of open) tab.postMessage({ subscriptionChanged: true });
  if (open.some((tab) => tab.visibilityState === 'visible')) return; // a hidden tab may be frozen
  const notice = {
    title: 'Parley',
    body: 'Open Parley to keep receiving notifications.',
    tag: 'subscription',
    data: {},
  };
  await show(notice, false).catch(() => {}); // fails if the user revoked the permission
}

/**
 * A promise chain that shows pushes one at a time, in arrival order.
 * @type {Promise<unknown>}
 */
let showing = Promise.resolve();

// A new version of this service worker waits until the last tab has closed. Don't call skipWaiting: if a request races
// with the switch between workers, Chromium defers the switch until the next page load, which then hangs or loses
// requests.

// Take control of the tab that installed this worker, so that it can use the cached files too. That tab loads some
// files on demand, and the browser's HTTP cache may have evicted them by then.
worker.addEventListener('activate', (event) => event.waitUntil(worker.clients.claim()));

worker.addEventListener('fetch', (event) => {
  const key = keyOf(event.request);
  if (key) event.respondWith(keptOrFetched(key, event.request));
});

worker.addEventListener('push', (event) => {
  // A browser that supports Declarative Web Push has parsed the payload and shows the notification itself.
  if (Reflect.get(event, 'notification')) return;
  event.waitUntil((showing = showing.catch(() => {}).then(() => onPush(event.data))));
});

// eslint-disable-next-line safari/scripts -- without it, a tap opens the page as the browser sees fit
worker.addEventListener('notificationclick', (event) => {
  event.notification.close();
  event.waitUntil(onTap(event.notification.data ?? {}));
});

// eslint-disable-next-line safari/scripts -- the page also compares its subscription at each start
worker.addEventListener('pushsubscriptionchange', (event) => {
  const change = /** @type {ExtendableEvent & Parameters<typeof onSubscriptionChange>[0]} */ (event);
  change.waitUntil(onSubscriptionChange(change));
});
