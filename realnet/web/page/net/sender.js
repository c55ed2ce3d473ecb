// The I/O around outbox.js: IndexedDB, the clock, the connection, and the other tabs.

import { $, button, el, thisDialog, toast } from '../lib/dom.js';
import { accountKey, emit, on, position, sleep, state } from '../lib/state.js';
import { call } from './connection.js';
import { awaitFailover, isLoss, newPatience } from './outage.js';
import { explain, Refusal } from './refusals.js';

const OPEN_MS = 15000;

// After a time in the background, iOS may give a page no database until it loads anew.
// An installed page has no button for that.
const reloadOffer = el(
  'div.absent.storage',
  { role: 'alert' },
  el('p', 'Messages cannot be sent because this browser’s storage is not working. Your draft was kept.'),
  button('Reload', () => location.reload()),
);
const tabs = new BroadcastChannel('outbox');
/**
 * @typedef {Pick<Sent.Call, 'password' | 'newPassword' | 'way' | 'proof'>} Passwords
 *   and other proofs, which are never stored
 */
/**
 * @type {Map<string, {resolve(reply: Received.Reply): void, reject(error: Error): void, passwords?: Passwords | null}>}
 *   this tab's commands, by line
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
      // the storage is being cleared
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
      const box = { ...Outbox.empty(), ...JSON.parse(before ?? '{}') }; // a box of version 0.2 has fewer fields
      if (!box.device) Outbox.connected(box, session(), Date.now());
      const result = change(box);
      const after = JSON.stringify(box);
      if (after !== before) boxes.put(after, accountKey());
      transaction.oncomplete = () => resolve({ box, result });
    };
  });
}

/**
 * transact changes the stored box, and returns once that is on the disk.
 * It tries a new connection only if the change has not run: a connection that is lost later may have stored it.
 * @template T @param {(box: Box) => T} change @returns {Promise<{box: Box, result: T}>}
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
    throw new Error(`This browser could not save your message: ${/** @type {Error | null} */ (error)?.message}`);
  }
}

/**
 * update is transact for changes that may settle lines, or give any tab something to send.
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

// pump sends what is due. Every tab does, so nothing depends on the one that wrote a line.
async function pump() {
  clearTimeout(timer);
  timer = setTimeout(pump, 5000); // should the storage fail
  const done = await transact(
    (b) => state.online && Outbox.attempt(b, session(), Date.now(), [...waiting.keys()]),
  ).catch(() => null);
  if (!done) return; // the offer to reload says so
  const { box, result: sent } = done;
  clearTimeout(timer);
  if (state.online && Outbox.hasWork(box, session())) timer = setTimeout(pump, Outbox.wait(box, Date.now()) || 1000);
  if (box.device !== state.device) location.reload(); // another tab has signed in anew
  if (!sent) return;
  const reply = await call({ ...sent.call, ...(!sent.call.void && waiting.get(sent.id)?.passwords) });
  // not even giving up has room, so the dialog gets no answer
  if (reply.code === 'E_NO_SPACE' && sent.call.void && box.lines.some((l) => l.dialog)) toast(explain(reply.code));
  await update((b) => Outbox.answer(b, sent, reply, Date.now())).catch(() => {}); // the timer asks again
}

export function startSender() {
  const connected = () => update((box) => Outbox.connected(box, session(), Date.now()));
  tabs.onmessage = (event) => heard(event.data);
  on('online', connected);
  // nothing on the screen can be relied on
  on('wentBack', () => setNotice('E_WENT_BACK').finally(() => location.reload()));
  return connected();
}

/**
 * aboutMessage goes with a command that names a message by its number. See Outbox.add.
 * @param {{index: number}} message @param {Command} [instead]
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
 * post stores a command with the user's text. chat/pending.js shows what becomes of it.
 * @param {Omit<NewLine, 'id'>} line
 */
export const post = (line, id = crypto.randomUUID()) => add({ ...line, id, at: position() });

/**
 * run gives a command's reply, or throws its Refusal.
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
 * watchCancel gives a function that throws a Refusal once the user has left the dialog whose form is being submitted.
 * A switch or a menu has no Cancel, so its change outlasts the dialog.
 */
export function watchCancel() {
  const isShown = document.querySelector('dialog[open] form [aria-busy]') ? thisDialog() : () => true;
  return () => {
    if (!isShown()) throw new Refusal('E_CANCELLED');
  };
}

/**
 * runNow is run for a dialog that waits for the reply. In an outage, or if the user cancels during a failover, it throws
 * a Refusal and stores nothing.
 * @param {Command} command @param {Passwords | null} [passwords] @param {About} [about]
 */
export async function runNow(command, passwords, about) {
  if (!state.online) await awaitFailover(watchCancel());
  return run(command, passwords, about, true);
}

/**
 * callOnce is for a call that has an effect, but no number by which servers would recognise a repeat.
 * It goes on to the next server only if the last one has certainly not carried it out.
 * @param {Sent.Call} fields
 */
export async function callOnce(fields) {
  const goOn = newPatience();
  for (;;) {
    await awaitFailover();
    const reply = await call(fields);
    if (!isLoss(reply.code)) return reply;
    if (reply.class === 'CLASS_UNKNOWN') throw new Refusal('E_UNKNOWN');
    if (!goOn(reply.code)) return reply;
    await sleep(250);
  }
}

/** @param {Line} line */
export const isCorrectable = (line) => Outbox.isCorrectable(line);

/** @param {Line} line */
export const messagesOf = (line) => Outbox.messagesOf(line);

/** correct says whether a text has not left yet, and so has the new words. @param {string} id @param {string} words */
export async function correct(id, words) {
  let isDone = false;
  await update((box) => {
    isDone = Outbox.correct(box, id, words);
  });
  return isDone;
}

/**
 * outcomeOf gives the code with which a waiting text is settled from now on. It is empty if the text was sent.
 * @param {string} id @returns {Promise<string>}
 */
export const outcomeOf = (id) =>
  new Promise((done) => {
    waiting.set(id, { resolve: () => done(''), reject: (error) => done(/** @type {Refusal} */ (error).code) });
  });

/** withdraw deletes a text, whether it waits or has failed. @param {string} id */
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

// forgetOutbox also deletes the files that parts/upload/store.js keeps.
// It waits for that, because the page is left next.
export async function forgetOutbox() {
  await new Promise((done) =>
    Object.assign(indexedDB.deleteDatabase(accountKey()), { onsuccess: done, onerror: done, onblocked: done }),
  );
  return transact((box) => Object.assign(box, Outbox.empty()));
}

/** textsIn sorts the failed ones, as a rollback takes back the last one first. @param {Box} box */
export const textsIn = (box) => [
  ...box.failed.map(Outbox.asResent).sort((a, b) => a.added - b.added),
  ...box.lines.filter((line) => line.text),
  ...box.held,
];
// readBox tells no listener, so a listener may call it.
export const readBox = async () => (await commit(await (database ??= openDatabase()), () => {})).box;
export const unsentTexts = async () => (await transact(textsIn)).result;
