// Which names look alike. A mistake in one direction only shows an account's name without need, so the
// rules are generous.

// Each letter of FOREIGN, in one of its cases, looks like the Latin one at its place in LATIN.
const FOREIGN = 'аверкмнорстухѕіјһԁԛԝӏүѵгпьαβεζηικμνορτυχγωϲϳօսոհզցıłøđħi10';
const LATIN = 'abepkmhopctyxsljhdqwlyvrnbabezhlkmnoptyxywcjounhqgllodhllo';

const SEEN = 20; // letters. A narrow screen may cut off the rest

/**
 * skeleton is the same for names that differ only in case, accents, forms, signs, or letters that look alike.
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
 * isDoubtful says that a skeleton cannot tell whom a name resembles: it has no letters, has an @ or a wide gap, or
 * mixes scripts within a word.
 * So is a name that could be heard as a program's mark.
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
