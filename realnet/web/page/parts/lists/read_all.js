// Marks one conversation or all conversations as read.

/** @import { Sign } from '../../chat/signs.js' */
import { confirm, showError, speak, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { aboutMessage } from '../../net/sender.js';
import { activityOf } from '../../chat/activity.js';
import { runOrQueue } from '../../chat/offline_changes.js';
import { hasUnread } from '../../chat/signs.js';
import { acceptRoom, signs } from '../../chat/waiting.js';

/**
 * prepareMarks returns a function that marks a conversation and its threads as read, up to the messages that exist now.
 * @param {Sign} sign
 */
function prepareMarks(sign) {
  const { id, last } = sign.c;
  const about = aboutMessage(state);
  /** @type {Command[]} */
  const marks = [
    { markRead: { in: { id }, seq: last } },
    ...sign.threads.map(({ root }) => ({
      markThread: { in: { id }, root, seq: activityOf({ conversation: id, seq: root }).lastReply },
    })),
  ];
  return () => {
    acceptRoom(sign).catch(showError); // not awaited, because it waits for a connection
    return Promise.all(marks.map((mark) => runOrQueue(mark, about)));
  };
}

/** @param {Sign} sign */
export const markAsRead = (sign) => prepareMarks(sign)();

// offerReadAll asks for confirmation and marks everything as read. A message that arrives while the dialog is open
// stays unread.
export function offerReadAll() {
  const waiting = [...signs.conversations.values()].filter(hasUnread);
  if (waiting.length === 0) return toast('No unread messages.');
  const marks = waiting.map(prepareMarks);
  const mentions = signs.mentions ? `, including ${count(signs.mentions, 'mention')}` : '';
  confirm(
    'Mark all as read?',
    `This marks ${count(waiting.length, 'conversation')} as read on all your devices${mentions}.`,
    'Mark as read',
    async () => {
      await Promise.all(marks.map((send) => send()));
      speak('Marked all as read.');
    },
    '.primary',
  );
}
