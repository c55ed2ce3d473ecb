// The dialogs for browsing rooms and for a conversation's details. Each opens immediately instead of waiting for a
// connection, because a dialog that appeared later could interrupt the user's typing.

/** @import { Alerts, Conversation } from '../../chat/conversations.js' */
/** @import { Op } from '../../chat/rooms.js' */
import { supports } from '../../lib/capabilities.js';
import { directed } from '../../lib/direction.js';
import {
  $,
  button,
  checkbox,
  confirm,
  dialog,
  el,
  field,
  fill,
  formDialog,
  inputOf,
  leadBackHere,
  load,
  reconcile,
  thisDialog,
} from '../../lib/dom.js';
import { fold } from '../../lib/fold.js';
import { count } from '../../lib/numbers.js';
import { isRoom, on, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { alertsOf, isWritable, linkTo, loadConversations } from '../../chat/conversations.js';
import { grant } from '../../chat/namesake.js';
import { administration, notifying } from '../../chat/on_demand.js';
import { askAbout, avatarOf, headingOf, labelOf, nameOf, othersIn, personOf, titleOf } from '../../chat/people.js';
import { changeRoom } from '../../chat/rooms.js';
import { statusOf } from '../../chat/status.js';
import { renderLine, renderPlain } from '../../chat/text.js';
import { addPeople } from './adding.js';
import { showCard } from './card.js';
import { cleanRooms, leaveRooms } from './cleanup.js';
import { afterLeaving, stoppedHooks } from './consequences.js';
import { byShownName } from './list.js';
import { listChoice } from './listing.js';
import { explainName, renderRetention, renderSettings, roomName, roomNameField } from './room_settings.js';

const topicField = (value = '') => field('Topic (optional)', 'topic', { required: false, maxLength: 512, value });

/** @param {string} name */
const cardButton = (name) =>
  button([avatarOf(name, true), el('span.name', nameOf(name, true)), statusOf(name)], () => showCard(name), '.quiet');

/**
 * fetchMembers fetches a room's members. It also fetches unknown profiles, because the list is sorted by display name.
 * @param {number} id
 */
async function fetchMembers(id) {
  const { listing } = await askNow({ listMembers: { room: { id } } });
  const unknown = listing.members.map((m) => m.name).filter((name) => !personOf(name));
  await askAbout(unknown.slice(0, MAX_UNKNOWN), askNow);
  return listing;
}

// The maximum number of uncached member profiles to fetch for a room, which takes three queries.
const MAX_UNKNOWN = 90;
const ROOMS_AT_ONCE = 100;

/**
 * plain normalises text for filtering, by removing case, accents and the separators in a room name.
 * @param {string} text
 */
const plain = (text) => fold(text).replace(/[#._-]/g, ' ');

/** @param {Received.Summary} c */
const renderListed = (c) =>
  el(
    'li',
    el(
      'a.stack',
      { href: linkTo(c.id) },
      el('b', headingOf(c)),
      el(
        'small',
        [c.member && 'joined', c.private && 'private', count(c.members, 'member'), c.guests && count(c.guests, 'guest')]
          .filter(Boolean)
          .join(' · '),
        c.topic && [' · ', renderPlain(c.topic, Infinity)],
      ),
    ),
  );

export const browseRooms = () => listRooms(false);

/**
 * listRooms shows the room browser. It fetches all rooms, so that the filter also finds those that aren't displayed
 * yet.
 * @param {boolean} archived
 * @returns {Promise<void>}
 */
function listRooms(archived) {
  /** @type {{c: Received.Summary, text: string}[]} */
  const rooms = [];
  const [list, found, more, asking] = [el('ul.rows'), el('p.hint', { role: 'status' }), el('div'), el('div')];
  let [typed, most] = ['', ROOMS_AT_ONCE];
  function draw() {
    const words = plain(typed).split(/\s+/);
    const hits = rooms.filter(({ text }) => words.every((word) => text.includes(word)));
    reconcile(
      list,
      hits.slice(0, most),
      ({ c }) => `${c.id}`,
      ({ c }) => renderListed(c),
    );
    fill(found, rooms.length > 0 && (hits.length > 0 ? count(hits.length, 'room') : 'No matching rooms.'));
    fill(
      more,
      hits.length > most &&
        button('More', () => {
          most += ROOMS_AT_ONCE;
          draw();
          list.querySelectorAll('a')[most - ROOMS_AT_ONCE].focus();
        }),
    );
  }
  const filter = field('Filter by name or topic', 'filter', {
    required: false,
    oninput(event) {
      [typed, most] = [inputOf(event).value, ROOMS_AT_ONCE];
      draw();
    },
    onkeydown(event) {
      if (event.key !== 'Enter' || event.isComposing || !typed) return;
      event.preventDefault();
      list.querySelector('a')?.click();
    },
  });
  const actions = [
    !state.me.guest && button('Create a room', createRoom, '.primary'),
    button('Leave multiple', leaveRooms),
    state.me.admin && button('Clean up', cleanRooms),
  ];
  const others =
    supports('archivedRoomList') &&
    button(archived ? 'Active rooms' : 'Archived rooms', () => listRooms(!archived), '.link');
  dialog(
    archived ? 'Archived rooms' : 'Rooms',
    !archived && el('div.buttons', actions),
    filter,
    el('div.counted', found, others),
    list,
    more,
    asking,
  );
  const isShown = thisDialog();
  return load(asking, async () => {
    for (let goesOn = true; goesOn && isShown();) {
      const last = rooms.at(-1)?.c;
      const from = archived ? { archived, after: last && `${last.name}:${last.id}` } : { after: last?.name };
      const { listing } = await askNow({ listRooms: { ...from, limit: 1000 } });
      rooms.push(...listing.conversations.map((c) => ({ c, text: plain(`${c.name} ${c.topic}`) })));
      goesOn = listing.more;
      draw();
    }
    return archived && rooms.length === 0 && el('p.hint', 'There are no rooms that you can view.');
  });
}

export function createRoom() {
  const fields = [roomNameField(), topicField(), checkbox('Private: only members can see it', 'closed')];
  formDialog('Create a room', fields, 'Create', async ({ name, topic, closed }) => {
    const isShown = thisDialog();
    const { result } = await changeRoom('CREATE', { name: roomName(name) }, { topic, private: Boolean(closed) }).catch(
      explainName(roomName(name)),
    );
    if (result && isShown()) location.hash = linkTo(result.conversation);
  });
}

/** @param {Conversation} c */
export const showDetails = (c) => (isRoom(c) ? roomDetails(c) : c.group ? groupDetails(c) : personDetails(c));

/** @type {Record<Alerts, [label: string, meaning: string]>} */
const ALERTS = {
  '': ['Default', 'Get notified about mentions and threads you follow. All messages count as unread.'],
  all: [
    'All messages',
    'Get notified about every message, and about replies that mention you or are in threads you follow.',
  ],
  mentions: ['Mentions only', 'Get notified about mentions and threads you follow. Only mentions count as unread.'],
  mute: ['Mute', 'No notifications. Mentions still show a badge in your sidebar.'],
};

let showAlerts = () => {}; // updates the notification options in the latest dialog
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
    'fieldset',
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
  return [node, listChoice(c)];
}

/**
 * @param {Received.Summary} room the cached summary, which is shown until a server responds
 * @returns {Promise<void>}
 */
function roomDetails(room) {
  const topic = directed(el('p', renderLine(room.topic)));
  const rest = el('div.parts');
  dialog(titleOf(room), topic, room.member && alertChoice(room), rest);
  leadBackHere('the details', () => roomDetails(room));
  return load(rest, async () => {
    const listing = await fetchMembers(room.id);
    const [c] = listing.conversations;
    fill(topic, renderLine(c.topic));
    if (topic.isConnected) fill($('dialog-title'), titleOf(c)); // the room may have been renamed
    return renderRoom(listing, () => roomDetails(c));
  });
}

/** @param {Conversation} c */
function groupDetails(c) {
  const rest = el('div.parts');
  const text = c.archived
    ? 'This group DM is closed because one of its members has left.'
    : 'You cannot add people to a group DM. Start a new one instead.';
  const leave = () =>
    confirm('Leave this group DM?', 'You will lose access to its messages.', 'Leave', () => changeRoom('LEAVE', c));
  dialog(
    'Group DM',
    el('p.hint', text),
    c.id && [alertChoice(c), renderRetention(c)],
    c.archived && el('div.buttons', button('Leave', leave)),
    rest,
  );
  leadBackHere('the details', () => groupDetails(c));
  return load(rest, async () => {
    const names = c.id ? (await fetchMembers(c.id)).members.map((m) => m.name) : [...othersIn(c), state.me.name];
    return [
      el('h3', count(names.length, 'member')),
      el(
        'ul.rows',
        names.sort(byShownName).map((name) => el('li', cardButton(name))),
      ),
    ];
  });
}

/**
 * hasOwner reports whether a room has an owner. Like the servers, it ignores suspended owners.
 * @param {Received.RoomMember[]} members
 */
export const hasOwner = (members) =>
  members.some((m) => m.owner && !(m.suspended && supports('suspendedOwnersIgnored')));

/**
 * renderRoom shows a room's actions, settings and members.
 * @param {Received.Listing} listing
 * @param {() => unknown} showAgain reloads the dialog after a change
 */
export function renderRoom(listing, showAgain) {
  const {
    conversations: [c],
    members,
  } = listing;
  members.sort((a, b) => byShownName(a.name, b.name));
  const title = titleOf(c);
  const isManager = c.owner || (state.me.admin && !hasOwner(members));
  const manages = isManager && !c.archived;
  /** @param {Op} op @param {Sent.ChangeRoom} fields */
  const change = (op, fields) => async () => {
    const isShown = thisDialog();
    await changeRoom(op, c, fields);
    if (isShown()) await showAgain();
  };
  const add = () => addPeople(c, members, showAgain);
  const setTopic = () =>
    formDialog(`Topic for ${title}`, topicField(c.topic), 'Save', (values) => changeRoom('TOPIC', c, values));
  const archive = () =>
    confirm(
      `Archive ${title}?`,
      [
        'Members can still read the room, but no one can post. Its names become available, and it can be unarchived until another room takes its name.',
        stoppedHooks(c),
      ],
      'Archive',
      () => changeRoom('ARCHIVE', c),
    );
  const leave = () => confirm(`Leave ${title}?`, afterLeaving(c), 'Leave', () => changeRoom('LEAVE', c));
  /** @param {string} user */
  const remove = (user) =>
    confirm(
      `Remove ${labelOf(user)} from ${title}?`,
      c.private && !c.sharedHistory
        ? `${labelOf(user)} will lose access to its messages, even if they are added again.`
        : `${labelOf(user)} ${c.private || personOf(user)?.guest ? 'will no longer be able to read the room' : 'will still be able to read and rejoin the room'}.`,
      'Remove',
      change('REMOVE', { user }),
    );
  /** @param {string} user */
  const demote = (user) =>
    user !== state.me.name
      ? change('ROLE', { user })()
      : confirm(
          `Stop being an owner of ${title}?`,
          'Only someone who manages the room can make you an owner again.',
          'Make member',
          change('ROLE', { user }),
        );
  return [
    el(
      'div.buttons',
      c.member && !c.archived && !state.me.guest && button('Add people', add),
      manages && [button('Set topic', setTopic), button('Archive', archive)],
      c.member && button('Leave', leave),
    ),
    supports('roomSettings') && renderSettings(listing, isManager && !state.me.guest, showAgain),
    el('h3', count(members.length, 'member')),
    el(
      'ul.rows.members',
      members.map((m) =>
        el(
          'li',
          cardButton(m.name),
          m.owner && el('small', 'owner'),
          manages &&
            el(
              'span.changes',
              m.owner
                ? button('Make member', () => demote(m.name), '.quiet')
                : button(
                    'Make owner',
                    () => grant(m.name, 'Make owner', change('ROLE', { user: m.name, owner: true })),
                    '.quiet',
                  ),
              m.uid !== state.me.uid && button('Remove', () => remove(m.name), '.quiet'),
            ),
          !manages &&
            m.ownGuest &&
            c.member &&
            !c.archived &&
            el(
              'span.changes',
              button('Remove', () => remove(m.name), '.quiet'),
            ),
        ),
      ),
    ),
  ];
}

/** @param {Conversation} c */
function personDetails(c) {
  const rest = el('div.parts');
  const account = state.me.admin && c.partner !== state.me.uid && isWritable(c) && el('div.parts');
  const card =
    personOf(c.name) &&
    el(
      'div.buttons',
      button('View profile', () => showCard(c.name)),
    );
  dialog(titleOf(c), card, c.id && [alertChoice(c), renderRetention(c)], rest, account);
  leadBackHere('the details', () => personDetails(c));
  if (c.partner === state.me.uid) return fill(rest, el('p.hint', 'This is your space for notes to yourself.'));
  if (account)
    load(account, async () => [
      el('h3', 'As an administrator'),
      await (await administration()).manageAccount(c.name, c.partner),
    ]);
  const isShown = thisDialog();
  return load(rest, async () => {
    const blocked = (await askNow({ listBlocked: {} })).page.names.includes(c.name);
    const toggle = async () => {
      await runNow(blocked ? { unblock: { name: c.name } } : { block: { name: c.name } });
      await Promise.all([loadConversations(), isShown() && personDetails(c)]);
    };
    return [
      el('p.hint', 'You will not receive DMs from people you block. They are not notified, but may be able to tell.'),
      el('div.buttons', button(blocked ? 'Unblock' : 'Block', toggle)),
    ];
  });
}
