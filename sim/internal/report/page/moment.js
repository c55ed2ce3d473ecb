// Shows the cluster at the selected time: servers, links, and the active phase and faults.
import { button, byId, element, scrollToRow, seconds, shape } from './elements.js';
import { PHASES } from './lanes.js';
import { covers, nameOf, placeAt, stateAt } from './run.js';

/** @param {Run} run @param {number} t */
export function showMoment(run, t) {
  byId('when').textContent = `The cluster at ${seconds(t)}`;
  drawCluster(run, t);
  byId('phase').textContent = PHASES[run.phases.findLast((phase) => phase.from <= t)?.name ?? 'chaos'];
  run.faults.forEach((f, i) => byId('faults').children[i].classList.toggle('active', f.from === t || covers(f, t)));
  scrollToRow(
    byId('faults'),
    run.faults.findLastIndex((f) => f.from <= t),
  );
}

/** @param {Run} run @param {number} t */
function drawCluster(run, t) {
  const root = byId('cluster');
  root.replaceChildren();
  const nodes = run.servers.map((name, i) => {
    const angle = (2 * Math.PI * i) / run.servers.length;
    return { name, x: 92 * Math.sin(angle), y: -58 * Math.cos(angle), ...stateAt(run, name, t) };
  });
  const cuts = new Set(run.cuts.filter((cut) => covers(cut, t)).flatMap((cut) => [cut.on + cut.to, cut.to + cut.on]));
  nodes.forEach((a, i) => {
    for (const b of nodes.slice(i + 1)) {
      shape(root, 'line', { class: cuts.has(a.name + b.name) ? 'cut' : 'link', x1: a.x, y1: a.y, x2: b.x, y2: b.y });
    }
  });
  for (const { name, x, y, state } of nodes) {
    shape(root, 'circle', { class: `state ${state}`, cx: x, cy: y, r: nodes.length > 7 ? 15 : 20 }, state);
    shape(root, 'text', { class: `name caption ${state}`, x, y: y + 4.5, 'text-anchor': 'middle' }, name);
  }
}

/**
 * Describes the last event up to time t.
 * @param {Run} run
 * @param {number} t
 * @param {(t: number) => void} goTo
 */
export function describeEvent(run, t, goTo) {
  const step = run.steps[placeAt(run.steps, t)];
  const cause = run.steps[step.k];
  const who = step.w === '--' || run.faults.some((f) => f.from === step.t) ? '' : `${nameOf(run, step.w)} `;
  return [
    element('b', '', `Event ${step.e} at ${seconds(step.t, 6)}: `),
    step.x.length ? `${who}${step.x.join('; ')}. ` : 'nothing changes. ',
    cause ? button('text', () => goTo(cause.t), `Go to its cause, event ${cause.e}`) : '',
  ];
}
