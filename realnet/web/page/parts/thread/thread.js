// The thread pane: a thread's root and replies, a composer and the Follow button. chat/routes.js opens and closes it.

/** @import { Conversation } from '../../chat/conversations.js' */
import { $, button, el, fill, reconcile, speak } from '../../lib/dom.js';
import { on, state } from '../../lib/state.js';
import { follow, isFollowing, onActivity } from '../../chat/activity.js';
import { summaryOf, whyNoText } from '../../chat/attachments.js';
import { Composer } from '../../chat/composer.js';
import { NO_CONVERSATION, isNewsOf } from '../../chat/conversations.js';
import { noteRoot } from '../../chat/drafts.js';
import { audienceOf, labelOf } from '../../chat/people.js';
import { linkToThread } from '../../chat/places.js';
import { rootOf } from '../../chat/span.js';
import { renderPlain } from '../../chat/text.js';
import { Timeline } from '../../chat/timeline.js';

export class ThreadPane {
  #timeline = new Timeline('Thread messages');
  composer = new Composer(this.#timeline);
  #title = el('h1', { id: 'thread-title', tabIndex: -1 });
  #subject = el('p.subject');
  #follow = button('', () => this.#toggleFollowing(), '.quiet');
  #footer = el('footer', this.composer.element);

  #conversation = NO_CONVERSATION;
  #root = 0;
  // The sequence number of the conversation's message that had the focus when the thread opened.
  #opener = 0;

  /** @param {() => void} close called when the user closes the pane. It eventually calls hide */
  constructor(close) {
    this.close = close;
    const closer = el('button.icon.close', { ariaLabel: 'Close thread', onclick: close });
    fill(
      $('thread'),
      el('header', el('div.titles', this.#title, this.#subject), this.#follow, closer),
      this.#timeline.element,
      this.#footer,
    );
    this.#timeline.onrender = () => this.#render();
    onActivity((id, seq) => id === this.#conversation.id && seq === this.#root && this.#render());
    on('changed', (c) => {
      if (!isNewsOf(c, this.#conversation)) return;
      this.#conversation = c;
      this.#render();
    });
    $('thread').onkeydown = ({ key, target, altKey, shiftKey, ctrlKey, metaKey }) => {
      if (
        key === 'ArrowLeft' &&
        /** @type {Element} */ (target).matches('article') &&
        !(altKey || shiftKey || ctrlKey || metaKey)
      )
        close();
    };
  }

  /**
   * @param {Conversation} c
   * @param {number} root
   * @param {number | undefined} seq the reply to scroll to
   * @param {string} visit
   */
  async show(c, root, seq, visit) {
    const from = /** @type {HTMLElement | null | undefined} */ (document.activeElement?.closest('#talk article'));
    if (from || c.id !== this.#conversation.id || root !== this.#root) this.#opener = Number(from?.dataset.seq) || 0;
    [this.#conversation, this.#root] = [c, root];
    $('thread').hidden = this.#footer.hidden = false;
    this.#title.focus();
    this.composer.show(c, root);
    const opening = this.#timeline.show(c, { root, seq, visit });
    this.#render();
    try {
      await opening;
    } catch (error) {
      if (this.#conversation.id !== c.id || this.#root !== root) return;
      this.#timeline.showHeading('This thread is unavailable', /** @type {Error} */ (error).message);
      this.#footer.hidden = this.#follow.hidden = true;
      this.#title.focus();
    }
  }

  // hide closes the pane. It returns the message that opened it, and whether the caller must move the focus.
  hide() {
    const hadFocus = $('thread').contains(document.activeElement) || document.activeElement === document.body;
    [this.#conversation, this.#root] = [NO_CONVERSATION, 0];
    this.#timeline.show(NO_CONVERSATION);
    $('thread').hidden = true;
    // Clear the root message's text, because a hidden pane wouldn't learn if that message were erased.
    fill(this.#subject);
    this.composer.show(NO_CONVERSATION);
    return { opener: this.#opener, hadFocus };
  }

  #isFollowing = () => isFollowing({ conversation: this.#conversation.id, seq: this.#root });

  #render() {
    const [c, root] = [this.#conversation, this.#root];
    if (!root) return;
    const m = this.#timeline.held(root);
    // A reply can't be a thread's root, so redirect to the thread that contains it.
    if (m && rootOf(m)) return location.replace(linkToThread(c.id, rootOf(m), root));
    noteRoot(m);
    fill(this.#title, 'Thread ', el('span', audienceOf(c)));
    // The subject line links to the root, which is off screen in a long thread.
    const subject = m ? [[linkToThread(c.id, root, root), labelOf(m.name), summaryOf(m) || whyNoText(m)]] : [];
    reconcile(this.#subject, subject, String, ([href, name, text]) =>
      el('a', { href, title: 'Go to the first message' }, el('span', `${name}: `), renderPlain(text)),
    );
    const label = this.#isFollowing() ? 'Unfollow' : 'Follow';
    if (this.#follow.textContent !== label) fill(this.#follow, label);
    this.#follow.title = this.#isFollowing()
      ? 'Stop marking new replies as unread'
      : 'Mark new replies as unread and show this thread in Threads';
    this.#follow.hidden = !c.member || !m;
  }

  async #toggleFollowing() {
    const stop = this.#isFollowing();
    const root = { conversation: this.#conversation.id, seq: this.#root };
    await follow(root, stop, this.#timeline.held(this.#root) ?? state);
    speak(stop ? 'You unfollowed this thread.' : 'You are following this thread.');
  }
}
