// The controls for starring a conversation, or closing it to hide it from the sidebar.

import { button, checkbox, closeDialog, el, inputOf, showError, toast } from '../../lib/dom.js';
import { isRoom } from '../../lib/state.js';
import { choiceOf, choose, toggleChoice } from '../../chat/choices.js';
import { linkTo } from '../../chat/conversations.js';
import { titleOf } from '../../chat/people.js';
import { goTo } from '../../chat/places.js';
import { drafts, signs } from '../../chat/waiting.js';

/** @param {Received.Summary} c */
export function listChoice(c) {
  const key = `star:${c.id}`;
  const star = checkbox('Star this conversation', 'star', {
    checked: Boolean(choiceOf(key)),
    onchange: (event) =>
      toggleChoice(key).catch((error) => {
        inputOf(event).checked = Boolean(choiceOf(key));
        showError(error);
      }),
  });
  return el('div.setting.listing', star, !isRoom(c) && button('Close conversation', () => closeConversation(c)));
}

/**
 * closeConversation hides a conversation from the sidebar. If it is open, the app switches to one without unread
 * messages, so that nothing is marked as read.
 * @param {Received.Summary} c
 */
export function closeConversation(c) {
  const sign = signs.conversations.get(c.id);
  const others = [...signs.conversations.values()].filter((s) => s !== sign);
  const next = others.find((s) => s.listed && !s.waits) ?? others.find((s) => !s.waits) ?? others.at(0);
  closeDialog();
  if (next && sign?.open) goTo(linkTo(next.c.id));
  toast(
    sign?.waits
      ? `${titleOf(c)} will be hidden from your sidebar once you have read it.`
      : drafts.some((d) => d.conversation === c.id)
        ? `${titleOf(c)} stays in your sidebar while it has a draft.`
        : `${titleOf(c)} is closed until a new message arrives.`,
  );
  return choose(`closed:${c.id}`, `${(sign?.c ?? c).last}`);
}
