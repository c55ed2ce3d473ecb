// Runs message searches and renders their results.

/** @import { Values } from '../../lib/dom.js' */
import { directed } from '../../lib/direction.js';
import { button, checkbox, el, fill, textFields } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { isRoom, on, sleep, state } from '../../lib/state.js';
import { request } from '../../net/connection.js';
import { awaitFailover } from '../../net/outage.js';
import { copyOf, filesOf, renderClip, whyNoText, withFiles } from '../../chat/attachments.js';
import { joined, pushedMessage } from '../../chat/conversations.js';
import { asCustom } from '../../chat/custom_emoji.js';
import { fetchAgain } from '../../chat/drafts.js';
import { renderForwarded } from '../../chat/forward_previews.js';
import { isOnScreen } from '../../chat/panel.js';
import { REMINDER_AUTHOR, titleOf } from '../../chat/people.js';
import { linkToMessage } from '../../chat/places.js';
import { renderOrigin } from '../../chat/row.js';
import { awaitEmoji, inStyle, shownSpans } from '../../chat/text.js';
import { adviceOn, askFor, readQuery } from './query.js';

const SNIPPET = 240; // characters
const MATCHES_MS = 1500; // how long results wait for their highlight ranges

// The result elements persist while the dialog is closed, so that the user can visit the results one by one, even
// offline.
const status = el('p.hint', { role: 'status' });
const hits = el('ul.rows.hits', { onkeydown: moveFocus });
const more = el('div.buttons');
const onlyHere = el('div.only-here');
const results = el('div.parts.results', status, hits, more);
/**
 * The most recent query. Responses to earlier ones are discarded.
 * @type {Sent.Search}
 */
let newest = {};
/**
 * The result that the user last opened.
 * @type {HTMLElement | null}
 */
let followed = null;
let typed = ''; // the text typed for the most recent search
let place = ''; // the conversation that the checkbox restricts the search to
/**
 * Maps each row in hits to its message.
 * @type {WeakMap<Element, Received.Message>}
 */
const messages = new WeakMap();
// The number of erasures seen. If it changes while results are waiting for their highlights, they are fetched again.
let erasures = 0;

export const lastWords = () => typed;

const openName = () => state.open && !state.open.archived && state.open.name;

function offerOnlyHere() {
  const here = openName();
  const where = here && isRoom({ name: here }) ? titleOf({ name: here }) : 'this conversation';
  fill(onlyHere, here && checkbox(`Only in ${where}`, 'in', { value: here, checked: place === here }));
}

// searchParts returns the search elements to show in the dialog.
export function searchParts() {
  if (place && place !== openName()) clearResults();
  setTimeout(() => {
    followed?.scrollIntoView({ block: 'nearest' });
    recheckHits();
  });
  offerOnlyHere();
  return { onlyHere, results };
}

// Update the checkbox for the new conversation, unless it is ticked and so describes the current results.
on('opened', () => onlyHere.querySelector(':checked') || offerOnlyHere());

/** @param {Values} values the values of the dialog's form */
export async function search({ words, in: here = '' }) {
  if (!state.online) await awaitFailover();
  clearResults();
  const mine = newest;
  const query = await readQuery(words);
  if (newest !== mine) return;
  [typed, place] = [words, query.in ? '' : here];
  const box = onlyHere.querySelector('input');
  if (box instanceof HTMLInputElement && !place) box.checked = false;
  const name = query.in || here;
  await load({ ...query, in: name }).catch((error) => {
    // Servers can identify a DM with a deleted account only by its ID, which they accept after a room name, as in
    // #direct:ID.
    const bare = name.replace(/^@/, '').toLowerCase();
    const meant = query.in
      ? joined().findLast((c) => c.name.toLowerCase().replace(' (deleted)', '') === bare)
      : state.open;
    if (error.code !== 'E_NO_SUCH_USER' || !name || !meant?.id) throw error;
    return load({ ...query, in: `#direct:${meant.id}` });
  });
}

function clearResults() {
  newest = {};
  place = '';
  for (const node of [status, hits, more]) fill(node);
}

/** @param {Sent.Search} query @returns {Promise<void>} */
async function load(query) {
  newest = query;
  const { found, index } = await askFor(query);
  const before = erasures;
  await awaitEmoji(found.hits.map((hit) => hit.message?.body).join());
  const shown = found.hits.map((hit) => asShown(textOfHit(hit)));
  const matches =
    (await Promise.race([
      findMatches(
        query.words ?? '',
        shown.map(({ text, names }) => withFiles(text, names)),
      ),
      sleep(MATCHES_MS),
    ])) ?? [];
  if (newest !== query) return;
  if (erasures !== before) return load(query);
  const hadFocus = more.contains(document.activeElement);
  const known = hits.childElementCount;
  hits.append(...found.hits.map((hit, i) => renderHit(hit, shown[i], matches[i] ?? [])));
  fill(
    status,
    hits.firstChild
      ? `${count(hits.childElementCount, 'message')}${found.next ? ' so far' : ''}${hits.childElementCount > 1 ? ', newest first' : ''}.`
      : `No ${found.next ? 'recent ' : ''}messages found.`,
    found.stopped && ' This search is slow and has not reached the oldest messages yet.',
    found.indexed < index &&
      ` Indexing is still in progress, so ${found.building ? 'older' : 'newer'} messages may be missing.`,
    !found.stopped && !found.building && adviceOn(query, hits.childElementCount),
  );
  const label = found.stopped ? 'Continue searching' : 'Older messages';
  fill(more, found.next && button(label, () => load({ ...query, before: found.next })));
  if (hadFocus) (hits.children[known]?.querySelector('a') ?? more.querySelector('button'))?.focus();
}

/**
 * moveFocus lets the Up and Down keys move between the search field and the results.
 * @param {KeyboardEvent} event
 */
export function moveFocus(event) {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (!step || event.isComposing || event.altKey || event.shiftKey || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  const stops = [...textFields(results.closest('.finder') ?? results), ...hits.querySelectorAll('a')];
  stops[
    Math.max(
      0,
      stops.findIndex((stop) => stop === event.target),
    ) + step
  ]?.focus();
}

hits.onclick = (event) => {
  if (followed) followed.ariaCurrent = null;
  followed = /** @type {Element} */ (event.target).closest('a');
  if (followed) followed.ariaCurrent = 'true';
};

/** @param {Received.Message} m */
function showEdited(m) {
  const link = hits.querySelector(`a[href="${linkToMessage(m)}"]`);
  if (link)
    fill(
      link,
      link.firstChild,
      m.body ? [renderFound(asShown(m), []), renderForwarded(m.body)] : el('bdi', whyNoText(m)),
    );
}

/**
 * recheckHits refetches the results to catch edits for which no event arrived, because the app was offline or the user
 * hasn't joined the room.
 * @param {{id: number}[]} except the conversations to skip
 */
async function recheckHits(except = []) {
  for (const row of [...hits.children]) {
    const old = isOnScreen(results) && row.parentNode && messages.get(row);
    if (!old || except.some((c) => c.id === old.conversation)) continue;
    const m = await fetchAgain(old.conversation, old).catch(() => undefined);
    if (m && m.edited > old.edited) showEdited(m);
  }
}

// Keep the results free of text that was edited or deleted, or that the account may no longer see.
on('push', (push) => {
  const m = push.event.kind === 'EVENT_KIND_EDIT' && pushedMessage(push);
  if (m) showEdited(m);
});
on('listed', () => results.isConnected && recheckHits());
on('returnedToPanel', () => recheckHits());
setInterval(() => document.hidden || recheckHits(joined()), 60000);
on('changed', (c) => {
  const found = [...hits.children].flatMap((row) => messages.get(row) ?? []).filter((m) => m.conversation === c.id);
  if (found.some((m) => c.gone || (m.seq < c.first && m.seq > c.erased))) clearResults();
});
on('erased', (isErased) => {
  erasures++;
  const gone = [...hits.children].filter((row) => {
    const m = messages.get(row);
    return m && isErased(m);
  });
  for (const row of gone) row.remove();
  if (gone.length > 0) fill(status, `${count(hits.childElementCount, 'message')}. Others were erased.`);
});

/**
 * findMatches asks the server for the ranges to highlight in each text, because only the server has the matching rules.
 * On failure it returns none, and the results are shown without highlights.
 * @param {string} words
 * @param {string[]} texts
 * @returns {Promise<[number, number][][]>}
 */
async function findMatches(words, texts) {
  try {
    return (
      (words &&
        texts.length > 0 &&
        (await request('POST', '/api/matches', { words, texts, forgiving: true })).matches) ||
      []
    );
  } catch {
    return [];
  }
}

/**
 * textOfHit returns the message of a search result. It gives a reminder from the servers their author name, so that it
 * is displayed without internal IDs.
 * @param {Received.Hit} hit
 */
function textOfHit({ in: where, message }) {
  if (!message) return { body: '' };
  return !message.author && where === state.me.name ? { ...message, name: REMINDER_AUTHOR } : message;
}

/**
 * asShown returns a message's text as displayed, without markup. Highlight ranges refer to this text.
 * @param {import('../../chat/attachments.js').Text} m
 */
function asShown(m) {
  const spans = shownSpans(copyOf(m)).map((span) => ({ ...span, text: span.text.replace(/[\p{Bidi_C}\u2029]/gu, '') }));
  return { spans, text: spans.map((span) => span.text).join(''), names: filesOf(m).map((f) => f.name) };
}

/** @param {Received.Hit} hit @param {ReturnType<typeof asShown>} shown @param {[number, number][]} matches */
function renderHit(hit, shown, matches) {
  const m = hit.message;
  if (!m) return '';
  const row = el(
    'li',
    el(
      'a.stack',
      { href: linkToMessage(m) },
      renderOrigin(hit, m),
      renderFound(shown, matches),
      renderForwarded(m.body),
    ),
  );
  messages.set(row, { ...m, body: '', files: [] });
  return row;
}

/**
 * renderFound renders a highlighted snippet of a message and the names of its attachments.
 * @param {ReturnType<typeof asShown>} shown
 * @param {[number, number][]} matches
 */
function renderFound({ spans, text, names }, matches) {
  /** @param {number} at */
  const betweenCharacters = (at) => ((text.codePointAt(at - 1) ?? 0) > 0xffff ? at + 1 : at);
  const first = matches.find(([start]) => start < text.length)?.[0] ?? 0;
  const from = betweenCharacters(text.length > SNIPPET ? Math.max(0, first - SNIPPET / 4) : 0);
  const to = Math.min(betweenCharacters(from + SNIPPET), text.length);
  let line = text ? text.length + 1 : 0; // the offset of the next attachment's line in the body
  const clips = names.map((name) => {
    const at = line + '[file: '.length;
    line += withFiles('', [name]).length + 1;
    return renderClip(marked(name, at, matches));
  });
  let end = 0;
  const snippet = spans.map((span) => {
    const start = Math.max(from, end);
    end += span.text.length;
    if (start >= Math.min(end, to)) return null;
    const shown = text.slice(start, Math.min(end, to));
    const parts = marked(shown, start, matches).map((part) => part && inStyle(span.style, part));
    const isWholeName = span.kind === 'emoji' && shown[0] === ':' && shown === span.text;
    return isWholeName ? asCustom(el('span', parts), shown.split(':')[1]) : parts;
  });
  return [
    text && directed(el('bdi', from && '…', snippet, text.length > to && '…')),
    names.length > 0 && el('span', clips),
  ];
}

/**
 * marked highlights the matches within part of a message body.
 * @param {string} part
 * @param {number} at the part's offset in the body
 * @param {[number, number][]} matches
 */
function marked(part, at, matches) {
  const within = matches
    .filter(([start, end]) => end > at && start < at + part.length)
    .flat()
    .map((cut) => Math.max(0, cut - at));
  const cuts = [0, ...within, part.length];
  return cuts.slice(1).map((end, i) => (i % 2 ? el('mark', part.slice(cuts[i], end)) : part.slice(cuts[i], end)));
}
