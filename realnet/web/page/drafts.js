// What the user has begun to write in a conversation. All tabs share it, and it outlasts a reload.

/** @import { Message } from './conversations.js' */
import { askNow } from './connection.js';
import { threadMessages } from './conversations.js';
import { store, stored } from './state.js';

/**
 * @typedef {object} Draft
 * @property {string} text of a new message
 * @property {Message} [replyTo]
 * @property {{message: Message, text: string}} [edit] while there is one, the field shows it, and the new message waits
 */

/**
 * A restore or a rollback gives a lost message's number to another one, and makes the page load anew. So a stored message counts only
 * once this page has had it from a server.
 * @type {Set<string>}
 */
const confirmed = new Set();

/** @param {Message} m */
const identity = (m) => [m.conversation, m.seq, m.index, m.time, m.author].join();

/** @param {Message} m a message that a server has sent to this page */
export const confirmTarget = (m) => confirmed.add(identity(m));

/** @param {Draft} draft */
export const targetOf = (draft) => draft.edit?.message ?? draft.replyTo;

/** @param {Message} m */
export const isConfirmed = (m) => confirmed.has(identity(m));

/** @param {string} name @returns {Draft} */
export const loadDraft = (name) => ({ ...JSON.parse(stored(`target ${name}`) || '{}'), text: stored(`draft ${name}`) });

/** The text has a key of its own, because version 0.2 stores it there. @param {string} name @param {Draft} draft */
export function saveDraft(name, { text, ...targets }) {
  store(`draft ${name}`, text);
  store(`target ${name}`, targets.replyTo || targets.edit ? JSON.stringify(targets) : '');
}

/**
 * fetchTarget returns m as it is today, or undefined if the conversation does not have it.
 * @param {number} conversation @param {Message} m
 */
export async function fetchTarget(conversation, m) {
  if (conversation !== m.conversation) return undefined;
  const [found] = threadMessages((await askNow({ history: { conversation, after: m.seq - 1, limit: 1 } })).thread);
  if (!found || identity(found) !== identity(m)) return undefined;
  confirmTarget(found);
  return found;
}

/**
 * retarget returns the draft with today's version of the message that it names. If that is lost or was taken back, the draft names
 * it no more, and the text of an edit joins the new message.
 * @param {Draft} draft @param {Message} old @param {Message | undefined} today @returns {Draft}
 */
export function retarget({ text, replyTo, edit }, old, today) {
  const message = today?.body ? today : undefined;
  if (replyTo && identity(replyTo) === identity(old)) replyTo = message;
  if (edit && identity(edit.message) === identity(old)) {
    if (!message && edit.text !== edit.message.body) text = [text, edit.text].filter(Boolean).join('\n');
    edit = message && { message, text: edit.text };
  }
  return { text, replyTo, edit };
}
