// The I/O around the search in failover.js: HTTP requests to a server that works, and a cookie for each server's name.

/** @import { Hello } from '../lib/state.js' */
/** @import { Found, Memory, Search } from './failover.js' */
import { forgetVisit, sleep, state } from '../lib/state.js';
import { answered, hostOf, learn, newSearch, searchDue, searchEnd, setDevice, standby, toAsk } from './failover.js';
import { FAILOVER_MS, isLoss } from './outage.js';

/**
 * @typedef {object} SignIn what a server says of the cluster and of the cookie that it gets
 * @property {string} code empty: identity is signed in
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
 * @typedef {object} Routes the answers to HTTP requests.
 *   repeated: another server may have carried the request out before
 * @property {{GET: SignIn, POST: SignInReply, DELETE: {}}} session
 * @property {{GET: import('../parts/admin/cluster.js').Cluster | Received.Reply}} cluster
 * @property {{POST: {search?: Sent.Search & {since: number, until: number}, code: string, why: string}}} filters
 * @property {{POST: {matches?: [number, number][][]}}} matches
 * @property {{POST: {address: string, code?: string, why?: string}}} provider
 * @property {{POST: {challenge: Base64, code?: string, why?: string}}} challenge
 * @property {{POST: {seed: string, uri: string, qr: boolean[][], code?: string, why?: string}}} authenticator
 * @property {{POST: {code?: string, why?: string}}} forgot
 */

export const NO_ANSWER = 'The server is not responding.';
const REQUEST_MS = 45000;
const SLOW_MS = 1200; // a request that takes so long makes the page check its server
const ATTEMPTS = 4; // of a request that keeps failing although a server is ready
const COOKIE_MS = 8000;
const RENEW_MS = 12 * 3600 * 1000;

const home = location.origin;
let current = { address: home, tripMs: 0 }; // the result of the last search
let renewedAt = Date.now();
let cookieWork = new AbortController();
/** @type {Memory | null} what the storage did not take */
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
 * fetchJSON gives null unless a server answers. Refusals are answers, too.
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
    // With the cache, a browser holds a request back while an earlier one for the same URL hangs.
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
 * askSession takes over the request of start.js, unless another tab has signed in or out since.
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
        // a proxy's error may be JSON, too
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
 * findServer gives the best server that answers, and sends later requests there.
 * @param {boolean} leaving the current server is suspected
 * @param {AbortSignal} [signal]
 * @param {number} [extraMs] of patience
 * @returns {Promise<Found<SignIn> | null>}
 */
export async function findServer(leaving, signal, extraMs) {
  const before = recall();
  const found = await runSearch(newSearch(before, home, current.address, leaving, performance.now(), extraMs), signal);
  if (!found) return null;
  // the answer may be from before another tab signed in
  if (recall().device !== before.device) return findServer(leaving, signal, extraMs);
  current = found;
  remember((memory) => learn(memory, home, found));
  if (!recall().device || (found.trusted && !found.answer.code)) updateCookies();
  return found;
}

/**
 * learnServers takes the list that a server sends on the socket.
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
 * updateCookies gives each host the cookie of the device, or removes the cookie if nobody is signed in.
 * It goes on until all have answered. The promise is for the first attempt.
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

// renewCookies is for a page that stays open.
// Safari keeps a cookie for only 7 days if it comes from another network than the page did.
export async function renewCookies() {
  if (!recall().device || Math.abs(Date.now() - renewedAt) < RENEW_MS) return;
  const answer = await fetchJSON('GET', `${current.address}/api/session`, cookieWork.signal, COOKIE_MS);
  if (!answer?.identity || answer.device !== recall().device) return;
  renewedAt = Date.now();
  await updateCookies();
}

/**
 * cookieSetter gets tickets from the current server. The function that it gives passes them on: see tickets.go.
 * @param {string} device @param {AbortSignal} signal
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
 * exchange makes one attempt at the current server. It gives null if that fails, or if another server has to take over.
 * @param {string} method @param {string} path @param {object} [body]
 */
async function exchange(method, path, body) {
  const { address, tripMs } = current;
  const { online, connection } = state;
  const over = new AbortController();
  async function check() {
    for (await sleep(SLOW_MS); !over.signal.aborted; await sleep(SLOW_MS)) {
      // behind a proxy, only the socket shows that the server is lost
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

// whoIsSignedIn hides a cookie that is outdated.
async function whoIsSignedIn() {
  const { answer, ready, trusted } = await needServer();
  return trusted ? answer : { ...answer, code: ready || !recall().device ? 'E_NO_SESSION' : 'E_UNAVAILABLE' };
}

// signOut does not wait for a server that hangs. Its cookie is removed when the page next reaches it.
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
 * exchangeWithAny goes on to the next server, and waits for it as long as a failover may take.
 * @param {string} method @param {string} path @param {object} [body]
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
 * request is for the few things that are HTTP. Refusals are answers, too.
 * @template {keyof Routes} R
 * @template {keyof Routes[R] & string} M
 * @param {M} method
 * @param {`/api/${R}`} path
 * @param {Sent.Call | {words: string, texts?: string[], now?: number, forgiving?: boolean}
 *   | {state: string, challenge: string, fresh: boolean} | {name: string}} [body]
 * @returns {Promise<Routes[R][M]>}
 */
export async function request(method, path, body) {
  /** @type {Record<string, (body?: object) => Promise<object>>} */
  const session = { GET: whoIsSignedIn, POST: signIn, DELETE: signOut };
  if (path === '/api/session') return /** @type {Routes[R][M]} */ (await session[method](body));
  return (await exchangeWithAny(method, path, body)).answer;
}

/** pickStandby gives another server without a search, if there is one. @param {string} failed */
export const pickStandby = (failed) => standby(recall(), failed, Math.random());

/** takeStandby sends later requests to a standby, and says whether there is one. @param {string | undefined} address */
export function takeStandby(address) {
  if (address) current = { ...current, address };
  return Boolean(address);
}

// chosenServer is the result of the last search, or the standby.
export const chosenServer = () => current;

export const knownServers = () => recall().servers;

// knownDevice is the one that any tab has last found signed in.
export const knownDevice = () => recall().device;
