// What has followed a click: who was elected, and how long a message has waited.
import { count, duration, shorten } from './elements.js';
import { nameOf } from './run.js';

/** Waits that differ by less count as the same, because each packet takes a random time. */
const SAME_WAIT = 2e7;

/**
 * @param {Run} before the run without the click @param {Run} run @param {number} at the moment of the click
 * @param {Call | undefined} own the call that the click has added
 */
export function tellAftermath(before, run, at, own) {
  if (own) return `${own.body ? tellWait(own) : tellRead(run, own)} ${tellElections(run, at, own.until)}`.trim();
  const epilogue = run.phases.find((phase) => phase.name === 'epilogue')?.from; // its scenarios force elections
  return `${tellElections(run, at, epilogue ?? run.end) || 'No election follows.'} ${tellMessages(before, run, at)}`;
}

/** @param {Run} run @param {number} from @param {number} until */
function tellElections(run, from, until) {
  const leaders = run.states.filter((s) => s.state === 'leader');
  const elected = leaders.filter((s, i) => leaders.findIndex(({ term }) => term === s.term) === i); // not those who wake
  const [first, ...later] = elected.filter((s) => from <= s.from && s.from < until);
  if (!first) return '';
  let more = later.length ? `, and ${count(later.length, 'more election')} follow` : '';
  if (later.length === 1) more = `, and later ${later[0].on} for term ${later[0].term}`;
  return `${first.on} is elected for term ${first.term} after ${duration(first.from - from)}${more}.`;
}

/** @param {Call} call */
const waitOf = (call) => call.until - call.from;

/** @param {Call} call */
const quoted = (call) => `“${shorten(call.body ?? '', 24)}”`;

/** Tells of the message whose fate the click has changed most. @param {Run} before @param {Run} run @param {number} at */
function tellMessages(before, run, at) {
  const unsent = run.faults.find(
    (f) =>
      f.kind === 'not sent' &&
      !before.faults.some((g) => g.kind === f.kind && g.on === f.on && Math.abs(g.from - f.from) < 1e3),
  );
  if (unsent) return unsent.text;
  const earlier = new Map(before.messages.map((call) => [call.body, call]));
  const later = run.messages.filter(
    (call) => call.from < run.chaos && (call.until >= at || call.outcome === 'unanswered'),
  );
  const failed = later.find(
    (call) => call.outcome !== 'acknowledged' && earlier.get(call.body)?.outcome === 'acknowledged',
  );
  if (failed) return tellWait(failed);
  /** @param {Call} call */
  const change = (call) => Math.abs(waitOf(call) - waitOf(earlier.get(call.body) ?? call));
  const acknowledged = later.filter((call) => call.outcome === 'acknowledged');
  const changed = acknowledged.toSorted((a, b) => change(b) - change(a)).at(0);
  if (!changed) return 'No message is acknowledged from then on.';
  if (change(changed) >= SAME_WAIT) return tellWait(changed, earlier.get(changed.body));
  const [slowest] = acknowledged.toSorted((a, b) => waitOf(b) - waitOf(a));
  return `No message is held up: ${quoted(slowest)} waits longest, ${duration(waitOf(slowest))}.`;
}

/** @param {Call} call @param {Call} [earlier] the same message without the click */
function tellWait(call, earlier) {
  if (call.outcome === 'unanswered') return `${quoted(call)} gets no answer.`;
  if (call.outcome === 'refused') return `${quoted(call)} is refused after ${duration(waitOf(call))}.`;
  const instead = earlier?.outcome === 'acknowledged' ? `, instead of ${duration(waitOf(earlier))}` : '';
  return `${quoted(call)} waits ${duration(waitOf(call))} for its acknowledgement${instead}.`;
}

/** @param {Run} run @param {Call} call */
function tellRead(run, call) {
  if (call.outcome === 'unanswered') return 'The read gets no answer.';
  const after = duration(waitOf(call));
  if (!call.read) return `The read is refused after ${after}.`;
  const last = call.read.length ? `, up to “${shorten(call.read[call.read.length - 1], 24)}”` : '';
  return `After ${after}, ${nameOf(run, call.on)} sees ${count(call.read.length, 'message')}${last}.`;
}
