// Extracts the code from a pasted invite, even if an email or chat client has wrapped or quoted it.
// realnet/internal/pasted does the same for the command-line programs.

/**
 * inviteCode returns the code from an invite link, a parley:// invite or a bare code. A link or invite may be
 * surrounded by other text. It returns an empty string if the invite is corrupt or truncated.
 * @param {string} text
 */
export const inviteCode = (text) =>
  find(text, /(?:\/join(?:\?[^#]*)?#|#[\w-]+\.)([\w-]{22})(?![\w-])/) ||
  (piecesOf(text)
    .join('')
    .match(/^[^\w-]*([\w-]{22})[^\w-]*$/)?.[1] ??
    '');

/**
 * personalCode returns NAME.CODE from a personal invite. In a parley:// invite, it follows the servers' keys.
 * @param {string} text
 */
export const personalCode = (text) =>
  find(text, /(?:parley:[^#]*\/reset#[\w-]*\.|https?:[^#]*\/reset#)([\w.-]{1,32}\.[\w-]{22})(?![\w-])/);

/** @param {string} text */
function piecesOf(text) {
  // Undo percent-encoding: browsers encode the spaces and brackets in a link, and link scanners encode all punctuation.
  const unescaped = text.replace(/%([0-7][0-9a-f])/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  return unescaped
    .replace(/[\u00ad\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufeff]/g, '')
    .replace(/\u2011/g, '-')
    .split(/[=\\]?[\s>|]+/, 2000);
}

/**
 * find concatenates the fragments of text until pattern matches, and returns its first capture group.
 * @param {string} text
 * @param {RegExp} pattern
 */
function find(text, pattern) {
  let joined = '';
  for (const piece of piecesOf(text)) {
    joined += piece;
    const code = joined.match(pattern)?.[1];
    if (code) return code;
  }
  return '';
}
