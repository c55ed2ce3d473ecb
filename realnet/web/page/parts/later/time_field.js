// Choosing a time: a field that says what it has understood, and buttons for usual times.

import { button, el, field, fill, textFields } from '../../lib/dom.js';
import { explain } from '../../net/refusals.js';
import { dateFormat, listed } from '../../chat/text.js';
import { EVERY_DAY, WEEKDAYS, WORK_DAYS, parseTime } from './times.js';

/** @typedef {{due: number, repeat?: Received.Repeat | null}} When */

const MAX_AHEAD_MS = 366 * 86400000; // maxAheadMs in core/chat
const TICK_MS = 1000;
const EXAMPLES = ['in 1 hour', 'tomorrow 9:00', 'every weekday 9:00', 'every mon 10:00', 'every month on the 1st'];

const zone = () => new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** @param {number} date */
const offsetAt = (date) => -new Date(date).getTimezoneOffset() * 60000;

/** wallTime is "2027-03-01 09:00", in the browser's zone. @param {number} date */
const wallTime = (date) => new Date(date + offsetAt(date)).toISOString().slice(0, 16).replace('T', ' ');

/** @type {Intl.DateTimeFormatOptions} */
const WITHOUT_YEAR = { weekday: 'short', day: 'numeric', month: 'short', hour: 'numeric', minute: '2-digit' };
const withoutYear = dateFormat(WITHOUT_YEAR);
const withYear = dateFormat({ ...WITHOUT_YEAR, year: 'numeric' });
const wallClock = dateFormat({ timeStyle: 'short', timeZone: 'UTC' });

/** dueText names the weekday, and the year unless it is this one. @param {number} date */
export const dueText = (date) =>
  (new Date(date).getFullYear() === new Date().getFullYear() ? withoutYear : withYear)(date);

/** @param {number} days */
const namesOf = (days) => WEEKDAYS.filter((_, i) => days & (1 << i));

/** repeatText is "Every weekday at 09:00 (Europe/Berlin)". @param {Received.Repeat} repeat */
export function repeatText({ zone: name, minute, days, monthDay }) {
  const monthly = monthDay === 31 ? 'month on its last day' : `month on day ${monthDay}`;
  const weekly = days === EVERY_DAY ? 'day' : days === WORK_DAYS ? 'weekday' : listed(namesOf(days));
  return `Every ${monthDay ? monthly : weekly} at ${wallClock(minute * 60000)} (${name})`;
}

/** whenText is all that a user must know of a time before agreeing to it. @param {When} when */
export const whenText = ({ due, repeat }) =>
  repeat ? `${repeatText(repeat)}, next on ${withYear(due)}` : `${withYear(due)} (${zone()})`;

/** @param {Sent.Schedule} schedule @returns {When} */
export const whenOf = ({ due, repeat }) => ({ due: Number(due), repeat: /** @type {Received.Repeat} */ (repeat) });

/** asTyped is a text that parseTime reads as this time. @param {When} when */
function asTyped({ due, repeat }) {
  if (!repeat) return due ? wallTime(due) : '';
  const { days, monthDay, minute } = repeat;
  const weekly = days === EVERY_DAY ? 'day' : days === WORK_DAYS ? 'weekday' : namesOf(days).join(', ');
  return `every ${monthDay ? `month on the ${monthDay}` : weekly} ${new Date(minute * 60000).toISOString().slice(11, 16)}`;
}

/** @param {string} typed @param {boolean} [mayRepeat] @returns {When} */
function understand(typed, mayRepeat) {
  const { due, every } = parseTime(typed, Date.now(), offsetAt);
  if (every && !mayRepeat) throw new Error('This cannot repeat. Name one time, such as “mon 2pm”.');
  if (due > Date.now() + MAX_AHEAD_MS) throw new Error(explain('E_BAD_TIME', { result: { label: 'max-ahead=366d' } }));
  return { due, repeat: every && { ...every, zone: zone() } };
}

/**
 * keepCurrent draws now, and again as long as node is shown, because "in 20 minutes" moves with the clock.
 * @param {Element} node @param {() => void} draw
 */
function keepCurrent(node, draw) {
  const timer = setInterval(() => (node.closest('dialog[open]') ? draw() : clearInterval(timer)), TICK_MS);
  draw();
}

/** @param {Element} node @param {string} text */
const show = (node, text) => node.textContent === text || fill(node, text);

export class TimeField {
  #understood = el('p.understood', { role: 'status', id: 'understood' });
  #picker = el('input', { type: 'datetime-local', ariaLabel: 'Pick a date and time' });
  #input;
  #options;
  #firstText;
  /** @type {When | Error | null} what the user is shown. null: the field is empty */
  #shown = null;

  /**
   * @param {string} label
   * @param {{mayRepeat?: boolean, initial?: When, ifEmpty?: string}} options ifEmpty: what an empty field means, if it may be empty
   */
  constructor(label, options = {}) {
    const { initial, ifEmpty } = options;
    this.#options = options;
    this.#firstText = initial ? asTyped(initial) : '';
    const typed = field(label, 'when', { value: this.#firstText, required: !ifEmpty, maxLength: 200 });
    [this.#input] = textFields(typed);
    this.#input.setAttribute('aria-describedby', 'understood');
    this.#input.oninput = () => this.#read();
    this.#picker.oninput = () => this.#type(this.#picker.value.replace('T', ' '));
    this.#picker.setAttribute('form', ''); // one that is half filled must not stop the form
    this.element = el('div.when', el('div', typed, this.#picker), this.#understood);
    keepCurrent(this.element, () => this.#read());
  }

  // isChanged is false while the field has the time that it began with. That may be of another zone, or have seconds.
  isChanged = () => this.#input.value !== this.#firstText;

  // examples are buttons that fill in the field, so that people learn how to write a repeat.
  examples = () =>
    el(
      'div.buttons.examples',
      EXAMPLES.map((text) => button(text, () => this.#type(text))),
    );

  /** @param {string} text */
  #type(text) {
    this.#input.value = text;
    this.#read();
  }

  #read() {
    const {
      mayRepeat,
      initial,
      ifEmpty = 'For example: in 20 minutes, tomorrow 9:00, mon 2pm, 1 March',
    } = this.#options;
    try {
      if (initial?.due && !this.isChanged()) this.#shown = initial;
      else this.#shown = this.#input.value.trim() ? understand(this.#input.value, mayRepeat) : null;
    } catch (error) {
      this.#shown = /** @type {Error} */ (error);
    }
    const shown = this.#shown;
    show(this.#understood, shown instanceof Error ? shown.message : shown ? whenText(shown) : ifEmpty);
    this.#understood.classList.toggle('hint', !shown || shown instanceof Error);
    this.#updatePicker();
  }

  // updatePicker keeps the picker from showing another time than the one that counts. It cannot show a repeat.
  #updatePicker() {
    const when = this.#shown instanceof Error ? null : this.#shown;
    const value = when && !when.repeat ? wallTime(when.due).replace(' ', 'T') : '';
    const hasPicked = this.#picker.value.replace('T', ' ') === this.#input.value; // perhaps a time that is refused
    if (!hasPicked && this.#picker.value !== value && document.activeElement !== this.#picker)
      this.#picker.value = value;
  }

  /** value gives the time that the user is shown, or throws why there is none. An empty field gives the date 0. @returns {When} */
  value() {
    const shown = this.#shown ?? (this.#options.ifEmpty ? { due: 0 } : new Error('Say when.'));
    if (shown instanceof Error) throw Object.assign(shown, { field: 'when' });
    return shown;
  }
}

/**
 * presetsOf gives a button for each usual time, which says what that means now.
 * @param {string[]} texts @param {(when: When) => unknown} choose
 */
export function presetsOf(texts, choose) {
  const rows = texts.map((text) => {
    const meaning = el('small');
    let when = understand(text);
    const node = button([text, ' ', meaning], () => choose(when), '.quiet');
    keepCurrent(node, () => {
      when = understand(text);
      show(meaning, dueText(when.due));
    });
    return node;
  });
  return el('div.presets', rows, el('small', `Times are in ${zone()}.`));
}
