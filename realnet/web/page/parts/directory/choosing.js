// The dialogs that list users: the directory, and the pickers for one or several users.

import { button, clearErrors, dialog, el, fill, showError, thisDialog } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { everybody, labelOf, nameOf, showFromDirectory, updateDirectory } from '../../chat/people.js';
import { accountsInList } from '../../chat/typed_names.js';
import { allUserGroups } from '../../chat/usergroups.js';
import { showCard, writeTo } from './card.js';
import { PeopleList, renderPerson } from './list.js';

const MAX_OTHERS = 8;
const MAX_GROUPS = 4; // user groups shown at once; typing finds the others

/**
 * personButton creates a user's row. Its ID lets it keep the focus when it is re-rendered.
 * @param {string} name
 * @param {() => unknown} action
 */
const personButton = (name, action) =>
  Object.assign(button(renderPerson(name), action, '.quiet'), { id: `person-${name}` });

export function showDirectory() {
  const list = new PeopleList({
    label: 'Search by name, title or role',
    row: (name) => personButton(name, () => showCard(name, () => back(name))),
  });
  const showUserGroups = () => showFromDirectory('User groups', (loaded) => loaded.showUserGroups());
  const groups = el('div.buttons', button('User groups', showUserGroups));
  const show = () => dialog('Directory', groups, list.field, list.element);
  /** @param {string} name */
  function back(name) {
    show();
    list.draw();
    document.getElementById(`person-${name}`)?.focus();
  }
  show();
  list.start();
}

/** @param {string} title @param {(name: string) => boolean} leaveOut @param {(name: string) => unknown} take */
export function chooseOne(title, leaveOut, take, hint = '') {
  const list = new PeopleList({ label: 'Name', leaveOut, row: (name) => personButton(name, () => take(name)) });
  dialog(title, hint && el('p.hint', hint), list.field, list.element);
  list.start();
}

/**
 * @typedef {object} Selection
 * @property {string} title
 * @property {(names: string[], selected: Set<string>) => unknown} take
 * @property {(n: number) => string} action returns the button's label for a number of selected users
 * @property {(name: string) => string} tickLabel
 * @property {(name: string) => boolean} mayTick
 * @property {(name: string, n: number) => boolean} leaveOut
 * @property {string} help appears below the field
 * @property {string} [hint] appears above the field
 * @property {boolean} [isGroupDM] whether to limit the number of users and list recent conversations first
 */

export const chooseRecipients = () =>
  chooseSeveral({
    title: 'New message',
    take: writeTo,
    action: (n) => (n > 1 ? `Message ${n} people` : 'Message'),
    tickLabel: (name) => `Add ${labelOf(name)} to a group DM`,
    mayTick: (name) => name !== state.me.name,
    leaveOut: (name, n) => n > 0 && name === state.me.name,
    help: `Add up to ${MAX_OTHERS} people. Press Enter after each name, and again to open the conversation.`,
    isGroupDM: true,
  });

/**
 * chooseSeveral shows a picker for one or more users. A click chooses a single user immediately, but once any user is
 * selected, a click toggles the selection instead.
 * @param {Selection} selection
 */
export function chooseSeveral({ title, take, action, tickLabel, mayTick, leaveOut, help, hint, isGroupDM }) {
  /** @type {Set<string>} */
  const chosen = new Set();
  const chips = el('ul.chips', { ariaLabel: 'Selected' });
  const submit = async () => {
    try {
      await take([...chosen], chosen);
    } finally {
      // Redraw even after an error, because the take callback deselects the users that it has processed.
      draw();
    }
  };
  const go = button('', submit, '.primary');
  const bar = el('div.chosen', chips, go);
  const groups = el('div.buttons', { role: 'group', ariaLabel: 'User groups' });
  let enters = 0; // presses since the last edit. The list may wait for the server before it handles the first one
  const list = new PeopleList({
    label: 'Name',
    recentFirst: isGroupDM,
    stateOf: (name) => chosen.has(name),
    whenEmpty: (text) => isList(text) && 'Press Enter to select these people.',
    // Enter must not open the DM yet, or the next name that the user types would be sent to the first person.
    takesEnter(name) {
      if (!isGroupDM || !mayTick(name)) return false;
      if (chosen.has(name)) list.clear();
      else toggle(name);
      if (enters > 1 && chosen.has(name)) go.click();
      return true;
    },
    leaveOut: (name) => leaveOut(name, chosen.size),
    row: (name) => [
      personButton(name, () => (chosen.size > 0 ? toggle(name) : take([name], chosen))),
      mayTick(name) &&
        el(
          'label.tick',
          el('input', {
            type: 'checkbox',
            id: `tick-${name}`,
            checked: chosen.has(name),
            ariaLabel: tickLabel(name),
            onclick: () => toggle(name),
          }),
        ),
    ],
  });

  // matchingGroups returns the user groups that would add someone to the selection.
  const matchingGroups = () =>
    (isGroupDM ? [] : allUserGroups())
      .filter(({ name }) => name.toLowerCase().startsWith(list.typed))
      .map(({ name, members }) => ({
        name,
        names: members
          .filter((m) => !m.suspended && !chosen.has(m.name) && !leaveOut(m.name, chosen.size))
          .map((m) => m.name),
      }))
      .filter(({ names }) => names.length > 0);

  /** @param {string[]} names */
  function tickAll(names) {
    for (const name of names) chosen.add(name);
    list.clear();
    draw();
    list.input.focus();
  }

  function drawGroups() {
    const shown = matchingGroups().slice(0, MAX_GROUPS);
    groups.hidden = shown.length === 0;
    fill(
      groups,
      shown.map(({ name, names }) => button(`@${name} (${names.length})`, () => tickAll(names))),
    );
  }

  /**
   * toggle selects or deselects a user, and reports whether the selection changed.
   * @param {string} name
   */
  function toggle(name) {
    clearErrors();
    if (isGroupDM && !chosen.has(name) && chosen.size === MAX_OTHERS) {
      showError(new Refusal('E_BAD_GROUP'));
      return false;
    }
    if (!chosen.delete(name)) chosen.add(name);
    const wasSearching = list.input.value !== '';
    if (wasSearching) list.clear();
    draw();
    if (wasSearching || !list.element.contains(document.activeElement)) list.input.focus();
    return true;
  }

  function draw() {
    fill(
      chips,
      [...chosen].map((name) =>
        el(
          'li',
          Object.assign(
            button([nameOf(name), el('span', '×')], () => toggle(name)),
            { ariaLabel: `Remove ${labelOf(name)}` },
          ),
        ),
      ),
    );
    fill(go, action(chosen.size));
    bar.hidden = chosen.size === 0;
    chips.scrollTop = chips.scrollHeight;
    drawGroups();
    list.draw();
  }

  const typedGroup = () => matchingGroups().find(({ name }) => name.toLowerCase() === list.typed);

  async function tickFirst() {
    const group = typedGroup();
    if (group) return tickAll(group.names);
    if (hasTypedList()) return tickListed(list.input.value).catch(showError);
    const name = await list.first();
    if (name && mayTick(name) && !chosen.has(name)) toggle(name);
  }

  /** @param {string} text a typed or pasted list of people */
  async function tickListed(text) {
    const isShown = thisDialog();
    await updateDirectory(askNow);
    if (!isShown()) return;
    const { accounts, unknown } = accountsInList(text, everybody());
    const names = accounts.filter((name) => mayTick(name) && !leaveOut(name, chosen.size));
    if (isGroupDM && new Set([...chosen, ...names]).size > MAX_OTHERS) throw new Refusal('E_BAD_GROUP');
    clearErrors();
    tickAll(names);
    const present = accounts.filter((name) => mayTick(name) && !names.includes(name)).map(labelOf);
    const notes = [
      unknown.length > 0 && `Not selected, because no single person has this name: ${unknown.join(', ')}.`,
      present.length > 0 && `Already added: ${present.join(', ')}.`,
    ].filter(Boolean);
    if (notes.length > 0) throw new Error(notes.join(' '));
  }

  /** @param {string} text */
  function isList(text) {
    const { accounts, unknown } = accountsInList(text, everybody());
    return accounts.length + unknown.length > 1;
  }

  // The field contains a list if the names were separated by spaces, or an on-screen keyboard has pasted them.
  const hasTypedList = () => list.isEmpty() && isList(list.input.value);

  list.input.addEventListener('paste', (event) => {
    const text = event.clipboardData?.getData('text/plain') ?? '';
    if (!isList(text)) return;
    event.preventDefault();
    tickListed(text).catch(showError);
  });
  // Enter on a checkbox submits, as in a form, because the button comes after the whole list.
  list.element.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' || !(/** @type {Element} */ (event.target).matches('.tick input'))) return;
    event.preventDefault();
    if (chosen.size > 0) go.click();
  });
  list.input.addEventListener('input', () => {
    enters = 0;
    drawGroups();
  });
  // Detect a comma through beforeinput, because on-screen keyboards don't report key names.
  list.input.addEventListener('beforeinput', (event) => {
    if (event.data !== ',' || !help) return;
    event.preventDefault();
    tickFirst();
  });
  list.field.addEventListener(
    'keydown',
    (event) => {
      if (event.key === 'Enter' && !event.isComposing && (typedGroup() || hasTypedList())) {
        event.preventDefault();
        return void tickFirst();
      }
      if (event.key === 'Enter' && !event.isComposing && !event.repeat) enters++;
      const last = [...chosen].at(-1);
      if (!last || list.input.value || event.repeat || !['Enter', 'Backspace'].includes(event.key)) return;
      event.preventDefault();
      if (event.key === 'Enter') go.click();
      else toggle(last);
    },
    true,
  );
  list.field.append(el('small', help));
  dialog(title, hint && el('p.hint', hint), list.field, groups, bar, list.element);
  draw();
  list.start();
}
