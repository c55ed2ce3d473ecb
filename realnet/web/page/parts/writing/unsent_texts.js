// Lists two kinds of text above a composer's field: those that have come back while the user was writing another
// (chat/returned_texts.js), and those that are slow to reach the outbox (chat/submission.js).

/** @import { Composer } from '../../chat/composer.js' */
/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Draft, Returned } from '../../chat/drafts.js' */
import { button, confirm, el, reconcile } from '../../lib/dom.js';
import { on } from '../../lib/state.js';
import { renderClip, withFiles } from '../../chat/attachments.js';
import { NO_CONVERSATION } from '../../chat/conversations.js';
import { joinDrafts, loadDraft, orNone, saveDraft } from '../../chat/drafts.js';
import { uploading } from '../../chat/on_demand.js';
import { fileNamesOf } from '../../chat/outgoing.js';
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

/**
 * offerDraft shows the draft of a first message to a deleted account, and offers to discard it. The sidebar lists such
 * a draft, but no composer can show it.
 * @param {string} name
 */
export function offerDraft(name) {
  const c = { ...NO_CONVERSATION, name };
  const draft = loadDraft(c, 0);
  const written = [...(draft.returned ?? []), draft]
    .map((one) => withFiles(one.text, fileNamesOf(one)))
    .join('\n')
    .trim();
  if (written) confirm('Your draft is for a deleted account', written, 'Discard', () => saveDraft(c, 0, { text: '' }));
}
