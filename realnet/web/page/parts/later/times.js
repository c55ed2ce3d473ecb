// Reads the times that people type, such as "in 20 minutes" or "every mon 9:00". It ignores no word that it does not
// know. The terminal has the same grammar, and the table in internal/whentest tests both.
//
// A wall time is what a clock in the user's zone shows, as if that were UTC. So each of its days has 24 hours.

/** @typedef {Omit<Received.Repeat, 'zone'>} Every */
/** @typedef {{due: number, every?: Every}} Time due: the instant, which for a repeat is the first one */
/** @typedef {(date: number) => number} OffsetAt by how many ms a zone is ahead of UTC at a date */

const [SECOND, MINUTE, HOUR, DAY] = [1000, 60000, 3600000, 86400000];
const MAX_LENGTH = 200;
const FIRST_PLAIN_HOUR = 7; // nobody can tell whether "at 3" is at night
const LONGEST_LEAP_GAP = 8; // years

export const EVERY_DAY = 127;
export const WORK_DAYS = 62;
export const WEEKDAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
const MONTHS = 'January February March April May June July August September October November December'.split(' ');

const INSTANT = /^(\d{4}-\d\d-\d\d)[t ](\d\d:\d\d:\d\d)(\.\d+)?(?:z|([+-])(\d\d):(\d\d))$/;
const ISO_DATE = /^(\d{4})-(\d\d)-(\d\d)$/;
// A bare number is a time of day only after "at".
const CLOCK = / (?:at |(?=\d\d?(?::| ?[ap]m )))(\d\d?)(?::(\d\d)(?::(\d\d))?)?(?: ?([ap])m)? /;
const DELAY =
  /(\d{1,5} ?|an? )(?:(s|secs?|seconds?)|(m|mins?|minutes?)|(h|hrs?|hours?)|(d|days?)|(w|weeks?)|months?)(?![a-z]) ?/gy;
const DATE = /^(?:([a-z]+) )??(?:(\d\d?)(?:st|nd|rd|th)? ([a-z]+)|([a-z]+) (\d\d?)(?:st|nd|rd|th)?)(?: (\d{4}))?$/;

/** @param {'past' | 'ambiguous' | 'impossible' | 'unknown'} cause @param {string} text */
const refusal = (cause, text) => new Error(text, { cause });

/** @param {string} what */
const impossible = (what) => refusal('impossible', `There is no such ${what}.`);

const unknown = () =>
  refusal('unknown', 'Parley does not know this time. Write “in 20 minutes”, “mon 2pm” or “1 March 9:00”.');

/**
 * named is the index of the name that begins with word, or -1. Three letters tell all days and all months apart.
 * @param {string[]} names @param {string} word
 */
const named = (names, word) => names.findIndex((name) => word.length >= 3 && name.toLowerCase().startsWith(word));

/** @param {number} wall */
const weekdayOf = (wall) => new Date(wall).getUTCDay();

/** dayOfMonth gives a month's last day if it is too short. @param {number} wall @param {number} months later @param {number} n */
function dayOfMonth(wall, months, n) {
  const [year, month] = [new Date(wall).getUTCFullYear(), new Date(wall).getUTCMonth() + months];
  return Math.min(Date.UTC(year, month, n), Date.UTC(year, month + 1, 0));
}

/**
 * instantOf gives the first of two instants with this wall time. If the clocks skip it, that is the end of the gap.
 * @param {number} wall @param {OffsetAt} offsetAt
 */
function instantOf(wall, offsetAt) {
  let [late, early] = [wall - offsetAt(wall - DAY), wall - offsetAt(wall + DAY)];
  const exact = [late, early].filter((date) => date + offsetAt(date) === wall);
  if (exact.length > 0) return Math.min(...exact);
  while (late - early > 1) {
    const middle = Math.floor((early + late) / 2);
    if (middle + offsetAt(middle) > wall) late = middle;
    else early = middle;
  }
  return late;
}

/** @param {string[]} parts of INSTANT */
function readInstant([, date, clock, fraction = '0', sign, hours = '0', minutes = '0']) {
  const wall = Date.parse(`${date}T${clock}Z`);
  const exists = !isNaN(wall) && new Date(wall).toISOString().startsWith(`${date}T${clock}`);
  if (!exists || Number(hours) > 23 || Number(minutes) > 59) throw impossible('date or time');
  const offset = Number(hours) * HOUR + Number(minutes) * MINUTE;
  return wall + Math.floor(Number(fraction) * SECOND) + (sign === '-' ? offset : -offset);
}

/** readClock gives the ms since midnight. @param {string[]} parts of CLOCK */
function readClock([, hours, minutes, seconds, half]) {
  const [h, m, s] = [hours, minutes ?? 0, seconds ?? 0].map(Number);
  if (h > 23 || m > 59 || s > 59 || (half && (h < 1 || h > 12))) throw impossible('time of day');
  if (!minutes && !half && h > 0 && h < FIRST_PLAIN_HOUR)
    throw refusal('ambiguous', `That may be at night or in the afternoon. Write “${h}pm” or “${h}:00”.`);
  return (half ? (h % 12) + (half === 'p' ? 12 : 0) : h) * HOUR + m * MINUTE + s * SECOND;
}

// A Reader reads a text whose time of day has been taken out.
class Reader {
  /** @param {number} now @param {OffsetAt} offsetAt @param {number} [clock] the time of day, if one was typed */
  constructor(now, offsetAt, clock) {
    this.now = now;
    this.offsetAt = offsetAt;
    this.hasClock = clock !== undefined;
    this.clock = clock ?? 9 * HOUR;
    this.wall = now + offsetAt(now);
    this.today = this.wall - (this.wall % DAY);
  }

  /** on is the instant of the time of day. @param {number} day */
  on(day) {
    return instantOf(day + this.clock, this.offsetAt);
  }

  /**
   * delay reads "1h30m" or "2 weeks". Days and months keep the time of day, even if the clocks change meanwhile.
   * @param {string} text
   */
  delay(text) {
    const parts = [...text.matchAll(DELAY)];
    if (!text || parts.map(([part]) => part).join('') !== text) return null;
    let [elapsed, days, months] = [0, 0, 0];
    for (const [, amount, s, m, h, d, w] of parts) {
      const n = amount[0] === 'a' ? 1 : Number(amount);
      if (s || m || h) elapsed += n * (s ? SECOND : m ? MINUTE : HOUR);
      else if (d || w) days += w ? 7 * n : n;
      else months += n;
    }
    const day = dayOfMonth(this.today, months, new Date(this.today).getUTCDate()) + days * DAY;
    if (this.hasClock) return elapsed ? null : this.on(day);
    return elapsed + (day === this.today ? this.now : instantOf(day + this.wall - this.today, this.offsetAt));
  }

  /** day reads all that names one day. @param {string} text */
  day(text) {
    const near = ['yesterday', 'today', 'tomorrow'].indexOf(text || (this.hasClock ? 'today' : ''));
    if (near >= 0) return this.today + (near - 1) * DAY;
    const name = text === 'next week' ? 'monday' : text.replace(/^next /, '');
    if (named(WEEKDAYS, name) >= 0) {
      const isLaterToday = this.hasClock && name === text && this.on(this.today) > this.now;
      const ahead = (named(WEEKDAYS, name) - weekdayOf(this.today) + 7) % 7;
      return this.today + (ahead || (isLaterToday ? 0 : 7)) * DAY;
    }
    const iso = text.match(ISO_DATE);
    if (iso) return this.date(iso[1], Number(iso[2]) - 1, Number(iso[3]));
    const [, weekday, first, monthAfter, monthBefore, second, year] = text.match(DATE) ?? [];
    const month = named(MONTHS, monthAfter ?? monthBefore ?? '');
    if (month < 0 || (weekday && named(WEEKDAYS, weekday) < 0)) throw unknown();
    const day = this.date(year, month, Number(first ?? second));
    if (weekday && named(WEEKDAYS, weekday) !== weekdayOf(day))
      throw refusal('ambiguous', `That date is a ${WEEKDAYS[weekdayOf(day)]}. Correct the one or the other.`);
    return day;
  }

  /**
   * date takes the first year in which the day has not passed, if it is given none.
   * @param {string | undefined} year @param {number} month from 0 @param {number} n
   */
  date(year, month, n) {
    const first = year ? Number(year) : new Date(this.today).getUTCFullYear();
    for (let y = first; y <= first + (year ? 0 : LONGEST_LEAP_GAP); y++) {
      const day = Date.UTC(y, month, n);
      const exists = new Date(day).getUTCMonth() === month && new Date(day).getUTCDate() === n;
      if (exists && (year || day >= this.today)) return day;
    }
    throw impossible('date');
  }

  /** repeat reads what follows "every". @param {string} text @returns {Time} */
  repeat(text) {
    const monthly = text.match(/^month (\d\d?)(?:st|nd|rd|th)?$/);
    const monthDay = Number(monthly?.[1] ?? 0);
    if (monthly && (monthDay < 1 || monthDay > 31)) throw impossible('day of a month');
    const days = monthly ? 0 : daysNamed(text.replace(/^week /, ''));
    if (!(days || monthDay) || this.clock % MINUTE)
      throw refusal('unknown', 'Write “every weekday 9:00”, “every mon and thu 10:00” or “every month on the 1st”.');
    for (let day = this.today; ; day += DAY) {
      const fits = monthly ? day === dayOfMonth(day, 0, monthDay) : days & (1 << weekdayOf(day));
      if (fits && this.on(day) > this.now)
        return { due: this.on(day), every: { minute: this.clock / MINUTE, days, monthDay } };
    }
  }
}

/** daysNamed gives 0 unless it knows every word. @param {string} text */
function daysNamed(text) {
  let days = 0;
  for (const word of text.split(' ')) {
    if (word === 'day') days |= EVERY_DAY;
    else if (word === 'weekday') days |= WORK_DAYS;
    else if (named(WEEKDAYS, word) >= 0) days |= 1 << named(WEEKDAYS, word);
    else return 0;
  }
  return days;
}

/** @param {string[]} words in lower case @param {number} now @param {OffsetAt} offsetAt @returns {Time} */
function readWords(words, now, offsetAt) {
  const numeric = words.find((word) => /^\d+[/.-]\d+([/.-]\d*)?$/.test(word) && !ISO_DATE.test(word));
  if (numeric) throw refusal('ambiguous', `Countries read ${numeric} in different ways. Write “4 March” or “9:30”.`);
  const spaced = ` ${words.join(' ')} `.replace(' noon ', ' 12:00 ').replace(' midnight ', ' 0:00 ');
  const clock = spaced.match(CLOCK);
  const reader = new Reader(now, offsetAt, clock ? readClock(clock) : undefined);
  const text = spaced
    .replace(CLOCK, ' ')
    .replace(/ (at|on|the|of|and)(?= )/g, '')
    .trim();
  const isMidnight = words.includes('midnight');
  if (isMidnight && text && text !== 'every day')
    throw refusal('ambiguous', 'Midnight may begin that day or end it. Write “0:00” or “23:59”.');
  if (text.startsWith('every ')) return reader.repeat(text.slice('every '.length));
  return { due: reader.delay(text.replace(/^in /, '')) ?? reader.on(reader.day(isMidnight ? 'tomorrow' : text)) };
}

/**
 * parseTime throws an Error with a cause if the text means no time that lies ahead.
 * @param {string} typed @param {number} now @param {OffsetAt} offsetAt
 */
export function parseTime(typed, now, offsetAt) {
  if (typed.length > MAX_LENGTH) throw unknown();
  const text = typed
    .toLowerCase()
    .replace(/[\s,]+/g, ' ')
    .trim();
  const instant = text.match(INSTANT);
  /** @type {Time} */
  const time = instant
    ? { due: readInstant(instant) }
    : readWords(text.replace(/^(\d{4}-\d\d-\d\d)t ?/, '$1 ').split(' '), now, offsetAt);
  if (time.due <= now) throw refusal('past', 'That time has passed. Name a later one, such as “tomorrow 9:00”.');
  return time;
}
