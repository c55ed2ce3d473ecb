// Notices when the user has finished a link, by pasting it or typing a space after it. A fetch tells the site about the
// link, so a half-typed link gets no preview. The preview's code needs a server anyway, and loads with the first link.

/** @import { Composer } from '../../chat/composer.js' */
/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Draft } from '../../chat/drafts.js' */
import { on } from '../../lib/state.js';
import { previewIn } from '../../chat/attachments.js';
import { loader } from '../../chat/on_demand.js';
import { panes } from '../../chat/routes.js';
import { linksIn, withKeptPreview } from './kept_preview.js';

const linkPreviews = loader('previews', () => import('../previews/previews.js'));

export class LinkWatcher {
  #input;
  /** @type {import('../previews/previews.js').PreviewField | undefined} */
  #field;
  /** @type {[Conversation, number, Draft] | undefined} */
  #shown;

  /** @param {Composer} composer */
  constructor(composer) {
    const input = /** @type {HTMLTextAreaElement} */ (composer.element.querySelector('textarea'));
    this.#input = input;
    input.addEventListener('paste', ({ clipboardData }) => {
      const pasted = clipboardData?.getData('text/plain') ?? '';
      setTimeout(() => this.#offer(pasted)); // once the text is in the field
    });
    input.addEventListener('input', (event) => {
      const { value, selectionEnd: caret } = input;
      const endsWord = /^\s\s?$/.test(value.slice(caret - 1, caret + 1));
      if (endsWord && /** @type {InputEvent} */ (event).inputType?.startsWith('insert'))
        this.#offer(value.slice(0, caret).split(/\s/).at(-2) ?? '');
    });
  }

  /** @param {Conversation} c @param {number} root @param {Draft} draft */
  show(c, root, draft) {
    this.#shown = [c, root, draft];
    if (this.#field) this.#field.show(c, root, draft);
    else if (draft.edit && previewIn(draft.edit.message)) this.#load();
  }

  /** @returns {((draft: Draft) => Draft) | undefined} */
  take() {
    if (this.#field?.hasDroppedPreview()) return (draft) => withKeptPreview(draft, '');
    return this.#field?.take();
  }

  /** @param {string} piece */
  async #offer(piece) {
    if (/:\/\/|www\./.test(piece)) (await this.#load())?.offer(piece);
  }

  async #load() {
    const part = await linkPreviews().catch(() => null); // the next link tries again
    if (part && !this.#field && this.#shown) {
      this.#field = new part.PreviewField(this.#input, linksIn);
      this.#field.show(...this.#shown);
    }
    return this.#field;
  }
}

function addWatchers() {
  for (const composer of [panes.composer, panes.thread?.composer, panes.threads?.composer]) {
    if (!composer || composer.preview) continue;
    composer.preview = new LinkWatcher(composer);
    if (composer.conversation.name) composer.load();
  }
}

on('opened', addWatchers);
addWatchers();
