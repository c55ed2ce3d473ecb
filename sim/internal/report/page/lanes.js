// Draws the lanes of the diagram: phases, servers with their roles, faults, and clients with their calls.
import { duration, seconds, shape, shorten } from './elements.js';
import { covers, nameOf, overlaps } from './run.js';
import { clamp } from './scale.js';

/** @type {Record<string, string>} */
export const PHASES = {
  chaos: 'Clients work while faults are injected.',
  liveness: 'A minority may stay broken. The others must make progress.',
  convergence: 'All faults have healed. The replicas must become identical.',
  epilogue: 'Scenarios follow, such as a restore or timed failovers.',
};

const LANES_TOP = 52;
const LETTER_WIDTH = 6.4;

/**
 * @param {Run} run
 * @param {boolean} withLogs whether to leave space for a log below each server
 */
export function layOutLanes(run, withLogs) {
  /** @type {Map<string, number>} */
  const lanes = new Map();
  let height = LANES_TOP;
  /** @param {string} name @param {number} above @param {number} below */
  const add = (name, above, below) => {
    lanes.set(name, height + above);
    height += above + below;
  };
  if (run.faults.some((f) => !f.on)) add('all', 16, 8);
  for (const name of run.servers) add(name, 33, withLogs ? 52 : 18);
  for (const name of run.clients) add(name, 26, 14);
  if (run.calls.some((call) => !lanes.has(call.on))) add('probes', 30, 8);
  return { lanes, height: height + 28 };
}

/**
 * Returns the y coordinate of a lane. The probe clients that the simulator adds to measure progress share one lane.
 * @param {Canvas} c
 * @param {string} name
 */
export const laneOf = (c, name) => c.lanes.get(name) ?? c.lanes.get(name[0] === 'c' ? 'probes' : 'all') ?? LANES_TOP;

/**
 * Draws a label unless it would overlap another, and returns whether it did.
 * @param {Canvas} c
 * @param {number} x
 * @param {number} y
 * @param {string} text
 */
export function label(c, x, y, text, className = '') {
  const width = text.length * LETTER_WIDTH;
  const collides = c.labels.some((l) => Math.abs(l.y - y) < 12 && x < l.x + l.width && l.x < x + width);
  if (collides || x + width > c.right + 8) return false;
  c.labels.push({ x, y, width: width + 8 });
  shape(c.root, 'text', { class: `label ${className}`, x, y }, text);
  return true;
}

/** @param {Canvas} c @param {Interval} span @param {number} y @param {number} height @param {string} className */
export function bar(c, span, y, height, className, title = '') {
  const x = c.scale.x(span.from);
  const width = Math.max(1.5, c.scale.x(span.until) - x);
  return shape(c.root, 'rect', { class: className, x, y: y - height / 2, width, height, rx: 3 }, title);
}

/**
 * Draws the first of the texts that fits into a bar.
 * @param {Canvas} c
 * @param {Interval} span
 * @param {number} y
 * @param {string[]} texts
 */
function caption(c, span, y, texts, className = '') {
  const x = c.scale.x(span.from) + 7;
  const text = texts.find((t) => x + t.length * LETTER_WIDTH + 6 < c.scale.x(span.until));
  if (text) shape(c.root, 'text', { class: `caption ${className}`, x, y: y + 4 }, text);
}

/** @param {Canvas} c @param {number} x @param {number} y */
export const cross = (c, x, y) => shape(c.root, 'path', { class: 'cross', d: `M${x - 4} ${y - 4}l8 8m0 -8l-8 8` });

/**
 * @param {Canvas} c
 * @param {number[]} ends the x and y coordinates of the start and the end
 * @param {string} className
 * @param {boolean} lost
 */
export function arrow(c, [x1, y1, x2, y2], className, lost, title = '') {
  const group = shape(c.root, 'g', { class: `arrow ${lost ? 'lost' : className}` }, title);
  shape(group, 'line', { x1, y1, x2, y2 });
  const transform = `translate(${x2} ${y2}) rotate(${(Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI})`;
  if (lost) cross(c, x2, y2);
  else shape(group, 'path', { d: 'M-8 0l-8 -3.5v7z', transform });
}

/** @param {Canvas} c @param {number} x @param {number} y @param {number} number */
export function badge(c, x, y, number, className = '') {
  shape(c.root, 'circle', { class: `badge ${className}`, cx: x, cy: y, r: 9 });
  shape(c.root, 'text', { class: 'number', x, y: y + 3.5 }, String(number));
}

/** @param {Canvas} c */
export function drawAxis(c) {
  for (const phase of c.run.phases.filter((p) => overlaps(p, c.scale))) {
    c.targets.set(bar(c, phase, 13, 24, 'phase', PHASES[phase.name]), { range: phase });
    const name = phase.name === 'epilogue' ? 'final phase' : phase.name;
    caption(c, phase, 13, [`${name} · ${PHASES[phase.name]}`, name]);
  }
  for (const t of c.scale.ticks) {
    const x = c.scale.x(t);
    const hasRoom = label(c, x + 4, 43, `${Number((t / 1e9).toFixed(4))} s`, 'soft');
    if (hasRoom) shape(c.root, 'line', { class: 'grid', x1: x, x2: x, y1: 33, y2: c.height - 20 });
  }
  for (const y of c.lanes.values()) shape(c.root, 'line', { class: 'grid', x1: c.left, x2: c.right, y1: y, y2: y });
}

/**
 * Draws the lane names, which stay in place while the diagram scrolls underneath them.
 * @param {Canvas} c
 */
export function drawNames(c) {
  const group = shape(c.root, 'g', { class: 'names' });
  shape(group, 'rect', { width: c.left - 6, height: c.height - 20 });
  for (const [name, y] of c.lanes) {
    const kind = { n: 'server', c: 'client' }[name[0]];
    shape(
      group,
      'text',
      { class: kind ? 'name' : 'soft', x: c.left - 8, y: y + 4, 'text-anchor': 'end' },
      nameOf(c.run, name),
    );
    if (kind && c.left > 60) shape(group, 'text', { class: 'soft', x: 2, y: y + 4 }, kind);
  }
}

/**
 * Merges a server's consecutive states with the same role. A new term starts a new bar only for a leader.
 * @param {ServerState[]} states
 */
function joinTerms(states) {
  /** @type {ServerState[]} */
  const joined = [];
  for (const s of states) {
    const last = joined.findLast((before) => before.on === s.on);
    if (last?.state === s.state && (s.state !== 'leader' || last.term === s.term)) last.until = s.until;
    else joined.push({ ...s });
  }
  return joined;
}

/**
 * Draws the servers' roles and the clients' outages.
 * @param {Canvas} c
 * @param {boolean} slim draws thin bars, to emphasise what is drawn on top
 */
export function drawStates(c, slim) {
  for (const s of joinTerms(c.run.states.filter((s) => overlaps(s, c.scale)))) {
    const [y, text] = [laneOf(c, s.on), s.state === 'leader' ? `leader · term ${s.term}` : s.state];
    bar(c, s, y, slim ? 10 : 22, `state ${s.state}`, `${s.on}: ${text}, for ${duration(s.until - s.from)}`);
    if (!slim) caption(c, s, y, [text, s.state], s.state);
  }
  for (const outage of c.run.outages.filter((o) => c.lanes.has(o.on) && overlaps(o, c.scale))) {
    const title = `${nameOf(c.run, outage.on)}: down, for ${duration(outage.until - outage.from)}`;
    bar(c, outage, laneOf(c, outage.on), 12, 'state down', title);
  }
}

/**
 * Marks each cut link by underlining the end that has lost more links.
 * @param {Canvas} c
 * @param {boolean} slim
 */
export function drawCuts(c, slim) {
  const cuts = c.run.cuts.filter((cut) => overlaps(cut, c.scale));
  for (const cut of cuts) {
    const together = cuts.filter((other) => covers(other, Math.max(cut.from, c.scale.from)));
    const [here, there] = [cut.on, cut.to].map((name) => together.filter((o) => o.on === name || o.to === name).length);
    const server = here >= there ? cut.on : cut.to;
    // Dashes start at multiples of their length, so that the dashes of overlapping links line up.
    const [x1, x2, y] = [c.scale.x(cut.from), c.scale.x(cut.until), laneOf(c, server) + (slim ? 8 : 14)];
    const line = { class: 'cut', x1, x2, y1: y, y2: y, 'stroke-dashoffset': x1 };
    shape(c.root, 'line', line, `${cut.on} cannot reach ${cut.to}`);
  }
}

/** @param {Canvas} c */
export function drawFaults(c) {
  const faults = c.run.faults.filter((f) => overlaps(f, c.scale));
  const marks = faults.map((f) => ({ f, x: c.scale.x(f.from), y: laneOf(c, f.on) - (f.on ? 20 : 0) }));
  const few = faults.length < (c.right - c.left) / 40;
  for (const { f, x, y } of marks) {
    if (few && f.until > f.from) bar(c, f, y, 14, 'lasting');
    const mark = { class: f.faint ? 'fault faint' : 'fault', d: `M${x} ${y - 5}l5 5l-5 5l-5 -5z` };
    shape(c.root, 'path', mark);
    c.targets.set(shape(c.root, 'circle', { class: 'target', cx: x, cy: y, r: 10 }, f.text), { at: f.from });
    c.labels.push({ x: x - 5, y: y + 4, width: 10 });
  }
  for (const { f, x, y } of marks.filter(({ f }) => few || !f.faint)) {
    const word = f.kind.replace(/-when$/, '').replaceAll('-', ' ');
    const texts = few ? [f.text.split('. ')[0].replace(/\.$/, ''), word] : [word];
    texts.some((text) => label(c, x + 9, y + 4, text, f.faint ? 'soft' : 'of-fault'));
  }
}

/** @param {Canvas} c */
export function drawCalls(c) {
  const calls = c.run.calls.filter((call) => overlaps(call, c.scale));
  const few = calls.filter((call) => call.body).length < (c.right - c.left) / 30;
  calls.sort((a, b) => Number(!!a.body) - Number(!!b.body)); // draw messages on top of other calls
  for (const call of calls) {
    const [y, className] = [laneOf(c, call.on), `${call.body ? 'message' : 'other'} ${call.outcome}`];
    bar(c, call, y, 6, `call ${className}`);
    const end = { class: `answer ${className}`, cx: c.scale.x(call.until), cy: y, r: call.body && few ? 5 : 3 };
    if (call.until <= c.scale.until) shape(c.root, 'circle', end);
    const title = `${call.text}: ${call.outcome} after ${duration(call.until - call.from)}`;
    c.targets.set(bar(c, call, y, 12, 'target wide', title), { call });
    if (call.body && few) drawMessage(c, call, y);
  }
}

/**
 * Draws a message's text, and marks when other clients received it.
 * @param {Canvas} c
 * @param {Call} call
 * @param {number} y
 */
function drawMessage(c, call, y) {
  label(c, c.scale.x(call.from), y - 10, `“${shorten(call.body ?? '', 24)}”`);
  for (const hop of call.hops.filter((h) => h.kind === 'delivery' && h.on !== call.on && h.at <= c.scale.until)) {
    const ring = { class: 'delivered', cx: c.scale.x(hop.at), cy: laneOf(c, hop.on), r: 4 };
    if (hop.at >= c.scale.from) c.targets.set(shape(c.root, 'circle', ring, hop.text), { call });
  }
}

/**
 * Dims the part of the diagram after time t during playback.
 * @param {Canvas} c
 * @param {number} t
 */
export function drawVeil(c, t) {
  const x = c.scale.x(t);
  shape(c.root, 'rect', {
    class: 'veil',
    x,
    y: LANES_TOP - 4,
    width: c.right + 8 - x,
    height: c.height - LANES_TOP - 16,
  });
}

/** Marks a moment with a line through all lanes. @param {Canvas} c @param {number} t @param {string} className */
export function drawMoment(c, t, className, text = seconds(t)) {
  if (t < c.scale.from || t > c.scale.until) return;
  const [x, width] = [c.scale.x(t), text.length * LETTER_WIDTH + 14];
  const middle = clamp(x, width / 2, c.right + 8 - width / 2);
  const group = shape(c.root, 'g', { class: `moment ${className}` });
  shape(group, 'line', { x1: x, x2: x, y1: 28, y2: c.height - 20 });
  shape(group, 'rect', { x: middle - width / 2, y: c.height - 20, width, height: 20, rx: 10 });
  shape(group, 'text', { x: middle, y: c.height - 6 }, text);
}
