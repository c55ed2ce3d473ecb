// The entry point for uploads, loaded after startup. It adds a tray to each composer and handles pasted and dropped
// files. tray.js shows a draft's attachments, queue.js uploads them, and pending.js releases their message once they
// are stored.

/** @import { Watcher } from './transfer.js' */
import { $, el, fill, isolated, theDialog } from '../../lib/dom.js';
import { on, state } from '../../lib/state.js';
import { awaitFailover } from '../../net/outage.js';
import { titleOf } from '../../chat/people.js';
import { panes } from '../../chat/routes.js';
import { withoutLocation } from './location.js';
import { resume } from './pending.js';
import { drawSquare } from './picture.js';
import { dropFile, runOnFile, uploadBlob } from './queue.js';
import { UNREADABLE, newKey } from './transfer.js';
import { MAX_FILES, TOO_MANY, Tray, whyNot } from './tray.js';

export { showFiles } from './pending.js';
export { withoutLocation } from './location.js';
export { withImage } from './picture.js';
export { attach, forget, uploadOf } from './queue.js';

// For the browser tests.
export { keptIDs, read } from './store.js';

const PHOTO_PX = 512;
// The drop zone is hidden after this long without a dragover event, because a drag can end without any event.
const DRAG_MS = 1000;

const dropZone = el('div.drop-zone', { ariaHidden: 'true' });
let dragTimer = 0;
// Whether an image inside the app is being dragged, which the browser also offers as a file.
let isOwnDrag = false;

function addTrays() {
  for (const [composer, isShown] of /** @type {const} */ ([
    [panes.composer, panes.composer.conversation.name],
    [panes.thread?.composer, state.thread],
    [panes.threads?.composer, false],
  ])) {
    if (!composer || composer.tray) continue;
    composer.tray = new Tray(composer);
    if (isShown) composer.load();
  }
}

/**
 * paneAt returns the pane that should receive a file pasted or dropped on target.
 * @param {EventTarget | null} target
 */
function paneAt(target) {
  const answering = panes.threads?.composer;
  if (answering?.element.isConnected && answering.tray && !theDialog().open)
    return { tray: answering.tray, section: $('talk'), title: 'your reply' };
  if ($('app').hidden || theDialog().open) return null;
  const { tray: awaiting, conversation, element } = panes.composer;
  if (conversation.awaited && element.offsetParent)
    return awaiting && { tray: awaiting, section: $('talk'), title: 'your message' };
  if (!state.open) return null;
  const inThread = state.thread && ($('thread').contains(/** @type {Node} */ (target)) || !panes.timeline.isInSight());
  const tray = (inThread ? panes.thread?.composer : panes.composer)?.tray;
  return (
    tray && { tray, section: $(inThread ? 'thread' : 'talk'), title: inThread ? 'this thread' : titleOf(state.open) }
  );
}

/**
 * filesIn extracts the files and folders from a paste or drop. It must be called synchronously during the event.
 * @param {DataTransfer} data
 */
function filesIn(data) {
  const items = [...data.items].flatMap((item) => {
    const file = item.getAsFile();
    return file ? [{ file, isFolder: item.webkitGetAsEntry()?.isDirectory }] : [];
  });
  return {
    files: items.map(({ file }) => file),
    folders: items.filter(({ isFolder }) => isFolder).map(({ file }) => file),
  };
}

/**
 * dated renames a pasted screenshot after the local time, because browsers name them all image.png.
 * @param {File} file
 */
function dated(file) {
  const [, extension] = file.name.match(/^image(\.\w+)$/) ?? [];
  const now = new Date(Date.now() - new Date().getTimezoneOffset() * 60000).toISOString();
  return extension
    ? new File([file], `Pasted ${now.slice(0, 10)} ${now.slice(11, 19).replaceAll(':', '.')}${extension}`, {
        type: file.type,
      })
    : file;
}

/**
 * isCopiedText reports whether the user meant the text when the clipboard has both text and a file. Office programs add
 * an image to copied text, while browsers add the URL to a copied image and file managers add the name to a copied
 * file.
 * @param {DataTransfer} data
 */
function isCopiedText(data) {
  const [text, html] = [data.getData('text/plain').trim(), data.getData('text/html')];
  if (!text) return false;
  const scheme = text.match(/^(https?:|file:|blob:|data:)\S+$/i)?.[1];
  if (html) return !scheme || !/<img\b/i.test(html) || html.replace(/<[^<>]*>/g, '').includes(scheme);
  // Browsers use this name for image data that didn't come from a file.
  const isDrawn = [...data.files].every(({ name }) => name === 'image.png');
  return isDrawn && (data.types.includes('text/rtf') || !(scheme || /\.(png|jpe?g|gif|webp|heic|tiff?)$/i.test(text)));
}

/** @param {ClipboardEvent} event */
function pasted(event) {
  const data = event.clipboardData;
  const pane = paneAt(event.target);
  if (!pane || !data?.types.includes('Files') || isCopiedText(data)) return;
  const { files, folders } = filesIn(data);
  if (files.length > 0) event.preventDefault();
  pane.tray.add(files.map(dated), folders);
}

/**
 * carriesFiles reports whether a drag contains files. If so, it also stops the browser from navigating to a dropped
 * file.
 * @param {DragEvent} event
 */
function carriesFiles(event) {
  const carries =
    !isOwnDrag &&
    event.dataTransfer?.types.includes('Files') &&
    !(event.target instanceof HTMLInputElement && event.target.type === 'file');
  if (carries) event.preventDefault();
  return carries;
}

/** @param {DragEvent} event */
function dragged(event) {
  if (!carriesFiles(event) || !event.dataTransfer) return;
  const pane = paneAt(event.target);
  event.dataTransfer.dropEffect = pane ? 'copy' : 'none';
  clearTimeout(dragTimer);
  dragTimer = setTimeout(() => dropZone.remove(), DRAG_MS);
  if (!pane) dropZone.remove();
  else if (dropZone.parentNode !== pane.section)
    pane.section.append(fill(dropZone, el('p', pane.tray.whyClosed() || `Drop to attach to ${pane.title}`)));
}

/** @param {DragEvent} event */
function dropped(event) {
  dropZone.remove();
  if (!carriesFiles(event) || !event.dataTransfer) return;
  const { files, folders } = filesIn(event.dataTransfer);
  paneAt(event.target)?.tray.add(files, folders);
}

/**
 * setPhoto crops an image to a square and sets it as the user's photo. Re-encoding removes all metadata. Its errors
 * have user-facing messages.
 * @param {Blob} picture
 * @param {Watcher} watcher
 */
export async function setPhoto(picture, watcher = {}) {
  await awaitFailover();
  const square = await drawSquare(picture, PHOTO_PX);
  /** @type {Blob | null} */
  const small = await new Promise((resolve) => square.toBlob(resolve, 'image/jpeg', 0.9));
  if (!small) throw new Error('This browser cannot display that image. Choose another one.');
  await uploadFor('setPhoto', small, 'photo.jpg', watcher);
}

/**
 * uploadMore uploads additional attachments and calls run with all of the message's files. It deletes the new uploads
 * if anything fails.
 * @param {Received.File[]} kept
 * @param {File[]} added
 * @param {AbortSignal} signal
 * @param {(files: Received.File[]) => Promise<unknown>} run
 */
export async function uploadMore(kept, added, signal, run) {
  const refused = added.find(whyNot);
  if (refused) throw new Error(`${isolated(refused.name)}: ${whyNot(refused)}`);
  if (kept.length + added.length > MAX_FILES) throw new Error(TOO_MANY);
  await awaitFailover();
  const uploads = [];
  try {
    for (const file of added) {
      const blob = await withoutLocation(file).catch(() => Promise.reject(new Error(UNREADABLE)));
      uploads.push(await uploadBlob(blob, file.name, newKey(), { signal }));
    }
    signal.throwIfAborted();
    await run([...kept, ...uploads.map((u) => u.file)]);
  } catch (error) {
    uploads.forEach(dropFile);
    throw error;
  }
}

/**
 * uploadFor uploads a file and runs a command on it. It deletes the upload if the command fails.
 * @param {'setPhoto' | 'addEmoji'} verb
 * @param {Blob} blob
 * @param {string} name
 * @param {Watcher} watcher
 */
export async function uploadFor(verb, blob, name, watcher) {
  const uploaded = await uploadBlob(blob, name, newKey(), watcher);
  try {
    watcher.signal?.throwIfAborted();
    await runOnFile(verb, uploaded);
  } catch (error) {
    dropFile(uploaded);
    throw error;
  }
}

addEventListener('paste', pasted);
addEventListener('dragenter', dragged);
addEventListener('dragover', dragged);
addEventListener('drop', dropped);
addEventListener('dragleave', ({ relatedTarget }) => relatedTarget || dropZone.remove());
addEventListener('dragstart', () => {
  isOwnDrag = true;
});
// Also reset on pointermove, because a node that was re-rendered during the drag gets no dragend.
for (const type of ['dragend', 'pointermove'])
  addEventListener(type, () => {
    isOwnDrag = false;
  });
on('opened', addTrays);
addTrays();
resume();
