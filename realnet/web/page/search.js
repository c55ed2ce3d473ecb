// The search dialog.

import { askNow, request } from './connection.js';
import { linkTo, pushedMessage } from './conversations.js';
import { button, checkbox, dialog, el, field, fill, form, inputOf, textFields, theDialog } from './dom.js';
import { on, remember, remembered, sleep, state } from './state.js';
import { count, dateAndTime } from './text.js';

const SNIPPET = 240; // characters
const MATCHES_MS = 1500; // so long hits wait for their highlights

// The results stay while the dialog is closed, so that the user can go through them one by one, also without a connection.
const status = el('p.hint', { role: 'status' });
const hits = el('ul.rows');
const more = el('div.buttons');
/** @type {Sent.Search} the last one that was asked for; answers to others are dropped */
let newest = {};
/** @type {HTMLElement | null} the hit that the user has followed */
let followed = null;

export function showSearch() {
  const here = state.open && !state.open.archived && state.open.name;
  if (newest.in && newest.in !== here) clearResults();
  /** @param {Event} event */
  const oninput = (event) => remember('search', inputOf(event).value);
  const fields = [
    field('Words', 'words', { maxLength: 256, value: remembered('search'), oninput }, 'All must occur. "two words" is a phrase, dep* a beginning.'),
    here && checkbox(`Only in ${here}`, 'in', { value: here, checked: newest.in === here }),
  ];
  const node = form(fields, 'Search', load);
  node.onkeydown = hits.onkeydown = moveFocus;
  dialog('Search', node, status, hits, more);
  textFields(node)[0].select();
  followed?.scrollIntoView({ block: 'nearest' });
}

function clearResults() {
  newest = {};
  for (const node of [status, hits, more]) fill(node);
}

/** @param {Sent.Search} search */
async function load(search) {
  newest = search;
  const { found, index } = await askNow({ search });
  const texts = found.hits.map((hit) => hit.message?.body ?? '');
  const matches = await Promise.race([findMatches(search.words ?? '', texts), sleep(MATCHES_MS)]) ?? [];
  if (newest !== search) return;
  if (!search.before) fill(hits);
  hits.append(...found.hits.map((hit, i) => renderHit(hit, matches[i] ?? [])));
  fill(status, hits.firstChild ? `${count(hits.childElementCount, 'message')}, newest first.` : 'No message has these words.',
    found.indexed < index && ' The index is catching up; newer messages may be missing.');
  fill(more, found.next && button('Older messages', () => load({ ...search, before: found.next })));
}

/** moveFocus lets Up and Down go through the field and the hits. @param {KeyboardEvent} event */
function moveFocus(event) {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (!step || event.isComposing || event.altKey || event.shiftKey || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  const stops = [...textFields(theDialog()), ...hits.querySelectorAll('a')];
  stops[Math.max(0, stops.findIndex((stop) => stop === event.target)) + step]?.focus();
}

hits.onclick = (event) => { followed = /** @type {Element} */ (event.target).closest('a'); };

// The results show no text that was changed or taken back, or that the account may not see any more.
on('push', (push) => {
  const m = push.event.kind === 'EVENT_KIND_EDIT' && pushedMessage(push);
  const text = m && hits.querySelector(`a[href="${linkTo(m.conversation, m.seq)}"] bdi`);
  if (m && text) text.replaceWith(el('bdi', [...m.body].slice(0, SNIPPET).join('') || 'This message was taken back.'));
});
on('changed', (c) => c.gone && hits.querySelector(`a[href^="${linkTo(c.id)}/"]`) && clearResults());

/**
 * findMatches asks the server where the words stand in each text, because only it has the rules. Hits are shown without, too.
 * @param {string} words @param {string[]} texts
 * @returns {Promise<[number, number][][]>}
 */
async function findMatches(words, texts) {
  try {
    return (texts.length > 0 && (await request('POST', '/api/matches', { words, texts })).matches) || [];
  } catch {
    return [];
  }
}

/** @param {Received.Hit} hit @param {[number, number][]} matches */
function renderHit({ message: m, in: where, author }, matches) {
  if (!m) return '';
  /** @param {number} at */
  const betweenCharacters = (at) => ((m.body.codePointAt(at - 1) ?? 0) > 0xffff ? at + 1 : at);
  const from = betweenCharacters(m.body.length > SNIPPET ? Math.max(0, (matches[0]?.[0] ?? 0) - SNIPPET / 4) : 0);
  const to = betweenCharacters(from + SNIPPET);
  const cuts = [from, ...matches.filter(([start]) => start < to).flat().map((at) => Math.min(at, to)), to];
  const parts = cuts.slice(1).map((end, i) => (i % 2 ? el('mark', m.body.slice(cuts[i], end)) : m.body.slice(cuts[i], end)));
  const place = where.startsWith('#') ? `in ${where}` : `to ${where === author ? 'you' : where}`;
  return el('li', el('a.stack', { href: linkTo(m.conversation, m.seq) },
    el('small', el('b', author), ` ${place} · ${dateAndTime(m.date)}`),
    el('bdi', from && '…', parts, m.body.length > to && '…')));
}
