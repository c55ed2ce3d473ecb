// Finds the emoji that are displayed without text: at the start of a status, or as a whole message.

const PICTURE = /(?:\p{EPres}|\p{ExtPict}(?=\ufe0f|\p{EMod}))/u.source;
const MODIFIERS = /(?:\p{EMod}|\ufe0f|[\u{e0020}-\u{e007f}]|\u200d\p{ExtPict})*/u.source;
const NAME = /:[\p{L}\p{M}\p{N}_+'-]+:(?::skin-tone-[2-6]:)?/u.source;
const LEADING = new RegExp(`^(?:\\p{RI}{2}|[#*0-9]\\ufe0f?\\u20e3|${PICTURE}${MODIFIERS}|${NAME})`, 'u');

const MAX_LARGE = 3;

/** leadingEmoji returns the emoji or :name: that a text starts with, if any. @param {string} text */
export const leadingEmoji = (text) => LEADING.exec(text)?.[0] ?? '';

/** isOnlyEmoji reports whether a text consists of a few emoji. @param {string} text */
export function isOnlyEmoji(text) {
  let rest = text.trim();
  for (let n = 0; n < MAX_LARGE; n++) rest = rest.slice(leadingEmoji(rest).length).trimStart();
  return rest === '';
}
