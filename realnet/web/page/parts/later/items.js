// Caches the account's scheduled items: messages, reminders and the status expiry. They are kept only in memory, and
// are refetched when the cluster signals a change.

/** @import { Conversation } from '../../chat/conversations.js' */
import { toast } from '../../lib/dom.js';
import { isGroup, isRoom, on, sleep, state } from '../../lib/state.js';
import { afterRush, ask } from '../../net/connection.js';
import { aboutMessage, readBox, runNow, update } from '../../net/sender.js';
import { hasSurvived } from '../../net/survival.js';
import { askAbout, othersIn, titleOf } from '../../chat/people.js';
import { dueText, whenOf, whenText } from './time_field.js';

/** @typedef {Received.Scheduled} Item */

const PAGE = 500;
const PAUSE_MS = 300; // the pause between refetches, which coalesces a burst of changes

/**
 * The account's scheduled messages, reminders and status expiry, or null until a server has responded.
 * @type {Item[] | null}
 */
let items = null;
// The log index at which the cached list was read, so that an older response can't replace it.
let itemsIndex = 0;
/** @type {(() => unknown)[]} */
const listeners = [];
/**
 * The state of refreshItems. "outdated" means that something changed during the fetch.
 * @type {'idle' | 'reading' | 'outdated'}
 */
let phase = 'idle';
/**
 * The IDs of the delivered commands that the outbox listed at its last change. They reveal which ones are newly
 * delivered.
 * @type {Set<string> | null}
 */
let knownReceipts = null;

/**
 * onItems registers a listener that is called after each fetch of the account's scheduled messages and reminders.
 * @param {() => unknown} listener
 */
export const onItems = (listener) => listeners.push(listener);

/**
 * allItems returns the account's scheduled messages and reminders, sorted by due time. Those without a due time come
 * first.
 */
export const allItems = () => items ?? [];

/** @param {Item} item */
export const isMessage = (item) => item.kind === 'SCHEDULED_KIND_MESSAGE';

/** @param {Item} item */
export const isStatusEnd = (item) => item.kind === 'SCHEDULED_KIND_STATUS_END';

/** @param {Item} item */
export const isOwnReminder = (item) => item.kind === 'SCHEDULED_KIND_REMINDER' && !item.to;

/** @param {Item} item */
export const hasReminded = (item) => item.state === 'SCHEDULED_STATE_REMINDED';

/**
 * isStuck reports whether a scheduled message or reminder has failed or been put on hold, and is waiting for its author
 * to act.
 * @param {Item} item
 */
export const isStuck = (item) => item.state === 'SCHEDULED_STATE_FAILED' || item.state === 'SCHEDULED_STATE_HELD';

/**
 * isFor reports whether a scheduled message or reminder is addressed to a conversation. A group DM has no ID before its
 * first message, so it is then matched by its members.
 * @param {Item} item
 * @param {Conversation} c
 */
export function isFor({ to, toUid }, c) {
  const target = { name: to };
  if (!to || isRoom(target) !== isRoom(c) || isGroup(target) !== isGroup(c)) return false;
  if (!isRoom(c) && !isGroup(c)) return toUid === c.partner;
  return toUid ? toUid === c.id : !c.archived && othersIn(target).sort().join() === othersIn(c).sort().join();
}

/**
 * readItems fetches all of the account's scheduled messages and reminders, caches them and notifies the listeners.
 * @param {typeof ask} query
 */
export async function readItems(query) {
  /** @type {Item[]} */
  const all = [];
  let index = Infinity;
  for (let more = true; more;) {
    const reply = await query({ listScheduled: { after: all.at(-1)?.id, limit: PAGE } });
    all.push(...reply.scheduled.list);
    index = Math.min(index, reply.index);
    ({ more } = reply.scheduled);
  }
  if (index < itemsIndex) return;
  // Refresh the user's profile when the status expiry changes, because no event announces a new status. If this fails,
  // the next directory refresh shows it.
  if (allItems().find(isStatusEnd)?.id !== all.find(isStatusEnd)?.id) askAbout([state.me.name]).catch(() => {});
  items = all.sort((a, b) => a.due - b.due);
  itemsIndex = index;
  for (const listener of listeners) listener();
}

export const hasItems = () => items !== null;

// dropReceipts deletes the outbox's stored copies (receipts) of messages that are no longer scheduled, because the
// browser would never learn if they were later erased. It keeps the copy of one that was lost in a restore or rollback,
// because the outbox offers to resend its text.
async function dropReceipts() {
  for (const { id, command, epoch, index, check } of (await readBox()).receipts) {
    if (!command?.schedule || index > itemsIndex) continue;
    const waits = allItems().some((item) => item.id === index && item.body === command.schedule?.body);
    if (!waits && (await hasSurvived({ epoch, index, check })))
      await update((box) => {
        box.receipts = box.receipts.filter((r) => r.id !== id);
      });
  }
}

export async function refreshItems() {
  const isReading = phase !== 'idle';
  phase = 'outdated';
  if (isReading) return;
  while (phase === 'outdated') {
    phase = 'reading';
    // If this fails, the next change or connection retries.
    await readItems(ask)
      .then(dropReceipts)
      .catch(() => {});
    await sleep(PAUSE_MS);
  }
  phase = 'idle';
}

/**
 * runOn runs a command that refers to a scheduled message or reminder, and possibly to attachments. Their IDs are log
 * indexes, which a cluster restore may reassign, so the command is tied to the highest of them. It refetches the list
 * afterwards.
 * @param {number[]} ids
 * @param {Command} command
 */
export const runOn = (ids, command) =>
  runNow(command, null, aboutMessage({ index: Math.max(...ids) })).finally(refreshItems);

/** @param {Item} item @param {'CANCEL' | 'SEND_NOW' | 'PUT_OFF' | 'DONE'} op @param {number} [due] */
export const manage = (item, op, due) =>
  runOn([item.id], { manageScheduled: { id: item.id, op: `SCHEDULED_OP_${op}`, due } });

/**
 * tellScheduled shows a toast when the cluster has accepted a new scheduled message or reminder.
 * @param {Sent.Schedule} schedule
 */
function tellScheduled(schedule) {
  const when = whenOf(schedule);
  const reminder = schedule.to ? `The reminder for ${titleOf({ name: schedule.to })} is set` : 'The reminder is set';
  const what = schedule.kind === 'SCHEDULED_KIND_MESSAGE' ? 'Your message is scheduled' : reminder;
  toast(when.repeat ? `${what}. ${whenText(when)}.` : `${what} for ${dueText(when.due)}.`);
}

on('outbox', ({ receipts }) => {
  const schedule = receipts.findLast((r) => knownReceipts?.has(r.id) === false)?.command?.schedule;
  knownReceipts = new Set(receipts.map((r) => r.id));
  if (!schedule) return;
  tellScheduled(schedule);
  // Refetch the list, because the message may already have been sent by the time the command's reply arrived.
  refreshItems();
});
on('notifyChanged', refreshItems);
on('listed', () => afterRush(refreshItems));
