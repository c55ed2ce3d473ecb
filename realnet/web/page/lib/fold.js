// Normalises names, so that typed text can be matched against users' names.

const SPELLED = /** @type {Record<string, string>} */ ({
  ß: 'ss',
  æ: 'ae',
  œ: 'oe',
  ø: 'o',
  ł: 'l',
  đ: 'd',
  ð: 'd',
  þ: 'th',
  ı: 'i',
  ə: 'e',
  ħ: 'h',
  ŋ: 'ng',
  ς: 'σ',
  '’': "'",
});

/**
 * fold removes differences in case, character width and accents, as accountname.Fold does.
 * @param {string} text
 */
export const fold = (text) =>
  text
    .normalize('NFKD')
    .toLowerCase()
    .replace(/(?![\u0700-\ufdff])\p{Mn}/gu, '')
    .replace(/[^ -~]/g, (c) => SPELLED[c] ?? c);
