// Typing indicators. They never enter the log and may be lost, so they bypass the outbox.

import { el, fill } from '../lib/dom.js';
import { on, state } from '../lib/state.js';
import { call, send } from '../net/connection.js';
import { pushedMessage } from './conversations.js';
import { nameOf } from './people.js';

const EVERY_MS = 3000; // matches replica.TypingEvery

/**
 * Maps the indicator element under each composer to that composer's conversation and thread.
 * @type {Map<HTMLElement, string>}
 */
const lines = new Map();
/**
 * The users who are typing, keyed by conversation, thread and account.
 * @type {Map<string, {place: string, name: string, timer: number}>}
 */
const typists = new Map();
let told = { place: '', at: 0 };

/** @param {number} conversation @param {number} root */
const placeOf = (conversation, root) => `${conversation}/${root}`;

function render() {
  for (const [line, place] of lines) {
    const names = [...typists.values()].filter((t) => t.place === place).map((t) => t.name);
    const who = names.length > 2 ? 'Several people' : names.map((name, i) => [i > 0 && ' and ', el('b', nameOf(name))]);
    fill(line, names.length > 0 && [who, names.length > 1 ? ' are typing…' : ' is typing…']);
  }
}

/** @param {string} key */
function forget(key) {
  clearTimeout(typists.get(key)?.timer);
  if (typists.delete(key)) render();
}

on('composing', (line, c, root) => {
  if (lines.get(line) === placeOf(c.id, root)) return;
  lines.set(line, placeOf(c.id, root));
  render();
  tellScreen();
});

// tellScreen tells the server which conversations are visible. The server sends typing indicators only for those, and
// defers other conversations' reactions until the next frame.
function tellScreen() {
  if (state.online)
    send({ screen: { conversations: document.hidden ? [] : [...lines.values()].map((place) => parseInt(place)) } });
}
on('online', tellScreen);
document.addEventListener('visibilitychange', tellScreen);

on('typed', (c, root) => {
  const [place, at] = [placeOf(c.id, root), performance.now()];
  if (!c.id || !state.online || (told.place === place && at - told.at < EVERY_MS)) return;
  told = { place, at };
  call({ typing: { in: { id: c.id }, root } });
});

on('typist', ({ conversation, root, uid, name }) => {
  const place = placeOf(conversation, root);
  const key = `${place} ${uid}`;
  clearTimeout(typists.get(key)?.timer);
  typists.set(key, { place, name, timer: setTimeout(forget, 2 * EVERY_MS, key) });
  render();
});

on('push', (push) => {
  const m = push.event.kind === 'EVENT_KIND_MESSAGE' && pushedMessage(push);
  if (!m) return;
  if (m.author === state.me.uid) told.place = ''; // announce typing of the next message immediately
  for (const root of [0, m.replyTo]) forget(`${placeOf(m.conversation, root)} ${m.author}`);
});
