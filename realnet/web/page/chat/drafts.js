// Stores the draft of each conversation and thread in localStorage, so that it is shared between tabs and survives a
// reload.

/** @import { Conversation, Message } from './conversations.js' */
import { toast } from '../lib/dom.js';
import { accountKey, emit, on, position, state, store, stored } from '../lib/state.js';
import { ask, askAhead, askNow } from '../net/connection.js';
import { readBox, textsIn } from '../net/sender.js';
import { hasSurvived, survivalQuery } from '../net/survival.js';
import { textOf } from './attachments.js';
import { NO_CONVERSATION, joined, threadMessages } from './conversations.js';
import { titleOf } from './people.js';

/**
 * @typedef {object} Draft
 * @property {string} text the text of the new message
 * @property {Attached[]} [files] the new message's attachments. Never an empty list
 * @property {Message} [replyTo] the quoted message, which is stored without its text
 * @property {{message: Message, text: string}} [edit] an edit in progress. While it is set, the field shows the edit
 *   and the new message is kept aside
 * @property {Returned[]} [returned] earlier texts that could not be sent (see returned_texts.js). Never an empty list
 */
/**
 * @typedef {object} Returned
 * @property {string} id
 * @property {string} text
 * @property {string} why
 * @property {Attached[]} [files]
 * @property {Message} [replyTo] the quoted message, without its text
 * @property {boolean} [wasEarly] whether the text was meant for a conversation that was still opening
 */

/**
 * The identities of the messages that a server has confirmed since this tab loaded. A restore or rollback reuses the
 * sequence numbers of lost messages and reloads the app, so a message stored in a draft can't be trusted until it is
 * confirmed.
 * @type {Set<string>}
 */
export const confirmed = new Set();

/** @param {Received.Message} m */
const identity = (m) => [m.conversation, m.seq, m.index, m.time, m.author].join();

/** @param {Message} m a message that a server has sent to this tab */
export const confirmTarget = (m) => confirmed.add(identity(m));

/** @param {Draft} draft */
export const targetOf = (draft) => draft.edit?.message ?? draft.replyTo;

/** @param {Message} m */
export const isConfirmed = (m) => Boolean(m.pending) || confirmed.has(identity(m));

/**
 * asMessage converts a pending outbox message to a Message, so that it can be the target of an edit. Its seq is valid,
 * and its index matches no message.
 * @param {Line} line
 */
export const asMessage = ({ id, added, conversation = 0, text, words, files }) =>
  /** @type {Message} */ ({
    pending: id,
    conversation,
    seq: 1,
    index: 0,
    time: added,
    author: state.me.uid,
    body: (!files && words) || text,
    files: /** @type {unknown} */ (files),
  });

/**
 * Origin records where a draft was written.
 * @typedef {object} Origin
 * @property {string} name the name under which the draft is stored
 * @property {number} conversation
 * @property {string} to the conversation's name at that time
 * @property {number} root the thread's root, or 0
 * @property {string} [rootIdentity] the identity of the root message, if the app has loaded it
 * @property {Anchor} at the log position at which conversation and root were valid
 */

const ORIGINS = 'draft /origins';

/** @param {number} conversation @param {number} root */
const keyOf = (conversation, root) => `/${conversation}/${root}`;

/** @returns {Record<string, Origin | undefined>} the origins, keyed by keyOf */
const origins = () => JSON.parse(stored(ORIGINS) || '{}');

/** @param {string} key @param {Origin} [origin] */
const setOrigin = (key, origin) => store(ORIGINS, JSON.stringify({ ...origins(), [key]: origin }));

/**
 * Fingerprints (see identity) of the root messages of opened threads, keyed by conversation and root. They reveal
 * whether a draft's thread survived a cluster restore.
 * @type {Map<string, string>}
 */
const roots = new Map();

/** @param {Message | undefined} m */
export const noteRoot = (m) => m && roots.set(keyOf(m.conversation, m.seq), identity(m));

/**
 * nameOf returns the name under which a draft is stored. That is the conversation's name. A draft keeps the
 * name that it started with, so it follows a renamed room and doesn't pass to the next room with the old name. #general
 * is an exception, because an import replaces it.
 * @param {Conversation} c
 * @param {number} root
 */
function nameOf(c, root) {
  if (c.awaited) return c.awaited.address;
  if (root) return keyOf(c.id, root);
  const all = origins();
  const isTaken =
    (c.name !== '#general' && Object.values(all).some((o) => o?.name === c.name)) ||
    (c.archived && joined().some((o) => o.name === c.name && !o.archived));
  return all[keyOf(c.id, 0)]?.name ?? (isTaken ? `${c.name}/${c.id}` : c.name);
}

/**
 * loadDraft returns the stored draft for a conversation, or for one of its threads if root is set.
 * @param {Conversation} c
 * @param {number} root
 * @returns {Draft}
 */
export function loadDraft(c, root) {
  const name = nameOf(c, root);
  return { ...JSON.parse(stored(`target ${name}`) || '{}'), text: stored(`draft ${name}`) };
}

/**
 * encodeTargets serialises everything in a draft except its text: the attachments, the edit and the quoted message. It
 * omits the quoted message's content, because a later erasure couldn't remove it from the storage of a closed app.
 * @param {Omit<Draft, 'text'>} targets
 */
export const encodeTargets = ({ replyTo, ...rest }) =>
  JSON.stringify({ ...rest, replyTo: replyTo && { ...replyTo, body: '', files: [], activity: undefined } });

/**
 * saveDraft stores a draft and its origin. The text has its own key.
 * @param {Conversation} c
 * @param {number} root
 * @param {Draft} draft
 */
export function saveDraft(c, root, { text, ...targets }) {
  const name = nameOf(c, root);
  const hasTarget = Boolean(targets.replyTo ?? targets.edit ?? targets.files ?? targets.returned);
  if (Boolean(text || hasTarget) !== Boolean(stored(`draft ${name}`) || stored(`target ${name}`)))
    queueMicrotask(() => emit('drafted'));
  store(`draft ${name}`, text);
  store(`target ${name}`, hasTarget ? encodeTargets(targets) : '');
  if (!c.id) return;
  const key = keyOf(c.id, root);
  const rootIdentity = roots.get(key) ?? origins()[key]?.rootIdentity;
  setOrigin(
    key,
    text || hasTarget ? { name, conversation: c.id, to: c.name, root, rootIdentity, at: position() } : undefined,
  );
}

/**
 * moveDraft appends what the user wrote while a conversation was opening to that conversation's draft, and reports
 * whether there was anything.
 * @param {Conversation} from
 * @param {number} fromRoot
 * @param {Conversation} to
 * @param {number} root
 */
export function moveDraft(from, fromRoot, to, root) {
  const { text, files, returned = [], ...targets } = loadDraft(from, fromRoot);
  const early = returned.filter((r) => r.wasEarly).map((r) => ({ ...r, wasEarly: false }));
  if (!text && !files && early.length === 0) return false;
  saveDraft(from, fromRoot, { ...targets, text: '', returned: orNone(returned.filter((r) => !r.wasEarly)) });
  saveDraft(to, root, joinDrafts(loadDraft(to, root), { text, files, returned: orNone(early) }));
  return true;
}

/** @template T @param {T[]} list */
export const orNone = (list) => (list.length > 0 ? list : undefined);

const draftNames = () => [
  ...new Set(
    Object.keys(localStorage)
      .filter((key) => key.startsWith(`${accountKey()}/`) && isDraftKey(key) && !key.endsWith(ORIGINS))
      .map((key) => key.slice(key.indexOf(' ') + 1)),
  ),
];

// awaitedDrafts returns the URL fragments that have a draft because their conversation has not opened yet.
export const awaitedDrafts = () => draftNames().filter((name) => name.startsWith('#/'));

// draftPlaces returns the conversations and threads that have drafts. A conversation without messages has only a name.
export function draftPlaces() {
  const all = Object.values(origins());
  return [...new Set(draftNames().map((name) => name.replace(/^#\/to\//, '')))].flatMap(
    (name) =>
      all.find((o) => o?.name === name) ??
      (name.includes('/') ? [] : { name, conversation: joined().find((c) => c.name === name)?.id ?? 0, root: 0 }),
  );
}

/**
 * isIntact reports whether a draft's conversation ID and thread root still refer to the same conversation and message.
 * @param {Origin} origin
 */
async function isIntact({ name, conversation, to, root, rootIdentity, at }) {
  if (!root) return joined().some((c) => c.id === conversation && [name, to].includes(c.name)) || hasSurvived(at);
  if (await hasSurvived(at)) return true;
  // Check that the thread's root is still the same message. The query can fail, because a cluster restore may have lost
  // the conversation too.
  const reply = await ask({ history: { conversation, after: root - 1, limit: 1 } }).catch(() => null);
  return Boolean(reply && threadMessages(reply.thread).some((m) => identity(m) === rootIdentity));
}

/**
 * takeDraft removes and returns a draft whose conversation or thread was lost.
 * @param {Origin} origin
 */
function takeDraft({ conversation, to, root }) {
  const c = { ...NO_CONVERSATION, id: conversation, name: to };
  const draft = loadDraft(c, root);
  saveDraft(c, root, { text: '' });
  return draft.edit ? retarget(draft, draft.edit.message, undefined) : draft;
}

// checkDrafts runs before the first conversation is shown. If a draft's conversation or thread was lost in a restore or
// rollback, it moves the draft to the conversation with the same name, or keeps it under that name until one exists.
export async function checkDrafts() {
  const all = Object.values(origins()).flatMap((origin) => origin ?? []);
  const intact = await Promise.all(all.map(isIntact));
  const lost = [];
  for (const [i, origin] of all.entries()) {
    const key = keyOf(origin.conversation, origin.root);
    if (JSON.stringify(origins()[key]) !== JSON.stringify(origin)) continue; // another tab has already handled it
    if (intact[i]) setOrigin(key, { ...origin, at: position() });
    else lost.push({ ...origin, ...takeDraft(origin) });
  }
  for (const { to, root, text, files, returned } of lost) {
    const c = joined().find((o) => o.name === to && !o.archived) ?? { ...NO_CONVERSATION, name: to };
    const draft = loadDraft(c, 0);
    saveDraft(c, 0, joinDrafts(draft, { text, files, returned }));
    if (root && (text || files))
      toast(`The thread you were replying in no longer exists. Your reply was kept as a draft in ${titleOf(c)}.`);
  }
}

on('returning', () => Object.values(origins()).forEach((origin) => origin?.root && askAhead(survivalQuery(origin.at))));

/**
 * joinDrafts merges the texts and attachments of two drafts. It keeps the reply and edit targets of the first.
 * @param {Draft} a
 * @param {Draft} b
 * @returns {Draft}
 */
export const joinDrafts = (a, b) => ({
  ...a,
  text: [a.text, b.text].filter(Boolean).join('\n'),
  files: a.files?.concat(b.files ?? []) ?? b.files,
  returned: a.returned?.concat(b.returned ?? []) ?? b.returned,
});

/**
 * isDraftKey reports whether a storage key belongs to a draft.
 * @param {string | null} key
 */
export const isDraftKey = (key) => /\/(draft|target) /.test(key ?? '');

/**
 * fetchAgain refetches the message that a draft quotes or edits. It returns undefined if the conversation no longer
 * contains that message.
 * @param {number} conversation
 * @param {Received.Message & {pending?: string}} m
 */
export async function fetchAgain(conversation, m) {
  if (m.pending) return fetchPending(m.pending);
  if (conversation !== m.conversation) return undefined;
  return fetchIf(conversation, m.seq, (found) => identity(found) === identity(m));
}

/** @param {number} conversation @param {number} seq @param {(found: Message) => boolean} isMeant */
async function fetchIf(conversation, seq, isMeant) {
  const [found] = threadMessages((await askNow({ history: { conversation, after: seq - 1, limit: 1 } })).thread);
  if (!found || !isMeant(found)) return undefined;
  confirmTarget(found);
  return found;
}

/**
 * hasID reports whether an outbox message has the given ID, or had it before it was resent.
 * @param {Line} line
 * @param {string} id
 */
export const hasID = (line, id) => line.id === id || Boolean(line.formerIDs?.includes(id));

/**
 * fetchPending returns a message from the outbox, or the delivered message if it has been sent.
 * @param {string} id its outbox ID
 */
async function fetchPending(id) {
  const box = await readBox();
  const line = textsIn(box).find((l) => hasID(l, id));
  if (line) return asMessage(line);
  const receipt = box.receipts.find((r) => hasID(r, id));
  const edit = receipt?.command?.edit;
  const [conversation, seq] = edit ? [edit.in?.id, edit.seq] : [receipt?.conversation, receipt?.seq];
  if (!receipt || !conversation || !seq) return undefined;
  return fetchIf(Number(conversation), Number(seq), (m) => (edit ? m.edited : m.index) === receipt.index);
}

/**
 * retarget updates a draft after the message that it quotes or edits was refetched: old is the stored version and today
 * is the current one. If the message was lost or deleted, the draft stops referring to it, and any edited text is
 * appended to the draft's own text.
 * @param {Draft} draft
 * @param {Message} old
 * @param {Message | undefined} today
 * @returns {Draft}
 */
export function retarget({ text, replyTo, edit, ...rest }, old, today) {
  const message = today?.body ? today : undefined;
  if (replyTo && identity(replyTo) === identity(old)) replyTo = message;
  if (edit && identity(edit.message) === identity(old)) {
    if (!message && edit.text !== textOf(edit.message)) text = [text, edit.text].filter(Boolean).join('\n');
    edit = message && { message, text: edit.text };
  }
  return { ...rest, text, replyTo, edit };
}
