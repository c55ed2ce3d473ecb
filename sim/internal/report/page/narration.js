// The words below the picture: what happens at the chosen moment, and how a lesson ends.
import { byId, duration, element, seconds, shorten } from './elements.js';
import { numberedHops } from './follow.js';
import { nameOf, toldMessages } from './run.js';

/** What the timeline tells as the cursor passes, in the order of time. @param {Run} run @returns {Remark[]} */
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
  const isShown = byId('detail').textContent === (time && `${time} `) + text; // a screen reader would say it again
  if (!isShown) byId('detail').replaceChildren(time && element('span', 'time', `${time} `), text);
  byId('remove').hidden = !remark?.fault;
  byId('remove').dataset.fault = remark?.fault ?? '';
}

/** The moment from which a lesson's conclusion shows: the last step of its messages. @param {Run} run */
export function endOfLesson(run) {
  if (!run.passed || !run.lesson.conclusion) return Infinity;
  const told = toldMessages(run);
  const ends = (told.length ? told : run.messages).map((call) => numberedHops(run, call).at(-1)?.at ?? call.until);
  return ends.length ? Math.max(...ends) : run.chaos;
}
