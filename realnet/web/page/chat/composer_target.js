// A draft's target is the message that it quotes or edits. This file shows the target above the field, and explains
// changes to it.

/** @import { Message } from './conversations.js' */
/** @import { Draft } from './drafts.js' */
import { button, el, reconcile } from '../lib/dom.js';
import { renderBrief } from './attachments.js';
import { labelOf } from './people.js';

export const ORIGINAL_OFFLINE =
  'Not sent, because the original message cannot be loaded while you are offline. Your draft was kept.';

/**
 * @param {HTMLElement} node
 * @param {Message | undefined} target
 * @param {boolean} isEdit
 * @param {() => unknown} cancel
 */
export function showTarget(node, target, isEdit, cancel) {
  const parts = target ? [[isEdit ? 'Editing' : `Replying to ${labelOf(target.name)}`, target.body], []] : [];
  reconcile(node, parts, String, ([title]) =>
    title && target
      ? el('p.quote', el('b', title), ' ', target.body && renderBrief(target))
      : button('Cancel', cancel, '.quiet'),
  );
}

/**
 * whyRetargeted tells the user what has happened to a draft's target, or returns an empty string if that doesn't matter.
 * @param {Draft} was
 * @param {Draft} now
 */
export function whyRetargeted(was, now) {
  if (was.edit && !now.edit) return 'The message you were editing no longer exists. Your text was kept as a draft.';
  if (was.edit?.message.pending && !now.edit?.message.pending)
    return 'Your message has already been sent. Saving now edits it for everyone.';
  return was.replyTo && !now.replyTo ? 'The message you were replying to no longer exists. Your draft was kept.' : '';
}
