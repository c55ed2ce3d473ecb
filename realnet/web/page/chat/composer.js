// The composer: the text field for new messages, replies and edits. This file edits the draft, and delegates the other
// jobs:
//
//   drafts.js           storing drafts
//   composer_target.js  the message that the draft quotes or edits
//   submission.js       sending a text or running it as a command, once Enter has taken it
//   returned_texts.js   giving back a text that could not be sent

/** @import { Events } from '../lib/state.js' */
/** @import { Conversation, Message } from './conversations.js' */
/** @import { Draft } from './drafts.js' */
/** @import { Submission } from './submission.js' */
/** @import { Timeline } from './timeline.js' */
import { directed } from '../lib/direction.js';
import { button, confirm, el, fill, icon, showError, theDialog, toast, typeInto } from '../lib/dom.js';
import { emit, isGroup, isRoom, on, state } from '../lib/state.js';
import { isTouchScreen } from '../lib/touch.js';
import { textsIn } from '../net/sender.js';
import { textOf, withFiles } from './attachments.js';
import { ORIGINAL_OFFLINE, showTarget, whyRetargeted } from './composer_target.js';
import { NO_CONVERSATION, isNewsOf, isWritable, pushedMessage } from './conversations.js';
import { recoverDrafts } from './draft_backup.js';
import {
  confirmTarget,
  fetchAgain,
  isConfirmed,
  isDraftKey,
  loadDraft,
  retarget,
  saveDraft,
  targetOf,
} from './drafts.js';
import { LazySuggestions } from './lazy_suggestions.js';
import { endsInBlock } from './markup.js';
import { showGuests } from './guests.js';
import { showNamesake } from './namesake.js';
import { showSuspended } from './suspended.js';
import { picking, richViews, showHelp } from './on_demand.js';
import { fileNamesOf, finished } from './outgoing.js';
import { deletePending } from './pending_rows.js';
import { onPeople, titleOf } from './people.js';
import { showReadOnly, whyReadOnly } from './read_only.js';
import { giveBack, withReturned } from './returned_texts.js';
import { takeBack } from './row_actions.js';
import { looksLikeCommand, submit, whyTooLong, writtenIn } from './submission.js';

// IME is the keyCode of a key that an input method has handled. Safari sends it after the composition has ended.
const IME = 229;
// A user who types within this time after a text has come back is starting the next message, and hasn't noticed yet.
const NOTICE_MS = 1500;

/**
 * tool creates a toolbar button with a circled icon.
 * @param {string} label
 * @param {string} lines
 * @param {() => unknown} action
 * @param {`.${string}`} style
 */
const tool = (label, lines, action, style) =>
  Object.assign(button(icon(`M2.5 10a7.5 7.5 0 0 0 15 0a7.5 7.5 0 0 0-15 0${lines}`), action, style), {
    ariaLabel: label,
    title: label,
  });

let composers = 0;

// A Composer is the message input for one timeline, and lives as long as the tab. Its owner adds element to the
// document and calls show for each conversation or thread.
export class Composer {
  #quote = el('div.context');
  #readOnly = el('div.readonly');
  #guests = el('div.guests', { role: 'status' });
  #namesake = el('div.readonly');
  #suspended = el('div.readonly');
  #input = el('textarea', { rows: 1, dir: 'auto', ariaLabel: 'Message' });
  #send = el('button.primary', 'Send');
  #alsoLabel = el('span.name');
  #also = el('input', { type: 'checkbox' });
  #alsoRow = el('label.check', { hidden: true }, this.#also, this.#alsoLabel);
  #help = tool('Formatting and shortcuts', 'M8 8a2 2 0 1 1 3 1.7q-1 .5-1 1.5M10 13.8v.2', showHelp, '.icon.helps');
  #emoji = tool('Insert an emoji', 'M7 12a3.5 3.5 0 0 0 6 0M7.7 8v.2M12.3 8v.2', () => this.#pickEmoji(), '.icon');
  #form = el('form', { hidden: true }, this.#input, this.#alsoRow, this.#help, this.#emoji, this.#send);
  #inBlock = el(
    'small',
    { hidden: true },
    'In a code block, Enter starts a new line. Close the block with ``` to send.',
  );
  #typing = el('div.typing');
  element = el(
    'div.composer',
    this.#guests,
    this.#quote,
    this.#namesake,
    this.#suspended,
    this.#readOnly,
    this.#inBlock,
    this.#form,
    this.#typing,
  );
  /**
   * The draft's attachment tray, set by parts/upload/upload.js.
   * @type {import('../parts/upload/tray.js').Tray | undefined}
   */
  tray;
  /**
   * The control for scheduling the message, set by parts/later/later.js.
   * @type {import('../parts/later/send_later.js').SendLater | undefined}
   */
  later;
  /**
   * The notices above the field, set by parts/writing/notices.js.
   * @type {{show(c: Conversation, root: number, draft: Draft): void}[]}
   */
  notices = [];
  /**
   * The draft's link preview, set by parts/writing/link_watcher.js.
   * @type {import('../parts/writing/link_watcher.js').LinkWatcher | undefined}
   */
  preview;

  #timeline;
  #conversation = NO_CONVERSATION;
  #root = 0; // the root of the thread being replied to, or 0
  // A generation counter that show increments, so that a late response can detect that the user has navigated away.
  #shown = 0;
  /** @type {Draft} */
  #draft = { text: '' };
  #suggestions = new LazySuggestions(
    this.#input,
    () => this.#conversation,
    () => !this.#draft.edit,
  );
  // The value of #shown while a command that opens another conversation is running, and otherwise 0.
  #leaving = 0;
  #inputs = 0; // counts the changes to the field, so that a late question can detect that the user is typing
  /**
   * The text that has come back to the field since the last input, and when.
   * @type {Events['returned'][0] & {at: number} | undefined}
   */
  #justReturned;

  /**
   * @param {Pick<Timeline, 'composer' | 'held' | 'lastEditable' | 'lastMessage' | 'showLatest' |
   *   'selectLastInSight'>} timeline the timeline whose messages the composer replies to and edits
   */
  constructor(timeline) {
    composers++;
    if (composers === 1)
      [this.#quote.id, this.#form.id, this.#input.id, this.#send.id] = ['context', 'composer', 'text', 'send'];
    this.#timeline = timeline;
    timeline.composer = this;
    on('changed', (c) => isNewsOf(c, this.#conversation) && this.#changed(c));
    on('reconnected', () => this.#refreshTarget());
    on('erased', () => this.#refreshTarget());
    on('outbox', (box) => {
      const id = this.#draft.edit?.message.pending;
      if (id && !textsIn(box).some((line) => line.id === id)) this.#refreshTarget();
    });
    on('push', (push) => {
      const m = push.event.kind === 'EVENT_KIND_EDIT' && pushedMessage(push);
      if (m && m.conversation === this.#conversation.id) this.#retarget(m, m);
    });
    on('returned', (inField) => this.#showReturn(inField));
    // Reload the draft when another tab changes it.
    addEventListener('storage', ({ key }) => this.#conversation.name && isDraftKey(key) && this.load());
    addEventListener('resize', () => this.#render());
    on('opened', () => this.#render()); // an open thread narrows the composer
    onPeople(() => this.#render());
    this.#input.oninput = (event) => this.#edited(/** @type {InputEvent} */ (event).data);
    this.element.onkeydown = (event) => this.#keyPressed(event);
    this.#form.onsubmit = (event) => {
      event.preventDefault();
      this.submit();
      this.focus();
    };
  }

  /**
   * show switches the composer to a conversation, or to one of its threads if root is set, and loads the matching
   * draft.
   * @param {Conversation} c
   */
  show(c, root = 0) {
    this.#shown++;
    this.#root = root;
    this.#draft = loadDraft(c, root);
    this.#also.checked = false;
    this.#suggestions.close();
    this.#changed(c);
    showNamesake(this.#namesake, c);
    showSuspended(this.#suspended, c);
    this.#refreshTarget();
    this.offerFocus();
    if (c.name) recoverDrafts();
  }

  get conversation() {
    return this.#conversation;
  }

  // offerFocus focuses the field, except on a touch screen, where that would open the keyboard. It reports whether the
  // field has the focus.
  offerFocus() {
    if (!isTouchScreen()) this.focus();
    return document.activeElement === this.#input;
  }

  /**
   * compose starts a quoted reply to a message, or an edit of it.
   * @param {'reply' | 'edit'} kind
   * @param {Message} message
   */
  compose(kind, message) {
    if (this.#conversation.awaited) return toast(this.#conversation.awaited.why);
    const mayBePoll = kind === 'edit' && !message.pending && message.body.startsWith('Poll: ');
    if (!mayBePoll) return this.#setTarget(kind, message);
    const shown = this.#shown;
    richViews().then(({ editPoll }) => {
      if (this.#shown === shown && !editPoll(message, this.#conversation)) this.#setTarget(kind, message);
    }, showError);
    return undefined;
  }

  /** @param {'reply' | 'edit'} kind @param {Message} message */
  #setTarget(kind, message) {
    const { edit, ...rest } = this.#draft;
    confirmTarget(message);
    if (edit && edit.text !== textOf(edit.message)) toast('Save or cancel your edit first.');
    else
      this.#set(
        kind === 'edit' ? { ...rest, edit: { message, text: textOf(message) } } : { ...rest, replyTo: message },
      );
    this.focus();
  }

  focus() {
    this.#input.focus();
  }

  // cancel cancels the edit, or else the quoted reply. It reports whether either was active.
  cancel() {
    const { replyTo, edit, ...rest } = this.#draft;
    if (!this.#quote.firstChild) return false;
    this.#set({ ...rest, replyTo: edit && replyTo });
    this.focus();
    return true;
  }

  // load reloads the draft from storage and renders it.
  load() {
    const { replyTo } = this.#draft;
    this.#draft = loadDraft(this.#conversation, this.#root);
    // Keep the in-memory reply target if it is unchanged, because the stored draft omits the quoted text.
    if (this.#draft.replyTo?.index === replyTo?.index && this.#draft.replyTo?.seq === replyTo?.seq)
      this.#draft.replyTo = replyTo;
    else this.#refreshTarget();
    this.#render();
  }

  /** @param {Draft} draft */
  #set(draft) {
    this.#draft = draft;
    this.#render();
    saveDraft(this.#conversation, this.#root, draft);
  }

  /** @param {string | null} [inserted] */
  #edited(inserted) {
    const text = this.#input.value;
    const back = this.#justReturned;
    this.#justReturned = undefined;
    this.#inputs++;
    const isUnnoticed = back && performance.now() - back.at < NOTICE_MS;
    if (isUnnoticed && inserted && text === writtenIn(back.unsent) + inserted) {
      const rest = withoutText(this.#draft);
      this.#set(withReturned({ ...rest, text: rest.text + inserted }, back.unsent, back.why, back.wasEarly));
    } else {
      const { edit } = this.#draft;
      this.#set(edit ? { ...this.#draft, edit: { ...edit, text } } : { ...this.#draft, text });
    }
    if (!this.#draft.edit && text) emit('typed', this.#conversation, this.#root);
    this.#suggestions.load().catch(() => {}); // retried at the next keystroke
  }

  /**
   * showReturn shows a text that may have come back to this composer's draft.
   * @param {Events['returned'][0]} inField
   */
  #showReturn(inField) {
    if (!this.#conversation.name) return;
    const before = this.#input.value;
    this.#draft.replyTo ??= inField?.unsent.replyTo; // for load, because the stored draft omits the quoted text
    this.load();
    const isNew = inField?.why && this.#input.value !== before;
    if (isNew) this.#justReturned = { ...inField, at: performance.now() };
  }

  // render updates the composer from its draft. It pins the composer's height while measuring the field, because the
  // timeline would otherwise grow briefly and lose its scroll position at the bottom.
  #render() {
    if (!this.#conversation.name) return this.#renderTarget(); // clear the quote of a closed thread
    const input = this.#input;
    const written = writtenIn(this.#draft);
    this.element.style.minHeight = `${this.element.getBoundingClientRect().height}px`;
    for (const notice of this.notices) notice.show(this.#conversation, this.#root, this.#draft);
    showGuests(this.#guests, this.#conversation);
    this.#renderRights(Boolean(written || this.#draft.files));
    this.#renderTarget();
    this.#inBlock.hidden = this.#form.hidden || isTouchScreen() || !endsInBlock(written);
    this.tray?.show(this.#conversation, this.#root, this.#draft);
    this.later?.show(this.#conversation, this.#root, this.#draft);
    this.preview?.show(this.#conversation, this.#root, this.#draft);
    if (input.value !== written) {
      input.value = written;
      this.#suggestions.close();
    }
    directed(input, written);
    if (input.clientWidth) this.#fitField();
    this.element.style.minHeight = '';
  }

  #fitField() {
    const input = this.#input;
    const { scrollTop } = input;
    input.style.height = '';
    if (input.value) input.style.height = `${input.scrollHeight}px`;
    input.scrollTop = scrollTop;
  }

  /** @param {boolean} hasDraft */
  #renderRights(hasDraft) {
    const c = this.#conversation;
    const lines = whyReadOnly(c, this.#root, Boolean(this.#draft.edit));
    this.#form.hidden = lines.length > 0;
    this.#input.placeholder = this.#root ? 'Reply…' : placeholderFor(c);
    this.#input.ariaLabel = this.#root ? 'Reply in thread' : 'Message';
    this.#alsoRow.hidden = !this.#root || Boolean(this.#draft.edit || c.repliesOnly);
    if (this.#root)
      fill(
        this.#alsoLabel,
        isRoom(c) ? `Also send to ${titleOf(c)}` : `Also send ${c.group ? 'to the group DM' : 'as a direct message'}`,
      );
    if (lines.length > 0 && hasDraft) lines.push('Your draft');
    showReadOnly(
      this.#readOnly,
      lines,
      () => this.#conversation,
      () => this.#showDraft(),
    );
  }

  // showDraft shows the draft of a read-only conversation in a dialog and offers to discard it.
  #showDraft() {
    const { edit, text, returned } = this.#draft;
    confirm(
      'Your draft',
      withFiles([text, edit?.text].filter(Boolean).join('\n'), fileNamesOf(this.#draft)),
      'Discard',
      () => {
        this.tray?.clear();
        this.#set({ text: '', returned });
      },
    );
  }

  #renderTarget() {
    let target = isWritable(this.#conversation) ? targetOf(this.#draft) : undefined;
    const held = target && !target.body && this.#timeline.held(target.seq);
    if (target && held && held.index === target.index) target = held;
    const label = this.#draft.edit ? 'Save' : 'Send';
    if (this.#send.textContent !== label) fill(this.#send, label);
    showTarget(this.#quote, target, Boolean(this.#draft.edit), () => this.cancel());
  }

  /** @param {Message} old @param {Message | undefined} today */
  #retarget(old, today) {
    const was = this.#draft;
    const draft = retarget(was, old, today);
    if (JSON.stringify([draft.replyTo, draft.edit]) === JSON.stringify([was.replyTo, was.edit])) return;
    const why = whyRetargeted(was, draft);
    if (why) toast(why);
    this.#set(draft);
  }

  // refreshTarget refetches the messages that the draft quotes or edits. If the request fails, the draft is unchanged
  // and submit tries again.
  async #refreshTarget() {
    const shown = this.#shown;
    const c = this.#conversation;
    for (const target of isWritable(c) ? [this.#draft.edit?.message, this.#draft.replyTo] : []) {
      const today = target && (await fetchAgain(c.id, target).catch(() => null));
      if (target && today !== null && this.#shown === shown) this.#retarget(target, today);
    }
  }

  async #pickEmoji() {
    const { showPicker } = await picking();
    const { value, selectionStart, selectionEnd } = this.#input;
    // :name: isn't recognised as an emoji inside a word, so it may need a leading space. A lone + starts a reaction.
    const before = value.slice(0, selectionStart);
    const gap = before !== '+' && /[^\s*_~]$/.test(before) ? ' ' : '';
    showPicker(
      this.#emoji.getBoundingClientRect(),
      (emoji) => typeInto(this.#input, emoji[0] === ':' ? `${gap}${emoji} ` : emoji, selectionStart, selectionEnd),
      'Insert an emoji',
    );
  }

  /**
   * submit takes the draft out of the field and sends it. If due is set, it schedules the message for that time
   * instead. It must not wait for anything before it has taken the draft.
   */
  async submit(due = 0) {
    const { returned, ...draft } = this.#draft;
    const typed = finished(writtenIn(draft));
    if (!withFiles(typed, fileNamesOf(draft))) return draft.edit && this.#deleteEdited(draft.edit.message);
    if (!this.#conversation.name || this.tray?.blocksSending()) return;
    const isCommand = looksLikeCommand(draft, due);
    const whyEarly =
      this.#leaving === this.#shown ? 'The direct message is still opening.' : this.#conversation.awaited?.why;
    const tooLong = !isCommand && !whyEarly && whyTooLong(typed, draft);
    if (tooLong) return this.tray ? this.tray.offerForText(this.#input, tooLong) : toast(tooLong);

    const s = this.#submissionOf(draft, due);
    this.#justReturned = undefined;
    // A command leaves the quote for the next message.
    this.#set(isCommand ? { ...this.#draft, text: '' } : { ...withoutText(draft), returned });
    if (whyEarly) {
      giveBack(s.c, s.root, draft, `Not sent. ${whyEarly}`, true);
      return toast(`Not sent. ${whyEarly} Your text was kept.`);
    }
    const [shown, wasAlsoChecked] = [this.#shown, this.#also.checked];
    // What the user types after /dm is meant for that direct message.
    const leaves = isCommand && /^\/dm(\s|$)/i.test(typed);
    if (leaves) this.#leaving = shown;
    if (!draft.edit) this.#also.checked = false;
    const isSent = await submit(s);
    if (leaves && this.#leaving === shown) this.#leaving = 0;
    if (!isSent && s.isShown() && this.#input.value === writtenIn(s.draft)) this.#also.checked = wasAlsoChecked;
  }

  /** @param {Draft} draft @param {number} due @returns {Submission} */
  #submissionOf(draft, due) {
    const [c, root, shown, inputs] = [this.#conversation, this.#root, this.#shown, this.#inputs];
    const isShown = () => this.#shown === shown;
    return {
      id: crypto.randomUUID(),
      c,
      root,
      draft,
      due,
      placement: this.#also.checked && !c.repliesOnly ? 'PLACEMENT_BOTH' : 'PLACEMENT_THREAD',
      thread: root ? (this.#timeline.held(root) ?? state) : undefined,
      last: this.#timeline.lastMessage(),
      withPreview: this.preview?.take(),
      isShown,
      beforeAsking: () => {
        if (!isShown() || this.#inputs !== inputs || theDialog().open)
          throw new Error(
            'Not sent, because Parley has a question about this text. Send it again to see the question.',
          );
      },
      onPost: () => {
        if (!isShown()) return;
        const hasKeptQuote =
          looksLikeCommand(draft, due) && draft.replyTo && draft.replyTo.seq === this.#draft.replyTo?.seq;
        if (hasKeptQuote) this.#set({ ...this.#draft, replyTo: undefined });
        // Don't scroll for a scheduled message, because that would mark unseen messages as read.
        if (!due) this.#timeline.showLatest();
      },
    };
  }

  /**
   * deleteEdited offers to delete a message whose text the user has removed.
   * @param {Message} message
   */
  async #deleteEdited(message) {
    const endEdit = () => this.#draft.edit && this.cancel();
    if (message.pending) return deletePending(message.pending, endEdit);
    const inputs = this.#inputs;
    if (!isConfirmed(message)) await this.#refreshTarget();
    if (this.#draft.edit?.message.index !== message.index || this.#inputs !== inputs) return;
    return isConfirmed(message) ? takeBack(message, endEdit) : toast(ORIGINAL_OFFLINE);
  }

  /** @param {Conversation} c */
  #changed(c) {
    this.#conversation = c;
    emit('composing', this.#typing, c, this.#root);
    this.#render();
  }

  /** @param {KeyboardEvent} event */
  #keyPressed(event) {
    if (event.isComposing || event.keyCode === IME) return;
    const { key, shiftKey, altKey } = event;
    const command = event.ctrlKey || event.metaKey;
    const inField = event.target === this.#input;
    const plain = inField && !shiftKey && !altKey && !command;
    if (inField && this.#suggestions.takes(event, plain)) return event.preventDefault();
    const goesBack = inField && key === 'Tab' && shiftKey && !altKey && !command;
    if (goesBack && this.#timeline.selectLastInSight()) return event.preventDefault();
    const editable =
      plain && key === 'ArrowUp' && !this.#input.value && !targetOf(this.#draft) && this.#timeline.lastEditable();
    const breaksLine = () => isTouchScreen() || endsInBlock(this.#input.value.slice(0, this.#input.selectionStart));
    if (inField && key === 'Enter' && !shiftKey && (command || !breaksLine())) this.submit();
    else if (key === 'Escape' && this.#quote.firstChild) this.cancel();
    else if (editable) this.compose('edit', editable);
    else return;
    event.preventDefault();
  }
}

/**
 * withoutText returns what remains of a draft when the text in its field is taken. After an edit, that is the new
 * message which the edit had displaced.
 * @param {Draft} draft
 * @returns {Draft}
 */
const withoutText = ({ edit, ...rest }) => (edit ? rest : { text: '', returned: rest.returned });

/** @param {Conversation} c */
const placeholderFor = (c) =>
  c.awaited && c.name === '#' ? 'Message' : `Message ${isGroup(c) ? 'the group: ' : ''}${titleOf(c)}`;
