// Posts the messages that slash commands create.

/** @import { Conversation } from '../../chat/conversations.js' */
import { isRoom, state } from '../../lib/state.js';
import { aboutMessage, post } from '../../net/sender.js';

/**
 * messageTo returns the outbox entry for a message.
 * @param {Conversation} c
 * @param {number} root the thread to reply in, or 0
 * @param {string} body
 * @param {Sent.Placement} placement
 * @returns {Omit<NewLine, 'id'>}
 */
export function messageTo(c, root, body, placement = 'PLACEMENT_THREAD') {
  const send = { to: c.name, toUid: isRoom(c) || c.group ? c.id : c.partner, body };
  const line = { command: { send }, text: body, untold: '', to: c.name, conversation: c.id, root };
  if (!root) return line;
  // state.index is an upper bound for the log index of the thread's root.
  const about = aboutMessage(state, { send });
  return { ...line, command: { send: { ...send, replyTo: root, placement } }, about };
}

/** @param {Conversation} c @param {number} root @param {string} body @param {Sent.Placement} [placement] */
export const postTo = (c, root, body, placement) => post(messageTo(c, root, body, placement));
