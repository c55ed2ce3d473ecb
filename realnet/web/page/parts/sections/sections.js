// The sidebar's context menus for conversations and sections.

/** @import { Section } from '../../chat/sections.js' */
/** @import { Sign } from '../../chat/signs.js' */
import {
  $,
  button,
  closeDialog,
  confirm,
  dialog,
  el,
  field,
  formDialog,
  placeDialog,
  speak,
  theDialog,
} from '../../lib/dom.js';
import { isRoom } from '../../lib/state.js';
import { isTouchScreen } from '../../lib/touch.js';
import { addRefusals } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';
import { toggleChoice } from '../../chat/choices.js';
import { listing, notifying } from '../../chat/on_demand.js';
import { directory, titleOf } from '../../chat/people.js';
import { changeRoom } from '../../chat/rooms.js';
import { moveInSheet, refocusOnClose } from '../../chat/row_actions.js';
import { DIRECT, ROOMS, STARRED, allSections, changeSidebar, sectionListID } from '../../chat/sections.js';
import { hasUnread } from '../../chat/signs.js';
import { signs } from '../../chat/waiting.js';
import './dragging.js';
import { destinationsOf, moveTo, place } from './moving.js';

/** @typedef {[label: string, action: () => unknown, isDestructive?: boolean] | false | undefined} Entry */

addRefusals({
  E_NO_SUCH_SECTION: 'This section was deleted on another device.',
  E_SIDEBAR_FULL: (reply) =>
    reply.result?.label.startsWith('sections=')
      ? 'You can have up to 50 sections. Delete one first.'
      : 'Your sections can contain up to 1,000 conversations. Move some out of their sections first.',
});

/**
 * showMenu shows actions next to an element of the sidebar, and returns the focus to that element afterwards.
 * @param {string} id the element's ID
 * @param {string} title
 * @param {Entry[]} entries
 */
function showMenu(id, title, entries) {
  const refocus = () => document.getElementById(id)?.focus({ preventScroll: true });
  const buttons = entries.flatMap((entry) => {
    if (!entry) return [];
    const run = async () => {
      closeDialog();
      // Wait for the asynchronous close event, which must not reach the listeners of a dialog that the action opens.
      await new Promise((done) => theDialog().addEventListener('close', done, { once: true }));
      refocus();
      return entry[1]();
    };
    return button(el('bdi', entry[0]), run, entry[2] ? '.quiet.remove' : '.quiet');
  });
  refocus();
  dialog(title, el('div.sheet.choice', { onkeydown: moveInSheet }, buttons));
  placeDialog(document.getElementById(id)?.parentElement?.getBoundingClientRect());
  refocusOnClose(refocus);
  if (!isTouchScreen()) buttons[0]?.focus();
}

/** @param {number} id the conversation's ID */
export function showConversationMenu(id) {
  const sign = signs.conversations.get(id);
  if (!sign) return;
  const { c, starred, muted } = sign;
  showMenu(`c${id}`, titleOf(c), [
    hasUnread(sign) && ['Mark as read', async () => (await listing()).markAsRead(sign)],
    ['Move to…', () => showDestinations(sign)],
    [starred ? 'Unstar' : 'Star', () => toggleChoice(`star:${id}`)],
    [muted ? 'Unmute' : 'Mute', async () => (await notifying()).setAlerts(id, muted ? '' : 'mute')],
    isRoom(c) ? ['Leave room', () => offerLeaving(c), true] : ['Close conversation', () => closeRow(c)],
  ]);
}

/**
 * focusSection moves the focus to a row's section heading, because the row is about to disappear.
 * @param {Sign['c']} c
 */
function focusSection(c) {
  const list = document.getElementById(`c${c.id}`)?.closest('ul');
  document.getElementById(`fold-${list?.id}`)?.focus({ preventScroll: true });
}

/** @param {Sign['c']} c */
async function closeRow(c) {
  const { closeConversation } = await directory();
  focusSection(c);
  closeConversation(c);
}

/** @param {Sign['c']} c */
async function offerLeaving(c) {
  const { afterLeaving } = await directory();
  // Focus the section heading first, so that closing the dialog returns the focus there.
  focusSection(c);
  confirm(`Leave ${titleOf(c)}?`, afterLeaving(c), 'Leave', () => changeRoom('LEAVE', c));
}

/** @param {Sign} sign */
function showDestinations(sign) {
  const { c } = sign;
  /** @type {(section: Section) => Entry} */
  const entryOf = (section) => [section.name, () => moveTo(sign, section)];
  showMenu(`c${c.id}`, `Move ${titleOf(c)} to`, [
    ...destinationsOf(sign).map(entryOf),
    ['New section…', () => offerNewSection(c.id)],
  ]);
}

const nameField = (value = '') => field('Section name', 'name', { value, maxLength: 80, autocapitalize: 'sentences' });

/** @param {number} conversation the ID of a conversation to move into the new section, or 0 */
function offerNewSection(conversation) {
  formDialog('New section', nameField(), 'Create', ({ name }) =>
    place({ op: 'SIDEBAR_OP_CREATE', name: name.trim(), before: ROOMS, conversation }, name),
  );
  if (conversation) refocusOnClose(() => document.getElementById(`c${conversation}`)?.focus());
}

/** @param {number} id the section's ID */
export function showSectionMenu(id) {
  const visible = allSections().filter((section) => section.id !== STARRED || !$('starred-heading').hidden);
  const at = visible.findIndex((section) => section.id === id);
  if (at < 0) return;
  const { name } = visible[at];
  /** @param {Sent.ChangeSidebar} fields */
  const change = (fields) => changeSidebar({ section: id, ...fields }, runNow);
  /** @type {(direction: string, before: number) => Entry} */
  const move = (direction, before) => [
    `Move ${direction}`,
    () => change({ op: 'SIDEBAR_OP_MOVE', before }).then(() => speak(`Moved ${name} ${direction}.`)),
  ];
  const rename = () =>
    formDialog('Rename section', nameField(name), 'Save', (values) =>
      change({ op: 'SIDEBAR_OP_RENAME', name: values.name.trim() }),
    );
  function remove() {
    const text = ['The conversations in ', el('bdi', name), ' move back to Rooms and Direct messages.'];
    confirm('Delete this section?', text, 'Delete', () => change({ op: 'SIDEBAR_OP_DELETE' }));
    refocusOnClose(() => $('fold-rooms').focus());
  }
  showMenu(`menu-${sectionListID(id)}`, name, [
    ['New section…', () => offerNewSection(0)],
    id > DIRECT && ['Rename…', rename],
    at > 0 && move('up', visible[at - 1].id),
    at + 1 < visible.length && move('down', visible.at(at + 2)?.id ?? 0),
    id > DIRECT && ['Delete section…', remove, true],
  ]);
}
