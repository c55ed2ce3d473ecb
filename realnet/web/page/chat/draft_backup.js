// Sending clears the draft immediately, but the outbox stores the message asynchronously, and its database can hang.
// The tab keeps a backup in the meantime, so that a reload does not lose the text.

/** @import { Conversation } from './conversations.js' */
/** @import { Draft } from './drafts.js' */
import { position, remember, remembered } from '../lib/state.js';
import { post, readBox, textsIn } from '../net/sender.js';
import { hasSurvived } from '../net/survival.js';
import { NO_CONVERSATION, joined } from './conversations.js';
import { encodeTargets, hasID, joinDrafts, loadDraft, saveDraft } from './drafts.js';

/**
 * A backup of a draft that is being sent. id is its outbox ID.
 * @typedef {{id: string, conversation: number, to: string, root: number, at: ReturnType<typeof position>, draft: Draft}}
 *   Backup
 */

const BACKUPS = 'draft backups';

/**
 * @returns {Backup[]} the backups of drafts that are being sent, newest first, because restoreDraft prepends each text
 */
const backups = () => JSON.parse(remembered(BACKUPS) || '[]');

/** @param {Backup[]} list */
function setBackups(list) {
  try {
    remember(BACKUPS, list.length > 0 ? JSON.stringify(list) : '');
  } catch {
    // A full sessionStorage must not prevent sending.
  }
}

/** @param {string} id */
const dropBackup = (id) => setBackups(backups().filter((backup) => backup.id !== id));

/**
 * postDraft queues a message in the outbox. If that fails, it restores the draft that the message came from.
 * @param {Conversation} c
 * @param {number} root
 * @param {Draft} draft
 * @param {Omit<NewLine, 'id'>} line
 */
export async function postDraft(c, root, draft, line) {
  const id = crypto.randomUUID();
  // Strip the quoted text, because an erasure couldn't remove it from this storage.
  const stripped = JSON.parse(encodeTargets(draft));
  setBackups([{ id, conversation: c.id, to: c.name, root, at: position(), draft: stripped }, ...backups()]);
  try {
    await post(line, id);
  } catch (error) {
    restoreDraft(c, root, draft);
    throw error;
  } finally {
    dropBackup(id);
  }
}

/**
 * restoreDraft puts a draft back, merged with anything that the user has typed since.
 * @param {Conversation} c
 * @param {number} root
 * @param {Draft} draft
 */
function restoreDraft(c, root, { text, files, replyTo, edit }) {
  const since = loadDraft(c, root);
  saveDraft(c, root, edit ? { ...since, edit } : joinDrafts({ ...since, replyTo, text, files }, since));
}

/** @type {Promise<boolean> | undefined} */
let recovery;

/**
 * recoverDrafts restores the drafts that had not reached the outbox before the reload, and reports whether there were
 * any backups. It must be called before the first postDraft.
 */
export const recoverDrafts = () => (recovery ??= recover(backups()));

/** @param {Backup[]} list */
async function recover(list) {
  if (list.length === 0) return false;
  const box = await readBox().catch(() => null);
  // The outbox can't be read, so it is unknown whether these drafts were queued. Keep the backups for the next page
  // load.
  if (!box) return false;
  const lines = [...textsIn(box), ...box.receipts];
  for (const { id, conversation, to, root, at, draft } of list) {
    // After the cluster is restored from a backup, the stored conversation ID may belong to another conversation.
    let c = joined().find((other) => other.id === conversation);
    if (c && c.name !== to && !(await hasSurvived(at).catch(() => false))) c = undefined;
    if (!lines.some((line) => hasID(line, id)))
      restoreDraft(c ?? { ...NO_CONVERSATION, name: to }, c ? root : 0, draft);
    dropBackup(id);
  }
  return true;
}
