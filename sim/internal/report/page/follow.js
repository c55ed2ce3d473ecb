// Shows one call from its first attempt to its delivery, as arrows in the diagram and as a numbered list.
import { byId, count, duration, field, scrollToRow, seconds, shape, shorten, timedRow } from './elements.js';
import { arrow, badge, bar, label, laneOf } from './lanes.js';
import { isLesson, nameOf, overlaps, toldMessages } from './run.js';

/**
 * Returns the hops of a call, interleaved with the faults and cluster events of the same period.
 * @param {Run} run
 * @param {Call} call
 * @returns {Hop[]}
 */
function hopsOf(run, call) {
  const span = { from: call.from, until: call.hops.at(-1)?.at ?? call.until };
  const faults = run.faults
    .filter((f) => !f.faint && overlaps(f, span) && (f.on[0] !== 'c' || f.on === call.on))
    .map((f) => ({ kind: 'fault', at: f.from, on: f.on, text: f.text, word: '', lost: true, fault: f.id }));
  const events = run.cluster.filter(
    ({ at, on }) => span.from <= at && at <= span.until && (on[0] !== 'c' || on === call.on),
  );
  return [...faults, ...events, ...call.hops].sort((a, b) => a.at - b.at);
}

/**
 * Returns the hops that get a number. An arrival is drawn only as an arrowhead, and simultaneous hops share a number.
 * @param {Run} run
 * @param {Call} call
 */
export function numberedHops(run, call) {
  /** @type {Hop[]} */
  const hops = [];
  for (const hop of hopsOf(run, call).filter((hop) => hop.kind !== 'arrival')) {
    const before = hops.at(-1)?.at === hop.at ? hops.pop() : undefined;
    const main = !before || hop.kind === 'attempt' ? hop : before;
    hops.push(before ? { ...main, fault: before.fault ?? hop.fault, text: `${before.text} ${hop.text}` } : hop);
  }
  return hops;
}

/**
 * Returns the times that need space on the diagram's axis.
 * @param {Run} run
 * @param {Call} call
 */
export const timesOfCall = (run, call) => [
  call.from,
  call.until,
  ...hopsOf(run, call).flatMap((hop) => [hop.at, hop.sent ?? hop.at]),
];

/**
 * Returns the CSS class that colours a hop.
 * @param {Hop} hop
 */
function toneOf(hop) {
  if (hop.lost) return 'lost';
  return hop.kind === 'cluster' ? 'append' : '';
}

/** @param {Canvas} c @param {Call} call */
export function drawFollowed(c, call) {
  bar(c, call, laneOf(c, call.on), 6, 'call message');
  for (const { peer, sent, lost, kind, text, word, at, on } of hopsOf(c.run, call)) {
    const [x, y, other] = [c.scale.x(at), laneOf(c, on), laneOf(c, peer ?? on)];
    if (sent) arrow(c, [c.scale.x(sent), other, x, y], on[0] === peer?.[0] ? 'append' : 'client', false, text);
    if (sent && kind === 'answer' && word !== 'acknowledged') {
      label(c, c.scale.x(sent) - 3 * word.length, other - 10, word, 'soft');
    }
    if (lost && kind === 'attempt') arrow(c, [x, y, x + 10, other + 14], '', true, text);
  }
  for (const [i, hop] of [...numberedHops(c.run, call).entries()].reverse()) {
    const [x, y] = [c.scale.x(hop.at), laneOf(c, hop.on)];
    badge(c, x, y, i + 1, toneOf(hop));
    const start = Math.min(x - 3 * hop.word.length, c.right - 6 * hop.word.length);
    if (hop.kind !== 'answer' || hop.word === 'acknowledged') [21, -13].some((dy) => label(c, start, y + dy, hop.word));
  }
}

/**
 * Draws a dot on the arrow of each packet that is in flight at time t.
 * @param {Canvas} c
 * @param {Call} call
 * @param {number} t
 */
export function drawInFlight(c, call, t) {
  for (const { peer, sent, at, on } of hopsOf(c.run, call)) {
    if (!peer || !sent || t <= sent || t >= at) continue;
    const part = (c.scale.x(t) - c.scale.x(sent)) / (c.scale.x(at) - c.scale.x(sent));
    const cy = laneOf(c, peer) + part * (laneOf(c, on) - laneOf(c, peer));
    shape(c.root, 'circle', { class: `badge ${on[0] === peer[0] ? 'append' : ''}`, cx: c.scale.x(t), cy, r: 5 });
  }
}

/**
 * Returns the most interesting message to follow, which is the slowest acknowledged one that did not take dozens of
 * attempts. Messages with a retry are preferred, and then messages from the plan's own clients. For a lesson, returns
 * its first message.
 * @param {Run} run
 */
export function suggestedMessage(run) {
  if (isLesson(run)) return toldMessages(run).at(0) ?? run.messages.at(0);
  /** @param {Call} call */
  const score = (call) => (call.outcome === 'acknowledged' && call.attempts < 30 ? call.until - call.from : 0);
  const retried = run.messages.filter((call) => score(call) > 0 && call.attempts > 1);
  const candidates = retried.length ? retried : run.messages;
  const own = candidates.filter((call) => run.clients.includes(call.on));
  return (own.length ? own : candidates).toSorted((a, b) => score(b) - score(a)).at(0);
}

/** @param {Run} run @param {Call | undefined} chosen @param {(t: number) => void} goTo */
export function listHops(run, chosen, goTo) {
  const options = run.calls.flatMap((call, i) => {
    if (!call.body && call !== chosen) return [];
    const text = call.body ? `“${shorten(call.body, 24)}”` : shorten(call.text, 30);
    return new Option(
      `${text} from ${nameOf(run, call.on)} at ${seconds(call.from, 2)}, ${count(call.attempts, 'attempt')}`,
      `${i}`,
    );
  });
  byId('messages').replaceChildren(...options);
  byId('messages').hidden = field('mode-call').disabled = !chosen;
  byId('outcome').textContent = run.passed
    ? 'No message was sent in this run.'
    : `The checker ${run.checker} has stopped the run before any message was sent. ` +
      `parleysim play --no-checker=${run.checker} lets the run continue.`;
  byId('hops').replaceChildren();
  if (!chosen) return;
  field('messages').value = String(run.calls.indexOf(chosen));
  const after = chosen.outcome === 'unanswered' ? '' : ` after ${duration(chosen.until - chosen.from)}`;
  byId('outcome').textContent = `${nameOf(run, chosen.on)} wants to ${chosen.text}: ${chosen.outcome}${after}.`;
  const wait = (chosen.hops.at(0)?.at ?? chosen.from) - chosen.from;
  if (wait > 1e8) byId('outcome').append(` It waits in the client for ${duration(wait)} before its first attempt.`);
  for (const hop of numberedHops(run, chosen)) {
    byId('hops').append(timedRow(hop.at, hop.text, () => goTo(hop.at), toneOf(hop)));
  }
}

/**
 * Highlights the last hop up to time t in the list, and shows the step counter.
 * @param {Hop[]} hops
 * @param {number} t
 * @param {string} [body] the text of the call's message
 */
export function markHop(hops, t, body) {
  const place = hops.findLastIndex((hop) => hop.at <= t);
  [...byId('hops').children].forEach((row, i) => row.classList.toggle('active', i === place));
  scrollToRow(byId('hops'), place);
  const progress = place < 0 ? count(hops.length, 'step') : `Step ${place + 1} of ${hops.length}`;
  byId('progress').textContent = body ? `${progress} for “${shorten(body, 16)}”` : progress;
}
