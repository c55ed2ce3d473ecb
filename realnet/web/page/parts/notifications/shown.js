// Showing the page's own notifications, and closing those and the pushed ones when their messages are read.
// Also the icon's number.

import { supports } from '../../lib/capabilities.js';
import { on, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { aboutMessage, run } from '../../net/sender.js';
import { onActivity, takeActivity } from '../../chat/activity.js';
import { joined } from '../../chat/conversations.js';
import { showBadge } from '../../chat/installed.js';
import { goTo } from '../../chat/places.js';
import { rootOf } from '../../chat/span.js';
import { signs } from '../../chat/waiting.js';
import { notifyState } from './account.js';
import { workerRegistration } from './device.js';

/**
 * @typedef {{conversation?: number, seq?: number, root?: number}} Subject
 *   the newest message that a notification stands for. root: only that thread shows it
 */

const CLOSE_MS = 200; // changes within this time are looked at together

/** @type {Map<Notification, Subject>} those that this tab has made without the worker */
const own = new Map();
let closeTimer = 0;

// allShown goes by the tag where a browser has dropped the data of a push.
async function allShown() {
  const pushed =
    (await workerRegistration()
      ?.getNotifications?.()
      .catch(() => [])) ?? [];
  /** @type {(n: Notification) => Subject} */
  const subjectOf = (n) => n.data ?? { conversation: Number(n.tag.match(/^c(\d+)$/)?.[1]) };
  return [...own, ...pushed.map((n) => /** @type {const} */ ([n, subjectOf(n)]))];
}

/** @param {Notification} notification */
function close(notification) {
  own.delete(notification);
  notification.close();
}

/**
 * show replaces the earlier notifications of a conversation. The tag is the same in all tabs, so that only one is
 * shown. It is not that of the conversation: a notification that replaces another by its tag makes no sound.
 * @param {string} title
 * @param {string} text
 * @param {string} tag
 * @param {Subject} subject
 * @param {string} [link]
 */
export async function show(title, text, tag, subject = {}, link = undefined) {
  const options = { body: [...text].slice(0, 200).join(''), tag, icon: '/icons/192.png' };
  try {
    const notification = new Notification(title, options);
    for (const other of own.keys()) if (other.tag === tag) own.delete(other);
    own.set(notification, subject);
    notification.onclose = () => own.delete(notification);
    notification.onclick = () => {
      window.focus();
      if (link) goTo(link);
      close(notification);
    };
  } catch {
    // a phone
    const registration = workerRegistration();
    if (!registration)
      throw new Error(
        'This browser does not allow Parley to show notifications. If this is a private window, use a regular one.',
      );
    await registration.showNotification(title, {
      ...options,
      badge: '/icons/badge.png',
      data: { account: state.me.uid, link, ...subject },
    });
  }
  const { conversation, seq = 0 } = subject;
  for (const [other, s] of await allShown())
    if (conversation && s.conversation === conversation && (s.seq ?? 0) < seq) close(other);
  closeReadSoon();
}

/**
 * threadActivity gives the activity of a thread as it was at its reply seq, or later.
 * @param {number} conversation
 * @param {number} root
 * @param {number} seq
 */
export async function threadActivity(conversation, root, seq) {
  if (takeActivity({ conversation, seq: root }).lastReply < seq) {
    const reply = await ask({ history: { conversation, after: root - 1, limit: 1 } }).catch(() => null);
    for (const m of reply?.thread.messages ?? []) takeActivity(m);
  }
  return takeActivity({ conversation, seq: root });
}

/** @param {Subject} subject */
async function isRead({ conversation, seq, root }) {
  const c = joined().find(({ id }) => id === conversation);
  if (!c) return false; // its summary may still be on its way
  if (!seq) return c.unread === 0;
  const thread = root ? await threadActivity(c.id, root, seq) : null;
  return seq <= (thread?.following ? thread.read : c.read);
}

async function closeRead() {
  closeTimer = 0;
  for (const [notification, subject] of await allShown()) {
    if (notification.tag === 'summary' ? document.hasFocus() && signs.badge === 0 : await isRead(subject))
      close(notification);
  }
}

function closeReadSoon() {
  closeTimer ||= setTimeout(closeRead, CLOSE_MS);
}

/** @param {(subject: Subject) => boolean} matches */
async function closeAll(matches) {
  for (const [notification, subject] of await allShown()) if (matches(subject)) close(notification);
}

// closeErased asks a server: a notification does not name its author's account, and the page may have been closed when
// the message went.
async function closeErased() {
  for (const [notification, { conversation, seq }] of supports('erasure') ? await allShown() : []) {
    if (!conversation || !seq) continue;
    // This can fail, because the room may be deleted.
    const reply = await ask({ history: { conversation, after: seq - 1, limit: 1 } }).catch(() => null);
    if (!reply?.thread.messages.some((m) => m.seq === seq && !m.unsent)) close(notification);
  }
}

// Without a connection, pushes may have brought a newer number.
const countOnIcon = () => state.online && showBadge(signs.badge);

// A reply that is seen in its thread needs no notification.
// The thread's pane tells the cluster so only if it was unread for a follower.
on('seen', (replies) => {
  closeAll(({ conversation, seq }) => replies.some((m) => m.conversation === conversation && m.seq === seq));
  const c = joined().find(({ id }) => id === replies[0].conversation);
  const unmarked = replies.filter(
    (m) =>
      notifyState() &&
      c &&
      rootOf(m) &&
      m.seq > c.read &&
      m.author !== state.me.uid &&
      (c.mentions > 0 || m.placement !== 'PLACEMENT_THREAD') &&
      !takeActivity({ conversation: c.id, seq: m.replyTo }).following,
  );
  for (const m of new Map(unmarked.map((reply) => [reply.replyTo, reply])).values()) {
    // If this fails, the reply is pushed.
    run({ markThread: { in: { id: m.conversation }, root: m.replyTo, seq: m.seq } }, null, aboutMessage(m)).catch(
      () => {},
    );
  }
});

// An edit erases the text that a notification shows, too.
on(
  'push',
  ({ event, message: m }) =>
    m &&
    (m.unsent || event.kind === 'EVENT_KIND_EDIT') &&
    closeAll(({ conversation, seq }) => conversation === m.conversation && seq === m.seq),
);
on('erased', closeErased);
on('reconnected', closeErased);
on('changed', (c) => (c.member ? closeReadSoon() : closeAll(({ conversation }) => conversation === c.id)));
on('ended', () => closeAll(() => true));
on('counted', countOnIcon);
countOnIcon();
onActivity(closeReadSoon);
addEventListener('focus', closeReadSoon);
navigator.serviceWorker?.ready.then(closeReadSoon).then(closeErased);
