// The service worker. It opens the page from the files that chat/update.js has kept, so a reload needs no server.
// It also shows what the cluster sends by Web Push, and leads from a notification to its message.
//
// A browser may run this worker with the files of any other version.
// So it knows no version, and the cache keeps its form:
// index.html is under /, and every other file under its path.
// The data of notifications and the messages to tabs only gain fields.

/**
 * @typedef {object} About the data of a notification. The page's own notifications have it too.
 * @property {number} [account] whom it is for
 * @property {string} [link] what a tap opens, such as #/c/5/9
 * @property {number} [seq]
 * @property {number} [time] of the message, in Unix ms
 */
/** @typedef {{title: string, body: string, tag: string, data: About}} Notice */

const worker = /** @type {ServiceWorkerGlobalScope} */ (/** @type {unknown} */ (self));

const PAGE_PATHS = ['/', '/join', '/reset', '/rescue', '/signin', '/approve', '/email', '/index.html'];
const WAIT_MS = 2000; // for each thing that a notification can do without
const TAB_MS = 4000; // for a tab to answer. It may have been frozen.
const MAX_TAGS = 200;

/**
 * keyOf says where the answer to a request would be kept.
 * Nothing for /api, and for fetch(), which is how the page asks the server.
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
 * optional gives undefined if work fails or takes too long.
 * @template T @param {() => Promise<T> | undefined} work @returns {Promise<T | undefined>}
 */
const optional = (work, ms = WAIT_MS) =>
  new Promise((resolve) => {
    setTimeout(resolve, ms);
    Promise.resolve()
      .then(work)
      .then(resolve, () => resolve(undefined));
  });

/**
 * picture gives an icon as a data: URL.
 * Given a path, a browser would hold the notification back while the server is silent.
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
 * read takes a payload in the declarative format.
 * One that it cannot read is shown too: browsers end a subscription that shows nothing.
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
    // It is no JSON, or has another form.
  }
  return { title: 'Parley', body: 'Open Parley to see what is new.', tag: 'other', data: {} };
}

/**
 * isNews says whether a message is later than all that were shown under its tag, and notes it.
 * The user may have dismissed those.
 * A later date or a higher number is enough: a restored cluster uses numbers again, and a new leader's
 * clock may be behind.
 * @param {Notice} notice
 */
async function isNews({ tag, data: { account, time, seq = 0 } }) {
  if (!time || tag === 'test') return true;
  const cache = await caches.open('notified'); // chat/installed.js deletes it at sign-out
  const key = `${account} ${tag}`;
  /** @type {[key: string, time: number, seq: number][]} the latest last */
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
 * onPush answers a repeat by showing, without a sound, the latest that there is.
 * @param {PushMessageData | null} payload
 */
async function onPush(payload) {
  const notice = read(payload);
  const [news = true, shown = []] = await Promise.all([
    optional(() => isNews(notice)),
    optional(() => worker.registration.getNotifications({ tag: notice.tag })),
  ]);
  const latest = shown.findLast(({ data }) => data?.account === notice.data.account && data?.time);
  // Safari does not replace by tag
  if (!navigator.userAgent.match(/Chrome\/|Firefox\//)) shown.forEach((old) => old.close());
  await show(news ? notice : (latest ?? notice), news);
  // eslint-disable-next-line safari/scripts -- only some browsers have a badge
  if (news && Number(notice.count) >= 0) await optional(() => navigator.setAppBadge?.(notice.count));
}

/** tabs gives those that show the page, the one that last had the focus first. */
async function tabs() {
  const all = await worker.clients.matchAll({ type: 'window', includeUncontrolled: true });
  return all.filter(({ url }) => PAGE_PATHS.includes(new URL(url).pathname));
}

/**
 * onTap takes only the fragment of a link, so it never leaves this origin. chat/installed.js checks the account.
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
  // the tab is stuck, or of a version that does not listen
  return tab.navigate(url).catch(() => worker.clients.openWindow(url));
}

/**
 * onSubscriptionChange cannot tell the cluster, as only the page's outbox numbers commands.
 * So it asks a tab to, or else the user.
 * @param {{oldSubscription?: PushSubscription | null, newSubscription?: PushSubscription | null}} change
 */
async function onSubscriptionChange({ oldSubscription: old, newSubscription }) {
  if (old && !newSubscription)
    await optional(() => worker.registration.pushManager.subscribe(old.options), 5 * WAIT_MS);
  const open = await tabs();
  for (const tab of open) tab.postMessage({ subscriptionChanged: true });
  if (open.some((tab) => tab.visibilityState === 'visible')) return; // a hidden one may be frozen
  const notice = {
    title: 'Parley',
    body: 'Open Parley to keep receiving notifications.',
    tag: 'subscription',
    data: {},
  };
  await show(notice, false).catch(() => {}); // the user has taken the permission away
}

/** @type {Promise<unknown>} pushes are shown one after another, in the order of their arrival */
let showing = Promise.resolve();

// A new worker waits until the last tab has closed. Do not call skipWaiting: if a request meets that change, Chromium
// puts it off until the next load, which then hangs or loses requests.

// The tab of the first visit needs the kept files too: it loads some on demand, and the browser's HTTP
// cache may have dropped them.
worker.addEventListener('activate', (event) => event.waitUntil(worker.clients.claim()));

worker.addEventListener('fetch', (event) => {
  const key = keyOf(event.request);
  if (key) event.respondWith(keptOrFetched(key, event.request));
});

worker.addEventListener('push', (event) => {
  if (Reflect.get(event, 'notification')) return; // the browser has read the declarative format, and shows it by itself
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
