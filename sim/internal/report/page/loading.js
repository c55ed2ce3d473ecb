// The progress bar for a download or a build.
import { byId } from './elements.js';

/**
 * @param {string} text
 * @param {number} [share] the progress from 0 to 1, if the total is known
 */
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
 * Reads a whole stream into a Blob, and reports the progress.
 * @param {ReadableStream<Uint8Array<ArrayBuffer>>} stream
 * @param {(bytes: number, chunks: Uint8Array[]) => void} watch is called with the data received so far, and may throw
 *   to abort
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
