// Describes the effects of the user's last edit: which servers were elected, and how long a message had to wait.
import { count, duration, shorten } from './elements.js';
import { nameOf } from './run.js';

/** Latencies that differ by less than this many nanoseconds count as equal, because packet delays are random. */
const SAME_WAIT = 2e7;

/**
 * @param {Run} before the run without the edit
 * @param {Run} run
 * @param {number} at the time of the edit
 * @param {Call | undefined} own the call that the edit has added
 */
export function tellAftermath(before, run, at, own) {
  const elected = electionsAfter(run, at);
  if (own) {
    const meanwhile = elected.filter((s) => s.from < own.until);
    const fate = own.body ? tellWait(own) : tellRead(run, own);
    const elections = meanwhile.length ? `Meanwhile ${tellElections(meanwhile, at)}.` : '';
    return [fate, elections, tellLosses(run)].filter(Boolean).join(' ');
  }
  if (!elected.length) return `No election follows. ${tellMessages(before, run, at)}`;
  // Another fault may have caused these elections.
  const earlier = electionsAfter(before, at);
  const isSame = earlier.length === elected.length && earlier.every((s, i) => s.on === elected[i].on);
  return `${isSame ? 'As before, ' : ''}${tellElections(elected, at)}. ${tellMessages(before, run, at)}`;
}

/**
 * Returns the elections after a time. Ignores leaders that merely resume, and the final phase, which forces elections.
 * @param {Run} run
 * @param {number} at
 */
function electionsAfter(run, at) {
  const until = run.phases.find((phase) => phase.name === 'epilogue')?.from ?? run.end;
  const leaders = run.states.filter((s) => s.state === 'leader');
  const elected = leaders.filter((s, i) => leaders.findIndex(({ term }) => term === s.term) === i);
  return elected.filter((s) => at <= s.from && s.from < until);
}

/** @param {ServerState[]} elected at least one @param {number} at */
function tellElections([first, ...later], at) {
  let more = later.length ? `, and ${later.length} more elections follow` : '';
  if (later.length === 1) more = `, and later ${later[0].on} for term ${later[0].term}`;
  return `${first.on} is elected for term ${first.term} after ${duration(first.from - at)}${more}`;
}

/** @param {Call} call */
const waitOf = (call) => call.until - call.from;

/** @param {Call} call */
const quoted = (call) => `“${shorten(call.body ?? '', 24)}”`;

/** @param {Run} run */
const tellLosses = (run) => (run.losses ?? []).map((loss) => `${loss}.`).join(' ');

/**
 * Describes the message that the edit has affected most.
 * @param {Run} before
 * @param {Run} run
 * @param {number} at
 */
function tellMessages(before, run, at) {
  // Waiting times would mislead here: a lost message was acknowledged quickly, and a failed run stops early.
  if (!run.passed || run.unseenLoss) return tellLosses(run);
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
  if (!later.length) return 'No messages are sent during the rest of the chaos phase.';
  const failed = later.find(
    (call) => call.outcome !== 'acknowledged' && earlier.get(call.body)?.outcome === 'acknowledged',
  );
  if (failed) return tellWait(failed);
  /** @param {Call} call */
  const change = (call) => Math.abs(waitOf(call) - waitOf(earlier.get(call.body) ?? call));
  const acknowledged = later.filter((call) => call.outcome === 'acknowledged');
  const changed = acknowledged.toSorted((a, b) => change(b) - change(a)).at(0);
  if (!changed) return tellWait(later[0]);
  if (change(changed) >= SAME_WAIT) return tellWait(changed, earlier.get(changed.body));
  const [slowest] = acknowledged.toSorted((a, b) => waitOf(b) - waitOf(a));
  return `This causes no extra delay. The slowest message, ${quoted(slowest)}, takes ${duration(waitOf(slowest))}.`;
}

/**
 * @param {Call} call
 * @param {Call} [earlier] the same message in the run without the edit
 */
function tellWait(call, earlier) {
  if (call.outcome === 'unanswered') return `${quoted(call)} gets no response.`;
  if (call.outcome === 'refused') return `${quoted(call)} is refused after ${duration(waitOf(call))}.`;
  const instead = earlier?.outcome === 'acknowledged' ? `, instead of ${duration(waitOf(earlier))}` : '';
  return `${quoted(call)} waits ${duration(waitOf(call))} for its acknowledgement${instead}.`;
}

/** @param {Run} run @param {Call} call */
function tellRead(run, call) {
  if (call.outcome === 'unanswered') return 'The read gets no response.';
  const after = duration(waitOf(call));
  if (!call.read) return `The read is refused after ${after}.`;
  const last = call.read.length
    ? `, ${call.read.length > 1 ? 'up to ' : ''}“${shorten(call.read[call.read.length - 1], 24)}”`
    : '';
  return `After ${after}, ${nameOf(run, call.on)} sees ${count(call.read.length, 'message')}${last}.`;
}
