// Pictures that the page draws by itself: thumbnails of attached files, and the square of one's own photo.

const MAX_PIXELS = 52e6; // as at servers

/** @param {{type: string}} file */
export const mayBePicture = ({ type }) => /^image\/(png|jpeg|gif|webp|avif|heic|heif|bmp)$/.test(type);

/**
 * drawSquare draws the upright middle of a picture. A browser knows the size of an image before it decodes it.
 * @param {Blob} blob @param {number} side in pixels, at most
 */
export async function drawSquare(blob, side) {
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
    await image.decode().catch(() => {}); // otherwise drawing decodes it, and the page waits
    const part = Math.min(width, height);
    const canvas = document.createElement('canvas');
    canvas.width = canvas.height = Math.min(side, part);
    const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
    Object.assign(pen, { imageSmoothingQuality: 'high', fillStyle: '#fff' });
    pen.fillRect(0, 0, side, side);
    const scale = canvas.width / part;
    pen.drawImage(image, ((part - width) / 2) * scale, ((part - height) / 2) * scale, width * scale, height * scale);
    return canvas;
  } finally {
    URL.revokeObjectURL(image.src);
  }
}

/** drawThumbnail gives null for what it cannot draw. @param {Blob} blob */
export const drawThumbnail = (blob) => drawSquare(blob, 192).catch(() => null);
