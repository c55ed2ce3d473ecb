// One message in a timeline. describeRow decides all that a row shows, and renderRow draws it from that description alone.
// So a row needs to be drawn again exactly when its description changes.

/** @import { Conversation, Message } from './conversations.js' */
import { isWritable, linkTo } from './conversations.js';
import { avatar, button, el, fill } from './dom.js';
import { isRoom, state } from './state.js';
import { beginning, clock, dateAndTime, day, mentions, renderExcerpt, renderPlain, renderText } from './text.js';

const GROUP_MS = 5 * 60 * 1000;
const EDIT_MS = 24 * 3600 * 1000;
const LABELS = { reply: 'Reply', edit: 'Edit', unsend: 'Take back', markUnread: 'Mark unread', copyLink: 'Copy link' };

/** @typedef {keyof typeof LABELS} Action */
/** @typedef {ReturnType<typeof describeRow>} Row */

/** @param {Message} m */
export const isMine = (m) => m.author === state.me.uid;

/** @param {Message} m */
export const isEditable = (m) => isMine(m) && m.body !== '' && !m.notice && Date.now() - m.date < EDIT_MS;

/**
 * @param {Conversation} c @param {Message} m
 * @param {{previous?: Message, quoted?: Message, isNew: boolean}} around isNew: the line "New messages" stands above m
 */
export function describeRow(c, m, { previous, quoted, isNew }) {
  const { seq, name, date, body, notice } = m;
  const newDay = !previous || previous.day !== m.day;
  return {
    seq, name, date, body, notice, newDay, isNew,
    fromServers: m.author === 0, // a warning, or its end
    follows: m.author > 0 && !newDay && !isNew && !m.replyTo && !previous.notice && previous.author === m.author && date - previous.date < GROUP_MS,
    edited: m.edited > 0,
    mentionable: !isMine(m) && isRoom(c) ? state.me.name : '', // the row is marked if its body mentions this name
    isReply: m.replyTo > 0,
    quote: quoted && { href: linkTo(quoted.conversation, quoted.seq), name: quoted.name, body: beginning(quoted.body) },
    actions: actionsFor(c, m),
  };
}

/** @param {Conversation} c @param {Message} m */
function actionsFor(c, m) {
  /** @type {Action[]} */
  const actions = [];
  if (isWritable(c) && m.body) actions.push('reply');
  if (isWritable(c) && isEditable(m)) actions.push('edit');
  if (c.member && isEditable(m)) actions.push('unsend');
  if (c.member && !isMine(m)) actions.push('markUnread');
  if (m.body) actions.push('copyLink');
  return actions;
}

/** @param {Row} row @param {string} id of the message's element @param {(action: Action) => unknown} act */
export function renderRow(row, id, act) {
  const { name, date, body, follows } = row;
  const time = el('time', { title: dateAndTime(date) }, clock(date));
  const message = el('article', { id, tabIndex: -1 });
  message.dataset.seq = `${row.seq}`;
  if (row.notice) {
    fill(message, el('p.notice', el('b', name), ' ', renderNotice(body), ' ', time));
  } else {
    message.classList.toggle('follows', follows);
    message.classList.toggle('mentioned', row.mentionable !== '' && mentions(body, row.mentionable));
    const isWarning = row.fromServers && !body.startsWith('Resolved');
    if (row.fromServers) message.classList.add(isWarning ? 'warning' : 'resolved');
    fill(message, !follows && avatar(row.fromServers ? '✓!'[Number(isWarning)] : name), el('header', el(follows ? 'b.unseen' : 'b', name), ' ', time),
      row.isReply && body && renderQuote(row.quote),
      body ? renderText(body) : el('p.notice', 'This message was taken back.'),
      isWarning && state.me.admin && el('a', { href: '#/admin/cluster' }, 'Look at the cluster'),
      row.edited && body && el('small', 'edited'),
      el('div.actions', row.actions.map((action) => button(LABELS[action], () => act(action), '.quiet'))));
  }
  return el('li', row.newDay && el('h2.line', day(date)), row.isNew && el('h2.line.new', 'New messages'), message);
}

/** renderNotice gives a topic its own direction. @param {string} body */
function renderNotice(body) {
  const [, words, topic] = body.match(/^(set the topic: )(.*)$/s) ?? [];
  return topic ? [words, renderExcerpt(topic)] : el('bdi', body);
}

/** @param {Row['quote']} quote */
function renderQuote(quote) {
  if (!quote) return el('p.quote', 'In reply to an earlier message');
  return el('a.quote', { href: quote.href }, el('span.unseen', 'In reply to '), el('b', quote.name), ' ',
    renderPlain(quote.body || 'This message was taken back.'));
}
