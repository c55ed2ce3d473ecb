// The account's sidebar sections (core/chat/sidebar.go). They are fetched together with the preferences in choices.js.

import { emit, isRoom, state, store, stored } from '../lib/state.js';
import { aboutMessage, run } from '../net/sender.js';
import { refreshChoices, storedSections } from './choices.js';
import { offlineCommands } from './offline_changes.js';

/** @typedef {Received.Section} Section */

export const [STARRED, ROOMS, DIRECT] = [1, 2, 3];

// A dragged row's data type is DRAG_TYPE and the conversation's ID, because browsers reveal only types before the drop.
// The host keeps a row from another team's tab from being accepted.
export const DRAG_TYPE = `parley/${location.host}/`;

/**
 * The built-in sections by ID. list is the element's ID in index.html.
 * @type {Record<number, [list: string, title: string] | undefined>}
 */
const BUILT_IN = {
  [STARRED]: ['starred', 'Starred'],
  [ROOMS]: ['rooms', 'Rooms'],
  [DIRECT]: ['people', 'Direct messages'],
};
/** @type {Section[]} */
const DEFAULTS = [STARRED, ROOMS, DIRECT].map((id) => ({ id, name: '', collapsed: false, conversations: [] }));

/**
 * The sections that this tab has optimistically collapsed or expanded, by ID, until the cluster confirms the change.
 * @type {Map<number, {collapsed: boolean}>}
 */
const toggling = new Map();

/** @param {number} id */
export const sectionListID = (id) => BUILT_IN[id]?.[0] ?? `section${id}`;

/**
 * localKey returns the storage key of a built-in section's collapsed state, which versions before 0.7 kept in
 * the browser.
 * @param {number} id
 */
const localKey = (id) => `folded ${sectionListID(id)}`;

/**
 * wantsCollapsed returns the state of a section that the cluster hasn't confirmed yet, or undefined.
 * @param {number} id
 */
function wantsCollapsed(id) {
  const op = offlineCommands().findLast(
    ({ changeSidebar: c }) => c?.section === id && /COLLAPSE|EXPAND/.test(`${c.op}`),
  )?.changeSidebar?.op;
  return toggling.get(id)?.collapsed ?? (op && op === 'SIDEBAR_OP_COLLAPSE');
}

/** @returns {Section[]} the sections from top to bottom */
export const allSections = () =>
  (storedSections().length > 0 ? storedSections() : DEFAULTS).map((section) => ({
    ...section,
    name: BUILT_IN[section.id]?.[1] ?? section.name,
    collapsed: wantsCollapsed(section.id) ?? (section.collapsed || Boolean(stored(localKey(section.id)))),
  }));

/** @param {{name: string}} c */
export const defaultSectionOf = (c) => (isRoom(c) ? ROOMS : DIRECT);

/** sectionFinder returns a function that maps a conversation to the ID of its section. */
export function sectionFinder() {
  const moved = new Map(storedSections().flatMap(({ id, conversations }) => conversations.map((c) => [c, id])));
  return (/** @type {import('./signs.js').Sign} */ { c, starred }) =>
    starred ? STARRED : (moved.get(c.id) ?? defaultSectionOf(c));
}

/**
 * changeSidebar sends a change and waits until the sidebar reflects it.
 * @param {Sent.ChangeSidebar} change
 */
export async function changeSidebar(change, send = run) {
  // The change contains section and conversation IDs, which a cluster restore may reassign. aboutMessage ties the
  // command to the current log position to guard against that.
  await send({ changeSidebar: change }, null, aboutMessage(state));
  await refreshChoices();
}

/**
 * setCollapsed collapses or expands a section. The change is shown immediately, even while offline.
 * @param {number} id
 * @param {boolean} collapsed
 */
export async function setCollapsed(id, collapsed) {
  const wish = { collapsed };
  store(localKey(id), '');
  toggling.set(id, wish);
  emit('chosen');
  try {
    await changeSidebar({ op: collapsed ? 'SIDEBAR_OP_COLLAPSE' : 'SIDEBAR_OP_EXPAND', section: id });
  } finally {
    if (toggling.get(id) === wish) toggling.delete(id);
    emit('chosen');
  }
}
