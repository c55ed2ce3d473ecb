// Decides which form is shown, and submits or closes it. A form opens automatically only in the tab whose click or
// command asked for it. Forms with the same trigger are a stack, of which the newest is shown.
//
// Only the form's own Cancel button discards answers. Leaving the dialog in any other way keeps a form that has some,
// and item_rows.js then offers to continue it.

/** @import { Refusal } from '../../net/refusals.js' */
/** @import { Item } from './items.js' */
import { $, closeDialog, showError, theDialog, toast } from '../../lib/dom.js';
import { emit, state } from '../../lib/state.js';
import { aboutMessage } from '../../net/sender.js';
import { labelOf } from '../../chat/people.js';
import { answeredForms, dropAnswers, isSameItem, isWanted, setWanted } from './answers.js';
import { FormView } from './form_view.js';
import { interact, onInteraction } from './interaction.js';
import { markItem, onItems, privateItems, refreshItems } from './items.js';

const HOW_TO_RETURN = 'To open the form, choose Continue at the end of the conversation.';
const GONE = 'This form has expired or was closed. You can copy your answers below.';

/** @type {FormView | null} */
let view = null;
/**
 * The IDs of the forms whose submission the list doesn't reflect yet.
 * @type {Set<number>}
 */
const submitting = new Set();
/**
 * The IDs of the forms that the user has discarded, but that may still be listed.
 * @type {Set<number>}
 */
const discarded = new Set();
// The form that the user has left while it was waiting for the bot. It returns unless the bot accepts it.
let hiddenID = 0;
/** @type {{id: number, problem: string, invalid?: number} | null} */
let lastFailure = null;

/** @param {Item} item */
const isGone = (item) => !privateItems()?.some((listed) => isSameItem(listed, item));

/** @param {Item} item */
const isBusy = (item) => submitting.has(item.id) || (item.state === 'FORM_STATE_SUBMITTED' && !isGone(item));

/** unfinishedForms returns the open forms, and those that have gone while they had answers. The oldest is first. */
export function unfinishedForms() {
  const listed = privateItems();
  const open = listed?.filter((item) => item.kind === 'PRIVATE_KIND_FORM' && item.form) ?? [];
  const gone = listed ? answeredForms().filter(isGone) : [];
  return [...open, ...gone].filter(({ id }) => !discarded.has(id)).sort((a, b) => a.id - b.id);
}

// redrawRows makes the timelines list the forms again.
const redrawRows = () => state.open && emit('changed', state.open);

const isWriting = () => document.activeElement instanceof HTMLTextAreaElement && document.activeElement.value !== '';

// showForm brings the dialog in line with the list. It never replaces another dialog, and interrupts a message that the
// user is writing only if they have asked for the form.
function showForm(isAsked = false) {
  const isInDialog = view?.node.isConnected;
  // The second case means that the dialog's close event is still to come.
  if (theDialog().open ? !isInDialog : isInDialog || !$('app').isConnected) return;
  const item = unfinishedForms().findLast(isWanted);
  if (!item || (item.id === hiddenID && isBusy(item))) {
    view = null;
    if (isInDialog) closeDialog();
    return;
  }
  hiddenID = 0;
  if (!view && !isAsked && isWriting()) {
    setWanted(item.trigger, false);
    toast(`A form from ${labelOf(item.botName)} needs your answer. ${HOW_TO_RETURN}`);
    return;
  }
  if (!view || !isSameItem(item, view.item)) {
    const created = new FormView(
      item,
      (index) => send(created, index),
      () => discard(created.item),
    );
    view = created;
  }
  const failure = lastFailure?.id === item.id ? lastFailure : { problem: '' };
  view.update(item, { isBusy: isBusy(item), isGone: isGone(item), ...(isGone(item) ? { problem: GONE } : failure) });
  if (!view.node.isConnected) view.open();
}

/** @param {Item} item */
export function continueForm(item) {
  hiddenID = 0;
  setWanted(item.trigger, true);
  showForm(true);
}

/**
 * send clicks a field or submits the form, and reports whether that was sent. The outbox retries it across a failover.
 * @param {FormView} from
 * @param {number} [index]
 */
async function send(from, index) {
  const { id, version } = from.item;
  const submit = index === undefined;
  if (isBusy(from.item)) return false;
  if (submit) submitting.add(id);
  lastFailure = null;
  showForm();
  try {
    await interact(
      { item: id, version, submit, button: index, values: from.values() },
      aboutMessage({ index: version }),
    );
    if (submit) await refreshItems();
    return true;
  } catch (thrown) {
    const { code, message, seq } = /** @type {Refusal} */ (thrown);
    const problem =
      code === 'E_MESSAGE_CHANGED' ? 'Not sent. The bot has changed this form. Check it and try again.' : message;
    lastFailure = { id, problem, invalid: code === 'E_BAD_VALUE' ? seq : undefined };
    return false;
  } finally {
    if (submit) submitting.delete(id);
    showForm();
  }
}

/**
 * discard closes a form and drops its answers. It doesn't wait for the servers, so it also works offline.
 * @param {Item} item
 */
export function discard(item) {
  if (isBusy(item)) return closeDialog();
  const wasListed = !isGone(item);
  discarded.add(item.id);
  dropAnswers((other) => isSameItem(other, item));
  // Otherwise a reload would reopen the form before the command has been sent.
  if (!unfinishedForms().some(({ trigger }) => trigger === item.trigger)) setWanted(item.trigger, false);
  showForm();
  redrawRows();
  if (!wasListed) return;
  markItem(item, true)
    .catch(showError)
    .finally(() => {
      discarded.delete(item.id);
      redrawRows();
    });
}

/** @param {Item} item a form whose dialog the user has left */
function leave(item) {
  if (isBusy(item)) hiddenID = item.id;
  else if (!answeredForms().some(({ trigger }) => trigger === item.trigger)) discard(item);
  else {
    setWanted(item.trigger, false);
    toast(`Your answers are kept. ${HOW_TO_RETURN}`);
  }
}

theDialog().addEventListener('close', () => {
  if (theDialog().open) return;
  const left = view?.node.isConnected && view;
  if (left) {
    left.node.remove();
    view = null;
    leave(left.item);
  }
  showForm();
});

onItems((list, before) => {
  const accepted = list.filter((item) => item.state === 'FORM_STATE_ACCEPTED');
  dropAnswers((item) => accepted.some((other) => isSameItem(other, item)));
  const mine = accepted.findLast((item) => isWanted(item) && before?.some((old) => old.id === item.id && old.form));
  if (mine) toast(`${labelOf(mine.botName)} has accepted your form.`);
  showForm();
});

// The form may be listed before the interaction's result arrives.
onInteraction((trigger) => {
  setWanted(trigger, true);
  showForm();
});
