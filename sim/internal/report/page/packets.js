// The most detailed view: individual events, the packets between them, saves, and the length of each log.
import { duration, shape, shorten } from './elements.js';
import { arrow, badge, bar, label, laneOf } from './lanes.js';
import { logAt, nameOf, overlaps, placeAt } from './run.js';

/** @type {Record<string, string>} */
const FATES = {
  lost: 'lost',
  shut: 'the link is cut',
  missed: 'nobody is there to take it',
  double: 'a duplicate',
  late: 'a late copy',
  durable: 'durable',
  gone: 'lost in a crash',
  kept: 'it survives a crash',
};

/** @param {Run} run @param {string} filter */
export function filterSteps(run, filter) {
  const story = run.story.map((line) => run.steps[line.a].t);
  const always = new Set([run.steps[0].t, ...story, ...[...run.faults, ...run.states].map((span) => span.from)]);
  return run.steps.filter((step, i) => {
    if (filter === 'causes') return i <= run.here && (step.c || always.has(step.t));
    return filter === 'all' || !step.d || always.has(step.t);
  });
}

/**
 * @param {Canvas} c
 * @param {Step[]} steps the visible steps
 */
export function drawPackets(c, steps) {
  const { run, scale } = c;
  if (!c.run.underLoad) drawLogs(c);
  for (const save of run.saves) {
    const span = { from: run.steps[save.a].t, until: run.steps[save.b]?.t ?? run.end };
    if (!overlaps(span, scale)) continue;
    bar(
      c,
      span,
      laneOf(c, save.o) + 14,
      5,
      `save ${save.z}`,
      `${save.x}: ${FATES[save.z] ?? 'not durable by the end'}`,
    );
  }
  const shown = new Set(steps);
  for (const packet of run.packets) {
    const lost = ['lost', 'shut', 'missed'].includes(packet.z);
    const arrivesInView = packet.b >= 0 && run.steps[packet.b].t <= scale.until;
    if (shown.has(run.steps[packet.a]) && (lost || arrivesInView)) drawPacket(c, packet, lost, arrivesInView);
  }
  for (const step of steps) {
    const [x, y] = [scale.x(step.t), laneOf(c, step.w)];
    c.targets.set(shape(c.root, 'circle', { class: 'event', cx: x, cy: y, r: 4 }, step.x.join('\n')), { at: step.t });
    const line = run.story.findIndex((l) => run.steps[l.a] === step);
    if (line >= 0) badge(c, x, y, line + 1, step === run.steps[run.here] ? 'broken' : 'told');
  }
}

/** @param {Canvas} c @param {Packet} packet @param {boolean} lost @param {boolean} arrives */
function drawPacket(c, packet, lost, arrives) {
  const [sent, arrived] = [c.run.steps[packet.a].t, c.run.steps[packet.b]?.t];
  const [x1, y1, target] = [c.scale.x(sent), laneOf(c, packet.f), laneOf(c, packet.g)];
  const [x2, y2] = arrives ? [c.scale.x(arrived), target] : [x1 + 12, y1 + (target - y1) * 0.4];
  const notes = [
    `${nameOf(c.run, packet.f)} → ${nameOf(c.run, packet.g)}: ${packet.x}`,
    FATES[packet.z],
    arrives && duration(arrived - sent),
  ];
  arrow(c, [x1, y1, x2, y2], `${packet.k} ${packet.z}`, lost, notes.filter(Boolean).join('\n'));
  if (packet.k !== 'heartbeat') label(c, x1 + (x2 - x1) * 0.4 + 5, y1 + (y2 - y1) * 0.4, shorten(packet.x, 26), 'soft');
}

/**
 * Draws three step charts below each server, for the end of its log in memory, on disk and committed.
 * @param {Canvas} c
 */
function drawLogs(c) {
  const { run, scale } = c;
  const ends = run.servers.flatMap((name) => [...logAt(run, name, scale.from), ...logAt(run, name, scale.until)]);
  const high = Math.max(1, ...ends);
  const low = Math.min(high, ...ends.filter(Boolean)) - 1;
  for (const name of run.servers) {
    const bottom = laneOf(c, name) + 48;
    run.logs[name].forEach((list, what) => {
      const changes = list.slice(placeAt(list, scale.from), placeAt(list, scale.until) + 1);
      const ys = changes.map(({ index }) => bottom - 26 * Math.min(1, Math.max(0, index - low) / (high - low)));
      const stairs = changes.map(({ t }, i) => `H${scale.x(t)}V${ys[i]}`).join('');
      const className = ['in-memory', 'on-disk', 'committed'][what];
      const floor = className === 'on-disk' ? `V${bottom}H${c.left}z` : '';
      shape(c.root, 'path', { class: className, d: `M${c.left} ${ys[0]}${stairs}H${c.right}${floor}` });
    });
    shape(c.root, 'text', { class: 'soft', x: c.left + 2, y: bottom - 2 }, 'log');
  }
}
