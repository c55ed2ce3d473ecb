// What all parts of the page share, and the events by which they hear of each other.

/** @import { Conversation } from '../chat/conversations.js' */

/** @typedef {Required<Received.ServerHello>} Hello */
/** @typedef {Received.Push & {event: Received.Event}} EventPush */
/** @typedef {(m: {conversation: number, seq: number, author?: number}) => boolean} IsErased */

export const state = {
  me: /** @type {Received.Identity} */ ({}), // main.js sets me and hello before it starts the other parts
  hello: /** @type {Hello} */ ({}),
  device: '',
  index: 0, // the highest position in the log that a server has named …
  check: 0, // … and its check of the log up to there
  firstIndex: 0, // the position at which the first feed began
  resumedIndex: 0, // that of the stored visit, if the page has started from one
  hasList: false, // of conversations, from a server or from that visit
  zoneChanges: 0, // how often the computer has moved to another time zone
  connection: '', // names the socket
  url: '', // under which others open the page
  online: false, // the feed is attached
  /** @type {Conversation | null} the one that the address names; its id is 0 until something is said in it */
  open: null,
  thread: 0, // the root of the thread that is open in it
  takesBackAlways: false, // the setting take-back; parts/erasure/erasure.js asks for it
};

/**
 * @typedef {object} Events what listeners get
 * @property {[]} returning a return visit sends its first frames. Listeners may call askAhead
 * @property {[]} resumed the page has started from the stored visit, without a connection
 * @property {[]} zoneChanged the computer is in another time zone
 * @property {[]} drawn the browser has drawn what the address names
 * @property {[]} online the feed is attached, and anything may have been missed before
 * @property {[why: string]} offline
 * @property {[code: string, by?: string]} ended the device is signed out
 * @property {[]} wentBack the cluster lacks something that this tab has shown
 * @property {[push: EventPush, live: boolean]} push an event of the feed; live: it did not happen while
 *   the page was away
 * @property {[summary: Received.Summary, index: number]} summary a server tells how a conversation stands
 * @property {[c: Conversation]} changed the page has taken a new summary of c
 * @property {[]} listed the summaries are fresh: at the start, and after a time offline
 * @property {[]} reconnected the same, while a conversation is open
 * @property {[box: Box]} outbox
 * @property {[]} pending the texts that are not sent yet have changed, or how they stand
 * @property {[root: number]} unreached a message in that thread, or with 0 in a conversation, has mentioned non-members
 * @property {[change: Received.ActivityChange]} activity
 *   of a message. Changes made while the page was offline are not pushed
 * @property {[typist: Received.Typist]} typist somebody else is typing
 * @property {[line: HTMLElement, c: Conversation, root: number]} composing
 *   the composer above line now writes to c, or to its thread root
 * @property {[c: Conversation, root: number]} typed the user has changed the text of a new message
 * @property {[replies: Received.Message[]]} seen the user has seen these replies in threads for the first time
 * @property {[]} counted the signs of what waits were decided anew
 * @property {[]} chosen a choice of chat/choices.js may have changed
 * @property {[]} drafted a draft was begun, or has ended
 * @property {[]} notifyChanged the settings for notifications, the device's subscription or the account's
 *   choices are others now
 * @property {[]} userGroupsChanged a server says so
 * @property {[]} userGroups the page has read them anew
 * @property {[]} upgraded another feature level is in force
 * @property {[]} renamed the team has another name
 * @property {[]} emojiChanged a custom emoji was added or removed
 * @property {[]} returnedToPanel Back has shown the results again, which may be stale
 * @property {[]} erasing a server has erased something in bulk, or a retention has changed.
 *   parts/erasure/erasure.js asks what
 * @property {[isErased: IsErased, accounts: boolean]} erased
 *   whoever has copies of these messages drops them. accounts: reactions have gone too
 * @property {[]} opened state.open or state.thread names another conversation or thread
 */

/** @type {{[E in keyof Events]: ((...values: Events[E]) => unknown)[]}} */
const listeners = {
  online: [],
  offline: [],
  ended: [],
  wentBack: [],
  push: [],
  summary: [],
  changed: [],
  listed: [],
  reconnected: [],
  outbox: [],
  pending: [],
  unreached: [],
  renamed: [],
  emojiChanged: [],
  returnedToPanel: [],
  activity: [],
  typist: [],
  composing: [],
  typed: [],
  seen: [],
  userGroupsChanged: [],
  userGroups: [],
  upgraded: [],
  opened: [],
  counted: [],
  notifyChanged: [],
  erasing: [],
  erased: [],
  chosen: [],
  drafted: [],
  returning: [],
  resumed: [],
  zoneChanged: [],
  drawn: [],
};

/** @type {<E extends keyof Events>(event: E, listener: (...values: Events[E]) => unknown) => void} */
export const on = (event, listener) => listeners[event].push(listener);

/** @type {<E extends keyof Events>(event: E, ...values: Events[E]) => void} */
export const emit = (event, ...values) => listeners[event].forEach((listener) => listener(...values));

// accountKey keeps apart what the browser stores for different accounts.
export const accountKey = () => `${state.me.uid}:${state.me.name}`;

/**
 * stored and store are for drafts and preferences.
 * @param {string} name
 */
export const stored = (name) => localStorage.getItem(`${accountKey()}/${name}`) ?? '';

/** @param {string} name @param {string} value */
export const store = (name, value) => write(localStorage, name, value);

/**
 * remembered and remember are for what belongs to one tab, and outlasts a reload.
 * @param {string} name
 */
export const remembered = (name) => sessionStorage.getItem(`${accountKey()}/${name}`) ?? '';

/** @param {string} name @param {string} value */
export const remember = (name, value) => write(sessionStorage, name, value);

let signedOut = false; // nothing more is written, so that a page that closes leaves nothing behind

/** @param {Storage} storage @param {string} name @param {string} value */
function write(storage, name, value) {
  if (signedOut) return;
  if (value) storage.setItem(`${accountKey()}/${name}`, value);
  else storage.removeItem(`${accountKey()}/${name}`);
}

/** @param {Storage} storage @param {string} prefix */
function forget(storage, prefix) {
  signedOut = true;
  for (const key of Object.keys(storage)) if (key.startsWith(`${accountKey()}/${prefix}`)) storage.removeItem(key);
}

// In localStorage: what parts/offline needs to start the page without a connection.
export const LAST_VISIT = 'last visit';

export const forgetVisit = () => localStorage.removeItem(LAST_VISIT);

on('wentBack', forgetVisit);
on('ended', forgetVisit);

// forgetDrafts is for signing out. Preferences stay, such as those about notifications.
export function forgetDrafts() {
  for (const prefix of ['draft ', 'target ', 'open at']) forget(localStorage, prefix);
  forget(sessionStorage, '');
}

on('ended', () => {
  forget(localStorage, 'open at');
  forget(sessionStorage, '');
});

// A tab that slept while another account signed in has not heard of the end of the last one.
on('online', () => {
  for (const key of Object.keys(sessionStorage))
    if (/^\d+:/.test(key) && !key.startsWith(`${accountKey()}/`)) sessionStorage.removeItem(key);
});

/** @param {{name: string}} conversation */
export const isRoom = (conversation) => conversation.name.startsWith('#');

/**
 * isGroup goes by the name, which lists the members. No other name has a comma.
 * @param {{name: string}} conversation
 */
export const isGroup = (conversation) => conversation.name.includes(',');

// teamName is the setting team-name, or else the cluster's name. "home" is only the default of parleyd init.
export const teamName = () =>
  state.hello.policy.teamName?.trim() || (state.hello.clusterName === 'home' ? 'Parley' : state.hello.clusterName);

/** @returns {Anchor} a position in the log that has all which this tab has shown */
export const position = () => ({ epoch: state.hello.epoch, index: state.index, check: state.check });

/** @type {(ms: number) => Promise<void>} */
export const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

// firstScreen is for work that can wait until the first messages show.
// It waits no longer than 1.5 s, because they may never come.
export const firstScreen = Promise.race([new Promise((done) => on('drawn', () => done(null))), sleep(1500)]);
