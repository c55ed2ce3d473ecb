// Collects the state from which signs.js computes the unread indicators, and caches the result. Code that shows an
// unread indicator reads it from here after the "counted" event.

/** @import { Facts, Followed, Sign } from './signs.js' */
import { emit, on, sleep, state } from '../lib/state.js';
import { afterRush, ask } from '../net/connection.js';
import { aboutMessage, run } from '../net/sender.js';
import { onActivity, takeActivity, tell } from './activity.js';
import { askAndKeep } from './cache.js';
import { choiceOf, choose } from './choices.js';
import { alertsOf, joined, unreadIn } from './conversations.js';
import { draftPlaces, isDraftKey } from './drafts.js';
import { seen } from './hidden_mentions.js';
import { withOfflineMarks, withOfflineThreadMarks } from './offline_changes.js';
import { isNewMention, signsOf, sum } from './signs.js';
import { Unread, streamKey } from './unread.js';

const PAGE = 100;
// After a conversation's unread count changes, the app waits this long before querying, because the account's event
// feed usually delivers the new message by then.
const FEED_MS = 300;
// After a server fails, its tabs spread their queries over this period.
const RETURN_MS = 10000;

const unread = new Unread();
/** @type {Map<string, Followed>} */
const threads = new Map();
/**
 * The keys of the cached followed threads that the server hasn't listed again since the last reconnect.
 * @type {Set<string>}
 */
let unconfirmed = new Set();
/** @type {ReturnType<typeof draftPlaces>} */
export const drafts = [];
/**
 * The conversation of each unread notice about a failed click or command. parts/bots/item_rows.js fills it.
 * @type {number[]}
 */
export const unreadNotices = [];
let timer = 0;
/**
 * The state of the background queries that refine the unread counts (askForTheRest). "outdated" means that their inputs
 * changed, so they must run again.
 * @type {'idle' | 'asking' | 'outdated'}
 */
let phase = 'idle';
let hasListed = false;
/**
 * The threads that loadMentionedThreads has already queried.
 * @type {Set<string>}
 */
const lookedUp = new Set();

/** @returns {Facts} */
const facts = () => ({
  me: state.me.uid,
  conversations: joined().map(withOfflineMarks),
  threads: new Map([...threads].map(([key, t]) => [key, withOfflineThreadMarks(t)])),
  unread,
  seen,
  alertsOf,
  choiceOf,
  drafts,
  unreadNotices,
  open: state.open?.id ?? 0,
});

export const signs = signsOf(facts());

/**
 * newReplies returns the number of unread replies in a thread.
 * @param {number} conversation
 * @param {number} root
 */
export const newReplies = (conversation, root, from = signs) =>
  from.conversations.get(conversation)?.threads.find((t) => t.root === root)?.n ?? 0;

/** @param {import('./unread.js').Mention} m */
export function isUnseen(m) {
  const sign = signs.conversations.get(m.conversation);
  return Boolean(sign && isNewMention(m, sign.c, { threads, seen }));
}

function decide() {
  const was = { ...signs };
  Object.assign(signs, signsOf(facts()));
  emit('counted');
  for (const { conversation, root } of threads.values())
    if (newReplies(conversation, root, was) !== newReplies(conversation, root)) tell({ conversation, seq: root });
}

export function recount() {
  clearTimeout(timer);
  timer = 0;
  decide();
  if (phase !== 'idle') phase = 'outdated';
  else askForTheRest();
}

function recountSoon() {
  timer ||= setTimeout(recount);
}

async function askForTheRest() {
  phase = 'outdated';
  while (phase === 'outdated') {
    await sleep(FEED_MS);
    phase = 'asking';
    await unread
      .update(facts(), askAndKeep)
      .then(loadMentionedThreads)
      .catch(() => {}); // fall back to the servers' counts
    decide();
  }
  phase = 'idle';
}

/**
 * acceptRoom clears the "new" badge of a room that the user was added to.
 * @param {Sign} [sign]
 */
export const acceptRoom = async (sign) => sign?.added && choose(`opened:${sign.c.id}`, `${sign.c.read}`);

/** @param {import('./activity.js').Subject} m a thread's root message */
function note(m) {
  const key = streamKey(m.conversation, m.seq);
  const { following, read, unread: n, lastReply } = takeActivity(m);
  const thread = following ? { conversation: m.conversation, root: m.seq, read, unread: n, lastReply } : undefined;
  if (JSON.stringify(thread) === JSON.stringify(threads.get(key))) return;
  unconfirmed.delete(key);
  if (thread) threads.set(key, thread);
  else threads.delete(key);
  recountSoon();
}

/** @param {number} before */
async function pageOfThreads(before, onlyUnread = false) {
  const { found } = await ask({
    listMessages: { kind: 'LIST_KIND_FOLLOWED_THREADS', before, limit: PAGE, unread: onlyUnread },
  });
  const roots = found.hits.flatMap(({ message }) => message ?? []);
  roots.forEach(note);
  return { roots, next: found.next };
}

/**
 * olderUnread returns the unread followed threads that are older than the first page.
 * @param {number} before
 */
async function olderUnread(before) {
  const all = [];
  while (before) {
    const { roots, next } = await pageOfThreads(before, true);
    all.push(...roots);
    before = next;
  }
  return all;
}

/** followedThreads returns a page of threads, newest first. The first page also includes all older unread threads. */
export async function followedThreads(before = 0) {
  let page = await pageOfThreads(before);
  while (page.next && page.roots.length === 0) page = await pageOfThreads(page.next);
  if (!before) page.roots.push(...(await olderUnread(page.next)));
  recount();
  return page;
}

// loadMentionedThreads fetches the threads of apparently unread mentions, because a mention may have been read in a
// followed thread that is too old for the first page.
async function loadMentionedThreads() {
  for (const m of unread.mentions) {
    const key = streamKey(m.conversation, m.replyTo);
    if (m.placement !== 'PLACEMENT_THREAD' || threads.has(key) || lookedUp.has(key) || !isUnseen(m)) continue;
    const { thread } = await ask({ history: { conversation: m.conversation, after: m.replyTo - 1, limit: 1 } });
    lookedUp.add(key);
    thread.messages.forEach(note);
  }
}

async function loadThreads() {
  const mine = (unconfirmed = new Set(threads.keys()));
  const answer = await followedThreads().catch(() => null);
  if (!answer || mine !== unconfirmed) return;
  for (const m of answer.roots) mine.delete(streamKey(m.conversation, m.seq));
  for (const key of mine) threads.delete(key);
  lookedUp.clear();
  recountSoon();
}

function loadDrafts() {
  drafts.splice(0, Infinity, ...draftPlaces());
  recountSoon();
}

function askAgain() {
  unread.forget();
  recountSoon();
}

// If the replies just read in a thread are all that is unread in their conversation, advance the conversation's read
// mark too, so that other devices clear their indicators.
on('seen', (replies) => {
  const c = signs.conversations.get(replies[0].conversation)?.c;
  const fresh = replies.filter((m) => c && m.seq > c.read && m.author !== state.me.uid);
  const inBoth = sum(fresh, (m) => m.placement === 'PLACEMENT_BOTH');
  const mentions = sum(fresh, (m) => unread.mentions.some(({ index }) => index === m.index));
  const last = fresh.at(-1);
  if (!c || !last || inBoth + mentions === 0 || inBoth < unreadIn(c) || mentions < c.mentions) return;
  // Ignore a failure, which only leaves the unread indicator in place.
  run({ markRead: { in: { id: c.id }, seq: last.seq } }, null, aboutMessage(last)).catch(() => {});
});

on('listed', () => {
  if (hasListed) afterRush(() => setTimeout(askAgain, RETURN_MS * Math.random()));
  hasListed = true;
  loadDrafts();
  loadThreads();
});
on('erased', () => {
  askAgain();
  loadThreads();
});
on('push', ({ event, message }) => {
  if (event.kind === 'EVENT_KIND_CATCH_UP') askAgain();
  if (message) unread.pushed(message, state.me.uid);
  if (event.kind === 'EVENT_KIND_EDIT') recountSoon();
});
// Opening a room that the user was added to clears its "new" badge. If that fails, the badge remains.
on('opened', () => acceptRoom(signs.conversations.get(state.open?.id ?? 0)).catch(() => {}));
on('resumed', loadDrafts);
on('drafted', loadDrafts);
on('changed', (c) => drafts.some((d) => !d.conversation && d.name === c.name) && loadDrafts());
for (const event of /** @type {const} */ (['changed', 'chosen', 'seen'])) on(event, recountSoon);
onActivity((conversation, seq) => note({ conversation, seq }));
addEventListener('storage', ({ key, oldValue, newValue }) => {
  // Wait before reloading, because the other tab writes several keys.
  if (isDraftKey(key) && !(oldValue && newValue)) setTimeout(loadDrafts, FEED_MS);
  if (/\/((level|alerts|all) |only-unread)/.test(key ?? '')) recountSoon();
});
