// The data of a run, and questions about it.

/** @param {string} json @returns {Run} */
export function readRun(json) {
  const fields = Object.entries(JSON.parse(json)).map(([name, value]) => [name, value ?? []]); // Go's empty lists
  /** @type {Picture} */
  const picture = Object.fromEntries(fields);
  /** @type {Run['logs']} */
  const logs = {};
  for (const name of picture.lanes) logs[name] = [0, 1, 2].map(() => [{ t: 0, index: 0 }]);
  for (const step of picture.steps) {
    for (const [server, what, index] of step.n ?? []) logs[`n${server}`][what].push({ t: step.t, index });
  }
  picture.faults.sort((a, b) => a.from - b.from);
  return {
    ...picture,
    logs,
    servers: picture.lanes.filter((name) => picture.states.some((s) => s.on === name)), // some spares never start
    clients: picture.lanes.filter((name) => name[0] === 'c'),
    messages: picture.calls.filter((call) => call.body),
  };
}

/**
 * Returns the place of the last item that is not after t, or 0.
 * @param {{ t: number }[]} list in the order of time @param {number} t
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

/** Where a log ends: in memory, on disk, and committed. @param {Run} run @param {string} server @param {number} t */
export const logAt = (run, server, t) => run.logs[server].map((list) => list[placeAt(list, t)].index);

/** A lesson's note has a title and a text. @param {Run} run */
export const isLesson = (run) => run.note.includes('\n');
