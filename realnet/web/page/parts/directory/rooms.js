// The dialogs for browsing and creating rooms. Each opens immediately instead of waiting for a connection, because a
// dialog that appeared later could interrupt the user's typing.

import {
  button,
  checkbox,
  dialog,
  el,
  field,
  fill,
  formDialog,
  inputOf,
  load,
  reconcile,
  thisDialog,
} from '../../lib/dom.js';
import { fold } from '../../lib/fold.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { linkTo } from '../../chat/conversations.js';
import { cleanup } from '../../chat/on_demand.js';
import { headingOf } from '../../chat/people.js';
import { changeRoom } from '../../chat/rooms.js';
import { renderPlain } from '../../chat/text.js';
import { explainName, roomName, roomNameField, topicField } from './room_settings.js';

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
    // When browsing, list the rooms that the user can still join first.
    if (!typed) hits.sort((a, b) => Number(a.c.member) - Number(b.c.member));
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
    !state.me.guest && button('Create a room', () => createRoom(typed.trim()), '.primary'),
    button('Leave multiple', async () => (await cleanup()).leaveRooms()),
    state.me.admin && button('Clean up', async () => (await cleanup()).cleanRooms()),
  ];
  const others = button(archived ? 'Active rooms' : 'Archived rooms', () => listRooms(!archived), '.link');
  dialog(
    archived ? 'Archived rooms' : 'Rooms',
    filter,
    el('div.counted', found, others),
    list,
    more,
    asking,
    !archived && el('div.buttons', actions),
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

export function createRoom(suggestedName = '') {
  const fields = [roomNameField(suggestedName), topicField(), checkbox('Private: only members can see it', 'closed')];
  formDialog('Create a room', fields, 'Create', async ({ name, topic, closed }) => {
    const isShown = thisDialog();
    const { result } = await changeRoom('CREATE', { name: roomName(name) }, { topic, private: Boolean(closed) }).catch(
      explainName(roomName(name)),
    );
    if (result && isShown()) location.hash = linkTo(result.conversation);
  });
}
