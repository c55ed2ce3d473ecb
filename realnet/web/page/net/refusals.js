// User-facing messages for the error codes of the servers and of outbox.js. A Refusal is an Error that carries such a
// code.

import { count } from '../lib/numbers.js';
import { state } from '../lib/state.js';

export const NAME_RULE = 'Up to 32 letters (a–z) and digits, with . _ or - between them. No spaces.';

/** @typedef {Partial<Pick<Received.Reply, 'why' | 'afterMs'> & {result: Partial<Received.Result> & {label: string}}>} Details */

/** @param {Details} reply */
const again = (reply) =>
  reply.afterMs ? `Try again in ${count(Math.ceil(reply.afterMs / 1000), 'second')}.` : 'Try again later.';

/**
 * LIMITS contains the error message for each configurable limit, keyed by setting name. # is replaced with the limit's
 * value.
 * @type {Record<string, string | undefined>}
 */
const LIMITS = {
  'max-rooms': 'You have reached the limit of # active rooms that you can create. Archive one first.',
  'max-created': 'You have reached the limit of # rooms that you can create, including archived rooms.',
  'max-joined': 'You have joined or created # active rooms. Leave one first.',
  'max-added': 'You have added people to rooms # times. Ask another member to add them.',
  'max-added-person': 'You have added this person to # rooms. Ask another member to add them.',
  'max-added-room': 'You have added # people to this room. Ask an owner to add more.',
  'max-members': 'This room has reached its limit of # members.',
  'cluster-rooms': 'Your team has reached its limit of # active rooms. Archive a room first.',
  'cluster-memberships': 'Your team has reached its limit of # room memberships. Someone must leave a room first.',
  'max-scheduled': 'You have # scheduled messages and reminders. Delete some in Later.',
  'cluster-scheduled': 'Your team has reached its limit of # scheduled messages and reminders.',
  'max-reactions': 'A message can have up to # different emoji. Choose one of its existing reactions.',
};

/**
 * FIXED contains the error message for each limit that isn't configurable, keyed by the limit's name. # is replaced
 * with its value.
 * @type {Record<string, string | undefined>}
 */
const FIXED = {
  'reactions-in-all': 'A message can have up to # reactions.',
  'own-reports': 'You have # open reports. An administrator must close one first.',
  'reports': 'There are # open reports. An administrator must close one first.',
  'old-names': 'A room can keep up to # previous names. Release one first.',
  'scheduled-bytes': 'Your scheduled messages can total up to # bytes. Delete some in Later.',
  'reminder': 'A reminder can be up to # bytes long.',
  'max-ahead': 'That is too far ahead. Choose a time within 366 days.',
  'zone': 'The servers do not recognise this time zone.',
  'past': 'That time is in the past, according to the servers.',
  'section-name': 'A section name must be a single line of 1 to # characters.',
  'display-name': 'A name must be a single line of up to # characters.',
  'title': 'A title must be a single line of up to # characters.',
  'status': 'A status must be a single line of up to # characters.',
};

/**
 * FORBIDDEN contains the error message for each label of E_NOT_ALLOWED.
 * @type {Record<string, string | undefined>}
 */
const FORBIDDEN = {
  'owners-only': 'Only owners can post in this room. You can reply in threads.',
  'reported': 'You cannot erase these messages right now. Ask another administrator or an operator.',
};

/** @param {string} name */
const setting = (name) => `An operator can change this limit with the ${name} setting.`;

/**
 * @param {string} otherwise the message to use if the server doesn't name a limit
 * @returns {(reply: Details) => string}
 */
const limited = (otherwise) => (reply) => {
  const [name, value] = (reply.result?.label ?? '').split('=');
  const text = LIMITS[name];
  return text ? `${text.replace('#', value)} ${setting(name)}` : (FIXED[name]?.replace('#', value) ?? otherwise);
};

/** @type {Record<string, string | ((reply: Details) => string) | undefined>} */
const TEXTS = {
  E_BAD_EMOJI: 'A reaction must be a single emoji of up to 64 bytes, or an existing custom emoji.',
  E_BAD_GROUP: 'A group DM can have 3 to 9 people, including you. For more people, create a room.',
  E_BAD_CHOICE: 'This preference could not be saved. Reload the page and try again.',
  E_BAD_EMAIL: 'Enter an email address like ada@example.com, without accented or non-Latin letters.',
  E_BAD_FILE: (reply) => reply.why || 'That file cannot be used here.',
  E_BAD_NAME: 'That name is not valid. Check the requirements below the field.',
  E_BAD_PASSWORD: (reply) => (reply.why ? 'Incorrect account name or password.' : 'Incorrect password.'),
  E_BAD_REQUEST: (reply) => `The server rejected this request as invalid${reply.why ? `: ${reply.why}` : ''}.`,
  E_BAD_SCHEDULE: 'That action is not available for this message or reminder.',
  E_BAD_TEXT: limited('The text contains characters that cannot be stored.'),
  E_BAD_TIME: limited('That time is not valid.'),
  E_BLOCKED: 'You have blocked this person. Unblock them in Details.',
  E_BUSY: 'The server is busy.',
  E_CANCELLED: 'The request was cancelled.',
  E_DAILY_LIMIT: `You have reached your daily message limit. You can send again within 24 hours. ${setting('daily-bytes')}`,
  E_DEVICE_IN_USE: 'This browser is already signed in. Reload the page.',
  E_EMPTY: 'Enter some text.',
  E_FENCED: 'Your account was signed in on another device.',
  E_FILE_LOST: 'A file is lost, because no server has a copy.',
  E_GONE: 'This item has already been sent or deleted.',
  E_INVITE_NEEDED: 'You need an invite to sign up. Ask an administrator for one.',
  E_IS_REPLY: 'That message is part of a thread. Reply in the thread instead.',
  E_LOGGED_IN_ELSEWHERE: 'This account is in use on another device.',
  E_MAIL_OFF: 'Email is turned off for this team.',
  E_NAME_TAKEN: (reply) =>
    reply.result?.label === 'deleted-name'
      ? 'That name belonged to a deleted account and is reserved. Choose another, or ask an administrator to release it under Accounts.'
      : 'That name is taken.',
  E_NO_SESSION: 'This browser was signed out.',
  E_NO_SPACE: 'The server’s disk is full. Ask an administrator to free space, or to erase old messages.',
  E_NO_SUCH_FILE: 'A file is no longer available. Attach it again.',
  E_NO_SUCH_INVITE: 'This invite has expired or has no uses left. Ask for a new one.',
  E_NO_SUCH_MESSAGE: 'Message not found.',
  E_NO_SUCH_ROOM: 'Room not found. It may be archived or private.',
  E_NO_SUCH_USER: 'No one has that account name.',
  E_NOT_ADMIN: 'Only administrators can do that.',
  E_NOT_ALLOWED: (reply) => FORBIDDEN[reply.result?.label ?? ''] ?? 'You do not have permission to do that.',
  E_NOT_LEADER: 'The servers are electing a leader.',
  E_NOT_MEMBER: 'Only members of the room can do that.',
  E_OFFLINE: 'You are offline. Try again when you reconnect.',
  E_OLDER_SERVER: (reply) =>
    `This feature is not enabled yet. ${reply.why || 'It becomes available once all servers run the new version.'}`,
  E_OTHER_HISTORY: 'The cluster was restored from a backup. Reload the page.',
  E_PAUSED: 'This bot is paused. An administrator can resume it or give it a new token under Accounts.',
  E_QUEUE_FULL: `This person has too many undelivered messages. Try again after they have been online. ${setting('max-queue')}`,
  E_RATE: (reply) =>
    `You have reached a rate limit${reply.why ? `: ${reply.why}` : ''}. ${reply.afterMs ? again(reply) : ''}`,
  E_RECREATED: 'That account was deleted, and someone else now has its name.',
  E_REGISTRATION_CLOSED: 'Sign-up is currently closed.',
  E_REPLICAS_DIFFER: 'The servers’ data is inconsistent. Contact an operator.',
  E_RESTORED: 'It was lost when the cluster was restored from a backup.',
  E_WENT_BACK: 'It was lost when the servers were rolled back to older data.',
  E_RETRY: 'Someone else made a change at the same time. Try again.',
  E_ROOM_FULL: limited('This room is full.'),
  E_SHORT_PASSWORD: () => `Your password must have at least ${state.hello.policy.minPassword} characters.`,
  E_SUSPENDED: 'This account is suspended. Contact an administrator.',
  E_TIMEOUT: 'The server did not respond in time. Check whether it worked before you try again.',
  E_TOO_LARGE: limited('The text is too long.'),
  E_TOO_LATE: 'Messages can only be changed within a day of sending.',
  E_TOO_MANY_CHOICES:
    'You have reached the limit of 1,000 stars, saved messages and closed conversations. Remove some first.',
  E_TOO_MANY_BLOCKED: `You cannot block more people. ${setting('max-blocked')}`,
  E_TOO_MANY_DEVICES: `This account has too many devices. Sign one out in Settings > Devices, or ask an administrator. ${setting('max-devices')}`,
  E_TOO_MANY_EMAILS: 'Too many emails were requested. Try again in an hour.',
  E_TOO_MANY_GUESSES: (reply) => `Too many failed sign-in attempts. ${again(reply)}`,
  E_TOO_MANY_NAMES: limited('This room has too many previous names. Release one first.'),
  E_POLL_HAS_VOTES: 'This edit would change what people have voted for. Post a new poll instead.',
  E_TOO_MANY_REACTIONS: limited('This message has too many reactions.'),
  E_TOO_MANY_REPORTS: limited('There are too many open reports.'),
  E_TOO_MANY_ROOMS: limited('There are too many rooms. Leave or archive one.'),
  E_TOO_MANY_SCHEDULED: limited('There are too many scheduled messages and reminders.'),
  E_TOO_MANY_OWN_INVITES: `You have reached your limit of active invites. ${setting('max-invites')}`,
  E_UNAVAILABLE: (reply) => reply.why || 'Not enough servers are responding.',
  E_UNKNOWN: 'This may have succeeded. Check before you try again.',
  E_UNSENT: 'That message was deleted or removed.',
  E_YOURSELF: 'You cannot do that to your own account.',
};

/**
 * addRefusals registers messages for error codes that only a lazily loaded module can receive.
 * @param {typeof TEXTS} texts
 */
export const addRefusals = (texts) => Object.assign(TEXTS, texts);

/**
 * FIELDS maps an error code to the form field that caused it.
 * @type {Record<string, string | undefined>}
 */
const FIELDS = {
  E_BAD_NAME: 'name',
  E_NAME_TAKEN: 'name',
  E_NO_SUCH_USER: 'name',
  E_NOT_CONFIRMED: 'name',
  E_BAD_PASSWORD: 'password',
  E_BAD_EMAIL: 'address',
  E_BAD_CODE: 'code',
  E_CODE_USED: 'code',
};
/**
 * Maps the name of an exceeded limit to its form field.
 * @type {Record<string, string | undefined>}
 */
const PROFILE_FIELDS = { 'display-name': 'displayName', title: 'title', status: 'status' };

/** @param {string} code @param {Details} reply */
export function explain(code, reply = {}) {
  const text =
    TEXTS[code] ??
    (reply.why ||
      'The server rejected this request. Reload the page and try again. If that fails, tell an operator what you did.');
  return typeof text === 'function' ? text(reply) : text;
}

export class Refusal extends Error {
  /** @param {string} code @param {Details} [reply] */
  constructor(code, reply) {
    super(explain(code, reply));
    this.code = code;
    this.label = reply?.result?.label ?? '';
    this.seq = reply?.result?.seq;
    this.date = reply?.result?.date ?? 0;
    this.field = FIELDS[code] ?? PROFILE_FIELDS[reply?.result?.label?.split('=')[0] ?? ''];
  }
}
