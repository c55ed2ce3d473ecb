// Resolves typed mentions such as @João, @田中さん or ＠aiko to accounts. It mirrors internal/text/markup/typed_names.go, which
// explains the rules.

import { fold } from '../lib/fold.js';
import { BROADCASTS, continuesWord, nameIn, placesOfAts } from './markup.js';

/** @typedef {{name: string, displayName: string}} Called */
/** @typedef {{start: number, typed: string, account: string, fits: Called[]}} TypedName */

const MAX_TYPED = 160;
const MAX_WORDS = 8; // in one name of a list
const OTHER_SCRIPT = 1;
const UNSPACED_SCRIPTS = [
  /[\u3040-\u309f]/,
  /[\u30a0-\u30ff\uff66-\uff9f]/,
  /[\u3005-\u3007\u3400-\u9fff\uf900-\ufaff\u{20000}-\u{3ffff}]/u,
  /[\u1100-\u11ff\uac00-\ud7ff]/,
  /[\u0e00-\u109f\u1780-\u17ff]/,
];

/** @param {string} c */
const scriptOf = (c) => (continuesWord(c) ? 0 : OTHER_SCRIPT + 1 + UNSPACED_SCRIPTS.findIndex((s) => s.test(c)));

/**
 * endsName reports whether a mentioned name can end where the following text (after) begins. A name can't end in the
 * middle of a word, unless the script changes there.
 * @param {string} name
 * @param {string} after
 */
export function endsName(name, after) {
  const last = scriptOf([...name].findLast((c) => !/\p{M}/u.test(c)) ?? '');
  const next = after.match(/^[._-]*([\p{L}\p{M}\p{N}])/u)?.[1];
  if (!next || /^(?:さん|さま|くん|ちゃん|様|先生|님|씨)/.test(after)) return true;
  return /\p{N}/u.test(next) ? last > OTHER_SCRIPT : !/\p{M}/u.test(next) && last !== scriptOf(next);
}

/** @param {Called} p */
const wholeNamesOf = (p) => [p.name, p.displayName, fold(p.displayName).replaceAll(' ', '')].map(fold);

/**
 * directoryOf returns a lookup function that finds users by their whole name or by one word of their display name.
 * @param {Called[]} people
 */
export function directoryOf(people) {
  /** @type {Map<string, Called[]>} */
  const index = new Map();
  for (const p of people) {
    const words = fold(p.displayName)
      .split(/[ ,()・·]/)
      .filter((word) => /\p{L}/u.test(word));
    for (const key of new Set([...wholeNamesOf(p), ...words])) if (key) index.set(key, [...(index.get(key) ?? []), p]);
  }
  return (/** @type {string} */ name) => index.get(fold(name)) ?? [];
}

/**
 * accountsInList resolves a typed or pasted list of people, such as "@bo @cy", "Bo Ek, Cy" or "Bo Ek <bo@example.com>".
 * A last name alone needs a separator other than a space, so that "Bo Fox" isn't taken for Bo Ek and Di Fox. unknown
 * lists the entries that match no one, or several people.
 * @param {string} text
 * @param {Called[]} people
 */
export function accountsInList(text, people) {
  const called = directoryOf(people);
  /** @param {string} name @param {boolean} isWholeEntry */
  function accountOf(name, isWholeEntry) {
    const [key, all] = [fold(name), called(name)];
    const fits = isWholeEntry ? all : all.filter((p) => `${fold(p.displayName)} `.startsWith(`${key} `));
    return (all.find((p) => fold(p.name) === key) ?? (fits.length === 1 ? fits[0] : undefined))?.name;
  }
  /** @param {string[]} words @returns {string[]} the accounts, or none unless every word is part of a name */
  function read(words) {
    const found = [];
    for (let start = 0, end; start < words.length; start = end) {
      let account;
      for (end = Math.min(start + MAX_WORDS, words.length); end > start; end--) {
        account = accountOf(words.slice(start, end).join(' '), end - start === words.length);
        if (account) break;
      }
      if (!account) return [];
      found.push(account);
    }
    return found;
  }
  const entries = text
    .replace(/"([^"\n]*)"/g, (_, name) => name.split(/, */).reverse().join(' ')) // mail programs write "Ek, Bo"
    .split(/[,;、，\n\t]|\s(?:and|[&+])\s|\s(?=@)/)
    .map((part) =>
      part
        .trim()
        .replace(/(?!^)<[^<>]*>|"|^(?:[-*•]\s+)?@?/g, '')
        .trim(),
    )
    .filter(Boolean)
    .map((entry) => ({ entry, accounts: read(entry.split(/\s+/)) }));
  return {
    accounts: [...new Set(entries.flatMap(({ accounts }) => accounts))],
    unknown: entries.flatMap(({ entry, accounts }) => (accounts.length > 0 ? [] : entry)),
  };
}

/** @param {string} rest @param {ReturnType<typeof directoryOf>} called */
function longestName(rest, called) {
  let [longest, name] = ['', ''];
  for (const c of [...rest.split(/[@\n]/, 1)[0]].slice(0, MAX_TYPED)) {
    name += c;
    if (called(name).length > 0 && (scriptOf(c) > OTHER_SCRIPT || endsName(name, rest.slice(name.length))))
      longest = name;
  }
  return longest;
}

/**
 * @param {string} rest the text after an @
 * @param {ReturnType<typeof directoryOf>} called
 * @param {string[]} userGroups
 */
function readName(rest, called, userGroups) {
  /** @param {string} name @returns {Called | undefined} */
  const accountOf = (name) =>
    userGroups.includes(fold(name))
      ? { name: fold(name), displayName: 'user group' }
      : called(name).find((p) => fold(p.name) === fold(name));
  const [run = ''] = rest.match(/^[\w.-]+/) ?? [];
  const word = continuesWord(rest.charAt(run.length)) ? '' : accountOf(run) ? run : nameIn(run);
  const [account, typed] = [accountOf(word), longestName(rest, called)];
  if (BROADCASTS.includes(fold(word)) || (!typed && !account && /[a-z]/i.test(word)))
    return { typed: word, account: word, fits: [] };
  const isUserGroup = userGroups.includes(fold(word));
  const mayMeanPerson = isUserGroup && typed === word && word !== account?.name;
  if (account && typed.length <= word.length && !mayMeanPerson) return { typed: word, account: word, fits: [account] };
  if (!typed)
    return { typed: rest.match(/^\p{L}(?:[._-]*[\p{L}\p{M}\p{N}]){0,31}/u)?.[0] ?? '', account: '', fits: [] };
  const isRival =
    account &&
    (word === account.name ||
      / \p{Ll}[^ ]*$|[,:!?]/u.test(typed) ||
      (isUserGroup && (typed === word || called(typed).length > 1)));
  const fits = [...new Set([...called(typed), ...(isRival ? [account] : [])])];
  const mayBeCode = typed === word && !wholeNamesOf(fits[0]).includes(fold(typed));
  const isCertain = fits.length === 1 && !mayBeCode && endsName(typed, rest.slice(typed.length));
  return { typed, account: isCertain ? fits[0].name : '', fits };
}

/**
 * typedNames returns everything in a text that looks like a mention.
 * @param {string} text
 * @param {Called[]} people
 * @param {string} earlier the text before an edit. Names that it already had with a full-width ＠ are left alone
 * @param {string[]} userGroups the names of the user groups, in lower case
 * @returns {TypedName[]}
 */
export function typedNames(text, people, earlier = '', userGroups = []) {
  const narrow = text.replaceAll('＠', '@');
  const places = placesOfAts(narrow);
  const called = directoryOf(places.length > 0 ? people : []);
  return places.flatMap((start) => {
    const name = readName(narrow.slice(start + 1), called, userGroups);
    const typed = text[start] + name.typed;
    return !name.typed || (typed[0] === '＠' && earlier.includes(typed)) ? [] : { ...name, start, typed };
  });
}

/**
 * withAccount replaces a typed name with the account name that it resolved to, if any.
 * @param {string} text
 * @param {TypedName} name
 */
export function withAccount(text, { start, typed, account }) {
  if (!account || typed === `@${account}`) return text;
  const after = text.slice(start + typed.length);
  const runsOn = continuesWord(after.replace(/^[._-]+/, '')) || /^[@＠]/.test(after);
  return `${text.slice(0, start)}@${account}${runsOn ? ' ' : ''}${after}`;
}
