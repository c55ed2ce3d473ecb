// Sends a click, a slash command or a form to a bot. The servers reject one that is more than a minute old, so one that waits in
// the outbox never runs late.
//
// If the bot doesn't take an interaction, the servers say so about a minute later. The notice is a private item, or a
// message in the user's DM with themselves if it has no place in a conversation. This file passes it on to whatever has
// told the user that the interaction was sent.

/** @import { Refusal } from '../../net/refusals.js' */
import { toast } from '../../lib/dom.js';
import { isRoom, on, state } from '../../lib/state.js';
import { addRefusals } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';
import { joined } from '../../chat/conversations.js';
import { PRIVATE_LEVEL, onItems } from './items.js';

// An interaction that is rejected as expired sooner than this was dated by a wrong clock.
const FRESH_MS = 30000;
// The servers post a notice between these times after they have accepted the interaction.
const NOTICE_FROM_MS = 60000;
const NOTICE_UNTIL_MS = 75000;
const MAX_SENT = 200;

/**
 * The interactions that may still fail. phrases identify its notices, as written by core/chat/interaction.go.
 * The servers accepted it between the dates from and until.
 * @type {{id: number, phrases: string[], from: number, until: number, onFailure: OnFailure}[]}
 */
let sent = [];
/** @type {(id: number) => void} */
let listener = () => {};

/** @typedef {(why: string, isInPlace?: boolean) => void} OnFailure isInPlace means that the timeline shows the notice */

/** @param {typeof listener} take is called with the ID of each interaction that this tab has sent */
export function onInteraction(take) {
  listener = take;
}

addRefusals({
  E_BOT_UNAVAILABLE: 'This bot is not available. It may be paused, suspended or no longer in this room.',
  E_INTERACTION_EXPIRED:
    'It did not reach the servers within a minute and was dropped. Try again if you still need it.',
  E_MESSAGE_CHANGED: 'The message has changed. Read it again before you click.',
  E_NO_SUCH_BUTTON: 'That button no longer exists.',
  E_NO_SUCH_COMMAND: 'That command no longer exists.',
  E_TOO_MANY_INTERACTIONS: 'You have sent too many clicks and commands. Try again in a minute.',
});

/**
 * interact sends an interaction and returns its result. It throws an error that says whether it was sent.
 * @param {Sent.Interact} fields
 * @param {About} about
 * @param {OnFailure} [onFailure] is called if the bot doesn't take the interaction after it was sent
 */
export async function interact(fields, about, onFailure = () => {}) {
  if (state.hello.levelInForce < PRIVATE_LEVEL) fields = { ...fields, thread: undefined };
  const [date, start] = [Date.now(), performance.now()];
  const send = (/** @type {number} */ at) => runNow({ interact: { ...fields, date: at } }, null, about);
  const { result } = await send(date)
    .catch((/** @type {Refusal} */ error) => {
      // The monotonic clock can stop while the device sleeps, and the other one can be set back.
      const age = Math.ceil(Math.max(Date.now() - date, performance.now() - start));
      if (error.code !== 'E_INTERACTION_EXPIRED' || age > FRESH_MS) throw error;
      return send(error.date - age);
    })
    .catch((/** @type {Refusal} */ error) => {
      // A field's error appears at the field, where it needs no introduction.
      const needsNoPrefix = error.code === 'E_UNKNOWN' || (error.code === 'E_BAD_VALUE' && fields.submit);
      throw needsNoPrefix ? error : Object.assign(error, { message: `Not sent. ${error.message}` });
    });
  const { label, cursor: id } = /** @type {Received.Result} */ (result);
  const c = joined().find(({ id }) => id === fields.in?.id);
  const what = (fields.command ? `command ${fields.command}` : 'click') + (c && isRoom(c) ? ` in ${c.name}` : '');
  const phrases = [`Your ${what} did not reach ${label} `, `${label} did not answer your ${what}.`];
  if (result?.sent) sent = [...sent, { id, phrases, from: date, until: Date.now(), onFailure }].slice(-MAX_SENT);
  listener(id);
  return /** @type {Received.Result} */ (result);
}

/**
 * reportFailure finds the interactions that a line of a notice may be about. A notice names no particular click, so
 * several may fit.
 * @param {string} line
 * @param {boolean} isLive whether the notice was posted just now
 */
function reportFailure(line, isLive) {
  const now = Date.now();
  const expired = sent.filter(
    (s) => s.phrases.some((phrase) => line.includes(phrase)) && now - s.from > NOTICE_FROM_MS,
  );
  const justExpired = expired.filter((s) => isLive && now - s.until < NOTICE_UNTIL_MS);
  const failed = justExpired.length > 0 ? justExpired : expired;
  if (failed.length === 0) return;
  sent = sent.filter((s) => !failed.includes(s));
  for (const s of failed) s.onFailure(failed.length > 1 ? `This one may have failed: ${line}` : line);
  toast(line);
}

on('push', ({ event, message, memberA, memberB, room }, isLive) => {
  const isNotice = event.kind === 'EVENT_KIND_MESSAGE' && !message?.author && !room && memberA === memberB;
  for (const line of (isNotice && message?.body.split('\n')) || []) reportFailure(line, isLive);
});

onItems((items) => {
  for (const { kind, trigger, text } of items) {
    const failed = kind === 'PRIVATE_KIND_NOTICE' && sent.find(({ id }) => id === trigger);
    if (!failed) continue;
    sent = sent.filter((s) => s !== failed);
    failed.onFailure(text, true);
  }
});
