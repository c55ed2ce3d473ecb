// Handles messages that the user sent before their attachments finished uploading. The outbox holds them, and this
// module releases or fails them. Every tab does this, but each transition is idempotent, so a message is sent only
// once.

/** @import { Uploaded } from './store.js' */
import { el, isolated } from '../../lib/dom.js';
import { accountKey, on, sleep } from '../../lib/state.js';
import { messagesOf, textsIn, unsentTexts, update } from '../../net/sender.js';
import { withFiles } from '../../chat/attachments.js';
import { backedUpFiles } from '../../chat/draft_backup.js';
import { forget, uploadOf } from './queue.js';
import { keptIDs } from './store.js';
import { idOf } from './transfer.js';
import { redrawTiles, renderTile } from './tray.js';

const ROUNDS = 2; // automatic re-uploads before the user is asked
const SWEEP_MS = 10000;

/**
 * The outbox as of its last change.
 * @type {Box | null}
 */
let box = null;
/**
 * Keys for the unsent messages whose uploads this tab is already waiting for (see versionOf).
 * @type {Set<string>}
 */
const awaited = new Set();

/** @param {Line[]} lines */
const idsIn = (lines) => lines.flatMap((line) => line.files ?? []).map((f) => f.id);

/**
 * versionOf returns a key that changes when a message needs different attachments or a new round of uploads.
 * @param {Line} line
 */
const versionOf = (line) => [line.id, line.round, idsIn([line])].join();

/**
 * move takes a message off the outbox's list of those waiting for uploads, and passes it to the place callback. It does
 * nothing if the message has changed meanwhile.
 * @param {Line} line
 * @param {(box: Box, line: Line) => void} place
 */
const move = (line, place) =>
  update((b) => {
    const i = b.held.findIndex((held) => versionOf(held) === versionOf(line));
    if (i >= 0) place(b, b.held.splice(i, 1)[0]);
  });

/**
 * release queues a message for sending once its attachments are uploaded. Its body uses the file names that the server
 * assigned.
 * @param {Line} line
 * @param {Uploaded[]} uploads
 */
const release = (line, uploads) =>
  move(line, (b, held) => {
    const files = uploads.map((u) => u.file);
    // Record the cluster history in which the files got their IDs. If a restore or rollback happened between two
    // uploads, the joined value never equals the current history, so the outbox has the files uploaded again.
    held.history = [...new Set(uploads.map((u) => u.history))].join();
    const body = withFiles(
      held.words ?? '',
      files.map((f) => f.name),
    );
    for (const message of messagesOf(held)) Object.assign(message, { body, files: files.map(idOf) });
    b.lines.push(held);
  });

/** @param {Line} line @param {string} why */
const fail = (line, why) =>
  move(line, (b, held) => b.failed.push({ ...held, code: 'E_UPLOAD', why, lastRound: (held.round ?? 0) + ROUNDS }));

/** @param {Line} line */
async function finish(line) {
  const { files = [], round = 0, lastRound = ROUNDS } = line;
  if (round > lastRound) return fail(line, 'Its files are no longer on the servers.');
  const uploads = files.map((f) => uploadOf(f));
  const stored = await Promise.all(uploads.map((u) => u.stored(round))).catch(() => null);
  const refused = uploads.find((u) => u.status.phase === 'refused');
  if (stored) await release(line, stored);
  else if (refused) await fail(line, `${isolated(refused.attached.name)}: ${refused.status.why}`);
}

/** @param {Box} now */
function follow(now) {
  const [before, needed, sent] = [box ? idsIn(textsIn(box)) : [], idsIn(textsIn(now)), idsIn(now.receipts)];
  box = now;
  for (const id of before) if (!needed.includes(id)) forget(id, sent.includes(id));
  for (const line of now.held.filter((held) => !awaited.has(versionOf(held)))) {
    awaited.add(versionOf(line));
    finish(line).finally(() => awaited.delete(versionOf(line)));
  }
  if (needed.length > 0) redrawTiles();
}

/**
 * changeable returns an outbox message if its attachments can still be removed.
 * @param {Box | null} b
 * @param {string} id
 */
const changeable = (b, id) => b?.held.concat(b.failed).find((line) => line.id === id);

/**
 * removeFile removes one attachment from an unsent message, and deletes the message if that leaves it empty.
 * @param {string} id the message's outbox ID
 * @param {Attached} file
 */
const removeFile = (id, file) =>
  update((b) => {
    const line = changeable(b, id);
    if (!line) return;
    line.files = line.files?.filter((f) => f.id !== file.id) ?? [];
    line.text = withFiles(
      line.words ?? '',
      line.files.map((f) => f.name),
    );
    if (line.why?.startsWith(isolated(file.name))) line.why = 'You can send the rest.';
    [b.held, b.failed] = [b.held, b.failed].map((lines) => lines.filter((other) => other.text));
  });

/**
 * showFiles renders the tiles of a pending message's attachments below its text.
 * @param {HTMLElement} text
 * @param {Line} line
 */
export async function showFiles(text, { id, code, files = [] }) {
  const tiles = files.map((f) =>
    renderTile(
      f,
      () => removeFile(id, f),
      () => Boolean(changeable(box, id)),
    ),
  );
  const list = el('ul.tiles', { ariaLabel: 'Files' }, tiles);
  text.after(list);
  const uploads = files.map((f) => uploadOf(f));
  await Promise.all(uploads.map((u) => u.look()));
  if (!code || !uploads.some((u) => u.status.phase === 'gone')) return;
  text.closest('li')?.querySelector('.again')?.remove();
  list.after(el('p.hint', 'Attach the missing files to a new message. Remove them here to send the rest.'));
}

/** @returns {Attached[]} the attachments of all drafts, which chat/drafts.js stores with their targets */
const inDrafts = () =>
  Object.keys(localStorage)
    .filter((key) => key.startsWith(`${accountKey()}/target `))
    .map((key) => JSON.parse(localStorage.getItem(key) ?? '{}'))
    .flatMap((draft) => [draft, ...(draft.returned ?? [])])
    .flatMap(({ files = [] }) => files);

async function unneeded() {
  const kept = await keptIDs();
  const needed = [...[...inDrafts(), ...backedUpFiles()].map((f) => f.id), ...idsIn(await unsentTexts())];
  return kept.filter((id) => !needed.includes(id));
}

/**
 * sweep deletes the stored files that no draft or message refers to. It checks twice, because a file is briefly in
 * neither place while moving from a draft to the outbox.
 */
async function sweep() {
  const first = await unneeded();
  if (first.length === 0) return;
  await sleep(SWEEP_MS);
  for (const id of await unneeded()) if (first.includes(id)) forget(id);
}

// resume continues the uploads left over from the previous page load.
export function resume() {
  on('outbox', follow);
  for (const f of inDrafts()) uploadOf(f).start();
  // sweep reads the outbox, which emits the "outbox" event and so resumes the waiting messages. If the storage fails,
  // the reload banner reports it.
  return sweep().catch(() => {});
}
