// The two scales for the time axis: linear, and spaced by events.

/** @param {number} value @param {number} low @param {number} high */
export const clamp = (value, low, high) => Math.max(low, Math.min(high, value));

/**
 * Maps a value from one ascending list to another by linear interpolation.
 * @param {number[]} from
 * @param {number[]} to
 * @param {number} value
 */
function interpolate(from, to, value) {
  const i = clamp(
    from.findLastIndex((v) => v <= value),
    0,
    from.length - 2,
  );
  return to[i] + (to[i + 1] - to[i]) * clamp((value - from[i]) / (from[i + 1] - from[i]), 0, 1);
}

/** @param {number[]} times @param {number[]} xs @param {number[]} ticks @returns {Scale} */
function scaleThrough(times, xs, ticks) {
  const [from, until] = [times[0], times[times.length - 1]];
  return { from, until, ticks, x: (t) => interpolate(times, xs, t), time: (x) => interpolate(xs, times, x) };
}

/** @param {Interval} range @param {number} left @param {number} right */
export function linearScale({ from, until }, left, right) {
  const least = ((until - from) * 64) / (right - left);
  const power = 10 ** Math.floor(Math.log10(least));
  const gap = power * ([1, 2, 5].find((n) => n * power >= least) ?? 10);
  const ticks = [];
  for (let t = Math.ceil(from / gap) * gap; t <= until; t += gap) ticks.push(t);
  return scaleThrough([from, until], [left, right], ticks);
}

/**
 * Returns a scale that gives each event its own space. Gaps grow with the logarithm of their duration, so that a packet
 * is visible next to a timeout.
 * @param {number[]} events
 * @param {number} left
 * @param {number} right
 */
export function eventScale(events, left, right) {
  const ticks = [...new Set(events)].sort((a, b) => a - b);
  const times = [ticks[0] - 0.5, ...ticks, ticks[ticks.length - 1] + 0.5];
  let sum = 0;
  const places = times.map((t, i) => (sum += i && 1 + Math.log10(1 + (t - times[i - 1]) / 1e6)));
  const xs = places.map((place) => left + ((right - left) * place) / sum);
  return scaleThrough(times, xs, ticks);
}
