// The buttons that open the lists of parts/lists/lists.js, and the count of followed threads with news.

import { $, dialog, el, fill, icon, load, thisDialog } from '../lib/dom.js';
import { knowsLevel7, on, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { onActivity, takeActivity } from './activity.js';
import { joined } from './conversations.js';
import { loader } from './on_demand.js';

const PAGE = 100;
const lists = loader('lists', () => import('../parts/lists/lists.js'));
const badge = el('span.badge.mention', { hidden: true });
const files = el('button.icon', { hidden: true, ariaLabel: 'Files', title: 'Files', onclick: () => open('Files', 'showFiles') }, icon('M3 4h5l2 3h7v9H3z'));

/** @type {Map<string, number>} the conversation of each followed thread that has unread replies */
const news = new Map();
/** @type {Set<string>} those of them that a new connection has not confirmed yet */
let unconfirmed = new Set();

function renderBadge() {
  const ids = new Set(joined().map((c) => c.id));
  const n = [...news.values()].filter((id) => ids.has(id)).length;
  fill(badge, `${n}`, el('span.unseen', ' with new replies')).hidden = n === 0;
  $('threads').classList.toggle('unread', n > 0);
  $('open-menu').classList.toggle('news', n > 0);
}

/** @param {import('./activity.js').Subject} root */
function note(root) {
  const key = `${root.conversation}/${root.seq}`;
  const had = news.has(key);
  unconfirmed.delete(key);
  if (takeActivity(root).unread > 0) news.set(key, root.conversation);
  else news.delete(key);
  if (had !== news.has(key)) renderBadge();
}

/** followedThreads gives the newest ones. It reads on until a page has no news, and gives what follows as next. */
export async function followedThreads(query = ask, before = 0) {
  /** @type {Received.Hit[]} */
  const hits = [];
  for (let next = before; ;) {
    const { found } = await query({ listMessages: { kind: 'LIST_KIND_FOLLOWED_THREADS', before: next, limit: PAGE } });
    const roots = found.hits.flatMap((hit) => hit.message ?? []);
    hits.push(...found.hits);
    roots.forEach(note);
    ({ next } = found);
    if (!next || (roots.length > 0 && !roots.some((m) => m.activity?.unread))) return { hits, next };
  }
}

/** @param {string} title @param {'showThreads' | 'showMentions' | 'showPins' | 'showFiles'} show */
function open(title, show) {
  const part = el('div.parts');
  dialog(title, part);
  const isShown = thisDialog();
  load(part, async () => (await lists())[show](isShown));
}

function offer() {
  $('threads').hidden = $('mentions').hidden = !knowsLevel7();
  files.hidden = $('pins').hidden = !knowsLevel7() || !state.open?.id || state.open.gone;
}

fill($('threads'), icon('M3 4h14v10H9l-4 3v-3H3zM7 7.5h6M7 10.5h4'), el('span.name', 'Threads'), badge).onclick = () => open('Threads', 'showThreads');
fill($('mentions'), icon('M13 10a3 3 0 1 1 0-.1V11a2 2 0 0 0 4 0v-1a7 7 0 1 0-3 5.7'), el('span.name', 'Mentions')).onclick = () => open('Mentions', 'showMentions');
$('pins').onclick = () => open('Pinned messages', 'showPins');
$('pins').after(files);

onActivity((conversation, seq) => note({ conversation, seq }));
on('opened', offer);
on('changed', (c) => {
  if (c === state.open) offer();
  if (news.size > 0) renderBadge();
});

async function countNews() {
  offer();
  if (!knowsLevel7()) return;
  const mine = unconfirmed = new Set(news.keys());
  if (await followedThreads().catch(() => null) && mine === unconfirmed) for (const key of mine) news.delete(key);
  renderBadge();
}

on('listed', countNews);
on('erased', countNews);
