// Shared building blocks of the administration UI: rows, searchable lists, durations and secret links.

/** @import { Child } from '../../lib/dom.js' */
import { base64 } from '../../lib/bytes.js';
import {
  button,
  dialog,
  el,
  field,
  fill,
  inputOf,
  reconcile,
  showError,
  textFields,
  theDialog,
} from '../../lib/dom.js';
import { fold } from '../../lib/fold.js';
import { count } from '../../lib/numbers.js';

const STEP = 100; // the rows shown initially, and added by each click on More

/** @param {string} text @param {boolean} [bad] */
export const tag = (text, bad) => el(bad ? 'span.tag.bad' : 'span.tag', text);

/**
 * row renders a list row that opens a dialog. Its ID lets it keep the focus when it is re-rendered.
 * @param {string} id
 * @param {() => unknown} open
 * @param {{before?: Child, title: Child, text: Child, after?: Child}} parts
 */
export function row(id, open, { before, title, text, after }) {
  return el(
    'li',
    Object.assign(
      button([before, el('span.words', el('b', title), ' ', el('small', text)), ' ', after], open, '.row'),
      { id },
    ),
  );
}

/**
 * showRows updates a list, re-rendering only the rows whose items have changed.
 * @template T
 * @param {Element} list
 * @param {T[]} items
 * @param {(item: T) => Element} render
 */
export const showRows = (list, items, render) => reconcile(list, items, (item) => JSON.stringify(item), render);

/**
 * setText sets a node's text only if it has changed, so that a screen reader doesn't repeat it.
 * @param {Element} node
 * @param {string} text
 */
export const setText = (node, text) => node.textContent === text || fill(node, text);

/**
 * searchList renders a searchable list from a paginated query. It fetches only as many pages as it needs for the
 * displayed rows.
 * @template T
 * @template C
 * @param {object} source
 * @param {string} source.label the search field's label
 * @param {(cursor?: C) => Promise<{items: T[], next?: C}>} source.page
 * @param {(item: T) => string[]} source.words the text to search: first the name, then keywords that must match in full
 *   or by a prefix of at least four letters
 * @param {(found: T[]) => string} source.summary summarises the matching items
 * @param {(item: T) => Element} source.render
 * @param {(a: T, b: T) => number} [source.order]
 */
export function searchList({ label, page, words, summary, render, order }) {
  const status = el('p.hint', { role: 'status' });
  const list = el('ul.entries');
  const more = Object.assign(button('More', showMore), { hidden: true });
  /**
   * The pages requested since the last update.
   * @type {ReturnType<typeof page>[]}
   */
  let pages = [];
  let typed = '';
  let wanted = STEP;
  let turn = 0;

  /** @param {T} item */
  function matches(item) {
    const [name, ...others] = words(item).map(fold);
    return name.includes(typed) || others.some((word) => (typed.length > 3 ? word.startsWith(typed) : word === typed));
  }

  /** @param {number} rows */
  async function show(rows) {
    wanted = rows;
    const [mine, known] = [++turn, pages];
    /** @type {T[]} */
    const found = [];
    /** @type {C | undefined} */
    let cursor;
    for (let i = 0; i === 0 || (cursor && found.length <= rows); i++) {
      /** @type {{items: T[], next?: C}} */
      const answer = await (known[i] ??= page(cursor));
      if (mine !== turn) return;
      found.push(...answer.items.filter(matches));
      cursor = answer.next;
    }
    showRows(list, (order && !cursor ? found.sort(order) : found).slice(0, rows), render);
    setText(status, typed && found.length === 0 ? 'No results.' : `${cursor ? 'At least ' : ''}${summary(found)}`);
    more.hidden = found.length <= rows;
  }

  async function showMore() {
    const before = wanted;
    await show(before + STEP);
    list.querySelectorAll('button')[before]?.focus();
  }

  /** @param {Event} event */
  function oninput(event) {
    typed = fold(inputOf(event).value.trim()).replace(/^@/, '');
    show(STEP).catch(showError);
  }

  function update() {
    pages = [];
    return show(wanted);
  }
  return {
    content: [field(label, 'find', { type: 'search', required: false, maxLength: 64, oninput }), status, list, more],
    update,
  };
}

/**
 * duration formats a duration, rounded to a single unit.
 * @param {number} ms
 */
export function duration(ms) {
  const minutes = Math.round(ms / 60000);
  if (minutes < 60) return ms < 59500 ? count(Math.round(ms / 1000), 'second') : count(minutes, 'minute');
  return minutes < 48 * 60 ? count(Math.round(minutes / 60), 'hour') : count(Math.round(minutes / 1440), 'day');
}

// drawCode generates the random secret for a link, and its hash. Only the hash is sent to the servers.
export async function drawCode() {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  const hash = base64(new Uint8Array(await crypto.subtle.digest('SHA-256', bytes)));
  return { hash, code: base64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '') };
}

/** @param {number} hours @returns {`${bigint}`} */
export const nanoseconds = (hours) => `${BigInt(hours * 3600) * 1_000_000_000n}`;

/**
 * isLocalLink reports whether a link works only on the machine that serves the web app.
 * @param {string} link
 */
export const isLocalLink = (link) => /^http:/.test(link); // plain HTTP is served only on loopback

/** sharingHint says how to treat a secret link. @param {string} link */
export const sharingHint = (link) =>
  `${isLocalLink(link) ? 'Keep this link private' : 'Share this link privately'}. It will not be shown again.`;

/** @param {string} label @param {number} i the field's position in the dialog @param {'.primary'} [style] */
function copyButton(label, i, style) {
  const copy = button(
    label,
    () => {
      const input = textFields(theDialog())[i];
      return navigator.clipboard.writeText(input.value).then(
        () => fill(copy, 'Copied'),
        () => {
          input.select();
          throw new Error('Your browser blocked copying. Copy the text from the field.');
        },
      );
    },
    style,
  );
  return copy;
}

/** @param {string} title @param {string} link @param {string} hint @param {Child} [terminalField] */
export function showLink(title, link, hint, terminalField) {
  dialog(
    title,
    field('Link', 'link', { value: link, readOnly: true, onfocus: (event) => inputOf(event).select() }, hint),
    isLocalLink(link) &&
      el(
        'p.hint',
        'This link opens only on the server’s own machine. For links that open anywhere, run ',
        el('code', 'parleyd domain set NAME'),
        ' there.',
      ),
    terminalField,
    el('div.buttons', copyButton('Copy link', 0, '.primary'), terminalField && copyButton('Copy terminal invite', 1)),
  );
}
