// Uploads one file over HTTP, with retries and failover. It also contains the messages for upload errors.

import { sleep, state } from '../../lib/state.js';
import { explain } from '../../net/refusals.js';
import { chosenServer, findServer } from '../../net/servers.js';

/** @typedef {{code: string, label?: string, why?: string}} Refused */
/** @typedef {{signal?: AbortSignal, onprogress?(fraction: number): void, onwait?(why: string): void, forEmoji?: boolean}} Watcher */

// The stall timeout once the socket has failed over to another server. The upload isn't aborted at once, because a slow
// connection can also cause a failover.
const LEFT_MS = 2000;
// How long an upload may make no progress before it is aborted, if there has been no failover.
const SILENT_MS = 60000;
// After the last byte, the timeout is extended at this rate while the servers replicate the file.
const BYTES_PER_MS = 1000;
// An upload gives up after this many consecutive failures during which the WebSocket stayed connected, because the
// cause then isn't a failed server.
const MAX_BREAKS = 5;
// An upload gives up after the whole file has been sent this many times and met a retryable error each time.
const MAX_WASTED = 4;

/**
 * LIMITS contains the error message for each upload limit. # is replaced with the limit's value.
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

/**
 * idOf returns the numeric ID by which commands refer to a file.
 * @param {Received.File} file
 */
export const idOf = ({ key }) => parseInt(key, 10);

// newKey returns a random idempotency key for an upload. A server responds to a repeated key with the same file.
export const newKey = () => `${crypto.getRandomValues(new BigUint64Array(1))[0] / 2n + 1n}`;

/**
 * post sends one request. The status is 0 if no server responded. It uses XMLHttpRequest, the only API that reports
 * upload progress in all browsers.
 * @param {string} address
 * @param {string} path
 * @param {Blob | null} body
 * @param {number} tries the number of earlier attempts, each of which doubles the timeout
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
  // Don't abort a complete upload. The server stores it anyway, and the app needs its ID to delete it.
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
    // slice drops the Content-Type. Servers detect the type from the content, and don't allow that header in a
    // cross-origin request.
    request.send(body?.slice());
  });
}

/**
 * attempt makes one upload attempt. It first asks whether the server will accept the file, before sending any of it.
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
 * transfer uploads a file and resolves once the cluster has stored it, however long the app is offline. Its errors have
 * user-facing messages.
 * @param {Blob} blob
 * @param {string} name
 * @param {string} key
 * @param {Watcher} watcher
 * @returns {Promise<Received.File>}
 */
export async function transfer(blob, name, key, watcher) {
  const { signal, onwait } = watcher;
  const unable = new Set(); // the servers that are out of space or can't reach the bucket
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
    if (status === 404 || status === 405)
      throw new Error('A proxy in front of Parley does not forward uploads. Ask an operator to check its routes.');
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
    // The socket works but uploads keep failing, so look for another server.
    if (tries % 2 === 1 && state.online && state.connection === connection) await findServer(true, signal);
  }
}
