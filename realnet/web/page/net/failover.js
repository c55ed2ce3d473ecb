// The rules by which a page notices that its server has failed, and chooses the next one.
//
// Like outbox.js, this file does no I/O and reads no clock.
// Each function takes plain data and the time in milliseconds.
// connection.js and servers.js run it in a browser, sim/weboutbox with simulated servers.
// It imports nothing, because goja cannot.

// ---- Watching the socket. A silent server is only suspected at first: the socket stays open during the
// search for another one.
//
// A server after version 0.4 sends beats, which replace most probes. When one is late, the page asks a standby whether
// the cluster has lost that server. So it leaves a frozen server early, but not a healthy one behind a slow line.

const BUSY_MS = 400; // a server that has an open call, and says nothing for so long, gets a probe
const VISIBLE_MS = 2000; // between probes otherwise
const HIDDEN_MS = 30000;
const PATIENCE_MS = 1200; // beyond the round trip. A server without a majority takes a second to say so
const OPENING_TRIPS = 4; // DNS, TCP, TLS and HTTP
const MAX_TRIP_MS = 2000;
const MAX_STRIKES = 4;
export const VISIBLE_BEAT_MS = 700;
const HIDDEN_BEAT_MS = 4900;
const LATE_MS = 500; // beyond the round trip
const MAX_LAG_MS = 3000;
const HIDDEN_RETURN_MS = 4000; // for a server that sends no beats

// When a server with many pages goes, there is a rush on the others. They are slow for a while, and each search would
// make them slower. So in a rush a page is more patient, by a multiple of the time that all need to return.
const RUSH_MS = 20000;
export const RUSH_RETURNS = 4;

/** @typedef {ReturnType<typeof newWatch>} Watch */

/**
 * newWatch is for a socket that begins to open. tripMs is how long its server took to answer the search.
 * @param {number} now
 * @param {number} tripMs
 * @param {{strikes: number, phase: string, crowdMs: number} | null} last that of the socket before
 */
export function newWatch(now, tripMs, last) {
  /**
   * @type {number} sockets in a row that were left while silent.
   *   Each doubles the patience, so a long frame gets through a slow line
   */
  const strikes = last ? Math.min(last.strikes + Number(last.phase === 'suspected'), MAX_STRIKES) : 0;
  return {
    phase: /** @type {'opening' | 'well' | 'probed' | 'suspected'} */ ('opening'),
    since: now, // when the phase began
    heard: now, // when the last frame came
    asked: now, // when the last probe left
    tripMs: Math.min(tripMs, MAX_TRIP_MS),
    strikes,
    wantedMs: 0, // between beats, as the page has asked
    beatMs: 0, // the same, once the server has sent one
    lag: 0, // from 0 to below 1. One message may be the last frame of all hidden pages, and they must not ask at once
    inquired: false, // a standby was asked about this silence
    returnMs: HIDDEN_RETURN_MS,
    crowdMs: last?.crowdMs ?? 0, // the last returnMs above 0 of any server; it falls only when all is well
    rushUntil: now + RUSH_MS,
    refusedAt: Infinity, // since when the server says that it has no majority
    lost: 0, // servers, as far as beats have told
  };
}

/** @param {Watch} watch @param {Watch['phase']} phase @param {number} now */
function enter(watch, phase, now) {
  watch.phase = phase;
  watch.since = now;
}

/** @param {Watch} watch @param {number} now */
export function opened(watch, now) {
  watch.heard = now;
  enter(watch, 'well', now);
}

/**
 * heard is for each frame. The answer to a probe may be behind it, so it ends a suspicion.
 * @param {Watch} watch @param {number} now
 */
export function heard(watch, now) {
  watch.heard = now;
  watch.inquired = false;
  if (watch.phase === 'suspected') enter(watch, 'probed', now);
}

/**
 * wantBeats gives the time between beats that the page is to ask for; 0: it has done so.
 * @param {Watch} watch @param {boolean} visible @param {number} chance from 0 to below 1
 */
export function wantBeats(watch, visible, chance) {
  const everyMs = visible ? VISIBLE_BEAT_MS : HIDDEN_BEAT_MS;
  if (everyMs === watch.wantedMs) return 0;
  watch.wantedMs = everyMs;
  watch.beatMs = 0;
  watch.lag = visible ? 0 : chance;
  return everyMs;
}

/**
 * beatHeard follows heard, for a frame with a beat. One that is current does for a probe.
 * @param {Watch} watch
 * @param {number} now
 * @param {{current: boolean, lost: number[], returnMs: number}} beat
 * @param {boolean} busy a call is open
 */
export function beatHeard(watch, now, { current, lost, returnMs }, busy) {
  watch.beatMs = watch.wantedMs;
  watch.returnMs = returnMs;
  const calm = current && lost.length === 0;
  // A server that has just lost its pages names a short time, although they are all on their way back.
  if (returnMs > watch.crowdMs || (calm && returnMs > 0)) watch.crowdMs = returnMs;
  if (lost.length > watch.lost) expectRush(watch, now);
  if (calm) watch.rushUntil = 0;
  if (current || lost.length > 0) watch.lost = lost.length;
  if (!current || watch.phase !== 'well') return;
  if (!busy) watch.strikes = 0;
  watch.since = now;
  watch.refusedAt = Infinity;
}

/** @param {Watch} watch @param {number} now */
export function expectRush(watch, now) {
  watch.rushUntil = now + RUSH_MS;
}

/** rushMs is how much longer the page waits for everything. @param {Watch} watch */
export const rushMs = (watch) => Math.max(0, Math.min(watch.rushUntil - watch.heard, RUSH_RETURNS * watch.crowdMs));

/** lateAt is when a silence becomes worth asking a standby about. @param {Watch} watch */
function lateAt(watch) {
  if (!watch.beatMs || watch.inquired) return Infinity;
  const lagMs = watch.lag * Math.min(2 * watch.returnMs, MAX_LAG_MS);
  return watch.heard + watch.beatMs + lagMs + stretched(watch, LATE_MS + watch.tripMs);
}

/** @param {Watch} watch @param {number} ms */
const stretched = (watch, ms) => ms * 2 ** watch.strikes + rushMs(watch);

/** @param {Watch} watch @param {number} trips */
const patience = (watch, trips) => stretched(watch, PATIENCE_MS + trips * watch.tripMs);

/** suspectAt is when a probe has waited too long. @param {Watch} watch */
const suspectAt = (watch) => Math.max(watch.since, watch.heard) + patience(watch, 1);

/**
 * returnDelay is how long a page waits after its server has closed a working socket.
 * Hidden pages spread over the time that the server has named, and leave its beginning to those that people look at.
 * @param {Watch} watch @param {boolean} visible @param {number} chance from 0 to below 1
 */
export const returnDelay = (watch, visible, chance) =>
  50 + (visible ? 100 * chance : watch.returnMs * (0.2 + 0.8 * chance));

/**
 * probeAnswered says whether the server is of use.
 * @param {Watch} watch @param {number} now @param {string} code @param {boolean} busy a call is open
 */
export function probeAnswered(watch, now, code, busy) {
  watch.tripMs = (watch.tripMs + Math.min(now - watch.asked, MAX_TRIP_MS)) / 2;
  if (!busy) watch.strikes = 0;
  enter(watch, 'well', now);
  const refused = code === 'E_UNAVAILABLE' || code === 'E_NOT_LEADER';
  watch.refusedAt = refused ? Math.min(watch.refusedAt, now) : Infinity;
  // A crowd waits at least as long as its move would take. A server that is cut off ends the feed by itself.
  return rushMs(watch) > 0 || now < watch.refusedAt + watch.crowdMs;
}

/**
 * watchDue is when to call watchStep.
 * @param {Watch} watch
 * @param {{busySince: number, visible: boolean}} page busySince: of the oldest open call, or Infinity
 */
export function watchDue(watch, { busySince, visible }) {
  if (watch.phase === 'opening') return watch.since + patience(watch, OPENING_TRIPS);
  if (watch.phase === 'probed') return Math.min(suspectAt(watch), lateAt(watch));
  if (watch.phase === 'suspected') return watch.since + patience(watch, 2);
  const probeAt = watch.since + (visible ? VISIBLE_MS : HIDDEN_MS);
  return Math.min(probeAt, Math.max(busySince, watch.heard) + BUSY_MS, lateAt(watch));
}

/**
 * watchStep says what is due: to send a probe, to ask a standby, to search for another server, or to give the socket up.
 * @param {Watch} watch @param {number} now
 */
export function watchStep(watch, now) {
  if (watch.phase === 'suspected') return 'leave';
  if (watch.phase === 'probed' && lateAt(watch) <= suspectAt(watch)) {
    watch.inquired = true;
    return 'ask';
  }
  if (watch.phase !== 'well') {
    enter(watch, 'suspected', now);
    return 'search';
  }
  watch.asked = now;
  enter(watch, 'probed', now);
  return 'probe';
}

// ---- What the browser remembers.
// Each host has a cookie of its own, and a host that was unreachable may have an outdated one.

/**
 * @typedef {object} Memory
 * @property {string[]} servers their own addresses
 * @property {string} device the one that is signed in; empty: none is
 * @property {string[]} outdated the hosts whose cookie is not known to be that of device
 */
/**
 * @typedef {{code: string, ready?: boolean, device?: string, servers?: string[]}} Answer
 *   version 0.2 says neither ready nor servers
 */

/** @param {string} address */
export const hostOf = (address) => address.replace(/:\d+$/, '');

/** @param {string} code */
export const isSignedOut = (code) => code === 'E_NO_SESSION' || code === 'E_FENCED';

/** @param {Answer} answer */
const isReady = (answer) => answer.ready ?? (!answer.code || isSignedOut(answer.code));

/**
 * setDevice takes in that the host of address has the cookie of this device, and the others may not.
 * @param {Memory} memory @param {string} home the page's origin @param {string} address @param {string} device
 */
export function setDevice(memory, home, address, device) {
  memory.device = device;
  memory.outdated = [...new Set([home, ...memory.servers].map(hostOf))].filter((host) => host !== hostOf(address));
}

/**
 * standby is a server to connect to without a search, after one has closed a working socket. All its pages come at once
 * then, and a search would cost each of them several handshakes.
 * If the socket is refused there, the page searches after all.
 * @param {Memory} memory
 * @param {string} failed its own address
 * @param {number} chance from 0 to below 1
 * @returns {string | undefined}
 */
export function standby({ servers, outdated }, failed, chance) {
  const others = servers.filter((address) => address !== failed && !outdated.includes(hostOf(address)));
  return others[Math.floor(chance * others.length)];
}

// ---- Searching. It asks the servers who is signed in, and takes the first one that is ready and has the right cookie.
//
// In a rush, a silent server is most likely busy with handshakes. A page that asked again or gave up would add more of
// them, and the servers would never catch up. So the search is as patient as the watch.

const HEAD_START_MS = 300;
const REFUSED_MS = 250; // an address that was of no use is asked again after so long
const SILENT_MS = 1500; // and one that says nothing: behind it may be a proxy, or several DNS records
const SETTLE_MS = 5000; // so long a poor answer waits for a good one
const GIVE_UP_MS = 10000;

/**
 * @template {Answer} A
 * @typedef {object} Found
 * @property {string} address
 * @property {A} answer
 * @property {number} tripMs
 * @property {boolean} ready the server reaches a majority
 * @property {boolean} trusted its answer is about the device that is signed in
 */
/**
 * @template {Answer} A
 * @typedef {object} Search
 * @property {string} home
 * @property {Memory} memory
 * @property {number} began
 * @property {number} extraMs of patience, in a rush
 * @property {Found<A> | null} best
 * @property {Candidate[]} all
 */
/** @typedef {{address: string, due: number, tries: number, answered: boolean}} Candidate */

/**
 * newSearch prefers the current server, unless the page is leaving it. Then a shared name comes last, because the next
 * connection to it may reach the server that has failed.
 * @template {Answer} A
 * @param {Memory} memory
 * @param {string} home
 * @param {string} current
 * @param {boolean} leaving
 * @param {number} now
 * @param {number} [extraMs] what rushMs gives
 * @returns {Search<A>}
 */
export function newSearch(memory, home, current, leaving, now, extraMs = 0) {
  const { servers } = memory;
  const first = leaving ? servers.filter((address) => address !== current) : [current];
  const addresses = [...new Set([...servers, home])];
  const later = addresses.some((address) => first.includes(address)) ? now + HEAD_START_MS : now;
  const all = addresses.map((address) => ({
    address,
    due: first.includes(address) ? now : later,
    tries: 0,
    answered: false,
  }));
  return { home, memory, began: now, extraMs, best: null, all };
}

/**
 * toAsk gives the addresses to ask now. Earlier requests stay open, because the line may be slow.
 * @param {Search<Answer>} search @param {number} now
 */
export function toAsk(search, now) {
  const due = search.all.filter((c) => c.due <= now);
  for (const c of due) {
    c.due = now + SILENT_MS * 2 ** c.tries + search.extraMs;
    c.tries++;
  }
  return due.map((c) => c.address);
}

/**
 * answered takes the answer to a request that left at the time asked; null: it has failed.
 * @template {Answer} A
 * @param {Search<A>} search
 * @param {string} address
 * @param {A | null} answer
 * @param {number} asked
 * @param {number} now
 */
export function answered(search, address, answer, asked, now) {
  const due = now + REFUSED_MS + (answer ? 0 : search.extraMs / RUSH_RETURNS); // an answer's connection stays open
  for (const c of search.all) if (c.address === address) Object.assign(c, { due, tries: 0, answered: true });
  if (search.all.every((c) => c.tries === 0)) for (const c of search.all) if (!c.answered) c.due = now;
  if (!answer) return;
  const { memory, home } = search;
  // other pages change this cookie, too
  const atHome = hostOf(address) === hostOf(home) && !memory.outdated.includes(hostOf(home));
  const found = {
    address,
    answer,
    tripMs: now - asked,
    ready: isReady(answer),
    trusted: atHome || (answer.device ?? '') === memory.device,
  };
  if (!search.best || rank(found, memory) > rank(search.best, memory)) search.best = found;
}

const GOOD = 4;

/** @param {Found<Answer>} found @param {Memory} memory */
function rank({ ready, trusted, answer }, memory) {
  if (ready && (trusted || !memory.device)) return GOOD;
  return trusted && !answer.code ? 2 : Number(ready); // without a majority, the page can still open
}

/**
 * searchEnd is when the search is over, and search.best its result.
 * @param {Search<Answer>} search
 */
export function searchEnd({ best, memory, all, began, extraMs }) {
  if ((best && rank(best, memory) === GOOD) || all.every((c) => c.answered)) return began;
  return began + (best ? SETTLE_MS : GIVE_UP_MS + extraMs);
}

/** @param {Search<Answer>} search */
export const searchDue = (search) => Math.min(searchEnd(search), ...search.all.map((c) => c.due));

/**
 * learn takes the result of a search. A server without a majority may not know that it was replaced.
 * @param {Memory} memory @param {string} home @param {Found<Answer>} found
 */
export function learn(memory, home, { address, answer, ready, trusted }) {
  if (answer.servers && (ready || memory.servers.length === 0)) memory.servers = answer.servers;
  const device = answer.device ?? '';
  if (trusted && (ready || !answer.code) && device !== memory.device) setDevice(memory, home, address, device);
  if (device === memory.device) memory.outdated = memory.outdated.filter((host) => host !== hostOf(address));
}
