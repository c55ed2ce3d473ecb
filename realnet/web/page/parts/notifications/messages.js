// Decides which messages the tab itself shows notifications for, on a device without Web Push. The rule mirrors
// NotifyLevel.Notifies in core/chat.
//
// Messages that arrive while the app is offline or notifications are paused form a "gap". When the gap ends, the user
// is notified about those that are still unread.

/** @import { Conversation, Message } from '../../chat/conversations.js' */
import { count } from '../../lib/numbers.js';
import { isGroup, isRoom, on, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { summaryOf } from '../../chat/attachments.js';
import { alertsOf, joined, linkTo, pushedMessage, threadMessages } from '../../chat/conversations.js';
import { broadcastIn, isTold, mentionsReader } from '../../chat/markup.js';
import { labelOf, titleOf } from '../../chat/people.js';
import { linkToMessage } from '../../chat/places.js';
import { isPresent } from '../../chat/presence.js';
import { panes } from '../../chat/routes.js';
import { isShownIn, rootOf } from '../../chat/span.js';
import { awaitEmoji, plainText } from '../../chat/text.js';
import { isSilent, onSettings, settings, whenFresh } from './account.js';
import { hasWebPush, isOn } from './device.js';
import { ring } from './ring.js';
import { show, threadActivity } from './shown.js';
import { chime, isSoundOn, silence } from './sound.js';

/**
 * levelOf returns a conversation's effective notification level. By default, a room notifies only for mentions, but
 * still counts all unread messages.
 * @param {{id: number, name: string}} c
 */
const levelOf = (c) => alertsOf(c.id) || (isRoom(c) ? 'mentions' : 'all');

// The number of recent messages fetched per conversation to find those missed while offline or paused.
const LOOK_BACK = 50;
// The number of conversations with missed messages that get their own notification. Any others share one.
const MAX_CONVERSATIONS = 5;
const MAX_SEEN = 1000;

// The log index up to which messages have been processed, apart from any that gapAfter marks as missed.
let heard = state.index;
// The log index after which messages were missed because the app was offline or notifications were paused, or 0 if none
// were. Messages from before the app was opened only count as unread and don't notify.
let gapAfter = state.firstIndex;
// Whether the conversation list has been fetched on the current connection.
let isListed = true;
/**
 * The log indexes of the most recently processed messages.
 * @type {Set<number>}
 */
const seen = new Set();

const isPagesTurn = () => isOn() && !hasWebPush();

/** @param {number} id */
const isWanted = (id) => isPagesTurn() && alertsOf(id) !== 'mute';

/** @param {number} id */
const isOpen = (id) => isPresent() && document.hasFocus() && state.open?.id === id;

/**
 * isInSight reports whether the user is looking at the conversation or thread in which a message appears. In a narrow
 * window, an open thread covers its conversation.
 * @param {Message} m
 */
const isInSight = (m) =>
  isOpen(m.conversation) &&
  ((state.thread > 0 && state.thread === rootOf(m)) || (isShownIn(0, m) && panes.timeline.isInSight()));

/** @param {{name: string}} c */
const isShared = (c) => isRoom(c) || isGroup(c);

/** @param {Message} m */
function isFirstSight({ index }) {
  if (seen.has(index)) return false;
  seen.add(index);
  if (seen.size > MAX_SEEN) seen.delete(seen.values().next().value ?? 0);
  return true;
}

/**
 * worthTelling returns the messages of a conversation that warrant a notification. It never returns a message twice.
 * @param {{id: number, name: string}} c
 * @param {Message[]} messages
 */
async function worthTelling(c, messages) {
  const fresh = messages.filter(
    (m) => isFirstSight(m) && m.author !== state.me.uid && m.body && !m.notice && !isInSight(m),
  );
  if (alertsOf(c.id) === 'mute' || !(isPagesTurn() || isSoundOn())) return [];
  const doubtful = fresh.filter((m) => levelOf(c) === 'mentions' || m.placement === 'PLACEMENT_THREAD');
  const personal = [...(await mentioning(c, doubtful)), ...(await followed(doubtful))];
  const wanted = fresh.filter((m) => !doubtful.includes(m) || personal.includes(m));
  // Filter out blocked users in shared conversations only, because their DMs aren't delivered at all.
  const blocked = wanted.length > 0 && isShared(c) ? (await ask({ listBlocked: {} })).page.names : [];
  await awaitEmoji(wanted.at(-1)?.body ?? '');
  return wanted.filter((m) => !blocked.includes(m.name));
}

/**
 * mentioning returns the messages that mention the user. Imported and old messages carry no flag, so for
 * `@here` and quoted replies this function consults the server's list of mentions.
 * @param {{id: number, name: string}} c
 * @param {Message[]} messages
 */
async function mentioning(c, messages) {
  const isUnsure = (/** @type {Message} */ m) =>
    !isTold(m) && (broadcastIn(m.body) ?? (m.replyTo && !rootOf(m) && 'here')) === 'here';
  // Author 0 marks a warning from the servers, which always counts.
  const named = messages.filter((m) => m.author === 0 || mentionsReader(m, state.me, isShared(c) && !isUnsure(m)));
  const others = messages.filter((m) => !named.includes(m) && isUnsure(m));
  const before = (others.at(-1)?.index ?? 0) + 1;
  const reply =
    others.length > 0 &&
    (await ask({ listMessages: { kind: 'LIST_KIND_MENTIONS', before, limit: others.length > 1 ? 100 : 1 } }).catch(
      () => null,
    ));
  return [...named, ...others.filter((m) => reply && reply.found.hits.some((hit) => hit.message?.index === m.index))];
}

/**
 * followed returns the unread replies in threads that the user follows.
 * @param {Message[]} messages
 */
async function followed(messages) {
  const replies = [];
  for (const m of messages.filter(rootOf)) {
    const { following, read } = await threadActivity(m.conversation, m.replyTo, m.seq);
    if (following && m.seq > read) replies.push(m);
  }
  return replies;
}

/**
 * notify shows a notification and ignores errors. The test button in the Notifications dialog reports if the browser
 * can't show notifications.
 * @type {typeof show}
 */
const notify = (...values) => show(...values).catch(() => {});

/** @param {Message} m */
const subjectOf = (m) => ({
  conversation: m.conversation,
  seq: m.seq,
  root: m.placement === 'PLACEMENT_THREAD' ? m.replyTo : 0,
});

/** @param {Message} m */
const textOf = (m) => (settings().hideText ? 'New message' : plainText(summaryOf(m)));

/**
 * @param {Message} m
 * @param {string} room the name of the room or group DM, or empty for a DM
 */
function showMessage(m, room) {
  const place = room && ` in ${titleOf({ name: room })}`;
  notify(
    `${labelOf(m.name)}${rootOf(m) ? ' replied' : ''}${place}`,
    textOf(m),
    `${m.index}`,
    subjectOf(m),
    linkToMessage(m),
  );
}

/**
 * tellMissed shows one notification for a conversation's unread messages that the account's event feed didn't deliver
 * individually. It reports whether there were any.
 * @param {Conversation} c
 * @param {(m: Message) => boolean} isMissed
 */
async function tellMissed(c, isMissed) {
  // This can fail, because the room may be gone.
  const reply = await ask({ history: { conversation: c.id, latest: true, limit: LOOK_BACK } }).catch(() => null);
  const missed = reply
    ? threadMessages(reply.thread).filter((m) => (m.seq > c.read || m.placement === 'PLACEMENT_THREAD') && isMissed(m))
    : [];
  const messages = await worthTelling(c, missed);
  const last = messages.at(-1);
  const hasOlder = missed.length === LOOK_BACK;
  if (last && messages.length > 1) {
    const heading = `${hasOlder ? 'At least ' : ''}${count(messages.length, 'new message')} ${isShared(c) ? 'in' : 'from'} ${titleOf(c)}`;
    notify(
      heading,
      `${labelOf(last.name)}: ${textOf(last)}`,
      `${last.index}`,
      subjectOf(last),
      messages.every(rootOf) ? linkToMessage(last) : linkTo(c.id),
    );
  } else if (last) {
    showMessage(last, isShared(c) ? c.name : '');
  } else if (hasOlder && c.mentions > 0 && !(isOpen(c.id) && panes.timeline.isInSight())) {
    notify(
      titleOf(c),
      count(c.mentions, 'unread mention'),
      `${c.lastIndex}`,
      { conversation: c.id, seq: c.last },
      linkTo(c.id),
    );
  } else {
    return false;
  }
  return true;
}

// closeGap notifies the user about unread messages that arrived while the app was offline or notifications were paused.
// It uses the conversation list instead of the event feed, because another tab may have acknowledged the events or
// another device may have read the messages.
async function closeGap() {
  await whenFresh();
  if (!gapAfter || !isListed || (isSilent() && isPagesTurn())) return;
  const after = gapAfter;
  gapAfter = 0;
  const waiting = joined()
    .filter((c) => c.lastIndex > after && isWanted(c.id) && c.unread > 0)
    .filter((c) => levelOf(c) === 'all' || c.mentions > 0 || c.unreadReplies > 0)
    .sort((a, b) => Number(isRoom(a)) - Number(isRoom(b)) || b.mentions - a.mentions || b.lastIndex - a.lastIndex);
  let told = 0;
  for (const [i, c] of waiting.entries()) {
    if (told === MAX_CONVERSATIONS)
      return notify(
        `New messages in ${count(waiting.length - i, 'more conversation')}`,
        waiting.slice(i).map(titleOf).join(', '),
        'summary',
      );
    if (await tellMissed(c, (m) => m.index > after)) told++;
  }
}

on('online', () => {
  gapAfter ||= heard;
  heard = state.index;
  isListed = false;
});

on('listed', () => {
  isListed = true;
  closeGap();
});

onSettings(closeGap);

on('push', async (push, live) => {
  if (!live) return;
  const { kind, index, conversation, from } = push.event;
  const before = heard;
  heard = Math.max(heard, index);
  const m = kind === 'EVENT_KIND_MESSAGE' && pushedMessage(push);
  const isSeen = m && isInSight(m);
  if (isSeen && isFirstSight(m)) silence(m);
  await whenFresh();
  const rings = m && !push.room && (await ring(m));
  if (isSeen) return;
  if (isSilent() && isPagesTurn()) {
    gapAfter ||= Math.min(before, index - 1);
    return;
  }
  const c = kind === 'EVENT_KIND_CATCH_UP' && isWanted(conversation) && joined().find((o) => o.id === conversation);
  if (c) await tellMissed(c, (missed) => missed.seq >= from);
  if (!m || (await worthTelling({ id: conversation, name: push.room }, [m])).length === 0) return;
  if (isPagesTurn()) showMessage(m, push.room);
  if (!rings && !isSilent()) chime(m);
});
