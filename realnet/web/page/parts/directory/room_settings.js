// A room's settings: its topic, current and former names, posting permissions, automatic joining, history sharing,
// retention and webhooks. Leaving, archiving and deleting are set apart below them.

/** @import { Child } from '../../lib/dom.js' */
import { button, confirm, el, field, formDialog, thisDialog } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { keptFor } from '../../chat/conversations.js';
import { administration } from '../../chat/on_demand.js';
import { oneLine, titleOf } from '../../chat/people.js';
import { changeRoom } from '../../chat/rooms.js';
import { afterLeaving, stoppedHooks } from './consequences.js';
import { isManager } from './members.js';
import { showHooks } from './programs.js';

const RULE = 'Up to 80 letters and digits in any language, with . _ or - between them. Spaces become hyphens.';

/** @param {string} typed */
export const roomName = (typed) =>
  `#${oneLine(typed)
    .replace(/^[#＃] ?/, '')
    .replace(/ - | /g, '-')}`;

export const topicField = (value = '') =>
  field('Topic (optional)', 'topic', { required: false, maxLength: 512, value });

export const roomNameField = (value = '') => field('Name', 'name', { maxLength: 161, value }, RULE);

/**
 * explainName returns an error handler that rethrows a rejected room name with a clearer message.
 * @param {string} name
 * @returns {(error: Error & {code?: string}) => never}
 */
export const explainName = (name) => (error) => {
  if (error.code !== 'E_NOT_ALLOWED' || name.toLowerCase() !== '#general') throw error;
  throw Object.assign(new Error('The name #general is reserved for the room that new members join.'), {
    field: 'name',
  });
};

/** @param {string} title @param {Child} text @param {Child} control */
export const setting = (title, text, control) =>
  el('div.setting', el('p', el('b', title), ' ', el('span.hint', text)), control);

/**
 * dangerZone sets destructive actions apart. It returns nothing if there are none.
 * @param {Child[]} settings
 */
export const dangerZone = (...settings) => settings.some(Boolean) && el('div.danger-zone', settings);

/**
 * renderRetention shows a conversation's effective retention policy.
 * @param {{retentionSec: number}} c
 * @param {Child} [control]
 */
export const renderRetention = ({ retentionSec }, control) =>
  setting(
    'Retention',
    retentionSec
      ? `Messages and files are erased after ${keptFor(retentionSec)}.`
      : 'Messages and files are kept indefinitely.',
    control,
  );

/** @typedef {{id: number, name: string, archived: boolean, retentionSec: number}} Erasable */

/**
 * adminButton returns a button that opens a dialog of the administration UI, if the user is an administrator.
 * @param {Erasable} c
 * @param {string} label
 * @param {'chooseRetention' | 'deleteRoom'} show
 */
function adminButton(c, label, show) {
  async function open() {
    const isShown = thisDialog();
    const loaded = await administration();
    if (isShown()) await loaded[show](c);
  }
  return state.me.admin && button(label, open, show === 'deleteRoom' ? '.destructive' : '');
}

/** @param {Erasable} c */
const renderRoomRetention = (c) => renderRetention(c, adminButton(c, 'Set retention', 'chooseRetention'));

/** @param {Erasable} c */
function renderDeletion(c) {
  const control = (c.archived || c.name.toLowerCase() !== '#general') && adminButton(c, 'Delete room', 'deleteRoom');
  return control && setting('Delete', 'Erases the room with all its messages and files.', control);
}

/**
 * renderErasure shows the settings that an administrator can change in a room without having access to it.
 * @param {Erasable} c
 */
export const renderErasure = (c) => [renderRoomRetention(c), dangerZone(renderDeletion(c))];

/**
 * @param {Received.Listing} listing
 * @param {() => unknown} showAgain reloads the room after a change
 */
export function renderRoomSettings(listing, showAgain) {
  const [c] = listing.conversations;
  const title = titleOf(c);
  const manages = isManager(listing) && !c.archived;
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
  const leaving = c.private ? 'Ends your access to this private room.' : 'Removes the room from your sidebar.';
  const leave = () => confirm(`Leave ${title}?`, afterLeaving(c), 'Leave', () => changeRoom('LEAVE', c));
  return [
    el(
      'div.section',
      manages && setting('Topic', 'Shown below the room’s name.', button('Set topic', setTopic)),
      renderSettings(listing, isManager(listing) && !state.me.guest, showAgain),
    ),
    dangerZone(
      c.member && setting('Leave', leaving, button('Leave', leave, '.destructive')),
      manages &&
        setting('Archive', 'Makes the room read-only for everyone.', button('Archive', archive, '.destructive')),
      renderDeletion(c),
    ),
  ];
}

/**
 * renderOptions shows each room option that is enabled or that the user can change.
 * @param {Received.Summary} c
 * @param {boolean} manages
 * @param {() => unknown} showAgain
 */
function renderOptions(c, manages, showAgain) {
  /** @param {string} label @param {'OWNERS_ONLY' | 'AUTO_JOIN'} option @param {boolean} on */
  const change = (label, option, on) =>
    button(label, async () => {
      const isShown = thisDialog();
      const room = { id: c.id };
      await runNow({ setRoomOption: { room, option: `ROOM_OPTION_${option}`, on } }, null, aboutMessage(state));
      if (isShown()) await showAgain();
    });
  const setsJoining = state.me.admin && !c.private && c.name.toLowerCase() !== '#general';
  return [
    (manages || c.ownersOnly) &&
      setting(
        'Posting permissions',
        c.ownersOnly ? 'Only owners can post. Everyone can reply in threads.' : 'Everyone can post.',
        manages && change(c.ownersOnly ? 'Allow everyone' : 'Limit to owners', 'OWNERS_ONLY', !c.ownersOnly),
      ),
    (setsJoining || c.autoJoin) &&
      setting(
        'Default room',
        c.autoJoin ? 'New team members are added automatically.' : 'New team members are not added automatically.',
        setsJoining && change(c.autoJoin ? 'Remove default' : 'Make default', 'AUTO_JOIN', !c.autoJoin),
      ),
  ];
}

/**
 * renderHooks offers the room's webhooks to its managers, and to a member who has taken one over.
 * @param {Received.Summary} c
 * @param {boolean} manages
 */
function renderHooks(c, manages) {
  const node = setting(
    'Webhooks',
    'Let apps post here, such as alerts or build results.',
    button('Manage webhooks', () => showHooks(c, manages)),
  );
  node.hidden = !manages;
  if (!manages && !state.me.guest)
    askNow({ listHooks: { room: { id: c.id } } }).then(
      ({ hooks }) => (node.hidden = hooks.hooks.length === 0),
      () => {}, // the server rejects the query if the user has no webhook here
    );
  return node;
}

/** @param {Received.Listing} listing @param {boolean} manages @param {() => unknown} showAgain */
function renderSettings({ conversations: [c], members, oldNames }, manages, showAgain) {
  /** @param {'RENAME' | 'FREE_NAME' | 'UNARCHIVE' | 'SHARE_HISTORY' | 'HIDE_HISTORY'} op @param {string} [name] */
  async function configure(op, name) {
    const isShown = thisDialog();
    const room = { id: c.id };
    await runNow({ configureRoom: { op: `CONFIGURE_OP_${op}`, room, name } }, null, aboutMessage(state));
    if (isShown()) await showAgain();
  }
  const title = titleOf(c);
  const rename = () =>
    formDialog(
      `Rename ${title}`,
      [
        roomNameField(c.name.slice(1)),
        el('p.hint', 'The old name will redirect here, so links and scripts keep working.'),
      ],
      'Rename',
      ({ name }) => configure('RENAME', roomName(name)).catch(explainName(roomName(name))),
    );
  /** @param {string} name */
  const free = (name) =>
    confirm(
      `Free ${titleOf({ name })}?`,
      'Links and scripts that use this name will stop working, and another room can take it.',
      'Release name',
      () => configure('FREE_NAME', name),
    );
  const unarchive = () =>
    configure('UNARCHIVE').catch((error) => {
      throw error.code === 'E_NAME_TAKEN'
        ? new Error(`Another room is now named ${title}. Its owner must rename it and release that name first.`)
        : error;
    });
  const share = () =>
    confirm(
      'Share the history?',
      `All current and future members of ${title}${c.guests ? ', including guests,' : ''} will be able to read its full history.`,
      'Share',
      () => configure('SHARE_HISTORY'),
      '.primary',
    );
  const hide = () =>
    confirm(
      'Hide the history?',
      'Members, including you, will only be able to read messages sent after they joined.',
      'Hide',
      () => configure('HIDE_HISTORY'),
    );

  const key = c.name.toLowerCase();
  const changes = manages && !c.archived && key !== '#parley';
  return [
    c.archived &&
      setting(
        'Archived',
        'No one can post here.',
        manages && (members.length > 0 || !c.private) && button('Unarchive', unarchive),
      ),
    changes && key !== '#general' && setting('Name', title, button('Rename', rename)),
    oldNames.map((name) =>
      setting(
        'Previous name',
        [titleOf({ name }), ' redirects here.'],
        changes &&
          Object.assign(
            button('Release', () => free(name)),
            { ariaLabel: `Release ${name}` },
          ),
      ),
    ),
    c.private &&
      setting(
        'History',
        c.sharedHistory
          ? 'Members can read the full history.'
          : 'Members can only read messages sent after they joined.',
        changes && c.member && (c.sharedHistory ? button('Hide history', hide) : button('Share history', share)),
      ),
    !c.archived && renderOptions(c, changes, showAgain),
    renderHooks(c, manages),
    renderRoomRetention(c),
  ];
}
