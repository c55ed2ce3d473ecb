// Sends the bytes of one file to a server, and to another one if that fails.
// It also has the words for what servers refuse.

import { sleep, state } from '../../lib/state.js';
import { explain } from '../../net/refusals.js';
import { chosenServer, findServer } from '../../net/servers.js';

/** @typedef {{code: string, label?: string, why?: string}} Refused */
/** @typedef {{signal?: AbortSignal, onprogress?(fraction: number): void, onwait?(why: string): void, forEmoji?: boolean}} Watcher */

// so long a server may be silent once the page's socket has left it. A slow line also makes the socket leave
const LEFT_MS = 2000;
const SILENT_MS = 60000; // and so long otherwise
const BYTES_PER_MS = 1000; // after the last byte the servers copy the file, and get more time for that
const MAX_BREAKS = 5; // in a row, while the socket stays connected. Then it is not a server that has failed
const MAX_WASTED = 4; // uploads of the whole file that end with "try again"

/**
 * LIMITS has the words for each limit that a refusal can name. # is its value.
 * @type {Record<string, string | undefined>}
 */
const LIMITS = {
  'max-file': 'Files can be up to #. Choose a smaller file, or ask an operator to raise the max-file setting.',
  'file-quota':
    'You have reached your storage limit of #. Remove files from your drafts, or ask an operator to raise the file-quota setting.',
  'file-quota-cluster':
    'Your team has reached its storage limit of #. Ask an operator to raise the file-quota-cluster setting.',
  'guest-daily-files':
    'Guests can upload up to # per day. Try again tomorrow, or ask an administrator to raise the guest-daily-files setting.',
  'waiting-files': 'You have # unsent files. Send or remove the files in your drafts. Any others expire after a day.',
};

/** @param {Refused} refused */
export function explainUpload({ code, label = '', why = '' }) {
  const [name, value = ''] = label.split('=');
  if (LIMITS[name]) return LIMITS[name].replace('#', value.replace(/(\d)([A-Za-z])/, '$1 $2'));
  if (code === 'E_EMPTY')
    return 'The file is empty. If it is still being written or downloaded, attach it again later.';
  if (code === 'E_NO_SPACE')
    return 'The servers do not have enough space for this file. Ask an administrator to free disk space or erase old files.';
  if (code === 'E_BUCKET')
    return `File storage is unavailable${why && ` (${why})`}. Try again later, or contact an operator.`;
  return explain(code, { why });
}

export const UNREADABLE = 'Your browser cannot read this file. It may have been moved or changed. Attach it again.';

/** idOf gives the number by which commands name a file. @param {Received.File} file */
export const idOf = ({ key }) => parseInt(key, 10);

// newKey names an upload. A server that gets the same key again answers with the same file.
export const newKey = () => `${crypto.getRandomValues(new BigUint64Array(1))[0] / 2n + 1n}`;

/**
 * post makes one request. Its status is 0 if no server has answered.
 * Only XMLHttpRequest tells of progress in all browsers.
 * @param {string} address
 * @param {string} path
 * @param {Blob | null} body
 * @param {number} tries before this one. Each doubles the patience
 * @param {Watcher} watcher
 * @returns {Promise<{status: number, isWhole: boolean, answer: (Received.File & Partial<Refused>) | null}>}
 */
function post(address, path, body, tries, { signal, onprogress }) {
  const request = new XMLHttpRequest();
  const { connection } = state;
  let [heard, isWhole] = [performance.now(), false];
  const watch = setInterval(() => {
    const hasLeft = state.online && state.connection !== connection && chosenServer().address !== address;
    const patience = (hasLeft ? LEFT_MS : SILENT_MS) + (Number(isWhole) * (body?.size ?? 0)) / BYTES_PER_MS;
    if (performance.now() - heard > patience * 2 ** Math.min(tries, 4)) request.abort();
  }, 500);
  // a whole file is stored anyway, and only its id lets the page remove it
  const cancel = () => isWhole || request.abort();
  signal?.addEventListener('abort', cancel);
  if (body) {
    request.upload.onprogress = ({ loaded }) => {
      [heard, isWhole] = [performance.now(), loaded === body.size];
      onprogress?.(loaded / body.size);
    };
  }
  return new Promise((resolve) => {
    request.onloadend = () => {
      clearInterval(watch);
      signal?.removeEventListener('abort', cancel);
      resolve({ status: request.status, isWhole, answer: request.response });
    };
    request.open('POST', address + path);
    Object.assign(request, { withCredentials: true, responseType: 'json' });
    // without a type: servers go by the bytes, and allow no such header from another server's page
    request.send(body?.slice());
  });
}

/**
 * attempt asks before it sends a byte.
 * @param {string} address
 * @param {Blob} blob
 * @param {string} name
 * @param {string} key
 * @param {number} tries
 * @param {Watcher} watcher
 */
async function attempt(address, blob, name, key, tries, watcher) {
  const checked = await post(address, `/api/files/check?size=${blob.size}&key=${key}`, null, tries, watcher);
  watcher.signal?.throwIfAborted();
  return checked.status === 204
    ? post(
        address,
        `/api/files?${new URLSearchParams({ name, key })}${watcher.forEmoji ? '&emoji' : ''}`,
        blob,
        tries,
        watcher,
      )
    : checked;
}

/**
 * transfer returns when the cluster has stored a file, however long the connection is away.
 * Its errors have a sentence for the user.
 * @param {Blob} blob
 * @param {string} name
 * @param {string} key
 * @param {Watcher} watcher
 * @returns {Promise<Received.File>}
 */
export async function transfer(blob, name, key, watcher) {
  const { signal, onwait } = watcher;
  const unable = new Set(); // the servers that have no room, or do not reach the bucket
  for (let tries = 0, breaks = 0, wasted = 0; ; tries++) {
    if (!state.online) onwait?.('Waiting for a connection');
    while (!state.online && !signal?.aborted) await sleep(100);
    signal?.throwIfAborted();
    const { connection } = state;
    const { address } = chosenServer();
    const { status, isWhole, answer } = await attempt(address, blob, name, key, tries, watcher);
    if (status === 200 && answer?.key) return answer;
    signal?.throwIfAborted();
    const code = answer?.code;
    if (code && (status === 507 || status === 424) && !unable.has(address)) {
      unable.add(address);
      onwait?.('Trying another server…');
      if (chosenServer().address === address) await findServer(true, signal);
      continue;
    }
    if (code && status !== 408 && status !== 503)
      throw Object.assign(new Error(explainUpload({ ...answer, code })), { code });
    if (status === 413)
      throw new Error(
        'A proxy in front of Parley rejected this file because of its size. Ask an operator to raise the proxy’s limit.',
      );
    if (status === 404 || status === 405) throw new Error(explain('E_OLDER_SERVER'));
    await blob
      .slice(-1)
      .arrayBuffer()
      .catch(() => Promise.reject(new Error(UNREADABLE)));
    const why = answer?.why;
    if (status === 503 && isWhole) wasted++;
    if (wasted === MAX_WASTED)
      throw new Error(
        `The servers could not store the file${why ? ` (${why})` : ''}. Try again later, or contact an operator.`,
      );
    onwait?.(why ? `Trying again: ${why}` : 'Trying again…');
    await sleep(Math.min(250 * 2 ** tries, 5000));
    const isBreak = status !== 503 && state.online && state.connection === connection;
    breaks = isBreak ? breaks + 1 : 0;
    if (breaks === MAX_BREAKS)
      throw new Error('The upload keeps failing. Your connection may be too slow, or a proxy may limit file sizes.');
    // this one chats, but takes no file
    if (tries % 2 === 1 && state.online && state.connection === connection) await findServer(true, signal);
  }
}
