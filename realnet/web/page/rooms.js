// Dialogs about conversations: finding rooms and people, and the details of one.
// Each opens at once, and none waits for a connection: the user may be writing by the time that it is back.

/** @import { Conversation } from './conversations.js' */
/** @import { Child } from './dom.js' */
import { cleanRooms, leaveRooms } from './cleanup.js';
import { askNow } from './connection.js';
import { alertsOf, isWritable, linkTo, loadConversations, setAlerts } from './conversations.js';
import { avatar, button, checkbox, confirm, dialog, el, field, fill, formDialog, inputOf, load, thisDialog } from './dom.js';
import { grant } from './namesake.js';
import { administration } from './on_demand.js';
import { NAME_RULE, Refusal } from './refusals.js';
import { run } from './sender.js';
import { isRoom, state } from './state.js';
import { count } from './text.js';

/** @template T @typedef {T extends `ROOM_OP_${infer Op}` ? Op : never} WithoutPrefix */
/** @typedef {WithoutPrefix<Sent.RoomOp>} Op */

/** online makes an action fail at once while there is no connection. @template T @param {() => Promise<T>} action */
const online = (action) => () => (state.online ? action() : Promise.reject(new Refusal('E_OFFLINE')));

/** @param {Op} op @param {Sent.Where} room @param {Sent.ChangeRoom} [fields] */
export function changeRoom(op, { id, name }, fields) {
  return online(() => run({ changeRoom: { op: `ROOM_OP_${op}`, room: id ? { id } : { name }, ...fields } }))();
}

const topicField = (value = '') => field('Topic (optional)', 'topic', { required: false, maxLength: 512, value });

/** @param {string} name */
export const personLink = (name) => el('a', { href: `#/to/${name}` }, avatar(name), el('span.name', name));

export function browseRooms() {
  const list = el('ul.rows');
  const more = el('div');
  /** @param {string} after @returns {Promise<void>} */
  const loadPage = (after) => load(more, async () => {
    const { listing } = await askNow({ listRooms: { after, limit: 100 } });
    list.append(...listing.conversations.map((c) => el('li', el('a.stack', { href: linkTo(c.id) }, el('b', c.name),
      el('small', [c.member && 'joined', c.private && 'private', count(c.members, 'member')].filter(Boolean).join(' · '),
        c.topic && [' · ', el('bdi', c.topic)])))));
    return listing.more && button('More', () => loadPage(listing.conversations.at(-1)?.name ?? ''));
  });
  dialog('Rooms', el('div.buttons', button('Create a room', createRoom, '.primary'), button('Leave many', leaveRooms),
    state.me.admin && button('Clean up', cleanRooms)), list, more);
  return loadPage('');
}

export function createRoom() {
  const fields = [field('Name', 'name', { maxLength: 33 }, NAME_RULE), topicField(), checkbox('Private: only members see it', 'closed')];
  formDialog('Create a room', fields, 'Create', async ({ name, topic, closed }) => {
    const isShown = thisDialog();
    const { result } = await changeRoom('CREATE', { name: name.trim().replace(/^#?/, '#') }, { topic, private: Boolean(closed) });
    if (result && isShown()) location.hash = linkTo(result.conversation);
  });
}

/**
 * choosePerson lists the accounts whose names begin with what is typed. Enter takes the first, once something is typed.
 * @param {(name: string) => Child} row
 */
export function choosePerson(title = 'Write to somebody', row = personLink) {
  const found = el('div');
  /** @type {Promise<unknown>} */
  let loaded;
  /** @param {string} typed */
  const find = (typed) => {
    const part = el('div'); // the answer to an earlier text goes into a part that is not shown
    /** @type {Promise<unknown>} */
    const shown = loaded = load(part, async () => {
      const { page } = await askNow({ list: { prefix: typed.trim().replace('@', ''), limit: 50 } });
      return el('ul.rows', page.names.map((name) => el('li', row(name))),
        page.more && el('li.hint', 'There are more. Type the beginning of a name.'),
        page.names.length === 0 && el('li.hint', 'No name begins like that.'));
    }).then(() => shown === loaded && fill(found, part));
    return shown;
  };
  /** @param {KeyboardEvent} event */
  const onkeydown = async (event) => {
    if (event.key !== 'Enter') return;
    event.preventDefault(); // or the key also presses the button that gets the focus back
    const isShown = thisDialog();
    const first = /[^@\s]/.test(inputOf(event).value) && await loaded && isShown() && found.querySelector('li > a, li > button');
    if (first instanceof HTMLElement) first.click();
  };
  dialog(title, field('Name', 'name', { maxLength: 33, oninput: (event) => find(inputOf(event).value), onkeydown }), found);
  return find('');
}

export const showDetails = () => state.open && (isRoom(state.open) ? roomDetails(state.open) : personDetails(state.open));

/** @param {{id: number, name: string}} c */
function alertChoice(c) {
  /** @param {string} label @param {string} value */
  const option = (label, value) => checkbox(label, 'alerts', { type: 'radio', checked: alertsOf(c.id) === value, onchange: () => setAlerts(c.id, value) });
  return el('fieldset', el('legend', 'Notify and count'), option('All messages', ''), isRoom(c) && option('Mentions only', 'mentions'), option('Mute', 'mute'));
}

/** @param {Received.Summary} room as the page knows it, which is shown until a server answers @returns {Promise<void>} */
function roomDetails(room) {
  const topic = el('p', { dir: 'auto' }, room.topic);
  const rest = el('div.parts');
  dialog(room.name, topic, room.member && alertChoice(room), rest);
  return load(rest, async () => {
    const { listing: { conversations: [c], members } } = await askNow({ listMembers: { room: { id: room.id } } });
    fill(topic, c.topic);
    return renderMembers(c, members, () => roomDetails(c));
  });
}

/** @param {Received.Summary} c @param {Received.Listing['members']} members @param {() => unknown} showAgain after a change of the members */
export function renderMembers(c, members, showAgain) {
  const manages = !c.archived && (c.owner || (state.me.admin && !members.some((m) => m.owner)));
  /** @param {Op} op @param {Sent.ChangeRoom} fields */
  const change = (op, fields) => async () => {
    const isShown = thisDialog();
    await changeRoom(op, c, fields);
    if (isShown()) await showAgain();
  };
  const add = () => choosePerson(`Add to ${c.name}`, (user) => button([avatar(user), el('span.name', user)],
    online(() => grant(user, `Add to ${c.name}`, change('INVITE', { user }))), '.quiet'));
  const setTopic = () => formDialog(`Topic of ${c.name}`, topicField(c.topic), 'Save', (values) => changeRoom('TOPIC', c, values));
  const archive = () => confirm(`Archive ${c.name}?`, 'Members can still read it, but nobody can write. This cannot be undone.', 'Archive',
    () => changeRoom('ARCHIVE', c));
  const leave = () => confirm(`Leave ${c.name}?`, c.private ? 'You will not see its messages again.' : 'It disappears from your list.', 'Leave',
    () => changeRoom('LEAVE', c));
  /** @param {string} user */
  const remove = (user) => confirm(`Remove ${user} from ${c.name}?`,
    c.private ? `${user} loses all of its messages. Being added again does not bring them back.` : `${user} can still read the room, and join it again.`,
    'Remove', change('REMOVE', { user }));
  /** @param {string} user */
  const demote = (user) => (user !== state.me.name ? change('ROLE', { user })()
    : confirm(`Stop being an owner of ${c.name}?`, 'Only somebody who manages the room can make you an owner again.', 'Make member', change('ROLE', { user })));
  return [
    el('div.buttons', c.member && !c.archived && button('Add people', add), manages && [button('Set topic', setTopic), button('Archive', archive)],
      c.member && button('Leave', leave)),
    el('h3', count(members.length, 'member')),
    el('ul.rows', members.map((m) => el('li', personLink(m.name), m.owner && el('small', 'owner'), manages && [
      m.owner ? button('Make member', () => demote(m.name), '.quiet')
        : button('Make owner', online(() => grant(m.name, 'Make owner', change('ROLE', { user: m.name, owner: true }))), '.quiet'),
      m.uid !== state.me.uid && button('Remove', () => remove(m.name), '.quiet'),
    ]))),
  ];
}

/** @param {Conversation} c */
function personDetails(c) {
  const rest = el('div.parts');
  const account = state.me.admin && c.partner !== state.me.uid && isWritable(c) && el('div.parts');
  dialog(c.name, c.id && alertChoice(c), rest, account);
  if (c.partner === state.me.uid) return fill(rest, el('p.hint', 'These are notes to yourself.'));
  if (account) load(account, async () => [el('h3', 'As an administrator'), await (await administration()).manageAccount(c.name, c.partner)]);
  const isShown = thisDialog();
  return load(rest, async () => {
    const blocked = (await askNow({ listBlocked: {} })).page.names.includes(c.name);
    const toggle = async () => {
      await run(blocked ? { unblock: { name: c.name } } : { block: { name: c.name } });
      await Promise.all([loadConversations(), isShown() && personDetails(c)]);
    };
    return [
      el('p.hint', 'Direct messages of people you block do not reach you. They are not told, but can find it out.'),
      el('div.buttons', button(blocked ? 'Unblock' : 'Block', online(toggle))),
    ];
  });
}
