// Renders the list of scheduled messages and reminders (Later), its count in the sidebar, and the buttons below a
// delivered reminder.

/** @import { Child } from '../../lib/dom.js' */
/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Item } from './items.js' */
import { $, button, el, fill, leadBackHere, reconcile, theDialog } from '../../lib/dom.js';
import { isRoom, on, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { explain } from '../../net/refusals.js';
import { showLater } from '../../chat/activity_lists.js';
import { renderBrief, renderClip, textOf } from '../../chat/attachments.js';
import { joined, linkTo } from '../../chat/conversations.js';
import { copyText } from '../../chat/copy_link.js';
import { LinkedMessages } from '../../chat/linked.js';
import { fileViews } from '../../chat/on_demand.js';
import { wholeLink } from '../../chat/own_links.js';
import { isOnScreen } from '../../chat/panel.js';
import { headingOf, titleOf } from '../../chat/people.js';
import { linkToMessage, linkToThread } from '../../chat/places.js';
import { renderOrigin } from '../../chat/row.js';
import { renderText, timeOf } from '../../chat/text.js';
import { agree, change, putOff, resume } from './forms.js';
import {
  allItems,
  hasItems,
  hasReminded,
  isFor,
  isMessage,
  isOwnReminder,
  isStatusEnd,
  isStuck,
  manage,
  onItems,
  readItems,
} from './items.js';
import { newReminder } from './new_reminder.js';
import { maySkip, readRoomReminders, roomReminders, skip } from './room_reminders.js';
import { dueText, repeatText } from './time_field.js';

const ROWS = 50; // the rows shown initially, and added by each "Show more"
const DRAW_MS = 50;

/**
 * Messages for the error codes whose usual wording doesn't suit a past scheduled send.
 * @type {Record<string, string | undefined>}
 */
const CAUSES = {
  E_SUSPENDED: 'Your account was suspended or signed out by your SSO provider at the time.',
  E_NO_SUCH_USER: 'A recipient’s account was deleted.',
  E_NOT_MEMBER: 'You were not in the room.',
  E_NO_SUCH_FILE: 'One of its files is no longer available.',
  E_FILE_LOST: 'One of its files is lost.',
};

// The message that a reminder is about is fetched like a linked message, so it is shown only if the user can still read
// it.
const linked = new LinkedMessages(drawSoon);
const rows = el('ul.later');
const below = el('div');
let limit = ROWS;
let drawTimer = 0;

/** @param {Item} item */
const conversationOf = (item) => joined().find((c) => isFor(item, c));

/**
 * The conversation and message that a reminder is about.
 * @typedef {{about?: {id: number, name: string} | null, aboutSeq?: number}} Subject
 */

/**
 * subjectIn finds the message that a delivered reminder is about by parsing the reminder's text. The list of reminders
 * no longer has that information once the reminder is done or has fired again.
 * @param {string} lead the start of the text, such as "Reminder about message 12 in #ops"
 * @returns {Subject}
 */
function subjectIn(lead) {
  const [, seq, name] = lead.match(/^Reminder about message (\d+) (?:in|with) (.+)/) ?? [];
  const about = joined().find((c) => c.name === name);
  return about ? { about, aboutSeq: Number(seq) } : {};
}

/**
 * aboutOf returns the message that a reminder is about, once it has loaded.
 * @param {Subject} subject
 */
const aboutOf = ({ about, aboutSeq }) =>
  about?.name ? linked.of(wholeLink(linkTo(about.id, aboutSeq))).at(0) : undefined;

/** @param {Subject} subject */
function renderAbout(subject) {
  const about = aboutOf(subject);
  if (!subject.aboutSeq || (subject.about?.name && !about)) return null;
  if (!about?.m) return el('div.linked', el('p.notice', 'This message is private or was erased.'));
  const { m, place } = about;
  return el(
    'div.linked',
    el('a', { href: linkToMessage(m) }, renderOrigin({ in: place, author: m.name }, m)),
    el('p', renderBrief(m, '…')),
  );
}

/** @param {Item} item */
function renderTarget(item) {
  if (!item.to) return isStatusEnd(item) ? 'Your status expires' : 'Reminder for you';
  const c = conversationOf(item);
  const root = item.placement === 'PLACEMENT_THREAD' || item.placement === 'PLACEMENT_BOTH' ? item.replyTo : 0;
  const name = headingOf(c ?? { name: item.to });
  const place = root ? ['a thread', isRoom({ name: item.to }) ? ' in ' : ' with ', name] : name;
  return [
    isMessage(item) ? 'To ' : 'Reminder for ',
    c ? el('a', { href: root ? linkToThread(c.id, root) : linkTo(c.id) }, place) : place,
  ];
}

/**
 * isInReview reports whether a scheduled message or reminder is held for review, because someone else may have had
 * access to the account. The label matches chat.ReviewLabel.
 * @param {Item} item
 */
const isInReview = (item) => item.state === 'SCHEDULED_STATE_HELD' && item.label === 'review';

/**
 * troubleOf describes why a scheduled message or reminder was held, failed or was sent late. It returns an empty string
 * otherwise.
 * @param {Item} item
 */
function troubleOf(item) {
  const { state: outcome, cause, label, due, lastDue, repeat } = item;
  if (isInReview(item))
    return `Held for review: someone else may have had access to your account. It was scheduled for ${dueText(lastDue)}.`;
  if (outcome === 'SCHEDULED_STATE_SENT_LATE') return `It was due on ${dueText(lastDue)} and was sent late.`;
  const lead = `Not sent on ${dueText(lastDue)}.`;
  if (outcome === 'SCHEDULED_STATE_HELD')
    return `${lead} The cluster was restored from a backup, so it may have been sent already.`;
  if (outcome !== 'SCHEDULED_STATE_FAILED') return '';
  if (label === 'paused') return `${lead} This bot was paused at the time.`;
  const stopped = repeat && !due ? ' Change it to resume the schedule.' : '';
  return `${lead} ${CAUSES[cause] ?? explain(cause, { result: { label } })}${stopped}`;
}

/** @param {Item} item @param {string} label @param {() => unknown} action */
const control = (item, label, action) =>
  Object.assign(button(label, action, '.quiet'), { id: `later${item.id}-${label.split(' ')[0]}` });

/** @param {Item} item */
function renderActions(item) {
  if (item.state === 'SCHEDULED_STATE_SENT_LATE') return null;
  const isOver = hasReminded(item) && !item.due;
  const maySend = !isStatusEnd(item) && (item.to || isStuck(item));
  const audience = item.to ? titleOf({ name: item.to }) : 'you';
  const loss = isStatusEnd(item)
    ? 'Your status will no longer clear automatically.'
    : `It will not be sent${item.repeat ? ' again' : ''}, and its text${item.files.length > 0 ? ' and files' : ''} will be deleted.`;
  return el(
    'div.item-actions',
    hasReminded(item) && [
      control(item, 'Done', () => manage(item, 'DONE')),
      control(item, 'Snooze', () => putOff(item)),
    ],
    isInReview(item) && (item.repeat || item.lastDue > Date.now()) && control(item, 'Resume', () => resume(item)),
    !isOver && control(item, 'Change', () => change(item, conversationOf(item))),
    maySend &&
      control(item, 'Send now', () =>
        agree(item, 'SEND_NOW', 'Send now', `It will be sent to ${audience} immediately.`),
      ),
    isStuck(item) && item.due > 0 && control(item, 'Skip this time', () => manage(item, 'DONE')),
    !isStuck(item) && maySkip(item) && control(item, 'Skip next', () => skip(item)),
    isStuck(item) && textOf(item) && control(item, 'Copy text', () => copyText(textOf(item))),
    !isOver && control(item, 'Delete', () => agree(item, 'CANCEL', 'Delete', loss)),
  );
}

/** @param {Item} item */
function renderItem(item) {
  const trouble = troubleOf(item);
  const text = textOf(item) && Object.assign(renderText(textOf(item)), { className: 'written' });
  const files = item.files.map((f) => el('p.name', renderClip(f.name)));
  if (files.length > 0)
    fileViews().then(
      ({ downloadLink }) => item.files.forEach((f, i) => f.lost || fill(files[i], downloadLink(f, renderClip(f.name)))),
      () => {}, // on failure, the names are shown without links
    );
  return el(
    isStuck(item) ? 'li.stuck' : hasReminded(item) ? 'li.reminded' : 'li',
    el('div.target', el('b', renderTarget(item)), ' ', item.due && timeOf(item.due, dueText)),
    hasReminded(item) && el('small', item.lastDue ? `Delivered on ${dueText(item.lastDue)}.` : 'Delivered.'),
    item.repeat && el('small', repeatText(item.repeat)),
    trouble && el('p.trouble', trouble),
    text,
    files,
    renderAbout(item),
    renderActions(item),
  );
}

/**
 * keyOf returns a key that changes whenever the row of a scheduled message or reminder needs re-rendering.
 * @param {Item} item
 */
const keyOf = (item) => JSON.stringify([item, aboutOf(item), conversationOf(item)?.name, state.zoneChanges]);

/**
 * rank returns the sort key that puts failed or held entries first, then delivered reminders, and then everything that
 * is still scheduled.
 * @param {Item} item
 */
const rank = (item) => (isStuck(item) ? 0 : hasReminded(item) ? 1 : 2);

function drawList() {
  const all = [...allItems()].sort((a, b) => rank(a) - rank(b));
  const hadFocus = rows.contains(document.activeElement);
  reconcile(rows, all.slice(0, limit), keyOf, renderItem);
  if (hadFocus && !rows.contains(document.activeElement)) $(theDialog().open ? 'dialog-title' : 'panel-title').focus();
  reconcile(below, all.length > limit ? ['more'] : all.length > 0 ? [] : ['none'], String, (what) =>
    what === 'none'
      ? el(
          'p.hint',
          'Nothing is scheduled. To send a message later, choose the arrow next to Send. ',
          'Only you can see this list. Saved messages are under Saved.',
        )
      : button('Show more', () => {
          limit += ROWS;
          drawList();
        }),
  );
}

/**
 * showList returns the content of the Later panel. While offline, it shows the cached items.
 * @returns {Promise<Child>}
 */
export async function showList() {
  if (!hasItems()) await readItems(askNow);
  limit = ROWS;
  drawList();
  readRoomReminders();
  if (theDialog().querySelector('.later-panel')) leadBackHere('Later', showLater);
  return [el('div.buttons', button('New reminder', newReminder)), rows, below, roomReminders];
}

/**
 * drawAtMessage fills the placeholder that chat/row.js leaves below a reminder or a notice about a scheduled item.
 * @param {HTMLElement} node
 */
export function drawAtMessage(node) {
  const { at, index, lead = '' } = node.dataset;
  const item = allItems().find((other) => isOwnReminder(other) && `${other.sentIn}/${other.sentSeq}` === at);
  const message = node.contains(document.activeElement) && node.closest('article');
  if (item) reconcile(node, [item], keyOf, renderOpenReminder);
  else if (lead.startsWith('Scheduled ')) reconcile(node, [lead], String, () => button('Open Later', showLater));
  else {
    const subject = subjectIn(lead);
    const about = aboutOf(subject);
    // Ignore a message that is newer than the reminder, because it belongs to another conversation that has since taken
    // the name.
    const found = about && (about.m?.index ?? 0) < Number(index) ? [about] : [];
    reconcile(node, found, JSON.stringify, () => el('div', renderAbout(subject)));
  }
  if (message && !node.contains(document.activeElement)) message.focus();
}

/** @param {Item} item */
const renderOpenReminder = (item) =>
  el(
    'div',
    renderAbout(item),
    hasReminded(item) &&
      el(
        'div.buttons',
        button('Done', () => manage(item, 'DONE')),
        button('Snooze', () => putOff(item)),
      ),
    item.due && el('small', `Snoozed until ${dueText(item.due)}.`),
  );

function drawCount() {
  const [stuck, reminded] = [isStuck, hasReminded].map((is) => allItems().filter(is).length);
  const badge = stuck ? ['unsent', `${stuck}`, ' not sent'] : reminded ? ['mention', `${reminded}`, ' to do'] : null;
  reconcile(/** @type {Element} */ ($('later').lastElementChild), badge ? [badge] : [], String, ([style, n, spoken]) =>
    el('span', { className: `badge ${style}` }, n, el('span.unseen', spoken)),
  );
}

function draw() {
  const atMessages = /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('.at-reminder'));
  atMessages.forEach(drawAtMessage);
  drawCount();
  if (isOnScreen(rows)) return drawList();
  // Clear the hidden list, because Back may show it again and it must not retain deleted text.
  fill(rows);
  if (atMessages.length === 0) linked.clear();
}

// drawSoon coalesces redraws, because each reminder in a conversation fetches its message separately.
function drawSoon() {
  drawTimer ||= setTimeout(() => {
    drawTimer = 0;
    draw();
  }, DRAW_MS);
}

onItems(draw);
on('zoneChanged', draw);
on('returnedToPanel', draw);
