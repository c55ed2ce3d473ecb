// The WebSocket and its feed. After any trouble it begins anew, as a proxy may then choose another server.

/** @import { EventPush, Hello } from './state.js' */
import { Refusal, explain } from './refusals.js';
import { emit, sleep, state } from './state.js';
import { base64, utf8 } from './text.js';

/** @typedef {Partial<Omit<Received.ServerFrame, 'hello'> & {hello: Hello, error: string}>} Frame socket.go also sends empty ones, and errors */
/** @typedef {{code: string, why: string, hello: Hello, url: string, device: string, identity: Received.Identity}} SignIn the last two if code is empty */

/**
 * @typedef {object} Routes the answers to HTTP requests
 * @property {{GET: SignIn, POST: Received.Reply, DELETE: {}}} session
 * @property {{GET: import('./admin.js').Cluster | Received.Reply}} cluster
 * @property {{POST: {matches?: [number, number][][]}}} matches
 */

/**
 * @typedef {object} Answers the field of a reply that answers each query
 * @property {'thread'} history
 * @property {'page'} list
 * @property {'page'} listBlocked
 * @property {'listing'} listConversations
 * @property {'listing'} listMembers
 * @property {'listing'} listRooms
 * @property {'found'} search
 */
/** @template {keyof Answers} Q @typedef {Received.Reply & Required<Pick<Received.Reply, Answers[Q]>>} AnswerTo */

const ANSWER_MS = 20000;
const SILENCE_MS = 50000; // servers send a frame every 20 seconds
const LOST = /** @type {Received.Reply} */ ({ class: 'CLASS_UNKNOWN', code: 'E_UNAVAILABLE' });
const TEMPORARY = ['E_UNAVAILABLE', 'E_NOT_LEADER', 'E_BUSY', 'E_RATE'];
// The newest feature level whose events the page knows. A page that is open during an upgrade gets later ones as messages.
const LEVEL = 7;
// The page acts on these events. It skips and acknowledges all others, also those of later versions.
/** @type {Received.EventKind[]} */
const EVENTS = ['EVENT_KIND_MESSAGE', 'EVENT_KIND_UNDELIVERABLE', 'EVENT_KIND_CATCH_UP', 'EVENT_KIND_EDIT', 'EVENT_KIND_REMOVED'];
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
let failures = 0;
let timer = 0; // with a socket: gives it up; without: connects
let connecting = false;
let lastID = 0;
let feed = { n: 0, since: 0 }; // the last event, and the position at which the feed was attached
/** @type {Map<number, (reply: Received.Reply) => void>} by id: who waits for the reply */
const calls = new Map();

/** @param {string} code */
export const isSignedOut = (code) => code === 'E_NO_SESSION' || code === 'E_FENCED';

/**
 * request is for the few things that are HTTP. Refusals are answers, too.
 * @template {keyof Routes} R @template {keyof Routes[R] & string} M
 * @param {M} method @param {`/api/${R}`} path @param {Sent.Call | {words: string, texts: string[]}} [body] @returns {Promise<Routes[R][M]>}
 */
export async function request(method, path, body) {
  try {
    return await (await fetch(path, { method, body: JSON.stringify(body), signal: AbortSignal.timeout(45000) })).json();
  } catch {
    throw new Error('The server does not answer.');
  }
}

export function connect() {
  socket = new WebSocket(`${location.origin.replace('http', 'ws')}/api/socket?device=${state.device}`);
  state.connection = crypto.randomUUID();
  socket.onopen = attach;
  socket.onmessage = (event) => receive(JSON.parse(event.data));
  socket.onclose = () => drop();
  after(ANSWER_MS, drop);
}

/** @param {number} ms @param {() => unknown} action */
function after(ms, action) {
  clearTimeout(timer);
  timer = setTimeout(action, ms);
}

// reconnect first asks who is signed in: a script cannot see why a WebSocket is refused.
async function reconnect() {
  if (connecting || socket || over) return;
  connecting = true;
  const session = await request('GET', '/api/session').catch(() => null);
  connecting = false;
  if (!session) drop();
  else if (isSignedOut(session.code)) end(session.code);
  else if (session.code) drop(explain(session.code, session));
  else if (session.device !== state.device) location.reload();
  else connect();
}

function drop(why = 'The connection is lost.') {
  if (socket) {
    socket.onopen = socket.onmessage = socket.onclose = null;
    socket.close();
  }
  socket = null;
  state.online = false;
  for (const answer of calls.values()) answer(LOST);
  if (over) return;
  after(Math.min(100 * 2 ** failures++, 4000) * (0.5 + Math.random()), reconnect);
  emit('offline', why);
}

/** @param {string} code @param {string} [by] */
function end(code, by) {
  over = true;
  drop();
  emit('ended', code, by);
}

// check is for a page that wakes up: its socket may be dead without having closed.
export function check() {
  if (!socket) reconnect();
  else if (state.online) call({ whoami: {}, stale: true }, 5000);
}

async function attach() {
  const who = await call({ whoami: {}, epoch: state.hello.epoch, anchor: state.index, check: state.check });
  if (!socket) return;
  if (who.code === 'E_OTHER_HISTORY' && who.epoch === state.hello.epoch) return emit('wentBack');
  if (who.code || !who.identity) return drop(who.why || explain(who.code));
  state.me = who.identity;
  send({ attaches: [{ sub: 1, fromCursor: true, epoch: who.epoch, index: who.index, rooms: true, reads: true, level: LEVEL }] });
}

/**
 * send writes protobuf's JSON form. Servers count braces to bound a frame, so those in strings are escaped.
 * @param {Sent.ClientFrame} frame
 */
function send(frame) {
  const text = JSON.stringify(frame, (key, value) => {
    if (typeof value !== 'string') return value;
    return key === 'body' || key === 'topic' ? base64(utf8(value)) : value.toWellFormed();
  });
  socket?.send(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, (string) => string.replaceAll('{', '\\u007b')));
}

/** @param {Frame} frame */
function receive({ error, hello, attached = [], pushes = [], replies = [], closings = [] }) {
  after(SILENCE_MS, drop);
  if (error) return drop(`The connection has ended: ${error}.`);
  if (hello && hello.epoch !== state.hello.epoch) {
    if (Outbox.supersedes(hello.epoch, state.hello, Date.now())) return location.reload(); // nothing on the screen can be relied on
    return drop('This server is from before the cluster was restored.');
  }
  if (hello) state.hello = hello;
  for (const { index, check } of [...attached, ...pushes, ...replies]) {
    if (index > state.index && (check || !state.check)) Object.assign(state, { index, check });
  }
  for (const a of attached) {
    feed = { n: a.after, since: a.index };
    failures = 0;
    state.online = true;
    emit('online');
  }
  takePushes(pushes);
  for (const reply of replies) calls.get(reply.id)?.(reply);
  for (const c of closings) {
    const code = ENDINGS[c.why];
    if (code) end(code, c.by);
    else drop(c.by || explain('E_UNAVAILABLE'));
  }
}

/** @param {Received.Push[]} pushes */
function takePushes(pushes) {
  const before = feed.n;
  /** @type {Map<number, number>} */
  const marks = new Map();
  const acknowledge = () => {
    send({ acks: [{ sub: 1, n: feed.n, marks: [...marks].map(([conversation, seq]) => ({ conversation, seq })) }] });
    marks.clear();
  };
  for (const push of pushes) {
    if (push.read) {
      emit('summary', push.read, push.index);
      continue;
    }
    if (!push.event) continue; // of a later version; only events have numbers to acknowledge
    const { n, kind, index, conversation, to } = push.event;
    if (n !== ++feed.n) return drop('The server has skipped an event.');
    if (EVENTS.includes(kind)) emit('push', /** @type {EventPush} */ (push), index > feed.since);
    if (!push.room && (kind === 'EVENT_KIND_MESSAGE' || kind === 'EVENT_KIND_CATCH_UP')) marks.set(conversation, to);
    if (marks.size === 100) acknowledge(); // more do not fit into a frame
  }
  if (feed.n !== before) acknowledge();
}

/**
 * call makes one attempt, and always gives a reply.
 * @param {Sent.Call} fields @returns {Promise<Received.Reply>}
 */
export function call(fields, withinMs = ANSWER_MS) {
  if (socket?.readyState !== WebSocket.OPEN) return Promise.resolve(LOST);
  return new Promise((resolve) => {
    const id = ++lastID;
    const late = setTimeout(drop, withinMs);
    calls.set(id, (reply) => {
      clearTimeout(late);
      calls.delete(id);
      resolve(reply);
    });
    send({ calls: [{ ...fields, id }] });
  });
}

/**
 * ask repeats a query until it is answered, however long the connection is away.
 * @template {keyof Answers} Q @param {Pick<Sent.CallWhat, Q>} query @returns {Promise<AnswerTo<Q>>}
 */
export async function ask(query) {
  for (;;) {
    const reply = state.online ? await call(/** @type {Sent.Call} */ (query)) : LOST;
    if (!reply.code) return /** @type {AnswerTo<Q>} */ (reply);
    if (!TEMPORARY.includes(reply.code)) throw new Refusal(reply.code, reply);
    await sleep(reply.afterMs || 250);
  }
}
