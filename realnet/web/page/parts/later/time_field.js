// The time picker: a free-text field that previews the parsed time, and buttons for preset times.

/** @import { Context, Zone } from './times.js' */
import { button, el, field, fill, reconcile, textFields } from '../../lib/dom.js';
import { explain } from '../../net/refusals.js';
import { modernZone } from '../../chat/local_time.js';
import { dateFormat } from '../../chat/text.js';
import { MONTHS, WEEKDAYS } from './time_words.js';
import { EVERY_DAY, WORK_DAYS, ofEnd, parseTime, readTime, readingsOf } from './times.js';

/**
 * A time or recurrence. created and lastDue are set for an existing reminder.
 * @typedef {{due: number, repeat?: Received.Repeat | null, created?: number, lastDue?: number}} When
 */

const DAY_MS = 86400000;
// How far ahead a message or reminder can be scheduled. It matches the server's limit in core/chat.
const MAX_AHEAD_MS = 366 * DAY_MS;
const TICK_MS = 1000;
const EXAMPLES = [
  'in 1 hour',
  'tomorrow 9:00',
  'every weekday 9:00',
  'every other mon 10:00',
  'every month on the 1st',
];

const zone = () => new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** @param {number} date */
const offsetAt = (date) => -new Date(date).getTimezoneOffset() * 60000;

/**
 * findZone looks up a time zone by name. It returns undefined if the browser doesn't know the zone.
 * @param {string} name
 * @returns {Zone | undefined}
 */
function findZone(name) {
  try {
    const format = new Intl.DateTimeFormat('en', { timeZone: name, timeZoneName: 'longOffset' });
    // The resolved name has the correct case, but may be an older alias.
    const { timeZone } = format.resolvedOptions();
    return {
      name: timeZone.toLowerCase() === name.toLowerCase() ? timeZone : name,
      offsetAt(date) {
        const [, sign = '+', hours = 0, minutes = 0] = format.format(date).match(/GMT([+-])(\d+):(\d+)/) ?? [];
        return Number(`${sign}60000`) * (Number(hours) * 60 + Number(minutes));
      },
    };
  } catch {
    return undefined;
  }
}

/**
 * hereAndNow returns the parsing context for the current time in the browser's time zone.
 * @returns {Context}
 */
export const hereAndNow = () => ({ now: Date.now(), zone: { name: zone(), offsetAt }, findZone });

/**
 * wallTime formats a date as "2027-03-01 09:00" in the browser's time zone.
 * @param {number} date
 */
const wallTime = (date) => new Date(date + offsetAt(date)).toISOString().slice(0, 16).replace('T', ' ');

/** @type {Intl.DateTimeFormatOptions} */
const WITHOUT_YEAR = { weekday: 'short', day: 'numeric', month: 'short', hour: 'numeric', minute: '2-digit' };
const withoutYear = dateFormat(WITHOUT_YEAR);
const withYear = dateFormat({ ...WITHOUT_YEAR, year: 'numeric' });
const wallClock = dateFormat({ timeStyle: 'short', timeZone: 'UTC' });

/**
 * dueText formats a date with its weekday, and with its year unless that is the current one.
 * @param {number} date
 */
export const dueText = (date) =>
  (new Date(date).getFullYear() === new Date().getFullYear() ? withoutYear : withYear)(date);

/** @param {number} days */
const namesOf = (days) => WEEKDAYS.filter((_, i) => days & (1 << i));

/**
 * daysText returns the part of a recurrence that follows "every", in a form that parseTime accepts.
 * @param {Received.Repeat} repeat
 */
function daysText({ days, monthDay, interval, phase }) {
  const isYearly = interval === 12 && new Date(Date.UTC(2000, phase, monthDay)).getUTCDate() === monthDay;
  if (isYearly) return `year on ${monthDay} ${MONTHS[phase]}`;
  const suffix = { 1: 'st', 2: 'nd', 3: 'rd' }[monthDay > 20 ? monthDay % 10 : monthDay] ?? 'th';
  const day = monthDay === 31 ? 'last day' : monthDay + suffix;
  if (monthDay) return `${interval ? `${interval} months` : 'month'} on the ${day}`;
  if (interval) return `${interval} weeks on ${namesOf(days).join(', ')}`;
  return days === EVERY_DAY ? 'day' : days === WORK_DAYS ? 'weekday' : namesOf(days).join(', ');
}

/**
 * repeatText describes a recurrence, such as "Every weekday at 09:00 (Europe/Berlin)".
 * @param {Received.Repeat} repeat
 */
export const repeatText = (repeat) =>
  `Every ${daysText(repeat)} at ${wallClock(repeat.minute * 60000)} (${modernZone(repeat.zone)})`;

/**
 * whenText fully describes a time or recurrence, so that the user can confirm it.
 * @param {When} when
 */
export function whenText({ due, repeat }) {
  const local = repeat?.zone === zone() ? withYear(due) : `${withYear(due)} (${modernZone(zone())})`;
  return repeat ? `${repeatText(repeat)}, next on ${local}` : local;
}

/** @param {Sent.Schedule} schedule @returns {When} */
export const whenOf = ({ due, repeat }) => ({ due: Number(due), repeat: /** @type {Received.Repeat} */ (repeat) });

/**
 * asTyped returns a text that parseTime parses as this time.
 * @param {When} when
 */
function asTyped({ due, repeat }) {
  if (!repeat) return due ? wallTime(due) : '';
  return `every ${daysText(repeat)} ${new Date(repeat.minute * 60000).toISOString().slice(11, 16)}`;
}

/**
 * Options for parsing a time. isEnd makes "today" mean the end of the day. ifEmpty allows an empty field, and is the
 * hint that explains what it means.
 * @typedef {{mayRepeat?: boolean, initial?: When, isEnd?: boolean, ifEmpty?: string | (() => string)}} Options
 */

/**
 * understand parses a typed time, or throws an Error. If the user must choose between am and pm, the Error lists both
 * variants in its readings field. A recurrence that is being edited keeps its time zone, unless the text names another.
 * @param {string} typed
 * @param {Options} options
 * @returns {When}
 */
export function understand(typed, { mayRepeat, initial, isEnd } = {}) {
  const text = isEnd ? ofEnd(typed) : typed;
  const here = hereAndNow();
  const was = initial?.repeat;
  const there = { ...here, was, zone: (was && findZone(was.zone)) ?? here.zone };
  const context = was && readTime(text, there).time?.repeat ? there : here;
  const readings = readingsOf(text, context).filter((reading) => !readTime(reading, context).error);
  if (readings.length > 0) {
    const reason = 'That time may be in the morning or in the afternoon. Do you mean:';
    throw Object.assign(new Error(reason), { readings });
  }
  const { due, repeat } = parseTime(text, context);
  if (repeat && !mayRepeat) throw new Error('This cannot repeat. Enter a single time, such as “mon 2pm”.');
  if (due > Date.now() + MAX_AHEAD_MS) throw new Error(explain('E_BAD_TIME', { result: { label: 'max-ahead=366d' } }));
  const keepsSkips = initial && repeat && !/\b(starting|beginning)\b/i.test(text);
  return { due: Math.max(due, keepsSkips ? afterSkipped(initial, repeat) : 0), repeat };
}

/**
 * afterSkipped returns the first occurrence of a changed reminder after the last day that was skipped. It returns 0 if
 * none was, or if the reminder no longer occurs on that day. It mirrors KeepSkips in internal/text/when.
 * @param {When} before
 * @param {Received.Repeat} repeat
 */
function afterSkipped({ due, repeat: was, created = 0, lastDue = 0 }, repeat) {
  if (!was || !findZone(was.zone)) return 0;
  let skipped = 0;
  // An occurrence whose time has passed was also skipped, if the reminder existed then and wasn't sent.
  const from = Math.max(Date.now() - DAY_MS, created, lastDue);
  for (let at = occurrenceAfter(from, was); at < due; at = occurrenceAfter(at, was)) skipped = at;
  const dayStart = skipped - was.minute * 60000;
  const firstFrom = (/** @type {number} */ date) => occurrenceAfter(date - 1, repeat);
  return skipped && firstFrom(dayStart) < dayStart + DAY_MS ? firstFrom(dayStart + DAY_MS) : 0;
}

/**
 * nextOccurrence returns the first occurrence of a recurring reminder that is later than both its due time and now.
 * @param {When} item
 */
export const nextOccurrence = ({ due, repeat }) => occurrenceAfter(Math.max(due, Date.now()), repeat);

/** @param {number} date @param {When['repeat']} repeat */
function occurrenceAfter(date, repeat) {
  const there = findZone(repeat?.zone ?? '');
  if (!there) throw new Error('This browser does not know the time zone of this reminder.');
  return parseTime(asTyped({ due: 0, repeat }), { now: date, zone: there, findZone, was: repeat }).due;
}

/**
 * keepCurrent calls draw now and then every second while node is shown, because a relative time such as "in 20 minutes"
 * keeps changing.
 * @param {Element} node
 * @param {() => void} draw
 */
function keepCurrent(node, draw) {
  const timer = setInterval(() => (node.closest('dialog[open]') ? draw() : clearInterval(timer)), TICK_MS);
  draw();
  return timer;
}

/** @param {Element} node @param {string} text */
const show = (node, text) => node.textContent === text || fill(node, text);

export class TimeField {
  #understood = el('p.understood', { role: 'status', id: 'understood' });
  #readings = el('div.buttons.readings');
  #picker = el('input', { type: 'datetime-local', ariaLabel: 'Pick a date and time' });
  #input;
  #options;
  #firstText;
  #timer = 0;
  /**
   * The parsed time or error that is displayed, or null if the field is empty.
   * @type {When | (Error & {readings?: string[]}) | null}
   */
  #shown = null;

  /** @param {string} label @param {Options} options */
  constructor(label, options = {}) {
    const { initial, ifEmpty } = options;
    this.#options = options;
    this.#firstText = initial ? asTyped(initial) : '';
    const typed = field(label, 'when', { value: this.#firstText, required: !ifEmpty, maxLength: 200 });
    [this.#input] = textFields(typed);
    this.#input.setAttribute('aria-describedby', 'understood');
    this.#input.oninput = () => this.#read();
    this.#picker.oninput = () => this.type(this.#picker.value.replace('T', ' '));
    // Detach the picker from the form, so that a partly filled one can't block submission.
    this.#picker.setAttribute('form', '');
    this.element = el('div.when', el('div', typed, this.#picker), this.#understood, this.#readings);
    this.watch();
  }

  // watch starts the live preview. Call it again if the field is shown later than it was created.
  watch() {
    clearInterval(this.#timer);
    this.#timer = keepCurrent(this.element, this.refresh);
  }

  // isChanged reports whether the user has edited the text. Until then the initial time is used as is, because it may
  // have seconds or another time zone.
  isChanged = () => this.#input.value !== this.#firstText;

  refresh = () => this.#read();

  // examples returns buttons that fill in the field, to show users how to write a recurrence.
  examples = () =>
    el(
      'div.buttons.examples',
      EXAMPLES.map((text) => button(text, () => this.type(text))),
    );

  isEmpty = () => !this.#input.value.trim();

  /** @param {string} text */
  type(text) {
    this.#input.value = text;
    this.#read();
  }

  #read() {
    const { initial, ifEmpty = 'For example: in 20 minutes, tomorrow 9:00, mon 2pm, 1 March' } = this.#options;
    try {
      if (initial?.due && !this.isChanged()) this.#shown = initial;
      else this.#shown = this.isEmpty() ? null : understand(this.#input.value, this.#options);
    } catch (error) {
      this.#shown = /** @type {Error} */ (error);
    }
    const shown = this.#shown;
    if (shown) show(this.#understood, shown instanceof Error ? shown.message : whenText(shown));
    else show(this.#understood, typeof ifEmpty === 'string' ? ifEmpty : ifEmpty());
    this.#understood.classList.toggle('hint', !shown || shown instanceof Error);
    reconcile(this.#readings, shown && 'readings' in shown ? (shown.readings ?? []) : [], String, (text) =>
      button(text, () => {
        this.type(text);
        this.#input.focus();
      }),
    );
    this.#updatePicker();
  }

  // updatePicker keeps the native date picker in sync with the parsed time. It is cleared for a recurrence, which it
  // can't show.
  #updatePicker() {
    const when = this.#shown instanceof Error ? null : this.#shown;
    const value = when && !when.repeat ? wallTime(when.due).replace(' ', 'T') : '';
    // Don't clear a time that the user has just picked, even if it is invalid.
    const hasPicked = this.#picker.value.replace('T', ' ') === this.#input.value;
    if (!hasPicked && this.#picker.value !== value && document.activeElement !== this.#picker)
      this.#picker.value = value;
  }

  /**
   * value returns the displayed time, or throws an error that explains why there is none. An optional field that is
   * empty returns due 0.
   * @returns {When}
   */
  value() {
    const shown = this.#shown ?? (this.#options.ifEmpty ? { due: 0 } : new Error('Enter a time.'));
    if ('readings' in shown) throw new Error('Choose one of the suggested times, or add “am” or “pm”.');
    if (shown instanceof Error) throw Object.assign(shown, { field: 'when' });
    return shown;
  }
}

/**
 * presetsOf renders a button for each preset, labelled with the time that it currently resolves to.
 * @param {string[]} texts
 * @param {(when: When) => unknown} choose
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
  return el('div.presets', rows, el('small', `Times are in ${modernZone(zone())}.`));
}
