// The Rooms section, which lists all rooms, including private and archived ones. An administrator manages the rooms
// that have no owner, but can't read a private room without being a member.

/** @import { Section } from './admin.js' */
import { directed } from '../../lib/direction.js';
import { $, button, dialog, el, fill, load } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { linkTo } from '../../chat/conversations.js';
import { cleanup } from '../../chat/on_demand.js';
import { directory, headingOf, showFromDirectory, titleOf } from '../../chat/people.js';
import { renderLine } from '../../chat/text.js';
import { deleteRoom } from './erasure.js';
import { row, searchList, tag } from './elements.js';
import { clusterRetention } from './retention.js';

/** @typedef {Received.RoomOverview} Room */

/** @param {Room} r */
const isOrphan = (r) => !r.archived && r.owners.length === 0;

/** @param {Room} r */
const describe = (r) =>
  r.importing
    ? 'Hidden until its import has finished'
    : [
        r.private ? 'Private' : 'Public',
        count(r.members, 'member'),
        r.owners.length ? `owned by ${r.owners.join(', ')}` : 'no owner',
      ].join(' · ');

/** @param {Room} r */
const stateOf = (r) => (r.importing ? 'Importing' : r.archived ? 'Archived' : '');

/** @returns {Section} */
export function roomsSection() {
  const { content, update } = searchList({
    label: 'Search by name, owner or status',
    async page(/** @type {number | undefined} */ after) {
      const { rooms, more } = (await askNow({ listAllRooms: { after } })).rooms;
      return { items: rooms, next: more ? rooms.at(-1)?.id : 0 };
    },
    words: (r) => [r.name, r.private ? 'private' : 'public', stateOf(r), isOrphan(r) ? 'no owner' : '', ...r.owners],
    summary: (all) => count(all.length, 'room'),
    order: (a, b) => Number(a.archived) - Number(b.archived) || a.name.localeCompare(b.name),
    render: (r) =>
      row(`room-${r.id}`, () => showRoom(r), {
        title: headingOf(r),
        text: describe(r),
        after: stateOf(r) && tag(stateOf(r)),
      }),
  });
  const createRoom = () => showFromDirectory('Create a room', (loaded) => loaded.createRoom());
  const cleanRooms = async () => (await cleanup()).cleanRooms();
  return {
    content: [
      el('div.buttons', button('Create a room', createRoom, '.primary'), button('Clean up', cleanRooms)),
      content,
    ],
    update,
  };
}

/**
 * renderClosed renders a private room that the administrator has no access to. It refetches the room, because it may
 * just have gained an owner.
 * @param {number} id
 */
async function renderClosed(id) {
  const [r] = (await askNow({ listAllRooms: { after: id - 1 } })).rooms.rooms;
  if (r?.id !== id) throw new Error('This room was deleted.');
  if (r.importing) {
    return [
      el(
        'p',
        'This conversation will appear when its import finishes. If the import was interrupted, an operator can run it again.',
      ),
      el('p.hint', 'Deleting it discards everything imported into it so far.'),
      el(
        'div.buttons',
        button('Delete room', () => deleteRoom(r), '.destructive'),
      ),
    ];
  }
  const retentionSec = Math.max(r.retentionSec || (await clusterRetention()), 0);
  return [
    el('p', describe(r)),
    el(
      'p.hint',
      r.archived
        ? 'This room is archived.'
        : 'Only members can view this room. Administrators can manage it if it has no owner.',
    ),
    (await directory()).renderErasure({ ...r, retentionSec }),
  ];
}

/** @param {Room} r */
function showRoom(r) {
  const part = el('div.parts');
  dialog(titleOf(r), part);
  load(part, async () => {
    const { hasOwner, renderMembers, renderRoomSettings } = await directory();
    const reply =
      !r.importing &&
      (await askNow({ listMembers: { room: { id: r.id } } }).catch((error) => {
        if (!(error instanceof Refusal && error.code === 'E_NO_SUCH_ROOM')) throw error;
      }));
    if (!reply) return renderClosed(r.id);
    const {
      conversations: [c],
      members,
    } = reply.listing;
    if (part.isConnected) fill($('dialog-title'), titleOf(c)); // the room may have been renamed
    const managers = hasOwner(members)
      ? 'This room is managed by its owners.'
      : 'This room has no owner, so administrators manage it.';
    return [
      c.topic && directed(el('p', renderLine(c.topic))),
      el(
        'p.hint',
        c.archived ? 'This room is archived.' : managers,
        (c.member || !c.private) && [' ', el('a', { href: linkTo(c.id) }, 'Open room')],
      ),
      renderMembers(reply.listing, () => showRoom(r)),
      renderRoomSettings(reply.listing, () => showRoom(r)),
    ];
  });
}
