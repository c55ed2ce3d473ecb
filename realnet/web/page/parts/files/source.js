// Where the bytes of a file come from: the server that the page uses, and the next one if that fails.
//
// An image or a player does not say why it has failed.
// So the page asks for the same address itself, and reads the answer.

/** @import { Child } from '../../lib/dom.js' */
import { confirm, el, isolated, toast } from '../../lib/dom.js';
import { on, sleep, state } from '../../lib/state.js';
import { awaitFailover } from '../../net/outage.js';
import { explain } from '../../net/refusals.js';
import { chosenServer, findServer } from '../../net/servers.js';

/** @typedef {HTMLImageElement | HTMLMediaElement} Target */
/** @typedef {{parts: BlobPart[], size: number, wanted: number}} Bytes the beginning of a file, as far as it has come */

export const DOWNLOAD = 'M10 3v10M6 9.5l4 4 4-4M4 17h12';

const ATTEMPTS = 3; // in a row that bring no bytes
// The page holds a download up to this size in memory, so that it can go on at another server.
const MAX_HELD = 128 << 20;
const PROGRESS_MS = 3000;
// a server may have to fetch the file first. The watch on the socket notices a frozen one much sooner
const ANSWER_MS = 60000;

/**
 * @type {WeakMap<Element, {path: string, repeated: boolean}>} repeated: it has failed once at a server
 *   that has the file
 */
const sources = new WeakMap();
/** @type {Set<AbortController>} the open requests of ask */
const asking = new Set();
/** @type {Set<string>} the addresses that images and players have had, which the browser may have in its cache */
const fetched = new Set();
/** @type {Promise<unknown> | null} one search serves all the pictures that have failed */
let leaving = null;

/** @type {Record<string, string | undefined>} */
const TEXTS = {
  E_FILE_LOST: 'This file is lost because no server has a copy. An operator may be able to restore it from a backup.',
  E_NO_SUCH_FILE: 'This file is no longer available. Its message was deleted or erased, or you no longer have access.',
  E_BUCKET: 'The servers cannot reach the bucket that stores this file. Try again later.',
  E_OFFLINE: 'The file cannot be loaded because no server is responding. Try again later.',
};

// Unavailable says why no server has sent a file.
export class Unavailable extends Error {
  /** @param {{code: string, why?: string}} refusal */
  constructor(refusal) {
    super(
      refusal.code === 'E_BUCKET' && refusal.why
        ? `${TEXTS.E_BUCKET} (${refusal.why})`
        : (TEXTS[refusal.code] ?? explain(refusal.code, refusal)),
    );
    this.code = refusal.code;
  }
}

/** @param {string} path behind /api/files/ */
const urlOf = (path) => `${chosenServer().address}/api/files/${path}`;

/** isFinal says that no other server would send the file either. @param {string} code */
export const isFinal = (code) => code === 'E_FILE_LOST' || code === 'E_NO_SUCH_FILE';

/**
 * ask gives a server's refusal, or null if it has the bytes. With 415 it has them, but can make no preview.
 * @param {string} url
 * @param {Bytes} [bytes] gets those that it lacks. They leave no copy in the browser's cache
 */
async function ask(url, bytes) {
  const stop = new AbortController();
  const watch = () => setTimeout(() => stop.abort(), ANSWER_MS);
  let late = watch();
  asking.add(stop);
  try {
    const headers = bytes && { Range: `bytes=${bytes.size}-${bytes.wanted - 1}` };
    const answer = await fetch(url, { credentials: 'include', cache: 'no-store', headers, signal: stop.signal });
    if (!answer.ok && answer.status !== 415) {
      const { code, why } = await answer.json();
      return { code: code || 'E_OFFLINE', why, status: answer.status };
    }
    if (!bytes) return null;
    if (answer.status !== 206) Object.assign(bytes, { parts: [], size: 0 }); // a proxy may ignore the range
    const reader = answer.body?.getReader();
    while (bytes.size < bytes.wanted) {
      const part = (await reader?.read())?.value;
      if (!part) return { code: 'E_OFFLINE', status: 0 };
      bytes.parts.push(part);
      bytes.size += part.length;
      clearTimeout(late);
      late = watch();
    }
    return null;
  } catch {
    return { code: 'E_OFFLINE', status: 0 };
  } finally {
    clearTimeout(late);
    asking.delete(stop);
    stop.abort();
  }
}

/**
 * reach gives the address at which a server sends a file now, or throws Unavailable.
 * @param {string} path @param {Bytes} [bytes] to fetch on the way
 */
async function reach(path, bytes) {
  let most = 0;
  for (let attempt = 1; ; attempt++) {
    const url = urlOf(path);
    const { connection } = state;
    const refusal = await ask(url, bytes);
    if (!refusal) return url;
    if (bytes && bytes.size > most) {
      most = bytes.size;
      attempt = 1;
    }
    if (isFinal(refusal.code) || refusal.code === 'E_BUCKET' || attempt === ATTEMPTS) throw new Unavailable(refusal);
    await awaitFailover().catch(() => {}); // a server may have the file all the same
    if (urlOf(path) === url && state.connection === connection && refusal.status !== 429)
      await (leaving ??= findServer(true).finally(() => {
        leaving = null;
      }));
    if (urlOf(path) === url) await sleep(1000 * attempt); // a proxy may choose another server by then
  }
}

/** @param {Received.File} f @param {number} most bytes */
export async function readBeginning(f, most) {
  const bytes = { parts: [], size: 0, wanted: Math.min(f.size, most) };
  await reach(f.key, bytes);
  return new Uint8Array(await new Blob(bytes.parts).slice(0, most).arrayBuffer());
}

/** point gives a node its address. A player goes on where it was. @param {Target} node @param {string} url */
function point(node, url, playing = node instanceof HTMLMediaElement && !node.paused) {
  const place = node instanceof HTMLMediaElement && { currentTime: node.currentTime, playbackRate: node.playbackRate };
  node.src = url;
  fetched.add(url);
  if (place && place.currentTime) Object.assign(node, place);
  if (playing && node instanceof HTMLMediaElement) node.play().catch(() => {}); // the user can start it again
}

/**
 * loadInto lets an image or a player show a file.
 * @template {Target} T
 * @param {T} node
 * @param {string} path
 * @param {(code: string) => unknown} failed is called if no server helps.
 *   Without a code the bytes are there, but cannot be shown
 */
export function loadInto(node, path, failed) {
  const source = { path, repeated: false };
  sources.set(node, source);
  node.crossOrigin = 'use-credentials'; // other servers of the cluster answer only requests with CORS
  node.onerror = async () => {
    const [before, playing] = [node.src, node instanceof HTMLMediaElement && !node.paused];
    const found = await reach(path).catch((/** @type {Unavailable} */ error) => error);
    if (node.src !== before) return; // it has followed the page to another server meanwhile
    if (found instanceof Unavailable) return void failed(found.code);
    if (found === before && source.repeated) return void failed('');
    source.repeated = found === before;
    point(node, found, playing);
  };
  node.src = urlOf(path);
  fetched.add(urlOf(path));
  return node;
}

// In an installed page, iOS covers the app with a download's preview, which has no way back.
// Its share sheet can save files too.
const mustShare = () => Reflect.get(navigator, 'standalone') && 'share' in navigator;

/** @param {string} path @param {Received.File} f */
async function download(path, { name, type, size }) {
  if (size > MAX_HELD && !mustShare()) return el('a', { href: await reach(path), download: name }).click();
  const bytes = { parts: [], size: 0, wanted: size };
  const tell = () =>
    toast(`Downloading ${isolated(name)}: ${Math.floor((100 * bytes.size) / size)}%. Keep this tab open.`);
  const telling = setInterval(tell, PROGRESS_MS);
  await reach(path, bytes).finally(() => clearInterval(telling));
  // for another type, a browser may change the name
  await saveFile(new File(bytes.parts, name, { type: mustShare() ? type : 'application/octet-stream' }));
}

/** saveFile gives the user a file that the page has in memory. @param {File} file */
export async function saveFile(file) {
  if (mustShare()) {
    const share = () =>
      navigator.share({ files: [file] }).catch((/** @type {Error} */ error) => {
        if (error.name !== 'AbortError')
          throw new Error('This device cannot save the file from here. Open Parley in Safari and download it there.');
      });
    // a tap counts only for a moment
    return share().catch(() => confirm('Your file is ready', el('bdi', file.name), 'Save or share', share, '.primary'));
  }
  const href = URL.createObjectURL(file);
  el('a', { href, download: file.name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

/**
 * downloadLink does not let the browser follow it.
 * That would save a refusal, or show it in place of the page, and could not go on at another server.
 * @param {Received.File} f
 * @param {Child[]} content
 */
export function downloadLink(f, ...content) {
  const path = `${f.key}?download`;
  const link = el('a', { href: urlOf(path), download: f.name }, content);
  // for the browser's own menu
  link.onpointerenter = link.onfocus = () => {
    link.href = urlOf(path);
  };
  link.onclick = async (event) => {
    event.preventDefault();
    if (link.ariaBusy) return;
    link.ariaBusy = 'true';
    link.classList.add('uploading'); // for chat/update.js
    await download(path, f).finally(() => {
      link.ariaBusy = null;
      link.classList.remove('uploading');
    });
  };
  return link;
}

/**
 * evict is for a file that is erased.
 * A page cannot delete from the browser's cache, but a server's refusal replaces what is there.
 * @param {string} key
 */
export function evict(key) {
  for (const url of fetched) {
    if (!url.includes(`/api/files/${key}`)) continue;
    fetched.delete(url);
    fetch(url, { credentials: 'include', cache: 'reload' }).catch(() => fetched.add(url));
  }
}

// A frozen server causes no error. When the page has left it, all that is not loaded yet follows.
on('online', () => {
  for (const stop of asking) stop.abort();
  for (const node of /** @type {NodeListOf<Target>} */ (document.querySelectorAll('img, audio, video'))) {
    const source = sources.get(node);
    if (!source) continue;
    source.repeated = false;
    const isLoaded = node instanceof HTMLImageElement && node.complete && node.naturalWidth > 0;
    if (!isLoaded && node.src !== urlOf(source.path)) point(node, urlOf(source.path));
  }
});
