// The names of custom emoji. These functions follow internal/emojiname, and TestPageAgrees there compares the two.

/** typedEmojiName is what somebody means by a word such as :Party:. @param {string} word */
export const typedEmojiName = (word) =>
  word
    .replace(/^:+|:+$/g, '')
    .toLowerCase()
    .normalize();

/** emojiNameOfFile makes party_parrot_v2 of "Party Parrot.v2.GIF". @param {string} file */
export function emojiNameOfFile(file) {
  const typed = typedEmojiName(file);
  const stem = typed.replace(/(\.(a?png|gif|jpe?g|webp))+$|\.[^.]*$/, '');
  return (stem.match(/[\p{Ll}\p{Lm}\p{Lo}\p{M}\p{N}_+'-]+/gu) ?? []).join('_');
}
