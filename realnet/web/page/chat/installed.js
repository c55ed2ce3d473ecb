// The page's side of worker.js: it opens what a notification leads to, and keeps the badge of the icon.

import { $, closeDialog, toast } from '../lib/dom.js';
import { on, state } from '../lib/state.js';
import { goTo } from './places.js';

const OTHER_ACCOUNT = 'That notification was for a different account.';

// some private windows have none
const workers = /** @type {ServiceWorkerContainer | undefined} */ (navigator.serviceWorker);

/** A notification leads to /?account=UID#/c/… @param {URL | Location} url */
const isMine = ({ search }) => [null, `${state.me.uid}`].includes(new URLSearchParams(search).get('account'));

/** showBadge puts a number on the icon of the installed page. @param {number} count */
export function showBadge(count) {
  // eslint-disable-next-line safari/scripts -- only some browsers have a badge
  navigator.setAppBadge?.(count).catch(() => {});
}

// clearNotifications is for a browser in which nobody is signed in.
export function clearNotifications() {
  showBadge(0);
  workers
    ?.getRegistration()
    .then((registration) => registration?.getNotifications())
    .then((all) => all?.forEach((shown) => shown.close()))
    .catch(() => {});
  // The cluster may not know that the device has gone. The choice stays, so the next sign-in subscribes again.
  workers
    ?.getRegistration()
    .then((registration) => registration?.pushManager?.getSubscription())
    .then((held) => held?.unsubscribe())
    .catch(() => {});
  window.caches?.delete('notified').catch(() => {});
}

/** @param {URL} url */
function open(url) {
  // who is signed in is not known yet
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

// This comes before the page opens its address, which waits for the list of conversations.
function checkAccount() {
  if (!new URLSearchParams(location.search).has('account')) return;
  if (!isMine(location)) toast(OTHER_ACCOUNT);
  history.replaceState(history.state, '', `/${isMine(location) ? location.hash : ''}`);
}

on('online', checkAccount);
on('resumed', checkAccount);
