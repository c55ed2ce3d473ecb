// The upload pipeline: an attachment's location metadata is stripped, the browser stores a copy, and one tab uploads
// it.
//
// Every tab tries to upload every file, so the upload doesn't depend on the tab in which it was attached. A lock per
// file makes the tabs take turns, and later tabs find the result in store.js.

/** @import { Stored, Uploaded } from './store.js' */
/** @import { Watcher } from './transfer.js' */
import { on, position, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { aboutMessage, run, update } from '../../net/sender.js';
import { withoutLocation } from './location.js';
import { drawThumbnail } from './picture.js';
import { erase, read, write } from './store.js';
import { UNREADABLE, idOf, newKey, transfer } from './transfer.js';

// An upload that hasn't been started is 'kept' if the browser still has its file, and otherwise 'gone'.
/**
 * @typedef {{
 *   phase: 'waiting' | 'sending' | 'stored' | 'refused' | 'kept' | 'gone',
 *   fraction?: number,
 *   why?: string,
 * }} Status
 */

// The size in bytes of the largest file that is copied into memory before it is stored in the browser.
const MAX_COPY = 256 << 20;

const tabs = new BroadcastChannel('uploads');
/**
 * The uploads by attachment ID.
 * @type {Map<string, Upload>}
 */
const uploads = new Map();
/** @type {(() => void)[]} */
const listeners = [];

/**
 * onUploads registers a listener that is called when any upload's status changes.
 * @param {() => void} listener
 */
export const onUploads = (listener) => listeners.push(listener);

function changed() {
  // While the body has the class "uploading", chat/update.js doesn't reload the tab.
  document.body.classList.toggle(
    'uploading',
    [...uploads.values()].some((u) => u.isAtRisk() || u.status.phase === 'sending'),
  );
  for (const listener of listeners) listener();
}

/**
 * limited returns a function that runs at most n tasks concurrently, in FIFO order.
 * @param {number} n
 */
function limited(n) {
  /** @type {((value: null) => void)[]} */
  const waiting = [];
  /** @template T @param {() => Promise<T>} task */
  return async (task) => {
    n--;
    if (n < 0) await new Promise((resolve) => waiting.push(resolve));
    try {
      return await task();
    } finally {
      n++;
      waiting.shift()?.(null);
    }
  };
}

// Strips location metadata from one file at a time, because the whole photo is in memory.
const reading = limited(1);
const drawing = limited(1);
// Runs two uploads at a time, because a browser opens only six connections to a server.
const sending = limited(2);

/**
 * copyOf copies a file's contents, because a private window would otherwise store only its path. It skips a large file,
 * which might not fit in memory.
 * @param {Blob} blob
 */
const copyOf = (blob) =>
  blob.size > MAX_COPY
    ? blob
    : new Response(blob.stream(), { headers: { 'Content-Type': blob.type } }).blob().catch(() => blob);

// currentHistory returns an identifier that changes with every cluster restore or rollback. A file's ID is a log index,
// which those reassign, so the ID is valid only while this identifier is unchanged.
async function currentHistory() {
  let history = '';
  await update((box) => {
    history = Outbox.historyOf(box);
  });
  return history;
}

/**
 * uploadBlob uploads a file. It then records the current log position in the outbox, so that the outbox detects a
 * cluster rollback that loses the file.
 * @param {Blob} blob
 * @param {string} name
 * @param {string} key
 * @param {Watcher} watcher
 * @returns {Promise<Uploaded>}
 */
export async function uploadBlob(blob, name, key, watcher) {
  const history = await currentHistory();
  const file = await transfer(blob, name, key, watcher);
  await ask({ whoami: {} }); // the response advances the tab's log position past the file
  await update((box) => Outbox.rely(box, { ...position(), connection: state.connection }));
  return { file, history };
}

/**
 * runOnFile runs a command that refers to an uploaded file. It throws if a restore or rollback may have reassigned the
 * file's ID.
 * @param {'dropFile' | 'setPhoto' | 'addEmoji'} verb
 * @param {Uploaded} uploaded
 */
export async function runOnFile(verb, { file, history }) {
  if (history !== (await currentHistory())) throw new Error('The servers were rolled back to older data. Try again.');
  const named = { file: idOf(file) };
  const command =
    verb === 'dropFile'
      ? { dropFile: named }
      : verb === 'setPhoto'
        ? { setPhoto: named }
        : { addEmoji: { ...named, name: file.name } };
  return run(command, null, aboutMessage({ index: named.file }));
}

/**
 * dropFile deletes an unused upload. It ignores errors, because the file may have expired or a message may refer to it.
 * @param {Uploaded} uploaded
 */
export const dropFile = (uploaded) => runOnFile('dropFile', uploaded).catch(() => {});

class Upload {
  /** @type {Status} */
  status = { phase: 'waiting' };
  hadLocation = false;
  // Whether the browser failed to store the file, so that only this tab has it.
  isUnkept = false;
  ending = new AbortController();
  /**
   * The file as the user supplied it, until it has been prepared.
   * @type {Blob | undefined}
   */
  #original;
  /**
   * The file to upload, without its location metadata.
   * @type {Blob | undefined}
   */
  #prepared;
  /** @type {Stored | undefined} */
  #stored;
  /** @type {Promise<Stored> | null} */
  #running = null;
  /** @type {Promise<HTMLCanvasElement | null> | undefined} */
  #thumbnail;

  /** @param {Attached} attached @param {Blob} [original] */
  constructor(attached, original) {
    this.attached = attached;
    this.#original = original;
  }

  // isAtRisk reports whether closing this tab would lose the file.
  isAtRisk = () => ['waiting', 'sending'].includes(this.status.phase) && (this.isUnkept || Boolean(this.#original));

  thumbnail() {
    const find = async () => this.#prepared ?? this.#original ?? read('bytes', this.attached.id);
    return (this.#thumbnail ??= find()
      .then((blob) => blob ?? this.#running?.then(find, find)) // another tab may still be writing the bytes
      .then((blob) => (blob ? drawing(() => drawThumbnail(blob)) : null)));
  }

  /**
   * stored returns the completed upload, uploading the file if necessary, even after an earlier rejection. round
   * increases each time the cluster reports the file as missing, and a result from an earlier round isn't reused.
   */
  async stored(round = 0) {
    while (!this.#stored || this.#stored.round < round) {
      this.#running ??= this.#run(round);
      this.#stored = await this.#running;
    }
    return this.#stored;
  }

  // look determines the status of an upload that hasn't been started, such as one in a failed message.
  async look() {
    const { id } = this.attached;
    const kept = this.#original ?? this.#prepared ?? (await read('bytes', id)) ?? (await read('stored', id));
    if (!this.#running && this.status.phase === 'waiting') this.#report({ phase: kept ? 'kept' : 'gone' });
  }

  // start begins the upload without waiting for it. Errors appear only in status.
  start = () => void this.stored().catch(() => {});

  /** @param {number} round @returns {Promise<Stored>} */
  async #run(round) {
    const { signal } = this.ending;
    this.status = { phase: 'waiting' };
    queueMicrotask(changed);
    try {
      const stored = await navigator.locks.request(`upload ${this.attached.id}`, { signal }, () => this.#store(round));
      this.#report({ phase: 'stored' });
      return stored;
    } catch (error) {
      if (!signal.aborted) this.#report({ phase: 'refused', why: /** @type {Error} */ (error).message });
      throw error;
    } finally {
      this.#running = null;
    }
  }

  /**
   * store uploads the file, and must be called with the file's cross-tab lock held. Each re-upload (round) uses its own
   * idempotency key, because the previous key may map to an unusable file.
   * @param {number} round
   */
  async #store(round) {
    const { id, name } = this.attached;
    const old = await read('stored', id);
    if (old && old.round >= round && old.history === (await currentHistory())) return old;
    const bytes = (this.#prepared ??= this.#original ? await reading(() => this.#prepare()) : await read('bytes', id));
    if (!bytes) throw new Error('This browser no longer has the file. Remove it and attach it again.');
    if (old) await dropFile(old); // the old upload would count towards the quota
    const uploaded = await sending(() =>
      uploadBlob(bytes, name, `${BigInt(id) + BigInt(round)}`, {
        signal: this.ending.signal,
        onprogress: (fraction) => this.#report({ phase: 'sending', fraction }),
        onwait: (why) => this.#report({ phase: 'waiting', why }),
      }),
    );
    await write('stored', id, { round, ...uploaded });
    return { round, ...uploaded };
  }

  // prepare strips the location metadata and returns the browser's stored copy, which is unaffected if the user changes
  // the original file.
  async #prepare() {
    this.ending.signal.throwIfAborted();
    const { id } = this.attached;
    const original = /** @type {Blob} */ (this.#original);
    const blob = await withoutLocation(original).catch(() => Promise.reject(new Error(UNREADABLE)));
    const kept = (await write('bytes', id, await copyOf(blob))) && (await read('bytes', id));
    [this.hadLocation, this.isUnkept, this.#original] = [blob !== original, !kept, undefined];
    changed();
    return kept || blob;
  }

  /** @param {Status} status */
  #report(status) {
    this.status = status;
    if (status.phase === 'sending' || status.why) tabs.postMessage({ id: this.attached.id, status });
    changed();
  }

  /**
   * heard applies a status update from the tab that holds the lock.
   * @param {Status} status
   */
  heard(status) {
    if (!this.#running || status.phase === 'refused') return;
    this.status = status;
    changed();
  }
}

/** @param {Attached} attached @param {Blob} [original] */
export function uploadOf(attached, original) {
  const upload = uploads.get(attached.id) ?? new Upload(attached, original);
  uploads.set(attached.id, upload);
  return upload;
}

/**
 * attach starts uploading a file and returns its descriptor.
 * @param {File} file
 * @returns {Attached}
 */
export function attach(file) {
  const attached = { id: newKey(), name: file.name, size: file.size, type: file.type };
  uploadOf(attached, file).start();
  return attached;
}

/** @param {string} id */
function end(id) {
  uploads.get(id)?.ending.abort();
  uploads.delete(id);
  changed();
}

/**
 * forget cancels an upload in all tabs and deletes the browser's copy. It also deletes the file from the cluster,
 * unless it was sent.
 * @param {string} id
 */
export function forget(id, wasSent = false) {
  end(id);
  tabs.postMessage({ id });
  return navigator.locks.request(`upload ${id}`, async () => {
    const stored = await read('stored', id);
    if (stored && !wasSent) dropFile(stored);
    await erase(id);
  });
}

tabs.onmessage = ({ data: { id, status } }) => (status ? uploads.get(id)?.heard(status) : end(id));
on('ended', () => [...uploads.keys()].forEach(end));
// Warn before closing a tab that would lose a file. If the browser shows no prompt, the tile later asks the user to
// attach the file again.
// eslint-disable-next-line safari/scripts -- an iPhone does not ask
addEventListener('beforeunload', (event) => [...uploads.values()].some((u) => u.isAtRisk()) && event.preventDefault());
