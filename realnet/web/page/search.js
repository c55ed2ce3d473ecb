// The search dialog.

import { ask } from './connection.js';
import { linkTo } from './conversations.js';
import { button, checkbox, dialog, el, field, fill, form } from './dom.js';
import { state } from './state.js';
import { count, dateAndTime } from './text.js';

export function showSearch() {
  const status = el('p.hint', { role: 'status' });
  const hits = el('ul.rows');
  const more = el('div.buttons');
  /** @param {Sent.Search} search */
  const load = async (search) => {
    const { found, index } = await ask({ search });
    if (!search.before) fill(hits);
    hits.append(...found.hits.map((hit) => renderHit(hit, search.words ?? '')));
    fill(status, hits.firstChild ? `${count(hits.childElementCount, 'message')}, newest first.` : 'No message has these words.',
      found.indexed < index && ' The index is catching up; newer messages may be missing.');
    fill(more, found.next && button('Older messages', () => load({ ...search, before: found.next })));
  };
  const fields = [
    field('Words', 'words', { maxLength: 256 }, 'All must occur. "two words" is a phrase, dep* a beginning.'),
    state.open && !state.open.archived && checkbox(`Only in ${state.open.name}`, 'in', { value: state.open.name }),
  ];
  dialog('Search', form(fields, 'Search', load), status, hits, more);
}

const SNIPPET = 240; // characters

/** @param {Received.Hit} hit @param {string} words */
function renderHit({ message: m, in: where, author }, words) {
  if (!m) return '';
  const wanted = new RegExp(`(${words.match(/[\p{L}\p{N}]+/gu)?.join('|') ?? '$'})`, 'iu');
  const from = m.body.length > SNIPPET ? Math.max(0, m.body.search(wanted) - SNIPPET / 4) : 0;
  const parts = m.body.slice(from, from + SNIPPET).split(wanted).map((part, i) => (i % 2 ? el('mark', part) : part));
  const place = where.startsWith('#') ? `in ${where}` : `to ${where === author ? 'you' : where}`;
  return el('li', el('a.stack', { href: linkTo(m.conversation, m.seq) },
    el('small', el('b', author), ` ${place} · ${dateAndTime(m.date)}`),
    el('bdi', from && '…', parts, m.body.length > from + SNIPPET && '…')));
}
