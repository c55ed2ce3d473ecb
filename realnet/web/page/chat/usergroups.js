// The user groups in memory. They are read after the first screen, and again when the feed tells of a change.
// Their dialogs are in parts/directory/usergroup_dialogs.js.

import { supports } from '../lib/capabilities.js';
import { emit, firstScreen, on, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { mentionedNames } from './markup.js';

/** @typedef {Received.UserGroup} UserGroup */

/** @type {Map<string, UserGroup>} by name, in lower case */
const userGroups = new Map();
/** @type {Map<number, number>} for a guest, the members of each conversation */
const sizes = new Map();
let readsBegun = 0;
let readTaken = 0; // the one of those whose answer the map has
let isDue = false;
let isReading = false;

/** @param {string} name */
export const userGroupOf = (name) => userGroups.get(name.toLowerCase());

export const allUserGroups = () => [...userGroups.values()];

// userGroupNames are in lower case, in which no name is taken for a person's.
export const userGroupNames = () => [...userGroups.keys()];

/** @param {string} text */
export const userGroupsIn = (text) => mentionedNames(text, userGroupOf).flatMap((name) => userGroups.get(name) ?? []);

/** @param {UserGroup[]} all */
export function takeUserGroups(all) {
  userGroups.clear();
  for (const group of all) userGroups.set(group.name.toLowerCase(), group);
  emit('userGroups');
}

export async function readUserGroups(query = ask) {
  const mine = ++readsBegun;
  /** @type {UserGroup[]} */
  const all = [];
  for (let more = supports('userGroups'); more;) {
    const page = (await query({ listUserGroups: { after: all.at(-1)?.name } })).userGroups;
    all.push(...page.list);
    ({ more } = page);
  }
  if (mine < readTaken) return;
  readTaken = mine;
  takeUserGroups(all);
}

// refresh leaves hidden pages out, because a change reaches all pages at once. After a failure, the next connection asks.
async function refresh() {
  await firstScreen;
  if (!isDue || isReading || document.hidden) return;
  isDue = false;
  isReading = true;
  await readUserGroups().catch(() => {});
  isReading = false;
  refresh();
}

function readSoon() {
  isDue = true;
  refresh();
}

on('online', readSoon);
on('upgraded', readSoon);
on('userGroupsChanged', readSoon);
// A guest sees the user groups of the people in her rooms, so those change with her rooms.
on('changed', (c) => {
  const size = state.me.guest ? c.members : 0;
  if (size !== (sizes.get(c.id) ?? 0)) readSoon();
  sizes.set(c.id, size);
});
document.addEventListener('visibilitychange', refresh);
