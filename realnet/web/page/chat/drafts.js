// What the user has begun to write in a conversation or a thread. All tabs share it, and it outlasts a reload.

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
 * @property {string} text of a new message
 * @property {Attached[]} [files] of a new message. It is never an empty list
 * @property {Message} [replyTo] it is stored without its text
 * @property {{message: Message, text: string}} [edit] while there is one, the field shows it, and the new message waits
 */

/**
 * A restore or a rollback gives a lost message's number to another one, and makes the page load anew.
 * So a stored message counts only once this page has had it from a server.
 * @type {Set<string>}
 */
export const confirmed = new Set();

/** @param {Received.Message} m */
const identity = (m) => [m.conversation, m.seq, m.index, m.time, m.author].join();

/** @param {Message} m a message that a server has sent to this page */
export const confirmTarget = (m) => confirmed.add(identity(m));

/** @param {Draft} draft */
export const targetOf = (draft) => draft.edit?.message ?? draft.replyTo;

/** @param {Message} m */
export const isConfirmed = (m) => Boolean(m.pending) || confirmed.has(identity(m));

/**
 * asMessage is a text of the outbox as the target of an edit. A page of version 0.5 or earlier may find it in a draft,
 * and asks a server for its number. So that is a valid one, and the index matches no message.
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
 * @typedef {object} Origin where a draft was written
 * @property {string} name under which it is stored
 * @property {number} conversation
 * @property {string} to the conversation's name at that time
 * @property {number} root of its thread, or 0
 * @property {string} [rootIdentity] unless the page has not had that message
 * @property {Anchor} at conversation and root meant this at that position
 */

const ORIGINS = 'draft /origins';

/** @param {number} conversation @param {number} root */
const keyOf = (conversation, root) => `/${conversation}/${root}`;

/** @returns {Record<string, Origin | undefined>} by keyOf */
const origins = () => JSON.parse(stored(ORIGINS) || '{}');

/** @param {string} key @param {Origin} [origin] */
const setOrigin = (key, origin) => store(ORIGINS, JSON.stringify({ ...origins(), [key]: origin }));

/** @type {Map<string, string>} by keyOf, the identities of the roots of threads that were opened */
const roots = new Map();

/** @param {Message | undefined} m */
export const noteRoot = (m) => m && roots.set(keyOf(m.conversation, m.seq), identity(m));

/**
 * nameOf tells under which name a draft is stored. Version 0.2 goes by the conversation's. A draft keeps the name that
 * it was begun under, so it stays with a room that is renamed, and does not pass to the next room of that name.
 * #general is the exception: an import replaces it.
 * @param {Conversation} c
 * @param {number} root
 */
function nameOf(c, root) {
  if (root) return keyOf(c.id, root);
  const all = origins();
  const isTaken =
    (c.name !== '#general' && Object.values(all).some((o) => o?.name === c.name)) ||
    (c.archived && joined().some((o) => o.name === c.name && !o.archived));
  return all[keyOf(c.id, 0)]?.name ?? (isTaken ? `${c.name}/${c.id}` : c.name);
}

/**
 * loadDraft gives the draft for c, or for its thread root.
 * @param {Conversation} c
 * @param {number} root
 * @returns {Draft}
 */
export function loadDraft(c, root) {
  const name = nameOf(c, root);
  return { ...JSON.parse(stored(`target ${name}`) || '{}'), text: stored(`draft ${name}`) };
}

/**
 * encodeTargets leaves out what a quoted message says, because erasure cannot reach a closed page.
 * @param {Omit<Draft, 'text'>} targets
 */
export const encodeTargets = ({ replyTo, ...rest }) =>
  JSON.stringify({ ...rest, replyTo: replyTo && { ...replyTo, body: '', files: [], activity: undefined } });

/**
 * The text has a key of its own, because version 0.2 stores it there.
 * @param {Conversation} c
 * @param {number} root
 * @param {Draft} draft
 */
export function saveDraft(c, root, { text, ...targets }) {
  const name = nameOf(c, root);
  const hasTarget = Boolean(targets.replyTo ?? targets.edit ?? targets.files);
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

// draftPlaces lists where drafts wait. A conversation in which nothing was said yet has only a name.
export function draftPlaces() {
  const all = Object.values(origins());
  const names = Object.keys(localStorage)
    .filter((key) => key.startsWith(`${accountKey()}/`) && isDraftKey(key) && !key.endsWith(ORIGINS))
    .map((key) => key.slice(key.indexOf(' ') + 1));
  return [...new Set(names)].flatMap(
    (name) =>
      all.find((o) => o?.name === name) ??
      (name.includes('/') ? [] : { name, conversation: joined().find((c) => c.name === name)?.id ?? 0, root: 0 }),
  );
}

/** isIntact says whether a draft's id and number still mean what they did. @param {Origin} origin */
async function isIntact({ name, conversation, to, root, rootIdentity, at }) {
  if (!root) return joined().some((c) => c.id === conversation && [name, to].includes(c.name)) || hasSurvived(at);
  if (await hasSurvived(at)) return true;
  // This can fail, because the conversation may be lost too.
  const reply = await ask({ history: { conversation, after: root - 1, limit: 1 } }).catch(() => null);
  return Boolean(reply && threadMessages(reply.thread).some((m) => identity(m) === rootIdentity));
}

/** takeDraft removes a draft whose messages are lost. @param {Origin} origin */
function takeDraft({ conversation, to, root }) {
  const c = { ...NO_CONVERSATION, id: conversation, name: to };
  const draft = loadDraft(c, root);
  saveDraft(c, root, { text: '' });
  return draft.edit ? retarget(draft, draft.edit.message, undefined) : draft;
}

// checkDrafts runs before the page shows a conversation. A draft whose conversation or thread was lost in a restore or
// a rollback goes to the conversation of that name, or waits for one.
export async function checkDrafts() {
  const all = Object.values(origins()).flatMap((origin) => origin ?? []);
  const intact = await Promise.all(all.map(isIntact));
  const lost = [];
  for (const [i, origin] of all.entries()) {
    const key = keyOf(origin.conversation, origin.root);
    if (JSON.stringify(origins()[key]) !== JSON.stringify(origin)) continue; // another tab was faster
    if (intact[i]) setOrigin(key, { ...origin, at: position() });
    else lost.push({ ...origin, ...takeDraft(origin) });
  }
  for (const { to, root, text, files } of lost) {
    const c = joined().find((o) => o.name === to && !o.archived) ?? { ...NO_CONVERSATION, name: to };
    const draft = loadDraft(c, 0);
    saveDraft(c, 0, joinDrafts(draft, { text, files }));
    if (root && (text || files))
      toast(`The thread you were replying in no longer exists. Your reply was kept as a draft in ${titleOf(c)}.`);
  }
}

on('returning', () => Object.values(origins()).forEach((origin) => origin?.root && askAhead(survivalQuery(origin.at))));

/**
 * joinDrafts has the texts and the files of both, and the targets of the first.
 * @param {Draft} a
 * @param {Draft} b
 * @returns {Draft}
 */
export const joinDrafts = (a, b) => ({
  ...a,
  text: [a.text, b.text].filter(Boolean).join('\n'),
  files: a.files?.concat(b.files ?? []) ?? b.files,
});

/** isDraftKey says whether a key of the storage is part of a draft. @param {string | null} key */
export const isDraftKey = (key) => /\/(draft|target) /.test(key ?? '');

/**
 * fetchAgain returns m as it is today, or undefined if the conversation does not have it.
 * @param {number} conversation @param {Received.Message & {pending?: string}} m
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

/** hasID also goes by the ids that a text had before it was sent again. @param {Line} line @param {string} id */
export const hasID = (line, id) => line.id === id || Boolean(line.formerIDs?.includes(id));

/** fetchPending gives a text of the outbox, or the message that it has become. @param {string} id of its line */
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
 * retarget returns the draft with today's version of the message that it names.
 * If that is lost or was taken back, the draft names it no more, and the text of an edit joins the new message.
 * @param {Draft} draft
 * @param {Message} old
 * @param {Message | undefined} today
 * @returns {Draft}
 */
export function retarget({ text, files, replyTo, edit }, old, today) {
  const message = today?.body ? today : undefined;
  if (replyTo && identity(replyTo) === identity(old)) replyTo = message;
  if (edit && identity(edit.message) === identity(old)) {
    if (!message && edit.text !== textOf(edit.message)) text = [text, edit.text].filter(Boolean).join('\n');
    edit = message && { message, text: edit.text };
  }
  return { text, files, replyTo, edit };
}
