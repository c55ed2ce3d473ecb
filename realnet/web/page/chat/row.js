// Renders one message in a timeline. describeRow computes a view model with everything that the row shows, and
// renderRow renders from that model alone. A row therefore needs re-rendering exactly when its model changes, and even
// then its unchanged parts are reused.

/** @import { Keep, Part } from '../lib/dom.js' */
/** @import { Conversation, Message } from './conversations.js' */
/** @import { Linked } from './linked.js' */
/** @import { Action } from './row_actions.js' */
import { avatar, el, icon, redraw } from '../lib/dom.js';
import { count } from '../lib/numbers.js';
import { isRoom, state } from '../lib/state.js';
import { activityOf, asPicture } from './activity.js';
import './activity_lists.js';
import {
  copyOf,
  filesOf,
  previewIn,
  renderBrief,
  renderFiles,
  renderPreview,
  textOf,
  whyNoText,
} from './attachments.js';
import { callLinkIn, renderCall } from './calls.js';
import { isSaved } from './choices.js';
import { isWritable } from './conversations.js';
import { isOnlyEmoji } from './lone_emoji.js';
import { mentionsReader } from './markup.js';
import { keywordHits, markMentions } from './mentions.js';
import { renderNotice } from './notices.js';
import { scheduling, withBotViews, withRichViews } from './on_demand.js';
import { REMINDER_AUTHOR, authorOf, avatarOf, hasAccount, headingOf, labelOf, nameOf, showPerson } from './people.js';
import { linkToMessage, linkToThread } from './places.js';
import { ACTIONS, offerActions, renderReactions } from './row_actions.js';
import { rootOf } from './span.js';
import { statusEmojiOf } from './status.js';
import { clock, dateAndTime, dayAndTime, dayKey, dayTitle, listed, renderText, timeOf, when } from './text.js';
import './typing.js';
import { newReplies } from './waiting.js';

const GROUP_MS = 5 * 60 * 1000;
const EDIT_MS = 24 * 3600 * 1000;
// A message with more lines than this is collapsed to the height set in page.css, with a "Show more" button.
const FOLD_LINES = 20;
const LINE = 110; // estimated characters per line on a wide screen

/**
 * The log indexes of the long messages that the user has expanded.
 * @type {Set<number>}
 */
const unfolded = new Set();

/**
 * The actions that a row delegates to its timeline.
 * @typedef {'reply' | 'edit' | 'unfold' | 'markUnread'} TimelineAction
 */
/** @typedef {(action: TimelineAction) => unknown} Act */
/** @typedef {ReturnType<typeof describeRow>} Row */

/** @param {Message} m */
export const isMine = (m) => m.author === state.me.uid;

/** @param {Message} m */
const isRecent = (m) => Date.now() - m.date < EDIT_MS;

/** @param {Message} m */
export const isEditable = (m) =>
  isMine(m) && m.body !== '' && !m.notice && (isRecent(m) || state.hello.policy.editAlways);

/**
 * @param {Conversation} c
 * @param {Message} m
 * @param {{
 *   previous?: Message,
 *   quoted?: Message,
 *   linked?: Linked[],
 *   isNew: boolean,
 *   inThread?: number,
 *   several?: boolean,
 * }} around the message's context. isNew puts the "New messages" divider above m. inThread is the root if the timeline
 *   shows a thread. several means that m represents a run of erased messages
 */
export function describeRow(c, m, { previous, quoted, linked = [], isNew, inThread = 0, several }) {
  const { conversation, seq, index, author, name, date, body, program } = m;
  const activity = activityOf(m);
  const root = rootOf(m);
  const newDay = !previous || dayKey(previous.date) !== dayKey(date);
  const pinnedBy = body && activity.pinnedBy;
  const refers = root ? !inThread && 'thread' : m.replyTo > 0 && 'quote';
  const continues =
    !newDay &&
    !previous.notice &&
    previous.author === m.author &&
    date - previous.date < GROUP_MS &&
    previous.seq !== inThread;
  const quotesMe = refers === 'quote' && quoted && isMine(quoted) && !quoted.notice;
  const thread = linkToThread(conversation, root || seq);
  const isFromParley = !author && c.partner === state.me.uid;
  return {
    conversation,
    seq,
    index,
    author,
    name,
    date,
    body,
    program,
    newDay,
    zoneChanges: state.zoneChanges,
    isNew,
    pinnedBy,
    refers,
    thread,
    link: inThread ? linkToThread(conversation, inThread, seq) : linkToMessage(m),
    notice: m.notice && body !== '',
    // mergeNotices sets the next two fields.
    people: /** @type {string[]} */ ([]),
    isMerged: false,
    absent: !body && whyNoText(m, several),
    files: m.files,
    call: callLinkIn(body),
    buttons: (body && m.blocks?.buttons) || [],
    version: Math.max(index, m.edited),
    // An authorless message in #parley is a server warning or its resolution. Elsewhere it is an imported message.
    fromServers: !author && c.name === '#parley',
    isFromParley,
    follows: author > 0 && !program && continues && !isNew && !refers && !pinnedBy,
    edited: m.edited > 0,
    mention: m.mention,
    mentionedAs: m.mentionedAs,
    keywords: keywordHits.describe(m),
    mentioned: (isRoom(c) || c.group) && mentionsReader(m, state.me, true, quotesMe),
    quote: quoted && describeQuote(quoted, root ? `${thread}/${seq}` : linkToMessage(quoted)),
    linked,
    alsoIn: inThread && m.placement === 'PLACEMENT_BOTH' ? (isRoom(c) ? c.name : 'the conversation') : '',
    reactions: body ? activity.reactions.map(describeReaction) : [],
    replies:
      !inThread &&
      activity.replies > 0 &&
      describeReplies({ ...activity, unread: activity.unread && newReplies(conversation, seq) }),
    actions: actionsFor(c, m, inThread, pinnedBy !== ''),
  };
}

/** @param {Message} m @param {string} href */
const describeQuote = ({ name, body, files, author, program, removedBy, authorErased, date }, href) => ({
  href,
  name,
  body,
  files,
  author,
  program,
  removedBy,
  authorErased,
  date,
});

/** @param {Received.Reaction} reaction */
export function describeReaction({ emoji, count: n, names, mine }) {
  const others = names.filter((name) => name !== state.me.name).map(labelOf);
  const unnamed = n - others.length - Number(mine);
  return {
    emoji: asPicture(emoji),
    n,
    mine,
    who: listed([...(mine ? ['You'] : []), ...others, ...(unnamed > 0 ? [count(unnamed, 'other')] : [])]),
  };
}

/** @param {Received.Activity} activity */
const describeReplies = ({ replies, repliers, lastReplyDate, unread }) => ({
  n: replies,
  repliers,
  who: listed(repliers.map(labelOf)),
  last: lastReplyDate,
  unread,
});

/** @param {Conversation} c @param {Message} m @param {number} inThread @param {boolean} isPinned */
function actionsFor(c, m, inThread, isPinned) {
  /** @type {Action[]} */
  const actions = [];
  const attaches = isWritable(c) && m.body;
  if (attaches) actions.push('react');
  const hasThread = !inThread && (rootOf(m) || m.seq) >= c.first;
  if (attaches && hasThread) actions.push('thread');
  if (isWritable(c) && m.body && !inThread && !c.repliesOnly) actions.push('reply');
  if (attaches) actions.push(isPinned ? 'unpin' : 'pin');
  const hasMark = !inThread || (inThread >= c.first && m.seq > inThread);
  if (c.member && m.body && !isMine(m) && hasMark) actions.push('markUnread');
  if (m.body) actions.push('forward', 'copyLink');
  if (textOf(m)) actions.push('copyText');
  if (m.body) actions.push(isSaved(m) ? 'unsave' : 'save');
  if (m.body) actions.push('remind');
  if (isWritable(c) && isEditable(m)) actions.push('edit');
  const isOwn = isMine(m) && m.body && !m.notice;
  if (c.member && isOwn && (isRecent(m) || state.takesBackAlways)) actions.push('unsend');
  else if (m.body && m.author) {
    if (!isMine(m)) actions.push('report');
    if (isRoom(c) && (c.owner || state.me.admin)) actions.push('remove');
  }
  return actions;
}

/**
 * @param {Row} row
 * @param {string} id the ID of the message's element
 * @param {Act} act
 * @param {Element} [item] the row's previous element, to update in place
 */
export const renderRow = (row, id, act, item = el('li')) =>
  redraw(item, (keep) => [
    row.newDay && el('h2.line', timeOf(row.date, dayTitle)),
    row.isNew && el('h2.line.new', 'New messages'),
    drawMessage(
      keep(id, () => rovingArticle(id)),
      row,
      act,
    ),
  ]);

/** @param {HTMLElement} message @param {Row} row @param {Act} act */
function drawMessage(message, row, act) {
  const { body, notice, fromServers } = row;
  const classes = {
    follows: row.follows,
    mentioned: row.mentioned,
    warning: isWarning(row),
    resolved: fromServers && !isWarning(row),
  };
  for (const [name, isOn] of Object.entries(classes)) message.classList.toggle(name, !notice && Boolean(isOn));
  message.dataset.seq = `${row.seq}`;
  if (row.isMerged) return redraw(message, () => []);
  // A system notice has no actions, except that one with user-written text, such as a new topic, can be reported or
  // removed.
  const actions = row.actions.filter(
    (action) => !notice || (/^(set|renamed) /.test(body) && /report|remove/.test(action)),
  );
  const poll = !notice && body.startsWith('Poll: ') && textOf(row);
  redraw(message, (keep) => [
    renderPin(row),
    notice
      ? keep(['notice', body, row.name, row.people, row.zoneChanges], () =>
          el('p.notice', renderNotice(row), ' ', renderClock(row)),
        )
      : renderSaid(keep, row, message.id, act),
    keep(['reactions', row.reactions, actions, poll], () => renderReactions(row, message.id)),
    keep(['replies', row.replies], () => renderReplies(row)),
    offerActions(message, { ...row, actions }, act),
  ]);
  const card = poll && message.querySelector(':scope > .body');
  if (card) withRichViews(card, (loaded) => loaded.drawPoll(card, row));
  const buttons = /** @type {HTMLElement | null} */ (message.querySelector(':scope > .bot-buttons:empty'));
  if (buttons) withBotViews(buttons, (loaded) => loaded.drawButtons(buttons, row, message.id));
  setStops(message, message.contains(document.activeElement) ? 0 : -1);
  return message;
}

/** @param {Row} row */
const isWarning = ({ fromServers, body }) => fromServers && !body.startsWith('Resolved');

/** @param {Row} row */
const renderClock = ({ date }) => el('time', { title: dateAndTime(date) }, clock(date));

/** @param {Keep} keep @param {Row} row @param {string} id @param {Act} act */
function renderSaid(keep, row, id, act) {
  const { body, edited, alsoIn } = row;
  const section = body.startsWith('A message was reported') ? 'reports' : 'cluster';
  return [
    keep(['author', row.name, row.author, row.follows, row.zoneChanges], () => renderAuthor(row)),
    row.refers && body && keep(['quote', row.quote], () => renderQuote(row)),
    body ? renderContent(keep, row, row.linked, id, act) : el('p.notice', row.absent),
    row.buttons.length && keep(['buttons', row.version, row.actions.includes('react')], () => el('div.bot-buttons')),
    body && row.isFromParley && keep('reminder', () => renderReminder(row)),
    isWarning(row) && state.me.admin && el('a', { href: `#/admin/${section}` }, `View ${section}`),
    body &&
      (edited || alsoIn) &&
      el('small', edited && 'edited', edited && alsoIn && ' · ', alsoIn && ['Also sent to ', el('bdi', alsoIn)]),
    row.keywords && el('small.keywords', row.keywords),
    row.actions.includes('unsave') && el('small.saved', icon(ACTIONS.save.lines), 'Saved'),
  ];
}

/**
 * renderReminder returns an empty element for the buttons below a delivered reminder or a notice about a scheduled
 * message. The module parts/later fills it and keeps it up to date.
 * @param {Row} row
 */
function renderReminder({ conversation, seq, index, body }) {
  const node = el('div.at-reminder');
  Object.assign(node.dataset, { at: `${conversation}/${seq}`, index, lead: body.split(':')[0] });
  // If loading fails, parts/later fills the placeholder when it eventually starts.
  scheduling().then(
    (loaded) => loaded.drawAtMessage(node),
    () => {},
  );
  return node;
}

/** @param {Row} row */
function renderAuthor(row) {
  const { name, follows, fromServers } = row;
  const showAuthor = () => showPerson(name);
  const hasCard = !follows && row.author > 0 && hasAccount(name);
  const author = el(follows ? 'b.unseen' : 'b', fromServers ? name : authorOf(name, row.program));
  return [
    !follows &&
      (fromServers
        ? avatar('✓!'[Number(isWarning(row))])
        : Object.assign(avatarOf(name), hasCard && { onclick: showAuthor })),
    el(
      'header',
      hasCard ? el('button.author.roving', { onclick: showAuthor }, author, el('span.unseen', ', profile')) : author,
      hasCard && statusEmojiOf(name),
      ' ',
      renderClock(row),
    ),
  ];
}

/**
 * renderContent renders a message's text, its linked messages, its link preview and its attachments.
 * @param {Keep} keep
 * @param {Row | Message} m
 * @param {Linked[]} linked
 * @param {string} id
 * @param {Act} act
 * @returns {Part}
 */
function renderContent(keep, m, linked, id, act) {
  const text = textOf(m);
  const call = callLinkIn(m.body);
  const preview = previewIn(m);
  const files = filesOf(m);
  const hashes = linked.map(({ hash }) => hash);
  return [
    call && keep(['call', call], () => renderCall(call)),
    text &&
      !call &&
      keep(['text', text, hashes, m.mention, m.mentionedAs], () => {
        const body = markMentions(renderText(text, hashes), m);
        body.classList.toggle('large', isOnlyEmoji(text));
        return renderFolded(body, m.index, id, act);
      }),
    linked.map((other) =>
      drawLinked(
        keep(other.hash, () => el('div.linked')),
        other,
        id + other.hash.replace(/\D+/g, '-'),
        act,
      ),
    ),
    preview && keep(preview, () => renderPreview(m)),
    files.length && keep(files, () => renderFiles({ ...m, files }, id)),
  ];
}

/** @param {HTMLElement} card @param {Linked} linked @param {string} id @param {Act} act */
const drawLinked = (card, { m, place, isForward, linked }, id, act) =>
  redraw(card, (keep) => {
    const sign = isForward && [icon(ACTIONS.forward.lines), el('span.unseen', 'Forwarded: ')];
    if (!m) return el('p.notice', sign, 'This message is private or was erased.');
    // A reaction to this message would not count in the poll, so a link replaces the poll's line on how to vote.
    const isPoll = /^Poll: .*\n1\. .*\n2\. /.test(m.body);
    const shown = isPoll ? { ...m, body: copyOf(m) } : m;
    return [
      keep(['origin', m.name, place, isForward], () =>
        el('a', { id, href: linkToMessage(m) }, sign, renderOrigin({ in: place, author: m.name }, m)),
      ),
      m.body ? renderContent(keep, shown, linked, id, act) : el('p.notice', whyNoText(m)),
      isPoll && keep('vote', () => el('a', { href: linkToMessage(m) }, 'Vote in the original poll')),
      m.body && m.edited > 0 && el('small', 'edited'),
    ];
  });

/**
 * renderFolded collapses a long message and adds a "Show more" button. It estimates the height from the text, because
 * measuring each row would force a layout.
 * @param {HTMLElement} body
 * @param {number} index the message's log index
 * @param {string} id
 * @param {Act} act
 */
function renderFolded(body, index, id, act) {
  const lines = [...body.querySelectorAll('p, pre, blockquote, li, tr, h3')].flatMap((block) =>
    block.textContent.split('\n'),
  );
  if (lines.reduce((sum, line) => sum + (Math.ceil(line.length / LINE) || 1), 0) <= FOLD_LINES) return body;
  const toggle = el('button.link.roving', { id: `${id}-fold` });
  const draw = () => {
    const isFolded = body.classList.toggle('folded', !unfolded.has(index));
    Object.assign(toggle, { textContent: isFolded ? 'Show more' : 'Show less', ariaExpanded: `${!isFolded}` });
  };
  toggle.onclick = () => {
    const folds = unfolded.delete(index);
    if (!folds) unfolded.add(index);
    draw();
    if (folds) toggle.scrollIntoView({ block: 'nearest' });
    else act('unfold');
  };
  // Expand the text when the keyboard focus reaches a link inside it.
  body.addEventListener('focusin', () => body.matches('.folded:has(:focus-visible)') && toggle.click());
  draw();
  return [body, el('div.fold', toggle)];
}

/** @param {HTMLElement} message @param {number} tabIndex */
const setStops = (message, tabIndex) =>
  message.querySelectorAll('.roving, a[href]').forEach((node) => Object.assign(node, { tabIndex }));

/**
 * rovingArticle creates a message element with a roving tabindex: its links and controls are tab stops only while it
 * has the focus. A busy room would otherwise have hundreds of tab stops.
 * @param {string} id
 */
function rovingArticle(id) {
  const message = el('article', { id, tabIndex: -1 });
  message.addEventListener('focusin', () => setStops(message, 0));
  message.addEventListener('focusout', () => setStops(message, -1));
  return message;
}

/** @param {Row} row */
const renderPin = ({ pinnedBy }) =>
  pinnedBy &&
  el('small.pinned', icon(ACTIONS.pin.lines), 'Pinned by ', pinnedBy === state.me.name ? 'you' : nameOf(pinnedBy));

/** @param {Row} row */
function renderReplies({ replies, thread }) {
  return (
    replies &&
    el(
      'a.replies.roving',
      { href: thread, title: replies.who },
      el(
        'span.faces',
        replies.repliers.slice(0, 3).map((name) => avatarOf(name)),
      ),
      el('b', count(replies.n, 'reply', 'replies')),
      el('span.unseen', ` by ${replies.who}, `),
      replies.unread && el('span.badge.mention', `${replies.unread} new`),
      ' ',
      el('small', el('span', 'Last reply '), timeOf(replies.last, when)),
    )
  );
}

/** @param {Row} row */
function renderQuote({ quote, refers }) {
  if (!quote)
    return el('p.quote', refers === 'thread' ? 'Replied in an earlier thread' : 'In reply to an earlier message');
  const lead =
    refers === 'thread'
      ? el('b', 'Replied in a thread:')
      : [el('span.unseen', 'In reply to '), el('b', authorOf(quote.name, quote.program))];
  return el('a.quote', { href: quote.href }, lead, ' ', renderBrief(quote));
}

/**
 * renderOrigin renders the author, conversation and time of a message in search results or a list.
 * @param {Received.Hit} hit
 * @param {Received.Message} m
 */
export function renderOrigin({ in: where, author }, m) {
  const place = headingOf({ name: where });
  const isReminder = !m.author && where === state.me.name;
  return el(
    'small.origin',
    el('b', authorOf(isReminder ? REMINDER_AUTHOR : author, m.program)),
    isRoom({ name: where }) ? [' in ', place] : [' to ', where === author || isReminder ? 'you' : place],
    rootOf(m) && ', in a thread',
    ' · ',
    timeOf(m.date, dayAndTime),
  );
}
