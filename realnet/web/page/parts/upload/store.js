// Stores attachments in IndexedDB until their message is sent. All of an account's tabs share the database.

import { accountKey } from '../../lib/state.js';

/**
 * Uploaded is a file that the cluster has stored. history changes with every restore or rollback, and the file's ID is
 * valid only while it is unchanged.
 * @typedef {{file: Received.File, history: string}} Uploaded
 */
/**
 * Stored is a completed upload. round is the number of times that the cluster had reported the file as missing before
 * this upload.
 * @typedef {Uploaded & {round: number}} Stored
 */
/**
 * The object stores, keyed by Attached.id. Some private windows can't store bytes.
 * @typedef {{bytes: Blob, stored: Stored}} Tables
 */

/** @type {(keyof Tables)[]} */
const TABLES = ['bytes', 'stored'];

/** @type {Promise<IDBDatabase> | null} */
let database = null;
let isDeleted = false; // set at sign-out, after which the database must not be recreated

/** @returns {Promise<IDBDatabase>} */
function openDatabase() {
  return new Promise((resolve, reject) => {
    if (isDeleted) throw new Error('This browser was signed out.');
    // The account's own database, which forgetOutbox deletes at sign-out.
    const opening = indexedDB.open(accountKey());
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
    // Retry once, because iOS closes database connections in the background without an event.
    if (mayRepeat) return transact(table, mode, use, false);
    throw error;
  }
}

/**
 * read returns a stored value, or undefined if it is missing or the storage fails.
 * @template {keyof Tables} T
 * @param {T} table
 * @param {string} id
 * @returns {Promise<Tables[T] | undefined>}
 */
export const read = (table, id) => transact(table, 'readonly', (rows) => rows.get(id)).catch(() => undefined);

/**
 * write stores a value and reports whether it succeeded.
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
