// The account's keywords: their form, and the line that names them below a message. The servers treat a message that
// contains a keyword as a mention, but don't say which keyword it was.

import { RIGHT_TO_LEFT, field, form, isolated } from '../../lib/dom.js';
import { fold } from '../../lib/fold.js';
import { count } from '../../lib/numbers.js';
import { emit } from '../../lib/state.js';
import { copyOf } from '../../chat/attachments.js';
import { keywordHits } from '../../chat/mentions.js';
import { oneLine } from '../../chat/people.js';
import { shownSpans } from '../../chat/text.js';
import { changeSettings, onSettings, settings } from './account.js';

// The limits of chat.CheckKeywords.
const MAX_KEYWORDS = 20;
const MAX_LENGTH = 40;

/**
 * keywordsIn splits a typed list at its commas, and removes empty and repeated keywords. The commas are those of
 * chat.IsKeywordComma.
 * @param {string} text
 */
function keywordsIn(text) {
  const words = text
    .split(/[,，、､\u060c]/)
    .map(oneLine)
    .filter(Boolean);
  return words.filter((word, i) => words.findIndex((other) => other.toLowerCase() === word.toLowerCase()) === i);
}

/** @param {string[]} words */
function problemWith(words) {
  if (words.length > MAX_KEYWORDS) return `You can have up to ${MAX_KEYWORDS} keywords. This list has ${words.length}.`;
  const isLong = words.some((word) => [...word].length > MAX_LENGTH);
  return isLong && `A keyword can have up to ${MAX_LENGTH} characters. Separate keywords with commas.`;
}

/** @param {string} keywords the saved keywords, separated by commas */
export const describeKeywords = (keywords) => keywords && `${count(keywords.split(',').length, 'keyword')} saved.`;

/** @param {string} keywords */
export function renderKeywords(keywords) {
  const list = field(
    'Notify me about these words in my rooms',
    'keywords',
    { id: 'notify-words', value: keywords.replaceAll(',', ', '), required: false, placeholder: 'outage, on call' },
    `Separate up to ${MAX_KEYWORDS} keywords with commas. They count as mentions of you.`,
  );
  const node = form(
    list,
    'Save keywords',
    async (values) => {
      const words = keywordsIn(values.keywords);
      const problem = problemWith(words);
      if (problem) throw Object.assign(new Error(problem), { field: 'keywords' });
      await changeSettings('keywords', { keywords: words.join() });
      node.classList.remove('unsaved');
    },
    '',
  );
  /** @type {HTMLElement} */ (node.lastChild).id = 'notify-save-words'; // keeps the focus when the form is re-rendered
  return node;
}

/**
 * tokensOf returns a text's words and other characters, with a space around each. Scripts from Thai onwards in Unicode
 * mostly have no spaces, so each of their letters counts as a word.
 * @param {string} text
 */
const tokensOf = (text) =>
  ` ${fold(text.replace(/[‘ʼʻ´′]/g, "'"))
    .replace(/[\p{Cf}\u0640]/gu, '')
    .replace(/[‐‒–−]/g, '-')
    .match(/(?:(?=[\0-\u0dff\u10a0-\u10ff])[\p{L}\p{M}\p{N}])+|\S/gu)
    ?.join(' ')} `;

keywordHits.describe = (m) => {
  const { keywords } = settings();
  if (!keywords || m.mention !== 'MENTION_YES') return '';
  const text = tokensOf(
    shownSpans(copyOf(m))
      .map((span) => (span.kind === 'link' ? ' ' : span.text))
      .join(''),
  );
  const found = keywordsIn(keywords).filter((word) => text.includes(tokensOf(word)));
  const names = found.map((word) => (RIGHT_TO_LEFT.test(word) ? isolated(word) : word)).join(', ');
  return names && `Your ${found.length > 1 ? 'keywords' : 'keyword'}: ${names}`;
};

let shownKeywords = '';
onSettings(() => {
  if (settings().keywords === shownKeywords) return;
  shownKeywords = settings().keywords;
  emit('chosen');
});
