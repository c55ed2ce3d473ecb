// Lists other users' recurring reminders in the rooms that the user manages, and skips occurrences. The servers don't
// list a reminder's text. It is read from the last posted message, so it respects edits, deletions and permissions.

/** @import { Item } from './items.js' */
import { button, dialog, el, fill, form, offerCancel, reconcile, toast } from '../../lib/dom.js';
import { on, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { joined, linkTo } from '../../chat/conversations.js';
import { LinkedMessages } from '../../chat/linked.js';
import { wholeLink } from '../../chat/own_links.js';
import { isOnScreen } from '../../chat/panel.js';
import { headingOf, labelOf } from '../../chat/people.js';
import { renderText, timeOf } from '../../chat/text.js';
import { asOthersRead, checkSize, ending, textField } from './forms.js';
import { runOn } from './items.js';
import { dueText, nextOccurrence, repeatText } from './time_field.js';

const PAGE = 500;

const posted = new LinkedMessages(draw);
const rows = el('ul.later');
const failure = el('p.trouble');
/** @type {Item[]} */
let reminders = [];
let readings = 0;

export const roomReminders = el('section.room-reminders', { hidden: true }, el('h2', 'Room reminders'), failure, rows);

/** readRoomReminders fetches the reminders. It runs whenever the list is shown, because no event announces changes. */
export async function readRoomReminders() {
  const reading = ++readings;
  fill(rows); // the texts may have been deleted while the list was closed
  /** @type {Item[]} */
  const all = [];
  let trouble = '';
  try {
    for (let more = true; more;) {
      const { scheduled } = await askNow({ listRoomReminders: { after: all.at(-1)?.id, limit: PAGE } });
      all.push(...scheduled.list);
      ({ more } = scheduled);
    }
  } catch (error) {
    trouble = /** @type {Error} */ (error).message;
  }
  if (reading !== readings) return;
  reminders = all.filter((item) => item.author !== state.me.name);
  fill(failure, trouble);
  draw();
}

/**
 * postedText returns the text of a reminder's last posted message. It is empty until that has loaded, or if the user
 * can't read it.
 * @param {Item} item
 */
function postedText({ sentIn, sentSeq }) {
  const m = sentSeq ? posted.of(wholeLink(linkTo(sentIn, sentSeq)), 1).at(0)?.m : undefined;
  return m?.body.replace(/^Reminder: /, '') ?? '';
}

/** @param {Item} item @param {'SKIP' | 'CANCEL' | 'TAKE_OVER'} op @param {{due?: number, body?: string}} [fields] */
const manage = ({ id, to }, op, fields) =>
  runOn([id], { manageReminder: { id, op: `REMINDER_OP_${op}`, room: to, ...fields } }).finally(readRoomReminders);

/**
 * maySkip reports whether the next occurrence of a recurring reminder can be skipped. It applies to both room reminders
 * and the user's own.
 * @param {Item} item
 */
export const maySkip = (item) => Boolean(item.repeat) && item.due > 0;

/** @param {Item} item */
export function skip(item) {
  const due = nextOccurrence(item);
  const skipped = `It will not be sent on ${dueText(item.due)}, and will resume on ${dueText(due)}.`;
  confirm(item, 'Skip', skipped, () => manage(item, 'SKIP', { due }));
}

/** @param {Item} item */
const notice = ({ author }) => (author ? ` ${labelOf(author)} will be notified.` : '');

/** @param {Item} item @param {'Skip' | 'Delete'} label @param {string} consequence @param {() => unknown} action */
function confirm(item, label, consequence, action) {
  const end = ending();
  const submit = async () => {
    await action();
    if (node.isConnected) end();
  };
  const node = form(el('p', consequence, notice(item)), label, submit, label === 'Delete' ? '.danger' : '.primary');
  dialog(`${label} this reminder?`, node);
  offerCancel();
}

/** @param {Item} item */
function takeOver(item) {
  const end = ending();
  const show = () => dialog('Take over this reminder', node);
  const hint = el('p.hint', 'It will keep its schedule and post in your name.', notice(item));
  const node = form([textField('Text', postedText(item), true), hint], 'Take over', async ({ text }) => {
    const room = joined().find((c) => c.id === item.toUid);
    const body = await asOthersRead(text.trim(), room, show, postedText(item));
    if (body === null) return;
    checkSize(body, false);
    const due = item.due > Date.now() ? item.due : nextOccurrence(item);
    await manage(item, 'TAKE_OVER', { due, body });
    toast(`The reminder is now yours. It will next post on ${dueText(due)}.`);
    if (node.isConnected) end();
  });
  show();
}

/** @param {Item} item */
function renderReminder(item) {
  const text = postedText(item);
  const remove = () => confirm(item, 'Delete', 'It will never post again.', () => manage(item, 'CANCEL'));
  return el(
    item.due ? 'li' : 'li.stuck',
    el('div.target', el('b', headingOf({ name: item.to })), ' ', item.due && timeOf(item.due, dueText)),
    el('small', item.repeat && repeatText(item.repeat), ` · set by ${labelOf(item.author)}`),
    !item.due && el('p.trouble', 'This reminder has stopped. Take it over to keep it.'),
    text ? Object.assign(renderText(text), { className: 'written' }) : el('p.notice', 'Its text is not available.'),
    el(
      'div.item-actions',
      button('Take over', () => takeOver(item), '.quiet'),
      maySkip(item) && button('Skip next', () => skip(item), '.quiet'),
      button('Delete', remove, '.quiet'),
    ),
  );
}

function draw() {
  roomReminders.hidden = reminders.length === 0 && !failure.textContent;
  if (!isOnScreen(roomReminders)) posted.clear();
  reconcile(
    rows,
    // Clear the hidden list, because Back may show it again and it must not retain deleted text.
    isOnScreen(roomReminders) ? reminders : [],
    (item) => JSON.stringify([item, postedText(item), state.zoneChanges]),
    renderReminder,
  );
}

on('zoneChanged', draw);
on('returnedToPanel', () => isOnScreen(roomReminders) && readRoomReminders());
