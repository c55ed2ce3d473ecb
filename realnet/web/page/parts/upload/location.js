// Strips location metadata from photos and videos.
//
// The metadata is overwritten in place. Nothing is re-encoded or moved, which preserves pixels, orientation and
// colours, and also the offsets by which HEIC, gain maps and motion photos locate their parts. Those parts have their
// own metadata, so the whole of a photo is scanned for Exif, XMP, IPTC and MP4 signatures.

const MAX_BYTES = 128 << 20; // the most that is read into memory at once
const MAX_XMP = 1 << 20;
const MAX_BOXES = 1000;
const SPACE = 0x20;

const decoder = new TextDecoder('latin1'); // decodes each byte to one character

/** @param {Uint8Array} bytes @param {number} at @param {number} length */
const textAt = (bytes, at, length) => decoder.decode(bytes.subarray(at, at + length));

/** @param {Uint8Array} bytes */
const viewOf = (bytes) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** @param {Blob} blob @param {number} from @param {number} to */
const read = async (blob, from, to) =>
  new Uint8Array(await blob.slice(from, Math.min(to, from + MAX_BYTES)).arrayBuffer());

/**
 * positions returns the offsets at which text occurs in bytes.
 * @param {Uint8Array} bytes
 * @param {string} text
 */
function positions(bytes, text) {
  const codes = [...text].map((c) => c.charCodeAt(0));
  const found = [];
  for (let at = bytes.indexOf(codes[0]); at >= 0 && found.length < MAX_BOXES; at = bytes.indexOf(codes[0], at + 1)) {
    if (bytes[at + 1] === codes[1] && codes.every((code, i) => bytes[at + i] === code)) found.push(at);
  }
  return found;
}

// ---- Exif (CIPA DC-008) is a TIFF structure whose first directory points to a GPS directory.

const GPS_POINTER = 0x8825;
const LAST_GPS_TAG = 31;
const TYPE_BYTES = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8];

/**
 * eraseGPS empties the GPS directory. Like all the erase functions, it reports whether it changed anything.
 * @param {Uint8Array} bytes
 * @param {number} at
 */
function eraseGPS(bytes, at) {
  // In a JPEG, stay within the APP1 segment, so that a bad offset can't overwrite data beyond it.
  const isSegment = bytes[at - 10] === 0xff && bytes[at - 9] === 0xe1;
  const tiff = bytes.subarray(at, isSegment ? at - 8 + viewOf(bytes).getUint16(at - 8) : undefined);
  if (tiff.length < 8) return false;
  const view = viewOf(tiff);
  const isLittle = tiff[0] === 0x49;

  /** @param {number} start */
  function directory(start) {
    const n =
      start < 8 || start + 2 > tiff.length
        ? 0
        : Math.min(view.getUint16(start, isLittle), Math.floor((tiff.length - start - 2) / 12));
    return Array.from({ length: n }, (_, i) => start + 2 + 12 * i).map((entry) => ({
      tag: view.getUint16(entry, isLittle),
      type: view.getUint16(entry + 2, isLittle),
      count: view.getUint32(entry + 4, isLittle),
      value: view.getUint32(entry + 8, isLittle),
    }));
  }

  const start =
    directory(view.getUint32(4, isLittle)).find(
      ({ tag, type, count }) => tag === GPS_POINTER && [4, 13].includes(type) && count === 1,
    )?.value ?? 0;
  const entries = directory(start);
  // GPS tag 0 is only the format version, so a directory without other tags contains no location.
  if (!entries.some(({ tag }) => tag > 0 && tag <= LAST_GPS_TAG)) return false;
  for (const { type, count, value } of entries) {
    const size = TYPE_BYTES[type] * count;
    if (size > 4 && size <= 4096 && value >= 8) tiff.fill(0, value, value + size);
  }
  tiff.fill(0, start, start + 2 + 12 * entries.length);
  return true;
}

// ---- XMP is XML, so a property can be overwritten with spaces. A JPEG may split it into segments, whose headers
// contain the bytes 0 and 255.

const PLACE = String.raw`[\w-]{1,32}:(?:GPS\w*|Gps\w*|Latitude|Longt?itude|\w{0,16}Altitude|City|State|Country\w*|Location\w*|Sublocation)`;
const PROPERTY = new RegExp(
  String.raw`<(${PLACE})(?:\s[^>\0\xff]*)?(?<!/)>[^\0\xff]*?</\1>|\s${PLACE}\s*=\s*(?:"[^"\0\xff]*"|'[^'\0\xff]*')`,
  'g',
);

/** @param {Uint8Array} bytes @param {number} at */
function eraseXMP(bytes, at) {
  const text = textAt(bytes, at, MAX_XMP);
  const found = [...text.slice(0, text.indexOf('</rdf:RDF>')).matchAll(PROPERTY)];
  for (const { 0: property, index } of found) bytes.fill(SPACE, at + index, at + index + property.length);
  return found.length > 0;
}

// ---- IPTC is a list of numbered text fields, stored in a Photoshop resource or a TIFF file.

const IPTC_PLACES = [26, 27, 90, 92, 95, 100, 101];

/**
 * eraseResource erases the IPTC data in a Photoshop resource. It skips the header, whose name is padded to an even
 * length.
 * @param {Uint8Array} bytes
 * @param {number} at
 */
const eraseResource = (bytes, at) => eraseIPTC(bytes, at + 6 + ((bytes[at + 6] + 2) & ~1) + 4);

/** @param {Uint8Array} bytes @param {number} at */
function eraseIPTC(bytes, at) {
  let erased = false;
  for (let set = at, length; bytes[set] === 0x1c && bytes[set + 3] < 0x80; set += 5 + length) {
    length = (bytes[set + 3] << 8) | bytes[set + 4];
    if (bytes[set + 1] !== 2 || !IPTC_PLACES.includes(bytes[set + 2])) continue;
    bytes.fill(SPACE, set + 5, set + 5 + length);
    erased = true;
  }
  return erased;
}

// ---- MP4 and QuickTime files are trees of boxes (ISO/IEC 14496-12). Android stores the location in a ©xyz box, and
// Apple in a keyed metadata item.

/** @typedef {{name: string, whole: Uint8Array, content: Uint8Array}} MovieBox */

/**
 * boxesIn parses a sequence of boxes, stopping at the first malformed one.
 * @param {Uint8Array} bytes
 */
function boxesIn(bytes) {
  /** @type {MovieBox[]} */
  const boxes = [];
  for (let at = 0, size; at + 8 <= bytes.length && boxes.length < MAX_BOXES; at += size) {
    size = viewOf(bytes).getUint32(at);
    if (size < 8 || at + size > bytes.length) break;
    boxes.push({
      name: textAt(bytes, at + 4, 4),
      whole: bytes.subarray(at, at + size),
      content: bytes.subarray(at + 8, at + size),
    });
  }
  return boxes;
}

/**
 * eraseItems blanks the location items of a meta box and renames their keys.
 * @param {Uint8Array} meta
 */
function eraseItems(meta) {
  // MP4 has a version field first, QuickTime doesn't.
  const boxes = boxesIn(meta.subarray(meta.subarray(0, 4).some(Boolean) ? 0 : 4));
  const inside = (/** @type {string} */ name, skip = 0) =>
    boxesIn(boxes.find((box) => box.name === name)?.content.subarray(skip) ?? new Uint8Array());
  const keys = inside('keys', 8);
  let erased = false;
  for (const { name, whole, content } of inside('ilst')) {
    const key = keys[viewOf(whole).getUint32(4) - 1]?.content;
    const [at] = key ? positions(key, 'location') : [];
    if (at === undefined && name !== '©xyz') continue;
    key?.set(new TextEncoder().encode('withheld'), at);
    for (const data of boxesIn(content)) if (data.name === 'data') data.content.fill(SPACE, 8);
    erased = true;
  }
  return erased;
}

/** @param {MovieBox} box @returns {boolean} */
function eraseInBox({ name, whole, content }, depth = 0) {
  if (name === 'meta') return eraseItems(content);
  if (['moov', 'trak', 'udta'].includes(name) && depth < 4)
    return boxesIn(content).filter((box) => eraseInBox(box, depth + 1)).length > 0;
  if (name !== '©xyz' && name !== 'loci') return false;
  whole.fill(0, 8).set(new TextEncoder().encode('free'), 4);
  return true;
}

/** @param {Uint8Array} bytes @param {number} at */
function eraseInMovie(bytes, at) {
  const [movie] = at < 4 ? [] : boxesIn(bytes.subarray(at - 4));
  return Boolean(movie) && eraseInBox(movie);
}

// ---- Whole files.

/** @type {[beginning: string, eraser: (bytes: Uint8Array, at: number) => boolean][]} */
const METADATA = [
  ['II*\0', eraseGPS],
  ['MM\0*', eraseGPS],
  ['<rdf:RDF', eraseXMP],
  ['8BIM\x04\x04', eraseResource],
  ['\x1c\x02\0\0\x02', eraseIPTC],
  ['moov', eraseInMovie],
];

/** @param {Uint8Array} bytes */
const erase = (bytes) =>
  METADATA.flatMap(([beginning, eraser]) => positions(bytes, beginning).filter((at) => eraser(bytes, at))).length > 0;

/** @param {Uint8Array} bytes */
function crc32(bytes) {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc >>> 0;
}

/**
 * eraseInPNG erases the location in a PNG's metadata chunks. It also blanks ImageMagick's copies of the metadata: a
 * text chunk per tag, and whole compressed profiles.
 * @param {Uint8Array} bytes
 */
function eraseInPNG(bytes) {
  const view = viewOf(bytes);
  /**
   * The chunks, each with its type but without its length and CRC.
   * @type {Uint8Array[]}
   */
  const chunks = [];
  let at = 8;
  while (at + 12 <= bytes.length) {
    const end = at + 8 + view.getUint32(at);
    if (end + 4 > bytes.length) break;
    chunks.push(bytes.subarray(at + 4, end));
    at = end + 4;
  }
  const beginning = (/** @type {RegExp} */ pattern) => chunks.filter((chunk) => pattern.test(textAt(chunk, 0, 32)));
  const changed = beginning(/^(eXIf|iTXt|tEXt)/).filter(erase);
  if (changed.length + beginning(/^(tEXt|zTXt|iTXt)exif:GPS/).length === 0) return false;
  const copies = beginning(/^(tEXt|zTXt|iTXt)(exif:GPS|Raw profile type (exif|APP1|iptc|8bim|xmp))/);
  // Blank these copies of the metadata and change them to a private PNG chunk type, which decoders skip.
  for (const chunk of copies) chunk.fill(0).set(new TextEncoder().encode('skIp'));
  for (const chunk of [...changed, ...copies]) view.setUint32(chunk.byteOffset + chunk.length, crc32(chunk));
  return true;
}

/**
 * metadataOfMovie returns the byte ranges of the boxes that can contain metadata, which may follow gigabytes of video.
 * @param {Blob} blob
 */
async function metadataOfMovie(blob) {
  const parts = [];
  for (let at = 0, n = 0; at + 16 <= blob.size && n < MAX_BOXES; n++) {
    const head = await read(blob, at, at + 16);
    const short = viewOf(head).getUint32(0);
    const size = short === 1 ? Number(viewOf(head).getBigUint64(8)) : short || blob.size - at;
    if (size < 8) break;
    if (['moov', 'uuid'].includes(textAt(head, 4, 4))) parts.push([at, at + size]);
    at += size;
  }
  return parts;
}

/**
 * withoutLocation returns a file without its location metadata, or the same Blob if it has none. It detects the format
 * from the content and not from the name.
 * @param {Blob} blob
 * @returns {Promise<Blob>}
 */
export async function withoutLocation(blob) {
  const head = textAt(await read(blob, 0, 12), 0, 12);
  const isPNG = head.startsWith('PNG\r\n', 1);
  const isPicture =
    isPNG || /^(\xff\xd8\xff|RIFF.{4}WEBP|II\*\0|MM\0\*|.{4}ftyp(he[iv].|mif.|msf1|avi[fs]))/s.test(head);
  const isMovie = /^.{4}(ftyp|moov|mdat|wide)/s.test(head);
  for (const [from, to] of isPicture ? [[0, blob.size]] : isMovie ? await metadataOfMovie(blob) : []) {
    const bytes = await read(blob, from, to);
    if (isPNG ? eraseInPNG(bytes) : erase(bytes))
      blob = new Blob([blob.slice(0, from), bytes, blob.slice(from + bytes.length)], { type: blob.type });
  }
  return blob;
}
