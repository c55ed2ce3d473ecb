// Image processing in the browser: thumbnails and profile photos.

// The maximum number of pixels in an image. The servers have the same limit.
const MAX_PIXELS = 52e6;

/** @param {{type: string}} file */
export const mayBePicture = ({ type }) => /^image\/(png|jpeg|gif|webp|avif|heic|heif|bmp)$/.test(type);

/**
 * withImage decodes an image and passes it to use. It checks the dimensions first, which a browser knows before
 * decoding.
 * @template T
 * @param {Blob} blob
 * @param {(image: HTMLImageElement) => T} use
 */
export async function withImage(blob, use) {
  const image = new Image();
  try {
    await new Promise((resolve, reject) =>
      Object.assign(image, {
        onload: resolve,
        onerror: () => reject(new Error('This browser cannot read that image. Choose a JPEG or PNG file.')),
        src: URL.createObjectURL(blob),
      }),
    );
    const { naturalWidth: width, naturalHeight: height } = image;
    if (width * height > MAX_PIXELS)
      throw new Error(`An image can have up to ${MAX_PIXELS / 1e6} million pixels. Choose a smaller one.`);
    // Decode asynchronously, because drawing would otherwise decode on the main thread.
    await image.decode().catch(() => {});
    return await use(image);
  } finally {
    URL.revokeObjectURL(image.src);
  }
}

/**
 * drawSquare returns a canvas with the central square of an image, in its correct orientation.
 * @param {Blob} blob
 * @param {number} side the maximum side length in pixels
 */
export const drawSquare = (blob, side) =>
  withImage(blob, (image) => {
    const { naturalWidth: width, naturalHeight: height } = image;
    const part = Math.min(width, height);
    const canvas = document.createElement('canvas');
    canvas.width = canvas.height = Math.min(side, part);
    const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
    Object.assign(pen, { imageSmoothingQuality: 'high', fillStyle: '#fff' });
    pen.fillRect(0, 0, side, side);
    const scale = canvas.width / part;
    pen.drawImage(image, ((part - width) / 2) * scale, ((part - height) / 2) * scale, width * scale, height * scale);
    return canvas;
  });

/**
 * drawThumbnail returns a thumbnail, or null if the image can't be decoded.
 * @param {Blob} blob
 */
export const drawThumbnail = (blob) => drawSquare(blob, 192).catch(() => null);
