// Enter clears the draft immediately, but the text reaches the outbox later, and the outbox's database can hang. The tab
// keeps a backup in the meantime, so that a reload does not lose the text.

/** @import { Conversation } from './conversations.js' */
/** @import { Draft } from './drafts.js' */
import { position, remember, remembered } from '../lib/state.js';
import { readBox, textsIn } from '../net/sender.js';
import { hasSurvived } from '../net/survival.js';
import { NO_CONVERSATION, joined } from './conversations.js';
import { encodeTargets, hasID } from './drafts.js';
import { giveBack, setAside } from './returned_texts.js';

/**
 * A backup of a draft that is being sent. id is its outbox ID, and isCommand is set once it runs as a slash command.
 * @typedef {{id: string, conversation: number, to: string, root: number, at: Anchor, draft: Draft, isCommand?: boolean}}
 *   Backup
 */

const BACKUPS = 'draft backups';

/** @returns {Backup[]} the backups of drafts that are being sent, oldest first */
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
export const dropBackup = (id) => setBackups(backups().filter((backup) => backup.id !== id));

/**
 * backUp creates or replaces a backup.
 * @param {{id: string, c: Conversation, root: number, draft: Draft}} submission
 * @param {boolean} [isCommand]
 */
export function backUp({ id, c, root, draft }, isCommand) {
  dropBackup(id);
  // Strip the quoted text, because an erasure couldn't remove it from this storage.
  const stripped = JSON.parse(encodeTargets(draft));
  setBackups([...backups(), { id, conversation: c.id, to: c.name, root, at: position(), draft: stripped, isCommand }]);
}

export const backedUpFiles = () => backups().flatMap(({ draft }) => draft.files ?? []);

/** @type {Promise<void> | undefined} */
let recovery;

// recoverDrafts gives back the texts that had not reached the outbox before the reload. It must be called before the
// first backUp.
export const recoverDrafts = () => (recovery ??= recover(backups()));

/** @param {Backup[]} list */
async function recover(list) {
  if (list.length === 0) return;
  const box = await readBox().catch(() => null);
  // The outbox can't be read, so it is unknown whether these drafts were queued. Keep the backups for the next page
  // load.
  if (!box) return;
  const lines = [...textsIn(box), ...box.receipts];
  for (const { id, conversation, to, root, at, draft, isCommand } of list) {
    // After the cluster is restored from a backup, the stored conversation ID may belong to another conversation.
    let c = joined().find((other) => other.id === conversation);
    if (c && c.name !== to && !(await hasSurvived(at).catch(() => false))) c = undefined;
    const where = /** @type {const} */ ([c ?? { ...NO_CONVERSATION, name: to }, c ? root : 0, draft]);
    if (isCommand) setAside(...where, 'The page was reloaded before this command finished. It may have run.');
    else if (!lines.some((line) => hasID(line, id))) giveBack(...where, '');
    dropBackup(id);
  }
}
