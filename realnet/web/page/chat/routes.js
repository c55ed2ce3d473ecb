// Opens what the address names:
//
//   #/c/ID[/NUMBER]          a conversation, at a message. The number of a reply leads into its thread
//   #/c/ID/t/ROOT[/NUMBER]   the thread of the message ROOT beside its conversation, at a reply
//   #/to/NAME                a person, several with commas between them, or #room
//   #/threads                the followed threads
//   #/admin/SECTION

/** @import { Conversation } from './conversations.js' */
import { supports } from '../lib/capabilities.js';
import { directed } from '../lib/direction.js';
import { $, confirm, fill, showError } from '../lib/dom.js';
import { emit, on, state, store, stored, teamName } from '../lib/state.js';
import { askAhead, askNow } from '../net/connection.js';
import { Refusal } from '../net/refusals.js';
import { withFiles } from './attachments.js';
import { Composer } from './composer.js';
import { NO_CONVERSATION, findConversation, findPerson, joined, linkTo } from './conversations.js';
import { loadDraft, noteRoot, saveDraft } from './drafts.js';
import { askForFirstMessages } from './first_messages.js';
import { hideAdministration, listing, showAdministration, threading } from './on_demand.js';
import { groupOf, headingOf, onPeople, personOf } from './people.js';
import { THREADS, address, beginVisit, goTo } from './places.js';
import { renderLine } from './text.js';
import { Timeline } from './timeline.js';
import { recount } from './waiting.js';

const CONVERSATION = /^#\/(?:c\/(\d{1,15})(?:\/t\/(\d{1,15}))?(?:\/(\d{1,15}))?|to\/(.{1,1024}))$/;

const timeline = new Timeline();
const composer = new Composer(timeline);
/** @type {import('./keys.js').Panes} */
export const panes = { timeline, composer, thread: null, threads: null };

// shown is what the last address has opened.
// visit is the one in which the conversation was opened, which a thread does not change.
let shown = { address: '', id: 0, root: 0, visit: '' };
let hasNothing = false; // the account has no conversation yet, so its first one opens by itself

export const adminSection = () => state.me.admin && address().match(/^#\/admin\/(\w+)$/)?.[1];

export const closeAdministration = () => goTo(shown.address || '#/');

/** @param {boolean} [keepsList] the user has not asked for it, and may be looking at the phone's list */
export async function route(keepsList) {
  const section = adminSection();
  const lists = address() === THREADS && supports('threads') && (await listing().catch(showError));
  if (lists && address() !== THREADS) return; // the user has gone on
  if (lists) panes.threads ??= new lists.ThreadsView();
  else if (!section) return openConversation();
  state.open = null;
  shown.id = 0;
  hideThread();
  emit('opened');
  if (!keepsList) $('app').classList.remove('menu');
  recount();
  if (!section) return showThreads();
  panes.threads?.hide();
  return showAdministration(section);
}

function showThreads() {
  hideAdministration();
  shown.address = THREADS;
  $('talk').classList.add('threads');
  fill($('title'), 'Threads');
  fill($('topic'));
  $('details').hidden = true;
  return panes.threads?.show();
}

/** @param {string} name */
function decoded(name) {
  try {
    return decodeURIComponent(name);
  } catch {
    return name; // no conversation has it, which the user is told
  }
}

/** @param {number} conversation @param {number} seq */
const messageQuery = (conversation, seq) => ({ history: { conversation, after: seq - 1, limit: 1 } });

/**
 * findRoot gives the root of a message that only its thread shows, or 0.
 * @param {Conversation} c
 * @param {number} seq
 */
async function findRoot(c, seq) {
  if (c.id === shown.id && timeline.held(seq)) return 0;
  const reply = await askNow(messageQuery(c.id, seq)).catch(() => null); // the timeline says what is wrong
  const m = reply?.thread.messages.at(0);
  return m?.seq === seq && m.placement === 'PLACEMENT_THREAD' ? m.replyTo : 0;
}

// find gives what the address names. If a thread's pane cannot be loaded, its conversation opens alone.
async function find() {
  const [, id, rootText, seqText, name] = address().match(CONVERSATION) ?? [];
  const c = id ? await findConversation(Number(id)) : name ? await findPerson(decoded(name)) : undefined;
  if (!c) return {};
  const seq = Number(seqText) || undefined;
  const root = Number(rootText) || (seq ? await findRoot(c, seq) : 0);
  const loaded = root && (await threading().catch(showError));
  if (loaded) panes.thread ??= new loaded.ThreadPane(leaveThread);
  const latest = joined().find((o) => o.id === c.id) ?? c; // a summary may have come meanwhile
  return root && !loaded ? { c: latest } : { c: latest, root, seq };
}

async function openConversation() {
  const { hash } = location;
  const found = await find().catch((/** @type {Error} */ error) => error);
  if (found instanceof Error && !state.online && !state.open)
    return timeline.showHeading(
      'You are offline',
      'This link will open when you reconnect. You can still write in the conversations in your sidebar.',
    );
  if (found instanceof Error) showError(found);
  if (location.hash !== hash) return;
  hideAdministration();
  panes.threads?.hide();
  $('talk').classList.remove('threads');
  const {
    c = state.open ?? joined().find((o) => `${o.id}` === stored('open')) ?? joined().at(0),
    root = 0,
    seq,
  } = found instanceof Error ? {} : found;
  hasNothing = !c;
  const showing = c ? show(c, root, seq) : showWelcome();
  if (found instanceof Refusal && found.code === 'E_NO_SUCH_USER') offerDraft(decoded(hash.slice('#/to/'.length)));
  return showing;
}

/**
 * offerDraft is for a first message to an account that has gone.
 * The list has a row for it, but no composer can show it.
 * @param {string} name
 */
function offerDraft(name) {
  const c = { ...NO_CONVERSATION, name };
  const { text, files = [] } = loadDraft(c, 0);
  const written = withFiles(
    text,
    files.map((f) => f.name),
  );
  if (written) confirm('Your draft is for a deleted account', written, 'Discard', () => saveDraft(c, 0, { text: '' }));
}

function showWelcome() {
  fill($('title'), 'Parley');
  recount();
  timeline.showHeading(
    `Welcome to ${teamName()}`,
    state.me.guest
      ? `You are a guest. Rooms will appear here when a member adds you. Your account name is ${state.me.name}.`
      : 'Browse rooms or send someone a direct message.',
  );
}

/**
 * show leaves the conversation as it is while a thread of it opens or closes.
 * @param {Conversation} c @param {number} root @param {number} [seq]
 */
async function show(c, root, seq) {
  const isFirst = !shown.address;
  const isOpen = c.id > 0 && c.id === shown.id;
  if (root && isOpen && !shown.root && !history.state?.visit)
    history.replaceState({ ...history.state, followsConversation: true }, '');
  const visit = beginVisit(c, root, seq);
  const stays = isOpen && (root > 0 || (shown.root > 0 && (!seq || visit === shown.visit)));
  shown = { address: location.hash, id: c.id, root, visit: stays ? shown.visit : visit };
  store('open', `${c.id}`);
  $('app').classList.remove('menu');
  state.open = c;
  const showMessages = () => !stays && timeline.show(c, { seq: root ? undefined : seq, visit });
  // nothing is cached, so it only asks. The rest is drawn until the answer comes
  const begun = isFirst && !root && showMessages();
  if (!root) hideThread();
  renderTitle(c);
  if (!stays) composer.show(c);
  recount();
  state.thread = root;
  if (root) noteRoot(timeline.held(root)); // without a connection, the thread's own timeline may not get it
  const opening = [begun || showMessages(), root && panes.thread?.show(c, root, seq, visit)];
  emit('opened');
  await Promise.all(opening);
}

// hideThread gives the focus back to the message from which the thread was opened.
function hideThread() {
  if (!state.thread) return;
  state.thread = 0;
  const { opener, hadFocus } = panes.thread?.hide() ?? {};
  if (hadFocus && (opener || !composer.offerFocus())) timeline.select(opener);
}

// leaveThread does what Back does, if that leads to the conversation.
// So threads that were closed leave nothing to go back through.
// The pane closes at once, as a second Escape must not go back again.
function leaveThread() {
  const { followsConversation, depth = 0 } = history.state ?? {};
  hideThread();
  emit('opened');
  if (followsConversation) history.go(-1 - depth);
  else location.replace(linkTo(shown.id));
}

/** @param {Conversation} c */
function renderTitle(c) {
  fill($('title'), headingOf(c));
  const partner = c.partner ? personOf(c.name) : undefined;
  fill($('topic'), c.group ? groupOf(c) : renderLine(c.topic || partner?.status || partner?.title));
  directed($('topic'));
  $('details').hidden = c.gone;
}

on('returning', () => {
  const [, id, root, seq] = Array.from(address().match(CONVERSATION) ?? [], Number);
  // find tries again
  if (root) threading().catch(() => {});
  else if (seq) askAhead(messageQuery(id, seq));
  if (id || !address()) askForFirstMessages(id || Number(stored('open')), root, seq || undefined);
});

onPeople(() => state.open && renderTitle(state.open));

on('changed', (c) => {
  if (hasNothing && c.member && !adminSection()) route(true);
  if (c !== state.open) return;
  shown.id = c.id; // its first message gives a conversation its id
  renderTitle(c);
});
