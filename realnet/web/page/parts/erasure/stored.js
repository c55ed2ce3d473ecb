// Removes erased text from the copies of messages in browser storage: the outbox's receipts, and the messages that
// drafts are editing. These copies persist while the app is closed and receives no events, so they are also checked
// against the server. The user's own unsent text is kept.

/** @import { Message } from '../../chat/conversations.js' */
/** @import { Draft } from '../../chat/drafts.js' */
import { accountKey, on, sleep, state, store, stored } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { update } from '../../net/sender.js';
import { hasSurvived } from '../../net/survival.js';
import { textOf } from '../../chat/attachments.js';
import { pushedMessage, threadMessages } from '../../chat/conversations.js';
import { encodeTargets, fetchAgain, hasID } from '../../chat/drafts.js';
import { panes } from '../../chat/routes.js';

const PAGE = 20; // messages per query; one page may cover several receipts
const PAUSE_MS = 100; // the pause between queries, so that the user's requests go first
// The minimum interval between checks of all stored sent messages against the server. After a shorter disconnection,
// the account's event feed delivers the missed edits.
const RECHECK_MS = 600000;
// An earlier version recorded sent messages (receipts) without their sequence numbers. Such a record can't be checked
// against the server, so it is deleted after this time.
const UNNUMBERED_MS = 7 * 86400000;

/**
 * The outbox's records of delivered messages, as of its last change.
 * @type {Receipt[]}
 */
let receipts = [];
let checkedAt = -Infinity;

/** @param {unknown} error */
const isGone = (error) => error instanceof Refusal && /^E_(NO_SUCH_(ROOM|MESSAGE|USER)|NOT_MEMBER)$/.test(error.code);

/**
 * read returns messages starting at seq, or none if the account has no access to the conversation.
 * @param {number} conversation
 * @param {number} seq
 * @param {number} limit
 */
async function read(conversation, seq, limit) {
  try {
    return threadMessages((await ask({ history: { conversation, after: seq - 1, limit } })).thread);
  } catch (error) {
    if (isGone(error)) return [];
    throw error;
  }
}

/** @param {(r: Receipt) => unknown} isErased */
const dropReceipts = (isErased) =>
  receipts.some(isErased) &&
  update((box) => {
    box.receipts = box.receipts.filter((r) => !isErased(r));
  });

/**
 * isReplaced reports whether a message is the one that an outbox receipt records, and has been edited or deleted since
 * it was sent.
 * @param {Receipt} r
 * @param {Message} m
 */
const isReplaced = (r, m) =>
  m.edited > r.index && (r.seq ? r.conversation === m.conversation && r.seq === m.seq : r.index === m.index);

/**
 * checkReceipts deletes the outbox's stored copies (receipts) of sent messages that have since been edited or erased.
 * It keeps the copy of a message that was lost in a restore or rollback, because the outbox offers to resend that text.
 * @param {number} [only] the ID of a single conversation to check
 */
async function checkReceipts(only) {
  // An empty update reloads the receipts from the stored outbox.
  await update(() => {});
  await dropReceipts((r) => !r.seq && Date.now() - r.added > UNNUMBERED_MS);
  /** @type {Message[]} */
  let page = [];
  for (const { id, conversation = 0, seq, epoch, index, check } of receipts) {
    if (!seq || (only && conversation !== only)) continue;
    const find = () => page.find((m) => m.conversation === conversation && m.seq === seq);
    if (!find()) [page] = await Promise.all([read(conversation, seq, PAGE), sleep(PAUSE_MS)]);
    const m = find();
    if ((!m || m.edited > index) && (await hasSurvived({ epoch, index, check })))
      await dropReceipts((r) => r.id === id);
  }
}

/**
 * targets returns the reply and edit targets of the stored drafts, with their storage names.
 * @returns {[string, Omit<Draft, 'text'>][]}
 */
function targets() {
  const names = Object.keys(localStorage)
    .filter((key) => key.startsWith(`${accountKey()}/target `))
    .map((key) => key.slice(accountKey().length + 1));
  return names.map((name) => [name, JSON.parse(stored(name) || '{}')]);
}

/**
 * revise updates the drafts that edit a message with its current text. If the message is gone, they keep a reference
 * without text, so that the composer can tell the user when the draft is opened.
 * @param {Message} old
 * @param {Message | undefined} today
 */
function revise(old, today) {
  const copy = today?.body ? today : { ...old, body: '', files: [], activity: undefined };
  for (const [name, { edit, ...rest }] of targets()) {
    if (edit?.message.index !== old.index || edit.message.seq !== old.seq || edit.message.pending !== old.pending)
      continue;
    if (!edit.message.body || edit.message.body === copy.body) continue;
    const text = edit.text === textOf(edit.message) ? textOf(copy) : edit.text;
    store(name, encodeTargets({ ...rest, edit: { message: copy, text } }));
    for (const composer of [panes.composer, panes.thread?.composer]) composer?.load();
  }
}

const editedMessages = () => targets().flatMap(([, { edit }]) => edit?.message ?? []);

/**
 * present returns the current version of the message that a draft edits, which may still be in the outbox. It returns
 * undefined if the message is gone.
 * @param {Message} old
 */
async function present(old) {
  if (old.pending)
    return fetchAgain(old.conversation, old).catch((error) => (isGone(error) ? undefined : Promise.reject(error)));
  const [m] = await read(old.conversation, old.seq, 1);
  return m?.index === old.index ? m : undefined;
}

async function checkTargets() {
  for (const old of editedMessages()) {
    if (!old.body) continue;
    const today = await present(old);
    if (!today?.pending) revise(old, today);
  }
}

// checkAll checks the message copies in drafts for erased text, and those in the outbox too unless they were checked
// recently. A failed check is retried on the next connection.
function checkAll() {
  const isDue = performance.now() - checkedAt > RECHECK_MS;
  if (isDue) checkedAt = performance.now();
  Promise.all([checkTargets(), isDue && checkReceipts()]).catch(() => {
    checkedAt = -Infinity;
  });
}

on('outbox', (box) => {
  receipts = box.receipts;
});
on('listed', checkAll);

on('erased', (isErased) => {
  dropReceipts(({ conversation = 0, seq = 1 }) => isErased({ conversation, seq, author: state.me.uid }));
  checkAll();
});

on('push', (push) => {
  const m = pushedMessage(push);
  if (m?.edited) {
    for (const old of editedMessages())
      if (receipts.some((r) => old.pending && hasID(r, old.pending) && isReplaced(r, m))) revise(old, m);
    dropReceipts((r) => isReplaced(r, m));
    revise(m, m);
  }
  if (push.event.kind === 'EVENT_KIND_CATCH_UP')
    checkReceipts(push.event.conversation).catch(() => {
      checkedAt = -Infinity;
    });
});

// Versions up to 0.4 stored a draft with the text that it quotes, so strip that text.
for (const [name, all] of targets()) if (all.replyTo?.body) store(name, encodeTargets(all));
checkAll();
