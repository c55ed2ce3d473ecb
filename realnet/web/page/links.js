// Where a link in a text ends: where a reader thinks that it does.

/** @type {Record<string, string | undefined>} */
const CLOSERS = { '(': ')', '[': ']', '{': '}' };

// A link ends at any invisible character, so it leads where it says. Beyond ASCII, all punctuation and symbols end it.
const ENDS = /[\s<>"`\p{C}]|(?!\p{ASCII})[\p{P}\p{S}]/u;
// Titles have these marks within words: /wiki/Bose–Einstein.
const WITHIN_WORD = /^[\p{L}\p{N}][–’·・][\p{L}\p{N}]$/u;
// In these scripts, the sentence goes on without a space.
const UNSPACED = /[\p{scx=Han}\p{scx=Hira}\p{scx=Kana}\p{sc=Hang}\p{sc=Thai}\p{sc=Laoo}\p{sc=Khmr}\p{sc=Mymr}\p{sc=Tibt}\uff00-\uffef]/u;
// They belong to the link where they begin a part of it: /wiki/東京, ?q=東京. No word begins with を.
const BEGINS_PART = /(?:[/=#_+:-]|_\(|\/www\.)[^を]$/u;
const NOT_IN_HOST = /[,;!'*|(]/;
const MAX_OPEN = 3; // brackets. Else each link of https://a/(https://a/(… would be read to the text's end
const TRAILING = ".,;:!?'*|~";

/**
 * linkAt gives the link that begins at start with http:// or https://. It is empty if that is no address.
 * @param {string} text @param {number} start
 */
export function linkAt(text, start) {
  /** @type {number[]} where the brackets stand that are still open */
  const open = [];
  let end = text.indexOf('//', start) + 2;
  let inHost = true;
  let unspaced = false;
  for (const c of text.slice(end)) {
    if (ENDS.test(c) && !WITHIN_WORD.test(text.slice(end - 1, end + 2))) break;
    if (inHost && '/?#'.includes(c)) {
      if (!isAddress(text.slice(start, end))) break;
      inHost = false;
    }
    if ((inHost && NOT_IN_HOST.test(c)) || /^[,;|]https?:/i.test(text.slice(end, end + 7))) break;
    if (!unspaced && /\p{L}|\p{N}/u.test(c) && UNSPACED.test(c)) {
      if (!BEGINS_PART.test(text.slice(Math.max(start, end - 5), end) + c)) break;
      unspaced = true;
    }
    if (CLOSERS[c] && open.push(end) > MAX_OPEN) break;
    if (')]}'.includes(c)) {
      if (CLOSERS[text[open.at(-1) ?? -1]] !== c) break;
      open.pop();
    }
    unspaced &&= !'/?&#'.includes(c);
    end += c.length;
  }
  end = open[0] ?? end;
  while (TRAILING.includes(text[end - 1])) end--;
  const link = text.slice(start, end);
  return isAddress(link) ? link : '';
}

/** @param {string} text */
function isAddress(text) {
  try {
    return Boolean(new URL(text));
  } catch {
    return false;
  }
}
