// The tab's side of worker.js. It opens the targets of clicked notifications and updates the app icon's badge.

import { $, closeDialog, toast } from '../lib/dom.js';
import { on, state } from '../lib/state.js';
import { goTo } from './places.js';

const OTHER_ACCOUNT = 'That notification was for a different account.';

// Service workers are unavailable in some private windows.
const workers = /** @type {ServiceWorkerContainer | undefined} */ (navigator.serviceWorker);

/**
 * isMine reports whether a notification's URL, /?account=UID#/c/…, is for the signed-in account.
 * @param {URL | Location} url
 */
const isMine = ({ search }) => [null, `${state.me.uid}`].includes(new URLSearchParams(search).get('account'));

/**
 * showBadge sets the badge count on the installed app's icon.
 * @param {number} count
 */
export function showBadge(count) {
  // eslint-disable-next-line safari/scripts -- only some browsers have a badge
  navigator.setAppBadge?.(count).catch(() => {});
}

// clearNotifications removes the badge, notifications and push subscription when no user is signed in.
export function clearNotifications() {
  showBadge(0);
  workers
    ?.getRegistration()
    .then((registration) => registration?.getNotifications())
    .then((all) => all?.forEach((shown) => shown.close()))
    .catch(() => {});
  // Unsubscribe, because the cluster may not know that the device is gone. The preference is kept, so the next sign-in
  // subscribes again.
  workers
    ?.getRegistration()
    .then((registration) => registration?.pushManager?.getSubscription())
    .then((held) => held?.unsubscribe())
    .catch(() => {});
  window.caches?.delete('notified').catch(() => {});
}

/** @param {URL} url */
function open(url) {
  // Load the URL afresh if the signed-in account isn't known yet.
  if ($('app').hidden || (!isMine(url) && !state.online)) return location.assign(url);
  if (!isMine(url)) return toast(OTHER_ACCOUNT);
  closeDialog();
  goTo(url.hash);
}

workers?.addEventListener('message', ({ data, ports }) => {
  if (!data?.open) return;
  ports[0].postMessage(true);
  open(new URL(data.open));
});

// checkAccount removes the account parameter from the URL, and the link too if it is for another account. It runs
// before the first route opens, because routing waits for the conversation list.
function checkAccount() {
  if (!new URLSearchParams(location.search).has('account')) return;
  if (!isMine(location)) toast(OTHER_ACCOUNT);
  history.replaceState(history.state, '', `/${isMine(location) ? location.hash : ''}`);
}

on('online', checkAccount);
on('resumed', checkAccount);
