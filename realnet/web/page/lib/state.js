// The web app's global state, the event bus that connects its modules, and per-account browser storage.

/** @import { Conversation } from '../chat/conversations.js' */
/** @import { Draft } from '../chat/drafts.js' */
/** @import { TimelineRow } from '../chat/timeline_rows.js' */
/** @import { View } from '../chat/view.js' */

/** @typedef {Required<Received.ServerHello>} Hello */
/** @typedef {Received.Push & {event: Received.Event}} EventPush */
/** @typedef {(m: {conversation: number, seq: number, author?: number}) => boolean} IsErased */

export const state = {
  // main.js sets me and hello before it starts the other modules.
  me: /** @type {Received.Identity} */ ({}),
  hello: /** @type {Hello} */ ({}),
  device: '',
  index: 0, // the highest log index that any server has reported
  check: 0, // the server's checksum of the log up to index
  // The log index at which this tab first attached to the account's event feed.
  firstIndex: 0,
  // If the app started offline from the data stored during the last visit, this is that data's log index.
  resumedIndex: 0,
  // Whether the conversation list has been loaded, from a server or from the stored last visit.
  hasList: false,
  zoneChanges: 0, // the number of times the device's time zone has changed
  connection: '', // a random ID of the current WebSocket connection
  url: '', // the web app's public URL, for links that are shared
  online: false, // whether the event feed is attached
  /**
   * The open conversation, which the URL names. A new conversation's id is 0 until it has a message.
   * @type {Conversation | null}
   */
  open: null,
  thread: 0, // the root sequence number of the open thread, or 0
  // Whether the take-back setting lets users delete their messages at any age. parts/erasure/erasure.js fetches it.
  takesBackAlways: false,
};

/**
 * The events on the bus, and the arguments that their listeners receive.
 * @typedef {object} Events
 * @property {[]} returning a returning visit is sending its first frames. Listeners may call askAhead
 * @property {[]} resumed the app has started offline from the stored last visit
 * @property {[]} zoneChanged the device's time zone has changed
 * @property {[]} drawn the browser has painted the initial route
 * @property {[]} online the feed is attached. Any earlier update may have been missed
 * @property {[why: string]} offline
 * @property {[code: string, by?: string]} ended the device was signed out
 * @property {[]} wentBack the cluster was rolled back and is missing data that this tab has shown
 * @property {[push: EventPush, live: boolean]} push a feed event. live is false if it happened while the tab was
 *   disconnected
 * @property {[summary: Received.Summary, index: number]} summary a server has sent the current summary of a
 *   conversation
 * @property {[c: Conversation]} changed the app has applied a new summary of c
 * @property {[]} listed the conversation list was loaded, at startup or after a reconnect
 * @property {[]} reconnected follows listed after a reconnect, if a conversation is open
 * @property {[box: Box]} outbox
 * @property {[vote: Sent.React, meaning: number]} earlierVote the cluster has applied a vote that was queued before a
 *   reload or by another tab
 * @property {[]} pending the unsent messages or their statuses have changed
 * @property {[root: number]} unreached a message mentioned non-members. root is its thread, or 0
 * @property {[change: Received.ActivityChange]} activity a message's reactions, replies or other activity changed.
 *   Changes made while offline are not pushed
 * @property {[typist: Received.Typist]} typist another user is typing
 * @property {[line: HTMLElement, c: Conversation, root: number]} composing the composer above the element line now
 *   targets c, or its thread root
 * @property {[c: Conversation, root: number]} typed the user has changed the text of a new message
 * @property {[replies: Received.Message[]]} seen the user has seen these replies in threads for the first time
 * @property {[]} counted the unread indicators were recomputed
 * @property {[]} chosen a preference in chat/choices.js, or the keywords, may have changed
 * @property {[]} drafted a draft was created or cleared
 * @property {[inField?: {unsent: Draft, why: string, wasEarly?: boolean}]} returned a text that could not be sent is
 *   back in its draft. inField is set unless the text was set aside
 * @property {[]} submitting the texts that are on their way from a composer to the outbox have changed
 * @property {[]} notifyChanged the cluster's notification settings, the device's subscription or the account's
 *   notification preferences have changed, or a role that this tab may show has
 * @property {[]} userGroupsChanged a server reports that the user groups have changed
 * @property {[]} userGroups the app has reloaded the user groups
 * @property {[]} upgraded the cluster's feature level has changed
 * @property {[]} roleChanged the user's role in state.me has changed
 * @property {[]} renamed the team name has changed
 * @property {[]} emojiChanged a custom emoji was added or removed
 * @property {[]} returnedToPanel Back has restored a list of results, which may be stale
 * @property {[]} erasing a bulk erasure has happened or a retention policy has changed. parts/erasure/erasure.js
 *   fetches the details
 * @property {[isErased: IsErased, accounts: boolean]} erased listeners must drop their copies of the matching messages.
 *   If accounts is true, reactions were erased too
 * @property {[rows: TimelineRow[], view: View]} rows a timeline is about to render these rows. Listeners may add some
 * @property {[]} opened state.open or state.thread has changed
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
  earlierVote: [],
  pending: [],
  unreached: [],
  renamed: [],
  roleChanged: [],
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
  returned: [],
  submitting: [],
  returning: [],
  resumed: [],
  zoneChanged: [],
  drawn: [],
  rows: [],
};

/** @type {<E extends keyof Events>(event: E, listener: (...values: Events[E]) => unknown) => void} */
export const on = (event, listener) => listeners[event].push(listener);

/** @type {<E extends keyof Events>(event: E, ...values: Events[E]) => void} */
export const emit = (event, ...values) => listeners[event].forEach((listener) => listener(...values));

// accountKey returns the prefix that separates the browser storage of different accounts.
export const accountKey = () => `${state.me.uid}:${state.me.name}`;

/**
 * stored returns one of the account's values in localStorage, such as a draft or preference, or an empty string. store
 * writes one.
 * @param {string} name
 */
export const stored = (name) => localStorage.getItem(`${accountKey()}/${name}`) ?? '';

/** @param {string} name @param {string} value */
export const store = (name, value) => write(localStorage, name, value);

/**
 * remembered and remember read and write the account's values in sessionStorage, which belong to one tab and survive a
 * reload.
 * @param {string} name
 */
export const remembered = (name) => sessionStorage.getItem(`${accountKey()}/${name}`) ?? '';

/** @param {string} name @param {string} value */
export const remember = (name, value) => write(sessionStorage, name, value);

// signedOut blocks further writes, so that a closing tab leaves no data behind after sign-out.
let signedOut = false;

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

// LAST_VISIT is the localStorage key of the state that parts/offline needs to start the app without a connection.
export const LAST_VISIT = 'last visit';

export const forgetVisit = () => localStorage.removeItem(LAST_VISIT);

on('wentBack', forgetVisit);
on('ended', forgetVisit);

// forgetDrafts deletes the account's drafts and per-tab state at sign-out. Preferences, such as those for
// notifications, are kept.
export function forgetDrafts() {
  for (const prefix of ['draft ', 'target ', 'open at']) forget(localStorage, prefix);
  forget(sessionStorage, '');
}

on('ended', () => {
  forget(localStorage, 'open at');
  forget(sessionStorage, '');
});

// Delete other accounts' per-tab state. A tab that was suspended while another account signed in has missed the
// previous account's sign-out.
on('online', () => {
  for (const key of Object.keys(sessionStorage))
    if (/^\d+:/.test(key) && !key.startsWith(`${accountKey()}/`)) sessionStorage.removeItem(key);
});

/** @param {{name: string}} conversation */
export const isRoom = (conversation) => conversation.name.startsWith('#');

/**
 * isGroup reports whether a conversation is a group DM. Its name lists the members, and no other name contains a comma.
 * @param {{name: string}} conversation
 */
export const isGroup = (conversation) => conversation.name.includes(',');

// teamName returns the team-name setting, or else the cluster's name. "home", the default name from parleyd init, is
// shown as "Parley".
export const teamName = () =>
  state.hello.policy.teamName?.trim() || (state.hello.clusterName === 'home' ? 'Parley' : state.hello.clusterName);

/** @returns {Anchor} a log position that covers everything this tab has shown */
export const position = () => ({ epoch: state.hello.epoch, index: state.index, check: state.check });

/** @type {(ms: number) => Promise<void>} */
export const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

// firstScreen resolves when the first messages have been painted. Work that isn't urgent should wait for it. It
// resolves after at most 1.5 s, because the messages may never arrive.
export const firstScreen = Promise.race([new Promise((done) => on('drawn', () => done(null))), sleep(1500)]);
