// The dialogs with a list of people: the directory, choosing one person, and choosing whom to write to.

import { supports } from '../../lib/capabilities.js';
import { button, clearErrors, dialog, el, fill, showError } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { Refusal } from '../../net/refusals.js';
import { labelOf, nameOf, showFromDirectory } from '../../chat/people.js';
import { showCard, writeTo } from './card.js';
import { PeopleList, renderPerson } from './list.js';

const MAX_OTHERS = 8;

/** The id lets a row keep the focus when it is drawn anew. @param {string} name @param {() => unknown} action */
const personButton = (name, action) =>
  Object.assign(button(renderPerson(name), action, '.quiet'), { id: `person-${name}` });

export function showDirectory() {
  const list = new PeopleList({
    label: 'Search by name, title or role',
    row: (name) => personButton(name, () => showCard(name, () => back(name))),
  });
  const showUserGroups = () => showFromDirectory('User groups', (loaded) => loaded.showUserGroups());
  const groups = supports('userGroups') && el('div.buttons', button('User groups', showUserGroups));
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

// chooseRecipients opens a person's conversation with one tap. Once somebody is ticked, a tap ticks too.
export function chooseRecipients() {
  /** @type {Set<string>} */
  const chosen = new Set();
  const chips = el('ul.chips', { ariaLabel: 'Selected' });
  const go = button('', () => writeTo([...chosen]), '.primary');
  const bar = el('div.chosen', chips, go);
  const isOther = (/** @type {string} */ name) => name !== state.me.name;
  const list = new PeopleList({
    label: 'Name',
    recentFirst: true,
    stateOf: (name) => chosen.has(name),
    leaveOut: (name) => chosen.size > 0 && !isOther(name),
    row: (name) => [
      personButton(name, () => (chosen.size > 0 ? toggle(name) : writeTo([name]))),
      supports('groupConversations') &&
        isOther(name) &&
        el(
          'label.tick',
          el('input', {
            type: 'checkbox',
            id: `tick-${name}`,
            checked: chosen.has(name),
            ariaLabel: `Add ${labelOf(name)} to a group DM`,
            onclick: () => toggle(name),
          }),
        ),
    ],
  });

  /** toggle says whether it has changed anything. @param {string} name */
  function toggle(name) {
    clearErrors();
    if (!chosen.has(name) && chosen.size === MAX_OTHERS) {
      showError(new Refusal('E_BAD_GROUP'));
      return false;
    }
    if (!chosen.delete(name)) chosen.add(name);
    const wasSearching = list.input.value !== '';
    draw();
    if (wasSearching) list.clear();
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
    fill(go, chosen.size > 1 ? `Message ${chosen.size} people` : 'Message');
    bar.hidden = chosen.size === 0;
    chips.scrollTop = chips.scrollHeight;
    list.draw();
  }

  async function tickFirst() {
    const name = await list.first();
    if (name && isOther(name) && !chosen.has(name)) toggle(name);
  }

  // the keyboards of phones name no keys
  list.input.addEventListener('beforeinput', (event) => {
    if (event.data !== ',' || !supports('groupConversations')) return;
    event.preventDefault();
    tickFirst();
  });
  list.field.addEventListener(
    'keydown',
    (event) => {
      const last = [...chosen].at(-1);
      if (!last || list.input.value || event.repeat || !['Enter', 'Backspace'].includes(event.key)) return;
      event.preventDefault();
      if (event.key === 'Enter') go.click();
      else toggle(last);
    },
    true,
  );
  list.field.append(
    el(
      'small',
      supports('groupConversations') &&
        `For a group DM, select 2 to ${MAX_OTHERS} people or separate their names with commas.`,
    ),
  );
  dialog('New message', list.field, bar, list.element);
  draw();
  list.start();
}
