// The form for the account's keywords. The servers treat a message that contains one as a mention.

import { field, form } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { oneLine } from '../../chat/people.js';
import { changeSettings } from './account.js';

// The limits of chat.CheckKeywords.
const MAX_KEYWORDS = 20;
const MAX_LENGTH = 40;

/**
 * keywordsIn splits a typed list at its commas, and removes empty and repeated keywords.
 * @param {string} text
 */
function keywordsIn(text) {
  const words = text
    .split(/[,，、]/)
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
    },
    '',
  );
  /** @type {HTMLElement} */ (node.lastChild).id = 'notify-save-words'; // keeps the focus when the form is re-rendered
  return node;
}
