// Tracks the commands that were queued offline, so that the app can show their effect before the cluster has applied
// them. They are read from the outbox, which survives a reload and is shared by all tabs.

/** @import { Conversation } from './conversations.js' */
/** @import { Followed } from './signs.js' */
import { showError } from '../lib/dom.js';
import { emit, on, state } from '../lib/state.js';
import { run } from '../net/sender.js';

/** @type {Line[]} */
let lines = [];

/** offlineCommands returns the commands that were queued offline and are still in the outbox, oldest first. */
export const offlineCommands = () => lines.flatMap(({ command }) => command ?? []);

/**
 * runOrQueue runs a command. While offline, it only queues the command, so that its button stays usable.
 * @param {Command} command
 * @param {About} about
 */
export function runOrQueue(command, about) {
  const done = run(command, null, about);
  return state.online ? done : void done.catch(showError);
}

/**
 * moved returns a read mark and unread count after a queued mark. The count is an upper bound, because it doesn't know
 * which messages are the user's own.
 * @template {{read: number, unread: number}} T
 * @param {T} was
 * @param {Sent.MarkRead} mark
 * @param {number} last the last sequence number
 * @returns {T}
 */
function moved(was, { seq, back }, last) {
  const read = Number(seq);
  if (back ? read >= was.read : read <= was.read) return was;
  return { ...was, read, unread: Math.max(Math.min(last - read, was.unread + Math.max(was.read - read, 0)), 0) };
}

/** @param {Conversation} c */
export function withOfflineMarks(c) {
  for (const { markRead } of offlineCommands()) if (markRead?.in?.id === c.id) c = moved(c, markRead, c.last);
  return c.unread < Math.max(c.mentions, c.unreadReplies)
    ? { ...c, mentions: Math.min(c.mentions, c.unread), unreadReplies: Math.min(c.unreadReplies, c.unread) }
    : c;
}

/** @param {Followed} t */
export function withOfflineThreadMarks(t) {
  for (const { markThread } of offlineCommands())
    if (markThread?.in?.id === t.conversation && markThread.root === t.root) t = moved(t, markThread, t.lastReply);
  return t;
}

/** @type {Line[]} */
let queued = [];

function update() {
  const before = lines.map(({ id }) => id);
  lines = queued.filter((line) => !line.text && !line.givenUp && (!state.online || before.includes(line.id)));
  if (`${before}` !== `${lines.map(({ id }) => id)}`) emit('chosen');
}

on('outbox', (box) => {
  queued = box.lines;
  update();
});
// A command that was in flight when the connection broke waits just as long as one that is queued afterwards.
on('offline', update);
