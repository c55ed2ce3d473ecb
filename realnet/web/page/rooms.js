// Dialogs about conversations: finding rooms and people, and the details of one.

/** @import { Conversation } from './conversations.js' */
/** @import { Child } from './dom.js' */
import { manageAccount } from './admin.js';
import { cleanRooms, leaveRooms } from './cleanup.js';
import { ask } from './connection.js';
import { alertsOf, linkTo, loadConversations, setAlerts } from './conversations.js';
import { avatar, button, checkbox, confirm, dialog, el, field, fill, formDialog, inputOf } from './dom.js';
import { grant } from './namesake.js';
import { NAME_RULE } from './refusals.js';
import { run } from './sender.js';
import { isRoom, state } from './state.js';
import { count } from './text.js';

/** @template T @typedef {T extends `ROOM_OP_${infer Op}` ? Op : never} WithoutPrefix */
/** @typedef {WithoutPrefix<Sent.RoomOp>} Op */

/** @param {Op} op @param {Sent.Where} room @param {Sent.ChangeRoom} [fields] */
export const changeRoom = (op, { id, name }, fields) => run({ changeRoom: { op: `ROOM_OP_${op}`, room: id ? { id } : { name }, ...fields } });

const topicField = (value = '') => field('Topic (optional)', 'topic', { required: false, maxLength: 512, value });

/** @param {string} name */
export const personLink = (name) => el('a', { href: `#/to/${name}` }, avatar(name), el('span.name', name));

export function browseRooms() {
  const list = el('ul.rows');
  const more = el('div.buttons');
  /** @param {string} after */
  const load = async (after) => {
    const { listing } = await ask({ listRooms: { after, limit: 100 } });
    list.append(...listing.conversations.map((c) => el('li', el('a.stack', { href: linkTo(c.id) }, el('b', c.name),
      el('small', [c.member && 'joined', c.private && 'private', count(c.members, 'member'), c.topic].filter(Boolean).join(' · '))))));
    fill(more, listing.more && button('More', () => load(listing.conversations.at(-1)?.name ?? '')));
  };
  dialog('Rooms', el('div.buttons', button('Create a room', createRoom, '.primary'), button('Leave many', leaveRooms),
    state.me.admin && button('Clean up', cleanRooms)), list, more);
  return load('');
}

function createRoom() {
  const fields = [field('Name', 'name', { maxLength: 33 }, NAME_RULE), topicField(), checkbox('Private: only members see it', 'closed')];
  formDialog('Create a room', fields, 'Create', async ({ name, topic, closed }) => {
    const { result } = await changeRoom('CREATE', { name: name.trim().replace(/^#?/, '#') }, { topic, private: Boolean(closed) });
    if (result) location.hash = linkTo(result.conversation);
  });
}

/**
 * choosePerson lists the accounts whose names begin with what is typed. Enter takes the first.
 * @param {(name: string) => Child} row
 */
export function choosePerson(title = 'Write to somebody', row = personLink) {
  const list = el('ul.rows');
  /** @type {Promise<unknown>} */
  let newest;
  /** @param {string} prefix */
  const load = async (prefix) => {
    const asked = newest = ask({ list: { prefix: prefix.trim().replace('@', ''), limit: 50 } });
    const { page } = await asked;
    if (asked !== newest) return;
    fill(list, page.names.map((name) => el('li', row(name))),
      page.more && el('li.hint', 'There are more. Type the beginning of a name.'),
      page.names.length === 0 && el('li.hint', 'No name begins like that.'));
  };
  /** @param {KeyboardEvent} event */
  const onkeydown = (event) => {
    if (event.key !== 'Enter') return;
    event.preventDefault(); // or the key also presses the button that gets the focus back
    newest.then(() => /** @type {HTMLElement | null} */ (list.querySelector('a, button'))?.click());
  };
  dialog(title, field('Name', 'name', { maxLength: 33, oninput: (event) => load(inputOf(event).value), onkeydown }), list);
  return load('');
}

export const showDetails = () => state.open && (isRoom(state.open) ? roomDetails(state.open) : personDetails(state.open));

/** @param {{id: number, name: string}} c */
function alertChoice(c) {
  /** @param {string} label @param {string} value */
  const option = (label, value) => checkbox(label, 'alerts', { type: 'radio', checked: alertsOf(c.id) === value, onchange: () => setAlerts(c.id, value) });
  return el('fieldset', el('legend', 'Notify and count'), option('All messages', ''), isRoom(c) && option('Mentions only', 'mentions'), option('Mute', 'mute'));
}

/** @param {{id: number}} room */
async function roomDetails({ id }) {
  const { listing: { conversations: [c], members } } = await ask({ listMembers: { room: { id } } });
  const manages = !c.archived && (c.owner || (state.me.admin && !members.some((m) => m.owner)));
  /** @param {Op} op @param {Sent.ChangeRoom} fields */
  const change = (op, fields) => () => changeRoom(op, c, fields).then(() => roomDetails(c));
  const add = () => choosePerson(`Add to ${c.name}`, (user) => button([avatar(user), el('span.name', user)],
    () => grant(user, `Add to ${c.name}`, change('INVITE', { user })), '.quiet'));
  const setTopic = () => formDialog(`Topic of ${c.name}`, topicField(c.topic), 'Save', (values) => changeRoom('TOPIC', c, values));
  const archive = () => confirm(`Archive ${c.name}?`, 'Members can still read it, but nobody can write. This cannot be undone.', 'Archive',
    () => changeRoom('ARCHIVE', c));
  const leave = () => confirm(`Leave ${c.name}?`, c.private ? 'You will not see its messages again.' : 'It disappears from your list.', 'Leave',
    () => changeRoom('LEAVE', c));
  dialog(c.name,
    c.topic && el('p', { dir: 'auto' }, c.topic),
    c.member && alertChoice(c),
    el('div.buttons', c.member && !c.archived && button('Add people', add), manages && [button('Set topic', setTopic), button('Archive', archive)],
      c.member && button('Leave', leave)),
    el('h3', count(members.length, 'member')),
    el('ul.rows', members.map((m) => el('li', personLink(m.name), m.owner && el('small', 'owner'), manages && [
      m.owner ? button('Make member', change('ROLE', { user: m.name, owner: false }), '.quiet')
        : button('Make owner', () => grant(m.name, 'Make owner', change('ROLE', { user: m.name, owner: true })), '.quiet'),
      m.uid !== state.me.uid && button('Remove', change('REMOVE', { user: m.name }), '.quiet'),
    ]))));
}

/** @param {Conversation} c */
async function personDetails(c) {
  const blocked = (await ask({ listBlocked: {} })).page.names.includes(c.name);
  const toggle = async () => {
    await run(blocked ? { unblock: { name: c.name } } : { block: { name: c.name } });
    await Promise.all([loadConversations(), personDetails(c)]);
  };
  dialog(c.name, c.id && alertChoice(c), c.partner === state.me.uid ? el('p.hint', 'These are notes to yourself.') : [
    el('p.hint', 'Direct messages of people you block do not reach you. They are not told, but can find it out.'),
    el('div.buttons', button(blocked ? 'Unblock' : 'Block', toggle)),
    state.me.admin && manageAccount(c.name),
  ]);
}
