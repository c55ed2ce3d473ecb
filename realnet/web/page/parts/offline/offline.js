// Stores the "last visit", which is the state needed to start offline: the signed-in user, the conversation list and
// users' names. It contains no messages, topics, titles or statuses, because an erasure can't reach the storage of a
// closed app.
//
// A tab that resumes a visit behaves like one that lost its connection at the stored log position, so it detects a
// sign-out, restore or rollback in the same way.

import { LAST_VISIT, emit, forgetVisit, on, state } from '../../lib/state.js';
import { knownDevice } from '../../net/servers.js';
import { allChoices, restoreChoices, storedSections } from '../../chat/choices.js';
import { NO_CONVERSATION, joined } from '../../chat/conversations.js';
import { confirmed } from '../../chat/drafts.js';
import { everybody, isDirectoryShort, onPeople, othersIn, restorePeople } from '../../chat/people.js';
import { allUserGroups, takeUserGroups } from '../../chat/usergroups.js';

const FORMAT = 1; // a stored visit in any other format is ignored
const SAVE_MS = 5000;
const MAX_IN_USER_GROUPS = 2000;

let timer = 0;

// describePeople returns the users to store. For a large directory, it includes only those in the sidebar.
function describePeople() {
  const listed = new Set([state.me.name, ...joined().flatMap(othersIn)]);
  return everybody()
    .filter((p) => isDirectoryShort() || listed.has(p.name))
    .map(({ uid, name, displayName, admin, guest, bot, suspended, unclaimed }) => {
      return { uid, name, displayName, admin, guest, bot, suspended, unclaimed };
    });
}

// describeUserGroups returns the user groups to store, so that their names aren't mistaken for users' names. It returns
// none if they would take too much space.
function describeUserGroups() {
  const all = allUserGroups().map((group) => ({ ...group, description: '' }));
  return all.reduce((size, group) => size + 1 + group.members.length, 0) <= MAX_IN_USER_GROUPS ? all : [];
}

function describeVisit() {
  const { me, hello, device, url, index, check } = state;
  return {
    format: FORMAT,
    session: { me, hello, device, url },
    index,
    check,
    // Omit empty fields to save space, because most are 0 or false.
    conversations: joined().map((c) =>
      Object.fromEntries(Object.entries(c).filter(([key, value]) => value && key !== 'topic')),
    ),
    people: describePeople(),
    hasEverybody: isDirectoryShort(),
    choices: allChoices(),
    sections: storedSections(),
    userGroups: describeUserGroups(),
    confirmed: [...confirmed],
  };
}

/**
 * @returns {ReturnType<typeof describeVisit> | null} the stored visit, or null if it belongs to another device or epoch
 */
function storedVisit() {
  try {
    const visit = JSON.parse(localStorage.getItem(LAST_VISIT) ?? '');
    const { device, hello } = visit.session;
    const fits = device === knownDevice() && hello.epoch === (state.hello.epoch ?? hello.epoch);
    return visit.format === FORMAT && fits ? visit : null;
  } catch {
    return null; // the visit is missing or corrupt
  }
}

function save() {
  clearTimeout(timer);
  timer = 0;
  if (!state.hasList || state.device !== knownDevice()) return;
  // An offline tab must not recreate the stored offline data after it was deleted, or overwrite a newer copy.
  if (!state.online && (storedVisit()?.index ?? Infinity) > state.index) return;
  try {
    localStorage.setItem(LAST_VISIT, JSON.stringify(describeVisit()));
  } catch {
    // The storage is full, so delete the offline data to leave room for drafts.
    forgetVisit();
  }
}

function saveSoon() {
  timer ||= setTimeout(save, SAVE_MS);
}

// restoreVisit loads the data stored during the last visit into the app's state, for an offline start. It reports
// whether there was any.
export function restoreVisit() {
  const visit = storedVisit();
  if (!visit || (state.device && state.device !== visit.session.device)) return false;
  const { session, index, check } = visit;
  if (!state.device) Object.assign(state, session);
  Object.assign(state, { index, check, resumedIndex: index, hasList: true });
  for (const identity of visit.confirmed) confirmed.add(identity);
  restoreChoices(visit.choices, visit.sections ?? []);
  takeUserGroups(visit.userGroups ?? []);
  restorePeople(
    visit.people.map((p) => ({ ...p, title: '', status: '', photo: '', zone: '', online: false })),
    visit.hasEverybody,
  );
  for (const c of visit.conversations) emit('summary', { ...NO_CONVERSATION, ...c }, index);
  return true;
}

on('listed', saveSoon);
on('counted', saveSoon);
// The stored data includes the messages that drafts may quote or edit, and typing may have changed those.
on('typed', saveSoon);
on('userGroups', saveSoon);
onPeople(saveSoon);
// Save when the tab is hidden, because a phone may kill it without any further event.
document.addEventListener('visibilitychange', () => document.hidden && timer && save());
addEventListener('pagehide', () => timer && save());
save();
