// Normalises custom emoji names. These functions mirror internal/text/emojiname, where TestPageAgrees compares the two.

/**
 * typedEmojiName returns the canonical name for a typed word such as :Party:.
 * @param {string} word
 */
export const typedEmojiName = (word) =>
  word
    .replace(/^:+|:+$/g, '')
    .toLowerCase()
    .normalize();

/**
 * emojiNameOfFile derives an emoji name from a file name, such as party_parrot_v2 from "Party Parrot.v2.GIF".
 * @param {string} file
 */
export function emojiNameOfFile(file) {
  const typed = typedEmojiName(file);
  const stem = typed.replace(/(\.(a?png|gif|jpe?g|webp))+$|\.[^.]*$/, '');
  return (stem.match(/[\p{Ll}\p{Lm}\p{Lo}\p{M}\p{N}_+'-]+/gu) ?? []).join('_');
}
