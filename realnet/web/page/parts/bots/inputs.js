// Draws a bot's menus and fields with native controls.
//
// A menu sends a choice at once, but arrow keys, typing and date pickers pass through values that the user doesn't
// mean. Such changes wait for Enter, or for a Send button that appears next to the control.

import { el, fill } from '../../lib/dom.js';
import { askNow } from '../../net/connection.js';
import { joined } from '../../chat/conversations.js';
import { everybody, updateDirectory } from '../../chat/people.js';

const MAX_SUGGESTIONS = 50;

/** @typedef {{node: HTMLElement, read(): string[], write(value: string[]): void}} Control */

let lastID = 0;

/** @param {Received.Input} [input] */
const kindOf = (input) => `${input?.kind}`.replace('INPUT_KIND_', '');

/** @type {Record<string, Partial<HTMLInputElement> | undefined>} */
const BOXES = {
  USER: { autocapitalize: 'none', spellcheck: false },
  ROOM: { autocapitalize: 'none', spellcheck: false },
  PUBLIC_ROOM: { autocapitalize: 'none', spellcheck: false },
  DATE: { type: 'date', max: '9999-12-31' },
  TIME: { type: 'time' },
  TEXT: {},
  MULTILINE: {},
  // These are text fields, because the specific types drop or rewrite what they can't parse.
  EMAIL: { inputMode: 'email', autocapitalize: 'none' },
  URL: { inputMode: 'url', autocapitalize: 'none' },
  INTEGER: {},
  DECIMAL: {},
};

/** @param {Received.Input} [input] */
const hasOptions = (input) => /^(SELECT|OVERFLOW|RADIO|CHECKBOXES)$/.test(kindOf(input));

/** @param {Received.Input} input */
const takesNames = (input) => /USER|ROOM/.test(kindOf(input));

/** @param {Received.Input} [input] @returns {input is Received.Input} */
export const isSupported = (input) => hasOptions(input) || kindOf(input) in BOXES;

/**
 * describeValue returns a value as the user saw it.
 * @param {Received.Input} input
 * @param {string[]} value
 */
export const describeValue = ({ options }, value) =>
  value.map((item) => options.find((o) => o.value === item)?.label ?? item).join(', ');

/**
 * grouped splits options into runs with the same heading.
 * @param {Received.InputOption[]} options
 */
function grouped(options) {
  /** @type {Received.InputOption[][]} */
  const runs = [];
  options.forEach((o, i) => (o.group === options[i - 1]?.group ? runs.at(-1)?.push(o) : runs.push([o])));
  return runs;
}

/** @param {Received.Input} input @param {boolean} mayClear @returns {Control} */
function dropDown(input, mayClear) {
  const empty = kindOf(input) === 'OVERFLOW' ? 'More…' : input.placeholder || 'Choose…';
  const node = el(
    'select',
    el('option', { value: '', disabled: !mayClear }, empty),
    grouped(input.options).map((run) => {
      const list = run.map((o) => el('option', { value: o.value }, o.label, o.description && ` – ${o.description}`));
      return run[0].group ? el('optgroup', { label: run[0].group }, list) : list;
    }),
  );
  return {
    node,
    read: () => (node.value ? [node.value] : []),
    write([value]) {
      node.value = input.options.some((o) => o.value === value) ? value : '';
    },
  };
}

/** @param {Received.Input} input @returns {Control} */
function boxGroup(input) {
  const name = `bot-group${++lastID}`;
  const type = input.multiple ? 'checkbox' : 'radio';
  const node = el(
    'div.bot-options',
    grouped(input.options).map((run) => [
      run[0].group && el('small', run[0].group),
      run.map(({ label, value, description }) =>
        el(
          'label.check',
          el('input', { type, name, value }),
          el('span', el('bdi', label), description && el('small', description)),
        ),
      ),
    ]),
  );
  const boxes = [...node.querySelectorAll('input')];
  return {
    node,
    read: () => boxes.filter((box) => box.checked).map((box) => box.value),
    write(value) {
      for (const box of boxes) box.checked = value.includes(box.value);
    },
  };
}

/** @param {Received.Input} input @returns {Control} */
function textBox(input) {
  const properties = { dir: 'auto', autocomplete: /** @type {const} */ ('off'), placeholder: input.placeholder };
  const node =
    kindOf(input) === 'MULTILINE'
      ? el('textarea', { rows: 3, ...properties })
      : el('input', { ...properties, ...BOXES[kindOf(input)] });
  return {
    node,
    read: () => (takesNames(input) ? node.value.split(/[\s,]+/) : [node.value]).filter(Boolean),
    write(value) {
      node.value = value.join(', ');
    },
  };
}

/**
 * fetchNames returns the users or rooms that an input accepts, with their descriptions.
 * @param {Received.Input} input
 */
async function fetchNames(input) {
  if (kindOf(input) === 'USER') {
    await updateDirectory(askNow);
    return everybody().map((p) => [p.name, p.displayName]);
  }
  const { listing } = await askNow({ listRooms: { limit: 1000 } });
  const rooms = [...joined(), ...listing.conversations].filter(
    (c) => c.name[0] === '#' && !c.archived && !(c.private && kindOf(input) === 'PUBLIC_ROOM'),
  );
  return [...new Set(rooms.map((c) => c.name))].map((name) => [name, '']);
}

/**
 * suggestions returns the list that completes the last name in a field.
 * @param {Received.Input} input
 * @param {HTMLInputElement} box
 */
function suggestions(input, box) {
  const list = el('datalist', { id: `${box.id}-names` });
  /** @type {Promise<string[][]> | undefined} */
  let names;
  async function suggest() {
    const all = await (names ??= fetchNames(input).catch(() => [])); // the user can still type a name
    const before = input.multiple ? box.value.replace(/[^\s,]*$/, '') : '';
    const word = box.value.slice(before.length).toLowerCase();
    const fits = all.filter((pair) => pair.join(' ').toLowerCase().includes(word)).slice(0, MAX_SUGGESTIONS);
    fill(
      list,
      fits.map(([name, label]) => el('option', { value: before + name, label })),
    );
  }
  box.setAttribute('list', list.id);
  for (const event of ['focus', 'input']) box.addEventListener(event, suggest);
  return list;
}

/**
 * sendsChanges makes a control send its changes, and returns its Send button.
 * @param {HTMLElement} node contains the control
 * @param {Received.Input} input
 * @param {() => unknown} send
 */
function sendsChanges(node, input, send) {
  const go = el('button.roving', { type: 'button', hidden: true }, 'Send');
  let isInKeyPress = false;
  go.onclick = () => {
    if (go === document.activeElement) focusInput(node);
    go.hidden = true;
    send();
  };
  for (const event of ['keyup', 'pointerdown']) node.addEventListener(event, () => (isInKeyPress = false));
  node.addEventListener('keydown', (event) => {
    isInKeyPress = event.key !== 'Enter' && event.key !== ' ';
    const target = /** @type {Element} */ (event.target);
    if (event.key !== 'Enter' || target.matches('textarea, button') || (go.hidden && hasOptions(input))) return;
    event.preventDefault();
    go.click();
  });
  node.addEventListener('input', (event) => {
    const { inputType = 'insertReplacementText' } = /** @type {InputEvent} */ (event);
    const isSuggestion = takesNames(input) && !input.multiple && inputType === 'insertReplacementText';
    go.hidden = false;
    if ((hasOptions(input) || isSuggestion) && !isInKeyPress) go.click();
  });
  return go;
}

/** @param {Element} node contains a control */
export const focusInput = (node) =>
  /** @type {HTMLElement | null} */ (
    node.querySelector('input:checked') ?? node.querySelector('input, select, textarea')
  )?.focus();

/**
 * renderInput returns a labelled control.
 * @param {string} label
 * @param {Received.Input} input
 * @param {object} options
 * @param {string[]} options.value
 * @param {boolean} [options.isRequired] undefined in a message, which doesn't show the label
 * @param {(value: string[]) => void} [options.onChange]
 * @param {(() => Promise<boolean>) | false} options.send sends a change, and reports whether that succeeded
 * @returns {Control}
 */
export function renderInput(label, input, { value, isRequired, onChange, send }) {
  const isOverflow = kindOf(input) === 'OVERFLOW';
  const isGroup = hasOptions(input) && (input.multiple || kindOf(input) === 'RADIO');
  const control = isGroup
    ? boxGroup(input)
    : hasOptions(input)
      ? dropDown(input, isRequired === false)
      : textBox(input);
  const id = (control.node.id = `bot-input${++lastID}`);
  const caption = [el('bdi', label), isRequired === false && !isOverflow && el('small', ' (optional)')];
  const heading = isGroup ? el('legend', caption) : el('label', { htmlFor: id }, caption);
  const node = el(isGroup ? 'fieldset.bot-input' : 'div.bot-input', heading, control.node);
  // A date or time field has no placeholder that would say what it is for.
  heading.classList.toggle('unseen', isRequired === undefined && !BOXES[kindOf(input)]?.type);
  if (!isGroup) Object.assign(control.node, { required: Boolean(isRequired) });
  if (takesNames(input)) node.append(suggestions(input, /** @type {HTMLInputElement} */ (control.node)));
  control.write(value);
  node.addEventListener('input', () => onChange?.(control.read()));
  let sent = value;
  async function sendOrUndo() {
    const chosen = control.read();
    if (send && (await send()) && !isOverflow) sent = chosen;
    // A choice that wasn't sent must not look as if it had been. Typed text stays, so that it can be corrected.
    else if (hasOptions(input) || BOXES[kindOf(input)]?.type) {
      control.write(sent);
      onChange?.(sent);
    }
  }
  if (send) node.append(sendsChanges(node, input, sendOrUndo));
  return { ...control, node };
}
