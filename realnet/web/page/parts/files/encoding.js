// Guesses the encoding of non-Unicode text, such as CSV files from Excel. Browsers have all the decoders but don't
// expose their detectors to scripts. Each candidate decodes a sample, and the result with the lowest "surprise" wins.
// Surprise measures, in bits, how unusual each character is in that encoding's languages.

const SAMPLE_BYTES = 1000;
// The score bonus, in bits, for an encoding that suits the browser's language. It decides the guess when a text is too
// short to classify.
const OWN_LANGUAGE_BITS = 10;

/**
 * ENCODINGS lists each encoding's display name, the browser languages that suggest it, and the common characters of
 * each of its languages. A range of two hex bytes means all characters with those lead bytes. rarity is a penalty in
 * bits for an uncommon encoding. Ties go to the earlier row.
 * @type {Record<string, [name: string, languages: string, usual: string, rarity?: number]>}
 */
export const ENCODINGS = {
  'windows-1252': [
    'Western',
    'en|de|fr|es|pt|it|nl|da|sv|nb|fi',
    'äöüßé éèêàçôîâûëï áéíóúñ ãõçáéíóúêô åæøé åäöé àèéìòù áðéíóúýþæö',
  ],
  'windows-1250': [
    'Central European',
    'pl|cs|sk|hu|ro|hr|sl',
    'ąćęłńóśźż áčéěíňřšůýžú áčéíľšťýžúôä áéíóöőúüű ăâîşţ čćđšž',
  ],
  'windows-1254': ['Turkish', 'tr', 'çğıİöşü'],
  'windows-1257': ['Baltic', 'lt|lv|et', 'ąčęėįšųūž āčēģīķļņšūž äõöüš'],
  'windows-1251': ['Cyrillic', 'ru|uk|bg|be|sr|mk', 'оеаинтсрвлкмдпуяі'],
  'koi8-u': ['Cyrillic', '', 'оеаинтсрвлкмдпуяі', 12],
  ibm866: ['Cyrillic', '', 'оеаинтсрвлкмдпуяы', 4],
  'windows-1253': ['Greek', 'el', 'αοιετνηυσρκπμλςάί'],
  'windows-1255': ['Hebrew', 'he', 'יוהלרתאמבשנםדעח'],
  'windows-1256': ['Arabic', 'ar|fa|ur', 'اليمونرتبةعدسفهح'],
  'windows-874': ['Thai', 'th', 'านรอกเงมยลวัี่้ดทสติ'],
  'euc-kr': ['Korean', 'ko', 'b0-c8', 3],
  gbk: ['Simplified Chinese', 'zh(?!-(tw|hk|mo|hant))', 'b0-d7'],
  big5: ['Traditional Chinese', 'zh-(tw|hk|mo|hant)', 'a4-c5'],
  shift_jis: ['Japanese', 'ja', '82-83 88-97'],
  'euc-jp': ['Japanese', '', 'a4-a5 b0-cf', 12],
};

/**
 * @param {string} encoding
 * @param {string} usual one alphabet, or ranges of lead bytes
 * @returns {Map<string, number>} the surprise in bits of each common character
 */
function bitsOfUsual(encoding, usual) {
  const bits = new Map();
  // Skip the lower trail bytes of the EUC and GBK encodings, which encode only the rare characters of later extensions.
  const firstTrail = /euc|gbk/.test(encoding) ? 0xa1 : 0x40;
  for (const part of usual.split(' ')) {
    const [first, last] = part.split('-').map((hex) => parseInt(hex, 16));
    const pairs = [];
    for (let lead = first; lead <= last; lead++)
      for (let trail = firstTrail; trail < 0xff; trail++) pairs.push(lead, trail, 10);
    const characters = new Set(
      last ? new TextDecoder(encoding).decode(Uint8Array.from(pairs)).match(/[^\0-\x7f\ufffd]/g) : part,
    );
    for (const c of characters) bits.set(c, Math.log2(characters.size) + (last ? 0 : 0.5));
  }
  return bits;
}

/**
 * Patterns that rarely occur in real words, each with its penalty in bits.
 * @type {[RegExp, number][]}
 */
const ODDITIES = [
  [/[\ufffd\p{Cc}\p{Co}](?<!\n)/gu, 20],
  [/\p{Ll}\p{Lu}/gu, 8],
  [/[a-z](?=[\u0370-\u0eff])|[\u0370-\u0eff](?=[a-z])/gi, 12], // mixed alphabets
  [/\p{L}[\p{S}\p{No}\p{Po}](?<![\0-\x7f\u3000-\uffef])|[\p{S}\p{No}](?<![\0-\x7f°])\p{L}/gu, 6],
  [/[À-ž](?=[À-ž])/g, 3], // consecutive accented letters
  [/\p{Lu}(?<![A-Z])/gu, 1],
  // A combining mark without a base letter, or a word-final letter inside a word.
  [/(?<![ก-ฮ\p{M}])\p{M}|[ךםןףץς](?=\p{L})/gu, 10],
  [/\n(?=\p{L}\n)[\0-\u0eff]/gu, 4], // a one-letter word
];

/** @param {string} text @param {Map<string, number>} usual */
function surprise(text, usual) {
  const bitsOf = (/** @type {string} */ c) => {
    if (c < '\x80') return 4;
    if (/[€£°§«»„“”’–—…\xa0№ｦ-ﾟ]/.test(c)) return 8;
    if (/[、。，・ー（）：]/.test(c)) return 10;
    return usual.get(c) ?? usual.get(c.toLowerCase()) ?? (/[\u0370-\u0eff]/.test(c) ? 7.5 : c < '\u3000' ? 13 : 19);
  };
  return (
    [...text].reduce((sum, c) => sum + bitsOf(c), 0) +
    ODDITIES.reduce((sum, [pattern, bits]) => sum + bits * (text.match(pattern)?.length ?? 0), 0)
  );
}

/**
 * sampleOf returns the distinct words that contain a non-ASCII byte, one per line.
 * @param {Uint8Array} bytes
 */
function sampleOf(bytes) {
  const words = Array.from(bytes, (byte) => String.fromCharCode(byte))
    .join('')
    .split(/[\0-?]+/); // none of these bytes is part of a multibyte character
  const sample = ['', ...new Set(words.filter((word) => /[\x80-\xff]/.test(word))), ''].join('\n');
  return Uint8Array.from(sample.slice(0, SAMPLE_BYTES), (c) => c.charCodeAt(0));
}

/**
 * guessEncoding returns the key in ENCODINGS of the most likely encoding.
 * @param {Uint8Array} bytes
 * @param {readonly string[]} languages the user's preferred languages
 */
export function guessEncoding(bytes, languages) {
  const sample = sampleOf(bytes);
  const readings = Object.entries(ENCODINGS).map(([encoding, [, tags, usual, rarity = 0]]) => {
    const text = new TextDecoder(encoding).decode(sample);
    const alphabets = usual.includes('-') ? [usual] : usual.split(' ');
    const isOwn = tags && languages.some((tag) => new RegExp(`^(${tags})\\b`, 'i').test(tag));
    const bits = Math.min(...alphabets.map((alphabet) => surprise(text, bitsOfUsual(encoding, alphabet))));
    return { encoding, bits: bits + rarity - (isOwn ? OWN_LANGUAGE_BITS : 0) };
  });
  return readings.sort((a, b) => a.bits - b.bits)[0].encoding;
}
