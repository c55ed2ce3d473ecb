// The copies of messages in the browser's storage: the receipts of the outbox, and the messages that
// drafts edit.
// They outlast the page, and a closed page gets no events. So they are also compared with what a server has.
// What the user has written and not sent stays.

/** @import { Message } from '../../chat/conversations.js' */
/** @import { Draft } from '../../chat/drafts.js' */
import { supports } from '../../lib/capabilities.js';
import { accountKey, on, sleep, state, store, stored } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { update } from '../../net/sender.js';
import { hasSurvived } from '../../net/survival.js';
import { textOf } from '../../chat/attachments.js';
import { pushedMessage, threadMessages } from '../../chat/conversations.js';
import { encodeTargets, fetchAgain, hasID } from '../../chat/drafts.js';
import { panes } from '../../chat/routes.js';

const PAGE = 20; // messages in an answer, which may cover several receipts
const PAUSE_MS = 100; // between questions, so that the user's own go first
const RECHECK_MS = 600000; // a shorter break has its events in the feed
const UNNUMBERED_MS = 7 * 86400000; // a receipt of an earlier version cannot be compared, and is kept this long

/** @type {Receipt[]} as they were at the last change */
let receipts = [];
let checkedAt = -Infinity;

/** @param {unknown} error */
const isGone = (error) => error instanceof Refusal && /^E_(NO_SUCH_(ROOM|MESSAGE|USER)|NOT_MEMBER)$/.test(error.code);

/**
 * read gives messages from seq on, and none if the account may not see the conversation.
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
 * isReplaced says that m is the message of a receipt, and has another text by now.
 * @param {Receipt} r
 * @param {Message} m
 */
const isReplaced = (r, m) =>
  m.edited > r.index && (r.seq ? r.conversation === m.conversation && r.seq === m.seq : r.index === m.index);

/**
 * checkReceipts leaves a receipt whose message was lost in a restore or a rollback: the outbox offers that text again.
 * @param {number} [only] a conversation
 */
async function checkReceipts(only) {
  await update(() => {}); // so that receipts is that of the stored box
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
 * targets gives what the stored drafts name, by the name that it is stored under.
 * @returns {[string, Omit<Draft, 'text'>][]}
 */
function targets() {
  const names = Object.keys(localStorage)
    .filter((key) => key.startsWith(`${accountKey()}/target `))
    .map((key) => key.slice(accountKey().length + 1));
  return names.map((name) => [name, JSON.parse(stored(name) || '{}')]);
}

/**
 * revise puts today's text of a message into the drafts that edit it.
 * Without one they name it still, so that the composer tells the user when the draft is opened.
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

/** present gives what has become of a draft's message, or of its text of the outbox. @param {Message} old */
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

// A check that fails is made again with the next connection.
function checkAll() {
  if (!supports('erasure')) return;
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
  if (push.event.kind === 'EVENT_KIND_CATCH_UP' && supports('erasure'))
    checkReceipts(push.event.conversation).catch(() => {
      checkedAt = -Infinity;
    });
});

// Up to version 0.4, a draft was stored with the text that it quotes.
for (const [name, all] of targets()) if (all.replyTo?.body) store(name, encodeTargets(all));
checkAll();
