// Removes erased content from the web app. chat/on_demand.js loads this folder after startup.
//
// The feed has an event for each individual message that is edited, deleted or removed, but not for bulk erasures of
// expired messages, a room or an account's messages. The app queries those after each connect and whenever a server
// signals an erasure, and then emits "erased" for the modules that hold copies.
//
//   stored.js    the copies in browser storage
//   reports.js   reporting and removing a message, and the count of open reports

/** @import { EventPush, IsErased } from '../../lib/state.js' */
import { $, fill, theDialog, toast } from '../../lib/dom.js';
import { emit, on, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { NO_CONVERSATION, findConversation, joined, linkTo, loadConversations } from '../../chat/conversations.js';
import { askAbout, everybody, titleOf } from '../../chat/people.js';
import './stored.js';

export { remove, report, reportsBadge, showOpenReports } from './reports.js';

// This tab has applied all erasures up to this log index.
let after = state.resumedIndex || state.firstIndex;
let turn = Promise.resolve();
let isWaiting = false; // whether a query is queued but not yet sent
let areSummariesStale = false;

/** @param {Received.ErasedList} list @returns {IsErased} */
function matcher({ conversations, rooms, accounts }) {
  const through = new Map(conversations.map((span) => [span.conversation, span.through]));
  for (const id of rooms) through.set(id, Infinity);
  return (m) => m.seq <= (through.get(m.conversation) ?? 0) || accounts.includes(m.author ?? 0);
}

async function dropErased() {
  isWaiting = false;
  const { erased, index } = await ask({ listErased: { after } });
  const { conversations, rooms, accounts, unsendAlways } = erased;
  after = index;
  for (const c of new Set([...joined(), state.open])) {
    if (c && rooms.includes(c.id))
      emit('summary', /** @type {Received.Summary} */ ({ ...NO_CONVERSATION, id: c.id, deleted: true }), Infinity);
  }
  if (state.takesBackAlways !== unsendAlways) {
    state.takesBackAlways = unsendAlways;
    // Redraw the messages, because their available actions depend on this setting.
    if (state.open) emit('changed', state.open);
  }
  if (conversations.length + rooms.length + accounts.length === 0) return;
  areSummariesStale = true;
  emit('erased', matcher(erased), accounts.length > 0);
  // If this fails, the next refresh updates the directory.
  askAbout(
    everybody()
      .filter((p) => accounts.includes(p.uid))
      .map((p) => p.name),
  ).catch(() => {});
}

// readSummaries refetches the conversation list, because an erasure can change a conversation's first message,
// retention period and unread counts. Servers don't push those changes.
async function readSummaries() {
  await loadConversations();
  const c = state.open;
  if (c?.id && !c.member && !c.gone) await findConversation(c.id);
}

/**
 * catchUp fetches and applies new erasures. It runs one query at a time and coalesces the calls that arrive meanwhile.
 * After a failure, the next push or connect retries.
 */
function catchUp() {
  if (isWaiting) return;
  isWaiting = true;
  turn = turn
    .then(dropErased)
    .then(() => {
      if (!areSummariesStale) return undefined;
      areSummariesStale = false;
      return readSummaries();
    })
    .catch(() => {});
}

/**
 * tellRemoved tells the user that they were removed from a room, or that the room was deleted. The removal event is the
 * same in both cases, so it asks the server which applies.
 * @param {EventPush} push
 */
export async function tellRemoved({ room, event }) {
  const title = titleOf({ name: room });
  const reply = await ask({ listErased: { after: event.index - 1 } }).catch(() => null);
  toast(
    reply && reply.erased.rooms.includes(event.conversation)
      ? `${title} was deleted.`
      : `You were removed from ${title}.`,
  );
}

// followGeneral switches to the new #general if the open one was replaced. An import deletes the empty #general and
// creates another.
function followGeneral() {
  const general =
    state.open?.gone && state.open.name === '#general' && joined().find((c) => c.name === '#general' && !c.archived);
  if (general) location.replace(linkTo(general.id));
}

/**
 * heard fetches and applies new erasures after the server has signalled one (the "erasing" event). main.js forwards the
 * event, because it may fire before this file has loaded.
 */
export function heard() {
  areSummariesStale = true;
  catchUp();
}

on('listed', catchUp);
on('changed', followGeneral);

// dropUnseen clears the screen reader announcements and the closed dialog, which are still in the document and may
// contain erased text.
function dropUnseen() {
  fill($('spoken'));
  if (!theDialog().open) fill(theDialog());
}

on('erased', dropUnseen);
on('push', ({ event }) => event.kind === 'EVENT_KIND_EDIT' && dropUnseen());

// Clear any secrets when the dialog closes. A closed dialog keeps its content, where the next person at this screen
// could find them.
theDialog().addEventListener('close', () => {
  if (theDialog().open) return;
  if (theDialog().querySelector('code.secret, .recovery, input[readonly], [type=password]')) fill(theDialog());
  theDialog().querySelector('.quote')?.remove(); // the quoted message may have been erased meanwhile
});

catchUp();
followGeneral();
