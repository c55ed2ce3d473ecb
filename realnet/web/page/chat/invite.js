// Finding the code in an invite, as mail and chat programs wrap and quote it.
// internal/pasted does the same for the programs.

/**
 * inviteCode finds the code in a link, in a parley:// invite, or alone.
 * Other text may stand around a link or an invite.
 * It is empty if the invite is damaged or cut off.
 * @param {string} text
 */
export const inviteCode = (text) =>
  find(text, /(?:\/join(?:\?[^#]*)?#|#[\w-]+\.)([\w-]{22})(?![\w-])/) ||
  (piecesOf(text)
    .join('')
    .match(/^[^\w-]*([\w-]{22})[^\w-]*$/)?.[1] ??
    '');

/**
 * personalCode finds NAME.CODE in a personal invite. One that begins with parley:// has the servers' keys before that.
 * @param {string} text
 */
export const personalCode = (text) =>
  find(text, /(?:parley:[^#]*\/reset#[\w-]*\.|https?:[^#]*\/reset#)([\w.-]{1,32}\.[\w-]{22})(?![\w-])/);

/** @param {string} text */
function piecesOf(text) {
  // A browser escapes the spaces and brackets in a link, and a link scanner all its signs.
  const unescaped = text.replace(/%([0-7][0-9a-f])/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  return unescaped
    .replace(/[\u00ad\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufeff]/g, '')
    .replace(/\u2011/g, '-')
    .split(/[=\\]?[\s>|]+/, 2000);
}

/** find joins pieces until they match. @param {string} text @param {RegExp} pattern */
function find(text, pattern) {
  let joined = '';
  for (const piece of piecesOf(text)) {
    joined += piece;
    const code = joined.match(pattern)?.[1];
    if (code) return code;
  }
  return '';
}
