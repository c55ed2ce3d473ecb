// The picker's emoji data: categories, skin tones and search.
//
// The server's table contains only names. The order comes from the browser's "emoji" collation, which is Unicode's
// order and keeps each category contiguous.

import { sleep } from '../../lib/state.js';
import { recentEmoji } from '../../chat/activity.js';
import { byName, loadEmoji } from '../../chat/emoji.js';
import { teamEmojiNames } from './team.js';

/**
 * An emoji with its names, shortest first.
 * @typedef {{emoji: string, names: string[]}} Entry
 */
/** @typedef {{title: string, sign: string, entries: Entry[]}} Category */

// Each category's title, first emoji and tab icon.
const CATEGORIES = [
  ['Smileys', '😀', '😀'],
  ['People', '👋', '👋'],
  ['Animals and nature', '🐵', '🌿'],
  ['Food and drink', '🍇', '🍔'],
  ['Travel and places', '🌍', '✈️'],
  ['Activities', '🎃', '⚽'],
  ['Objects', '👓', '💡'],
  ['Symbols', '🏧', '🔣'],
  ['Flags', '🏁', '🏁'],
];
// PARTS matches the components of other emoji: skin tones, regional indicators and hair.
const PARTS = /^[\p{Emoji_Modifier}\p{Regional_Indicator}\u{1f9b0}-\u{1f9b3}]\ufe0f?$/u;
const PERSON = /\p{Emoji_Modifier_Base}/gu;
const WITHOUT_TONES = /^[👪👯🤼]/u;
const PICTURE = /^[^\s\p{L}]*[\p{Extended_Pictographic}\p{Regional_Indicator}][^\s\p{L}]*$/u;

/** @type {Category[]} */
let categories = [];

/**
 * The search keywords, keyed by emoji without modifiers.
 * @type {Map<string, string[]>}
 */
let keywords = new Map();

// loadKeywords never rejects. On failure, search uses only names, and the next load retries.
async function loadKeywords() {
  const text = await fetch('/emoji-keywords.txt')
    .then((answer) => (answer.ok ? answer.text() : ''))
    .catch(() => '');
  if (text)
    keywords = new Map(
      text
        .split(/\r?\n/)
        .map((line) => line.split(' '))
        .map(([emoji, ...words]) => [emoji, words]),
    );
  else loading = null;
}

/** @type {Promise<void> | null} */
let loading = null;

/**
 * The category for the team's custom emoji, if it has any. Each entry's emoji is :name:.
 * @type {Category[]}
 */
let ofTeam = [];

// loadCategories returns the standard and custom categories. It throws if the emoji table can't be fetched.
export async function loadCategories() {
  const [standard, names] = await Promise.all([loadStandard(), Promise.race([teamEmojiNames(), sleep(3000)])]);
  const entries = (names ?? []).map((name) => ({ emoji: `:${name}:`, names: [name] }));
  ofTeam = entries.length > 0 ? [{ title: 'Custom', sign: '⭐', entries }] : [];
  return [...standard, ...ofTeam];
}

async function loadStandard() {
  await Promise.all([loadEmoji(), (loading ??= Promise.race([loadKeywords(), sleep(3000)]))]);
  if (categories.length > 0) return categories;
  const entries = [...allEmoji()]
    .filter(([emoji]) => !PARTS.test(emoji))
    .map(([emoji, names]) => ({ emoji, names: names.sort((a, b) => a.length - b.length) }));
  if (entries.length === 0) throw new Error('Emoji cannot be loaded while you are offline.');
  const collator = new Intl.Collator('en-u-co-emoji');
  entries.sort((a, b) => collator.compare(a.emoji, b.emoji));
  if (collator.resolvedOptions().collation !== 'emoji')
    return (categories = [{ title: 'All emoji', sign: '😀', entries }]);
  categories = CATEGORIES.map(([title, , sign]) => ({ title, sign, entries: [] }));
  // Emoji that are newer than the browser sort before or after all others, so they are put under Symbols.
  for (const entry of entries) {
    const i = CATEGORIES.findLastIndex(([, first]) => collator.compare(first, entry.emoji) <= 0);
    const isStray = i < 0 || (i === CATEGORIES.length - 1 && !/^[\p{Regional_Indicator}🏁🚩🎌🏴🏳]/u.test(entry.emoji));
    categories.at(isStray ? -2 : i)?.entries.push(entry);
  }
  return categories;
}

/**
 * withTone applies a skin tone to an emoji that shows exactly one person, and returns any other unchanged.
 * @param {string} emoji
 * @param {number} tone 0, or 2 to 6 as in :skin-tone-2:
 */
export function withTone(emoji, tone) {
  const [first] = emoji;
  if (!tone || emoji.match(PERSON)?.join() !== first || WITHOUT_TONES.test(emoji)) return emoji;
  return first + String.fromCodePoint(0x1f3f9 + tone) + emoji.slice(first.length).replace(/^\ufe0f/, '');
}

/** @param {string} emoji */
const bare = (emoji) => emoji.replace(/\ufe0f|\p{Emoji_Modifier}/gu, '');

/**
 * entryOf returns the entry for an emoji, even one that has a skin tone or isn't in the table.
 * @param {string} emoji
 * @returns {Entry}
 */
export function entryOf(emoji) {
  if (emoji[0] === ':') return { emoji, names: [emoji.slice(1, -1)] };
  const key = bare(emoji);
  return {
    emoji,
    names:
      categories.flatMap((c) => c.entries).find((e) => e.emoji[0] === key[0] && bare(e.emoji) === key)?.names ?? [],
  };
}

/**
 * search returns the emoji whose names and keywords match all typed words, best first. A typed emoji matches itself.
 * @param {string} typed
 * @param {number} tone
 */
export function search(typed, tone) {
  if (PICTURE.test(typed)) return [entryOf(typed)];
  const words = typed
    .normalize('NFKC')
    .toLowerCase()
    .split(/[\s:_]+/)
    .filter(Boolean);
  const whole = words.join('_');
  const usual = recentEmoji().map(bare);

  /**
   * rank scores a match, where lower is better. Whole-word matches come before partial ones. Among those, recent emoji
   * come first, followed by Unicode's order, which starts with faces.
   * @param {Entry} entry
   */
  function rank({ emoji, names }) {
    const known = [...names.flatMap((name) => name.split(/[_-]/)), ...(keywords.get(bare(emoji)) ?? [])];
    if (names.includes(whole)) return 0;
    if (whole.length > 2 && words.every((word) => known.includes(word))) return usual.includes(bare(emoji)) ? 1 : 2;
    if (words.every((word) => names.some((name) => name.includes(word)))) {
      return Math.min(
        ...names.map((name) => name.length + (name.startsWith(whole) ? 2 : name.includes(`_${whole}`) ? 100 : 300)),
      );
    }
    return words.every((word) => known.some((other) => other.startsWith(word))) ? 200 : Infinity;
  }

  return [...ofTeam, ...categories]
    .flatMap((c) => c.entries)
    .map((entry) => ({ ...entry, rank: teamFirst(entry, rank(entry)) }))
    .filter((entry) => entry.rank < Infinity)
    .sort((a, b) => a.rank - b.rank)
    .map((entry) => ({ ...entry, emoji: withTone(entry.emoji, tone) }));
}

/**
 * teamFirst ranks a custom emoji just after an exact match, unless it only matches in the middle of a word.
 * @param {Entry} entry @param {number} rank
 */
const teamFirst = ({ emoji }, rank) => (emoji[0] === ':' && rank < 300 ? rank / 300 : rank);

// allEmoji returns the names of each emoji. It is empty until the table has loaded.
function allEmoji() {
  /** @type {Map<string, string[]>} */
  const all = new Map();
  for (const [name, emoji] of byName) all.set(emoji, [...(all.get(emoji) ?? []), name]);
  return all;
}
