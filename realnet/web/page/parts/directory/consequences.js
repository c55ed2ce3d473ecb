// Describes the side effects of a change, for its confirmation dialog. The dialog opens immediately, so details that
// need a server request are filled in later.

import { el, fill } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { listed } from '../../chat/text.js';

/** @param {() => Promise<string>} find */
function later(find) {
  const node = el('b', { role: 'status' });
  // Errors are ignored, because the change itself reports a lost connection.
  find().then(
    (text) => fill(node, text),
    () => {},
  );
  return node;
}

/** @param {Received.Summary} room */
export const hiddenHistory = (room) =>
  room.private && !room.sharedHistory
    ? 'New members cannot see earlier messages until an owner chooses Share history.'
    : '';

/** @param {Received.Summary} room */
export function afterLeaving(room) {
  if (!room.private && !state.me.guest) return 'The room will be removed from your sidebar.';
  return [
    'You will lose access to its messages.',
    room.private &&
      room.members === 1 &&
      el(
        'b',
        ' You are the last member, so the room will be archived and no one will be able to read it. ',
        'Only an operator can give it an owner again.',
      ),
    pausedHooks(room, state.me.name),
  ];
}

/**
 * pausedHooks names the webhooks that stop when a member leaves a private room.
 * @param {Received.Summary} room
 * @param {string} name the member's name
 */
export const pausedHooks = (room, name) =>
  room.private &&
  later(async () => {
    const { hooks } = (await askNow({ listHooks: { room: { id: room.id } } })).hooks;
    const names = listed(hooks.filter((hook) => hook.maker === name && !hook.paused).map((hook) => hook.name));
    if (!names) return '';
    return ` These webhooks will be paused until an owner resumes them or gets new URLs: ${names}.`;
  });

/** @param {Received.Summary} room the room that is about to be archived */
export const stoppedHooks = (room) =>
  later(async () => {
    const names = (await askNow({ listHooks: { room: { id: room.id } } })).hooks.hooks.map((hook) => hook.name);
    return names.length
      ? ` This stops ${count(names.length, 'webhook')}, whose posts will be rejected: ${listed(names)}.`
      : '';
  });
