// The page for TestAttentionCases. The code that decides is the page's own, and the server is real. This file stands in
// for the browser: a window that has the focus, and is high enough for all messages.

/* global call, world, Unread, signsOf, streamKey, seen, markOf */

let nowMs = 0;
let dseq = 1;
const handlers = {};
const performance = { now: () => nowMs };
const document = { hidden: false, hasFocus: () => true };
const state = { online: true, me: { uid: world.me } };
const addEventListener = (type, handler) => (handlers[type] = handler);
const theDialog = () => ({ open: false });
const knowsLevel7 = () => true;
const sleep = async () => {};
const onActivity = () => {};
const aboutMessage = () => {};
const listeners = {}; // the last one of each event, because the earlier ones only draw
const on = (event, listener) => (listeners[event] = listener);
const emit = (event, value) => listeners[event](value);
const signs = { conversations: { get: () => ({ c: summary }) } };

function query(fields) {
  const [reply] = JSON.parse(call(JSON.stringify(fields).slice(1, -1))).replies;
  if (reply.code) throw new Error(`${JSON.stringify(fields)} is refused: ${reply.code}`);
  return reply;
}

const ask = async (fields) => query(fields);

async function run(fields) {
  dseq += 1;
  query({ dseq, through: dseq - 1, ...fields });
  isOutdated = true;
}

let isOutdated = false;
let summary;
const history = (fields) => query({ history: { conversation: world.id, ...fields } }).thread;
const message = (seq) => history({ after: seq - 1, limit: 1 }).messages[0];
const activityOf = ({ seq }) => message(seq).activity ?? { read: 0, unread: 0 };
const unreadIn = (c) => markOf(c).unread;

// page: chat/presence.js
// page: chat/unread.js
// page: chat/signs.js
// page: chat/hidden_mentions.js
// page: chat/read_marks.js
// page: chat/waiting.js ^on\('seen'.*?^\}\);

class Scroller {
  view = { atEnd: true, keepUnread: false, marking: false };
  isInSight = () => true;
  currentPlace = () => this.view.span.messages[0];
  lastLegible = () => this.view.span.messages.at(-1);
  // page: chat/scroller.js ^  isLooking =.*?;$
}

class Timeline {
  #scroller = new Scroller();
  #view = this.#scroller.view;
  #conversation = summary;
  #root;
  #mark;

  constructor(root) {
    this.#root = root;
    this.#mark = this.#currentMark();
  }

  update() {
    const { messages, last } = history(this.#root ? { root: this.#root } : { withoutReplies: true });
    this.#conversation = summary;
    this.#view.span = { messages, to: last };
    this.#markChanged();
    return this.#markRead();
  }

  // page: chat/timeline.js ^  #currentMark\(\) \{.*?^  \}
  // page: chat/timeline.js ^  #markChanged\(\) \{.*?^  \}
  // page: chat/timeline.js ^  async #markRead\(\) \{.*?^  \}
}

const unread = new Unread();
const timelines = new Map(); // by root

async function settle() {
  do {
    isOutdated = false;
    [summary] = query({ listConversations: { only: { id: world.id } } }).listing.conversations;
    for (const timeline of timelines.values()) await timeline.update();
  } while (isOutdated);
}

function show(root) {
  timelines.set(root, new Timeline(root));
  return settle().then(settle); // the conversation hears that a reply was seen
}

function hear(seq) {
  if (seq) unread.pushed(message(seq), world.me);
  return settle();
}

function pressKey() {
  handlers.keydown();
  return settle();
}

async function walkAway() {
  nowMs += 120000;
}

const ALERTS = { NOTIFY_LEVEL_EVERYTHING: 'all', NOTIFY_LEVEL_MENTIONS: 'mentions', NOTIFY_LEVEL_NOTHING: 'mute' };

async function sign() {
  const roots = query({ listMessages: { kind: 'LIST_KIND_FOLLOWED_THREADS' } }).found.hits.map((hit) => hit.message);
  const choices = query({ listChoices: {} }).choices.list;
  const [chosen] = query({ showNotify: {} }).notify.levels;
  const facts = {
    me: world.me, conversations: [summary], unread, seen, drafts: [], open: 0,
    threads: new Map(roots.map(({ conversation, seq, activity }) =>
      [streamKey(conversation, seq), { conversation, root: seq, ...activity }])),
    alertsOf: () => ALERTS[chosen?.level] ?? '',
    choiceOf: (key) => choices.find((choice) => choice.key === key)?.value ?? '',
  };
  await unread.update(facts, ask);
  const s = signsOf(facts).conversations.get(world.id);
  return {
    Unread: s.unread, Mentions: s.mentions, Threads: s.threads.length, Personal: s.personal > 0 && !s.muted, Added: s.added,
    Starred: s.starred, Unlisted: !s.listed,
  };
}
