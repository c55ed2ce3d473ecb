// The account's scheduled messages, reminders and end of its status, as the cluster has last listed them.
// Only the tab's memory has them. The cluster says when they change, and the page then asks again.

/** @import { Conversation } from '../../chat/conversations.js' */
import { supports } from '../../lib/capabilities.js';
import { toast } from '../../lib/dom.js';
import { isGroup, isRoom, on, sleep, state } from '../../lib/state.js';
import { afterRush, ask } from '../../net/connection.js';
import { aboutMessage, readBox, runNow, update } from '../../net/sender.js';
import { hasSurvived } from '../../net/survival.js';
import { askAbout, othersIn } from '../../chat/people.js';
import { dueText, whenOf, whenText } from './time_field.js';

/** @typedef {Received.Scheduled} Item */

const PAGE = 500;
const PAUSE_MS = 300; // between two readings, however many items are sent at once

/** @type {Item[] | null} null: no server has answered yet */
let items = null;
let itemsIndex = 0; // the position in the log at which the reading of items began
/** @type {(() => unknown)[]} */
const listeners = [];
/** @type {'idle' | 'reading' | 'outdated'} outdated: something has changed during the reading */
let phase = 'idle';
/** @type {Set<string> | null} the receipts of the outbox at its last change */
let knownReceipts = null;

/** onItems adds a listener for a new list. @param {() => unknown} listener */
export const onItems = (listener) => listeners.push(listener);

/** allItems are in the order of their times. Those without one come first. */
export const allItems = () => items ?? [];

/** @param {Item} item */
export const isMessage = (item) => item.kind === 'SCHEDULED_KIND_MESSAGE';

/** @param {Item} item */
export const isStatusEnd = (item) => item.kind === 'SCHEDULED_KIND_STATUS_END';

/** @param {Item} item */
export const isOwnReminder = (item) => item.kind === 'SCHEDULED_KIND_REMINDER' && !item.to;

/** @param {Item} item */
export const hasReminded = (item) => item.state === 'SCHEDULED_STATE_REMINDED';

/** isStuck says that an item was not sent at its time, and waits for its writer. @param {Item} item */
export const isStuck = (item) => item.state === 'SCHEDULED_STATE_FAILED' || item.state === 'SCHEDULED_STATE_HELD';

/** isFor says whether an item goes to c. A group has no id before its first message. @param {Item} item @param {Conversation} c */
export function isFor({ to, toUid }, c) {
  const target = { name: to };
  if (!to || isRoom(target) !== isRoom(c) || isGroup(target) !== isGroup(c)) return false;
  if (!isRoom(c) && !isGroup(c)) return toUid === c.partner;
  return toUid ? toUid === c.id : !c.archived && othersIn(target).sort().join() === othersIn(c).sort().join();
}

/** readItems reads the whole list. @param {typeof ask} query */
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
  // No event tells of a new status. If this fails, the next refresh of people shows it.
  if (allItems().find(isStatusEnd)?.id !== all.find(isStatusEnd)?.id) askAbout([state.me.name]).catch(() => {});
  items = all.sort((a, b) => a.due - b.due);
  itemsIndex = index;
  for (const listener of listeners) listener();
}

export const hasItems = () => items !== null;

// dropReceipts forgets the texts that wait no more: nothing would tell the browser if their messages were erased.
// A receipt that was lost in a restore or a rollback stays, because the outbox offers its text again.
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
  if (!supports('scheduledMessages')) return;
  phase = 'outdated';
  if (isReading) return;
  while (phase === 'outdated') {
    phase = 'reading';
    // If this fails, the next change or connection asks again.
    await readItems(ask)
      .then(dropReceipts)
      .catch(() => {});
    await sleep(PAUSE_MS);
  }
  phase = 'idle';
}

/**
 * runOn is for a command that names an item, and perhaps files.
 * Their ids are positions in the log, which a restore may give to others.
 * @param {number[]} ids @param {Command} command
 */
export const runOn = (ids, command) =>
  runNow(command, null, aboutMessage({ index: Math.max(...ids) })).finally(refreshItems);

/** @param {Item} item @param {'CANCEL' | 'SEND_NOW' | 'PUT_OFF' | 'DONE'} op @param {number} [due] */
export const manage = (item, op, due) =>
  runOn([item.id], { manageScheduled: { id: item.id, op: `SCHEDULED_OP_${op}`, due } });

/** tellScheduled is for what the cluster has accepted. @param {Sent.Schedule} schedule */
function tellScheduled(schedule) {
  const when = whenOf(schedule);
  const reminder = schedule.to?.startsWith('#') ? `The reminder for ${schedule.to} is set` : 'The reminder is set';
  const what = schedule.kind === 'SCHEDULED_KIND_MESSAGE' ? 'Your message is scheduled' : reminder;
  toast(when.repeat ? `${what}. ${whenText(when)}.` : `${what} for ${dueText(when.due)}.`);
}

on('outbox', ({ receipts }) => {
  const schedule = receipts.findLast((r) => knownReceipts?.has(r.id) === false)?.command?.schedule;
  knownReceipts = new Set(receipts.map((r) => r.id));
  if (!schedule) return;
  tellScheduled(schedule);
  refreshItems(); // it may have been sent before its answer came
});
on('notifyChanged', refreshItems);
on('upgraded', refreshItems);
on('listed', () => afterRush(refreshItems));
