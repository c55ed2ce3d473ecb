// The router, which opens the view for the URL fragment:
//
//   #/c/ID[/SEQ]          a conversation, optionally at a message. A reply's SEQ opens its thread
//   #/c/ID/t/ROOT[/SEQ]   the thread at ROOT next to its conversation, optionally at a reply
//   #/to/NAME             a user, a comma-separated list of users, or #room
//   #/threads             the followed threads
//   #/admin/SECTION

/** @import { Conversation } from './conversations.js' */
import { $, showError } from '../lib/dom.js';
import { emit, isRoom, on, state, store, stored, teamName } from '../lib/state.js';
import { askAhead, askNow } from '../net/connection.js';
import { isLoss } from '../net/outage.js';
import { Refusal } from '../net/refusals.js';
import { awaitedAt, beforeWriting, decoded } from './awaited.js';
import { Composer } from './composer.js';
import { NO_CONVERSATION, findConversation, findPerson, isNewsOf, joined, linkTo } from './conversations.js';
import { awaitedDrafts, moveDraft, noteRoot } from './drafts.js';
import { askForFirstMessages } from './first_messages.js';
import { renderHeader, renderPlainHeader } from './header.js';
import { hideAdministration, listing, showAdministration, threading, writing } from './on_demand.js';
import { onPeople, titleOf } from './people.js';
import { THREADS, address, beginVisit, goTo } from './places.js';
import { JOINED } from './signin.js';
import { Timeline } from './timeline.js';
import { recount } from './waiting.js';

const CONVERSATION = /^#\/(?:c\/(\d{1,15})(?:\/t\/(\d{1,15}))?(?:\/(\d{1,15}))?|to\/(.{1,1024}))$/;

// The previous conversation stays on the screen this long while the next one is looked up, unless the user types.
const LINGER_MS = 150;

const timeline = new Timeline();
const composer = new Composer(timeline);
/** @type {import('./keys.js').Panes} */
export const panes = { timeline, composer, thread: null, threads: null };

// shown describes the view that the last route opened. visit is the history entry in which the conversation was opened,
// and doesn't change when a thread opens.
let shown = { address: '', id: 0, root: 0, visit: '' };
// True while the account has no conversations, so that its first one opens automatically.
let hasNothing = false;
// routed is the URL fragment that the router last handled, and routedEarly one whose hashchange event is still to come.
let routed = '';
let routedEarly = '';
/**
 * The lookup of the conversation that the user has chosen, while it is in progress.
 * @type {{hash: string} | null}
 */
let lookup = null;

export const adminSection = () => state.me.admin && address().match(/^#\/admin\/(\w+)$/)?.[1];

export const closeAdministration = () => goTo(shown.address || '#/');

/**
 * @param {boolean} [keepsList] whether to leave the sidebar open on a phone, because the user didn't trigger this
 *   navigation
 */
export async function route(keepsList) {
  routed = location.hash;
  lookup = null;
  const section = adminSection();
  const lists = address() === THREADS && (await listing().catch(showError));
  if (lists && address() !== THREADS) return; // the user navigated away during loading
  if (lists) panes.threads ??= new lists.ThreadsView();
  else if (!section) return openConversation();
  closeConversation(keepsList);
  if (!section) return showThreads();
  panes.threads?.hide();
  return showAdministration(section);
}

/** @param {boolean} [keepsList] as for route */
function closeConversation(keepsList) {
  state.open = null;
  shown.id = 0;
  hideThread();
  emit('opened');
  if (!keepsList) $('app').classList.remove('menu');
  recount();
}

function hideOtherViews() {
  hideAdministration();
  panes.threads?.hide();
  $('talk').classList.remove('threads');
}

function showThreads() {
  hideAdministration();
  shown.address = THREADS;
  $('talk').classList.add('threads');
  renderPlainHeader('Threads');
  return panes.threads?.show();
}

/** @param {number} conversation @param {number} seq */
const messageQuery = (conversation, seq) => ({ history: { conversation, after: seq - 1, limit: 1 } });

/**
 * findRoot returns the thread root of a message that appears only in its thread, and otherwise 0.
 * @param {Conversation} c
 * @param {number} seq
 */
async function findRoot(c, seq) {
  if (c.id === shown.id && timeline.held(seq)) return 0;
  const reply = await askNow(messageQuery(c.id, seq)).catch(() => null); // the timeline reports any error
  const m = reply?.thread.messages.at(0);
  return m?.seq === seq && m.placement === 'PLACEMENT_THREAD' ? m.replyTo : 0;
}

/**
 * find resolves a URL fragment to a conversation, thread and message.
 * @param {string} hash
 * @returns {Promise<{c?: Conversation, root?: number, seq?: number}>}
 */
async function find(hash) {
  const [, id, rootText, seqText, name] = hash.match(CONVERSATION) ?? [];
  const c = id ? await findConversation(Number(id)) : name ? await findPerson(decoded(name)) : undefined;
  if (!c) return {};
  const seq = Number(seqText) || undefined;
  const root = Number(rootText) || (seq ? await findRoot(c, seq) : 0);
  if (root && !panes.thread) {
    const { ThreadPane } = await threading();
    panes.thread ??= new ThreadPane(leaveThread);
  }
  // Prefer the cached summary of the conversation, because a newer one may have arrived during the requests above.
  // That includes the first one, if the conversation had no messages and therefore no ID.
  return { c: joined().find((o) => isNewsOf(o, c)) ?? c, root, seq };
}

async function openConversation() {
  const hash = address();
  const mine = (lookup = { hash });
  setTimeout(() => lookup === mine && !isInOpenConversation(hash) && showLookup(hash), LINGER_MS);
  const found = await find(hash).catch((/** @type {Error} */ error) => error);
  const isCurrent = lookup === mine && location.hash === routed;
  if (lookup === mine) lookup = null;
  if (found instanceof Error) return isCurrent ? showFailure(hash, found) : undefined;
  const wasWriting = (isCurrent || !isAwaiting(hash)) && handOver(hash, found);
  if (!isCurrent) return;
  hideOtherViews();
  const { c = state.open ?? defaultConversation(), root = 0 } = found;
  sessionStorage.removeItem(JOINED);
  hasNothing = !c;
  if (!c) return showWelcome();
  const showing = show(c, root, found.seq);
  if (wasWriting) {
    (root ? panes.thread?.composer : composer)?.focus();
    emit('typed', c, root);
  }
  return showing;
}

// defaultConversation returns the conversation to open if the URL names none. A new user starts in the first room that
// the invite named.
function defaultConversation() {
  const isFromInvite = (/** @type {Conversation} */ c) =>
    isRoom(c) && !c.autoJoin && !/^#(general|parley)$/i.test(c.name);
  const all = joined();
  const last = all.find((c) => `${c.id}` === stored('open'));
  return last ?? (sessionStorage.getItem(JOINED) ? all.find(isFromInvite) : undefined) ?? all.at(0);
}

/** @param {string} hash */
const isInOpenConversation = (hash) => Number(hash.match(CONVERSATION)?.[1]) === shown.id;

/** @param {string} hash */
const isAwaiting = (hash) => decoded(address()) === decoded(hash) && Boolean(composer.conversation.awaited);

/**
 * handOver moves what the user wrote while a URL fragment was being resolved to the draft of its conversation, and
 * reports whether there was anything.
 * @param {string} hash
 * @param {Awaited<ReturnType<typeof find>>} found
 */
function handOver(hash, { c, root = 0 }) {
  if (!c || !moveDraft(awaitedAt(hash), 0, c, root)) return false;
  for (const other of [composer, panes.thread?.composer]) if (!other?.conversation.awaited) other?.load();
  return true;
}

/**
 * showLookup gives the composer to the conversation that is being looked up. The messages stay if the user has only
 * chosen a thread or message among them.
 * @param {string} hash
 */
function showLookup(hash) {
  const c = awaitedAt(hash);
  if (JSON.stringify(composer.conversation.awaited) === JSON.stringify(c.awaited)) return;
  const invitation = c.name === '#' ? 'You can start writing.' : `You can start writing to ${titleOf(c)}.`;
  if (!isInOpenConversation(hash)) return showAwaited(c, 'Opening…', invitation);
  hideThread();
  composer.show(c);
}

/** @param {Conversation} c @param {string} title @param {string} text */
function showAwaited(c, title, text) {
  hideOtherViews();
  closeConversation();
  renderPlainHeader('Parley');
  timeline.show(NO_CONVERSATION);
  timeline.showHeading(title, text);
  composer.show(c);
}

/**
 * showFailure explains why a conversation could not be opened. It doesn't return to the previous one, because the user
 * may already be typing. Every reconnect tries again.
 * @param {string} hash
 * @param {Error} error
 */
function showFailure(hash, error) {
  const code = error instanceof Refusal ? error.code : '';
  if (isLoss(code) && !state.online)
    return showAwaited(
      awaitedAt(hash, 'This conversation will open when you reconnect.'),
      'You are offline',
      'This link will open when you reconnect. You can still write in the conversations in your sidebar.',
    );
  showAwaited(awaitedAt(hash, error.message), 'This conversation could not be opened', error.message);
  if (code === 'E_NO_SUCH_USER')
    writing().then((loaded) => loaded.offerDraft(decoded(hash.slice('#/to/'.length))), showError);
}

function showWelcome() {
  renderPlainHeader('Parley');
  recount();
  timeline.showHeading(
    `Welcome to ${teamName()}`,
    state.me.guest
      ? `You are a guest. Rooms will appear here when a member adds you. Your account name is ${state.me.name}.`
      : 'Browse rooms or send someone a direct message.',
  );
}

/**
 * show opens a conversation and optionally a thread. It doesn't reload the conversation when only one of its threads
 * opens or closes.
 * @param {Conversation} c
 * @param {number} root
 * @param {number} [seq]
 */
async function show(c, root, seq) {
  const isFirst = !shown.address;
  const isOpen = c.id > 0 && c.id === shown.id;
  if (root && isOpen && !shown.root && !history.state?.visit)
    history.replaceState({ ...history.state, followsConversation: true }, '');
  const visit = beginVisit(c, root, seq);
  const stays = isOpen && (root > 0 || (shown.root > 0 && (!seq || visit === shown.visit)));
  routed = location.hash;
  shown = { address: location.hash, id: c.id, root, visit: stays ? shown.visit : visit };
  store('open', `${c.id}`);
  $('app').classList.remove('menu');
  state.open = c;
  const showMessages = () => !stays && timeline.show(c, { seq: root ? undefined : seq, visit });
  // At startup nothing is cached, so send the query first and render the rest while waiting for the response.
  const begun = isFirst && !root && showMessages();
  if (!root) hideThread();
  renderHeader(c);
  if (!stays || composer.conversation.awaited) composer.show(c);
  recount();
  state.thread = root;
  // Record the thread's root message for its draft now, because the thread's own timeline may not be able to load it
  // while offline.
  if (root) noteRoot(timeline.held(root));
  const opening = [begun || showMessages(), root && panes.thread?.show(c, root, seq, visit)];
  emit('opened');
  await Promise.all(opening);
}

// hideThread closes the thread pane and returns the focus to the message from which it was opened.
function hideThread() {
  if (!state.thread) return;
  state.thread = 0;
  const { opener, hadFocus } = panes.thread?.hide() ?? {};
  if (hadFocus && (opener || !composer.offerFocus())) timeline.select(opener);
}

// leaveThread closes the thread by going back in history if the previous entry is its conversation, so that closed
// threads leave no history entries. The pane closes immediately, so that a second Escape can't go back again.
function leaveThread() {
  const { followsConversation, depth = 0 } = history.state ?? {};
  hideThread();
  emit('opened');
  if (followsConversation) history.go(-1 - depth);
  else location.replace(linkTo(shown.id));
}

// listenForAddress routes whenever the URL fragment changes.
export function listenForAddress() {
  routed = location.hash;
  addEventListener('hashchange', ({ newURL }) => {
    const isHandled = routedEarly && newURL.endsWith(routedEarly);
    routedEarly = '';
    if (!isHandled) route();
  });
  // A key press can overtake the hashchange event.
  beforeWriting(() => {
    if (location.hash === routed) return;
    routedEarly = location.hash;
    route();
  });
  // This is a separate listener, because a cached conversation has opened by the time it runs.
  beforeWriting(() => lookup && showLookup(lookup.hash));
}

// Move the drafts whose conversations could not be opened at the time. A failure leaves a draft where it is.
on('listed', () => {
  for (const hash of state.online ? awaitedDrafts() : [])
    find(hash).then(
      (found) => isAwaiting(hash) || handOver(hash, found),
      () => {},
    );
});

on('returning', () => {
  const [, id, root, seq] = Array.from(address().match(CONVERSATION) ?? [], Number);
  // Preload the thread pane. If that fails, find retries.
  if (root) threading().catch(() => {});
  else if (seq) askAhead(messageQuery(id, seq));
  if (id || !address()) askForFirstMessages(id || Number(stored('open')), root, seq || undefined);
});

onPeople(() => state.open && renderHeader(state.open));

on('changed', (c) => {
  if (hasNothing && c.member && !adminSection()) route(true);
  if (c !== state.open) return;
  shown.id = c.id; // a conversation gets its ID with its first message
  renderHeader(c);
});
