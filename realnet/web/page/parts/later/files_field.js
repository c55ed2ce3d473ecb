// The attachments field in the form for editing a scheduled message.

/** @import { Item } from './items.js' */
import { button, checkbox, el, fill, theDialog } from '../../lib/dom.js';
import { uploading } from '../../chat/on_demand.js';

export class FilesField {
  element = el('div.kept-files');
  #rows = el('div');
  #status = el('small', { role: 'status' });
  #input = el('input', { type: 'file', multiple: true, hidden: true, ariaLabel: 'Files' });
  /**
   * The message's existing attachments, with their rows.
   * @type {[Received.File, HTMLElement][]}
   */
  #stored;
  /** @type {[File, HTMLElement][]} */
  #chosen = [];

  /** @param {Item} item */
  constructor(item) {
    this.#stored = item.files.map((file) => [file, this.#addRow(file.name)]);
    this.#input.onchange = () => {
      for (const file of this.#input.files ?? []) this.#chosen.push([file, this.#addRow(file.name)]);
      this.#input.value = ''; // so that the same file can be chosen again
    };
    const add = button('Add files', () => this.#input.click());
    fill(this.element, this.#rows, add, this.#input, ' ', this.#status);
  }

  /** @param {string} name */
  #addRow(name) {
    return this.#rows.appendChild(checkbox(`Send ${name}`, '', { checked: true }));
  }

  isChanged = () => ticked(this.#chosen).length > 0 || ticked(this.#stored).length < this.#stored.length;

  names = () => [...ticked(this.#stored), ...ticked(this.#chosen)].map((file) => file.name);

  /**
   * save uploads the new files and then calls run with all attachments. Closing the dialog cancels the upload.
   * @param {(files: Received.File[]) => Promise<unknown>} run
   */
  async save(run) {
    const kept = ticked(this.#stored);
    const added = ticked(this.#chosen);
    if (added.length === 0) return run(kept);
    const closing = new AbortController();
    theDialog().addEventListener('close', () => closing.abort(new Error('Nothing was changed.')), { once: true });
    fill(this.#status, 'Uploading…');
    try {
      const { uploadMore } = await uploading();
      await uploadMore(kept, added, closing.signal, run);
    } finally {
      fill(this.#status);
    }
  }
}

/** @template F @param {[F, HTMLElement][]} files */
const ticked = (files) => files.filter(([, row]) => row.querySelector(':checked')).map(([file]) => file);
