// Decides where a delimiter such as * or _ may open or close a style. internal/text/markup/style_edges.go explains the
// rules.

export const UNSPACED_SCRIPT =
  /[\u0e00-\u109f\u1100-\u11ff\u1780-\u17ff\u3000-\u9fff\uac00-\ud7ff\uf900-\ufaff\uff00-\uffef\u{20000}-\u{3ffff}]/u;
const WEEKDAY = /[月火水木金土日曜월화수목금토일]/;
const ENDS_IN_PARTICLE = /(?:[啊呀哦喔哟啦呢吧嘛哈嗯ねよ요네]|好的|[你您]好|谢谢|謝謝|니다)$/;

// Patterns with Unicode property classes are inside functions, because compiling them eagerly would delay startup.
const mayPrecede = (/** @type {string} */ text) => /(?:[\t\n ([{>"'*_~]|[^\0-\x7f\p{L}\p{M}\p{N}])$/u.test(text);
const mayFollow = (/** @type {string} */ text) =>
  /^(?:$|[\t\n )\]}"'*_~.,;:!?-]|[^\0-\x7f\p{L}\p{M}\p{N}])/u.test(text);
const endsPhrases = (/** @type {string} */ text) =>
  /^[^~\n]*~(?:[\p{L}\p{M}\p{N}]+~){0,7}(?![\p{L}\p{M}\p{N}~*_])/u.test(text);
const endsFileName = (/** @type {string} */ text) => /^[\p{L}\p{M}\p{N}_-]{1,40}\.[a-zA-Z]/u.test(text);

/** @param {string} text */
const firstIn = (text) => [...text.slice(0, 2)][0] ?? '';

/** @param {string} text */
const lastIn = (text) => [...text.slice(-2)].pop() ?? '';

/** @param {string} mark @param {string} outside @param {string} inside */
export const isUnspacedEdge = (mark, outside, inside) =>
  UNSPACED_SCRIPT.test(outside) || (mark !== '_' && UNSPACED_SCRIPT.test(inside));

/** @param {string} before @param {string} mark @param {string} after */
function meansItself(before, mark, after) {
  if (/^[!?、。，！？：；）」』\u3000]/.test(after)) return true;
  if (mark === '_') return endsFileName(after);
  const tail = before.slice(-5);
  if (mark.length === 1 && /[\d０-９]\p{L}{0,2}$/u.test(tail) && /^[\d０-９]/.test(after)) return true;
  const betweenDays = WEEKDAY.test(lastIn(tail)) && WEEKDAY.test(after[0]);
  return (
    mark === '~' && (/[\d０-９]\p{L}?$/u.test(tail) || betweenDays || ENDS_IN_PARTICLE.test(tail) || endsPhrases(after))
  );
}

/**
 * @param {string} before the preceding text, which starts with a newline
 * @param {string} mark
 * @param {string} after
 */
export function opensStyle(before, mark, after) {
  const [outside, inside] = [lastIn(before), firstIn(after)];
  if (!/[^\t\n )\]},;./]/.test(inside) || /^(["'])\1/.test(outside + inside)) return false;
  return mayPrecede(outside) || (isUnspacedEdge(mark, outside, inside) && !meansItself(before, mark, after));
}

/** @param {string} before @param {string} mark @param {string} after */
export function closesStyle(before, mark, after) {
  const [inside, outside] = [lastIn(before), firstIn(after)];
  return /[^\t ]/.test(inside) && (mayFollow(outside) || isUnspacedEdge(mark, outside, inside));
}
