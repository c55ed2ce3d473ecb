// The panel next to the lanes. It shows each server's log and each user's screen at the selected time.
import { byId, element, seconds } from './elements.js';
import { covers, entriesUpTo, logStateAt, nameOf, placeAt, stateAt } from './run.js';

/** Widths in pixels, including the gap. An entry that contains a message is wider, and shows the text. */
const [NAME_WIDTH, ENTRY_WIDTH, MESSAGE_WIDTH] = [92, 27, 70];
const TERM_COLOURS = 3;
const MESSAGES_ON_SCREEN = 3;

/** @type {Record<string, string>} */
const ENTRY_STATES = { memory: 'only in memory', disk: 'on disk', commit: 'committed' };

/** @param {Canvas} c @param {number} t */
export function showLogs({ run, lanes, height }, t) {
  const logs = run.servers.map((name) => ({ name, ...logStateAt(run, name, t) }));
  const columns = chooseColumns(run, logs, byId('logs').clientWidth - NAME_WIDTH);
  /** @param {string} name */
  const middle = (name) => lanes.get(name) ?? 0;
  const numbers = columns.map(({ index }) => cell(`${index}`, 'index', `${index}`));
  const rows = [
    { key: 'indexes', y: middle(run.servers[0]) - 22, cells: [cell('head', 'index head', 'entry'), ...numbers] },
    ...logs.map((log) => ({ key: log.name, y: middle(log.name), cells: logCells(run, log, columns, t) })),
    ...run.clients.map((name) => ({ key: name, y: middle(name), cells: screenCells(run, name, t) })),
  ];
  byId('logs-at').textContent = seconds(t);
  byId('side').style.setProperty('--height', `${height}px`);
  byId('logs').style.setProperty('--columns', [NAME_WIDTH, ...columns.map((c) => c.width)].join('px ') + 'px');
  keepChildren(byId('logs'), rows, (row, { key, y, cells }) => {
    row.className = key[0] === 'c' ? 'screen' : 'log';
    row.style.setProperty('--y', `${y}px`);
    row.ariaHidden = key === 'indexes' ? 'true' : null;
    keepChildren(row, cells, drawCell);
  });
}

/** @param {string} key @param {string} className @param {string} text @returns {Cell} */
const cell = (key, className, text, small = '', label = '') => ({ key, className, text, small, label });

/** @param {HTMLElement} e @param {Cell} cell */
function drawCell(e, { className, text, small, label }) {
  const looks = [className, text, small, label].join();
  if (e.dataset.looks === looks) return;
  e.dataset.looks = looks;
  e.className = className;
  e.title = label;
  e.ariaLabel = label || null;
  e.role = label ? 'img' : null;
  e.replaceChildren(element('span', '', text), small && element('small', '', small));
}

/**
 * Gives a parent one child per item. A child whose key is unchanged is reused, so that only new children play their
 * animation.
 * @template {{ key: string }} T
 * @param {HTMLElement} parent
 * @param {T[]} items
 * @param {(child: HTMLElement, item: T) => void} draw
 */
function keepChildren(parent, items, draw) {
  const children = () => /** @type {HTMLElement[]} */ ([...parent.children]);
  for (const child of children()) if (!items.some(({ key }) => key === child.dataset.key)) child.remove();
  items.forEach((item, i) => {
    const child = children().find((e) => e.dataset.key === item.key) ?? element('div', '');
    child.dataset.key = item.key;
    if (parent.children[i] !== child) parent.insertBefore(child, parent.children[i] ?? null);
    draw(child, item);
  });
}

/** @param {Run} run @param {Entry | undefined} entry */
const messageOf = (run, entry) => run.calls[entry?.c ?? -1]?.body ?? '';

/**
 * Returns the columns for the newest log indexes that fit.
 * @param {Run} run
 * @param {LogState[]} logs
 * @param {number} room the available width in pixels
 */
function chooseColumns(run, logs, room) {
  const tails = logs.flatMap((log) => entriesUpTo(run, log.l, Math.ceil(room / ENTRY_WIDTH)));
  const columns = [];
  for (let index = Math.max(0, ...tails.map((entry) => entry.i)); index > 0; index--) {
    const width = tails.some((entry) => entry.i === index && messageOf(run, entry)) ? MESSAGE_WIDTH : ENTRY_WIDTH;
    room -= width;
    if (room < 0) break;
    columns.unshift({ index, width });
  }
  return columns;
}

/** @param {Run} run @param {LogState & { name: string }} log @param {{ index: number }[]} columns @param {number} t */
function logCells(run, log, columns, t) {
  const { state, term } = stateAt(run, log.name, t);
  const isDown = state === 'down' || state === 'stopped';
  const head = cell('head', `head ${state}`, log.name, isDown ? state : `${state}, term ${term}`);
  const entries = entriesUpTo(run, log.l, columns.length);
  const last = entries.at(-1)?.i ?? 0;
  if (last < (columns.at(0)?.index ?? 1)) {
    return [head, cell('behind', 'behind', last ? `← its log ends at entry ${last}` : 'empty')];
  }
  const cells = columns
    .filter(({ index }) => index <= last)
    .map(({ index }) => {
      const entry = entries.find(({ i }) => i === index);
      if (entry && index > log.s) return entryCell(run, entry, log);
      return cell(`${index}`, 'entry compacted', '·', '', `entry ${index}, in a snapshot`);
    });
  return [head, ...cells];
}

/** @param {Run} run @param {Entry} entry @param {LogState} log */
function entryCell(run, entry, log) {
  let state = entry.i <= log.d ? 'disk' : 'memory';
  if (entry.i <= log.c) state = 'commit';
  const unsaved = state === 'commit' && entry.i > log.d; // a majority has it on disk, but not this server
  const className = `entry ${state} ${unsaved ? 'unsaved' : ''} term-${entry.m % TERM_COLOURS}`;
  const where = ENTRY_STATES[state] + (unsaved ? ', but not yet on this disk' : '');
  const label = `entry ${entry.i} of term ${entry.m}, ${where}: ${entry.x}`;
  return cell(`${entry.i} of ${entry.m}`, className, `${entry.m}`, messageOf(run, entry), label);
}

/**
 * Returns the cells for the last messages that a user has sent or received.
 * @param {Run} run
 * @param {string} client
 * @param {number} t
 */
function screenCells(run, client, t) {
  const outages = run.outages.filter((o) => o.on === client && o.from <= t);
  const isDown = outages.some((o) => covers(o, t));
  const head = cell('head', `head ${isDown ? 'down' : ''}`, nameOf(run, client), isDown ? 'client is down' : '');
  if (isDown) return [head];
  const screen = run.screens[client];
  const end = placeAt(screen, t) + 1;
  const shown = screen.slice(Math.max(0, end - MESSAGES_ON_SCREEN), end).filter((line) => line.t <= t);
  /**
   * A client crash loses a message that was not in the outbox yet.
   * @param {Call} call
   */
  const isForgotten = (call) => call.attempts === 0 && outages.some((o) => o.from > call.from);
  const cells = shown
    .filter(({ call }) => !isForgotten(call))
    .map(({ call }) => {
      const [key, text] = [`${call.on} ${call.from}`, call.body ?? ''];
      if (call.on !== client) return cell(key, 'bubble', text, '', `“${text}” from ${nameOf(run, call.on)}`);
      const outcome = t < call.until ? 'unanswered' : call.outcome;
      const mark = { acknowledged: '✓', refused: '✕' }[outcome] ?? '…';
      return cell(key, `bubble own ${outcome}`, text, mark, `“${text}”, ${outcome}`);
    });
  return [head, ...cells];
}
