// The account's sidebar sections (core/chat/sidebar.go). They arrive with its choices.

import { supports } from '../lib/capabilities.js';
import { emit, isRoom, state, store, stored } from '../lib/state.js';
import { aboutMessage, run } from '../net/sender.js';
import { refreshChoices, storedSections } from './choices.js';

/** @typedef {Received.Section} Section */

export const [STARRED, ROOMS, DIRECT] = [1, 2, 3];

/** @type {Record<number, [list: string, title: string] | undefined>} list is the element's id in index.html */
const BUILT_IN = {
  [STARRED]: ['starred', 'Starred'],
  [ROOMS]: ['rooms', 'Rooms'],
  [DIRECT]: ['people', 'Direct messages'],
};
/** @type {Section[]} */
const DEFAULTS = [STARRED, ROOMS, DIRECT].map((id) => ({ id, name: '', collapsed: false, conversations: [] }));

/** @type {Map<number, {collapsed: boolean}>} this tab's changes that the cluster has not confirmed yet */
const toggling = new Map();

/** @param {number} id */
export const sectionListID = (id) => BUILT_IN[id]?.[0] ?? `section${id}`;

/** Below feature level 11, the browser stores which built-in sections are collapsed. @param {number} id */
const localKey = (id) => `folded ${sectionListID(id)}`;

/** @returns {Section[]} from top to bottom */
export const allSections = () =>
  (storedSections().length > 0 ? storedSections() : DEFAULTS).map((section) => ({
    ...section,
    name: BUILT_IN[section.id]?.[1] ?? section.name,
    collapsed: toggling.get(section.id)?.collapsed ?? (section.collapsed || Boolean(stored(localKey(section.id)))),
  }));

/** @param {{name: string}} c */
export const defaultSectionOf = (c) => (isRoom(c) ? ROOMS : DIRECT);

/** sectionFinder returns a function that gives the id of the section in which a conversation is listed. */
export function sectionFinder() {
  const moved = new Map(storedSections().flatMap(({ id, conversations }) => conversations.map((c) => [c, id])));
  return (/** @type {import('./signs.js').Sign} */ { c, starred }) =>
    starred ? STARRED : (moved.get(c.id) ?? defaultSectionOf(c));
}

/** changeSidebar returns when the sidebar shows the change. @param {Sent.ChangeSidebar} change */
export async function changeSidebar(change, send = run) {
  // After a restore, the ids may mean something else.
  await send({ changeSidebar: change }, null, aboutMessage(state));
  await refreshChoices();
}

/** setCollapsed takes effect immediately, even without a connection. @param {number} id @param {boolean} collapsed */
export async function setCollapsed(id, collapsed) {
  const wish = { collapsed };
  store(localKey(id), collapsed && !supports('sections') ? '1' : '');
  toggling.set(id, wish);
  emit('chosen');
  try {
    if (supports('sections'))
      await changeSidebar({ op: collapsed ? 'SIDEBAR_OP_COLLAPSE' : 'SIDEBAR_OP_EXPAND', section: id });
  } finally {
    if (toggling.get(id) === wish) toggling.delete(id);
    emit('chosen');
  }
}
