// Computes a timeline's view model: its rows, and the heading above the first message.

/** @import { Conversation, Message } from './conversations.js' */
/** @import { Row } from './row.js' */
/** @import { View } from './view.js' */
import { emit, isRoom, state } from '../lib/state.js';
import { activityOf } from './activity.js';
import { isWritable, keptFor } from './conversations.js';
import { mergeNotices } from './notices.js';
import { titleOf } from './people.js';
import { describeRow, isMine } from './row.js';

/**
 * A message, a divider's text, or a row that a part has added. facts is what the added row's content depends on.
 * @typedef {Row | string | {seq: string, facts: unknown, render(node: Element): Element}} TimelineRow
 */

/**
 * describeRows returns the view models of a timeline's rows. The divider between a thread's root and its replies is a
 * string.
 * @param {View} view
 * @param {(m: Message) => {quoted?: Message, linked: import('./linked.js').Linked[]}} referredBy
 * @returns {TimelineRow[]}
 */
export function describeRows(view, referredBy) {
  const {
    conversation: c,
    root,
    readUpTo,
    runs,
    span: { messages, from },
  } = view;
  const firstNew = readUpTo + 1 >= from && messages.find((m) => m.seq > readUpTo && m.body && !isMine(m));
  const rows = messages.flatMap((m, i) => {
    const row = describeRow(c, m, {
      ...referredBy(m),
      previous: messages[i - 1],
      isNew: m === firstNew,
      inThread: root,
      several: runs.has(m.seq),
    });
    if (m.seq !== root) return [row];
    const loaded = messages.filter((other) => other !== m && other.body).length;
    const replies = view.hasEnd() ? loaded : Math.max(activityOf(m).replies, loaded);
    return [row, replies === 1 ? '1 reply' : `${replies ? replies.toLocaleString() : 'No'} replies`];
  });
  mergeNotices(rows.filter((row) => typeof row !== 'string'));
  emit('rows', rows, view);
  return rows;
}

/**
 * describeBeginning returns the heading above the first message, which explains why there are no earlier messages.
 * @param {Conversation} c
 * @param {number} root
 * @returns {[title: string, text: string, offersAdding?: boolean]}
 */
export function describeBeginning(c, root) {
  const kept = c.retentionSec ? `Messages here are kept for ${keptFor(c.retentionSec)}.` : '';
  if (c.erased >= (root || c.first - 1 || 1))
    return [root ? 'The beginning of this thread was erased' : 'Older messages were erased', kept];
  if (root) return ['This thread started before you joined', 'You can only see replies sent after you joined.'];
  let text = isRoom(c) ? 'This is the beginning of the room.' : 'This is the beginning of your conversation.';
  if (c.last === 0) text = 'No messages yet. Say hello!';
  if (c.sharedHistory)
    text = 'This room is private. All members can read its full history, including those who join later.';
  if (c.first > 1) text = 'This room is private. You can only see messages sent after you joined.';
  // The servers manage the members of #general and #parley.
  const offersAdding = isRoom(c) && isWritable(c) && !state.me.guest && !/^#(general|parley)$/i.test(c.name);
  return [isRoom(c) ? `Welcome to ${titleOf(c)}` : titleOf(c), `${text} ${kept}`.trim(), offersAdding];
}
