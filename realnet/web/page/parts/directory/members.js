// The list of a room's or group DM's members, and the actions on them.

/** @import { Child } from '../../lib/dom.js' */
import { button, closeDialog, confirm, el, fill, thisDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { refreshConversation } from '../../chat/conversations.js';
import { grant } from '../../chat/namesake.js';
import { askAbout, avatarOf, labelOf, nameOf, personOf, titleOf } from '../../chat/people.js';
import { changeRoom } from '../../chat/rooms.js';
import { statusOf } from '../../chat/status.js';
import { addPeople } from './adding.js';
import { showCard } from './card.js';
import { pausedHooks } from './consequences.js';
import { byShownName } from './list.js';
import { findStopped, showStopped } from './stopped.js';

// The maximum number of uncached member profiles to fetch for a room, which takes three queries.
const MAX_UNKNOWN = 90;
// A longer list is shortened, so that the settings below it stay within reach.
const MAX_SHOWN = 8;

let expandedRoom = 0; // the ID of the room whose full list the user asked for

/**
 * fetchMembers fetches a room's members. It also fetches unknown profiles, because the list is sorted by display name.
 * @param {number} id
 */
export async function fetchMembers(id) {
  const { listing } = await askNow({ listMembers: { room: { id } } });
  const unknown = listing.members.map((m) => m.name).filter((name) => !personOf(name));
  await askAbout(unknown.slice(0, MAX_UNKNOWN), askNow);
  return listing;
}

/**
 * hasOwner reports whether a room has an owner. Like the servers, it ignores suspended owners.
 * @param {Received.RoomMember[]} members
 */
export const hasOwner = (members) => members.some((m) => m.owner && !m.suspended);

/** @param {Received.Listing} listing */
export const isManager = ({ conversations: [c], members }) => c.owner || (state.me.admin && !hasOwner(members));

/**
 * addPeopleTo asks who to add to a room whose details aren't open.
 * @param {Received.Summary} c
 */
export async function addPeopleTo(c) {
  const isShown = thisDialog();
  const { members } = await fetchMembers(c.id);
  if (!isShown()) return;
  await addPeople(c, members, () => {
    closeDialog();
    toast(`Added to ${titleOf(c)}.`);
    refreshConversation(c.id);
  });
}

/** @param {string} name */
const cardButton = (name) =>
  button([avatarOf(name, true), el('span.name', nameOf(name, true)), statusOf(name)], () => showCard(name), '.quiet');

/** @param {number} n @param {Child} [action] */
const renderCount = (n, action) => el('div.counted', el('h3', count(n, 'member')), action);

/** @param {string[]} names */
export const renderGroupMembers = (names) =>
  el(
    'div.member-list',
    renderCount(names.length),
    el(
      'ul.rows.members',
      names.sort(byShownName).map((name) => el('li', cardButton(name))),
    ),
  );

/**
 * @param {Received.Listing} listing
 * @param {() => unknown} showAgain reloads the room after a change
 */
export function renderMembers(listing, showAgain) {
  const [c] = listing.conversations;
  const members = [...listing.members].sort((a, b) => byShownName(a.name, b.name));
  const isShort = members.length <= MAX_SHOWN || expandedRoom === c.id;
  /** @param {Received.RoomMember} m */
  const render = (m) =>
    el('li', cardButton(m.name), m.owner && el('small', 'owner'), renderActions(listing, m, showAgain));
  const list = el('ul.rows.members', members.slice(0, isShort ? Infinity : MAX_SHOWN - 2).map(render));
  const showAll = button(
    `Show all ${members.length}`,
    () => {
      expandedRoom = c.id;
      fill(list, members.map(render)).children[MAX_SHOWN - 2].querySelector('button')?.focus();
      showAll.remove();
    },
    '.link',
  );
  const add =
    c.member && !c.archived && !state.me.guest && button('Add people', () => addPeople(c, members, showAgain));
  return el('div.member-list', renderCount(members.length, add), list, !isShort && showAll);
}

/**
 * renderActions renders the buttons that change a member. A mouse reveals them by hovering, and a finger with ⋮.
 * @param {Received.Listing} listing
 * @param {Received.RoomMember} m
 * @param {() => unknown} showAgain
 */
function renderActions(listing, m, showAgain) {
  const [c] = listing.conversations;
  const manages = isManager(listing);
  if (c.archived || !(manages || (m.ownGuest && c.member))) return null;
  const [user, label, title] = [m.name, labelOf(m.name), titleOf(c)];
  /** @param {'ROLE' | 'REMOVE'} op @param {boolean} [owner] */
  const change = (op, owner) => async () => {
    const isShown = thisDialog();
    const reply = await changeRoom(op, c, { user, owner });
    const next = isShown() ? showAgain : undefined;
    if (reply.stopped?.stops.length)
      await showStopped(`${user} was removed.`, await findStopped(user, reply), { next });
    else await next?.();
  };
  const afterRemoval =
    c.private && !c.sharedHistory
      ? 'will lose access to its messages, even if they are added again'
      : c.private || personOf(user)?.guest
        ? 'will no longer be able to read the room'
        : 'will still be able to read and rejoin the room';
  const remove = () =>
    confirm(
      `Remove ${label} from ${title}?`,
      [`${label} ${afterRemoval}.`, pausedHooks(c, user)],
      'Remove',
      change('REMOVE'),
    );
  const isMe = m.uid === state.me.uid;
  const stepDown = () =>
    confirm(
      `Stop being an owner of ${title}?`,
      'Only someone who manages the room can make you an owner again.',
      'Make member',
      change('ROLE'),
    );
  const role = m.owner
    ? button('Make member', isMe ? stepDown : change('ROLE'), '.quiet')
    : button('Make owner', () => grant(user, 'Make owner', change('ROLE', true)), '.quiet');
  const toggle = el('button.icon.more', { ariaLabel: `Options for ${label}`, ariaExpanded: 'false' });
  toggle.onclick = () => (toggle.ariaExpanded = `${toggle.ariaExpanded === 'false'}`);
  return [toggle, el('span.changes', manages && role, !isMe && button('Remove', remove, '.quiet.destructive'))];
}
