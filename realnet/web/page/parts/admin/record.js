// The Audit log section, which lists the actions of administrators and operators.

/** @import { Section } from './admin.js' */
import { button, el, field, inputOf, showError } from '../../lib/dom.js';
import { fold } from '../../lib/fold.js';
import { count } from '../../lib/numbers.js';
import { teamName } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { fileViews } from '../../chat/on_demand.js';
import { dayAndTime } from '../../chat/text.js';
import { setText, showRows } from './elements.js';
import { describeSettingChange } from './settings.js';

const LARGE_PAGE = 500;
const FIRST_MATCHES = 50; // a filter searches older entries until it has found this many

/** @param {number} before @param {number} [limit] */
const page = async (before, limit) => (await askNow({ listActions: { before, limit } })).actions;

/**
 * inWords rewrites a Go duration in a log entry, such as "for 168h0m0s" to "for 7 days".
 * @param {string} text
 */
const inWords = (text) =>
  text.replace(/(?<=for )(\d+)h0m0s\b/, (_, hours) =>
    hours % 24 ? count(Number(hours), 'hour') : count(hours / 24, 'day'),
  );

/** @param {Received.Action} action */
const wordsOf = ({ by, text }) => [by || 'An operator', describeSettingChange(text) ?? inWords(text)];

/** @param {Received.Action} action */
function renderAction(action) {
  const [who, what] = wordsOf(action);
  const words = el(
    'span.words',
    el('b', el('strong', who), ' ', el('bdi', what)),
    ' ',
    el('small', dayAndTime(action.date)),
  );
  return el('li', { tabIndex: -1 }, words);
}

/** @returns {Section} */
export function recordSection() {
  const status = el('p.hint', { role: 'status' });
  const list = el('ul.entries.record');
  const more = Object.assign(button('Show older', showOlder), { hidden: true });
  /**
   * The loaded entries, newest first and without gaps.
   * @type {Received.ActionList}
   */
  let loaded = { actions: [], next: 0 };
  /** @type {string[]} */
  let wanted = []; // the words of the filter

  const matching = () =>
    loaded.actions.filter((action) => {
      const text = fold([...wordsOf(action), action.text].join(' '));
      return wanted.every((word) => text.includes(word));
    });

  function describe(/** @type {number} */ n) {
    if (wanted.length > 0) return `${loaded.next ? 'At least ' : ''}${count(n, 'matching entry', 'matching entries')}.`;
    return n
      ? 'Actions by administrators and operators, newest first. Message text is never logged.'
      : 'The audit log is empty.';
  }

  function render() {
    const actions = matching();
    showRows(list, actions, renderAction);
    setText(status, describe(actions.length));
    more.hidden = !loaded.next;
  }

  async function update() {
    const newest = await page(0);
    const last = loaded.actions.findIndex(({ index }) => index === newest.actions.at(-1)?.index);
    loaded = last < 0 ? newest : { ...loaded, actions: [...newest.actions, ...loaded.actions.slice(last + 1)] };
    render();
  }

  /**
   * loadOlder loads older entries until enough match or the log ends. It stops if the filter changes.
   * @param {number} enough
   */
  async function loadOlder(enough) {
    for (const filter = wanted; filter === wanted && loaded.next && matching().length < enough;) {
      const { next } = loaded;
      const older = await page(next, wanted.length > 0 ? LARGE_PAGE : undefined);
      if (loaded.next === next) loaded = { actions: [...loaded.actions, ...older.actions], next: older.next };
      render();
    }
  }

  async function showOlder() {
    const { length } = matching();
    await loadOlder(length + 1);
    [...list.querySelectorAll('li')].at(Math.min(length, list.childElementCount - 1))?.focus();
  }

  /** @param {Event} event */
  function oninput(event) {
    wanted = fold(inputOf(event).value).match(/[^\s@]+/g) ?? [];
    render();
    if (wanted.length > 0) loadOlder(FIRST_MATCHES).catch(showError);
  }

  const filter = field('Filter by person or action', 'find', {
    type: 'search',
    required: false,
    maxLength: 64,
    oninput,
  });
  return { content: [el('div.buttons', button('Download as JSON', download)), filter, status, list, more], update };
}

// download saves the whole audit log as JSON, with the fields of chat.Action.
async function download() {
  const all = [];
  let next = 0;
  do {
    const found = await page(next, LARGE_PAGE);
    all.push(
      ...found.actions.map(({ index, date, by, kind, text }) => ({ position: index, date_ms: date, by, kind, text })),
    );
    ({ next } = found);
  } while (next);
  await (
    await fileViews()
  ).saveFile(
    new File([JSON.stringify(all, null, 2), '\n'], `${teamName()}-actions.json`, { type: 'application/json' }),
  );
}
