// The dialogs for creating and editing scheduled messages and reminders.

/** @import { Child } from '../../lib/dom.js' */
/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Item } from './items.js' */
/** @import { When } from './time_field.js' */
import { utf8 } from '../../lib/bytes.js';
import {
  $,
  addToFooter,
  button,
  closeDialog,
  dialog,
  el,
  form,
  offerCancel,
  thisDialog,
  toast,
} from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { isRoom, state } from '../../lib/state.js';
import { isTouchScreen } from '../../lib/touch.js';
import { askNow } from '../../net/connection.js';
import { outage } from '../../net/outage.js';
import { aboutMessage, post, resend, runNow, update } from '../../net/sender.js';
import { showLater } from '../../chat/activity_lists.js';
import { previewImageOf, previewIn, renderBrief, textOf, withFiles } from '../../chat/attachments.js';
import { joined } from '../../chat/conversations.js';
import { writing } from '../../chat/on_demand.js';
import { mayPost, withAccountNames } from '../../chat/questions.js';
import { FilesField } from './files_field.js';
import { allItems, isMessage, isOwnReminder, isStatusEnd, manage, readItems, runOn } from './items.js';
import { SentMeanwhile } from './sent_meanwhile.js';
import { TimeField, dueText, nextOccurrence, presetsOf, whenOf } from './time_field.js';

// The maximum size in bytes of a user's reminder for themselves. It matches the server's limit in core/chat.
const MAX_REMINDER = 4000;
// The bits that tell the server which parts of a scheduled message or reminder to change (chat.ScheduledParts).
const [TEXT_PART, TIME_PART] = [1, 2];

const SEND_TIMES = ['In 1 hour', 'Tomorrow', 'Next Monday'];
const REMINDER_TIMES = ['In 20 minutes', 'In 1 hour', 'In 3 hours', 'Tomorrow', 'Next Monday'];

// ending returns the function with which to close the dialog that is about to open. In a narrow window, that dialog
// replaces the list of scheduled messages and reminders (Later), so the function reopens the list.
export const ending = () => (document.querySelector('dialog[open] .later-panel') ? showLater : closeDialog);

/**
 * askTime shows a dialog with preset times and a field for a custom time.
 * @param {string} title
 * @param {string[]} presets
 * @param {string} label the label of the custom time's submit button
 * @param {(when: When) => unknown} choose
 * @param {{above?: Child, extra?: HTMLElement | false, mayRepeat?: boolean, initial?: When}} more
 */
function askTime(title, presets, label, choose, { above, extra, mayRepeat, initial } = {}) {
  const end = ending();
  const time = new TimeField('Custom time', { mayRepeat, initial });
  /** @param {When} when */
  const take = async (when) => {
    await choose(when);
    if (time.element.closest('dialog[open]')) end();
  };
  dialog(
    title,
    above,
    presetsOf(presets, take),
    form(time.element, label, () => take(time.value())),
  );
  if (extra) addToFooter(extra);
  // Don't focus the text field on a touch screen, because the keyboard would cover the preset times.
  if (isTouchScreen()) $('dialog-title').focus();
}

/** @param {(due: number) => unknown} choose @param {Child} above */
export const askSendTime = (choose, above) =>
  askTime('Send later', SEND_TIMES, 'Schedule', ({ due }) => choose(due), { above });

/**
 * scheduleAgain retries an outbox message that the cluster failed to schedule. It asks for a time again, because the
 * original one may have passed.
 * @param {Line} failed
 */
export function scheduleAgain({ id, command }) {
  const isReminder = command?.schedule?.kind === 'SCHEDULED_KIND_REMINDER';
  const before = whenOf(command?.schedule ?? {});
  const initial = { ...before, due: before.due > Date.now() ? before.due : 0 };
  /** @param {(schedule: Sent.Schedule) => Command} revised */
  async function again(revised) {
    await update((box) => {
      const line = box.failed.find((other) => other.id === id);
      if (line?.command?.schedule) line.command = revised(line.command.schedule);
      if (line?.about?.instead?.schedule) line.about.instead = revised(line.about.instead.schedule);
    });
    await resend(id);
  }
  const sendNow = () =>
    again(({ to, toUid, body, replyTo, placement }) => ({ send: { to, toUid, body, replyTo, placement } })).then(
      closeDialog,
    );
  askTime(
    'Schedule again',
    isReminder ? REMINDER_TIMES : SEND_TIMES,
    'Schedule',
    ({ due, repeat }) => again((schedule) => ({ schedule: { ...schedule, due, repeat: repeat ?? undefined } })),
    { mayRepeat: isReminder, initial, extra: !isReminder && button('Send now', sendNow) },
  );
}

/**
 * postReminder queues a reminder in the outbox. It appears as pending in its conversation until the cluster accepts it.
 * @param {When} when
 * @param {Sent.Schedule} fields
 * @param {Conversation} [room] the conversation to remind, or undefined for the user's own reminder
 * @param {{index: number}} [m] the message that the reminder is about
 */
export async function postReminder({ due, repeat }, fields, room, m) {
  /** @type {Sent.Schedule} */
  const schedule = {
    kind: 'SCHEDULED_KIND_REMINDER',
    due,
    repeat: repeat ?? undefined,
    to: room?.name,
    toUid: room && (isRoom(room) || room.group ? room.id : room.partner),
  };
  const c = room ?? joined().find(({ partner }) => partner === state.me.uid);
  await post({
    command: { schedule: { ...schedule, ...fields } },
    text: fields.body || 'A reminder about a message',
    untold: room && '',
    to: c?.name ?? state.me.name,
    conversation: c?.id ?? 0,
    root: 0,
    about: m && aboutMessage(m, { schedule: { ...schedule, body: 'a message that was lost' } }),
  });
  if (outage()) toast('The reminder will be set when you reconnect.');
}

/** @param {import('../../chat/row.js').Row} m */
export const remindOf = (m) =>
  askTime(
    'Remind me',
    REMINDER_TIMES,
    'Remind me',
    (when) => postReminder(when, { about: { id: m.conversation }, aboutSeq: m.seq, body: '' }, undefined, m),
    { above: el('p.quote', renderBrief(m)), mayRepeat: true },
  );

/** @param {Item} item */
export const putOff = (item) =>
  askTime('Snooze', REMINDER_TIMES, 'Snooze', async ({ due }) => {
    await manage(item, 'PUT_OFF', due);
    toast(`Snoozed until ${dueText(due)}.`);
  });

/**
 * agree asks for confirmation before deleting a scheduled message or reminder, or sending it immediately.
 * @param {Item} item
 * @param {'CANCEL' | 'SEND_NOW'} op
 * @param {string} label
 * @param {string} consequence
 */
export function agree(item, op, label, consequence) {
  const end = ending();
  const node = form(
    [item.body && el('p.quote', renderBrief(item)), el('p', consequence)],
    label,
    async () => {
      const { result } = await manage(item, op);
      const missed = result?.unreachedCount;
      if (node.isConnected) end();
      if (missed) toast(`Message sent. It did not notify ${count(missed, 'member')} of a user group that it mentions.`);
    },
    op === 'CANCEL' ? '.danger' : '.primary',
  );
  dialog(`${label}?`, node);
  offerCancel();
}

/** @param {string} label @param {string} value @param {boolean} required */
export const textField = (label, value, required) =>
  el('label.field', label, el('textarea.reminder-text', { name: 'text', rows: 3, dir: 'auto', value, required }));

/**
 * @param {string} body
 * @param {boolean} isOwn whether body is the text of a reminder for the user, which has a lower limit
 */
export function checkSize(body, isOwn) {
  const most = Math.min(state.hello.policy.maxBody, isOwn ? MAX_REMINDER : Infinity);
  const { length } = utf8(body);
  if (length > most)
    throw new Error(`This text is ${length.toLocaleString()} bytes long. The limit is ${most.toLocaleString()}.`);
}

/**
 * asOthersRead prepares a text that other users will read: it resolves typed names to account names and asks for any
 * confirmations, as the composer does. It shows the form again if a prompt replaced it. It returns the resulting text,
 * or null if the user cancels.
 * @param {string} typed
 * @param {Conversation | undefined} c
 * @param {() => void} showAgain
 * @param {string} [earlier]
 */
export async function asOthersRead(typed, c, showAgain, earlier) {
  const isShown = thisDialog();
  const text = await withAccountNames(typed, earlier);
  const isWanted = text !== null && (!c || (await mayPost(c, text)));
  if (!$('app').isConnected) return null; // the browser was signed out meanwhile
  if (!isShown()) showAgain();
  return isWanted ? text : null;
}

/**
 * change shows the form for editing a scheduled message or reminder. It sends only the changed part, text or time,
 * because another device may have changed the other.
 * @param {Item} item
 * @param {Conversation} [c]
 */
export function change(item, c) {
  const end = ending();
  const mayRepeat = !isMessage(item) && !isStatusEnd(item);
  const time = new TimeField('When', {
    mayRepeat,
    initial: item,
    ifEmpty: item.due ? undefined : 'This will not be sent until you set a time.',
  });
  const files = new FilesField(item);
  const sent = new SentMeanwhile(item, [files.element, time.element]);
  const fields = [
    sent.notice,
    !isStatusEnd(item) && textField('Text', textOf(item), false),
    isMessage(item) && files.element,
    time.element,
  ];
  const show = () => dialog('Change', node);
  const node = form(fields, 'Save', submit);

  /** @param {string} typed */
  const reword = (typed) => (item.to ? asOthersRead(typed, c, show, item.body) : typed);

  /** @param {import('../../lib/dom.js').Values} values */
  async function submit({ text = textOf(item) }) {
    const wasSent = sent.isFound();
    const { due, repeat } = wasSent ? item : time.value();
    const isReworded = text.trim() !== textOf(item).replaceAll('\r', '').trim();
    const words = isReworded ? await reword(text.trimEnd()) : textOf(item);
    if (words === null) return;
    const hasText = isReworded || files.isChanged();
    const hasTime = due > 0 && (time.isChanged() || !item.due);
    const preview = previewIn(item) ? (await writing()).keptPreviewLine(item, words) : '';
    /** @param {Received.File[]} chosen */
    const run = (chosen) => {
      const all = chosen.filter((f) => preview || f !== previewImageOf(item));
      const ids = all.map((f) => parseInt(f.key));
      const names = all.map((f) => f.name);
      const changes = {
        id: item.id,
        parts: (hasText ? TEXT_PART : 0) | (hasTime ? TIME_PART : 0),
        ...(hasText && { body: withFiles(words + preview, names), files: ids }),
        ...(hasTime && { due, repeat: repeat ?? undefined }),
      };
      return runOn([item.id, ...ids], { changeScheduled: changes });
    };
    if (hasText) checkSize(withFiles(words + preview, files.names()), isOwnReminder(item));
    try {
      if (wasSent && isReworded) await sent.edit(words + preview);
      else if (!wasSent && (hasText || hasTime)) await files.save(run);
    } catch (error) {
      return sent.explain(/** @type {Error} */ (error));
    }
    if (node.isConnected) end();
  }

  show();
  node.querySelector('textarea')?.focus();
}

/** statusEndField returns the status expiry field for the profile form. */
export async function statusEndField() {
  await readItems(askNow);
  const time = new TimeField('Clear status after', {
    initial: allItems().find(isStatusEnd),
    isEnd: true,
    ifEmpty: 'Never. Or enter a time: in 1 hour, today, mon 8am',
  });
  return {
    element: time.element,
    isChanged: time.isChanged,
    /**
     * save sets the status if it has an expiry time, and reports whether it did.
     * @param {string} status
     */
    async save(status) {
      const due = status && time.value().due;
      if (due) await runNow({ schedule: { kind: 'SCHEDULED_KIND_STATUS_END', due, body: status } });
      return Boolean(due);
    },
  };
}

/**
 * resume reactivates a scheduled message or reminder that was held for review, with its original time. If that time has
 * passed, a recurring reminder continues with its next occurrence.
 * @param {Item} item
 */
export function resume({ id, lastDue, repeat }) {
  const due = repeat && lastDue <= Date.now() ? nextOccurrence({ due: lastDue, repeat }) : lastDue;
  return runOn([id], { changeScheduled: { id, parts: TIME_PART, due, repeat: repeat ?? undefined } });
}
