// The state of the diagram, and its mouse, touch and keyboard controls.
import { byId, field, seconds, shape } from './elements.js';
import { drawFollowed, drawInFlight, listHops, markHop } from './follow.js';
import { numberedHops, suggestedMessage, timesOfCall } from './follow.js';
import { drawAxis, drawCalls, drawCuts, drawFaults, drawMoment, drawNames, drawStates } from './lanes.js';
import { drawVeil, layOutLanes } from './lanes.js';
import { showLogs } from './logs.js';
import { describeEvent, showMoment } from './moment.js';
import { endOfLesson, showRemark, timelineRemarks } from './narration.js';
import { drawPackets, filterSteps } from './packets.js';
import { Player } from './player.js';
import { covers, isLesson, placeAt, toldMessages } from './run.js';
import { clamp, eventScale, linearScale } from './scale.js';
import { showTexts } from './texts.js';

const MODES = ['timeline', 'call', 'packets'];
const SHORTEST_RANGE = 1e8; // nanoseconds; zooming in further switches to the packet view
const EVENT_WIDTH = 28; // pixels, before zooming
const HELP = 'Press Play, or choose a moment in the timeline.';

/**
 * Compares calls across runs, allowing for an edit to shift times by a few nanoseconds.
 * @param {Call} a
 * @param {Call} b
 */
const isSameCall = (a, b) => a.on === b.on && a.text === b.text && Math.abs(a.from - b.from) < 1e3;

export class Viewer {
  mode = 'timeline';
  /** The selected time. */
  at = 0;
  /** The visible part of the timeline. */
  range = { from: 0, until: 1 };
  /**
   * The call that the call view follows.
   * @type {Call | undefined}
   */
  call;
  /**
   * The events that pass the filter.
   * @type {Step[]}
   */
  steps = [];
  /** The index in steps on which the packet view is centred. */
  middle = 0;
  eventWidth = EVENT_WIDTH;
  /** @type {Canvas | undefined} */
  canvas;
  /**
   * The two layers that move with the cursor, one below and one above the calls.
   * @type {Element[]}
   */
  cursorLayers = [];
  /**
   * The remarks that the timeline shows as the cursor passes them.
   * @type {Remark[]}
   */
  remarks = [];
  /** The time from which the lesson's conclusion is shown. */
  lessonEnd = Infinity;
  player = new Player(this);
  /** Called after each redraw and each move of the cursor. */
  onMove = () => {};
  /**
   * Called when the user clicks a lane.
   * @type {(name: string) => void}
   */
  onLane = () => {};

  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    listenToControls(this);
    listenToPointers(this);
    this.show(run, false);
  }

  /**
   * @param {Run} run
   * @param {boolean} keepView true if the run is an edit of the previous one
   */
  show(run, keepView) {
    const [followed, wasWhole] = [this.call, this.range.until - this.range.from >= this.run.end];
    this.run = run;
    this.remarks = timelineRemarks(run);
    this.lessonEnd = endOfLesson(run);
    const same = keepView && followed && run.calls.find((call) => isSameCall(call, followed));
    this.chooseCall(same || suggestedMessage(run));
    showTexts(
      run,
      (t) => this.goTo(t, 'timeline'),
      (t) => this.goToEvent(t),
    );
    field('causes').disabled = run.passed;
    field('filter').value = run.passed ? 'work' : 'causes';
    this.steps = filterSteps(run, field('filter').value);
    if (!keepView || wasWhole) this.setRange(0, run.end);
    else this.setRange(this.range.from, this.range.until - this.range.from);
    if (keepView) this.goTo(this.at, same ? this.mode : 'timeline');
    else this.goToStart();
  }

  /** Opens a failed run at the failure, a lesson with faults at its first step, and other runs in the chaos phase. */
  goToStart() {
    const { run } = this;
    const hops = isLesson(run) && run.faults.length ? this.hops() : [];
    if (!run.passed) {
      const { t } = run.steps[run.here];
      this.goTo(t, hops.some((hop) => hop.at === t) ? 'call' : 'timeline');
    } else if (hops.length) {
      this.goTo(hops[0].at, 'call');
    } else {
      this.goTo(run.faults.length === 1 ? run.faults[0].from : Math.round(run.chaos / 3e8) * 1e8, 'timeline');
    }
  }

  hops() {
    return this.call ? numberedHops(this.run, this.call) : [];
  }

  /** @param {Call | undefined} call */
  chooseCall(call) {
    this.call = call;
    listHops(this.run, call, (t) => this.goTo(t, 'call'));
  }

  /** @param {Call} call */
  follow(call) {
    this.chooseCall(call);
    this.goTo(call.from, 'call');
  }

  /** Returns the lesson's next message after the followed one. */
  nextCall() {
    const told = toldMessages(this.run);
    return told.find((_, i) => i > 0 && told[i - 1] === this.call);
  }

  /**
   * Follows a call from its first step without pausing playback.
   * @param {Call} call
   */
  beginCall(call) {
    this.chooseCall(call);
    this.bringIntoView(this.hops().at(0)?.at ?? call.from, 'call');
  }

  /** Moves the cursor back to where playback starts. */
  rewind() {
    const told = toldMessages(this.run);
    if (this.mode === 'call' && this.call) this.beginCall(told.includes(this.call) ? told[0] : this.call);
    else this.goTo(0);
  }

  /** @param {number} from @param {number} length */
  setRange(from, length) {
    length = clamp(length, 1, this.run.end);
    from = clamp(from, 0, this.run.end - length);
    this.range = { from, until: from + length };
  }

  /** @param {Interval} range */
  showRange({ from, until }) {
    this.setRange(from, until - from);
    this.goTo(clamp(this.at, from, until - 1), 'timeline');
  }

  /**
   * Moves the cursor to a time that the user has selected, and pauses playback.
   * @param {number} t
   */
  goTo(t, mode = this.mode) {
    this.player.pause();
    this.bringIntoView(t, mode);
  }

  /**
   * Moves the cursor to any time, and switches to the timeline if that is outside the followed call.
   * @param {number} t
   */
  showTime(t) {
    const times = this.mode === 'call' && this.call ? timesOfCall(this.run, this.call) : [t];
    const isOutside = t < Math.min(...times) || t > Math.max(...times) + 1e3;
    this.goTo(t, isOutside ? 'timeline' : this.mode);
  }

  /**
   * Moves the cursor during playback. The diagram is redrawn only if the cursor leaves the visible range.
   * @param {number} t
   */
  moveCursor(t) {
    if (!this.canvas || !covers(this.canvas.scale, t)) return this.bringIntoView(t, this.mode);
    this.at = t;
    this.drawAtCursor();
    this.scrollToCursor();
  }

  /** @param {number} t @param {string} mode */
  bringIntoView(t, mode) {
    const times = mode === 'call' && this.mode !== 'call' && this.call ? timesOfCall(this.run, this.call) : [t];
    if (t < Math.min(...times) || t > Math.max(...times)) t = times[0];
    this.at = clamp(t, 0, this.run.end);
    const length = this.range.until - this.range.from;
    if (!covers(this.range, this.at)) this.setRange(this.at - length / 2, length);
    const inView = mode === this.mode && this.canvas?.run === this.run && covers(this.canvas.scale, this.at);
    if (!inView) this.middle = placeAt(this.steps, this.at);
    this.mode = mode;
    this.draw();
    this.scrollToCursor();
  }

  scrollToCursor() {
    const [stage, x] = [byId('stage'), this.canvas?.scale.x(this.at) ?? 0];
    stage.scrollLeft = clamp(stage.scrollLeft, x + 120 - stage.clientWidth, x - 80);
  }

  /** @param {number} t the time of an event, which the filter may currently hide */
  goToEvent(t) {
    this.at = t;
    if (this.steps[placeAt(this.steps, t)].t !== t) field('filter').value = 'all';
    this.applyFilter();
  }

  applyFilter() {
    this.steps = filterSteps(this.run, field('filter').value);
    this.middle = placeAt(this.steps, this.at);
    this.goTo(this.at, 'packets');
  }

  /** Returns the times that the cursor snaps to. The timeline has none, because the cursor can be anywhere there. */
  stops() {
    if (this.mode === 'call') return this.hops().map((hop) => hop.at);
    return this.mode === 'packets' ? this.steps.map((step) => step.t) : [];
  }

  /** @param {number} direction 1 or -1 */
  step(direction) {
    const gap = 10 ** Math.round(Math.log10((this.range.until - this.range.from) / 100));
    const stop = direction > 0 ? this.stops().find((t) => t > this.at) : this.stops().findLast((t) => t < this.at);
    const next = this.mode === 'call' && direction > 0 && stop === undefined && this.nextCall();
    this.player.pause();
    if (next) this.beginCall(next);
    else this.goTo(this.mode === 'timeline' ? (Math.round(this.at / gap) + direction) * gap : (stop ?? this.at));
  }

  /**
   * @param {number} factor above 1 to zoom in
   * @param {number} around the time whose position stays fixed
   */
  zoom(factor, around = clamp(this.at, this.range.from, this.range.until)) {
    const length = (this.range.until - this.range.from) / factor;
    if (this.mode === 'call') return this.goTo(this.at, factor > 1 ? 'packets' : 'timeline');
    if (this.mode === 'timeline') {
      if (factor > 1 && length < SHORTEST_RANGE) return this.goTo(around, 'packets');
      this.setRange(around - (around - this.range.from) / factor, length);
    } else if (this.eventWidth * factor < EVENT_WIDTH / 4) {
      this.eventWidth = EVENT_WIDTH;
      return this.goTo(this.at, 'timeline');
    } else {
      this.eventWidth = Math.min(4 * EVENT_WIDTH, this.eventWidth * factor);
    }
    this.draw();
  }

  /** @param {number} pixels */
  pan(pixels) {
    this.player.pause();
    const [stage, length] = [byId('stage'), this.range.until - this.range.from];
    if (this.mode === 'timeline') this.setRange(this.range.from + (length * pixels) / stage.clientWidth, length);
    else if (this.mode === 'packets') this.middle += pixels / this.eventWidth;
    else stage.scrollLeft += pixels;
    this.draw();
  }

  /**
   * Handles a click or a tap.
   * @param {EventTarget | null} shape
   * @param {number} x
   * @param {number} y
   */
  pick(shape, x, y) {
    if (!this.canvas) return;
    const { targets, scale, lanes, left } = this.canvas;
    const { call, range, at } = targets.get(shape) ?? {};
    for (const [name, middle] of lanes) if (Math.abs(middle - y) < 19) this.onLane(name);
    if (call) return this.follow(call);
    if (range) return this.showRange(range);
    const stops = this.stops().filter((t) => covers(scale, t));
    const nearest = stops.sort((a, b) => Math.abs(scale.x(a) - x) - Math.abs(scale.x(b) - x)).at(0);
    if (x >= left) this.goTo(at ?? nearest ?? Math.round(scale.time(x) / 1e6) * 1e6);
  }

  /** @param {number} width */
  stepsInView(width) {
    const half = Math.ceil(width / this.eventWidth / 2);
    this.middle = clamp(this.middle, half, this.steps.length - half);
    return this.steps.slice(Math.round(this.middle) - half, Math.round(this.middle) + half);
  }

  draw() {
    const { run, mode, call } = this;
    document.body.dataset.mode = mode;
    const [root, room] = [byId('picture'), Math.max(200, byId('stage').clientWidth)];
    const left = room > 600 ? 76 : 48;
    // The minimum width of a hop. A narrow diagram scrolls anyway, so it can use more space.
    const hopWidth = room > 600 ? 26 : 38;
    const steps = this.stepsInView(room - left);
    const events = mode === 'call' && call ? timesOfCall(run, call) : steps.map((step) => step.t);
    const right = Math.max(room, mode === 'call' ? left + hopWidth * new Set(events).size : 0) - 8;
    const scale = mode === 'timeline' ? linearScale(this.range, left, right) : eventScale(events, left, right);
    const c = {
      run,
      root,
      scale,
      left,
      right,
      ...layOutLanes(run, mode === 'packets'),
      labels: [],
      targets: new Map(),
    };
    this.canvas = c;
    root.replaceChildren();
    root.setAttribute('width', String(right + 8));
    root.setAttribute('height', String(c.height));
    drawAxis(c);
    drawStates(c, mode !== 'timeline');
    drawCuts(c, mode !== 'timeline');
    drawFaults(c);
    const below = shape(root, 'g', { class: 'at-cursor' });
    if (!run.passed) drawMoment(c, run.steps[run.here].t, 'broken', 'broken here');
    if (mode === 'packets') drawPackets(c, steps);
    else if (mode === 'call' && call) drawFollowed(c, call);
    else drawCalls(c);
    root.append(...root.querySelectorAll('.label')); // move the labels above all lines
    this.cursorLayers = [below, shape(root, 'g', { class: 'at-cursor' })];
    drawNames(c);
    this.drawAtCursor();
  }

  /** Draws everything that depends on the selected time. */
  drawAtCursor() {
    if (!this.canvas) return;
    const [below, above] = this.cursorLayers;
    const c = { ...this.canvas, root: above };
    for (const layer of this.cursorLayers) layer.replaceChildren();
    drawMoment({ ...c, root: below }, this.at, 'cursor');
    drawVeil(c, this.at);
    if (this.mode === 'call' && this.call) drawInFlight(c, this.call, this.at);
    if (!this.run.underLoad) showLogs(c, this.at);
    this.describe();
    this.onMove();
  }

  /** Updates the texts and controls to match the diagram. */
  describe() {
    const { run, mode, at } = this;
    for (const name of MODES) byId(`mode-${name}`).setAttribute('aria-pressed', String(name === mode));
    const values = { valuemax: run.end / 1e9, valuenow: at / 1e9, valuetext: seconds(at) };
    for (const [name, value] of Object.entries(values)) byId('stage').setAttribute(`aria-${name}`, String(value));
    showMoment(run, at);
    const hops = mode === 'call' ? this.hops() : [];
    markHop(hops, at, this.call?.body);
    const remark = (mode === 'call' ? hops : this.remarks).findLast((r) => r.at <= at);
    if (mode !== 'packets') showRemark(remark, HELP);
    else byId('detail').replaceChildren(...describeEvent(run, at, (t) => this.goToEvent(t)));
    const isLastStep = mode === 'call' && hops.every((hop) => hop.at <= at) && !this.nextCall();
    byId('conclusion').hidden = at < this.lessonEnd;
    if (isLastStep && document.activeElement === byId('next')) {
      // A disabled button would lose the focus.
      byId(at < this.lessonEnd ? 'play' : 'conclusion').focus({ preventScroll: true });
    }
    field('next').disabled = isLastStep;
  }
}

/** @param {Viewer} v */
function listenToControls(v) {
  for (const mode of MODES) byId(`mode-${mode}`).onclick = () => v.goTo(v.at, mode);
  byId('earlier').onclick = () => v.step(-1);
  byId('later').onclick = byId('next').onclick = () => v.step(1);
  byId('zoom-in').onclick = () => v.zoom(2);
  byId('zoom-out').onclick = () => v.zoom(1 / 2);
  byId('whole').onclick = () => v.showRange({ from: 0, until: v.run.end });
  byId('filter').onchange = () => v.applyFilter();
  byId('messages').onchange = () => v.follow(v.run.calls[Number(field('messages').value)]);
  for (const list of ['faults', 'story']) {
    byId(list).onclick = (e) => {
      // Only for clicks, because the keyboard focus must stay visible.
      if (e.detail > 0) byId('stage').scrollIntoView({ block: 'nearest' });
    };
  }
  /** @type {Record<string, string>} */
  const keys = {
    ArrowLeft: 'earlier',
    ArrowRight: 'later',
    '+': 'zoom-in',
    '=': 'zoom-in',
    '-': 'zoom-out',
    0: 'whole',
    p: 'play',
    P: 'play',
  };
  addEventListener('keydown', (e) => {
    const isTyping = e.target instanceof Element && e.target.closest('input, select, pre, dialog');
    const id = e.key === ' ' && e.target === byId('stage') ? 'play' : keys[e.key];
    if (!id || isTyping || e.ctrlKey || e.metaKey || e.altKey) return;
    e.preventDefault();
    byId(id).click();
  });
  addEventListener('resize', () => {
    v.draw();
    if (v.mode === 'call') v.scrollToCursor();
  });
}

/**
 * Handles pointer input. One pointer selects or drags, and two pointers pinch to zoom.
 * @param {Viewer} v
 */
function listenToPointers(v) {
  const stage = byId('stage');
  const origin = () => byId('picture').getBoundingClientRect();
  /** @param {number} clientX */
  const timeAt = (clientX) => v.canvas?.scale.time(clientX - origin().x);
  /**
   * The last x coordinate of each pointer.
   * @type {Map<number, number>}
   */
  const pointers = new Map();
  /**
   * The element that was pressed, until the press turns into a drag.
   * @type {EventTarget | null}
   */
  let pressed = null;
  stage.onpointerdown = (e) => {
    if (e.button !== 0 || e.target === stage) return; // the stage itself is the target only for its scroll bar
    pressed = pointers.size ? null : e.target;
    pointers.set(e.pointerId, e.clientX);
    stage.setPointerCapture(e.pointerId);
  };
  stage.onpointermove = (e) => {
    const was = pointers.get(e.pointerId);
    if (was === undefined || (pressed && Math.abs(e.clientX - was) < 6)) return;
    pressed = null;
    pointers.set(e.pointerId, e.clientX);
    const other = [...pointers].find(([id]) => id !== e.pointerId)?.[1];
    if (other === undefined) v.pan(was - e.clientX);
    else v.zoom(Math.max(20, Math.abs(e.clientX - other)) / Math.max(20, Math.abs(was - other)), timeAt(other));
  };
  stage.onpointerup = stage.onpointercancel = (e) => {
    pointers.delete(e.pointerId);
    if (pressed && e.type === 'pointerup') v.pick(pressed, e.clientX - origin().x, e.clientY - origin().y);
    pressed = null;
  };
  stage.onscroll = () => stage.style.setProperty('--scrolled', `${stage.scrollLeft}px`);
  stage.onwheel = (e) => {
    if (!e.ctrlKey && Math.abs(e.deltaX) <= Math.abs(e.deltaY)) return; // let the page scroll vertically
    e.preventDefault();
    if (e.ctrlKey) v.zoom(2 ** clamp(-e.deltaY / 100, -1, 1), timeAt(e.clientX));
    else v.pan(e.deltaX);
  };
}
