// Whether this browser notifies, and its subscription to Web Push.
//
// The browser and the cluster each hold the subscription, and either can lose it. reconcile makes them agree. It runs
// in one tab at a time, and repairs only a few times an hour, so nothing that goes on breaking a subscription can cause
// a loop.

import { base64 } from '../../lib/bytes.js';
import { supports } from '../../lib/capabilities.js';
import { on, sleep, state, store, stored } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';
import { notifyState, refresh, settingsChanged, whenFresh } from './account.js';

/**
 * @typedef {object} Memory what all tabs know of the browser's one subscription, whichever account has made it
 * @property {string} [endpoint] the last one that a cluster has accepted
 * @property {string} [device] from which it did
 * @property {number} [epoch] in which it did
 * @property {number[]} [repairs] the dates of the last attempts to subscribe that no click has asked for
 * @property {string} [failure] why the last attempt failed
 */

const MEMORY = 'web push'; // in localStorage
const WAIT_MS = 15000; // without a connection to its push service, Chromium never answers
const REPAIRS_PER_HOUR = 3;
const NO_SERVICE =
  'Your browser cannot reach its push service. The service may be turned off in the browser’s settings or blocked by your network.';
const NO_WORKER =
  'Your browser does not allow Parley to run in the background. Leave private browsing, or contact an operator if the browser does not trust this site’s certificate.';
const NO_SERVER = 'The servers are not responding.';

const workers = /** @type {ServiceWorkerContainer | undefined} */ (navigator.serviceWorker);
/** @type {ServiceWorkerRegistration | undefined} set once the worker runs */
let registration;
let isQueued = false;
let isOver = false; // the device is signed out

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

// choice is 'on' with Web Push, 'page' without, or 'off'. Empty is like 'page', but the user has not said so.
export const choice = () => stored('notify');

export const isOn = () => permission() === 'granted' && choice() !== 'off';

// hasWebPush says that the cluster notifies this device, so the page must not.
export function hasWebPush() {
  const account = notifyState();
  return Boolean(account?.endpoint && !account.off && !account.unconfirmed);
}

// obstacle says why this device cannot subscribe, whatever its user does here.
export function obstacle() {
  if (!supports('notificationSettings'))
    return 'To enable notifications while Parley is closed, an operator must upgrade the servers and run parleyd upgrade.';
  if (notifyState()?.off) return new Refusal('E_PUSH_OFF').message;
  if (!workers) return NO_WORKER;
  return window.PushManager ? '' : 'This browser does not support push notifications.';
}

/**
 * inTime gives up on work after WAIT_MS. The time in which the user looks at the browser's question does not count.
 * @template T @param {Promise<T>} work @param {string} why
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

/** @param {string} key in base64url */
const keyBytes = (key) => Uint8Array.from(atob(key.replaceAll('-', '+').replaceAll('_', '/')), (c) => c.charCodeAt(0));

/** @param {PushSubscription} subscription @param {string} key */
const isMadeFor = ({ options }, key) =>
  !options.applicationServerKey || encoded(options.applicationServerKey) === base64(keyBytes(key));

/** serverKey has the cluster make its key, if it has none yet. @returns {Promise<string>} */
async function serverKey(tries = 10) {
  try {
    return notifyState()?.serverKey || ((await runNow({ askPushKey: {} })).result?.label ?? '');
  } catch (error) {
    if (/** @type {Refusal} */ (error).code !== 'E_RETRY' || tries === 0) throw error;
    await sleep(300);
    return serverKey(tries - 1);
  }
}

// prepare is called when a button that turns notifications on is shown.
// Its click can then subscribe without waiting for a server.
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
    subscribing.then(reconcileSoon, () => {}); // it may still succeed
    throw error;
  });
}

/** @param {PushSubscription | null | undefined} subscription */
const unsubscribeBrowser = async (subscription) => subscription && inTime(subscription.unsubscribe(), NO_SERVICE);

// countRepair refuses one attempt too many to get a new subscription.
// A click on Turn on, and signing out, begin the count anew.
function countRepair() {
  const recent = (memory().repairs ?? []).filter((date) => Math.abs(Date.now() - date) < 3600000);
  if (recent.length >= REPAIRS_PER_HOUR)
    throw new Error(failure() || 'Your browser’s push service keeps unsubscribing this device. Choose Try again.');
  memorize({ repairs: [...recent, Date.now()] });
}

/** @param {boolean} asked by a click @param {string} [gone] an endpoint that its push service no longer knows */
async function reconcile(asked, gone) {
  if (isOver || !workers || !window.PushManager) return;
  const wanted = choice() === 'on' && permission() === 'granted';
  if (wanted && !supports('notificationSettings')) return; // this server may only be catching up
  const manager = (wanted ? await inTime(workers.ready, NO_WORKER) : registration)?.pushManager;
  const held = manager && (await inTime(manager.getSubscription(), NO_SERVICE));
  if (!manager || (!wanted && !held && !memory().endpoint)) return;
  // another tab may just have changed it
  const cluster = supports('notificationSettings') ? (await askNow({ showNotify: {} })).notify : null;
  if (wanted && cluster) return cluster.off || keepSubscribed(manager, held, cluster, asked, gone);

  const isOurs = cluster?.endpoint && [held?.endpoint, memory().endpoint].includes(cluster.endpoint);
  if (isOurs && held && isOn() && !choice()) return store('notify', 'on'); // the storage has lost the choice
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
  // A subscription that the cluster had once is gone at the push service, or may still get what was sent
  // to another account.
  const usable = fitting?.endpoint === known.endpoint ? null : fitting;
  // A page on another port of this host is the same device, with a subscription of its own. The later one stays.
  if (!asked && fitting && !usable && cluster.endpoint && known.device === device && known.epoch === epoch) return;
  try {
    if (!usable && !asked) countRepair();
    if (!usable) await unsubscribeBrowser(held);
    await subscribeCluster(usable ?? (await subscribeBrowser(manager, key)), key);
  } catch (error) {
    // Now the page has to notify. Not before: a Subscribe takes over the messages that wait, and this drops them.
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

/** inTurn waits for the other tabs. @param {() => Promise<unknown>} work */
const inTurn = (work) => navigator.locks?.request(MEMORY, work) ?? work();

/** @param {Error} error */
const noteFailure = (error) => memorize({ failure: error.message });

function reconcileSoon() {
  if (isQueued) return;
  isQueued = true;
  inTurn(async () => {
    isQueued = false;
    // Without a connection, the next one does it.
    if (state.online) await reconcile(false).catch((error) => state.online && noteFailure(error));
  });
}

// turnOn must be called by a click, with nothing awaited before it: Safari asks for permission only then.
// It returns when the device has Web Push, or failure says why not.
export async function turnOn() {
  const before = choice();
  store('notify', 'on'); // before the subscription exists, or another tab would end it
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
  // that is a subscription with another key, which reconcile replaces
  if (error && error.name !== 'InvalidStateError') noteFailure(error);
  else await inTurn(() => reconcile(true).catch(noteFailure));
  if (state.online) await refresh();
}

// replaceSubscription is for a test that the push service has answered with "gone".
// Only a real message makes the cluster end it.
export async function replaceSubscription() {
  const gone = notifyState()?.endpoint;
  await inTurn(() => reconcile(true, gone).catch(noteFailure));
  await refresh();
}

/**
 * endWebPush works without a connection too. The cluster then hears of it from the next one, or from the push service.
 * @param {'page' | 'off'} rest
 */
export async function endWebPush(rest) {
  store('notify', rest);
  memorize({ failure: '' });
  await inTurn(async () => {
    if (choice() === 'on') return; // again, while this waited
    await unsubscribeBrowser(await registration?.pushManager?.getSubscription()).catch(() => {});
    if (state.online && notifyState()?.endpoint) await inTime(runNow({ unsubscribe: {} }), NO_SERVER);
  });
  if (state.online) await refresh();
}

// forgetDevice is for signing out.
// Without a majority the cluster still has the device, and only this keeps its messages away.
export async function forgetDevice() {
  isOver = true;
  const { device, endpoint } = memory();
  if (endpoint && device !== state.device) return; // this tab has slept while somebody else signed in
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
for (const event of /** @type {const} */ (['online', 'upgraded', 'notifyChanged'])) on(event, reconcileSoon);
on('ended', () => forgetDevice().catch(() => {})); // the cluster sends nothing to an ended device anyway
reconcileSoon();
