// Manages this browser's notification setting and its Web Push subscription.
//
// Both the browser and the cluster store the subscription, and either can lose it. reconcile brings them back into
// agreement. It runs in one tab at a time and makes only a few repairs per hour, so a subscription that keeps breaking
// can't cause a loop.

import { base64 } from '../../lib/bytes.js';
import { on, sleep, state, store, stored } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';
import { notifyState, refresh, settingsChanged, whenFresh } from './account.js';

/**
 * The state of the browser's single subscription, shared by all tabs and accounts.
 * @typedef {object} Memory
 * @property {string} [endpoint] the last endpoint that a cluster accepted
 * @property {string} [device] the device that registered endpoint
 * @property {number} [epoch] the cluster's epoch at that time
 * @property {number[]} [repairs] the times of recent automatic attempts to subscribe
 * @property {string} [failure] why the last attempt failed
 */

// The localStorage key under which the state of the push subscription is stored.
const MEMORY = 'web push';
// The timeout for push operations. Chromium never responds if it can't reach its push service.
const WAIT_MS = 15000;
const REPAIRS_PER_HOUR = 3;
const NO_SERVICE =
  'Your browser cannot reach its push service. The service may be turned off in the browser’s settings or blocked by your network.';
const NO_WORKER =
  'Your browser does not allow Parley to run in the background. Leave private browsing, or contact an operator if the browser does not trust this site’s certificate.';
const NO_SERVER = 'The servers are not responding.';

const workers = /** @type {ServiceWorkerContainer | undefined} */ (navigator.serviceWorker);
/**
 * The service worker's registration, set once the worker is active.
 * @type {ServiceWorkerRegistration | undefined}
 */
let registration;
let isQueued = false;
let isOver = false; // whether the device has been signed out

export const workerRegistration = () => registration;

/** @returns {Memory} */
const memory = () => JSON.parse(localStorage.getItem(MEMORY) ?? '{}');

/** @param {Memory} news */
function memorize(news) {
  localStorage.setItem(MEMORY, JSON.stringify({ ...memory(), ...news }));
  settingsChanged();
}

export const failure = () => memory().failure ?? '';

export const permission = () => window.Notification?.permission;

// choice returns the user's setting: 'on' for Web Push, 'page' for notifications only while the app is open, or 'off'.
// An empty string means that the user hasn't chosen, and behaves like 'page'.
export const choice = () => stored('notify');

export const isOn = () => permission() === 'granted' && choice() !== 'off';

// hasWebPush reports whether the cluster pushes notifications to this device, in which case the tab must not show its
// own.
export function hasWebPush() {
  const account = notifyState();
  return Boolean(account?.endpoint && !account.off && !account.unconfirmed);
}

// obstacle returns the reason why this device can't use Web Push at all, or an empty string.
export function obstacle() {
  if (notifyState()?.off) return new Refusal('E_PUSH_OFF').message;
  if (!workers) return NO_WORKER;
  return window.PushManager ? '' : 'This browser does not support push notifications.';
}

/**
 * inTime rejects with the message why if work takes longer than WAIT_MS. If asks is set, time spent at the browser's
 * permission prompt doesn't count.
 * @template T
 * @param {Promise<T>} work
 * @param {string} why
 */
async function inTime(work, why, asks = false) {
  let isDone = false;
  const late = async () => {
    while (asks && !isDone && permission() === 'default') await sleep(500);
    await sleep(WAIT_MS);
    throw new Error(why);
  };
  return Promise.race([work, late()]).finally(() => {
    isDone = true;
  });
}

/** @param {ArrayBuffer | null} bytes */
const encoded = (bytes) => base64(new Uint8Array(bytes ?? new ArrayBuffer(0)));

/** @param {string} key a base64url-encoded key */
const keyBytes = (key) => Uint8Array.from(atob(key.replaceAll('-', '+').replaceAll('_', '/')), (c) => c.charCodeAt(0));

/** @param {PushSubscription} subscription @param {string} key */
const isMadeFor = ({ options }, key) =>
  !options.applicationServerKey || encoded(options.applicationServerKey) === base64(keyBytes(key));

/**
 * serverKey returns the cluster's VAPID public key, and asks the cluster to generate one if it has none.
 * @returns {Promise<string>}
 */
async function serverKey(tries = 10) {
  try {
    return notifyState()?.serverKey || ((await runNow({ askPushKey: {} })).result?.label ?? '');
  } catch (error) {
    if (/** @type {Refusal} */ (error).code !== 'E_RETRY' || tries === 0) throw error;
    await sleep(300);
    return serverKey(tries - 1);
  }
}

// prepare fetches the server key when a button for turning on notifications is shown, so that the click can subscribe
// without waiting for a server.
export async function prepare() {
  await whenFresh();
  if (notifyState()?.serverKey === '' && !obstacle() && permission() && permission() !== 'denied')
    await serverKey().then(refresh, () => {});
}

/** @param {PushManager} manager @param {string} key */
function subscribeBrowser(manager, key) {
  const subscribing = manager
    .subscribe({ userVisibleOnly: true, applicationServerKey: keyBytes(key) })
    .catch((/** @type {Error} */ error) => {
      throw Object.assign(
        new Error(
          `${error.name === 'AbortError' ? NO_SERVICE : 'Your browser could not subscribe.'} Details: ${error.message}`,
        ),
        { name: error.name },
      );
    });
  return inTime(subscribing, NO_SERVICE, true).catch((error) => {
    subscribing.then(reconcileSoon, () => {}); // the subscription may still succeed after the timeout
    throw error;
  });
}

/** @param {PushSubscription | null | undefined} subscription */
const unsubscribeBrowser = async (subscription) => subscription && inTime(subscription.unsubscribe(), NO_SERVICE);

// countRepair records an automatic attempt to resubscribe, and throws if the hourly limit has been reached. Clicking
// Turn on or signing out resets the count.
function countRepair() {
  const recent = (memory().repairs ?? []).filter((date) => Math.abs(Date.now() - date) < 3600000);
  if (recent.length >= REPAIRS_PER_HOUR)
    throw new Error(failure() || 'Your browser’s push service keeps unsubscribing this device. Choose Try again.');
  memorize({ repairs: [...recent, Date.now()] });
}

/**
 * @param {boolean} asked whether the user requested this with a click
 * @param {string} [gone] an endpoint that the push service reported as expired
 */
async function reconcile(asked, gone) {
  if (isOver || !workers || !window.PushManager) return;
  const wanted = choice() === 'on' && permission() === 'granted';
  const manager = (wanted ? await inTime(workers.ready, NO_WORKER) : registration)?.pushManager;
  const held = manager && (await inTime(manager.getSubscription(), NO_SERVICE));
  if (!manager || (!wanted && !held && !memory().endpoint)) return;
  // Fetch the cluster's state afresh, because another tab may just have changed it.
  const cluster = (await askNow({ showNotify: {} })).notify;
  if (wanted) return cluster.off || keepSubscribed(manager, held, cluster, asked, gone);

  const isOurs = cluster.endpoint && [held?.endpoint, memory().endpoint].includes(cluster.endpoint);
  // The subscription exists but localStorage has lost the setting, so restore it.
  if (isOurs && held && isOn() && !choice()) return store('notify', 'on');
  if (isOurs) await inTime(runNow({ unsubscribe: {} }), NO_SERVER);
  await unsubscribeBrowser(held);
  memorize({ endpoint: '' });
}

/**
 * @param {PushManager} manager @param {PushSubscription | null | undefined} held @param {Received.NotifyState} cluster
 * @param {boolean} asked @param {string} [gone]
 */
async function keepSubscribed(manager, held, cluster, asked, gone) {
  const {
    device,
    hello: { epoch },
  } = state;
  const key = await inTime(serverKey(), NO_SERVER);
  const fitting = held && held.endpoint !== gone && isMadeFor(held, key) ? held : null;
  if (fitting?.endpoint === cluster.endpoint)
    return memorize({ endpoint: cluster.endpoint, device, epoch, failure: '' });
  const known = memory();
  // Don't reuse a browser subscription that was registered with a cluster before but isn't the current one there. It
  // has either expired at the push service, or may still receive pushes meant for another account.
  const usable = fitting?.endpoint === known.endpoint ? null : fitting;
  // The app on another port of this host shares this device's cookie but has its own push subscription. If that one has
  // replaced ours in the cluster, leave it, so that the two don't keep replacing each other.
  if (!asked && fitting && !usable && cluster.endpoint && known.device === device && known.epoch === epoch) return;
  try {
    if (!usable && !asked) countRepair();
    if (!usable) await unsubscribeBrowser(held);
    await subscribeCluster(usable ?? (await subscribeBrowser(manager, key)), key);
  } catch (error) {
    // Subscribing failed, so remove the cluster's old subscription and let the tab show notifications itself. It isn't
    // removed earlier, because a new subscription inherits the queued notifications while unsubscribing drops them.
    if (cluster.endpoint) await inTime(runNow({ unsubscribe: {} }), NO_SERVER);
    throw error;
  }
}

/** @param {PushSubscription} subscription @param {string} key */
async function subscribeCluster(subscription, key) {
  if (isOver) return void (await unsubscribeBrowser(subscription));
  const { endpoint } = subscription;
  const keys = { publicKey: encoded(subscription.getKey('p256dh')), auth: encoded(subscription.getKey('auth')) };
  await inTime(runNow({ subscribe: { endpoint, ...keys, serverKey: key, page: location.origin } }), NO_SERVER);
  memorize({ endpoint, device: state.device, epoch: state.hello.epoch, failure: '' });
}

/**
 * inTurn runs work under a lock that all tabs share.
 * @param {() => Promise<unknown>} work
 */
const inTurn = (work) => navigator.locks?.request(MEMORY, work) ?? work();

/** @param {Error} error */
const noteFailure = (error) => memorize({ failure: error.message });

function reconcileSoon() {
  if (isQueued) return;
  isQueued = true;
  inTurn(async () => {
    isQueued = false;
    // While offline, skip the subscription check. It runs again on the next connection.
    if (state.online) await reconcile(false).catch((error) => state.online && noteFailure(error));
  });
}

// turnOn enables notifications. It must be called from a click with no await before it, because Safari prompts for
// permission only then. When it returns, either the device has Web Push or failure gives the reason.
export async function turnOn() {
  const before = choice();
  // Store the setting before subscribing, or another tab would cancel the subscription.
  store('notify', 'on');
  memorize({ failure: '', repairs: [] });
  const isReady = !obstacle() && registration && notifyState()?.serverKey;
  const asking =
    isReady && registration ? subscribeBrowser(registration.pushManager, isReady) : Notification.requestPermission();
  const error = await asking.then(
    () => null,
    (/** @type {Error} */ thrown) => thrown,
  );
  if (permission() !== 'granted') {
    store('notify', before);
    settingsChanged();
    throw new Error('Your browser has not allowed notifications.');
  }
  // InvalidStateError means that a subscription with another key exists, which reconcile replaces.
  if (error && error.name !== 'InvalidStateError') noteFailure(error);
  else await inTurn(() => reconcile(true).catch(noteFailure));
  if (state.online) await refresh();
}

// replaceSubscription resubscribes after the push service reported the subscription as gone during a test. The cluster
// drops a subscription only when a real message fails.
export async function replaceSubscription() {
  const gone = notifyState()?.endpoint;
  await inTurn(() => reconcile(true, gone).catch(noteFailure));
  await refresh();
}

/**
 * endWebPush turns off Web Push. It also works offline, in which case the cluster finds out on the next connection or
 * from the push service.
 * @param {'page' | 'off'} rest
 */
export async function endWebPush(rest) {
  store('notify', rest);
  memorize({ failure: '' });
  await inTurn(async () => {
    if (choice() === 'on') return; // the user turned it on again while this waited for the lock
    await unsubscribeBrowser(await registration?.pushManager?.getSubscription()).catch(() => {});
    if (state.online && notifyState()?.endpoint) await inTime(runNow({ unsubscribe: {} }), NO_SERVER);
  });
  if (state.online) await refresh();
}

// forgetDevice cancels the browser's subscription at sign-out. If the cluster had no quorum, it still has the device,
// and only this stops its pushes.
export async function forgetDevice() {
  isOver = true;
  const { device, endpoint } = memory();
  // Another user signed in while this tab was suspended, so the subscription is theirs.
  if (endpoint && device !== state.device) return;
  memorize({ failure: '', repairs: [] });
  await (await (await workers?.getRegistration())?.pushManager?.getSubscription())?.unsubscribe();
}

workers?.ready.then((ready) => {
  registration = ready;
  reconcileSoon();
});
workers?.addEventListener('message', ({ data }) => data?.subscriptionChanged && reconcileSoon());
navigator.permissions?.query({ name: 'notifications' }).then(
  (status) =>
    status.addEventListener('change', () => {
      settingsChanged();
      if (permission() !== 'granted') reconcileSoon();
    }),
  () => {},
);
addEventListener('storage', ({ key }) => (key === MEMORY || key?.endsWith('/notify')) && settingsChanged());
for (const event of /** @type {const} */ (['online', 'notifyChanged'])) on(event, reconcileSoon);
// A failure is harmless, because the cluster doesn't push to a signed-out device.
on('ended', () => forgetDevice().catch(() => {}));
reconcileSoon();
