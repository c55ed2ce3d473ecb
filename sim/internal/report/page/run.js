// Parses the data of a run, and provides queries on it.

/** @param {string} json @returns {Run} */
export function readRun(json) {
  // Go encodes an empty slice as null.
  const fields = Object.entries(JSON.parse(json)).map(([name, value]) => [name, value ?? []]);
  /** @type {Picture} */
  const picture = Object.fromEntries(fields);
  /** @type {Run['logs']} */
  const logs = {};
  for (const name of picture.lanes) logs[name] = [0, 1, 2].map(() => [{ t: 0, index: 0 }]);
  for (const step of picture.steps) {
    for (const [server, what, index] of step.n ?? []) logs[`n${server}`][what].push({ t: step.t, index });
  }
  picture.faults.sort((a, b) => a.from - b.from);
  const clients = picture.lanes.filter((name) => name[0] === 'c');
  const messages = picture.calls.filter((call) => call.body);
  const logTimes = Object.values(picture.logChanges).flatMap((changes) => changes.map(({ t }) => t));
  return {
    ...picture,
    logs,
    // Some spare servers never start.
    servers: picture.lanes.filter((name) => picture.states.some((s) => s.on === name)),
    clients,
    messages,
    logTimes: logTimes.sort((a, b) => a - b),
    screens: Object.fromEntries(clients.map((client) => [client, screenOf(messages, client)])),
  };
}

/** @param {Run} run */
export const isChallenge = (run) => run.losses !== undefined;

/** A challenge is won when Porcupine rejects its history. @param {Run} run */
export const isWin = (run) => isChallenge(run) && run.checker === 'porcupine';

/**
 * Returns when each message appears on a client's screen: immediately for the sender, and on delivery for others.
 * @param {Call[]} messages
 * @param {string} client
 */
function screenOf(messages, client) {
  const lines = messages.flatMap((call) => {
    const t = call.on === client ? call.from : call.hops.find((h) => h.kind === 'delivery' && h.on === client)?.at;
    return t === undefined ? [] : { t, call };
  });
  return lines.sort((a, b) => a.t - b.t);
}

/**
 * Returns the index of the last item that is not after t, or 0.
 * @param {{ t: number }[]} list sorted by time
 * @param {number} t
 */
export function placeAt(list, t) {
  let [low, high] = [0, list.length - 1];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (list[middle].t <= t) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** @param {Interval} a @param {Interval} b */
export const overlaps = (a, b) => a.from <= b.until && b.from <= a.until;

/** @param {Interval} interval @param {number} t */
export const covers = (interval, t) => interval.from <= t && t < interval.until;

/** @param {Run} run @param {string} server @param {number} t */
export function stateAt(run, server, t) {
  return run.states.find((s) => s.on === server && covers(s, t)) ?? { state: 'down', term: 0, logTerm: 0 };
}

/**
 * Returns the last index of a server's log at time t: in memory, on disk, and committed.
 * @param {Run} run
 * @param {string} server
 * @param {number} t
 */
export const logAt = (run, server, t) => run.logs[server].map((list) => list[placeAt(list, t)].index);

/** @param {Run} run @param {string} server @param {number} t @returns {LogState} */
export function logStateAt(run, server, t) {
  const changes = run.logChanges[server] ?? [];
  const state = changes.at(placeAt(changes, t));
  return state && state.t <= t ? state : { t: 0, l: -1, s: 0, d: 0, c: 0 };
}

/**
 * Returns the last entries of a log, oldest first.
 * @param {Run} run
 * @param {number} place the position of the log's last entry in run.entries
 * @param {number} most
 */
export function entriesUpTo(run, place, most) {
  const entries = [];
  for (; place >= 0 && entries.length < most; place = run.entries[place].p) entries.unshift(run.entries[place]);
  return entries;
}

/**
 * Returns the display name of a server or a client.
 * @param {Run} run
 * @param {string} id
 */
export const nameOf = (run, id) => run.names[id] ?? id;

/** @param {Run} run */
export const isLesson = (run) => run.lesson.title !== '';

/**
 * Returns the messages that a lesson's text quotes. The lesson steps through them in order.
 * @param {Run} run
 */
export const toldMessages = (run) =>
  run.messages.filter((call) => run.lesson.text.some((line) => line.includes(`"${call.body}"`)));
