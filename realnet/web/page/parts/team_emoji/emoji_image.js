// Resizes and uploads the image of a custom emoji.

import { awaitFailover } from '../../net/outage.js';
import { uploading } from '../../chat/on_demand.js';

const MAX_EMOJI_BYTES = 256 << 10;
const MAX_EMOJI_SIDE = 1024;
const SHRUNK_SIDE = 128;

/**
 * shrinkEmoji returns an image unchanged if the servers accept its size. Otherwise, it returns a small PNG that keeps
 * the proportions and transparency.
 * @param {Blob} blob
 */
export async function shrinkEmoji(blob) {
  const { withImage } = await uploading();
  return withImage(blob, async (image) => {
    const { naturalWidth: width, naturalHeight: height } = image;
    if (blob.size <= MAX_EMOJI_BYTES && Math.max(width, height) <= MAX_EMOJI_SIDE) return blob;
    const scale = Math.min(1, SHRUNK_SIDE / Math.max(width, height));
    const canvas = document.createElement('canvas');
    canvas.width = Math.max(1, Math.round(width * scale));
    canvas.height = Math.max(1, Math.round(height * scale));
    const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
    pen.imageSmoothingQuality = 'high';
    pen.drawImage(image, 0, 0, canvas.width, canvas.height);
    return /** @type {Blob | null} */ (await new Promise((resolve) => canvas.toBlob(resolve))) ?? blob;
    // If a small file can't be decoded, upload it anyway and let the server explain the problem.
  }).catch((error) => (blob.size > MAX_EMOJI_BYTES ? Promise.reject(error) : blob));
}

/**
 * uploadEmoji creates a custom emoji from an image.
 * @param {string} name
 * @param {Blob} picture
 * @param {AbortSignal} [signal]
 */
export async function uploadEmoji(name, picture, signal) {
  await awaitFailover();
  await (await uploading()).uploadFor('addEmoji', picture, name, { signal, forEmoji: true });
}
