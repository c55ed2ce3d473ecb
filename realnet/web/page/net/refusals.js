// What the codes of servers, and of outbox.js, mean to people.

import { supports } from '../lib/capabilities.js';
import { count } from '../lib/numbers.js';
import { state } from '../lib/state.js';

export const NAME_RULE = 'Up to 32 letters (a–z) and digits, with . _ or - between them. No spaces.';

/** @typedef {Partial<Pick<Received.Reply, 'why' | 'afterMs'> & {result: Partial<Received.Result> & {label: string}}>} Details */

/**
 * needsUpgrade says that an error comes from a call which the servers do not know yet.
 * Version 0.2 takes such a call for a damaged one.
 * @param {unknown} error
 */
export const needsUpgrade = (error) =>
  error instanceof Refusal &&
  (error.code === 'E_OLDER_SERVER' || (error.code === 'E_BAD_REQUEST' && !supports('olderServerError')));

/** @param {Details} reply */
const again = (reply) =>
  reply.afterMs ? `Try again in ${count(Math.ceil(reply.afterMs / 1000), 'second')}.` : 'Try again later.';

/**
 * LIMITS has the words for each limit that a refusal can name, by its setting. # is its value.
 * @type {Record<string, string | undefined>}
 */
const LIMITS = {
  'max-rooms': 'You have created # rooms that are still active. Archive one first.',
  'max-created': 'You have created # rooms, counting archived ones.',
  'max-joined': 'You have joined or created # active rooms. Leave one first.',
  'max-added': 'You have added people to rooms # times. Ask another member to do it.',
  'max-added-person': 'You have added this person to # rooms. Ask another member to do it.',
  'max-added-room': 'You have added # people to this room. Ask an owner to add more.',
  'max-members': 'This room is full: it may have # members.',
  'cluster-rooms': 'There are # active rooms here. Somebody must archive one first.',
  'cluster-memberships': 'The rooms here have # members in all. Somebody must leave one first.',
  'max-scheduled': 'You have # scheduled messages and reminders. Delete some under Later.',
  'cluster-scheduled': 'There are # scheduled messages and reminders here in all.',
  'max-reactions': 'A message may have # different emoji. Choose one of those that it has.',
};

/**
 * FIXED has the same for limits that are no settings.
 * @type {Record<string, string | undefined>}
 */
const FIXED = {
  'reactions-in-all': 'A message may have # reactions in all.',
  'own-reports': 'You have # open reports. An administrator must close one first.',
  'reports': 'There are # open reports. An administrator must close one first.',
  'old-names': 'A room may keep # old names. Free one of them first.',
  'scheduled-bytes': 'Your scheduled texts may have # bytes in all. Delete some under Later.',
  'reminder': 'A reminder may have # bytes.',
  'max-ahead': 'That is too far ahead. Choose a time within 366 days.',
  'zone': 'The servers do not know this time zone.',
  'past': 'That time has passed, by the servers’ clock.',
  'display-name': 'A name is one line of up to # visible characters.',
  'title': 'A title is one line of up to # visible characters.',
  'status': 'A status is one line of up to # visible characters.',
};

/** @param {string} name */
const setting = (name) => `The limit is the setting ${name}, which an operator can change.`;

/** @param {string} otherwise for a server that names no limit @returns {(reply: Details) => string} */
const limited = (otherwise) => (reply) => {
  const [name, value] = (reply.result?.label ?? '').split('=');
  const text = LIMITS[name];
  return text ? `${text.replace('#', value)} ${setting(name)}` : (FIXED[name]?.replace('#', value) ?? otherwise);
};

/** @type {Record<string, string | ((reply: Details) => string) | undefined>} */
const TEXTS = {
  E_BAD_EMOJI: 'A reaction is one emoji, of up to 64 bytes, or a custom one that is not removed.',
  E_BAD_GROUP: 'A group has 3 to 9 people, counting you. For more, create a room.',
  E_BAD_CHOICE: 'The servers do not take this choice. Load the page again.',
  E_BAD_NAME: 'That name cannot be used. See the rule below it.',
  E_BAD_PASSWORD: (reply) => (reply.why ? 'That name or password is wrong.' : 'That password is wrong.'),
  E_BAD_REQUEST: (reply) =>
    !supports('olderServerError')
      ? 'This server runs an older version of Parley. This works once it is upgraded.'
      : `The server cannot read this request${reply.why ? `: ${reply.why}` : ''}.`,
  E_BAD_SCHEDULE: 'That cannot be done with this message or reminder.',
  E_BAD_TEXT: limited('The text has characters that cannot be stored.'),
  E_BAD_TIME: limited('That time cannot be used.'),
  E_BLOCKED: 'You have blocked this person. Unblock them under Details.',
  E_BUSY: 'The server is busy.',
  E_CANCELLED: 'It was cancelled.',
  E_DAILY_LIMIT: `You have written as much as one account may in a day, and can write again within 24 hours. ${setting('daily-bytes')}`,
  E_FENCED: 'Your account was signed in on another device.',
  E_GONE: 'It waits no more: it was sent or deleted meanwhile.',
  E_INVITE_NEEDED: 'You need an invite to sign up. Ask an administrator for one.',
  E_IS_REPLY: 'That message is a reply in a thread. Answer in that thread.',
  E_NAME_TAKEN: 'That name is taken.',
  E_NO_SESSION: 'This browser was signed out.',
  E_NO_SPACE: 'The server’s disk is full. Ask an administrator to free space, or to erase old messages.',
  E_NO_SUCH_INVITE: 'This invite has expired or is used up. Ask for a new one.',
  E_NO_SUCH_MESSAGE: 'That message is not there.',
  E_NO_SUCH_ROOM: 'There is no such room, or it is archived, or only its members see it.',
  E_NO_SUCH_USER: 'Nobody here has that name.',
  E_NOT_ADMIN: 'Only administrators can do that.',
  E_NOT_ALLOWED: (reply) =>
    reply.result?.label === 'owners-only'
      ? 'Only owners begin messages in this room. You can reply in threads.'
      : 'You are not allowed to do that.',
  E_NOT_LEADER: 'The servers are choosing a leader.',
  E_NOT_MEMBER: 'That is only for members of the room.',
  E_OFFLINE: 'There is no connection. Try again when it is back.',
  E_OLDER_SERVER: (reply) =>
    `The servers are not ready for this yet. ${reply.why || 'Once all run the new version, an operator runs parleyd upgrade.'}`,
  E_QUEUE_FULL: `Too many messages wait for this person. Try again when they have been here. ${setting('max-queue')}`,
  E_RATE: (reply) =>
    `That is too much at once${reply.why ? `: ${reply.why}` : ''}. ${reply.afterMs ? again(reply) : ''}`,
  E_RECREATED: 'That account was deleted. Somebody else has its name now.',
  E_REGISTRATION_CLOSED: 'Nobody can sign up here at present.',
  E_REPLICAS_DIFFER: 'The servers hold different data. An operator has to look at them.',
  E_RESTORED: 'The cluster was restored from a backup that does not have it.',
  E_WENT_BACK: 'The servers were put back to an older copy that does not have it.',
  E_RETRY: 'Something changed at the same moment. Try again.',
  E_ROOM_FULL: limited('This room is full.'),
  E_SHORT_PASSWORD: () => `A password needs at least ${state.hello.policy.minPassword} characters.`,
  E_SUSPENDED: 'This account is suspended. Ask an administrator.',
  E_TOO_LARGE: limited('The text is too long.'),
  E_TOO_LATE: 'A message can be changed for one day only.',
  E_TOO_MANY_CHOICES: 'You have 1,000 stars, saved messages and closed conversations. Remove some first.',
  E_TOO_MANY_BLOCKED: `You cannot block more people. ${setting('max-blocked')}`,
  E_TOO_MANY_DEVICES: `This account has too many devices. Sign out one of them, under Settings and Devices, or ask an administrator to. ${setting('max-devices')}`,
  E_TOO_MANY_GUESSES: (reply) => `Too many wrong passwords. ${again(reply)}`,
  E_TOO_MANY_NAMES: limited('This room has too many old names. Free one of them first.'),
  E_TOO_MANY_REACTIONS: limited('This message has too many reactions.'),
  E_TOO_MANY_REPORTS: limited('Too many reports are open.'),
  E_TOO_MANY_ROOMS: limited('There are too many rooms. Leave or archive one.'),
  E_TOO_MANY_SCHEDULED: limited('Too much is scheduled.'),
  E_TOO_MANY_OWN_INVITES: `You have as many open invites as one account may. ${setting('max-invites')}`,
  E_UNAVAILABLE: (reply) => reply.why || 'Too few servers answer.',
  E_UNKNOWN: 'It may have gone through. Look before you repeat it.',
  E_UNSENT: 'That message was deleted or removed.',
  E_YOURSELF: 'You cannot do that to your own account.',
};

/** addRefusals is for the codes that only a part on demand can meet. @param {typeof TEXTS} texts */
export const addRefusals = (texts) => Object.assign(TEXTS, texts);

/**
 * FIELDS names the field of a form that a refusal is about.
 * @type {Record<string, string | undefined>}
 */
const FIELDS = {
  E_BAD_NAME: 'name',
  E_NAME_TAKEN: 'name',
  E_NO_SUCH_USER: 'name',
  E_NOT_CONFIRMED: 'name',
  E_BAD_PASSWORD: 'password',
  E_BAD_CODE: 'code',
  E_CODE_USED: 'code',
};
/** @type {Record<string, string | undefined>} the same by the limit */
const PROFILE_FIELDS = { 'display-name': 'displayName', title: 'title', status: 'status' };

/** @param {string} code @param {Details} reply */
export function explain(code, reply = {}) {
  const text = TEXTS[code] ?? (reply.why || `The server refuses: ${code}.`);
  return typeof text === 'function' ? text(reply) : text;
}

export class Refusal extends Error {
  /** @param {string} code @param {Details} [reply] */
  constructor(code, reply) {
    super(explain(code, reply));
    this.code = code;
    this.field = FIELDS[code] ?? PROFILE_FIELDS[reply?.result?.label?.split('=')[0] ?? ''];
  }
}
