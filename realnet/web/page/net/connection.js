// Manages the WebSocket connection, its calls and its event feed. After any failure it reconnects, to the server that
// failover.js chooses.

/** @import { EventPush, Hello } from '../lib/state.js' */
/** @import { Watch } from './failover.js' */
import { base64, utf8 } from '../lib/bytes.js';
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
 * Frame is a message that the server sends on the WebSocket: the protobuf ServerFrame, plus the error, servers and
 * address fields that the Go package web adds.
 * @typedef {Partial<Omit<Received.ServerFrame, 'hello'> & {hello: Hello, error: string, servers: string[], address:
 *   string}>} Frame
 */

/**
 * Maps each query to the reply field that contains its result.
 * @typedef {object} Answers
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
 * @property {'privateItems'} listPrivate
 * @property {'reports'} listReports
 * @property {'listing'} listRooms
 * @property {'scheduled'} listScheduled
 * @property {'scheduled'} listRoomReminders
 * @property {'settings'} listSettings
 * @property {'slashCommands'} listSlashCommands
 * @property {'userGroups'} listUserGroups
 * @property {'preview'} previewErasure
 * @property {'found'} search
 * @property {'email'} showEmail
 * @property {'mailFailures'} listMailFailures
 * @property {'notify'} showNotify
 * @property {'identity'} whoami
 */
/** @template {keyof Answers} Q @typedef {Received.Reply & Required<Pick<Received.Reply, Answers[Q]>>} AnswerTo */

const ANSWER_MS = 20000;
// After a call times out, the timeout of new calls is doubled for this long.
const SLOW_FOR_MS = 60000;
let slowUntil = 0;
// Room messages are acknowledged in batches, after one to two times ACK_MS or after ACK_EVENTS events, because an
// acknowledgement costs the server as much as an event.
const ACK_MS = 7000;
const ACK_EVENTS = 32;
// PROBE is the call ID that is reserved for health checks, which are sent as whoami queries.
const PROBE = 0;
const LOST = /** @type {Received.Reply} */ ({ class: 'CLASS_UNKNOWN', code: 'E_OFFLINE' });
// LEVEL is the newest feature level whose events the web app understands. A tab that stays open during an upgrade
// receives newer kinds of event as plain messages.
export const LEVEL = 14;
// The web app handles these kinds of event. It skips and acknowledges all others, including those of later versions.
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
let over = false; // whether the device has been signed out
let isCached = false; // whether the tab is in the back/forward cache
let failures = 0;
// The timer for the next health check while there is a socket, and for the next reconnect otherwise.
let timer = 0;
/**
 * The failure detector of the current or most recent socket.
 * @type {Watch | null}
 */
let watch = null;
/**
 * Cancels the running search for a server.
 * @type {AbortController | null}
 */
let search = null;
// leaving is true if the last server was unresponsive or unusable, so that the next search for a server tries the
// others first.
let leaving = false;
// The connected server's own address. The socket may have reached it through a host name that all servers share.
let own = '';
let ownID = 0; // the connected server's ID
/**
 * A second WebSocket, opened to another server to ask whether the connected server has failed.
 * @type {WebSocket | null}
 */
let inquiry = null;
let lastID = 0;
// The tab's position in the account's event feed. n is the number of the last event received, acked is the last one
// acknowledged, and since is the log index at which the feed was attached.
let feed = { n: 0, acked: 0, since: 0 };
/**
 * The pending calls by ID, oldest first.
 * @type {Map<number, {since: number, answer(reply: Received.Reply): void}>}
 */
const calls = new Map();
/**
 * Frames from the account's event feed that are buffered at startup, until a quorum has confirmed that the device is
 * still signed in.
 * @type {Frame[] | null}
 */
let held = null;
/**
 * The queries prefetched by askAhead, keyed by their JSON.
 * @type {Map<string, Promise<Received.Reply>>}
 */
const ahead = new Map();
let pushedIndex = 0; // the log index of the last event or erasure on the feed

/**
 * takeEarlySocket returns the socket that start.js opened if it is usable and has the same URL. Otherwise it closes
 * that socket.
 * @param {string} url
 */
function takeEarlySocket(url) {
  const early = window.Start?.early.socket;
  delete window.Start?.early.socket;
  return early?.url === url && early.readyState <= WebSocket.OPEN ? early : void early?.close();
}

/** @param {string} address */
const socketURL = (address) => `${address.replace('http', 'ws')}/api/socket?device=${state.device}`;

/**
 * connect opens a socket to the server that the last search chose.
 * @param {WebSocket} [open] an existing socket to that server
 */
export function connect(open) {
  const { address, tripMs } = chosenServer();
  const mine = newWatch(performance.now(), tripMs, watch);
  watch = mine;
  own = address;
  // Treat the server as unusable until the event feed is attached.
  leaving = true;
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

// inquire opens a second socket to a standby, whose heartbeats list the failed servers. If they list this tab's server,
// the tab switches to the standby.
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

// keepWatch schedules the socket's next health check.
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

// reconnect searches for a server and connects to it. The search requests /api/session first, because a script can't
// see why a WebSocket handshake was rejected. A suspected socket stays open during the search.
async function reconnect() {
  if (search || over || isCached) return;
  search = new AbortController();
  const { signal } = search;
  // Other tabs have probably lost the same server and are searching too, so expect a reconnection surge.
  if (watch) expectRush(watch, performance.now());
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
 * whyRefused returns the message for an error code. It reports a lost quorum only during a confirmed outage, because
 * one server's response doesn't prove it.
 * @param {string} code
 * @param {{why?: string}} [details]
 */
const whyRefused = (code, details) =>
  !isLoss(code) || outage() === 'E_UNAVAILABLE' ? explain(code, details) : undefined;

function endSearch() {
  search?.abort();
  search = null;
}

// yieldMs returns roughly how long a hidden tab waits during a reconnection surge, so that visible tabs go first.
const yieldMs = () => (document.hidden && watch ? rushMs(watch) : 0);

/**
 * afterRush runs an action that fetches data for a hidden tab. It waits until the reconnection surge is over or the tab
 * becomes visible.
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

// drop closes the socket, fails its pending calls and schedules a reconnect with exponential backoff. Hidden tabs add
// jitter, but less than the whole surge: a server that rejects them is often just down or starting while the others are
// idle.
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
 * abandon closes the socket and schedules a reconnect that tries other servers first, because this one would probably
 * fail again. The backoff is longer than usual, because the server may be overloaded.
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
 * connectAnew drops the connection after the app has restored a stored log position, so that the next connection
 * verifies that position.
 * @param {string} why the reason for being offline, which is shown to the user
 */
export function connectAnew(why) {
  takeEarlySocket('');
  outageBegins();
  drop(why);
}

// check verifies the connection when the tab wakes up, because its socket may be dead without having closed.
export function check() {
  askForBeats();
  if (!socket) reconnect();
  else if (watch?.phase === 'well') checkSocket();
}

// identify asks a quorum to confirm the device's session and the log position that this tab has shown. It returns
// undefined if the socket is no longer usable.
async function identify() {
  const { connection } = state;
  const who = await call({ whoami: {}, epoch: state.hello.epoch, anchor: state.index, check: state.check });
  if (!socket || state.connection !== connection) return undefined;
  if (who.code === 'E_OTHER_HISTORY' && who.epoch === state.hello.epoch) return void emit('wentBack');
  if (who.code || !who.identity) return void drop(who.why || whyRefused(who.code));
  state.me = who.identity;
  return who;
}

/**
 * @param {{epoch: number, index: number}} from the log position that the server must reach before it attaches the feed
 */
const askForFeed = ({ epoch, index }) =>
  send({ attaches: [{ sub: 1, fromCursor: true, epoch, index, rooms: true, reads: true, live: true, level: LEVEL }] });

async function attach() {
  const who = await identify();
  if (who) askForFeed(who);
}

// attachAtOnce is the fast way to attach the event feed, for a tab that has shown nothing yet. It pipelines the first
// requests, but uses no response until a quorum has confirmed the session. A lagging server may reject the feed, in
// which case the next connection sends the requests sequentially.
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

/**
 * askAhead prefetches a query that the app will make once it is online.
 * @param {Sent.Call} query
 */
export function askAhead(query) {
  const key = JSON.stringify(query);
  if (!ahead.has(key)) ahead.set(key, call(query));
}

// forgetAhead discards the prefetched responses that startup didn't use, because they become stale.
export const forgetAhead = () => ahead.clear();

/**
 * callOrTake returns the prefetched response to a query if it is fresh enough, and otherwise sends the query. A
 * response from before the feed started is stale, because no event would report the changes in between. A history
 * response must also be as new as the last event, because no timeline was open to apply an edit or erasure.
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
 * send writes a frame in protobuf's JSON encoding. Braces inside strings are escaped, because servers count braces to
 * limit a frame's size.
 * @param {Sent.ClientFrame} frame
 */
export function send(frame) {
  const text = JSON.stringify(frame, (key, value) => {
    if (typeof value !== 'string') return value;
    // Replace unpaired surrogates, which servers reject.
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
    return location.reload(); // the cluster was restored, so everything on screen may be invalid
  }
  const was = state.hello;
  if (hello) state.hello = hello;
  if (state.hello.levelInForce !== was.levelInForce) emit('upgraded');
  if (state.hello.policy.teamName !== was.policy.teamName) emit('renamed');
  if (state.hello.policy.emojiVersion !== was.policy.emojiVersion) emit('emojiChanged');
  // These settings affect the messages' available actions and Join cards, so redraw the open conversation.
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
    // The device may have been signed out. The reconnect requests the session, which determines the exact cause.
    else drop((c.why !== 'WHY_NO_SESSION' && c.by) || undefined);
  }
}

/** @param {Received.Push[]} pushes */
function takePushes(pushes) {
  const settled = feed.n === feed.acked;
  // mayWait is the number of events that may remain unacknowledged. It is at most a quarter of the server's delivery
  // queue, because room events stop when that queue is half full.
  let mayWait = Math.min(ACK_EVENTS, state.hello.policy.maxQueue / 4);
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
    if (!push.event) continue; // only events are numbered and acknowledged
    const { n, kind, index, conversation, to } = push.event;
    feed.n++;
    if (n !== feed.n) return drop('The server skipped an event.');
    if (EVENTS.includes(kind)) emit('push', /** @type {EventPush} */ (push), index > feed.since);
    if (!push.room && (kind === 'EVENT_KIND_MESSAGE' || kind === 'EVENT_KIND_CATCH_UP')) marks.set(conversation, to);
    // Acknowledge immediately if an author is waiting for the delivery status, or if a notice would otherwise reappear
    // after a reload.
    if (!push.room || !push.message) mayWait = 0;
    // One acknowledgement frame can carry the positions of at most 100 conversations.
    if (marks.size === 100) acknowledge(marks);
  }
  if (feed.n - feed.acked > mayWait) acknowledge(marks);
  // Add jitter, so that a room's members don't all acknowledge at the same time.
  else if (settled && feed.n > feed.acked) setTimeout(() => acknowledge(), ACK_MS * (1 + Math.random()));
}

/** @param {Map<number, number>} marks the last sequence number received in each DM. The map is cleared */
function acknowledge(marks = new Map()) {
  if (!state.online || feed.acked === feed.n) return;
  feed.acked = feed.n;
  send({ acks: [{ sub: 1, n: feed.n, marks: [...marks].map(([conversation, seq]) => ({ conversation, seq })) }] });
  marks.clear();
}

// A tab in the back/forward cache is frozen. If its socket stayed open, the user would appear to be online.
addEventListener('pagehide', ({ persisted }) => {
  acknowledge();
  if (!persisted || !watch) return;
  isCached = true;
  endSearch();
  drop();
});
addEventListener('pageshow', () => {
  if (isCached) failoverBegins(); // time spent in the cache doesn't count as an outage
  isCached = false;
});

/**
 * call sends a call once. It never rejects: failures are returned as a reply with an error code.
 * @param {Sent.Call} fields
 * @returns {Promise<Received.Reply>}
 */
export function call(fields) {
  if (socket?.readyState !== WebSocket.OPEN) return Promise.resolve(LOST);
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
 * ask sends a background query and retries until a server responds, however long the app is offline.
 * @template {keyof Answers} Q
 * @param {Pick<Sent.CallWhat, Q>} query
 * @returns {Promise<AnswerTo<Q>>}
 */
export const ask = (query) => repeat(query, (code) => isLoss(code) || isOverload(code));

/**
 * askNow sends a query that the user is waiting for. It retries on the next server during a failover, but throws a
 * Refusal in an outage, because a much later result would surprise the user.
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
