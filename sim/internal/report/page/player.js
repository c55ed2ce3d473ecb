// Playback. The cursor moves from one interesting time to the next, slowly enough for the user to follow. Each such
// move is called a leg.
import { byId, field } from './elements.js';
import { covers } from './run.js';

/** Durations in real milliseconds, at the speed 1×. */
const PACE = { timeline: 15000, logChange: 90, calmLogChange: 300, event: 400, step: 900, letter: 30, firstLeg: 900 };
/** The timeline slows down for each log change, unless the visible range has more changes than this. */
const MOST_LOG_CHANGES = 250;
const LEGS_OF_TIMELINE = 30;

const wantsLessMotion = matchMedia('(prefers-reduced-motion: reduce)');

export class Player {
  /**
   * The current move to the next interesting time. Undefined while the player is paused.
   * @type {Leg | undefined}
   */
  leg;
  /** The milliseconds that have elapsed in the current leg. */
  elapsed = 0;
  frame = 0;

  /** @param {import('./viewer.js').Viewer} viewer */
  constructor(viewer) {
    this.viewer = viewer;
    byId('play').onclick = () => (this.leg ? this.pause() : this.play());
  }

  play() {
    if (!this.nextLeg()) this.viewer.rewind();
    const leg = this.nextLeg();
    if (!leg) return;
    this.setLeg({ ...leg, ms: Math.min(leg.ms, PACE.firstLeg) });
    this.elapsed = 0;
    this.awaitFrame(performance.now());
  }

  pause() {
    if (!this.leg) return;
    cancelAnimationFrame(this.frame);
    this.setLeg(undefined);
  }

  /** @param {Leg | undefined} leg */
  setLeg(leg) {
    this.leg = leg;
    document.body.classList.toggle('playing', !!leg);
    byId('play').textContent = leg ? 'Pause' : 'Play';
    byId('detail').ariaLive = leg && this.viewer.mode !== 'call' ? 'off' : 'polite'; // too fast for a screen reader
  }

  /** @param {number} since */
  awaitFrame(since) {
    this.frame = requestAnimationFrame(() => {
      const now = performance.now();
      // Capped, because a hidden tab gets no frames.
      this.advance(Math.min(now - since, 250) * Number(field('speed').value));
      if (this.leg) this.awaitFrame(now);
    });
  }

  /** @param {number} ms */
  advance(ms) {
    const { viewer } = this;
    this.elapsed += ms;
    while (this.leg && this.elapsed >= this.leg.ms) {
      this.elapsed -= this.leg.ms;
      if (this.leg.call) viewer.beginCall(this.leg.call);
      else viewer.moveCursor(this.leg.until);
      this.setLeg(this.nextLeg());
    }
    if (!this.leg || this.leg.call || viewer.mode === 'packets' || wantsLessMotion.matches) return;
    const { from, until } = this.leg;
    const part = this.elapsed / this.leg.ms;
    // The call view has a non-linear time axis, so interpolate in pixels to keep the cursor smooth.
    const scale = viewer.mode === 'call' && viewer.canvas?.scale;
    const t = scale
      ? scale.time(scale.x(from) + part * (scale.x(until) - scale.x(from)))
      : from + part * (until - from);
    viewer.moveCursor(Math.max(from, Math.min(until - 1, Math.round(t))));
  }

  /** @returns {Leg | undefined} undefined at the end of the run */
  nextLeg() {
    const { viewer } = this;
    const from = viewer.at;
    if (viewer.mode === 'timeline')
      return from < viewer.run.end ? timelineLeg(viewer.run, viewer.range, from) : undefined;
    const until = viewer.stops().find((t) => t > from);
    if (viewer.mode === 'packets') return until === undefined ? undefined : { from, until, ms: PACE.event };
    const ms = PACE.step + PACE.letter * (viewer.hops().findLast((hop) => hop.at <= from)?.text.length ?? 0);
    if (until !== undefined) return { from, until, ms };
    const call = viewer.nextCall();
    return call && { from, until: from, ms, call };
  }
}

/**
 * @param {Run} run
 * @param {Interval} range the visible part of the timeline
 * @param {number} from
 * @returns {Leg}
 */
function timelineLeg(run, range, from) {
  const length = range.until - range.from;
  const changes = run.logTimes.filter((t) => covers(range, t));
  const change = changes.length > MOST_LOG_CHANGES ? undefined : changes.find((t) => t > from);
  const until = Math.min(change ?? Infinity, Math.ceil(from + length / LEGS_OF_TIMELINE), run.end);
  const least = wantsLessMotion.matches ? PACE.calmLogChange : PACE.logChange;
  return { from, until, ms: Math.max(least, (PACE.timeline * (until - from)) / length) };
}
