// Adds users, or the members of user groups, to a room.

import { confirm, el, thisDialog } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { admit, guestWarning } from '../../chat/guests.js';
import { checkSame, lookUpAccount } from '../../chat/namesake.js';
import { askAbout, labelOf, personOf, titleOf } from '../../chat/people.js';
import { changeRoom } from '../../chat/rooms.js';
import { chooseSeveral } from './choosing.js';
import { hiddenHistory } from './consequences.js';

/** @param {number} n */
const addLabel = (n) => `Add ${count(n, 'person', 'people')}`;

/**
 * addPeople asks who to add, unless the user has already typed their names.
 * @param {Received.Summary} room @param {Received.RoomMember[]} members @param {() => unknown} showRoom
 * @param {string[]} [typed]
 */
export function addPeople(room, members, showRoom, typed = []) {
  const inside = new Set(members.map((m) => m.name));

  /**
   * add stops at the first error. Users who weren't added stay selected, so that the user can retry.
   * @param {string[]} names
   * @param {Set<string>} selected
   */
  async function add(names, selected) {
    const isShown = thisDialog();
    for (const user of names.filter((name) => !inside.has(name))) {
      await changeRoom('INVITE', room, { user }).catch((/** @type {Error} */ error) => {
        const added = names.filter((name) => inside.has(name)).length;
        throw names.length > 1
          ? new Error(`Added ${added} of ${names.length}. Could not add ${labelOf(user)}: ${error.message}`)
          : error;
      });
      inside.add(user);
      selected.delete(user);
    }
    if (isShown()) await showRoom();
  }

  if (typed.length > 0) return admitAll(room, typed, () => add(typed, new Set()));
  return chooseSeveral({
    title: `Add to ${titleOf(room)}`,
    hint: hiddenHistory(room),
    help: 'To add several people, select them or separate their names with commas.',
    action: addLabel,
    tickLabel: (name) => `Select ${labelOf(name)}`,
    mayTick: () => true,
    leaveOut: (name) => inside.has(name),
    take: (names, selected) =>
      names.length > 1
        ? admitAll(room, names, () => add(names, selected))
        : admit(room, names[0], () => add(names, selected)),
  });
}

/**
 * admitAll adds several users to a room. If any of them is a guest or has reused a deleted account's name, it first
 * asks for a single confirmation.
 * @param {Received.Summary} room
 * @param {string[]} names
 * @param {() => Promise<unknown>} add
 */
async function admitAll(room, names, add) {
  const isShown = thisDialog();
  await askAbout(names, askNow);
  const accounts = [];
  for (const name of names) {
    const account = await lookUpAccount(name).catch((error) => {
      throw error.code === 'E_NO_SUCH_USER' ? new Error(`No one has the account name “${name}”.`) : error;
    });
    accounts.push({ name, ...account });
  }
  if (!isShown()) return; // the user has cancelled
  const reused = accounts.filter(({ warning }) => warning);
  const warnings = [
    ...names.filter((name) => personOf(name)?.guest).map((name) => guestWarning(room, name)),
    ...reused.map(({ warning }) => warning),
  ];
  if (warnings.length === 0) return add();
  const label = addLabel(names.length);
  const addSame = async () => {
    for (const { name, uid } of reused) await checkSame(name, uid);
    await add();
  };
  confirm(
    `${label} to ${titleOf(room)}?`,
    warnings.map((text) => [text, el('br')]),
    label,
    addSame,
    '.primary',
  );
}
