// Lists two kinds of text above a composer's field: those that have come back while the user was writing another
// (chat/returned_texts.js), and those that are slow to reach the outbox (chat/submission.js).

/** @import { Composer } from '../../chat/composer.js' */
/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Draft, Returned } from '../../chat/drafts.js' */
import { button, el, reconcile } from '../../lib/dom.js';
import { on } from '../../lib/state.js';
import { renderClip } from '../../chat/attachments.js';
import { joinDrafts, loadDraft, orNone, saveDraft } from '../../chat/drafts.js';
import { uploading } from '../../chat/on_demand.js';
import { submissions, writtenIn } from '../../chat/submission.js';

const SHOWN_LENGTH = 200;

export class UnsentTexts {
  element = el('div.returned', { role: 'status' });
  #composer;
  #root = 0;
  /** @type {Returned[]} */
  #returned = [];

  /** @param {Composer} composer */
  constructor(composer) {
    this.#composer = composer;
    on('submitting', () => this.#render());
  }

  /** @param {Conversation} _ @param {number} root @param {Draft} draft */
  show(_, root, { returned = [] }) {
    this.#root = root;
    this.#returned = returned;
    this.#render();
  }

  #render() {
    const pending = [...submissions]
      .filter((s) => s.isSlow && s.c.name === this.#composer.conversation.name && s.root === this.#root)
      .map(({ id, draft }) => ({ id, text: writtenIn(draft), why: '' }));
    reconcile(
      this.element,
      [...this.#returned, ...pending],
      ({ id }) => id,
      (unsent) => this.#renderRow(unsent),
    );
  }

  /** @param {Returned} unsent */
  #renderRow(unsent) {
    const { id, text, why, files = [] } = unsent;
    const discard = async () => {
      this.#remove(id);
      for (const file of files) (await uploading()).forget(file.id);
    };
    return el(
      'div.absent',
      el(
        'p',
        el('bdi', text.slice(0, SHOWN_LENGTH), text.length > SHOWN_LENGTH && '…'),
        files.map((file) => renderClip(file.name)),
        el('small', why || 'Pending'),
      ),
      why &&
        el(
          'div.buttons',
          button('Edit', () => this.#remove(id, unsent), '.quiet'),
          button('Discard', discard, '.quiet'),
        ),
    );
  }

  /**
   * @param {string} id
   * @param {Returned} [kept] the text to move into the field
   */
  #remove(id, kept) {
    const c = this.#composer.conversation;
    const { returned = [], ...rest } = loadDraft(c, this.#root);
    const front = {
      text: kept?.text ?? '',
      files: kept?.files,
      replyTo: kept?.replyTo ?? rest.replyTo,
      edit: rest.edit,
    };
    saveDraft(c, this.#root, joinDrafts(front, { ...rest, returned: orNone(returned.filter((r) => r.id !== id)) }));
    this.#composer.load();
    this.#composer.focus();
  }
}
