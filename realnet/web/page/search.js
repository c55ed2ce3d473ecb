// The search dialog.

import { ask, request } from './connection.js';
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
    const matches = await findMatches(search.words ?? '', found.hits.map((hit) => hit.message?.body ?? ''));
    if (!search.before) fill(hits);
    hits.append(...found.hits.map((hit, i) => renderHit(hit, matches[i] ?? [])));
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

const SNIPPET = 240; // characters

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
