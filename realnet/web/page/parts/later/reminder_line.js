// Splits a typed reminder into its time and its text. It mirrors cut.go and split.go in internal/text/when, which
// explain the patterns.

/** @import { Context, Reading } from './times.js' */
import { pattern } from './time_words.js';
import { readTime, readingsOf, refusal, zoneNamed } from './times.js';

const MOST_TIME_WORDS = 20;
const WORD = /[^\s,]+/g;
const SEPARATOR = /^([^\n]*?)(?:^| )--(?: |\n|$)/;

const OPENER = /^(at|on|the|of|and|in|an?|every|next|this|around|@)$/i;
const PART_OF_TIME = pattern(
  /^(?:\d|(?:utc|gmt)[+-]\d|[+-]\d\d:?\d\d$|REGION\/)/,
  /^(?:NEAR|PLURAL|WEEKDAY|weds|weekday|DAY(?:[-–—/&]DAY)+|MONTH)$/,
  /^(?:PART|noon|midnight|[ap]m|o'clock|half)$/,
  /^(?:[smdw]|secs?|seconds?|mins?|minutes?|HOURS|days?|weeks?|months?)$/,
  /^(?:utc|gmt|[bij]st|[ce]es?t|msk|ae[sd]t|[ecmp][sd]t)$/,
);

// CONTINUATION matches words that continue a time. It is applied to a line with ‸ inserted before the current word. The
// time extends to the end of the match, excluding a trailing capture group.
const CONTINUATION = pattern(
  /^ (?:on |at )?‸(?:OFTEN|each|weekends|midday|@CLOCK|@\d\d?|NUMBER (?:[ap]m|o['’]?clock)) /,
  / ‸OFTEN (to |(?:at|on|starting) (?:(?:at|on|from|in|the|next|this) )*(?:DAY|MONTH|CLOCK|NUMBER|LONG|first|last|\d\S*|DAY-DAY) )/,
  / (?:DAY|DAY\S*-DAY) ‸(?:RANGE|\+|\/|plus) (?:on |next |this )?DAY /,
  / ‸[&+] DAY /,
  / ‸(?:\((?:ZONE|OFFSET|REGION\/\S+)\)|ZONE (?:at |on |@)?(?:CLOCK|DAY)) /,
  / CLOCK ‸RANGE (?:at )?CLOCK /,
  / (?:CLOCK|PART) ‸(?:to|through|thru|till|until) (?:DATE|last PART) /,
  / (?:DATE|\d{4}) ‸RANGE (?:DATE|NTH) /,
  / MONTH (?:NTH|\d\d?) ‸RANGE \d\d? /,
  / ‸(?:at )?(?:a )?quarter (?:past|to) ((?:\d\S*|NUMBER|CLOCK) )/,
  / (?:at \d\d?|NUMBER) ‸(?:fifteen|twenty|thirty|forty|forty-five|fifty|o['’]? ?clock) /,
  / \d\d? ‸o['’]? ?clock /,
  / (?:in|every|each|and) ‸(?:about |around )?(?:\d[\d.]*|NUMBER|an?|half an) ?(?:and a half )?UNIT /,
  /(?:^ (?:on |at )?(?:next|this)| every| each| other) ‸PERIOD /,
  /(?: DATE|^ on the NTH) (?:.* )?(?:next|this) ‸year | (?:sat|sun)\S* (?:.* )?next ‸weekend /,
  /(?:^ (?:at )?(?:CLOCK|\d\d?)| WEEKDAY) (?:next|this) ‸PERIOD ((?:CLAUSE|at \S+|on DAY|CLOCK|DAY) |$)/,
  / on ‸weekends | REPEAT .*and ‸weekends? /,
  / (?:WEEKDAY|weekday|weekend|DAY-DAY) ‸(?:mornings|afternoons|evenings|nights) /,
  /^ (?:every|each) ‸(?:other|first|third|fourth|last) | (?:every|each) ‸(?:work ?|working |business )days? /,
  / (?:every|each) ‸(?:other|first|third|fourth|last) ((?:DAY\S*|UNIT|PERIOD|PART|MONTH|of|and|work\S*|business) |$)/,
  / ‸(?:each (?:other )?(?:UNIT|DAY|MONTH|PART|\d\S*|NUMBER)|(?:work ?|working |business )days) /,
  /(?:^| (?:every|each) (?:\S+ )?months?| monthly) (?:on )?the ‸(?:first|last) | of ‸last LONG /,
  / every (?:\S+ )?months? (?:(?:at|on|the|CLOCK|at \d\d?) )*‸last day /,
  / REPEAT .*‸(?:except|excluding|unless)(?: for| on)? \S+ /,
  / REPEAT .*‸(?:but|but not|not|without|apart from|other than|skip|skipping) (?:on )?DAY /,
  / REPEAT .*‸(?:starting|beginning|until|till|through|ending) (?:(?:from|on|in|the|next|this) )*(?:DAY|MONTH|LONG|\d\S*) /,
  / REPEAT .*‸from (?:(?:the|next|this) )*(?:DAY|MONTH|LONG|DATE|CLOCK|\d\S\S+|\d\d? (?:UNIT|RANGE)) /,
  / REPEAT .*‸for (?:the next )?AMOUNT(?:LONG|times) /,
  / \d*UNIT ‸(?:ago|earlier|from now|(?:from|after|before) (?:next |this |the )?(?:DAY|DATE)) /,
  /^ AMOUNT(?:UNIT) ‸(?:before|after|later) /,
  / WEEKDAY ‸(?:after next|last week) /,
  / ‸[+-]\d+ ?UNIT /,
  / (?:@?CLOCK|(?:at |@)\d\d?|at NUMBER|PART|tonight) (?:.* )?‸\(?(?:ZONE(?: time)?|OFFSET|REGION\/\S+)\)? /,
  /^ (?:at )?CLOCK ‸[-–—∙·] (?:DAY|DATE) /,
);
// CLOCK_CONTINUATION matches further words that continue a time, such as "by end of day". It applies only while no time
// of day has been found.
const CLOCK_CONTINUATION = pattern(
  / ‸(?:after|before|by|from|between|until|till|about|[-–—]) (?:CLOCK|\d\d? (?:RANGE|and) \d\S*) /,
  / ‸(?:midday|lunchtime|eod|cob|(?:by )?end of (?:the )?day|(?:early|late) (?:in the )?PART) /,
  / (?:at|around|@) ‸(?:NUMBER|midday|about (?:\d\S*|NUMBER|noon)) /,
  / ‸(?:@CLOCK|@\d\d?|NUMBER (?:[ap]m|o['’]?clock)) /,
);
const PLACE_TIME = pattern(/‸(PLACE) time /);
const HAS_CLOCK = pattern(/ (?:@?CLOCK|at (?:\d\d?|NUMBER)|AMOUNT(?:HOURS|minutes?|mins?|m)|\d+h\d+m) /);

// TEXT matches phrases that start the text even though their first words could continue a time. For example, "7:00 wake
// time" isn't in Pacific/Wake.
const TEXT = pattern(
  /‸(?:wake|easter|christmas|reunion|midway|north|south|west|act|yap) time /,
  /‸PLACE time (?:track(?:ing|er)|sheets?|off|zones?|reports?|logs?|entry|entries|management|series|slots?|limits?) /,
  / (?:CLOCK|DAY|DATE|\d\d?) the ‸(?:midday|weekends) /,
  /‸OFTEN to do (?:lists?|items?|review) /,
  /‸(?:ct (?:scans?|results?)|pt (?:sessions?|appointments?|exercises?)|et (?:al|cetera)) /,
  /^ in (?:AMOUNT(?:HOURS|minutes?|mins?|m) ?)+ ‸(?:earlier|before|after) /,
  /(?:^ in (?:AMOUNT(?:HOURS|minutes?|mins?|m) ?)+| (?:today|tomorrow) (?:at )?CLOCK) (?:on |in )?‸(?:NUMBER UNIT|weekends|DAY(?:[-–—/&]DAY)+|(?:work ?|working |business )days) /,
);
// ZONE_WORD matches a zone name that is taken as the start of the text, as in "9:00 Central station", unless AFTER_ZONE
// also matches.
const ZONE_WORD = pattern(/‸(?:eastern|central|mountain|pacific) \S/);
const AFTER_ZONE = pattern(
  /‸\S+ (?:time|standard|daylight|CLAUSE|(?:at |on |@|next |this )?(?:CLOCK|DAY|DATE)|at \d\d?|every|each|OFTEN|meeting|stand-?up) /,
);

// These patterns match a time whose last words may instead start the text, as in "2pm PT call" or "5pm on the 3rd
// floor".
const ZONE_OR_TEXT = pattern(/ (?:[cmp]t|eastern|central|mountain|pacific) $/);
const DAY_OR_TEXT = pattern(/ the NTH $/);
const HAS_MONTH = pattern(/ (?:MONTH|REPEAT) /);
const DELAY_PART = pattern(/(\d+ *|\ban? +)(UNIT)(?![a-z])/g);
// WEAK_END matches last words that may belong to either the time or the reminder's text. They count as the time only if
// CLEAR_END also matches, as in "9:00 Berlin time call Bob" but not "9:00 Berlin time capsule".
const WEAK_END = pattern(
  / (?:CLOCK|at \d\d?) (?:(?:NEAR|WEEKDAY) )?(?:PLACE time|OFTEN|weekends|(?:work ?|working |business )days) $/,
);
const CLEAR_END = pattern(
  / (?:ZONE|in PLACE) time ‸/,
  / OFTEN ‸to VERB /,
  / (?:time|weekends|\S*days) ‸CLAUSE /,
  /‸ ?$/,
);

const ADJECTIVE = pattern(/^ OFTEN $/);
// These patterns match a candidate time whose first word belongs to the text, as in "turn it on tomorrow" or "rest for
// a week".
const BAD_START = pattern(
  /^ (?:and|of|&|\+|the (?:DAY|MONTH|CLOCK|OFTEN|next|every|at|on|in)) /,
  /^ (?:on|at|in) (?:on|at|in|every|each|next|this|NEAR|OFTEN) /,
);
const BARE_DELAY = pattern(/^ (?:half )?AMOUNT(?:and a half )?UNIT(?:\b|\d)/);

// ANOTHER_TIME applies when the time comes after the reminder's text. It matches a text that may contain the start of
// that time, or a second time.
const ANOTHER_TIME = pattern(
  / (?:NEAR|(?:on|next|this|last) (?:DAY|DATE)|(?:next|this|last) (?:LONG|PART)|in the PART) /,
  / (?:(?:at|around) CLOCK|@ ?CLOCK|in (?:\S+ ){1,3}LONG|in (?:half )?AMOUNT(?:UNIT)|on the NTH of) /,
  / (?:every|each) (?:other|\d\S*|NUMBER|UNIT|DAY\S*|MONTH|PART|first|third|fourth|last|quarter|fortnight) /,
  /^ (?:every|(?:in|at|on) \d\S*|DAY|DATE|CLOCK) /,
  / (?:DAY|CLOCK|DATE(?: \d{4})?|AMOUNT(?:LONG)|OFTEN|\(?(?:ZONE|OFFSET|REGION\/\S+)\)?|NTH|\d+[.-]\d+[.-]\d{4})(?: [-–—])? $/,
  / (?:(?:at|on|around|@) ?(?:\d\S*|NUMBER)|(?:in|of|next) (?:MONTH|\d{4})|MONTH (?:\S+(?:st|nd|rd|th)|\d{4})) $/,
  / (?:by|before|after|till?|until|from|since|last|past|for|within|between|through|thru|to|of|the|an?|than) $/,
  / (?:and|or|&|except|but|not|other|each|every|next|early|late|half|first|second|third|fourth|\S*\d ?[-–—]) $/,
  / (?:\S*\d ?MONTH|in PLACE time) $/,
);
const DAY_MENTION = pattern(
  / (?:(?:sun|mon|tues|wednes|thurs|fri|satur)day|PLURAL|DATE|in MONTH|on the (?:first|last|\S+(?:st|nd|rd|th))) /,
);
const CLOCK_MENTION = pattern(/ (?:CLOCK|at (?:\d\d?|NUMBER)) /);
const REPEAT_MENTION = pattern(/^ OFTEN /);
// A number at the end of the text may belong to the time, unless the time clearly begins after it.
const LAST_NUMBER = pattern(/ (?:\d\d?|20\d\d) $/);
const CLEAR_START = pattern(/^ (?:every|each|on|in (?:\d\S*|NUMBER|an?|half)|at (?:\d\S*|NUMBER|noon)) /);

/**
 * A line split into a time and a text. doubt is an error that explains why the split is uncertain.
 * @typedef {{at: string, text: string, doubt?: Error}} Split
 */

/**
 * plain normalises a text into the lower-case, space-separated words that the patterns expect.
 * @param {string} text
 */
const plain = (text) =>
  ` ${(text.toLowerCase().match(WORD) ?? []).map((word) => word.replace(/([^.:;!])[.:;!]+$/, '$1')).join(' ')} `
    .replace(/([ap])\.m/g, '$1m')
    .replace(/‸/g, '^');

/**
 * continuation returns how many words from words[i] on continue the preceding time. It returns -1 if the text starts at
 * words[i], even if that word is usually part of a time.
 * @param {string[]} words
 * @param {number} i
 * @param {Context} context
 */
function continuation(words, i, context) {
  const before = ['', ...words.slice(0, i), ''].join(' ');
  const text = `${before}‸${words.slice(i, i + MOST_TIME_WORDS).join(' ')} `;
  if (TEXT.test(text) || (ZONE_WORD.test(text) && !AFTER_ZONE.test(text))) return -1;
  const place = i > 0 && text.match(PLACE_TIME);
  const [match = '', ...groups] =
    text.match(CONTINUATION) ||
    (i > 0 && !HAS_CLOCK.test(before) && text.match(CLOCK_CONTINUATION)) ||
    (place && zoneNamed(place[1], context) ? [place[0]] : []);
  return match.slice(match.indexOf('‸') + 1, match.length - groups.join('').length).match(WORD)?.length ?? 0;
}

/**
 * cutFirst splits a line into its leading time and the text. The time ends at a -- in the first line, or else with the
 * last word that can belong to a time, so a mistyped time never becomes text.
 * @param {string} line
 * @param {Context} context
 * @returns {Split}
 */
function cutFirst(line, context) {
  const separated = line.match(SEPARATOR);
  if (separated) return { at: separated[1].trim(), text: line.slice(separated[0].length) };
  const [first] = line.split('\n');
  const typed = [...first.matchAll(WORD)].slice(0, 2 * MOST_TIME_WORDS);
  const words = plain(first).trim().split(' ');
  let end = 0;
  for (let i = 0; i < typed.length; i++) {
    const n = continuation(words, i, context);
    if (n > 0) i = Math.min(i + n, typed.length) - 1;
    else if (OPENER.test(typed[i][0])) continue;
    const isPart = n > 0 || (n === 0 && PART_OF_TIME.test(words[i]));
    if (isPart || !end) end = typed[i].index + typed[i][0].length;
    if (!isPart) break;
  }
  // In "in 2 hours from now on …", the words "from now on" belong to the reminder's text and not to the time.
  const isFromNowOn = /^ +(on|onwards?|until|till)([\s,.:;!]|$)/i.test(line.slice(end));
  if (isFromNowOn && !plain(line.slice(0, end)).includes(' every '))
    end = line.slice(0, end).replace(/,? +from +now$/i, '').length;
  return { at: line.slice(0, end).trim(), text: line.slice(end).replace(/^,?\s?/, '') };
}

/**
 * isOutOfOrder reports whether a delay's last part probably belongs to the text, as in "in 1h 2 days left" or "in 20
 * minutes a second look".
 * @param {string} delay
 */
function isOutOfOrder(delay) {
  const parts = [...delay.matchAll(DELAY_PART)];
  const ranks = parts.map(([, , unit]) => 'smhdwMy'.indexOf(unit.startsWith('mo') ? 'M' : unit[0]));
  return parts.some(([part], i) => i > 0 && (ranks[i] >= ranks[i - 1] || part[0] === 'a'));
}

/** @param {Split} split */
function mayHoldText({ at, text }) {
  const words = plain(at);
  if (WEAK_END.test(words) && !CLEAR_END.test(`${words}‸${plain(text).slice(1)}`)) return true;
  return (DAY_OR_TEXT.test(words) && !HAS_MONTH.test(words)) || ZONE_OR_TEXT.test(words) || isOutOfOrder(words);
}

/** @param {string} at */
const uncertain = (at) =>
  refusal('ambiguous', `It is not clear whether “${at}” is the whole time. Write it as “tomorrow 9:00 -- your text”.`);

/** @param {string} at */
function startsInText(at) {
  const words = plain(at);
  return (BARE_DELAY.test(words) && !words.includes(' from now ')) || BAD_START.test(words);
}

/**
 * isUncertainAfter reports whether a text may contain part of the time that follows it.
 * @param {string} text
 * @param {string} at
 * @param {Reading} reading
 */
function isUncertainAfter(text, at, { reader, time }) {
  const words = plain(text);
  if ((!reader.hasDay || reader.impliesDay) && DAY_MENTION.test(words)) return true;
  if (!reader.hasClock && CLOCK_MENTION.test(words)) return true;
  if (LAST_NUMBER.test(words) && !CLEAR_START.test(plain(at))) return true;
  return (!time?.repeat && REPEAT_MENTION.test(words)) || ANOTHER_TIME.test(words);
}

/**
 * cutLast splits off the longest valid time at the end of a line. If there is none, it prefers a candidate that has a
 * specific error.
 * @param {string} whole
 * @param {Context} context
 * @returns {Split | undefined}
 */
function cutLast(whole, context) {
  const line = whole.replace(/^\s*(to\s+)?/i, '');
  const quoted = line.match(/^["“]([\s\S]+)["”],?\s+([^"”]+)$/);
  if (quoted && readTime(quoted[2], context).error?.cause !== 'unknown')
    return { at: quoted[2].trim(), text: quoted[1] };
  /** @type {Split | undefined} */
  let doubtful;
  for (const { index } of [...line.matchAll(WORD)].slice(1).slice(-MOST_TIME_WORDS)) {
    const [text, at] = [line.slice(0, index), line.slice(index).trim()];
    const reading = readTime(at, context);
    const { error } = reading;
    if (error?.cause === 'unknown' || startsInText(at)) continue;
    const isWhole = !error || error.cause === 'past' || readingsOf(at, context).length > 0;
    if (isWhole && !isUncertainAfter(text, at, reading)) return { at, text: text.replace(/(\s+[-–—])?[\s,]*$/, '') };
    doubtful ??= { at, text, doubt: error ?? uncertain(at) };
    if (isWhole) break;
  }
  return doubtful;
}

/**
 * splitReminder finds the time before or after the text. If the line has no time, the returned at is one that parseTime
 * rejects.
 * @param {string} line
 * @param {Context} context
 * @returns {Split}
 */
export function splitReminder(line, context) {
  const first = cutFirst(line, context);
  if (!first.text || SEPARATOR.test(line)) return first;
  const { reader, error } = readTime(first.at, context);
  // The leading words may not be the whole time, as in "weekly report on friday".
  const isIncomplete = ADJECTIVE.test(plain(first.at)) || (reader.impliesDay && DAY_MENTION.test(plain(first.text)));
  const doubtful = { ...first, doubt: uncertain(first.at) };
  if (error?.cause !== 'unknown' && !isIncomplete) return mayHoldText(first) ? doubtful : first;
  return cutLast(line, context) ?? (isIncomplete ? doubtful : first);
}
