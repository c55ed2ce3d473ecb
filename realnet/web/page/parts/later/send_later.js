// The composer's scheduling controls: the button next to Send, and a status line for the items scheduled in its
// conversation or thread.

/** @import { Composer } from '../../chat/composer.js' */
/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Draft } from '../../chat/drafts.js' */
import { button, el, fill, icon, showError, theDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { on } from '../../lib/state.js';
import { showLater } from '../../chat/activity_lists.js';
import { NO_CONVERSATION } from '../../chat/conversations.js';
import { audienceOf } from '../../chat/people.js';
import { askSendTime } from './forms.js';
import { allItems, isFor, isStuck, onItems } from './items.js';
import { dueText } from './time_field.js';

export class SendLater {
  #button = Object.assign(
    button(icon('m6 8 4 4 4-4'), () => this.#offer(), '.send-later'),
    { ariaLabel: 'Schedule for later', title: 'Send later', ariaHasPopup: 'dialog', hidden: true },
  );
  #words = el('span');
  #line = el('p.scheduled', { hidden: true }, this.#words, ' ', button('Show', showLater, '.link'));
  #composer;
  #conversation = NO_CONVERSATION;
  #root = 0;
  /** @type {Draft} */
  #draft = { text: '' };

  /** @param {Composer} composer */
  constructor(composer) {
    const form = /** @type {HTMLFormElement} */ (composer.element.querySelector('form'));
    this.#composer = composer;
    form.querySelector('.primary')?.after(this.#button);
    composer.element.prepend(this.#line);
    form.addEventListener('keydown', (event) => {
      const isShortcut = event.key === 'Enter' && event.shiftKey && (event.ctrlKey || event.metaKey);
      if (!isShortcut || event.isComposing || this.#button.hidden) return;
      event.preventDefault();
      this.#offer();
    });
    onItems(() => this.#render());
    on('zoneChanged', () => this.#render());
  }

  /** @param {Conversation} c @param {number} root @param {Draft} draft */
  show(c, root, draft) {
    this.#conversation = c;
    this.#root = root;
    this.#draft = draft;
    this.#render();
  }

  #render() {
    const here = allItems().filter(
      (item) => isFor(item, this.#conversation) && (!this.#root || item.replyTo === this.#root),
    );
    const stuck = here.filter(isStuck).length;
    const waiting = here.filter((item) => item.due);
    const next = waiting.length > 0 && dueText(waiting[0].due);
    const text = stuck
      ? `${count(stuck, 'scheduled message was', 'scheduled messages were')} not sent.`
      : next && `${count(waiting.length, 'message')} scheduled${waiting[1] ? ', the next' : ''} for ${next}.`;
    this.#button.hidden = Boolean(this.#draft.edit);
    this.#line.hidden = !text;
    this.#line.classList.toggle('trouble', stuck > 0);
    if (this.#words.textContent !== (text || '')) fill(this.#words, text);
  }

  #offer() {
    if (!this.#draft.text.trim() && !this.#draft.files) {
      this.#composer.focus();
      return toast('Write your message first, then choose when to send it.');
    }
    const place = () => [this.#conversation.name, this.#root].join();
    const before = place();
    // Submit only after this dialog's close event, because the composer may open a confirmation dialog that must not
    // receive that event.
    const submit = (/** @type {number} */ due) => {
      this.#composer.offerFocus();
      if (place() === before && !this.#draft.edit) this.#composer.submit(due).catch(showError);
    };
    askSendTime(
      (due) => theDialog().addEventListener('close', () => submit(due), { once: true }),
      el(
        'p.hint',
        `To ${audienceOf(this.#conversation)}${this.#root ? ', in this thread' : ''}. Only you can see it until then.`,
      ),
    );
  }
}
