// Stores what the page needs to start without a connection: who is signed in, the list, and people's names.
// Erasure cannot reach a closed page, so this has no message, topic, title or status.
//
// A page that resumes a visit is like a tab that has lost its connection at the stored position in the log. So it
// notices a sign-out, a restore or a rollback in the same way.

import { LAST_VISIT, emit, forgetVisit, on, state } from '../../lib/state.js';
import { knownDevice } from '../../net/servers.js';
import { allChoices, restoreChoices, storedSections } from '../../chat/choices.js';
import { NO_CONVERSATION, joined } from '../../chat/conversations.js';
import { confirmed } from '../../chat/drafts.js';
import { everybody, isDirectoryShort, onPeople, othersIn, restorePeople } from '../../chat/people.js';
import { allUserGroups, takeUserGroups } from '../../chat/usergroups.js';

const FORMAT = 1; // a page ignores a visit in any other format
const SAVE_MS = 5000;
const MAX_IN_USER_GROUPS = 2000;

let timer = 0;

// Of a long directory, only the people in the list are stored.
function describePeople() {
  const listed = new Set([state.me.name, ...joined().flatMap(othersIn)]);
  return everybody()
    .filter((p) => isDirectoryShort() || listed.has(p.name))
    .map(({ uid, name, displayName, admin, guest, bot, suspended, unclaimed }) => {
      return { uid, name, displayName, admin, guest, bot, suspended, unclaimed };
    });
}

// User groups are stored so that their names are not taken for people's. Many would fill the storage.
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
    // most fields are 0 or false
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

/** @returns {ReturnType<typeof describeVisit> | null} the stored visit, unless it is of another device or epoch */
function storedVisit() {
  try {
    const visit = JSON.parse(localStorage.getItem(LAST_VISIT) ?? '');
    const { device, hello } = visit.session;
    const fits = device === knownDevice() && hello.epoch === (state.hello.epoch ?? hello.epoch);
    return visit.format === FORMAT && fits ? visit : null;
  } catch {
    return null; // there is none, or it is damaged
  }
}

function save() {
  clearTimeout(timer);
  timer = 0;
  if (!state.hasList || state.device !== knownDevice()) return;
  // A tab without a connection must not bring back a visit that was forgotten, or replace a later one.
  if (!state.online && (storedVisit()?.index ?? Infinity) > state.index) return;
  try {
    localStorage.setItem(LAST_VISIT, JSON.stringify(describeVisit()));
  } catch {
    forgetVisit(); // the storage is full, and drafts matter more
  }
}

function saveSoon() {
  timer ||= setTimeout(save, SAVE_MS);
}

// restoreVisit says whether there was one.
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
    visit.people.map((p) => ({ ...p, title: '', status: '', photo: '', online: false })),
    visit.hasEverybody,
  );
  for (const c of visit.conversations) emit('summary', { ...NO_CONVERSATION, ...c }, index);
  return true;
}

on('listed', saveSoon);
on('counted', saveSoon);
on('typed', saveSoon); // the draft may quote another message now
on('userGroups', saveSoon);
onPeople(saveSoon);
// A phone may end a hidden page without another event.
document.addEventListener('visibilitychange', () => document.hidden && timer && save());
addEventListener('pagehide', () => timer && save());
save();
