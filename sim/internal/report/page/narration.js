// The text below the diagram, which describes the selected time and shows a lesson's conclusion.
import { byId, duration, element, seconds, shorten } from './elements.js';
import { numberedHops } from './follow.js';
import { nameOf, toldMessages } from './run.js';

/**
 * Returns the remarks that the timeline shows as the cursor passes them, in chronological order.
 * @param {Run} run
 * @returns {Remark[]}
 */
export function timelineRemarks(run) {
  const messages = run.messages.flatMap(({ on, from, until, outcome, body }) => {
    const [who, text] = [nameOf(run, on), `“${shorten(body ?? '', 40)}”`];
    const answer = { at: until, text: `${text} from ${who} is ${outcome} after ${duration(until - from)}.` };
    return [{ at: from, text: `${who} sends ${text}.` }, ...(outcome === 'unanswered' ? [] : [answer])];
  });
  const faults = run.faults.map((f) => ({ at: f.from, text: f.text, fault: f.id }));
  return [...messages, ...run.cluster, ...faults].sort((a, b) => a.at - b.at);
}

/** @param {Remark | undefined} remark @param {string} otherwise */
export function showRemark(remark, otherwise) {
  const time = remark ? seconds(remark.at) : '';
  const text = remark?.text ?? otherwise;
  // Replacing identical text would make a screen reader announce it again.
  const isShown = byId('detail').textContent === (time && `${time} `) + text;
  if (!isShown) byId('detail').replaceChildren(time && element('span', 'time', `${time} `), text);
  byId('remove').hidden = !remark?.fault;
  byId('remove').dataset.fault = remark?.fault ?? '';
}

/**
 * Returns the time from which a lesson's conclusion is shown, which is the last step of its messages.
 * @param {Run} run
 */
export function endOfLesson(run) {
  if (!run.passed || !run.lesson.conclusion) return Infinity;
  const told = toldMessages(run);
  const ends = (told.length ? told : run.messages).map((call) => numberedHops(run, call).at(-1)?.at ?? call.until);
  return ends.length ? Math.max(...ends) : run.chaos;
}
