// What all parts of the page share, and the events by which they hear of each other.

export const state = {
  me: null, // the wire's Identity
  hello: null, // the wire's ServerHello
  device: '',
  index: 0, // the highest position in the log that a server has named
  url: '', // under which others open the page
  online: false, // the feed is attached
  open: null, // the summary of the conversation on the screen; its id is 0 until something is said in it
};

const listeners = {
  online: [], // (): the feed is attached, and anything may have been missed before
  offline: [], // (why)
  ended: [], // (code, by): the device is signed out
  push: [], // (push, live): an event of the feed; live: it did not happen while the page was away
  summary: [], // (summary, index): a server tells how a conversation stands
  changed: [], // (conversation): the page has taken a new summary of it
  reconnected: [], // (): the summaries are fresh again after a time offline
  outbox: [], // (box)
};

export const on = (event, listener) => listeners[event].push(listener);

export const emit = (event, ...values) => listeners[event].forEach((listener) => listener(...values));

// accountKey keeps apart what the browser stores for different accounts.
export const accountKey = () => `${state.me.uid}:${state.me.name}`;

// stored and store are for drafts and preferences.
export const stored = (name) => localStorage.getItem(`${accountKey()}/${name}`) ?? '';

export function store(name, value) {
  if (value) localStorage.setItem(`${accountKey()}/${name}`, value);
  else localStorage.removeItem(`${accountKey()}/${name}`);
}

export function forgetDrafts() {
  for (const key of Object.keys(localStorage)) if (key.startsWith(`${accountKey()}/draft `)) localStorage.removeItem(key);
}

export const isRoom = (conversation) => conversation.name.startsWith('#');

export const sleep = (ms) => new Promise((done) => setTimeout(done, ms));
