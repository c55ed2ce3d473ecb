// The bar that shows a download or a build.
import { byId } from './elements.js';

/** @param {string} text @param {number} [share] from 0 to 1, if the end is known */
export function showLoading(text, share) {
  byId('loading').hidden = false;
  byId('loading-text').textContent = text;
  if (share === undefined) byId('loading-bar').removeAttribute('value');
  else byId('loading-bar').setAttribute('value', String(share));
}

export function hideLoading() {
  byId('loading').hidden = true;
}

/**
 * Reads a stream to its end.
 * @param {ReadableStream<Uint8Array<ArrayBuffer>>} stream
 * @param {(bytes: number, chunks: Uint8Array[]) => void} watch is told what has come so far, and may throw to stop
 */
export async function readWatched(stream, watch) {
  const reader = stream.getReader();
  const chunks = [];
  let bytes = 0;
  for (;;) {
    const { value } = await reader.read();
    if (!value) return new Blob(chunks);
    chunks.push(value);
    bytes += value.length;
    watch(bytes, chunks);
  }
}
