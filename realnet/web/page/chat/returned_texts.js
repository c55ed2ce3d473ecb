// Gives a text back to its author when it could not be sent. It must never be mixed with later typing, which would send
// both as one message or command. The text therefore returns to the field only if the user hasn't started another
// message. Otherwise it is set aside in the draft, and listed above the field (parts/writing/unsent_texts.js).

/** @import { Conversation } from './conversations.js' */
/** @import { Draft } from './drafts.js' */
import { emit } from '../lib/state.js';
import { joined } from './conversations.js';
import { encodeTargets, joinDrafts, loadDraft, saveDraft } from './drafts.js';

/**
 * current returns the conversation that holds c's draft. A DM gets its ID with its first message, which may have been
 * sent since the user pressed Enter.
 * @param {Conversation} c
 */
const current = (c) => (!c.id && !c.awaited && joined().find((o) => o.name === c.name && !o.archived)) || c;

/**
 * withReturned returns a draft with one more text set aside.
 * @param {Draft} draft
 * @param {Draft} unsent
 * @param {string} why
 * @param {boolean} [wasEarly]
 */
export function withReturned(draft, { text, edit, replyTo, files }, why, wasEarly) {
  const targets = edit ? {} : JSON.parse(encodeTargets({ replyTo, files }));
  const returned = [{ id: crypto.randomUUID(), text: edit?.text ?? text, why, wasEarly, ...targets }];
  return joinDrafts(draft, { text: '', returned });
}

/**
 * setAside lists a text above the field of a conversation or thread.
 * @param {Conversation} c
 * @param {number} root
 * @param {Draft} unsent
 * @param {string} why
 */
export function setAside(c, root, unsent, why) {
  c = current(c);
  saveDraft(c, root, withReturned(loadDraft(c, root), unsent, why));
  emit('returned');
}

/**
 * giveBack returns a text to the field that it was taken from if that is free, and otherwise sets it aside.
 * @param {Conversation} c
 * @param {number} root
 * @param {Draft} unsent for an edit, its text is that of the new message that the edit had displaced
 * @param {string} why empty if the user has cancelled
 * @param {boolean} [wasEarly] whether the text was meant for a conversation that was still opening
 */
export function giveBack(c, root, unsent, why, wasEarly) {
  const { text, files, replyTo, edit } = unsent;
  c = current(c);
  const since = loadDraft(c, root);
  const isFree = !since.edit && (edit ? since.text === text : !since.text && !since.files);
  if (!isFree) return setAside(c, root, unsent, why || 'Not sent.');
  saveDraft(c, root, edit ? { ...since, edit } : { ...since, text, files, replyTo: since.replyTo ?? replyTo });
  emit('returned', { unsent, why, wasEarly });
}
