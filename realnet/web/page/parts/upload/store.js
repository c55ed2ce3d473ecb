// What the browser keeps of the files that the user has attached, until their message is sent.
// All tabs of an account share it.

import { accountKey } from '../../lib/state.js';

/**
 * @typedef {{file: Received.File, history: string}} Uploaded
 *   what the cluster has answered to an upload. See WithFiles for history
 */
/** @typedef {Uploaded & {round: number}} Stored see WithFiles for round */
/** @typedef {{bytes: Blob, stored: Stored}} Tables by the id of an Attached. Some private windows store no bytes */

/** @type {(keyof Tables)[]} */
const TABLES = ['bytes', 'stored'];

/** @type {Promise<IDBDatabase> | null} */
let database = null;
let isDeleted = false; // the user has signed out, and nothing may make the database anew

/** @returns {Promise<IDBDatabase>} */
function openDatabase() {
  return new Promise((resolve, reject) => {
    if (isDeleted) throw new Error('This browser was signed out.');
    const opening = indexedDB.open(accountKey()); // forgetOutbox deletes it
    opening.onupgradeneeded = () => TABLES.forEach((table) => opening.result.createObjectStore(table));
    opening.onerror = () => reject(opening.error);
    opening.onsuccess = () => {
      const db = opening.result;
      db.onclose = () => {
        database = null;
      };
      db.onversionchange = () => {
        db.close();
        database = null;
        isDeleted = true;
      };
      resolve(db);
    };
  });
}

/**
 * @template T
 * @param {keyof Tables} table
 * @param {IDBTransactionMode} mode
 * @param {(rows: IDBObjectStore) => IDBRequest<T>} use
 * @returns {Promise<T>}
 */
async function transact(table, mode, use, mayRepeat = true) {
  try {
    const transaction = (await (database ??= openDatabase())).transaction(table, mode);
    const request = use(transaction.objectStore(table));
    return await new Promise((resolve, reject) => {
      transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = () => reject(transaction.error);
    });
  } catch (error) {
    database?.then(
      (db) => db.close(),
      () => {},
    );
    database = null;
    if (mayRepeat) return transact(table, mode, use, false); // iOS ends connections in the background, without an event
    throw error;
  }
}

/**
 * read gives undefined also if the storage fails.
 * @template {keyof Tables} T
 * @param {T} table
 * @param {string} id
 * @returns {Promise<Tables[T] | undefined>}
 */
export const read = (table, id) => transact(table, 'readonly', (rows) => rows.get(id)).catch(() => undefined);

/**
 * write says whether the browser has taken the value.
 * @template {keyof Tables} T
 * @param {T} table
 * @param {string} id
 * @param {Tables[T]} value
 */
export const write = (table, id, value) =>
  transact(table, 'readwrite', (rows) => rows.put(value, id)).then(
    () => true,
    () => false,
  );

/** @param {string} id */
export const erase = (id) =>
  Promise.allSettled(TABLES.map((table) => transact(table, 'readwrite', (rows) => rows.delete(id))));

export async function keptIDs() {
  const lists = await Promise.all(
    TABLES.map((table) => transact(table, 'readonly', (rows) => rows.getAllKeys()).catch(() => [])),
  );
  return [...new Set(lists.flat().map(String))];
}
