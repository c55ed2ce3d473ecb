// The way of an attached file: its location is removed, the browser keeps a copy, and one tab uploads it.
//
// Every tab wants every file uploaded, so nothing depends on the one in which it was attached.
// A lock for each file makes them take turns, and the next one finds the answer in store.js.

/** @import { Stored, Uploaded } from './store.js' */
/** @import { Watcher } from './transfer.js' */
import { on, position, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { aboutMessage, run, update } from '../../net/sender.js';
import { withoutLocation } from './location.js';
import { drawThumbnail } from './picture.js';
import { erase, read, write } from './store.js';
import { UNREADABLE, idOf, newKey, transfer } from './transfer.js';

// An upload that nobody has started is 'kept' or 'gone', as the browser still has its file or not.
/**
 * @typedef {{
 *   phase: 'waiting' | 'sending' | 'stored' | 'refused' | 'kept' | 'gone',
 *   fraction?: number,
 *   why?: string,
 * }} Status
 */

const MAX_COPY = 256 << 20; // bytes

const tabs = new BroadcastChannel('uploads');
/** @type {Map<string, Upload>} by id */
const uploads = new Map();
/** @type {(() => void)[]} */
const listeners = [];

/** onUploads calls a listener when the status of any upload has changed. @param {() => void} listener */
export const onUploads = (listener) => listeners.push(listener);

function changed() {
  // for chat/update.js
  document.body.classList.toggle(
    'uploading',
    [...uploads.values()].some((u) => u.isAtRisk() || u.status.phase === 'sending'),
  );
  for (const listener of listeners) listener();
}

/** limited gives a function that runs at most n tasks at once, in the order of their arrival. @param {number} n */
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

const reading = limited(1); // a photo is in memory meanwhile
const drawing = limited(1);
const sending = limited(2); // a browser opens only six connections to a server

/**
 * copyOf is needed because a private window would store only the path of a file. A large one might not fit into memory.
 * @param {Blob} blob
 */
const copyOf = (blob) =>
  blob.size > MAX_COPY
    ? blob
    : new Response(blob.stream(), { headers: { 'Content-Type': blob.type } }).blob().catch(() => blob);

// A file's id is a position in the log, so a restore or a rollback gives it to another file.
// It counts only in its own history.
async function currentHistory() {
  let history = '';
  await update((box) => {
    history = Outbox.historyOf(box);
  });
  return history;
}

/**
 * uploadBlob is transfer, after which the outbox hears of a rollback that takes the file.
 * @param {Blob} blob @param {string} name @param {string} key @param {Watcher} watcher @returns {Promise<Uploaded>}
 */
export async function uploadBlob(blob, name, key, watcher) {
  const history = await currentHistory();
  const file = await transfer(blob, name, key, watcher);
  await ask({ whoami: {} }); // its answer moves the page's position behind the file
  await update((box) => Outbox.rely(box, { ...position(), connection: state.connection }));
  return { file, history };
}

/**
 * runOnFile gives a command that names a file, unless its id may mean another one.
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

/** dropFile may fail: the file may have expired, or a message may name it. @param {Uploaded} uploaded */
export const dropFile = (uploaded) => runOnFile('dropFile', uploaded).catch(() => {});

class Upload {
  /** @type {Status} */
  status = { phase: 'waiting' };
  hadLocation = false;
  isUnkept = false; // the browser's storage has refused the bytes, so only this tab has them
  ending = new AbortController();
  /** @type {Blob | undefined} as the user gave it, until it is prepared */
  #original;
  /** @type {Blob | undefined} what is sent */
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

  // isAtRisk says that closing this tab would lose the file.
  isAtRisk = () => ['waiting', 'sending'].includes(this.status.phase) && (this.isUnkept || Boolean(this.#original));

  thumbnail() {
    const find = async () => this.#prepared ?? this.#original ?? read('bytes', this.attached.id);
    return (this.#thumbnail ??= find()
      .then((blob) => blob ?? this.#running?.then(find, find)) // another tab may still be writing the bytes
      .then((blob) => (blob ? drawing(() => drawThumbnail(blob)) : null)));
  }

  /**
   * stored gives the file that the cluster has, from this round or a later one.
   * It uploads it if need be, also after a refusal.
   */
  async stored(round = 0) {
    while (!this.#stored || this.#stored.round < round) {
      this.#running ??= this.#run(round);
      this.#stored = await this.#running;
    }
    return this.#stored;
  }

  // look finds the status of an upload that nobody has started, such as that of a failed message.
  async look() {
    const { id } = this.attached;
    const kept = this.#original ?? this.#prepared ?? (await read('bytes', id)) ?? (await read('stored', id));
    if (!this.#running && this.status.phase === 'waiting') this.#report({ phase: kept ? 'kept' : 'gone' });
  }

  // start is for a caller that only looks at the status.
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
   * store runs under the lock. Each round has a key of its own, as the last one may name a file that cannot be used.
   * @param {number} round
   */
  async #store(round) {
    const { id, name } = this.attached;
    const old = await read('stored', id);
    if (old && old.round >= round && old.history === (await currentHistory())) return old;
    const bytes = (this.#prepared ??= this.#original ? await reading(() => this.#prepare()) : await read('bytes', id));
    if (!bytes) throw new Error('This browser no longer has the file. Remove it and attach it again.');
    if (old) await dropFile(old); // it would count for the quota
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

  // prepare gives the browser's copy, which stays the same if the user changes the file.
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

  /** heard takes the status from the tab that has the lock. @param {Status} status */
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

/** attach begins to upload a file. @param {File} file @returns {Attached} */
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
 * forget ends an upload in all tabs. It removes the file from the browser, and unless it was sent, from the cluster.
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
// Where the browser does not ask, the tile later says that the file must be attached again.
// eslint-disable-next-line safari/scripts -- an iPhone does not ask
addEventListener('beforeunload', (event) => [...uploads.values()].some((u) => u.isAtRisk()) && event.preventDefault());
