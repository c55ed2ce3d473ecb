// Which messages the page itself notifies of, on a device without Web Push.
// The rule is that of NotifyLevel.Notifies in core/chat.
// Messages that come while the page has no connection, or during a pause, form a gap.
// What is still unread of them is notified afterwards.

/** @import { Conversation, Message } from '../../chat/conversations.js' */
import { supports } from '../../lib/capabilities.js';
import { count } from '../../lib/numbers.js';
import { isGroup, isRoom, on, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { summaryOf } from '../../chat/attachments.js';
import { alertsOf, joined, levelOf, linkTo, pushedMessage, threadMessages } from '../../chat/conversations.js';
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

const LOOK_BACK = 50; // messages of a conversation that are read after a gap
const MAX_CONVERSATIONS = 5; // the others share one notification
const MAX_SEEN = 1000;

let heard = state.index; // the position in the log up to which the page has looked at new messages, but for the gap
// where the gap begins; 0: there is none. What came before the page was opened is only counted
let gapAfter = state.firstIndex;
let isListed = true; // the summaries are those of this connection
/** @type {Set<number>} the positions of the last messages that the page has looked at */
const seen = new Set();

const isPagesTurn = () => isOn() && !hasWebPush();

/** @param {number} id */
const isWanted = (id) => isPagesTurn() && alertsOf(id) !== 'mute';

/** @param {number} id */
const isOpen = (id) => isPresent() && document.hasFocus() && state.open?.id === id;

/** In a narrow window a thread covers its conversation. @param {Message} m */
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
 * worthTelling returns those messages of a conversation that deserve a notification. It returns none of them twice.
 * @param {{id: number, name: string}} c @param {Message[]} messages
 */
async function worthTelling(c, messages) {
  const fresh = messages.filter(
    (m) => isFirstSight(m) && m.author !== state.me.uid && m.body && !m.notice && !isInSight(m),
  );
  if (alertsOf(c.id) === 'mute' || !(isPagesTurn() || isSoundOn())) return [];
  const doubtful = fresh.filter((m) => levelOf(c) === 'mentions' || m.placement === 'PLACEMENT_THREAD');
  const personal = [...(await mentioning(c, doubtful)), ...(await followed(doubtful))];
  const wanted = fresh.filter((m) => !doubtful.includes(m) || personal.includes(m));
  // their direct messages do not arrive
  const blocked = wanted.length > 0 && isShared(c) ? (await ask({ listBlocked: {} })).page.names : [];
  await awaitEmoji(wanted.at(-1)?.body ?? '');
  return wanted.filter((m) => !blocked.includes(m.name));
}

/**
 * mentioning gives the messages that mention the user. An older server does not say so with each, but its list of
 * mentions tells whom `@here` has reached, and whom a reply quotes.
 * @param {{id: number, name: string}} c
 * @param {Message[]} messages
 */
async function mentioning(c, messages) {
  const isUnsure = (/** @type {Message} */ m) =>
    !isTold(m) && supports('broadcasts') && (broadcastIn(m.body) ?? (m.replyTo && !rootOf(m) && 'here')) === 'here';
  // 0: a warning of the servers
  const named = messages.filter(
    (m) => m.author === 0 || mentionsReader(m, state.me, supports('broadcasts') && isShared(c) && !isUnsure(m)),
  );
  const others = messages.filter((m) => !named.includes(m) && isUnsure(m));
  const before = (others.at(-1)?.index ?? 0) + 1;
  const reply =
    others.length > 0 &&
    (await ask({ listMessages: { kind: 'LIST_KIND_MENTIONS', before, limit: others.length > 1 ? 100 : 1 } }).catch(
      () => null,
    ));
  return [...named, ...others.filter((m) => reply && reply.found.hits.some((hit) => hit.message?.index === m.index))];
}

/** followed gives the unread replies in threads that the user follows. @param {Message[]} messages */
async function followed(messages) {
  const replies = [];
  for (const m of messages.filter(rootOf)) {
    const { following, read } = await threadActivity(m.conversation, m.replyTo, m.seq);
    if (following && m.seq > read) replies.push(m);
  }
  return replies;
}

/** notify leaves a browser that cannot show notifications to the test in the dialog. @type {typeof show} */
const notify = (...values) => show(...values).catch(() => {});

/** @param {Message} m */
const subjectOf = (m) => ({
  conversation: m.conversation,
  seq: m.seq,
  root: m.placement === 'PLACEMENT_THREAD' ? m.replyTo : 0,
});

/** @param {Message} m */
const textOf = (m) => (settings().hideText ? 'New message' : plainText(summaryOf(m)));

/** @param {Message} m @param {string} room or group */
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
 * tellMissed notifies of the unread messages of c that the feed has not brought one by one.
 * It says whether there were any.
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

// closeGap goes by the summaries and not by the feed: another tab may have acknowledged the events, or another device
// read the messages.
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
  const rings = m && !push.room && ring(m);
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
