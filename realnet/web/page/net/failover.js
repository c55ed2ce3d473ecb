// The logic by which a tab detects that its server has failed and chooses the next one.
//
// Like outbox.js, this file does no I/O and reads no clock. Each function takes plain data and the time in
// milliseconds. connection.js and servers.js run it in the browser, and sim/weboutbox runs it against simulated
// servers. It has no imports, because goja doesn't support them.

// ---- Failure detection. An unresponsive server is only suspected at first, and its socket stays open during the
// search for another server.
//
// Servers send heartbeats ("beats"), which replace most probes. When a heartbeat is late, the tab asks a
// standby whether the cluster has lost the server. The tab therefore leaves a frozen server quickly, but stays with a
// healthy server on a slow connection.

// A server with a pending call is probed after this much silence.
const BUSY_MS = 400;
// The probe intervals of a visible and a hidden tab when no call is pending.
const VISIBLE_MS = 2000;
const HIDDEN_MS = 30000;
// The probe timeout, in addition to the round-trip time. A server without a quorum takes a second to report that.
const PATIENCE_MS = 1200;
const OPENING_TRIPS = 4; // round trips for DNS, TCP, TLS and HTTP
const MAX_TRIP_MS = 2000;
const MAX_STRIKES = 4;
export const VISIBLE_BEAT_MS = 700;
const HIDDEN_BEAT_MS = 4900;
// How late a heartbeat may be, in addition to the round-trip time, before the tab asks another server about it.
const LATE_MS = 500;
const MAX_LAG_MS = 3000;
// The period over which hidden tabs spread their reconnects, until a heartbeat specifies one.
const HIDDEN_RETURN_MS = 4000;

// A "rush" is the reconnection surge after a server with many tabs fails. The remaining servers are slow for a while,
// and every search would slow them further. During a rush, which expires after RUSH_MS, timeouts therefore grow by
// RUSH_RETURNS times the time that all tabs need to reconnect.
const RUSH_MS = 20000;
export const RUSH_RETURNS = 4;

/** @typedef {ReturnType<typeof newWatch>} Watch */

/**
 * newWatch returns the failure detector state for a socket that is being opened. tripMs is the server's response time
 * in the search.
 * @param {number} now
 * @param {number} tripMs
 * @param {{strikes: number, phase: string, crowdMs: number} | null} last the previous socket's state
 */
export function newWatch(now, tripMs, last) {
  /**
   * The number of consecutive sockets that were abandoned as unresponsive. Each one doubles the timeouts, so that a
   * large frame can get through a slow connection.
   * @type {number}
   */
  const strikes = last ? Math.min(last.strikes + Number(last.phase === 'suspected'), MAX_STRIKES) : 0;
  return {
    phase: /** @type {'opening' | 'well' | 'probed' | 'suspected'} */ ('opening'),
    since: now, // when the current phase began
    heard: now, // when the last frame arrived
    asked: now, // when the last probe was sent
    tripMs: Math.min(tripMs, MAX_TRIP_MS),
    strikes,
    wantedMs: 0, // the heartbeat interval that the tab requested
    // The heartbeat interval that is in effect. It is 0 until a heartbeat arrives after the request, and then equals
    // wantedMs.
    beatMs: 0,
    // A random factor in [0, 1) that delays a hidden tab's reaction to a late heartbeat. All hidden tabs may have
    // received their last frame at the same moment, and must not all contact another server at once.
    lag: 0,
    // Whether the tab has already asked another server if this one has failed, since the last frame arrived.
    inquired: false,
    returnMs: HIDDEN_RETURN_MS,
    // The estimated time that all of a server's tabs need to reconnect, taken from returnMs in the heartbeats of any
    // server. It decreases only while the cluster is healthy.
    crowdMs: last?.crowdMs ?? 0,
    rushUntil: now + RUSH_MS,
    refusedAt: Infinity, // when the server began to report that it has no quorum
    lost: 0, // the number of failed servers, according to heartbeats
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
 * heard records the arrival of a frame from the server. Any frame clears the suspicion that the server has failed,
 * because the response to the health probe may be queued behind it.
 * @param {Watch} watch
 * @param {number} now
 */
export function heard(watch, now) {
  watch.heard = now;
  watch.inquired = false;
  if (watch.phase === 'suspected') enter(watch, 'probed', now);
}

/**
 * wantBeats returns the heartbeat interval that the tab should request, or 0 if it has already requested it.
 * @param {Watch} watch
 * @param {boolean} visible
 * @param {number} chance a random number in [0, 1)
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
 * beatHeard processes a heartbeat, and is called after heard. A heartbeat from an up-to-date server counts as a
 * successful probe.
 * @param {Watch} watch
 * @param {number} now
 * @param {{current: boolean, lost: number[], returnMs: number}} beat
 * @param {boolean} busy whether a call is pending
 */
export function beatHeard(watch, now, { current, lost, returnMs }, busy) {
  watch.beatMs = watch.wantedMs;
  watch.returnMs = returnMs;
  const calm = current && lost.length === 0;
  // A server that has just lost its tabs reports a short returnMs even though they are all reconnecting, so accept a
  // lower value only while the cluster is healthy.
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

/**
 * rushMs returns the time that is added to every timeout during a reconnection surge.
 * @param {Watch} watch
 */
export const rushMs = (watch) => Math.max(0, Math.min(watch.rushUntil - watch.heard, RUSH_RETURNS * watch.crowdMs));

/**
 * lateAt returns the time at which the next heartbeat is so late that the tab should ask another server whether this
 * one has failed.
 * @param {Watch} watch
 */
function lateAt(watch) {
  if (!watch.beatMs || watch.inquired) return Infinity;
  const lagMs = watch.lag * Math.min(2 * watch.returnMs, MAX_LAG_MS);
  return watch.heard + watch.beatMs + lagMs + stretched(watch, LATE_MS + watch.tripMs);
}

/** @param {Watch} watch @param {number} ms */
const stretched = (watch, ms) => ms * 2 ** watch.strikes + rushMs(watch);

/** @param {Watch} watch @param {number} trips */
const patience = (watch, trips) => stretched(watch, PATIENCE_MS + trips * watch.tripMs);

/**
 * suspectAt returns the time at which the pending probe times out.
 * @param {Watch} watch
 */
const suspectAt = (watch) => Math.max(watch.since, watch.heard) + patience(watch, 1);

/**
 * returnDelay returns how long a tab waits to reconnect after its server closes a working socket. Hidden tabs spread
 * out over the window that the server specified, leaving the start of it to visible tabs.
 * @param {Watch} watch
 * @param {boolean} visible
 * @param {number} chance a random number in [0, 1)
 */
export const returnDelay = (watch, visible, chance) =>
  50 + (visible ? 100 * chance : watch.returnMs * (0.2 + 0.8 * chance));

/**
 * probeAnswered processes the response to a probe and reports whether the tab should stay with the server.
 * @param {Watch} watch
 * @param {number} now
 * @param {string} code
 * @param {boolean} busy whether a call is pending
 */
export function probeAnswered(watch, now, code, busy) {
  watch.tripMs = (watch.tripMs + Math.min(now - watch.asked, MAX_TRIP_MS)) / 2;
  if (!busy) watch.strikes = 0;
  enter(watch, 'well', now);
  const refused = code === 'E_UNAVAILABLE' || code === 'E_NOT_LEADER';
  watch.refusedAt = refused ? Math.min(watch.refusedAt, now) : Infinity;
  // Tolerate a missing quorum for at least as long as moving all the server's tabs would take. A partitioned server
  // closes the feed itself.
  return rushMs(watch) > 0 || now < watch.refusedAt + watch.crowdMs;
}

/**
 * watchDue returns the time at which to call watchStep.
 * @param {Watch} watch
 * @param {{busySince: number, visible: boolean}} page busySince is the start time of the oldest pending call, or
 *   Infinity
 */
export function watchDue(watch, { busySince, visible }) {
  if (watch.phase === 'opening') return watch.since + patience(watch, OPENING_TRIPS);
  if (watch.phase === 'probed') return Math.min(suspectAt(watch), lateAt(watch));
  if (watch.phase === 'suspected') return watch.since + patience(watch, 2);
  const probeAt = watch.since + (visible ? VISIBLE_MS : HIDDEN_MS);
  return Math.min(probeAt, Math.max(busySince, watch.heard) + BUSY_MS, lateAt(watch));
}

/**
 * watchStep advances the failure detector and returns the next action: send a probe, ask a standby, search for another
 * server, or abandon the socket.
 * @param {Watch} watch
 * @param {number} now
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

// ---- State that persists across page loads: the server list and the signed-in device. Each host has its own session
// cookie, and a host that was unreachable may have an outdated one.

/**
 * @typedef {object} Memory
 * @property {string[]} servers the servers' individual addresses
 * @property {string} device the signed-in device, or empty if there is none
 * @property {string[]} outdated the hosts whose cookie isn't known to belong to device
 */
/**
 * A response from /api/session.
 * @typedef {{code: string, ready?: boolean, device?: string, servers?: string[]}} Answer
 */

/** @param {string} address */
export const hostOf = (address) => address.replace(/:\d+$/, '');

/** @param {string} code */
export const isSignedOut = (code) => code === 'E_NO_SESSION' || code === 'E_FENCED';

/**
 * setDevice records that the host of address has this device's cookie, and marks all other hosts as outdated.
 * @param {Memory} memory
 * @param {string} home the web app's origin
 * @param {string} address
 * @param {string} device
 */
export function setDevice(memory, home, address, device) {
  memory.device = device;
  memory.outdated = [...new Set([home, ...memory.servers].map(hostOf))].filter((host) => host !== hostOf(address));
}

/**
 * standby picks a server to connect to without a search, after a server has closed a working socket. All of that
 * server's tabs reconnect at once, and a search would cost each of them several handshakes. If the standby rejects the
 * socket, the tab falls back to a search.
 * @param {Memory} memory
 * @param {string} failed the failed server's own address
 * @param {number} chance a random number in [0, 1)
 * @returns {string | undefined}
 */
export function standby({ servers, outdated }, failed, chance) {
  const others = servers.filter((address) => address !== failed && !outdated.includes(hostOf(address)));
  return others[Math.floor(chance * others.length)];
}

// ---- Server search. A search requests /api/session from the servers and picks the first one that is ready and has the
// right cookie.
//
// During a reconnection surge, an unresponsive server is most likely busy with handshakes. Retrying or giving up would
// cause more handshakes, and the servers would never catch up. The search therefore extends its timeouts as the failure
// detector does.

const HEAD_START_MS = 300;
// The delay before retrying an address that failed or gave an unusable response.
const REFUSED_MS = 250;
// The delay before retrying an address that hasn't responded. A retry can help if it is a proxy or has several DNS
// records.
const SILENT_MS = 1500;
// How long a search for a server keeps waiting for a fully usable one after it has found a fallback, such as a server
// without a quorum.
const SETTLE_MS = 5000;
const GIVE_UP_MS = 10000;

/**
 * @template {Answer} A
 * @typedef {object} Found
 * @property {string} address
 * @property {A} answer
 * @property {number} tripMs
 * @property {boolean} ready whether the server can reach a quorum
 * @property {boolean} trusted whether the response describes the signed-in device, and not an outdated cookie
 */
/**
 * @template {Answer} A
 * @typedef {object} Search
 * @property {string} home
 * @property {Memory} memory
 * @property {number} began
 * @property {number} extraMs added to the timeouts during a reconnection surge
 * @property {Found<A> | null} best
 * @property {Candidate[]} all
 */
/** @typedef {{address: string, due: number, tries: number, answered: boolean}} Candidate */

/**
 * newSearch starts a search. It tries the current server first, unless the tab is leaving it. In that case a shared
 * host name is tried last, because it may lead to the failed server again.
 * @template {Answer} A
 * @param {Memory} memory
 * @param {string} home
 * @param {string} current
 * @param {boolean} leaving
 * @param {number} now
 * @param {number} [extraMs] the result of rushMs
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
 * toAsk returns the addresses that are due for a request. Earlier requests stay open, because the connection may just
 * be slow.
 * @param {Search<Answer>} search
 * @param {number} now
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
 * answered records one server's response during a search, and keeps it if it is the best so far. asked is the time at
 * which the request was sent, and answer is null if it failed.
 * @template {Answer} A
 * @param {Search<A>} search
 * @param {string} address
 * @param {A | null} answer
 * @param {number} asked
 * @param {number} now
 */
export function answered(search, address, answer, asked, now) {
  // After a response the connection stays open, so a retry needs no handshake and no extra delay.
  const due = now + REFUSED_MS + (answer ? 0 : search.extraMs / RUSH_RETURNS);
  for (const c of search.all) if (c.address === address) Object.assign(c, { due, tries: 0, answered: true });
  if (search.all.every((c) => c.tries === 0)) for (const c of search.all) if (!c.answered) c.due = now;
  if (!answer) return;
  const { memory, home } = search;
  // Trust the origin's cookie even if it names another device, because other tabs can change it too.
  const atHome = hostOf(address) === hostOf(home) && !memory.outdated.includes(hostOf(home));
  const found = {
    address,
    answer,
    tripMs: now - asked,
    ready: Boolean(answer.ready),
    trusted: atHome || (answer.device ?? '') === memory.device,
  };
  if (!search.best || rank(found, memory) > rank(search.best, memory)) search.best = found;
}

const GOOD = 4;

/** @param {Found<Answer>} found @param {Memory} memory */
function rank({ ready, trusted, answer }, memory) {
  if (ready && (trusted || !memory.device)) return GOOD;
  // A signed-in server without a quorum is the best fallback, because the app can still open with it.
  return trusted && !answer.code ? 2 : Number(ready);
}

/**
 * searchEnd returns the time at which the search ends, with search.best as its result.
 * @param {Search<Answer>} search
 */
export function searchEnd({ best, memory, all, began, extraMs }) {
  if ((best && rank(best, memory) === GOOD) || all.every((c) => c.answered)) return began;
  return began + (best ? SETTLE_MS : GIVE_UP_MS + extraMs);
}

/** @param {Search<Answer>} search */
export const searchDue = (search) => Math.min(searchEnd(search), ...search.all.map((c) => c.due));

/**
 * learn updates the stored server list and signed-in device from the result of a search. The server list from a server
 * without a quorum is used only if none is known, because that server may not know that it was replaced.
 * @param {Memory} memory
 * @param {string} home
 * @param {Found<Answer>} found
 */
export function learn(memory, home, { address, answer, ready, trusted }) {
  if (answer.servers && (ready || memory.servers.length === 0)) memory.servers = answer.servers;
  const device = answer.device ?? '';
  if (trusted && (ready || !answer.code) && device !== memory.device) setDevice(memory, home, address, device);
  if (device === memory.device) memory.outdated = memory.outdated.filter((host) => host !== hostOf(address));
}
