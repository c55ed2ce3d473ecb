// The vocabulary of typed times, and the rules that rewrite everyday phrases into the few canonical forms that times.js
// parses. internal/text/when has the same patterns, and its tests compare the two parsers.

export const WEEKDAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
export const MONTHS = 'January February March April May June July August September October November December'.split(
  ' ',
);

/** @type {Record<string, number>} */
const NUMBER_WORDS = Object.fromEntries([
  ...'one two three four five six seven eight nine ten eleven twelve'.split(' ').map((word, i) => [word, i + 1]),
  ...Object.entries({
    fifteen: 15,
    twenty: 20,
    thirty: 30,
    forty: 40,
    'forty-five': 45,
    fifty: 50,
    sixty: 60,
    ninety: 90,
  }),
]);

/**
 * named returns the index of the name that starts with word, or -1. It requires three letters, which are enough to
 * distinguish all weekdays and months.
 * @param {string[]} names
 * @param {string} word
 */
export const named = (names, word) =>
  names.findIndex((name) => word.length >= 3 && name.toLowerCase().startsWith(word));

/**
 * abbreviations returns a pattern for all the prefixes that named accepts.
 * @param {string[]} names
 */
const abbreviations = (names) =>
  new RegExp(
    names.flatMap((name) => [...name.slice(2)].map((_, i) => name.toLowerCase().slice(0, name.length - i))).join('|'),
  );

/**
 * Named subpatterns, which other patterns reference in capital letters.
 * @type {Record<string, RegExp>}
 */
export const TERMS = {
  WEEKDAY: abbreviations(WEEKDAYS),
  MONTH: abbreviations(MONTHS),
  PLURAL: /(?:sun|mon|tues|wednes|thurs|fri|satur|week)days|weekends/,
  NEAR: /today|tonight|tom+or+ow|tmrw?|yesterday/,
  DAY: /NEAR|PLURAL|WEEKDAY|weds|weekday|weekend/,
  NTH: /\d\d?(?:st|nd|rd|th)/,
  DATE: /(?:NTH|\d\d?) (?:of )?MONTH|MONTH (?:the )?(?:NTH|\d\d?)|\d{4}-\d\d-\d\d|\d+\/\d+(?:\/\d+)?/,
  CLOCK: /\d\d?:\d\d(?::\d\d)?(?: ?[ap]m)?|\d\d?(?:\.?\d\d)? ?[ap]m|noon|midday|midnight|\d\d? o['’]?clock/,
  PART: /morning|afternoon|evening|night/,
  NUMBER:
    /forty-five|one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve|fifteen|twenty|thirty|forty|fifty|sixty|ninety/,
  AMOUNT: /\d[\d.]* ?|NUMBER |an? /,
  HOURS: /hours?|hrs?|h/,
  LONG: /days?|weeks?|months?|years?/,
  UNIT: /LONG|HOURS|minutes?|mins?|seconds?|secs?|[smdw]/,
  OFTEN: /daily|everyday|weekly|biweekly|fortnightly|monthly|quarterly|yearly|annually/,
  REPEAT: /every|each|OFTEN|PLURAL|DAY-DAY/,
  RANGE: /to|through|thru|till|until|or|&|[-–—]/,
  REGION: /africa|america|asia|atlantic|australia|europe|indian|pacific/,
  OFFSET: /(?:utc|gmt) ?[+-]\d\d?(?::?\d\d)?|[+-]\d\d:?\d\d/,
  PERIOD: /years?|quarter|fortnight|weekends?/,
  VERB: /ask|book|buy|call|check|email|feed|join|leave|meet|pay|pick|ping|post|remind|send|start|stretch|submit|take|tell|water/,
  CLAUSE: /to|about|the|please|i|we|VERB|\S+ (?:the|my|our|your)/,
  PLACE: /(?:(?:new|los|hong|sao|buenos|mexico) )?[a-z]+/,
  ZONE: /utc|gmt|[ecmp][sd]?t|eastern|central|mountain|pacific|[bijk]st|[ce]es?t|msk|sgt|hkt|(?:ae|nz)[sd]t/,
};

/** @param {string} source @returns {string} */
export const expand = (source) => source.replace(/[A-Z]{3,}/g, (name) => `(?:${expand(TERMS[name].source)})`);

/**
 * pattern combines sources into one alternation and expands the TERMS in them.
 * @param {RegExp[]} sources
 */
export const pattern = (...sources) =>
  new RegExp(expand(sources.map(({ source }) => source).join('|')), sources[0].flags);

/** @param {RegExp} from @param {string} to */
const rule = (from, to) => ({ from: new RegExp(expand(from.source), 'g'), to });

/** @param {{from: RegExp, to: string}[]} rules @param {string} text */
const applyRules = (rules, text) => rules.reduce((result, { from, to }) => result.replace(from, to), text);

// SPELLINGS are the rewrite rules that run before number words are replaced with digits.
const SPELLINGS = [
  rule(/^ (\d{4}-\d\d-\d\d)t ?/, ' $1 '),
  rule(/([ap])\.m\b\.?/, '$1m'),
  rule(/\b(WEEKDAY|MONTH)\. /, '$1 '),
  rule(/ (?:tom+or+ow|tmrw?) /, ' tomorrow '),
  rule(/([ -])weds\b/, '$1wed'),
  rule(/ midday /, ' noon '),
  rule(/ the first(?: day)? /, ' the 1st '),
  rule(/ each /, ' every '),
  rule(/ (?:week |work ?|working |business )day(s?) /, ' weekday$1 '),
  rule(/ in (?:about|around) /, ' in '),
  rule(/ (?:@ ?|(?:at )?around |at about )(\d|NUMBER|noon)/, ' at $1'),
  rule(/ (NUMBER) (fifteen|thirty|forty-five) /, ' $1:$2 '),
];

// PHRASES are the rewrite rules that run after number words are replaced. Their input has a space at each end.
const PHRASES = [
  rule(/ (?:at )?(\d\d?) o['’]? ?clock /, ' at $1 '),
  rule(/ (\d\d?)\.?(\d\d) ?([ap]m) /, ' $1:$2$3 '),

  rule(/ in (\d+)h(\d\d) /, ' in $1h $2m '),
  rule(/ half an hour /, ' 30m '),
  rule(/ an hour and a half /, ' 1h 30m '),
  rule(/ (\d+)(?:\.5 ?HOURS| and a half HOURS| HOURS and a half) /, ' $1h 30m '),
  rule(/ (\d+)\.25 ?HOURS /, ' $1h 15m '),
  rule(/ (\d+)\.75 ?HOURS /, ' $1h 45m '),
  rule(/([\d ]UNIT) (?:from now|later) /, '$1 '),

  rule(/ [&+] /, ' and '),
  rule(/(WEEKDAY)[&/]/, '$1 and '),
  rule(/ (?:from )?(PLURAL|WEEKDAY)(?: ?[-–—] ?| (?:to|through|thru) )(PLURAL|WEEKDAY)\b/, ' $1-$2'),

  rule(/ (?:tonight (?:at )?midnight|midnight tonight) /, ' midnight '),
  rule(/ tonight /, ' this night '),
  rule(/(^| DAY) (\d\d?) (in the PART|at night|this PART) /, '$1 at $2 $3 '),
  rule(/ (\S+day) (PART)s /, ' $1s $2 '),
  rule(/ (DAY|DATE) (PART) /, ' $1 in the $2 '),
  rule(/ this (PART) /, ' today in the $1 '),
  rule(/ every (PART) /, ' every day in the $1 '),
  rule(/ at night /, ' in the night '),

  rule(/ (?:daily|everyday) /, ' every day '),
  rule(/ (week|month|year)ly /, ' every $1 '),
  rule(/ annually /, ' every year '),
  rule(/ (?:fortnightly|every fortnight) /, ' every 2 weeks '),
  rule(/ (?:quarterly|every quarter) /, ' every 3 months '),
  rule(/ every other (LONG) /, ' every 2 $1 '),
  rule(/ every other (WEEKDAY|weekend)\b/, ' every 2 weeks $1'),
  rule(/ (?:but not|but|excluding|except for) /, ' except '),
  rule(/ (?:(?:starting|beginning)(?: from)?|from) /, ' starting '),
];

const WORD_ORDERS = [
  rule(/^(.*[a-z].*) (every (?:\d+ )?(?:week|month|year)s?)( starting .*|$)/, '$2 $1$3'),
  rule(/^(PLURAL)/, 'every $1'),
  rule(/([a-z]day|weekend)s\b/, '$1'),
  rule(/^every (NTH)$/, 'every month $1'),
  rule(/^every (DATE)$/, 'every year $1'),
  rule(/(months?) last day/, '$1 31'),
  rule(/^((?:this|next) week) (WEEKDAY)$/, '$2 $1'),
];

const NUMBER_WORD = pattern(/\bNUMBER\b/g);
const NUMERIC_DATE = / (?:(on|every) (\d\d?)\/(\d\d?)|(\d\d?)[/.-](\d\d?)[/.-](\d{4})) /g;

/**
 * spellDate rewrites a numeric date such as 25/12/2027 with its month's name, if the order of day and month is
 * unambiguous.
 * @param {(string | undefined)[]} parts a match of NUMERIC_DATE
 */
function spellDate(...[date = '', lead = '', a, b, c, d, year = '']) {
  const [month, day] = [Number(a ?? c), Number(b ?? d)].sort((x, y) => x - y);
  if (month < 1 || month > 12 || (day <= 12 && day !== month)) return date;
  return ` ${lead} ${day} ${MONTHS[month - 1].toLowerCase()} ${year} `;
}

/**
 * normalize applies the rewrite rules. The result is in lower case, with a space at each end.
 * @param {string} text
 */
export const normalize = (text) =>
  applyRules(
    PHRASES,
    applyRules(SPELLINGS, ` ${text.toLowerCase()} `)
      .replace(NUMBER_WORD, (word) => `${NUMBER_WORDS[word]}`)
      .replace(NUMERIC_DATE, spellDate),
  );

/**
 * reorder drops filler words and puts the rest in canonical order. Its input has no time of day.
 * @param {string} text
 */
export const reorder = (text) =>
  applyRules(
    WORD_ORDERS,
    text
      .split(' ')
      .filter((word) => !/^(|at|on|the|of|and)$/.test(word))
      .join(' '),
  );

// ZONE_WORDS lists each time zone with its aliases. An alias that is valid only in summer or winter includes its offset
// in hours. CST and IST are omitted because each is used on several continents.
export const ZONE_WORDS = [
  'UTC utc gmt',
  'America/New_York et eastern est=-5 edt=-4',
  'America/Chicago ct central cdt=-5',
  'America/Denver mt mountain mst=-7 mdt=-6',
  'America/Los_Angeles pt pacific pst=-8 pdt=-7',
  'Europe/London uk bst=1',
  'Europe/Berlin german cet=1 cest=2',
  'Europe/Athens eet=2 eest=3',
  'Europe/Moscow msk',
  'Asia/Kolkata india',
  'Asia/Singapore sgt',
  'Asia/Hong_Kong hkt',
  'Asia/Shanghai china',
  'Asia/Seoul kst',
  'Asia/Tokyo japan jst',
  'Australia/Sydney aest=10 aedt=11',
  'Pacific/Auckland nzst=12 nzdt=13',
].map((line) => line.split(' '));
