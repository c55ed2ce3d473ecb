// A conversation's details: its members, the user's notification level and its settings. They appear in the side panel,
// where they follow the open conversation, or in the dialog if the window is narrow.

/** @import { Child } from '../../lib/dom.js' */
/** @import { Alerts, Conversation } from '../../chat/conversations.js' */
import { directed } from '../../lib/direction.js';
import {
  $,
  button,
  checkbox,
  closeDialog,
  confirm,
  el,
  fill,
  leadBackHere,
  load,
  theDialog,
  thisDialog,
} from '../../lib/dom.js';
import { isRoom, on, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { addRefusals } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';
import { alertsOf, isWritable, loadConversations, refreshConversation } from '../../chat/conversations.js';
import { administration, notifying } from '../../chat/on_demand.js';
import { closePanel, isOnScreen, showPanel } from '../../chat/panel.js';
import { avatarOf, nameOf, othersIn, personOf, titleOf } from '../../chat/people.js';
import { changeRoom } from '../../chat/rooms.js';
import { renderLine } from '../../chat/text.js';
import { showCard } from './card.js';
import { listChoice } from './listing.js';
import { fetchMembers, renderGroupMembers, renderMembers } from './members.js';
import { renderRetention, renderRoomSettings, setting } from './room_settings.js';

/**
 * The details that were opened most recently. refresh refetches them without moving the focus.
 * @type {{c: Conversation, part: HTMLElement, refresh(): Promise<unknown>, showAgain(): unknown} | undefined}
 */
let shown;

/** @type {Record<Alerts, [label: string, meaning: string]>} */
const ALERTS = {
  '': ['Default', 'Any new message marks the room as unread. Mentions and threads you follow notify you.'],
  all: [
    'All messages',
    'Get notified about every message, and about replies that mention you or are in threads you follow.',
  ],
  mentions: [
    'Mentions only',
    'Only mentions mark the conversation as unread. Mentions and threads you follow notify you.',
  ],
  mute: ['Mute', 'No notifications. Mentions still show a badge in your sidebar.'],
};

let showAlerts = () => {}; // updates the notification options in the latest details
on('counted', () => showAlerts());

/** @param {Received.Summary} c */
function alertChoice(c) {
  const chosen = () => alertsOf(c.id) || (isRoom(c) ? '' : 'all');
  const offered = /** @type {Alerts[]} */ (
    [isRoom(c) ? [''] : [], 'all', isRoom(c) || c.group || chosen() === 'mentions' ? 'mentions' : [], 'mute'].flat()
  );
  /** @param {Alerts} value */
  const choose = (value) =>
    notifying()
      .then((loaded) => loaded.setAlerts(c.id, value))
      .finally(showAlerts);
  const meaning = el('small.meaning');
  const node = el(
    'fieldset.alerts',
    el('legend', 'Notifications'),
    offered.map((value) =>
      checkbox(ALERTS[value][0], 'alerts', { type: 'radio', value, onchange: () => choose(value) }),
    ),
    meaning,
  );
  showAlerts = () => {
    for (const input of node.querySelectorAll('input')) input.checked = input.value === chosen();
    fill(meaning, ALERTS[chosen()][1]);
  };
  showAlerts();
  return el('div.section', node, listChoice(c));
}

/**
 * renderDetails returns the content of a conversation's details, and starts to fetch the rest.
 * @param {Conversation} c
 * @param {HTMLElement} part the element that will contain the details
 */
export function renderDetails(c, part) {
  if (!isOnScreen(part)) return null;
  const [first, last] = [el('div.parts'), el('div.parts')];
  const fetchParts = isRoom(c) ? fetchRoom : c.group ? fetchGroup : fetchPerson;
  let [drawn, turn] = ['', 0];
  async function refresh() {
    const mine = ++turn;
    const { facts, top, bottom } = await fetchParts(c, showAgain);
    if (mine !== turn || drawn === JSON.stringify(facts)) return;
    drawn = JSON.stringify(facts);
    keepFocus(part, () => [fill(first, top), fill(last, bottom)]);
  }
  // showAgain returns to the details from a dialog that they opened.
  function showAgain() {
    if (part.closest('#panel')) closeDialog();
    else if (theDialog().open) showPanel(titleOf(shown?.c ?? c), part);
    offerWayBack();
    return refresh();
  }
  shown = { c, part, refresh, showAgain };
  const status = el('div.status-line');
  load(status, () => refresh().then(() => null));
  return [renderShortcuts(), status, first, c.id && (c.member || !isRoom(c)) && alertChoice(c), last];
}

/**
 * keepFocus runs change. If that replaces the focused button, the button that takes its position gets the focus.
 * @param {HTMLElement} part
 * @param {() => unknown} change
 */
function keepFocus(part, change) {
  const buttons = () => [...part.querySelectorAll('button')];
  const at = buttons().findIndex((node) => node === document.activeElement);
  change();
  if (at < 0 || part.contains(document.activeElement)) return;
  buttons()[at]?.focus({ preventScroll: true });
  if (!part.contains(document.activeElement)) headingOf(part)?.focus();
}

/** @param {HTMLElement} part */
const headingOf = (part) => part.closest('#panel, dialog')?.querySelector('h2');

// renderShortcuts repeats the buttons that a phone's header has no space for.
function renderShortcuts() {
  const copies = ['call', 'pins', 'room-files']
    .map($)
    .filter((original) => !original.hidden)
    .map((original) =>
      button([[...original.children].map((child) => child.cloneNode(true)), original.title], () => {
        if (original.id === 'call') closeDialog();
        original.click();
      }),
    );
  return copies.length > 0 && el('div.shortcuts', copies);
}

/**
 * A FetchParts fetches what appears above and below the notification level. They are redrawn when facts changes.
 * @typedef {(c: Conversation, showAgain: () => unknown) => Promise<{facts: unknown, top: Child, bottom: Child}>}
 *   FetchParts
 */

/** @type {FetchParts} */
async function fetchRoom({ id }, showAgain) {
  const listing = await fetchMembers(id);
  const [c] = listing.conversations;
  if (id === state.open?.id && c.members !== state.open.members) refreshConversation(id);
  return {
    facts: [factsOf(c), listing.members, listing.oldNames, state.me],
    top: [c.topic && directed(el('p', renderLine(c.topic))), renderMembers(listing, showAgain)],
    bottom: renderRoomSettings(listing, showAgain),
  };
}

/**
 * factsOf returns the fields of a summary that the details show. New messages change none of them.
 * @param {Received.Summary} c
 */
const factsOf = (c) =>
  JSON.stringify([
    [c.name, c.topic, c.members, c.member, c.owner, c.archived],
    [c.sharedHistory, c.ownersOnly, c.autoJoin, c.retentionSec],
  ]);

/** @type {FetchParts} */
async function fetchGroup(c) {
  const names = c.id ? (await fetchMembers(c.id)).members.map((m) => m.name) : [...othersIn(c), state.me.name];
  const text = c.archived
    ? 'This group DM is closed because one of its members has left.'
    : 'You cannot add people to a group DM. Start a new one instead.';
  const leave = () =>
    confirm('Leave this group DM?', 'You will lose access to its messages.', 'Leave', () => changeRoom('LEAVE', c));
  return {
    facts: names,
    top: [renderGroupMembers(names), el('p.hint', text)],
    bottom:
      c.id && el('div.section', renderRetention(c), c.archived && el('div', button('Leave', leave, '.destructive'))),
  };
}

/** @type {FetchParts} */
async function fetchPerson(c, showAgain) {
  const card =
    personOf(c.name) &&
    el(
      'div.partner',
      avatarOf(c.name, true),
      el('p', el('b', nameOf(c.name)), el('small', el('bdi', personOf(c.name)?.title || `@${c.name}`))),
      button('View profile', () => showCard(c.name)),
    );
  const retention = c.id && renderRetention(c);
  if (c.partner === state.me.uid)
    return {
      facts: null,
      top: [card, el('p.hint', 'This is your space for notes to yourself.')],
      bottom: retention && el('div.section', retention),
    };
  const blocked = (await askNow({ listBlocked: {} })).page.names.includes(c.name);
  const toggle = button(blocked ? 'Unblock' : 'Block', async () => {
    await runNow(blocked ? { unblock: { name: c.name } } : { block: { name: c.name } });
    await Promise.all([loadConversations(), toggle.isConnected && showAgain()]);
  });
  const text = 'You will not receive DMs from people you block. They are not notified, but may be able to tell.';
  async function manage() {
    const isShown = thisDialog();
    const { showAccount } = await administration();
    if (isShown()) showAccount(c.name, c.partner);
  }
  const isManaged = state.me.admin && isWritable(c);
  return {
    facts: [blocked, isManaged],
    top: card,
    bottom: el(
      'div.section',
      retention,
      setting('Blocking', text, toggle),
      isManaged &&
        setting('Account', 'Change the role, reset the password or suspend.', button('Manage account', manage)),
    ),
  };
}

// A failed background refresh is ignored, because the details still show the last known state.
const refreshShown = () => shown && isOnScreen(shown.part) && shown.refresh().catch(() => {});

// follow keeps the details on the open conversation and up to date.
function follow() {
  const c = state.open;
  if (!shown || !isOnScreen(shown.part)) return;
  const isBeside = shown.part.closest('#panel');
  if (!c || c.gone) return void (isBeside && closePanel());
  const isSame = c.id ? c.id === shown.c.id : c.name === shown.c.name;
  if (isSame ? factsOf(c) === factsOf(shown.c) : !isBeside) return;
  headingOf(shown.part)?.replaceChildren(titleOf(c));
  shown.c = c;
  if (isSame && isRoom(c)) return void refreshShown();
  fill(shown.part, renderDetails(c, shown.part));
}

function offerWayBack() {
  if (shown?.part.closest('dialog[open]')) leadBackHere('the details', shown.showAgain);
}

// Check at every click, because resizing the window can move the details to the dialog at any time.
theDialog().addEventListener('click', offerWayBack, true);
on('opened', follow);
on('changed', (c) => c === state.open && follow());
on('reconnected', refreshShown);
on('notifyChanged', refreshShown); // the room's owners may have changed
on('roleChanged', refreshShown);
theDialog().addEventListener('close', refreshShown);

addRefusals({ E_NOT_BLOCKED: 'This person is not blocked.' });
