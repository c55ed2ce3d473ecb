// Parses natural-language times, such as "in 20 minutes" or "every mon 9:00". An unknown word is always an error and is
// never skipped. The terminal client has the same grammar in internal/text/when, whose tests compare the two.
//
// A "wall time" is the local clock reading in the user's zone, represented as if it were UTC, so every day has 24
// hours.

import { MONTHS, TERMS, WEEKDAYS, ZONE_WORDS, named, normalize, pattern, reorder } from './time_words.js';

/**
 * A function that returns a zone's offset from UTC at a date, in milliseconds.
 * @typedef {(date: number) => number} OffsetAt
 */
/**
 * A time zone. name is empty for a fixed offset.
 * @typedef {{name: string, offsetAt: OffsetAt}} Zone
 */
/**
 * The context for parsing. was is the recurrence being edited, which keeps its weeks or months unless the text gives a
 * start date.
 * @typedef {{now: number, zone: Zone, findZone: (name: string) => Zone | undefined, was?: Received.Repeat | null}} Context
 */
/**
 * A parsed time. due is the instant, or the first occurrence of a recurrence.
 * @typedef {{due: number, repeat?: Received.Repeat}} Time
 */
/** @typedef {{reader: Reader, time?: Time, error?: Error}} Reading */

const [SECOND, MINUTE, HOUR, DAY] = [1000, 60000, 3600000, 86400000];
const MAX_LENGTH = 200;
const FIRST_PLAIN_HOUR = 7; // a bare hour below this, as in "at 3", could be am or pm
const LONGEST_LEAP_GAP = 8; // the most years between two leap days
// The longest recurrence intervals. They match chat.MaxWeeksApart and chat.MaxMonthsApart on the server.
const MOST_APART = { week: 52, month: 12 };

export const EVERY_DAY = 127;
export const WORK_DAYS = 62;

// The default hour of each part of the day, followed by the first and last hours that it can be combined with.
/** @type {Record<string, number[]>} */
const PARTS_OF_DAY = { morning: [9, 0, 11], afternoon: [15, 12, 18], evening: [18, 16, 23], night: [20, 18, 23] };

const INSTANT = /^(\d{4}-\d\d-\d\d)[t ](\d\d:\d\d:\d\d)(\.\d+)?(?:z|([+-])(\d\d):(\d\d))$/;
const ISO_DATE = /^(\d{4})-(\d\d)-(\d\d)$/;
// A bare number is a time of day only after "at".
const CLOCK = / (?:at |(?=\d\d?(?::| ?[ap]m )))(\d\d?)(?::(\d\d)(?::(\d\d))?)?(?: ?([ap])m)? /;
const DELAY =
  /(\d{1,5} ?|an? )(?:(s|secs?|seconds?)|(m|mins?|minutes?)|(h|hrs?|hours?)|(d|days?)|(w|weeks?)|(years?)|months?)(?![a-z]) ?/gy;
const DATE = /^(?:([a-z]+) )??(?:(\d\d?)(?:st|nd|rd|th)? ([a-z]+)|([a-z]+) (\d\d?)(?:st|nd|rd|th)?)(?: (\d{4}))?$/;
const MONTH_DAY = /^(\d\d?)(?:st|nd|rd|th)?$/;
const YEAR_DAY = pattern(/^DATE$/);
const WEEKDAY = pattern(/^(?:(this|next) )?(WEEKDAY)(?: (this|next) week)?$/);
const WEEKDAY_RANGE = pattern(/^WEEKDAY-WEEKDAY\b/);
const PART_OF_DAY = pattern(/ in the (PART) /);
const ON_THE_NTH = pattern(/ on the NTH /);
const NEAR_DAY = pattern(/\b(?:NEAR|this PART)\b/i);
// ZONE matches a time zone, which is never the first word. It captures an IANA name, a place before "time", or an
// abbreviation.
const ZONE = pattern(/ (?:in )?\(?(?:(REGION\/[a-z_/-]+)|OFFSET|(PLACE) time|(ZONE))\)? /i);
const EARLY_HOUR =
  /(?:^|[\s,@])[1-6]:\d\d\b|(?:\bat\s+|\baround\s+|@\s*)(?:[1-6](?::\d\d)?|one|two|three|four|five|six)\b/i;

const EXAMPLES = 'Write “in 20 minutes”, “mon 2pm” or “1 March 9:00”.';
const ZONE_EXAMPLES = 'Write “friday 9:00 America/Chicago” or “1 March 2pm UTC”.';
const REPEAT_EXAMPLES = 'Write “every weekday 9:00”, “every other tue 10:00” or “every month on the 1st”.';

/** @param {'past' | 'ambiguous' | 'impossible' | 'unknown'} cause @param {string} text */
export const refusal = (cause, text) => new Error(text, { cause });

/** @param {string} what */
const impossible = (what) => refusal('impossible', `There is no such ${what}. ${EXAMPLES}`);

const unknown = (examples = EXAMPLES) => refusal('unknown', `That time was not understood. ${examples}`);

/** @param {number} wall */
const weekdayOf = (wall) => new Date(wall).getUTCDay();

/**
 * dayOfMonth returns day n of a month, or the month's last day if it is too short.
 * @param {number} wall
 * @param {number} months the number of months after wall
 * @param {number} n
 */
function dayOfMonth(wall, months, n) {
  const [year, month] = [new Date(wall).getUTCFullYear(), new Date(wall).getUTCMonth() + months];
  return Math.min(Date.UTC(year, month, n), Date.UTC(year, month + 1, 0));
}

/**
 * instantOf converts a wall time to an instant. If a daylight saving change repeats the time, it returns the earlier
 * instant. If a change skips the time, it returns the end of the gap.
 * @param {number} wall
 * @param {OffsetAt} offsetAt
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

/** @param {string[]} parts a match of INSTANT */
function readInstant([, date, clock, fraction = '0', sign, hours = '0', minutes = '0']) {
  const wall = Date.parse(`${date}T${clock}Z`);
  const exists = !isNaN(wall) && new Date(wall).toISOString().startsWith(`${date}T${clock}`);
  if (!exists || Number(hours) > 23 || Number(minutes) > 59) throw impossible('date or time');
  const offset = Number(hours) * HOUR + Number(minutes) * MINUTE;
  return wall + Math.floor(Number(fraction) * SECOND) + (sign === '-' ? offset : -offset);
}

/**
 * readClock returns a time of day in milliseconds since midnight.
 * @param {string[]} parts a match of CLOCK
 * @param {number[]} [partOfDay]
 */
function readClock([, hours, minutes, seconds, half], partOfDay) {
  const [h, m, s] = [hours, minutes ?? 0, seconds ?? 0].map(Number);
  const [, first, last] = partOfDay ?? [0, 0, 23];
  if (h > 23 || m > 59 || s > 59 || (half && (h < 1 || h > 12))) throw impossible('time of day');
  const isBare = !minutes && !half && !partOfDay;
  if (isBare && h > 0 && h < FIRST_PLAIN_HOUR)
    throw refusal('ambiguous', `That may be at night or in the afternoon. Write “${h}pm” or “${h}am”.`);
  const hour = half === 'a' ? h % 12 : half === 'p' || (first >= 12 && h < 12) ? (h % 12) + 12 : h;
  if (hour < first || hour > last)
    throw refusal('ambiguous', 'That hour is not in that part of the day. Write “tomorrow 1am” or “tomorrow 8pm”.');
  return hour * HOUR + m * MINUTE + s * SECOND;
}

/**
 * zoneNamed finds a time zone by an alias in ZONE_WORDS, its IANA name or its city. hours is the offset that the alias
 * implies.
 * @param {string} name
 * @param {Context} context
 * @returns {(Zone & {hours?: string}) | undefined}
 */
export function zoneNamed(name, { findZone }) {
  const lower = name.toLowerCase();
  for (const [zoneName, ...words] of ZONE_WORDS) {
    const word = words.map((text) => text.split('=')).find(([text]) => text === lower);
    const zone = word && findZone(zoneName);
    if (zone) return { ...zone, hours: word[1] };
  }
  /** @param {string} text */
  const capitalize = (text) => text.replace(/(^|[/_-])[a-z]/g, (start) => start.toUpperCase());
  const candidates = name.includes('/')
    ? [capitalize(lower), name]
    : TERMS.REGION.source.split('|').map((region) => capitalize(`${region}/${lower.replace(' ', '_')}`));
  return candidates.map((candidate) => findZone(candidate)).find(Boolean);
}

/**
 * fixedZone returns a zone with a fixed offset, or undefined if the offset is out of range.
 * @param {string[]} parts
 * @returns {Zone | undefined}
 */
function fixedZone([, sign, hours, minutes = '0']) {
  const offset = Number(`${sign}1`) * (Number(hours) * HOUR + Number(minutes) * MINUTE);
  return Number(hours) > 14 || Number(minutes) > 59 ? undefined : { name: '', offsetAt: () => offset };
}

/**
 * phaseOf returns the phase of a recurrence that includes a given day. For a recurrence every n weeks or months, the
 * phase is the week or month number modulo n. It mirrors chat.Repeat.AlignedTo.
 * @param {Received.Repeat} repeat
 * @param {number} day
 */
function phaseOf({ monthDay, interval }, day) {
  const month = (new Date(day).getUTCFullYear() - 1970) * 12 + new Date(day).getUTCMonth();
  return (monthDay ? month : Math.floor((day / DAY + 3) / 7)) % (interval || 1);
}

// A Reader parses one text and records which components it contained.
class Reader {
  clock = 9 * HOUR;
  hasClock = false;
  hasDay = false; // whether the text has more than a time of day
  // Whether the text is a recurrence such as "every month", which takes its day from today.
  impliesDay = false;
  isOnTheNth = false; // a bare "15th" is a date only after "on the"

  /** @param {Context} context */
  constructor(context) {
    this.context = context;
    this.now = context.now;
    /** @type {Zone & {hours?: string}} */
    this.zone = context.zone;
  }

  get wall() {
    return this.now + this.zone.offsetAt(this.now);
  }

  get today() {
    return this.wall - (this.wall % DAY);
  }

  /**
   * @param {string} typed the text, with single spaces and no commas
   * @returns {Time}
   */
  read(typed) {
    const instant = typed.toLowerCase().match(INSTANT);
    if (instant) {
      this.hasClock = true;
      this.hasDay = true;
      return { due: readInstant(instant) };
    }
    const words = normalize(this.takeZone(typed));
    const numeric = words.split(' ').find((word) => /^\d+[/.-]\d+([/.-]\d*)?$/.test(word) && !ISO_DATE.test(word));
    if (numeric) throw refusal('ambiguous', `Countries read ${numeric} in different ways. Write “4 March” or “9:30”.`);
    this.isOnTheNth = ON_THE_NTH.test(words);
    const text = reorder(this.takeClock(words));
    const isMidnight = words.includes(' midnight ');
    this.hasDay = text !== '';
    if (isMidnight && text && text !== 'every day')
      throw refusal('ambiguous', 'Midnight may begin that day or end it. Write “0:00” or “23:59”.');
    if (text.startsWith('every ') || (this.hasClock && WEEKDAY_RANGE.test(text)))
      return this.repeat(text.replace(/^every /, ''));
    return { due: this.delay(text.replace(/^in /, '')) ?? this.on(this.day(isMidnight ? 'tomorrow' : text)) };
  }

  /**
   * takeZone removes the time zone from the text and uses it for parsing the rest.
   * @param {string} text
   */
  takeZone(text) {
    const [whole, name, place, abbreviation] = `${text} `.match(ZONE) ?? [];
    if (!whole) return text;
    const offset = whole.match(/([+-])(\d\d?):?(\d\d)?\)? $/);
    const zone = offset ? fixedZone(offset) : zoneNamed(name ?? place ?? abbreviation, this.context);
    if (!zone && abbreviation)
      throw refusal('ambiguous', `Several time zones are called ${abbreviation}. ${ZONE_EXAMPLES}`);
    if (!zone) throw unknown(ZONE_EXAMPLES);
    const { today } = this;
    this.zone = zone;
    if (this.today !== today && NEAR_DAY.test(text))
      throw refusal('ambiguous', `It is ${WEEKDAYS[weekdayOf(this.today)]} in that time zone. ${ZONE_EXAMPLES}`);
    return `${text} `.replace(whole, ' ').trim();
  }

  /**
   * takeClock parses the first time of day and returns the text without it.
   * @param {string} words
   */
  takeClock(words) {
    const partOfDay = PARTS_OF_DAY[words.match(PART_OF_DAY)?.[1] ?? ''];
    const text = words.replace(PART_OF_DAY, ' ').replace(' noon ', ' 12:00 ').replace(' midnight ', ' 0:00 ');
    const clock = text.match(CLOCK);
    this.hasClock = Boolean(clock || partOfDay);
    if (clock) this.clock = readClock(clock, partOfDay);
    else if (partOfDay) this.clock = partOfDay[0] * HOUR;
    return text.replace(CLOCK, ' ');
  }

  /**
   * check throws if a time is in the past or is inconsistent with its time zone.
   * @param {Time} time
   */
  check({ due, repeat }) {
    const { name, hours, offsetAt } = this.zone;
    if (this.zone !== this.context.zone && !this.hasClock)
      throw refusal('unknown', `A time zone needs a time of day. ${ZONE_EXAMPLES}`);
    if (hours && Number(hours) * HOUR !== offsetAt(due))
      throw refusal('ambiguous', `${name} uses another offset on that date. Write “friday 9:00 ${name}”.`);
    if (repeat && !name)
      throw refusal(
        'ambiguous',
        'An offset does not say when daylight saving time begins. Write “every day 9:00 Europe/Berlin”.',
      );
    if (due <= this.now) throw refusal('past', 'That time has passed. Name a later one, such as “tomorrow 9:00”.');
  }

  /**
   * on returns the instant of the parsed time of day on a given day.
   * @param {number} day
   */
  on(day) {
    return instantOf(day + this.clock, this.zone.offsetAt);
  }

  /**
   * delay parses a duration such as "1h30m" or "2 weeks". Days and months keep the time of day, even across a daylight
   * saving change.
   * @param {string} text
   */
  delay(text) {
    const parts = [...text.matchAll(DELAY)];
    if (!text || parts.map(([part]) => part).join('') !== text) return null;
    let [elapsed, days, months] = [0, 0, 0];
    for (const [, amount, s, m, h, d, w, y] of parts) {
      const n = amount[0] === 'a' ? 1 : Number(amount);
      if (s || m || h) elapsed += n * (s ? SECOND : m ? MINUTE : HOUR);
      else if (d || w) days += w ? 7 * n : n;
      else months += y ? 12 * n : n;
    }
    const day = dayOfMonth(this.today, months, new Date(this.today).getUTCDate()) + days * DAY;
    if (this.hasClock) return elapsed ? null : this.on(day);
    return elapsed + (day === this.today ? this.now : instantOf(day + this.wall - this.today, this.zone.offsetAt));
  }

  /**
   * day parses any expression that names a single day.
   * @param {string} text
   */
  day(text) {
    const near = ['yesterday', 'today', 'tomorrow', 'day after tomorrow'].indexOf(
      text || (this.hasClock ? 'today' : ''),
    );
    if (near >= 0) return this.today + (near - 1) * DAY;
    if (this.isOnTheNth && MONTH_DAY.test(text)) return this.nextMonthDay(parseInt(text));
    const dayOfWeek = (text === 'next week' ? 'next monday' : text).match(WEEKDAY);
    if (dayOfWeek) return this.weekday(dayOfWeek);
    const iso = text.match(ISO_DATE);
    if (iso) return this.date(iso[1], Number(iso[2]) - 1, Number(iso[3]));
    const [, weekday, first, monthAfter, monthBefore, second, year] = text.match(DATE) ?? [];
    const month = named(MONTHS, monthAfter ?? monthBefore ?? '');
    if (month < 0 || (weekday && named(WEEKDAYS, weekday) < 0)) throw unknown();
    const day = this.date(year, month, Number(first ?? second));
    if (weekday && named(WEEKDAYS, weekday) !== weekdayOf(day))
      throw refusal(
        'ambiguous',
        `That date is a ${WEEKDAYS[weekdayOf(day)]}. Write “${first ?? second} ${MONTHS[month]}” or “${weekday}”.`,
      );
    return day;
  }

  /**
   * weekday parses "friday", "this friday" or "friday next week".
   * @param {string[]} parts a match of WEEKDAY
   */
  weekday([, which, name, week]) {
    const [today, wanted] = [weekdayOf(this.today), named(WEEKDAYS, name)];
    if (week && !(today && wanted))
      throw refusal('ambiguous', 'A week may begin on Sunday or on Monday. Write “sunday” or “1 March”.');
    if (week) return this.today + (wanted - today + (week === 'next' ? 7 : 0)) * DAY;
    const mayBeToday = which === 'this' || (!which && this.hasClock && this.on(this.today) > this.now);
    return this.today + ((wanted - today + 7) % 7 || (mayBeToday ? 0 : 7)) * DAY;
  }

  /**
   * nextMonthDay returns the first date from today on that is day n of its month.
   * @param {number} n
   */
  nextMonthDay(n) {
    if (n < 1 || n > 31) throw impossible('day of a month');
    for (let day = this.today; ; day += DAY) if (new Date(day).getUTCDate() === n) return day;
  }

  /**
   * date returns a calendar date. Without a year, it uses the first year in which the date isn't in the past.
   * @param {string | undefined} year
   * @param {number} month zero-based
   * @param {number} n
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

  /**
   * repeat parses a recurrence: the text that follows "every".
   * @param {string} text
   * @returns {Time}
   */
  repeat(text) {
    const [, days = text, startText] = text.match(/^(.*?) starting (.*)$/) ?? [];
    const start = startText ? this.day(startText) : this.today;
    const { cycle, anchor } = this.cycle(days, start);
    if (this.clock % MINUTE) throw unknown(REPEAT_EXAMPLES);
    const repeat = { ...cycle, zone: this.zone.name, minute: this.clock / MINUTE, phase: 0 };
    const { was } = this.context;
    const keepsCycle = was?.interval === repeat.interval && !was.monthDay === !repeat.monthDay;
    // The phase selects the weeks or months in which a recurrence with an interval occurs. An edited recurrence keeps
    // its phase. Otherwise the first matching day determines it.
    if (keepsCycle && !startText && !anchor) repeat.phase = was.phase;
    else repeat.phase = phaseOf(repeat, anchor || this.nextDay({ ...repeat, interval: 0 }, start));
    return { due: this.on(this.nextDay(repeat, start)), repeat };
  }

  /**
   * nextDay returns the day of the first future occurrence on or after start.
   * @param {Received.Repeat} repeat
   * @param {number} start
   */
  nextDay(repeat, start) {
    const { days, monthDay, phase } = repeat;
    for (let day = Math.max(start, this.today); ; day += DAY) {
      const fits = monthDay ? day === dayOfMonth(day, 0, monthDay) : days & (1 << weekdayOf(day));
      if (fits && phaseOf(repeat, day) === phase && this.on(day) > this.now) return day;
    }
  }

  /**
   * cycle parses the days and interval of a recurrence. If the text implies one of its dates, anchor is that date.
   * @param {string} text
   * @param {number} start
   */
  cycle(text, start) {
    const [, count = '1', period, rest] = text.match(/^(?:(\d\d?) )?(week|month|year)s?(?: (.*))?$/) ?? [
      '',
      '1',
      'week',
      text,
    ];
    const n = Number(count) * (period === 'year' ? 12 : 1);
    this.impliesDay = !rest;
    const isDate = period === 'year' && rest && YEAR_DAY.test(rest);
    const anchor = isDate ? this.day(rest) : rest ? 0 : start;
    let days = 0;
    let monthDay = 0;
    if (period === 'week') {
      const [, wanted = rest, unwanted] = rest?.match(/^(.*?) except (.*)$/) ?? [];
      days = wanted ? daysNamed(wanted) : 1 << weekdayOf(start);
      if (unwanted) days &= ~(daysNamed(unwanted) || EVERY_DAY);
    } else if (anchor) monthDay = new Date(anchor).getUTCDate();
    else if (period === 'month' && MONTH_DAY.test(rest)) {
      monthDay = parseInt(rest);
      if (monthDay < 1 || monthDay > 31) throw impossible('day of a month');
    }
    if (!(days || monthDay) || n < 1 || n > MOST_APART[days ? 'week' : 'month']) throw unknown(REPEAT_EXAMPLES);
    return { cycle: { days, monthDay, interval: n > 1 ? n : 0 }, anchor };
  }
}

/**
 * daysNamed returns the bit set of the named weekdays, or 0 if any word is unknown. A range such as fri-mon may wrap
 * around the weekend.
 * @param {string} text
 */
function daysNamed(text) {
  let days = 0;
  for (const word of text.split(' ')) {
    const [, from = word, to = word] = word.match(/^(.*?)-(.*)$/) ?? [];
    const [first, last] = [named(WEEKDAYS, from), named(WEEKDAYS, to)];
    if (word === 'day') days |= EVERY_DAY;
    else if (word === 'weekday') days |= WORK_DAYS;
    else if (word === 'weekend') days |= EVERY_DAY - WORK_DAYS;
    else if (first < 0 || last < 0) return 0;
    else for (let i = 0; i <= (last - first + 7) % 7; i++) days |= 1 << ((first + i) % 7);
  }
  return days;
}

/**
 * readTime parses a time. If the text isn't a valid future time, the result contains an Error with a cause.
 * @param {string} typed
 * @param {Context} context
 * @returns {Reading}
 */
export function readTime(typed, context) {
  const reader = new Reader(context);
  /** @type {Time | undefined} */
  let time;
  try {
    if (typed.length > MAX_LENGTH) throw unknown();
    const words = typed.replace(/[\s,]+/g, ' ').trim();
    time = reader.read(words.replace(/[.:;!]+$/, ''));
    reader.check(time);
    return { reader, time };
  } catch (error) {
    if (!(error instanceof Error && error.cause)) throw error;
    return { reader, time, error };
  }
}

/**
 * parseTime parses a typed time or recurrence. It throws an Error if the text isn't a valid future time.
 * @param {string} typed
 * @param {Context} context
 */
export function parseTime(typed, context) {
  const { time, error } = readTime(typed, context);
  if (error || !time) throw error;
  return time;
}

/**
 * readingsOf returns the am and pm variants of a text with an ambiguous early hour, such as "friday at 4:30". It
 * returns none for any other text.
 * @param {string} typed
 * @param {Context} context
 */
export function readingsOf(typed, context) {
  if (!EARLY_HOUR.test(typed)) return [];
  const readings = ['am', 'pm'].map((half) =>
    typed.replace(EARLY_HOUR, (hour) => hour + (/\d$/.test(hour) ? '' : ' ') + half),
  );
  return readings.every((text) => (readTime(text, context).error?.cause ?? 'past') === 'past') ? readings : [];
}

/**
 * ofEnd rewrites the end of a status or pause, such as "for 1h30" or "until 5", into a text that parseTime accepts. There,
 * "today" means the end of the day.
 * @param {string} typed
 */
export function ofEnd(typed) {
  const [, lead = '', text = ''] = typed.trim().match(/^(?:(for|until|['’]?till?) +)?(.*)$/is) ?? [];
  if (/^(eod|(the )?((end|rest) of (the )?)?(to)?day)$/i.test(text)) return 'midnight';
  if (/^\d\d?$/.test(text) && lead && !/^for$/i.test(lead)) return `at ${text}`;
  return /^for$/i.test(lead) || /^\dh ?\d\d$/i.test(text) ? `in ${text.replace(/(\dh) (\d\d)$/i, '$1$2')}` : text;
}
