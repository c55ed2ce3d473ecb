// Detects confusable names. The rules err towards matching, because a false positive only shows an account name
// unnecessarily.

// Each letter in FOREIGN, in upper or lower case, resembles the Latin letter at the same index in LATIN.
const FOREIGN = 'аверкмнорстухѕіјһԁԛԝӏүѵгпьαβεζηικμνορτυχγωϲϳօսոհզցıłøđħi10';
const LATIN = 'abepkmhopctyxsljhdqwlyvrnbabezhlkmnoptyxywcjounhqgllodhllo';

// Only this many letters are compared, because a narrow screen may truncate the rest.
const SEEN = 20;

/**
 * skeleton returns a key that is equal for names that differ only in case, accents, compatibility forms, punctuation or
 * look-alike letters.
 * @param {string} name
 */
export const skeleton = (name) =>
  [
    ...name
      .normalize('NFKD')
      .toLowerCase()
      .replace(/\|/g, 'l')
      .replace(/[^\p{L}\p{N}]/gu, ''),
  ]
    .map((c) => LATIN[FOREIGN.indexOf(c)] ?? c)
    .join('')
    .replaceAll('rn', 'm')
    .replaceAll('vv', 'w')
    .replaceAll('ß', 'ss')
    .slice(0, SEEN);

// Phonetic letters, small capitals, Cherokee, Canadian syllabics, Coptic, Tifinagh and Lisu can spell
// whole Latin names.
const IMITATING =
  /[\u01c0-\u01c3\u0250-\u02af\u13a0-\u167f\u1d00-\u1dbf\u2c80-\u2d7f\ua4d0-\ua4ff\ua720-\ua7ff\uab30-\uabbf\u{1f150}-\u{1f1ff}]/u;

/**
 * isDoubtful reports whether a name may be deceptive in a way that its skeleton doesn't capture: it has no letters,
 * contains an @ or a wide gap, uses imitation letters or mixes scripts within a word. It is also true for a name ending
 * in "bot", which sounds like the bot badge in a screen reader.
 * @param {string} name
 */
export function isDoubtful(name) {
  const plain = name.normalize('NFKD');
  const isMixed = (/** @type {string} */ word) =>
    /\p{sc=Latin}/u.test(word) && /(?!\p{sc=Latin})[\p{L}\p{So}]/u.test(word.replace(/\p{Emoji}/gu, ''));
  return (
    !skeleton(name) ||
    /@|\s[^\p{L}\p{N}]*\s[^\p{L}\p{N}]*\s/u.test(plain) ||
    IMITATING.test(plain) ||
    plain.split(/\s/).some(isMixed) ||
    skeleton(name.slice(-16)).endsWith('bot')
  );
}
