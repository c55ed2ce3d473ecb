// The I/O layer for the server search in failover.js. It sends HTTP requests to a working server and maintains a
// session cookie for each server's host name.

/** @import { Hello } from '../lib/state.js' */
/** @import { Found, Memory, Search } from './failover.js' */
import { forgetVisit, sleep, state } from '../lib/state.js';
import { answered, hostOf, learn, newSearch, searchDue, searchEnd, setDevice, standby, toAsk } from './failover.js';
import { FAILOVER_MS, isLoss } from './outage.js';

/**
 * The response to GET /api/session, which describes the cluster and the cookie's session.
 * @typedef {object} SignIn
 * @property {string} code an error code, or empty if identity is signed in
 * @property {string} why
 * @property {Hello} hello
 * @property {string} url
 * @property {string} device
 * @property {Received.Identity} identity
 * @property {boolean} [ready]
 * @property {string[]} [servers]
 */

/** @typedef {Received.Reply & {device?: string, repeated?: boolean, onlyPasskeysAt?: string[] | null}} SignInReply */

/**
 * The response types of the HTTP routes. repeated means that another server may already have executed the request.
 * @typedef {object} Routes
 * @property {{GET: SignIn, POST: SignInReply, DELETE: {}}} session
 * @property {{GET: import('../parts/admin/cluster.js').Cluster | Received.Reply}} cluster
 * @property {{POST: {search?: Sent.Search & {since: number, until: number}, code: string, why: string}}} filters
 * @property {{POST: {matches?: [number, number][][]}}} matches
 * @property {{POST: {address: string, code?: string, why?: string}}} provider
 * @property {{POST: {challenge: Base64, code?: string, why?: string}}} challenge
 * @property {{POST: {seed: string, uri: string, qr: boolean[][], code?: string, why?: string}}} authenticator
 * @property {{POST: {code?: string, why?: string}}} forgot
 * @property {{POST: {code?: string}}} link
 */

export const NO_ANSWER = 'The server is not responding.';
const REQUEST_MS = 45000;
const SLOW_MS = 1200; // a request that takes this long triggers a health check
const ATTEMPTS = 4; // the attempt limit for a request that fails although a server is ready
const COOKIE_MS = 8000;
const RENEW_MS = 12 * 3600 * 1000;

const home = location.origin;
let current = { address: home, tripMs: 0 }; // the server that the last search chose
let renewedAt = Date.now();
let cookieWork = new AbortController();
/**
 * An in-memory copy of the server list and signed-in device, used if writing them to localStorage failed.
 * @type {Memory | null}
 */
let unstored = null;

/** @returns {Memory} */
function recall() {
  const blank = { servers: [], device: '', outdated: [] };
  try {
    return unstored ?? { ...blank, ...JSON.parse(localStorage.getItem('servers') ?? '{}') };
  } catch {
    return blank;
  }
}

/** @param {(memory: Memory) => void} change */
function remember(change) {
  const memory = { ...recall() };
  const { device } = memory;
  change(memory);
  try {
    if (memory.device !== device) forgetVisit();
    localStorage.setItem('servers', JSON.stringify(memory));
    unstored = null;
  } catch {
    unstored = memory;
  }
}

/**
 * fetchJSON returns the parsed response, including error responses. It returns null if the request fails or times out.
 * @param {string} method
 * @param {string} url
 * @param {AbortSignal} signal
 * @param {number} withinMs
 * @param {object} [body]
 */
async function fetchJSON(method, url, signal, withinMs, body) {
  const stop = new AbortController();
  const abort = () => stop.abort();
  const late = setTimeout(abort, withinMs);
  signal.addEventListener('abort', abort);
  try {
    signal.throwIfAborted();
    // Bypass the HTTP cache, which would block this request while an earlier one for the same URL hangs.
    return await (
      await fetch(url, {
        method,
        body: JSON.stringify(body),
        credentials: 'include',
        cache: 'no-store',
        signal: stop.signal,
      })
    ).json();
  } catch {
    return null;
  } finally {
    clearTimeout(late);
    signal.removeEventListener('abort', abort);
  }
}

/**
 * askSession requests /api/session. It reuses the early request from start.js, unless another tab has signed in or out
 * since.
 * @param {string} address
 * @param {AbortSignal} signal
 */
async function askSession(address, signal) {
  const early = window.Start?.early.session;
  delete window.Start?.early.session;
  if (early && address === home && early.device === recall().device) {
    signal.addEventListener('abort', () => early.stop.abort());
    return early.result;
  }
  early?.stop.abort();
  const began = performance.now();
  return {
    answer: await fetchJSON('GET', `${address}/api/session`, signal, REQUEST_MS),
    tookMs: performance.now() - began,
  };
}

/** @param {Search<SignIn>} search @param {AbortSignal} [signal] @returns {Promise<Found<SignIn> | null>} */
async function runSearch(search, signal) {
  const over = new AbortController();
  let wake = () => {};
  for (let now = search.began; now < searchEnd(search) && !signal?.aborted; now = performance.now()) {
    for (const address of toAsk(search, now)) {
      askSession(address, over.signal).then(({ answer, tookMs }) => {
        // Require the hello field, because a proxy's error response may also be JSON.
        answered(search, address, answer?.hello ? answer : null, performance.now() - tookMs, performance.now());
        wake();
      });
    }
    await new Promise((resolve) => {
      wake = () => resolve(null);
      setTimeout(wake, searchDue(search) - now);
    });
  }
  over.abort();
  return signal?.aborted ? null : search.best;
}

/**
 * findServer returns the best server that responds, and directs later requests to it.
 * @param {boolean} leaving whether the current server is suspected of having failed
 * @param {AbortSignal} [signal]
 * @param {number} [extraMs] time to add to the timeouts
 * @returns {Promise<Found<SignIn> | null>}
 */
export async function findServer(leaving, signal, extraMs) {
  const before = recall();
  const found = await runSearch(newSearch(before, home, current.address, leaving, performance.now(), extraMs), signal);
  if (!found) return null;
  // Search again if another tab signed in or out meanwhile, because the response may be stale.
  if (recall().device !== before.device) return findServer(leaving, signal, extraMs);
  current = found;
  remember((memory) => learn(memory, home, found));
  if (!recall().device || (found.trusted && !found.answer.code)) updateCookies();
  return found;
}

/**
 * learnServers stores the server list that was received on the socket.
 * @param {string[]} servers
 */
export function learnServers(servers) {
  if (servers.join() === recall().servers.join()) return;
  remember((memory) => {
    memory.servers = servers;
  });
  updateCookies();
}

/**
 * updateCookies sets the device's cookie on every host, or removes it if no user is signed in. It retries until all
 * hosts have responded. The returned promise covers only the first attempt.
 */
function updateCookies() {
  cookieWork.abort();
  cookieWork = new AbortController();
  const { signal } = cookieWork;
  const { device, servers, outdated } = recall();
  const wanted = (/** @type {string} */ host) => (device ? host !== hostOf(current.address) : outdated.includes(host));
  let left = [...new Set([home, ...servers])].filter((address) => wanted(hostOf(address)));

  /** @param {string} address */
  function done(address) {
    left = left.filter((other) => hostOf(other) !== hostOf(address));
    remember((memory) => {
      memory.outdated = memory.outdated.filter((host) => host !== hostOf(address) || memory.device !== device);
    });
  }

  async function attempt(pauseMs = 1000) {
    if (left.length === 0 || signal.aborted || recall().device !== device) return;
    const update = device
      ? await cookieSetter(device, signal)
      : (/** @type {string} */ address) => fetchJSON('DELETE', `${address}/api/session`, signal, COOKIE_MS);
    await Promise.all(left.map(async (address) => (await update(address)) && done(address)));
    setTimeout(attempt, pauseMs, Math.min(2 * pauseMs, 15000));
  }
  return attempt();
}

// renewCookies refreshes the cookies of a long-lived tab. Safari keeps a cookie for only 7 days if it was set from a
// different network than the page.
export async function renewCookies() {
  if (!recall().device || Math.abs(Date.now() - renewedAt) < RENEW_MS) return;
  const answer = await fetchJSON('GET', `${current.address}/api/session`, cookieWork.signal, COOKIE_MS);
  if (!answer?.identity || answer.device !== recall().device) return;
  renewedAt = Date.now();
  await updateCookies();
}

/**
 * cookieSetter fetches tickets from the current server and returns a function that redeems them for a cookie at another
 * address. See tickets.go.
 * @param {string} device
 * @param {AbortSignal} signal
 */
async function cookieSetter(device, signal) {
  /** @type {{address: string, ticket: string}[]} */
  const all =
    (await fetchJSON('POST', `${current.address}/api/tickets?device=${device}`, signal, COOKIE_MS))?.tickets ?? [];
  return async (/** @type {string} */ address) => {
    const tickets = all.filter((ticket) => address === home || address === ticket.address);
    return (
      tickets.length > 0 &&
      (await fetchJSON('POST', `${address}/api/cookie`, signal, COOKIE_MS, { tickets }))?.device === device
    );
  };
}

/**
 * exchange sends an HTTP request once to the current server. It returns null if the request fails or the app fails over
 * while waiting.
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
async function exchange(method, path, body) {
  const { address, tripMs } = current;
  const { online, connection } = state;
  const over = new AbortController();
  async function check() {
    for (await sleep(SLOW_MS); !over.signal.aborted; await sleep(SLOW_MS)) {
      // Behind a proxy, a reconnected socket is the only sign that the server has failed.
      if (online && state.online && state.connection !== connection) return over.abort();
      if (recall().servers.length < 2) continue;
      if ((await fetchJSON('GET', `${address}/api/session`, over.signal, SLOW_MS + 4 * tripMs))?.ready) continue;
      const found = await findServer(true, over.signal);
      if (found?.ready && found.address !== address) over.abort();
    }
  }
  check();
  const answer = await fetchJSON(method, address + path, over.signal, REQUEST_MS, body);
  over.abort();
  return answer;
}

async function needServer() {
  const found = await findServer(false);
  if (!found) throw new Error(NO_ANSWER);
  return found;
}

// whoIsSignedIn returns the current session. It doesn't accept a session from an outdated cookie.
async function whoIsSignedIn() {
  const { answer, ready, trusted } = await needServer();
  return trusted ? answer : { ...answer, code: ready || !recall().device ? 'E_NO_SESSION' : 'E_UNAVAILABLE' };
}

// signOut removes the cookie from all hosts. It doesn't wait for an unresponsive server, whose cookie is removed when
// the app next reaches it.
async function signOut() {
  await needServer();
  remember((memory) => setDevice(memory, home, '', ''));
  await Promise.race([updateCookies(), sleep(SLOW_MS + 4 * current.tripMs)]);
  return {};
}

/** @param {object} [body] */
async function signIn(body) {
  await needServer();
  cookieWork.abort();
  const { answer, address, repeated } = await exchangeWithAny('POST', '/api/session', body);
  if (answer.class === 'CLASS_APPLIED') remember((memory) => setDevice(memory, home, address, answer.device ?? ''));
  return { ...answer, repeated };
}

/**
 * exchangeWithAny sends an HTTP request and retries it on other servers for as long as a failover may take.
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
async function exchangeWithAny(method, path, body) {
  let until = Infinity;
  for (let attempt = 1; ; attempt++) {
    const { address } = current;
    const answer = await exchange(method, path, body);
    const result = { answer, address, repeated: attempt > 1 };
    if (answer && !isLoss(answer.code)) return result;
    until = Math.min(until, performance.now() + FAILOVER_MS);
    const hasNext = current.address !== address || (await findServer(true))?.ready;
    if (performance.now() > until && (!hasNext || attempt >= ATTEMPTS)) {
      if (answer) return result;
      throw new Error(NO_ANSWER);
    }
    if (current.address === address || attempt > 1) await sleep(250 * attempt);
  }
}

/**
 * request calls one of the few HTTP endpoints, with failover. Error responses are returned, not thrown.
 * @template {keyof Routes} R
 * @template {keyof Routes[R] & string} M
 * @param {M} method
 * @param {`/api/${R}`} path
 * @param {Sent.Call | {words: string, texts?: string[], now?: number, forgiving?: boolean}
 *   | {state: string, challenge: string, fresh: boolean} | {name: string, kind?: string, hash?: string}} [body]
 * @returns {Promise<Routes[R][M]>}
 */
export async function request(method, path, body) {
  /** @type {Record<string, (body?: object) => Promise<object>>} */
  const session = { GET: whoIsSignedIn, POST: signIn, DELETE: signOut };
  if (path === '/api/session') return /** @type {Routes[R][M]} */ (await session[method](body));
  return (await exchangeWithAny(method, path, body)).answer;
}

/**
 * pickStandby returns the address of another server without searching, or undefined if there is none.
 * @param {string} failed
 */
export const pickStandby = (failed) => standby(recall(), failed, Math.random());

/**
 * takeStandby directs later requests to a standby. It returns false if address is undefined.
 * @param {string | undefined} address
 */
export function takeStandby(address) {
  if (address) current = { ...current, address };
  return Boolean(address);
}

// chosenServer returns the server chosen by the last search or by takeStandby.
export const chosenServer = () => current;

export const knownServers = () => recall().servers;

// knownDevice returns the device that any tab most recently found to be signed in.
export const knownDevice = () => recall().device;
