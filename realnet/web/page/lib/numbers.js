// Formats counts and sizes for display.

/** @param {number} n @param {string} one */
export const count = (n, one, many = `${one}s`) => `${n.toLocaleString()} ${n === 1 ? one : many}`;

/**
 * size formats a byte count in binary units (KiB, MiB), which are the units that settings use.
 * @param {number} bytes
 */
export function size(bytes) {
  const power = Math.min(Math.floor(Math.log2(bytes || 1) / 10), 4);
  return power ? `${Number((bytes / 1024 ** power).toFixed(1))} ${' KMGT'[power]}iB` : count(bytes, 'byte');
}
