// Keeps the page free of what was erased. chat/on_demand.js loads this folder, once the page runs.
//
// One message that is edited, taken back or removed comes as an event. What goes in bulk does not: old messages, a
// room, an account's messages. The page asks for that after each connect and when a server says so, and emits erased
// for the parts that hold copies.
//
//   stored.js   the copies in the browser's storage
//   reports.js  reporting and removing a message, and the number of open reports

/** @import { EventPush, IsErased } from '../../lib/state.js' */
import { supports } from '../../lib/capabilities.js';
import { $, fill, theDialog, toast } from '../../lib/dom.js';
import { emit, on, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { NO_CONVERSATION, findConversation, joined, linkTo, loadConversations } from '../../chat/conversations.js';
import { askAbout, everybody, titleOf } from '../../chat/people.js';
import './stored.js';

export { remove, report, reportsBadge, showOpenReports } from './reports.js';

let after = state.resumedIndex || state.firstIndex; // the page holds nothing that was erased up to here
let turn = Promise.resolve();
let isWaiting = false; // a question is queued, and has not been sent
let areSummariesStale = false;

/** @param {Received.ErasedList} list @returns {IsErased} */
function matcher({ conversations, rooms, accounts }) {
  const through = new Map(conversations.map((span) => [span.conversation, span.through]));
  for (const id of rooms) through.set(id, Infinity);
  return (m) => m.seq <= (through.get(m.conversation) ?? 0) || accounts.includes(m.author ?? 0);
}

async function dropErased() {
  isWaiting = false;
  if (!supports('erasure')) return;
  const { erased, index } = await ask({ listErased: { after } });
  const { conversations, rooms, accounts, unsendAlways } = erased;
  after = index;
  for (const c of new Set([...joined(), state.open])) {
    if (c && rooms.includes(c.id))
      emit('summary', /** @type {Received.Summary} */ ({ ...NO_CONVERSATION, id: c.id, deleted: true }), Infinity);
  }
  if (state.takesBackAlways !== unsendAlways) {
    state.takesBackAlways = unsendAlways;
    if (state.open) emit('changed', state.open); // its messages have other actions
  }
  if (conversations.length + rooms.length + accounts.length === 0) return;
  areSummariesStale = true;
  emit('erased', matcher(erased), accounts.length > 0);
  // If this fails, the next refresh does it.
  askAbout(
    everybody()
      .filter((p) => accounts.includes(p.uid))
      .map((p) => p.name),
  ).catch(() => {});
}

// The summaries have the first numbers, the retention and the counts. No server pushes them for an erasure.
async function readSummaries() {
  await loadConversations();
  const c = state.open;
  if (c?.id && !c.member && !c.gone) await findConversation(c.id);
}

/**
 * catchUp asks one question at a time, and one for all that come meanwhile.
 * A failure waits for the next push or connect.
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

/** tellRemoved finds out why first: members are also removed from a room that is deleted. @param {EventPush} push */
export async function tellRemoved({ room, event }) {
  const title = titleOf({ name: room });
  const reply = supports('erasure') && (await ask({ listErased: { after: event.index - 1 } }).catch(() => null));
  toast(
    reply && reply.erased.rooms.includes(event.conversation)
      ? `${title} was deleted.`
      : `You were removed from ${title}.`,
  );
}

// An import deletes the empty #general, and puts another in its place. Who has the old one open gets the new one.
function followGeneral() {
  const general =
    state.open?.gone && state.open.name === '#general' && joined().find((c) => c.name === '#general' && !c.archived);
  if (general) location.replace(linkTo(general.id));
}

/** heard is for the event erasing. main.js passes it on, as it may come before this file. */
export function heard() {
  areSummariesStale = true;
  catchUp();
}

on('listed', catchUp);
on('upgraded', catchUp);
on('changed', followGeneral);

// What a screen reader was told, and what the last dialog has shown, still stands in the document.
function dropUnseen() {
  fill($('spoken'));
  if (!theDialog().open) fill(theDialog());
}

on('erased', dropUnseen);
on('push', ({ event }) => event.kind === 'EVENT_KIND_EDIT' && dropUnseen());

// A closed dialog keeps its content, where the next person at this screen could find a secret.
theDialog().addEventListener('close', () => {
  if (theDialog().open) return;
  if (theDialog().querySelector('code.secret, .recovery, input[readonly], [type=password]')) fill(theDialog());
  theDialog().querySelector('.quote')?.remove(); // its message may have gone meanwhile
});

catchUp();
followGeneral();
