// The dialogs for reporting and removing a message, and the badge that shows administrators the number of open reports.

/** @import { Text } from '../../chat/attachments.js' */
import { utf8 } from '../../lib/bytes.js';
import { $, confirm, el, field, fill, formDialog, toast } from '../../lib/dom.js';
import { on, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { renderBrief } from '../../chat/attachments.js';
import { nameOf, oneLine } from '../../chat/people.js';

/**
 * A message to report or remove. name is its author's name.
 * @typedef {Text & {conversation: number, seq: number, index: number, name: string}} Subject
 */

const MAX_REASON = 500; // in bytes
// The interval for polling the number of open reports, because no event announces that another administrator has closed
// one.
const COUNT_MS = 60000;

/** @param {Subject} m */
const renderSubject = (m) => el('p.quote.moderated', el('b', nameOf(m.name)), ' ', renderBrief(m, '…'));

/** @param {Subject} m */
export function report(m) {
  const fields = [
    renderSubject(m),
    el(
      'p',
      'Administrators will see this message, its files and your name. They will not see the rest of a private conversation. ' +
        'The report keeps the text, even if the message is edited or deleted. ' +
        'The author cannot see the report, even if they are an administrator.',
    ),
    field('Reason (optional)', 'reason', {
      required: false,
      maxLength: MAX_REASON,
      autocapitalize: 'sentences',
      spellcheck: true,
    }),
  ];
  formDialog('Report this message?', fields, 'Report', async (values) => {
    const reason = oneLine(values.reason);
    const bytes = utf8(reason).length;
    if (bytes > MAX_REASON)
      throw Object.assign(new Error(`This reason is ${bytes} bytes long. The limit is ${MAX_REASON}.`), {
        field: 'reason',
      });
    const command = { reportMessage: { in: { id: m.conversation }, seq: m.seq, reason } };
    const { result } = await runNow(command, null, aboutMessage(m));
    toast(
      result?.label === 'operators-only'
        ? 'Reported, but there is no administrator besides the author. Ask the person who runs the server to review it.'
        : 'Message reported to the administrators.',
    );
  });
}

/** @param {Subject} m */
export function remove(m) {
  confirm(
    'Remove this message?',
    'The message, its files and its reactions will be erased for everyone. People will see that you removed it. This cannot be undone.',
    'Remove',
    () =>
      runNow({ removeMessage: { in: { id: m.conversation }, seq: m.seq } }, null, aboutMessage(m)).then(countReports),
  );
  $('dialog').querySelector('form')?.prepend(renderSubject(m));
}

const newBadge = () => el('span.badge.mention.reported', { hidden: true });
const menuBadge = $('administration').appendChild(newBadge());
export const reportsBadge = newBadge(); // added to the document by parts/admin/admin.js
let isCounted = false; // whether the badges currently show an administrator's count

/** @param {number} open */
export function showOpenReports(open) {
  for (const badge of [menuBadge, reportsBadge]) {
    fill(
      badge,
      open && [el('span.unseen', ', '), `${open}`, el('span.unseen', open === 1 ? ' open report' : ' open reports')],
    ).hidden = open === 0;
  }
  $('open-menu').classList.toggle('reported', open > 0);
}

// countReports updates the badges by requesting an empty page after the last report, which contains only the count.
// After a failure, the old count remains.
function countReports() {
  isCounted = state.me.admin;
  if (!isCounted) showOpenReports(0);
  else if (state.online)
    ask({ listReports: { after: Number.MAX_SAFE_INTEGER } }).then(
      ({ reports }) => showOpenReports(reports.open),
      () => {},
    );
}

on('listed', countReports);
on('erased', countReports);
// Update the badges if the user has become an administrator or stopped being one.
on('counted', () => isCounted !== state.me.admin && countReports());
// Recount when a message is removed, or when the servers (author 0) announce a report in #parley.
on('push', ({ message }) => (message?.author === 0 || message?.removedBy) && countReports());
setInterval(() => document.hidden || countReports(), COUNT_MS);
countReports();
