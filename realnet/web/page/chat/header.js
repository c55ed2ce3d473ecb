// Renders the header above the messages: the conversation's title, member count or local time, and topic.

/** @import { Conversation } from './conversations.js' */
import { directed } from '../lib/direction.js';
import { $, fill, icon } from '../lib/dom.js';
import { count } from '../lib/numbers.js';
import { isRoom, on, state } from '../lib/state.js';
import { refreshConversation } from './conversations.js';
import { localTimeOf } from './local_time.js';
import { groupOf, headingOf, personOf } from './people.js';
import { LOCK } from './room_name.js';
import { renderLine } from './text.js';

// How long a room must stay open before its member count is refetched.
const RECOUNT_MS = 1000;

let timer = 0;
let nextMinute = 0;
const lock = icon(LOCK);
lock.removeAttribute('aria-hidden');
lock.setAttribute('aria-label', 'Private');
lock.setAttribute('role', 'img');

/** @param {Conversation} c */
export function renderHeader(c) {
  const partner = c.partner ? personOf(c.name) : undefined;
  fill($('title'), headingOf(c), c.name === state.me.name && ' (you)', isRoom(c) && c.private && lock);
  renderDetail(c);
  directed(fill($('topic'), c.group ? groupOf(c) : renderLine(c.topic || partner?.status || partner?.title)));
  $('details').hidden = c.gone;
}

/**
 * renderDetail shows a room's member count, or the local time of a DM's other user.
 * @param {Conversation} c
 */
function renderDetail(c) {
  const localTime = c.partner && c.partner !== state.me.uid ? localTimeOf(personOf(c.name)) : '';
  fill($('member-count'), isRoom(c) ? c.members && count(c.members, 'member') : localTime);
  clearTimeout(nextMinute);
  if (localTime) nextMinute = setTimeout(() => renderDetail(c), 60000 - (Date.now() % 60000));
}

/**
 * renderPlainHeader renders the header of a view that isn't a conversation.
 * @param {string} title
 */
export function renderPlainHeader(title) {
  fill($('title'), title);
  clearTimeout(nextMinute);
  fill($('member-count'));
  fill($('topic'));
  $('details').hidden = true;
}

// No event announces that someone has joined or left a public room, so its cached member count may be out of date.
on('opened', () => {
  const c = state.open;
  clearTimeout(timer);
  if (c?.member && isRoom(c) && !state.thread)
    timer = setTimeout(() => state.online && refreshConversation(c.id), RECOUNT_MS);
});
