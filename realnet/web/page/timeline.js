// The messages of the open conversation. The page holds a window of them without gaps, and moves it as the user scrolls.

import { ask } from './connection.js';
import { findConversation, linkTo, messageOf } from './conversations.js';
import { $, avatar, button, confirm, el, fill, reconcile, speak } from './dom.js';
import { aboutMessage, run } from './sender.js';
import { emit, isRoom, on, sleep, state } from './state.js';
import { clock, dateAndTime, day, mentions, renderText } from './text.js';

const PAGE = 50;
const STEP = 20; // messages fetched while scrolling: few, as they must be laid out within a frame
const WINDOW = 300;
const AHEAD_PX = 2000; // more is fetched when an end of the window is so near
const GROUP_MS = 5 * 60 * 1000;
const EDIT_MS = 24 * 3600 * 1000;

const scroller = $('scroller');

// view is replaced whenever the window jumps. Answers for an earlier one are dropped.
let view = null;

const firstHeld = () => view.messages[0]?.seq ?? state.open.first;
const lastHeld = () => view.messages.at(-1)?.seq ?? state.open.first - 1;
const held = (seq) => view.messages[seq - firstHeld()];
const below = () => scroller.scrollHeight - scroller.scrollTop - scroller.clientHeight;
const isMine = (m) => m.author === state.me.uid;
const isEditable = (m) => isMine(m) && m.body && !m.notice && Date.now() - m.date < EDIT_MS;

export const lastEditable = () => view?.messages.findLast(isEditable);

export const isWritable = (c) => (isRoom(c) ? c.member && !c.archived : !c.name.endsWith(' (deleted)'));

async function fetchMessages(range) {
  if (!state.open.id) return [];
  const { thread } = await ask({ history: { conversation: state.open.id, limit: PAGE, ...range } });
  return thread.messages.map((_, i) => messageOf(thread, i));
}

// showTimeline opens state.open at the message seq, or where new messages begin. Infinity is the end.
export async function showTimeline(seq) {
  const c = state.open;
  const v = view = {
    messages: [],
    edits: new Map(), // by number: the newest edit that was pushed; an answer on its way may be older
    quotes: new Map(), // by number: messages outside the window that others reply to
    readUpTo: c.unread > 0 ? c.read : Infinity, // the line "New" stands behind it
    first: c.first,
    loading: true,
    atEnd: false, // the view follows new messages
    endTop: 0, // where it stood when it did so last
    marking: false,
    keepUnread: false, // the user has moved the mark back, so looking does not move it
  };
  fill($('messages'));
  fill($('beginning'));
  const target = seq ?? v.readUpTo + 1;
  const messages = await fetchMessages(target > c.last - PAGE / 2 ? { latest: true } : { after: Math.max(0, target - 15) });
  if (view !== v) return;
  v.loading = false;
  merge(messages);
  const node = seq ? $(`m${seq}`) : scroller.querySelector('.new');
  if (node) node.scrollIntoView({ block: 'center' });
  else followEnd();
  if (seq) node?.focus({ preventScroll: true });
  scrolled();
}

// merge takes consecutive messages that touch or overlap the window. Any others would leave a gap.
function merge(page) {
  if (view.messages.length > 0 && (page[0]?.seq > lastHeld() + 1 || page.at(-1)?.seq < firstHeld() - 1)) return;
  const older = page[0]?.seq < firstHeld();
  const all = new Map([...view.messages, ...page].map((m) => [m.seq, m]));
  const sorted = [...all.values()].sort((a, b) => a.seq - b.seq);
  view.messages = (older ? sorted.slice(0, WINDOW) : sorted.slice(-WINDOW)).map(newest);
  render();
}

const newest = (m) => (view.edits.get(m?.seq)?.edited > m?.edited ? view.edits.get(m.seq) : m);

// extend fetches what the user is about to see, and what is missing by the numbers.
async function extend() {
  const v = view;
  if (v.loading || state.open.gone) return;
  let range;
  if (lastHeld() < state.open.last && below() < AHEAD_PX) range = { after: lastHeld() };
  else if (firstHeld() > state.open.first && scroller.scrollTop < AHEAD_PX) range = { before: firstHeld() };
  if (!range || !scroller.clientHeight) return;
  v.loading = true;
  const messages = await fetchMessages({ ...range, limit: STEP }).finally(() => { v.loading = false; });
  if (view !== v || messages.length === 0) return;
  if (range.after !== undefined && messages.length > 5) v.atEnd = false; // they would scroll by unseen
  merge(messages);
  extend();
}

// refreshTimeline fetches the window again: edits may have been missed.
export async function refreshTimeline() {
  const v = view;
  if (!v) return;
  v.quotes.clear();
  for (let after = firstHeld() - 1; view === v && after < lastHeld(); after += PAGE) {
    const messages = await fetchMessages({ after });
    if (view === v) merge(messages.filter((m) => held(m.seq)));
  }
}

// render keeps what the user is reading where it is.
function render() {
  const anchor = lastVisible();
  const position = () => $(`m${anchor?.seq}`)?.getBoundingClientRect().bottom;
  const before = position();
  const firstNew = view.readUpTo + 1 >= firstHeld() && view.messages.find((m) => m.seq > view.readUpTo && !isMine(m));
  const rows = view.messages.map((m, i) => describe(m, view.messages[i - 1], m === firstNew));
  const rights = [isWritable(state.open), state.open.member];
  reconcile($('messages'), rows, (r) => [r.m.seq, r.m.edited, r.m.name, r.newDay, r.isNew, r.follows, r.quote?.edited, rights].join(), renderRow);
  renderBeginning();
  const moved = position() - before;
  if (view.atEnd) followEnd();
  else if (moved) scroller.scrollTop += moved;
  offerLatest();
  markRead();
}

function describe(m, previous, isNew) {
  const newDay = !previous || previous.day !== m.day;
  const follows = !newDay && !isNew && !m.replyTo && !previous.notice && previous.author === m.author && m.date - previous.date < GROUP_MS;
  return { m, newDay, isNew, follows, quote: m.replyTo && m.body ? quoteOf(m.replyTo) : null };
}

function quoteOf(seq) {
  const v = view;
  if (!held(seq) && !v.quotes.has(seq) && seq >= state.open.first) {
    v.quotes.set(seq, undefined);
    fetchMessages({ after: seq - 1, limit: 1 }).then(([m]) => {
      if (m?.seq === seq) v.quotes.set(seq, m);
      if (view === v) render();
    });
  }
  return newest(held(seq) ?? v.quotes.get(seq));
}

function renderBeginning() {
  const c = state.open;
  if (firstHeld() > c.first || c.gone) return fill($('beginning'));
  let text = isRoom(c) ? 'This is the beginning of the room.' : 'This is the beginning of your conversation.';
  if (c.last === 0) text = 'Nothing has been said here yet. Say hello!';
  if (c.first > 1) text = 'This room is private. You see what was said since you joined.';
  fill($('beginning'), el('h2', isRoom(c) ? `Welcome to ${c.name}` : c.name), el('p', text));
}

function renderRow({ m, newDay, isNew, follows, quote }) {
  const time = el('time', { title: dateAndTime(m.date) }, clock(m.date));
  const message = el('article', { id: `m${m.seq}`, tabIndex: -1 });
  if (m.notice) {
    fill(message, el('p.notice', el('b', m.name), ' ', el('bdi', m.body), ' ', time));
  } else {
    message.classList.toggle('follows', follows);
    message.classList.toggle('mentioned', !isMine(m) && isRoom(state.open) && mentions(m.body, state.me.name));
    fill(message, !follows && avatar(m.name), el('header', el(follows ? 'b.unseen' : 'b', m.name), ' ', time),
      m.replyTo && m.body && renderQuote(quote),
      m.body ? el('div.body', renderText(m.body)) : el('p.notice', 'This message was taken back.'),
      m.edited && m.body && el('small', 'edited'), renderActions(m));
  }
  return el('li', newDay && el('h3.line', day(m.date)), isNew && el('h3.line.new', 'New messages'), message);
}

function renderQuote(m) {
  if (!m) return el('p.quote', 'In reply to an earlier message');
  return el('a.quote', { href: linkTo(m.conversation, m.seq) }, el('span.unseen', 'In reply to '), el('b', m.name), ' ',
    el('bdi', m.body.slice(0, 200) || 'This message was taken back.'));
}

function renderActions(m) {
  const writable = isWritable(state.open) && m.body;
  const unsend = () => confirm('Take this message back?', 'Its text is removed for everybody. It may remain in the servers’ logs and backups.',
    'Take back', () => run({ unsend: { in: { id: m.conversation }, seq: m.seq } }, null, aboutMessage(m)));
  return el('div.actions',
    writable && button('Reply', () => emit('compose', 'reply', m), '.quiet'),
    writable && isEditable(m) && button('Edit', () => emit('compose', 'edit', m), '.quiet'),
    state.open.member && isEditable(m) && button('Take back', unsend, '.quiet'),
    state.open.member && !isMine(m) && button('Mark unread', () => markUnread(m), '.quiet'));
}

function lastVisible() {
  const { bottom } = scroller.getBoundingClientRect();
  return view.messages.findLast((m) => $(`m${m.seq}`)?.getBoundingClientRect().top < bottom);
}

// markRead moves the account's mark to what is on the screen. Each move is a log entry, so it waits for scrolling to go on.
async function markRead() {
  const v = view;
  if (v.marking || !state.open.unread) return;
  v.marking = true;
  await sleep(400);
  const c = state.open;
  const seq = view === v && !v.keepUnread && !document.hidden && state.online && c.member && lastVisible()?.seq;
  const moved = seq > c.read && await run({ markRead: { in: { id: c.id }, seq } }, null, aboutMessage(held(seq))).catch(() => false);
  v.marking = false;
  if (moved && view === v) markRead();
}

function markUnread(m) {
  view.keepUnread = true;
  view.readUpTo = m.seq - 1;
  render();
  return run({ markRead: { in: { id: m.conversation }, seq: m.seq - 1, back: true } });
}

export function showLatest() {
  Object.assign(view, { atEnd: true, keepUnread: false, readUpTo: Infinity });
  if (state.open.last - lastHeld() > 5) showTimeline(Infinity);
  else render();
}

function followEnd() {
  scroller.scrollTop = scroller.scrollHeight;
  Object.assign(view, { atEnd: true, endTop: scroller.scrollTop });
}

function offerLatest() {
  $('latest').hidden = view.atEnd || view.messages.length === 0 || (lastHeld() >= state.open.last && below() < 200);
}

// scrolled also runs when the layout has moved the end out of sight. Only scrolling up leaves the end.
function scrolled() {
  if (!view || !scroller.clientHeight) return;
  if (below() < 30 && lastHeld() >= state.open.last) Object.assign(view, { atEnd: true, endTop: scroller.scrollTop });
  else if (below() >= 30 && scroller.scrollTop < view.endTop) view.atEnd = false;
  offerLatest();
  extend();
  markRead();
}

on('push', (push, live) => {
  const { kind, conversation } = push.event;
  if (!view || conversation !== state.open.id) return;
  if (kind === 'EVENT_KIND_CATCH_UP') refreshTimeline();
  if (!push.message) return;
  const m = messageOf(push);
  if (kind === 'EVENT_KIND_EDIT') {
    view.edits.set(m.seq, newest(m));
    return merge([]);
  }
  if (live && !isMine(m)) speak(`${m.name}: ${m.body}`);
  if (view.atEnd && m.seq === lastHeld() + 1) merge([m]);
});

let lastOpen = null; // state.open at the last change
let changeTimer = 0;

on('changed', () => {
  const c = state.open;
  const was = lastOpen;
  lastOpen = c;
  if (was?.name !== c.name || (was.id && was.id !== c.id)) return; // another conversation: showTimeline follows
  if (c.first !== view.first) return showTimeline(); // a private room was left, or joined again
  if (c.read < was.read) view.keepUnread = true; // on another device
  if (c.unread && !was.unread && (document.hidden || !view.atEnd || c.unread > 1 || view.keepUnread)) view.readUpTo = c.read;
  changeTimer ||= setTimeout(() => { // the feed usually brings the message first
    changeTimer = 0;
    if (!view.loading) render();
    extend();
  }, 50);
});

scroller.onscroll = scrolled;
$('latest').onclick = showLatest;

scroller.onkeydown = (event) => {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (event.key === 'Escape') $('text').focus();
  if (!step || !view || event.altKey) return;
  event.preventDefault();
  const selected = event.target.closest('article');
  $(`m${selected ? Number(selected.id.slice(1)) + step : lastVisible()?.seq}`)?.focus();
};

new ResizeObserver(() => {
  if (view?.atEnd) followEnd();
  scrolled();
}).observe(scroller);

// Who comes back goes on where they stopped reading.
document.addEventListener('visibilitychange', () => {
  if (document.hidden || !view) return;
  if (view.atEnd && state.open.unread && !view.keepUnread && state.online) showTimeline();
  else scrolled();
});

// A room that one has not joined sends no events.
setInterval(() => {
  const c = state.open;
  if (c?.id && !c.member && !c.gone && state.online && !document.hidden) findConversation(c.id).catch(() => {});
}, 5000);
