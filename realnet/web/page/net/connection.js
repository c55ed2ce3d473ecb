// The WebSocket and its feed. After any trouble it begins anew, at the server that failover.js chooses.

/** @import { EventPush, Hello } from '../lib/state.js' */
/** @import { Watch } from './failover.js' */
import { base64, utf8 } from '../lib/bytes.js';
import { supports } from '../lib/capabilities.js';
import { emit, forgetVisit, position, sleep, state } from '../lib/state.js';
import {
  RUSH_RETURNS,
  VISIBLE_BEAT_MS,
  beatHeard,
  expectRush,
  heard,
  isSignedOut,
  newWatch,
  opened,
  probeAnswered,
  returnDelay,
  rushMs,
  wantBeats,
  watchDue,
  watchStep,
} from './failover.js';
import { failoverBegins, isLoss, isOverload, newPatience, outage, outageBegins, searchEnded } from './outage.js';
import { Refusal, explain } from './refusals.js';
import { NO_ANSWER, chosenServer, findServer, learnServers, pickStandby, takeStandby } from './servers.js';

export { isSignedOut };
export { request } from './servers.js';

/**
 * @typedef {Partial<Omit<Received.ServerFrame, 'hello'> & {hello: Hello, error: string, servers: string[], address:
 *   string}>} Frame package web adds the last three
 */

/**
 * @typedef {object} Answers the field of a reply that answers each query
 * @property {'thread'} history
 * @property {'page'} list
 * @property {'accounts'} listAccounts
 * @property {'actions'} listActions
 * @property {'rooms'} listAllRooms
 * @property {'page'} listBlocked
 * @property {'choices'} listChoices
 * @property {'listing'} listConversations
 * @property {'devices'} listDevices
 * @property {'emoji'} listEmoji
 * @property {'erased'} listErased
 * @property {'factors'} listFactors
 * @property {'hooks'} listHooks
 * @property {'belongings'} listBelongings
 * @property {'invites'} listInvites
 * @property {'listing'} listMembers
 * @property {'found'} listMessages
 * @property {'people'} listPeople
 * @property {'reports'} listReports
 * @property {'listing'} listRooms
 * @property {'scheduled'} listScheduled
 * @property {'scheduled'} listRoomReminders
 * @property {'settings'} listSettings
 * @property {'userGroups'} listUserGroups
 * @property {'preview'} previewErasure
 * @property {'found'} search
 * @property {'email'} showEmail
 * @property {'notify'} showNotify
 * @property {'identity'} whoami
 */
/** @template {keyof Answers} Q @typedef {Received.Reply & Required<Pick<Received.Reply, Answers[Q]>>} AnswerTo */

const ANSWER_MS = 20000;
const SLOW_FOR_MS = 60000; // after a call has timed out, new calls get twice the time for this long
let slowUntil = 0;
// Messages of rooms are acknowledged after one to two times so long, or when there are so many: an acknowledgement
// costs a server as much as an event.
const ACK_MS = 7000;
const ACK_EVENTS = 32;
// the id of a whoami that only asks whether the server is of use
const PROBE = 0;
const LOST = /** @type {Received.Reply} */ ({ class: 'CLASS_UNKNOWN', code: 'E_OFFLINE' });
const OLDER = /** @type {Received.Reply} */ ({
  class: 'CLASS_NOT_APPLIED',
  code: 'E_OLDER_SERVER',
  why: 'Threads will be available once this server is upgraded.',
});
// The newest feature level whose events the page knows.
// A page that is open during an upgrade gets later ones as messages.
export const LEVEL = 11;
// The page acts on these events. It skips and acknowledges all others, also those of later versions.
/** @type {Received.EventKind[]} */
const EVENTS = [
  'EVENT_KIND_MESSAGE',
  'EVENT_KIND_UNDELIVERABLE',
  'EVENT_KIND_CATCH_UP',
  'EVENT_KIND_EDIT',
  'EVENT_KIND_REMOVED',
];
/** @type {{[why in Received.Why]?: string}} */
const ENDINGS = {
  WHY_TAKEN_OVER: 'E_FENCED',
  WHY_FENCED: 'E_FENCED',
  WHY_LOGGED_OUT: 'E_NO_SESSION',
  WHY_ACCOUNT_DELETED: 'E_NO_SESSION',
  WHY_DEVICE_CLOSED: 'E_NO_SESSION',
};

/** @type {WebSocket | null} */
let socket = null;
let over = false; // the device is signed out
let isCached = false; // the user has navigated away, and may come back
let failures = 0;
let timer = 0; // with a socket: watches it; without: connects
/** @type {Watch | null} of the socket, or of the last one */
let watch = null;
/** @type {AbortController | null} the search for a server that is under way */
let search = null;
// the last server was silent or of no use, so the others are asked first
let leaving = false;
let own = ''; // the address of the socket's server alone. The socket may lead there through a name that all share
let ownID = 0; // of that server
/** @type {WebSocket | null} to the standby that is being asked about it */
let inquiry = null;
let lastID = 0;
// the last event, the last one that was acknowledged, and the position at which the feed was attached
let feed = { n: 0, acked: 0, since: 0 };
/** @type {Map<number, {since: number, answer(reply: Received.Reply): void}>} the open calls by id, oldest first */
const calls = new Map();
/** @type {Frame[] | null} what the feed has brought before a majority has confirmed the device */
let held = null;
/** @type {Map<string, Promise<Received.Reply>>} the calls of askAhead, by their query as JSON */
const ahead = new Map();
let pushedIndex = 0; // the position of the last event or erasure that the feed has brought

/** takeEarlySocket gives the socket of start.js, if that leads to the same place. @param {string} url */
function takeEarlySocket(url) {
  const early = window.Start?.early.socket;
  delete window.Start?.early.socket;
  return early?.url === url && early.readyState <= WebSocket.OPEN ? early : void early?.close();
}

/** @param {string} address */
const socketURL = (address) => `${address.replace('http', 'ws')}/api/socket?device=${state.device}`;

/**
 * connect opens a socket to the server that has last answered a search.
 * @param {WebSocket} [open] one that leads there already
 */
export function connect(open) {
  const { address, tripMs } = chosenServer();
  const mine = newWatch(performance.now(), tripMs, watch);
  watch = mine;
  own = address;
  leaving = true; // until the feed is attached
  const url = socketURL(address);
  const early = takeEarlySocket(url);
  socket = open ?? early ?? new WebSocket(url);
  state.connection = crypto.randomUUID();
  const begin = (socket.onopen = () => {
    opened(mine, performance.now());
    endSearch();
    (early ? attachAtOnce : attach)();
  });
  socket.onmessage = (event) => {
    heard(mine, performance.now());
    endSearch();
    endInquiry();
    receive(JSON.parse(event.data));
    keepWatch();
  };
  socket.onclose = () => {
    const worked = state.online;
    drop();
    const delayMs = returnDelay(mine, !document.hidden, Math.random());
    if (worked) after(delayMs, turnToStandby);
  };
  if (socket.readyState === WebSocket.OPEN) begin();
  keepWatch();
}

function turnToStandby() {
  if (over || search || socket) return;
  if (takeStandby(pickStandby(own))) connect();
  else reconnect();
}

// inquire opens a second socket, on which a standby tells which servers are lost. If the page's is, it stays there.
function inquire() {
  const address = pickStandby(own);
  if (!address || !watch) return;
  expectRush(watch, performance.now());
  const second = (inquiry = new WebSocket(socketURL(address)));
  /** @type {Hello | undefined} */
  let hello;
  second.onopen = () => second.send(JSON.stringify({ beats: { everyMs: VISIBLE_BEAT_MS } }));
  second.onmessage = (event) => {
    /** @type {Frame} */
    const frame = JSON.parse(event.data);
    hello = frame.hello ?? hello;
    if (hello?.epoch !== state.hello.epoch || !frame.beat?.lost.includes(ownID)) return;
    inquiry = null;
    drop(NO_ANSWER);
    takeStandby(address);
    connect(second);
    receive({ hello });
  };
}

function endInquiry() {
  if (!inquiry) return;
  inquiry.onopen = inquiry.onmessage = null;
  inquiry.close();
  inquiry = null;
}

function askForBeats() {
  const everyMs = state.online && watch && wantBeats(watch, !document.hidden, Math.random());
  if (everyMs) send({ beats: { everyMs } });
}

/** @param {number} ms @param {() => unknown} action */
function after(ms, action) {
  clearTimeout(timer);
  timer = setTimeout(action, ms);
}

// keepWatch sets the timer for the socket's next check.
function keepWatch() {
  if (!socket || !watch) return;
  const [oldest] = calls.values();
  after(
    watchDue(watch, { busySince: oldest?.since ?? Infinity, visible: !document.hidden }) - performance.now(),
    checkSocket,
  );
}

function checkSocket() {
  const step = watch && watchStep(watch, performance.now());
  if (step === 'probe') send({ calls: [{ whoami: {}, id: PROBE }] });
  if (step === 'ask') inquire();
  if (step === 'search') reconnect();
  if (step === 'leave') abandon(NO_ANSWER);
  keepWatch();
}

// reconnect first asks who is signed in: a script cannot see why a WebSocket is refused.
// A suspected socket stays open meanwhile.
async function reconnect() {
  if (search || over || isCached) return;
  search = new AbortController();
  const { signal } = search;
  if (watch) expectRush(watch, performance.now()); // the other pages may have the same reason to search
  const found = await findServer(leaving || Boolean(socket), signal, watch ? rushMs(watch) : 0);
  if (signal.aborted) return;
  search = null;
  searchEnded(found);
  if (!found) return socket ? undefined : drop(NO_ANSWER);
  const { answer: session, ready, trusted } = found;
  if (!trusted)
    drop(ready ? 'None of the servers that this browser is signed in to are responding.' : whyRefused('E_UNAVAILABLE'));
  else if (isSignedOut(session.code)) end(session.code, session.why);
  else if (session.code || !ready) drop(whyRefused(session.code || 'E_UNAVAILABLE', session));
  else if (session.device !== state.device) location.reload();
  else {
    if (socket) drop(NO_ANSWER);
    connect();
  }
}

/**
 * whyRefused says that too few servers answer only in an outage. One server's word does not show that.
 * @param {string} code @param {{why?: string}} [details]
 */
const whyRefused = (code, details) =>
  !isLoss(code) || outage() === 'E_UNAVAILABLE' ? explain(code, details) : undefined;

function endSearch() {
  search?.abort();
  search = null;
}

// yieldMs is about how long a hidden page lets others go first.
const yieldMs = () => (document.hidden && watch ? rushMs(watch) : 0);

/**
 * afterRush is for questions about what nobody sees. They wait until the other pages are back, or this one is shown.
 * @param {() => void} action
 */
export function afterRush(action) {
  if (!yieldMs()) return action();
  const late = setTimeout(run, yieldMs() * (0.5 + Math.random()));
  document.addEventListener('visibilitychange', run);
  function run() {
    clearTimeout(late);
    document.removeEventListener('visibilitychange', run);
    action();
  }
}

// drop closes the socket, and searches after a pause. Hidden pages spread out, but not for the whole rush: a server
// that refuses them is often just dead or starting, and the others are idle.
function drop(why = 'Connection lost.', extraMs = yieldMs() / RUSH_RETURNS) {
  if (socket) {
    socket.onopen = socket.onmessage = socket.onclose = null;
    socket.close();
  }
  socket = held = null;
  endInquiry();
  forgetAhead();
  if (state.online) failoverBegins();
  state.online = false;
  for (const { answer } of calls.values()) answer(LOST);
  if (over) return;
  after((Math.min(100 * 2 ** failures++, 2000) + extraMs) * (0.5 + Math.random()), reconnect);
  emit('offline', why);
}

/**
 * abandon is drop for a server that would probably fail again. It may be overloaded, so the pause is longer.
 * @param {string} [why]
 */
function abandon(why) {
  leaving = true;
  drop(why, yieldMs());
}

/** @param {string} code @param {string} [by] */
function end(code, by) {
  over = true;
  endSearch();
  drop();
  outageBegins();
  emit('ended', code, by);
}

/**
 * connectAnew is for a page that has just taken a stored position, which the next connection must confirm.
 * @param {string} why it has none now
 */
export function connectAnew(why) {
  takeEarlySocket('');
  outageBegins();
  drop(why);
}

// check is for a page that wakes up: its socket may be dead without having closed.
export function check() {
  askForBeats();
  if (!socket) reconnect();
  else if (watch?.phase === 'well') checkSocket();
}

// identify has a majority confirm the device, and what this tab has shown.
// It gives nothing if the socket is of no more use.
async function identify() {
  const { connection } = state;
  const who = await call({ whoami: {}, epoch: state.hello.epoch, anchor: state.index, check: state.check });
  if (!socket || state.connection !== connection) return undefined;
  if (who.code === 'E_OTHER_HISTORY' && who.epoch === state.hello.epoch) return void emit('wentBack');
  if (who.code || !who.identity) return void drop(who.why || whyRefused(who.code));
  state.me = who.identity;
  return who;
}

/** @param {{epoch: number, index: number}} from the server first catches up to there */
const askForFeed = ({ epoch, index }) =>
  send({ attaches: [{ sub: 1, fromCursor: true, epoch, index, rooms: true, reads: true, live: true, level: LEVEL }] });

async function attach() {
  const who = await identify();
  if (who) askForFeed(who);
}

// attachAtOnce is for a page that has shown nothing yet.
// It sends its first questions together, but uses no answer before that of identify.
// A server that is behind may refuse the feed. The next connection then takes one step after the other.
async function attachAtOnce() {
  const frames = (held = /** @type {Frame[]} */ ([]));
  askForFeed(position());
  const identified = identify();
  emit('returning');
  const who = await identified;
  if (!who || !socket) return;
  held = null;
  feed.since = who.index;
  for (const frame of frames) if (socket) receive(frame);
}

/** askAhead sends a query that the page will ask when it is online. @param {Sent.Call} query */
export function askAhead(query) {
  const key = JSON.stringify(query);
  if (!ahead.has(key)) ahead.set(key, call(query));
}

// forgetAhead drops the answers that the start has not used, because they grow old.
export const forgetAhead = () => ahead.clear();

/**
 * callOrTake refuses an answer from before the feed began, because nothing would tell what has changed in between.
 * Messages must also be as new as the last event: no timeline was open to note an edit or an erasure.
 * @param {Sent.Call} query
 */
async function callOrTake(query) {
  const key = JSON.stringify(query);
  const asked = ahead.get(key);
  ahead.delete(key);
  const reply = asked && (await asked);
  return reply && reply.index >= Math.max(feed.since, query.history ? pushedIndex : 0) ? reply : call(query);
}

/**
 * send writes protobuf's JSON form. Servers count braces to bound a frame, so those in strings are escaped.
 * @param {Sent.ClientFrame} frame
 */
export function send(frame) {
  const text = JSON.stringify(frame, (key, value) => {
    if (typeof value !== 'string') return value;
    // servers refuse half a pair
    return key === 'body' || key === 'topic' ? base64(utf8(value)) : value.replace(/\p{Surrogate}/gu, '\ufffd');
  });
  socket?.send(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, (string) => string.replaceAll('{', '\\u007b')));
}

/** @param {Frame} frame */
function receive({ error, hello, beat, servers, address, attached = [], pushes = [], replies = [], closings = [] }) {
  if (error) return drop(`Connection closed: ${error}.`);
  if (hello && hello.epoch !== state.hello.epoch) {
    if (!Outbox.supersedes(hello.epoch, state.hello, Date.now()))
      return drop('This server has outdated data from before the cluster was restored.');
    forgetVisit();
    return location.reload(); // nothing on the screen can be relied on
  }
  const was = state.hello;
  if (hello) state.hello = hello;
  if (state.hello.levelInForce !== was.levelInForce) emit('upgraded');
  if (state.hello.policy.teamName !== was.policy.teamName) emit('renamed');
  if (state.hello.policy.emojiVersion !== was.policy.emojiVersion) emit('emojiChanged');
  // its messages have other actions, or Join cards
  const { editAlways, callUrl } = state.hello.policy;
  if ((editAlways !== was.policy.editAlways || callUrl !== was.policy.callUrl) && state.open)
    emit('changed', state.open);
  if (servers) learnServers(servers);
  own = address || own;
  ownID = hello?.id ?? ownID;
  if (beat && watch) beatHeard(watch, performance.now(), beat, calls.size > 0);
  held?.push({ attached: attached.splice(0), pushes: pushes.splice(0), closings: closings.splice(0) });
  for (const { index, check } of [...attached, ...pushes, ...replies]) {
    if (index > state.index && (check || !state.check)) Object.assign(state, { index, check });
  }
  for (const a of attached) {
    feed = { n: a.after, acked: a.after, since: Math.max(a.index, feed.since) };
    failures = 0;
    leaving = false;
    state.online = true;
    state.firstIndex ||= feed.since;
    askForBeats();
    emit('online');
  }
  takePushes(pushes);
  for (const reply of replies) {
    if (reply.id !== PROBE) calls.get(reply.id)?.answer(reply);
    else if (watch && !probeAnswered(watch, performance.now(), reply.code, calls.size > 0)) abandon();
  }
  for (const c of closings) {
    const code = ENDINGS[c.why];
    if (code) end(code, c.by);
    else drop((c.why !== 'WHY_NO_SESSION' && c.by) || undefined); // reconnect finds out more
  }
}

/** @param {Received.Push[]} pushes */
function takePushes(pushes) {
  const settled = feed.n === feed.acked;
  // So many events may wait. Rooms stop at half of the queue, and a server of 0.2 does not say how long that is.
  let mayWait = Math.min(ACK_EVENTS, (state.hello.policy.maxQueue || 0) / 4);
  /** @type {Map<number, number>} */
  const marks = new Map();
  for (const push of pushes) {
    if (push.event || push.erased) pushedIndex = Math.max(pushedIndex, push.index || Infinity);
    if (push.read) emit('summary', push.read, push.index);
    if (push.activity) emit('activity', push.activity);
    if (push.notifyChanged) emit('notifyChanged');
    if (push.erased || push.event?.kind === 'EVENT_KIND_ERASED') emit('erasing');
    if (push.userGroupsChanged) emit('userGroupsChanged');
    if (push.typist) emit('typist', push.typist);
    if (!push.event) continue; // only events have numbers to acknowledge
    const { n, kind, index, conversation, to } = push.event;
    feed.n++;
    if (n !== feed.n) return drop('The server skipped an event.');
    if (EVENTS.includes(kind)) emit('push', /** @type {EventPush} */ (push), index > feed.since);
    if (!push.room && (kind === 'EVENT_KIND_MESSAGE' || kind === 'EVENT_KIND_CATCH_UP')) marks.set(conversation, to);
    // an author waits for the mark, or a notice would be shown again after a reload
    if (!push.room || !push.message) mayWait = 0;
    if (marks.size === 100) acknowledge(marks); // more do not fit into a frame
  }
  if (feed.n - feed.acked > mayWait) acknowledge(marks);
  // not all members at once
  else if (settled && feed.n > feed.acked) setTimeout(() => acknowledge(), ACK_MS * (1 + Math.random()));
}

/** @param {Map<number, number>} marks how far the page has each direct conversation; it is emptied */
function acknowledge(marks = new Map()) {
  if (!state.online || feed.acked === feed.n) return;
  feed.acked = feed.n;
  send({ acks: [{ sub: 1, n: feed.n, marks: [...marks].map(([conversation, seq]) => ({ conversation, seq })) }] });
  marks.clear();
}

// A page in the back/forward cache is frozen. If its socket stayed open, the user would appear to be online.
addEventListener('pagehide', ({ persisted }) => {
  acknowledge();
  if (!persisted || !watch) return;
  isCached = true;
  endSearch();
  drop();
});
addEventListener('pageshow', () => {
  if (isCached) failoverBegins(); // the time in the cache was no outage
  isCached = false;
});

/**
 * call makes one attempt, and always gives a reply.
 * @param {Sent.Call} fields @returns {Promise<Received.Reply>}
 */
export function call(fields) {
  if (socket?.readyState !== WebSocket.OPEN) return Promise.resolve(LOST);
  // version 0.2 would ignore these
  if (!supports('threads') && (fields.send?.placement ?? fields.history?.root)) return Promise.resolve(OLDER);
  return new Promise((resolve) => {
    const id = ++lastID;
    const late = setTimeout(timedOut, performance.now() < slowUntil ? 2 * ANSWER_MS : ANSWER_MS);
    /** @param {Received.Reply} reply */
    function answer(reply) {
      clearTimeout(late);
      calls.delete(id);
      resolve(reply);
    }
    calls.set(id, { since: performance.now(), answer });
    send({ calls: [{ ...fields, id }] });
    keepWatch();
  });
}

function timedOut() {
  slowUntil = performance.now() + SLOW_FOR_MS;
  abandon(NO_ANSWER);
}

/**
 * ask repeats a query until it is answered, however long the connection is away.
 * @template {keyof Answers} Q @param {Pick<Sent.CallWhat, Q>} query @returns {Promise<AnswerTo<Q>>}
 */
export const ask = (query) => repeat(query, (code) => isLoss(code) || isOverload(code));

/**
 * askNow is for what the user has just asked for: a late answer would come as a surprise.
 * It goes on to the next server during a failover, and throws a Refusal in an outage.
 * @template {keyof Answers} Q
 * @param {Pick<Sent.CallWhat, Q>} query
 * @returns {Promise<AnswerTo<Q>>}
 */
export const askNow = (query) => repeat(query, newPatience());

/**
 * @template {keyof Answers} Q
 * @param {Pick<Sent.CallWhat, Q>} query
 * @param {(code: string) => boolean} goOn
 * @returns {Promise<AnswerTo<Q>>}
 */
async function repeat(query, goOn) {
  for (;;) {
    const reply = state.online
      ? await callOrTake(/** @type {Sent.Call} */ (query))
      : { ...LOST, code: outage() || LOST.code };
    if (!reply.code) return /** @type {AnswerTo<Q>} */ (reply);
    if (!goOn(reply.code)) throw new Refusal(reply.code, reply);
    await sleep(reply.afterMs || 250);
  }
}
