// The I/O layer for outbox.js: IndexedDB, timers, the connection, and coordination with other tabs.

import { $, button, el, thisDialog, toast } from '../lib/dom.js';
import { accountKey, emit, on, position, state } from '../lib/state.js';
import { call } from './connection.js';
import { awaitFailover } from './outage.js';
import { explain, Refusal } from './refusals.js';

const OPEN_MS = 15000;

// After time in the background, iOS may deny access to IndexedDB until the page is reloaded. An installed app has no
// reload button, so this banner provides one.
const reloadOffer = el(
  'div.absent.storage',
  { role: 'alert' },
  el('p', 'Messages cannot be sent because this browser’s storage is not working. Your draft was kept.'),
  button('Reload', () => location.reload()),
);
const tabs = new BroadcastChannel('outbox');
/**
 * Passwords and other credentials, which are never stored.
 * @typedef {Pick<Sent.Call, 'password' | 'newPassword' | 'way' | 'proof'>} Passwords
 */
/**
 * The commands that this tab is waiting for, by ID.
 * @type {Map<string, {resolve(reply: Received.Reply): void, reject(error: Error): void, passwords?: Passwords | null}>}
 */
const waiting = new Map();
/** @type {Promise<IDBDatabase> | null} */
let database = null;
let timer = 0;

function session() {
  const {
    device,
    connection,
    index,
    check,
    hello: { epoch, ancestors },
  } = state;
  return { device, connection, index, check, epoch, ancestors };
}

/** @returns {Promise<IDBDatabase>} */
function openDatabase() {
  return new Promise((resolve, reject) => {
    const opening = indexedDB.open('parley');
    opening.onupgradeneeded = () => opening.result.createObjectStore('outbox');
    setTimeout(reject, OPEN_MS, new Error('its database is not responding.'));
    opening.onerror = () => reject(opening.error);
    opening.onsuccess = () => {
      const db = opening.result;
      // These events fire when the browser clears the storage.
      db.onclose = db.onversionchange = () => {
        db.close();
        database = null;
      };
      resolve(db);
    };
  });
}

/** @template T @param {IDBDatabase} db @param {(box: Box) => T} change @returns {Promise<{box: Box, result: T}>} */
function commit(db, change) {
  return new Promise((resolve, reject) => {
    const transaction = db.transaction('outbox', 'readwrite', { durability: 'strict' });
    const boxes = transaction.objectStore('outbox');
    transaction.onabort = () => reject(transaction.error);
    /** @type {IDBRequest<string | undefined>} */
    const reading = boxes.get(accountKey());
    reading.onsuccess = () => {
      const before = reading.result;
      /** @type {Box} */
      // Default the fields that version 0.2 didn't store.
      const box = { ...Outbox.empty(), ...JSON.parse(before ?? '{}') };
      if (!box.device) Outbox.connected(box, session(), Date.now());
      const result = change(box);
      const after = JSON.stringify(box);
      if (after !== before) boxes.put(after, accountKey());
      transaction.oncomplete = () => resolve({ box, result });
    };
  });
}

/**
 * transact applies change to the stored outbox and waits until the result is durable. It retries on a new database
 * connection only if change hasn't run, because a connection that fails later may still have committed it.
 * @template T
 * @param {(box: Box) => T} change
 * @returns {Promise<{box: Box, result: T}>}
 */
async function transact(change, mayRepeat = true) {
  try {
    const done = await commit(await (database ??= openDatabase()), (box) => {
      mayRepeat = false;
      return change(box);
    });
    reloadOffer.remove();
    emit('outbox', done.box);
    return done;
  } catch (error) {
    database = null;
    if (mayRepeat) return transact(change, false);
    if (!reloadOffer.isConnected) $('banner').after(reloadOffer);
    throw new Error(`This browser could not save your message: ${/** @type {Error | null} */ (error)?.message}`, {
      cause: error,
    });
  }
}

/**
 * update applies a change to the stored outbox that may complete commands or queue new ones. It then notifies all tabs,
 * so that they resolve their waiting callers and send the next command.
 * @param {(box: Box) => Settled[] | void} change
 */
export async function update(change) {
  const { result: settled = [] } = await transact(change);
  tabs.postMessage(settled);
  heard(settled);
}

/** @param {Settled[]} settled */
function heard(settled) {
  for (const { id, code, reply } of settled) {
    if (code) waiting.get(id)?.reject(new Refusal(code, reply));
    else if (reply) waiting.get(id)?.resolve(reply);
    waiting.delete(id);
  }
  pump();
}

// pump sends the next command if one is due. Every tab runs it, so delivery doesn't depend on the tab that queued the
// command.
async function pump() {
  clearTimeout(timer);
  timer = setTimeout(pump, 5000); // retry if the storage fails
  const done = await transact(
    (b) => state.online && Outbox.attempt(b, session(), Date.now(), [...waiting.keys()]),
  ).catch(() => null);
  if (!done) return; // the reload banner already reports the failure
  const { box, result: sent } = done;
  clearTimeout(timer);
  if (state.online && Outbox.hasWork(box, session())) timer = setTimeout(pump, Outbox.wait(box, Date.now()) || 1000);
  if (box.device !== state.device) location.reload(); // another tab has signed in again
  if (!sent) return;
  const reply = await call({ ...sent.call, ...(!sent.call.void && waiting.get(sent.id)?.passwords) });
  // The server's disk is too full even for the no-op that cancels the command, so the waiting dialog gets no result.
  // Show the error as a toast instead.
  if (reply.code === 'E_NO_SPACE' && sent.call.void && box.lines.some((l) => l.dialog)) toast(explain(reply.code));
  // No caller reports the rejection of a command that was queued before a reload.
  const { react, pin, setChoice, follow, setNotifyLevel } = sent.call;
  const isUsersChange = react ?? pin ?? setChoice ?? follow ?? setNotifyLevel;
  if (isUsersChange && reply.class === 'CLASS_REJECTED' && !reply.replayed && !waiting.has(sent.id))
    toast(`An earlier ${react ? 'reaction' : pin ? 'pin' : 'change'} was not saved. ${explain(reply.code, reply)}`);
  const meaning = box.lines[0]?.about?.meaning;
  if (react && meaning && reply.class === 'CLASS_APPLIED' && !waiting.has(sent.id)) emit('earlierVote', react, meaning);
  // If storing the result fails, the timer retries the command.
  await update((b) => Outbox.answer(b, sent, reply, Date.now())).catch(() => {});
}

export function startSender() {
  const connected = () => update((box) => Outbox.connected(box, session(), Date.now()));
  tabs.onmessage = (event) => heard(event.data);
  on('online', connected);
  // After a rollback, everything on screen may be invalid, so reload.
  on('wentBack', () => setNotice('E_WENT_BACK').finally(() => location.reload()));
  return connected();
}

/**
 * aboutMessage returns the log position of a message that a command refers to, and an optional fallback command. With
 * it, the outbox can detect that a restore or rollback has lost the message and may reuse its sequence number.
 * @param {{index: number}} message
 * @param {Command} [instead]
 */
export const aboutMessage = ({ index }, instead) => ({ epoch: state.hello.epoch, index, instead });

/** @param {NewLine} line */
function add(line) {
  return update((box) => {
    if (line.about) Outbox.rely(box, session());
    return Outbox.add(box, line, Date.now());
  });
}

/**
 * post queues a command that contains the user's text. chat/pending.js displays its progress.
 * @param {Omit<NewLine, 'id'>} line
 * @param {string} [id]
 */
export const post = (line, id = crypto.randomUUID()) => add({ ...line, id, at: position() });

/**
 * run queues a command and returns its reply. It throws a Refusal if the command fails.
 * @param {Command} command
 * @param {Passwords | null} [passwords]
 * @param {About} [about]
 * @param {boolean} [dialog]
 * @returns {Promise<Received.Reply>}
 */
export function run(command, passwords, about, dialog) {
  return new Promise((resolve, reject) => {
    const id = crypto.randomUUID();
    waiting.set(id, { resolve, reject, passwords });
    add({ id, command, secret: Boolean(passwords), about, dialog }).catch(reject);
  });
}

/**
 * watchCancel returns a function that throws a Refusal once the user has closed the dialog whose form is being
 * submitted. A toggle or menu has no Cancel button, so its change continues after the dialog closes.
 */
export function watchCancel() {
  const isShown = document.querySelector('dialog[open] form [aria-busy]') ? thisDialog() : () => true;
  return () => {
    if (!isShown()) throw new Refusal('E_CANCELLED');
  };
}

/**
 * runNow queues a command and returns its reply, for a dialog in which the user is waiting. In an outage, or if the
 * user cancels during a failover, it throws a Refusal and queues nothing.
 * @param {Command} command
 * @param {Passwords | null} [passwords]
 * @param {About} [about]
 */
export async function runNow(command, passwords, about) {
  if (!state.online) await awaitFailover(watchCancel());
  return run(command, passwords, about, true);
}

/** @param {Line} line */
export const isCorrectable = (line) => Outbox.isCorrectable(line);

/** @param {Line} line */
export const messagesOf = (line) => Outbox.messagesOf(line);

/**
 * correct edits the text of an unsent message and reports whether that was still possible.
 * @param {string} id
 * @param {string} words
 */
export async function correct(id, words) {
  let isDone = false;
  await update((box) => {
    isDone = Outbox.correct(box, id, words);
  });
  return isDone;
}

/**
 * outcomeOf waits until a pending message is settled, and returns its error code or an empty string if it was sent. It
 * must be called before the message is settled.
 * @param {string} id
 * @returns {Promise<string>}
 */
export const outcomeOf = (id) =>
  new Promise((done) => {
    waiting.set(id, { resolve: () => done(''), reject: (error) => done(/** @type {Refusal} */ (error).code) });
  });

/**
 * withdraw deletes a pending or failed message.
 * @param {string} id
 */
export const withdraw = (id) => update((box) => [...Outbox.discard(box, id), ...Outbox.cancel(box, id)]);
/** @param {string} id */
export const resend = (id) => update((box) => Outbox.resend(box, id, crypto.randomUUID(), Date.now()));
/** @param {string} id @param {string} name */
export const rename = (id, name) => update((box) => Outbox.rename(box, id, name));
/** @param {string} code */
export const setNotice = (code) =>
  update((box) => {
    box.notice = code;
  });

// forgetOutbox clears the outbox and deletes the attachments that parts/upload/store.js keeps. It waits for the
// deletion, because the caller navigates away next.
export async function forgetOutbox() {
  await new Promise((done) =>
    Object.assign(indexedDB.deleteDatabase(accountKey()), { onsuccess: done, onerror: done, onblocked: done }),
  );
  return transact((box) => Object.assign(box, Outbox.empty()));
}

/**
 * textsIn returns all unsent messages. It sorts the failed ones by time, because a rollback fails the newest message
 * first.
 * @param {Box} box
 */
export const textsIn = (box) => [
  ...box.failed.map(Outbox.asResent).sort((a, b) => a.added - b.added),
  ...box.lines.filter((line) => line.text),
  ...box.held,
];
// readBox returns the outbox without emitting an event, so it is safe to call from a listener.
export const readBox = async () => (await commit(await (database ??= openDatabase()), () => {})).box;
export const unsentTexts = async () => (await transact(textsIn)).result;
