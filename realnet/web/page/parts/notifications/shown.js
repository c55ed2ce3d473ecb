// Shows the tab's own notifications, and closes both those and pushed ones when their messages are read. It also
// updates the app icon's badge.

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
 * The newest message that a notification represents. root is set if the message appears only in that thread.
 * @typedef {{conversation?: number, seq?: number, root?: number}} Subject
 */

const CLOSE_MS = 200; // changes within this time are handled in one batch

/**
 * The notifications that this tab created without the service worker.
 * @type {Map<Notification, Subject>}
 */
const own = new Map();
let closeTimer = 0;

// allShown returns all visible notifications with their subjects. If the browser dropped a push's data, the
// conversation is taken from its tag.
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
 * show displays a notification and closes the conversation's earlier ones. The tag is the same in all tabs, so that
 * only one copy appears. It identifies the message and not the conversation, because a notification that replaces
 * another by tag makes no sound.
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
    // On a phone, the Notification constructor throws, so use the service worker.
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
 * threadActivity returns a thread's summary, including the user's read marker and whether they follow it. It refetches
 * the summary if the cached one predates the reply with sequence number seq.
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
  if (!c) return false; // the conversation's summary may not have arrived yet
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

// closeErased closes the notifications of erased messages. It asks the server, because a notification doesn't record
// its author's account and the app may have been closed during the erasure.
async function closeErased() {
  for (const [notification, { conversation, seq }] of await allShown()) {
    if (!conversation || !seq) continue;
    // This can fail, because the room may have been deleted.
    const reply = await ask({ history: { conversation, after: seq - 1, limit: 1 } }).catch(() => null);
    if (!reply?.thread.messages.some((m) => m.seq === seq && !m.unsent)) close(notification);
  }
}

// countOnIcon updates the unread badge on the installed app's icon. It does so only while online, because a push
// notification may otherwise have set a newer count.
const countOnIcon = () => state.online && showBadge(signs.badge);

// Close the notification for a reply once it is seen in its thread, and tell the cluster so that it isn't pushed. The
// thread pane does that only for unread replies in a followed thread.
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
    // If this fails, the user just gets a push for the reply.
    run({ markThread: { in: { id: m.conversation }, root: m.replyTo, seq: m.seq } }, null, aboutMessage(m)).catch(
      () => {},
    );
  }
});

// Close a notification when its message is deleted or edited, because an edit also erases the old text.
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
