// The attachment tray above the text field: the file picker, a tile for each of the draft's files, and upload errors.

/** @import { Composer } from '../../chat/composer.js' */
/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Draft } from '../../chat/drafts.js' */
import { button, el, fill, icon, isolated, reconcile, speak, toast, typeInto } from '../../lib/dom.js';
import { count, size } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { request } from '../../net/servers.js';
import { CLIP } from '../../chat/attachments.js';
import { NO_CONVERSATION, isNewsOf } from '../../chat/conversations.js';
import { loadDraft, saveDraft } from '../../chat/drafts.js';
import { offerChoice } from '../../chat/questions.js';
import { listed } from '../../chat/text.js';
import { mayBePicture } from './picture.js';
import { attach, forget, onUploads, uploadOf } from './queue.js';
import { explainUpload } from './transfer.js';

// The maximum number of attachments in a message. It matches chat.MaxFiles on the server.
export const MAX_FILES = 10;
export const TOO_MANY = `A message can have up to ${MAX_FILES} files.`;
const FOLDER = 'Folders cannot be attached. Attach the individual files or a ZIP archive instead.';

/**
 * The function that re-renders each tile.
 * @type {WeakMap<Element, () => void>}
 */
const drawers = new WeakMap();

export const redrawTiles = () => document.querySelectorAll('.tile').forEach((tile) => drawers.get(tile)?.());
onUploads(redrawTiles);

/** @param {ReturnType<typeof uploadOf>} upload */
function describe({ status: { phase, fraction = 0, why }, attached }) {
  if (phase === 'sending') return fraction < 1 ? `${Math.floor(100 * fraction)}% of ${size(attached.size)}` : 'Saving…';
  return {
    waiting: why ?? 'Waiting…',
    stored: size(attached.size),
    refused: 'Not uploaded',
    kept: size(attached.size),
    gone: 'No longer in this browser',
  }[phase];
}

/**
 * renderTile renders an attachment's tile, with a thumbnail for an image and the name for any other file.
 * @param {Attached} attached
 * @param {() => unknown} remove
 */
export function renderTile(attached, remove, canRemove = () => true) {
  const upload = uploadOf(attached);
  const { name } = attached;
  const face = el('span.face', { ariaHidden: 'true' }, name.match(/\.([a-z\d]{1,4})$/i)?.[1] ?? icon(CLIP));
  const status = el('small');
  const progress = el('progress', { ariaLabel: `Uploading ${isolated(name)}` });
  const remover = Object.assign(button(icon('M6 6l8 8M14 6l-8 8'), remove, '.remove'), {
    ariaLabel: `Remove ${isolated(name)}`,
    title: 'Remove',
  });
  const tile = el('li.tile', face, el('span.label', el('bdi.name', name), status), progress, remover);

  function draw() {
    const { phase, fraction = 0 } = upload.status;
    const text = describe(upload);
    if (status.textContent !== text) fill(status, text);
    Object.assign(progress, { value: fraction, hidden: phase !== 'waiting' && phase !== 'sending' });
    tile.title = `${isolated(name)}\n${text}`;
    tile.dataset.phase = phase;
    remover.hidden = !canRemove();
  }

  drawers.set(tile, draw);
  draw();
  if (mayBePicture(attached)) {
    tile.classList.add('thumbnail');
    upload.thumbnail().then((picture) => {
      if (!picture) return tile.classList.remove('thumbnail');
      // Draw a copy of the thumbnail, because a canvas can be in only one tile and another may show the same file.
      const copy = el('canvas', { width: picture.width, height: picture.height });
      copy.getContext('2d')?.drawImage(picture, 0, 0);
      fill(face, copy);
    });
  }
  return tile;
}

/** @param {File} file */
const isTooLarge = (file) => state.hello.maxFile > 0 && file.size > state.hello.maxFile;

/**
 * whyNot returns the reason why a file can't be attached, as far as is known without asking a server, or false.
 * @param {File} file
 */
export function whyNot(file) {
  if (file.size === 0) return explainUpload({ code: 'E_EMPTY' });
  return (
    isTooLarge(file) &&
    `It is ${size(file.size)}. ${explainUpload({ code: 'E_TOO_LARGE', label: `max-file=${size(state.hello.maxFile)}` })}`
  );
}

/** @param {string[]} names */
const inWords = (names) =>
  listed([...names.slice(0, 3).map(isolated), ...(names.length > 3 ? [`${names.length - 3} more`] : [])]);

// A Tray shows the attachments of one composer. They are stored in the draft, so they stay with their conversation and
// appear in all tabs.
export class Tray {
  #list = el('ul.tiles', { ariaLabel: 'Attached files' });
  #problems = el('div.problems', { role: 'alert' });
  #notes = el('div.notes', { role: 'status' });
  #element = el('div.tray', this.#list, this.#problems, this.#notes);
  #picker = el('input', { type: 'file', multiple: true, hidden: true });
  #choose = el('button.icon.attach', { type: 'button', ariaLabel: 'Attach files', title: 'Attach files' }, icon(CLIP));

  #composer;
  #form;
  #conversation = NO_CONVERSATION;
  #root = 0;
  /** @type {Draft} */
  #draft = { text: '' };
  /**
   * The error messages for files that the last add rejected.
   * @type {string[]}
   */
  #turnedAway = [];

  /** @param {Composer} composer */
  constructor(composer) {
    this.#composer = composer;
    this.#form = /** @type {HTMLFormElement} */ (composer.element.querySelector('form'));
    this.#form.prepend(this.#element);
    this.#form.querySelector('.primary')?.before(this.#choose, this.#picker);
    this.#choose.onclick = () => this.#mayAdd() && this.#picker.click();
    this.#picker.onchange = () => {
      this.add([...(this.#picker.files ?? [])]);
      this.#picker.value = ''; // so that the same file can be chosen again
    };
    onUploads(() => this.#renderRemarks());
  }

  /** @param {Conversation} c @param {number} root @param {Draft} draft */
  show(c, root, draft) {
    if (!isNewsOf(c, this.#conversation) || root !== this.#root) this.#turnedAway = [];
    [this.#conversation, this.#root, this.#draft] = [c, root, draft];
    this.#element.hidden = this.#choose.hidden = Boolean(draft.edit);
    reconcile(
      this.#list,
      draft.files ?? [],
      (f) => f.id,
      (f) => {
        uploadOf(f).start();
        return renderTile(f, () => this.#remove(f));
      },
    );
    this.#renderRemarks();
  }

  // whyClosed returns the reason why files can't be attached right now, or an empty string.
  whyClosed() {
    if (this.#form.hidden || !this.#conversation.name) return 'You cannot post here.';
    return this.#draft.edit ? 'You cannot attach files while editing. Save or cancel your edit first.' : '';
  }

  #mayAdd() {
    const why = this.whyClosed();
    if (why) toast(why);
    return !why;
  }

  /**
   * add attaches files and starts uploading them.
   * @param {File[]} files
   * @param {File[]} folders the subset of files that are folders
   */
  async add(files, folders = []) {
    if (files.length === 0 || !this.#mayAdd()) return;
    const [c, root] = [this.#conversation, this.#root];
    this.#composer.offerFocus();
    // Refetch the size limit, because an operator may have raised it since the app connected.
    if (state.online && files.some(isTooLarge)) {
      const session = await request('GET', '/api/session').catch(() => null);
      state.hello.maxFile = session?.hello.maxFile ?? state.hello.maxFile;
    }
    const draft = loadDraft(c, root);
    const all = [...(draft.files ?? [])];
    /**
     * The names of the rejected files, grouped by reason.
     * @type {Map<string, string[]>}
     */
    const refused = new Map();
    for (const file of files) {
      const why = folders.includes(file)
        ? FOLDER
        : whyNot(file) || (all.length >= MAX_FILES && `${TOO_MANY} Send the rest in another message.`);
      if (why) refused.set(why, [...(refused.get(why) ?? []), file.name]);
      else all.push(attach(file));
    }
    this.#turnedAway = [...refused].map(
      ([why, names]) => `${inWords(names)} ${names.length > 1 ? 'were' : 'was'} not attached. ${why}`,
    );
    this.#save(c, root, draft, all);
    if (all.length > (draft.files?.length ?? 0)) speak(`${count(all.length, 'file')} attached.`);
    this.#list.lastElementChild?.scrollIntoView({ block: 'nearest' });
  }

  /**
   * offerForText offers to attach an oversized message as a text file. It clears the field only after the file has been
   * added to the draft.
   * @param {HTMLTextAreaElement} input
   * @param {string} why
   */
  async offerForText(input, why) {
    const [text, files] = [input.value, this.#uploads().length];
    if (!text || this.whyClosed()) return toast(why);
    const consequence = `${why} Mentions in a file do not notify anyone.`;
    if (!(await offerChoice('Attach this text as a file?', consequence, 'Attach as a file')) || input.value !== text)
      return;
    await this.add([new File([text], 'message.txt', { type: 'text/plain' })]);
    if (input.value === text && this.#uploads().length > files) typeInto(input, '', 0, text.length);
  }

  // blocksSending reports whether the attachments prevent sending the draft, and shows the reason if so.
  blocksSending() {
    if (this.#draft.edit) return false;
    const uploads = this.#uploads();
    const refused = uploads.filter((u) => u.status.phase === 'refused').map((u) => u.attached.name);
    // A draft can exceed the file limit after two drafts were merged.
    const why =
      refused.length > 0
        ? `Not sent: ${inWords(refused)} could not be uploaded. Try again, or remove ${refused.length > 1 ? 'them' : 'it'}.`
        : uploads.length > MAX_FILES && `${TOO_MANY} Remove some.`;
    if (why) toast(why);
    else this.#turnedAway = [];
    return Boolean(why);
  }

  // clear removes all files from the draft, the browser and the cluster.
  clear() {
    const { files = [] } = this.#draft;
    this.#save(this.#conversation, this.#root, this.#draft, []);
    for (const { id } of files) forget(id);
  }

  #uploads = () => (this.#draft.files ?? []).map((f) => uploadOf(f));

  /** @param {Conversation} c @param {number} root @param {Draft} draft @param {Attached[]} files */
  #save(c, root, draft, files) {
    saveDraft(c, root, { ...draft, files: files.length > 0 ? files : undefined });
    this.#composer.load();
  }

  /** @param {Attached} file */
  #remove({ id, name }) {
    const files = this.#draft.files ?? [];
    const place = files.findIndex((f) => f.id === id);
    this.#save(
      this.#conversation,
      this.#root,
      this.#draft,
      files.filter((f) => f.id !== id),
    );
    forget(id);
    speak(`Removed ${isolated(name)}.`);
    const next = (this.#list.children[place] ?? this.#list.lastElementChild)?.querySelector('button');
    if (next) next.focus();
    else this.#composer.offerFocus();
  }

  #renderRemarks() {
    const uploads = this.#uploads();
    const named = (/** @type {(u: typeof uploads[0]) => boolean} */ is) =>
      inWords(uploads.filter(is).map((u) => u.attached.name));
    const reasons = new Set(uploads.filter((u) => u.status.phase === 'refused').map((u) => u.status.why));
    const problems = [
      ...this.#turnedAway.map((text) => ({
        text,
        label: 'Dismiss',
        act: () => {
          this.#turnedAway = this.#turnedAway.filter((other) => other !== text);
        },
      })),
      ...[...reasons].map((why) => ({
        text: `${named((u) => u.status.why === why)} could not be uploaded. ${why}`,
        label: 'Try again',
        act: () => this.#uploads().forEach((u) => u.status.why === why && u.start()),
      })),
    ];
    reconcile(
      this.#problems,
      problems,
      ({ text }) => text,
      ({ text, label, act }) =>
        el(
          'div',
          el('p', text),
          button(
            label,
            () => {
              act();
              this.#renderRemarks();
              this.#composer.offerFocus();
            },
            '.quiet',
          ),
        ),
    );
    const [located, unkept] = [named((u) => u.hadLocation), named((u) => u.isUnkept && u.status.phase !== 'stored')];
    const notes = [
      located && `Location data was removed from ${located}.`,
      unkept && `This browser cannot store a copy of ${unkept}. Keep this tab open during the upload.`,
    ];
    reconcile(this.#notes, notes.filter(Boolean), String, (text) => el('small', text));
  }
}
