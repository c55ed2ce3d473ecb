// The notice that replaces the composer's field where the user can't write.

/** @import { Conversation } from './conversations.js' */
import { button, el, reconcile } from '../lib/dom.js';
import { isRoom, state } from '../lib/state.js';
import { isWritable } from './conversations.js';
import { titleOf } from './people.js';
import { changeRoom } from './rooms.js';

/**
 * whyReadOnly returns the lines of the notice, or none if the user can write.
 * @param {Conversation} c
 * @param {number} root
 * @param {boolean} isEditing
 */
export function whyReadOnly(c, root, isEditing) {
  if (c.repliesOnly && isWritable(c) && !root && !isEditing)
    return ['Only owners can post in this room. You can reply in threads.'];
  if (c.awaited) return [];
  if (isWritable(c))
    return root && root < c.first
      ? [
          `You cannot reply in a thread ${root > c.erased ? 'that started before you joined' : 'whose first message was erased'}.`,
        ]
      : [];
  if (c.group)
    return [
      c.gone ? 'You are no longer in this group DM.' : 'This group DM is closed because one of its members has left.',
    ];
  if (!isRoom(c))
    return [c.name.endsWith('(bot)') ? 'This bot does not accept messages.' : 'This account was deleted.'];
  if (c.gone) return [c.deleted ? 'This room was deleted.' : 'You are no longer in this room.'];
  if (c.archived) return ['This room is archived.'];
  return [`You are previewing ${titleOf(c)}.`, ...(state.me.guest ? [] : ['Join'])];
}

/**
 * showReadOnly draws the notice. The lines "Join" and "Your draft" become buttons.
 * @param {HTMLElement} node
 * @param {string[]} lines
 * @param {() => Conversation} current returns the composer's conversation when a button is pressed
 * @param {() => unknown} showDraft
 */
export const showReadOnly = (node, lines, current, showDraft) =>
  reconcile(node, lines, String, (text) => {
    if (text === 'Join') return button(text, () => changeRoom('JOIN', current()), '.primary');
    return text === 'Your draft' ? button(text, showDraft) : el('p', text);
  });
