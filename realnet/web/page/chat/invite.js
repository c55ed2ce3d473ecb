// Finding the code in an invite, as mail and chat programs wrap and quote it. internal/pasted does the same for the programs.

/**
 * inviteCode finds the code in a link, in a parley:// invite, or alone. Other text may stand around a link or an invite.
 * It is empty if the invite is damaged or cut off.
 * @param {string} text
 */
export function inviteCode(text) {
  // A browser escapes the spaces and brackets in a link, and a link scanner all its signs.
  const unescaped = text.replace(/%([0-7][0-9a-f])/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  const pieces = unescaped.replace(/[\u00ad\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufeff]/g, '').replace(/\u2011/g, '-').split(/[=\\]?[\s>|]+/);
  let joined = '';
  for (const piece of pieces.slice(0, 2000)) {
    joined += piece;
    const code = joined.match(/(?:\/join(?:\?[^#]*)?#|#[\w-]+\.)([\w-]{22})(?![\w-])/)?.[1];
    if (code) return code;
  }
  return joined.match(/^[^\w-]*([\w-]{22})[^\w-]*$/)?.[1] ?? '';
}
