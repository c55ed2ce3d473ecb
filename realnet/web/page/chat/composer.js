// The composer: the text field for new messages, replies and edits.

/** @import { Conversation, Message } from './conversations.js' */
/** @import { Draft } from './drafts.js' */
/** @import { Timeline } from './timeline.js' */
import { directed } from '../lib/direction.js';
import { utf8 } from '../lib/bytes.js';
import { button, confirm, el, fill, icon, reconcile, showError, toast, typeInto } from '../lib/dom.js';
import { emit, isGroup, isRoom, on, state } from '../lib/state.js';
import { isTouchScreen } from '../lib/touch.js';
import { correct, textsIn } from '../net/sender.js';
import { filesOf, renderBrief, textOf, withFiles } from './attachments.js';
import { NO_CONVERSATION, isNewsOf, isWritable, pushedMessage } from './conversations.js';
import { postDraft, recoverDrafts } from './draft_backup.js';
import {
  confirmTarget,
  fetchAgain,
  isConfirmed,
  isDraftKey,
  joinDrafts,
  loadDraft,
  retarget,
  saveDraft,
  targetOf,
} from './drafts.js';
import { LazySuggestions } from './lazy_suggestions.js';
import { leadingEmoji } from './lone_emoji.js';
import { endsInBlock } from './markup.js';
import { showGuests } from './guests.js';
import { MentionHint } from './mention_hint.js';
import { showNamesake } from './namesake.js';
import { showSuspended } from './suspended.js';
import { commanding, picking, richViews, showHelp } from './on_demand.js';
import { finished, outboxEntry } from './outgoing.js';
import { deletePending } from './pending_rows.js';
import { labelOf, onPeople, titleOf } from './people.js';
import { SLASH_COMMAND, mayPost, offerChoice, withAccountNames } from './questions.js';
import { showReadOnly, whyReadOnly } from './read_only.js';
import { takeBack } from './row_actions.js';

// IME is the keyCode of a key that an input method has handled. Safari sends it after the composition has ended.
const IME = 229;
const CHANGED_MEANWHILE =
  'The command did not run, because the draft changed before it had loaded. Your text was kept.';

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
  #hint = new MentionHint();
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
    this.#hint.element,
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
    on('unreached', (root) => (root === this.#root || (!this.#root && root !== state.thread)) && this.#hint.render());
    on('push', (push) => {
      const m = push.event.kind === 'EVENT_KIND_EDIT' && pushedMessage(push);
      if (m && m.conversation === this.#conversation.id) this.#retarget(m, m);
    });
    // Reload the draft when another tab changes it.
    addEventListener('storage', ({ key }) => this.#conversation.name && isDraftKey(key) && this.load());
    addEventListener('resize', () => this.#render());
    on('opened', () => this.#render()); // an open thread narrows the composer
    onPeople(() => this.#render());
    this.#input.oninput = () => this.#edited();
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
    if (c.name) recoverDrafts().then((hadBackups) => hadBackups && this.load());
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

  #edited() {
    const { edit } = this.#draft;
    const text = this.#input.value;
    this.#set(edit ? { ...this.#draft, edit: { ...edit, text } } : { ...this.#draft, text });
    if (!edit && text) emit('typed', this.#conversation, this.#root);
    this.#suggestions.load().catch(() => {}); // retried at the next keystroke
  }

  // render updates the composer from its draft. It pins the composer's height while measuring the field, because the
  // timeline would otherwise grow briefly and lose its scroll position at the bottom.
  #render() {
    if (!this.#conversation.name) return this.#renderTarget(); // clear the quote of a closed thread
    const input = this.#input;
    const { edit, text } = this.#draft;
    const written = edit?.text ?? text;
    this.element.style.minHeight = `${this.element.getBoundingClientRect().height}px`;
    this.#hint.show(this.#conversation);
    showGuests(this.#guests, this.#conversation);
    this.#renderRights(Boolean(written || this.#draft.files));
    this.#renderTarget();
    this.#inBlock.hidden = this.#form.hidden || isTouchScreen() || !endsInBlock(written);
    this.tray?.show(this.#conversation, this.#root, this.#draft);
    this.later?.show(this.#conversation, this.#root, this.#draft);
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
    const { edit, text } = this.#draft;
    confirm('Your draft', withFiles([text, edit?.text].filter(Boolean).join('\n'), this.#names()), 'Discard', () => {
      this.tray?.clear();
      this.#set({ text: '' });
    });
  }

  #renderTarget() {
    let target = isWritable(this.#conversation) && targetOf(this.#draft);
    const held = target && !target.body && this.#timeline.held(target.seq);
    if (target && held && held.index === target.index) target = held;
    const label = this.#draft.edit ? 'Save' : 'Send';
    if (this.#send.textContent !== label) fill(this.#send, label);
    const parts = target
      ? [[this.#draft.edit ? 'Editing' : `Replying to ${labelOf(target.name)}`, target.body], []]
      : [];
    reconcile(this.#quote, parts, String, ([title]) =>
      title && target
        ? el('p.quote', el('b', title), ' ', target.body && renderBrief(target))
        : button('Cancel', () => this.cancel(), '.quiet'),
    );
  }

  /** @param {Message} old @param {Message | undefined} today */
  #retarget(old, today) {
    const was = this.#draft;
    const draft = retarget(was, old, today);
    if (JSON.stringify([draft.replyTo, draft.edit]) === JSON.stringify([was.replyTo, was.edit])) return;
    if (was.edit && !draft.edit) toast('The message you were editing no longer exists. Your text was kept as a draft.');
    else if (was.edit?.message.pending && !draft.edit?.message.pending)
      toast('Your message has already been sent. Saving now edits it for everyone.');
    else if (was.replyTo && !draft.replyTo)
      toast('The message you were replying to no longer exists. Your draft was kept.');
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

  // names returns the names of the attachments that the message will have. An edit keeps the existing ones.
  #names() {
    const { edit, files = [] } = this.#draft;
    return (edit ? filesOf(edit.message) : files).map((f) => f.name);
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

  // unchanged returns a function that reports whether the composer still shows the same draft.
  #unchanged() {
    const now = () => [this.#shown, this.#input.value, this.#names()].join();
    const before = now();
    return () => now() === before;
  }

  /** submit sends the draft. If due is set, it schedules the message for that time instead. */
  async submit(due = 0) {
    const { edit } = this.#draft;
    const target = targetOf(this.#draft);
    const typed = finished(this.#input.value);
    const isEmpty = !withFiles(typed, this.#names());
    if ((isEmpty && !edit) || this.#lacksRecipient() || this.tray?.blocksSending()) return;
    if (target && !isConfirmed(target)) return this.#submitOnceConfirmed(target, due);
    const pending = edit?.message.pending;
    const endEdit = () => this.#draft.edit && this.cancel();
    if (isEmpty && pending) return deletePending(pending, endEdit);
    if (isEmpty && edit) return takeBack(edit.message, endEdit);

    const isSame = this.#unchanged();
    const mayBeCommand = !edit && !due && this.#names().length === 0;
    const emoji = leadingEmoji(typed.slice(1));
    if (mayBeCommand && emoji && typed === `+${emoji}`) return this.#react(emoji);
    // The name of a bot's command may have no letters, as in /911.
    const isCommand = mayBeCommand && (SLASH_COMMAND.test(typed) || /^\/[\d_-]+(\s|$)/.test(typed));
    const command =
      isCommand && (await (await commanding()).commandIn(typed, this.#conversation, this.#root, this.#placement()));
    if (command) return isSame() ? this.#runSlashCommand(command) : toast(CHANGED_MEANWHILE);
    const body = await withAccountNames(typed, edit?.message.body);
    if (body === null || !isSame()) return;
    const bytes = utf8(withFiles(body, this.#names())).length;
    if (bytes > state.hello.policy.maxBody) return this.#offerFile(bytes);
    /** @type {Parameters<typeof mayPost>[2]} */
    const correctCommand = (name, length) => isSame() && typeInto(this.#input, name, 0, length);
    const isWanted = (edit && !pending) || (await mayPost(this.#conversation, body, correctCommand));
    if (isWanted && isSame()) await (pending ? this.#correct(pending, body) : this.#post(body, due));
  }

  /** @returns {Sent.Placement} where a reply in this composer's thread appears */
  #placement() {
    return this.#also.checked && !this.#conversation.repliesOnly ? 'PLACEMENT_BOTH' : 'PLACEMENT_THREAD';
  }

  // lacksRecipient reports whether the conversation that the user addressed isn't open yet, and says so.
  #lacksRecipient() {
    const { awaited, name } = this.#conversation;
    const why = this.#leaving === this.#shown ? 'The direct message is still opening.' : awaited?.why;
    if (why) toast(`Not sent. ${why} Your text was kept.`);
    return Boolean(why) || !name;
  }

  /** @param {{run: () => Promise<unknown>, opensConversation?: boolean, posts?: boolean}} command */
  async #runSlashCommand({ run, opensConversation, posts }) {
    const shown = this.#shown;
    if (opensConversation) this.#leaving = shown;
    await this.#runCommand(async () => {
      await run();
      if (posts && this.#shown === shown) this.#also.checked = false;
    });
    if (opensConversation && this.#leaving === shown) this.#leaving = 0;
  }

  /**
   * react adds a reaction to the quoted message, or else to the last one.
   * @param {string} emoji
   */
  #react(emoji) {
    const [c, root] = [this.#conversation, this.#root];
    const m = this.#draft.replyTo ?? this.#timeline.lastMessage();
    return this.#runCommand(async () => (await commanding()).reactWith(emoji, c, root, m), true);
  }

  /**
   * runCommand runs a slash command. It clears the field first, because the command may open another conversation, and
   * restores the text if the command fails.
   * @param {() => Promise<unknown>} command
   * @param {boolean} [usesQuote] whether to clear and restore the quote as well
   */
  async #runCommand(command, usesQuote) {
    const [c, root, { text, replyTo }] = [this.#conversation, this.#root, this.#draft];
    this.#set({ ...this.#draft, text: '', replyTo: usesQuote ? undefined : replyTo });
    await command().catch((error) => {
      const since = loadDraft(c, root);
      saveDraft(c, root, joinDrafts({ ...since, text, replyTo: since.replyTo ?? replyTo }, since));
      if (usesQuote) this.#draft.replyTo ??= replyTo; // for load, because the stored draft omits the quoted text
      this.load();
      showError(error);
    });
  }

  /**
   * correct edits a message that is still in the outbox. If the message has meanwhile been delivered, it posts an
   * ordinary edit.
   * @param {string} id
   * @param {string} body
   */
  async #correct(id, body) {
    const isSame = this.#unchanged();
    if (await correct(id, body)) return isSame() && this.#draft.edit && this.cancel();
    await this.#refreshTarget();
    const { edit } = this.#draft;
    if (!edit || !isSame()) return;
    if (edit.message.pending)
      toast('Not saved, because this message may already have been delivered. Save again once it is sent.');
    else await this.#post(body);
  }

  /**
   * offerFile offers to attach an oversized message as a text file. It clears the field only after the file has been
   * added to the draft.
   * @param {number} bytes
   */
  async #offerFile(bytes) {
    const why = `This message is ${bytes.toLocaleString()} bytes long. The limit is ${state.hello.policy.maxBody.toLocaleString()}.`;
    const [isSame, text, files] = [this.#unchanged(), this.#input.value, this.#names().length];
    if (!text || !this.tray || this.tray.whyClosed()) return toast(why);
    if (
      !(await offerChoice(
        'Attach this text as a file?',
        `${why} Mentions in a file do not notify anyone.`,
        'Attach as a file',
      )) ||
      !isSame()
    )
      return;
    await this.tray.add([new File([text], 'message.txt', { type: 'text/plain' })]);
    if (this.#input.value === text && this.#names().length > files) typeInto(this.#input, '', 0, text.length);
  }

  /** @param {string} body */
  async #post(body, due = 0) {
    const [c, root] = [this.#conversation, this.#root];
    const { text, files, replyTo, edit } = this.#draft;
    const draft = { text: body, files, replyTo, edit };
    const entry = outboxEntry(c, root, draft, {
      whole: withFiles(body, this.#names()),
      due,
      placement: this.#placement(),
      // For a thread root that isn't loaded, state.index serves as an upper bound for its log index.
      target: targetOf(this.#draft) ?? (root ? (this.#timeline.held(root) ?? state) : undefined),
    });
    this.#set(edit ? { text, files, replyTo } : { text: '' });
    if (!edit) {
      this.#also.checked = false;
      // Don't scroll for a scheduled message, because that would mark unseen messages as read.
      if (!due) this.#timeline.showLatest();
    }
    try {
      await postDraft(c, root, draft, entry);
    } catch (error) {
      this.load();
      throw error;
    }
  }

  /** @param {Message} target @param {number} due @returns {Promise<void>} */
  async #submitOnceConfirmed(target, due) {
    const [shown, text] = [this.#shown, this.#input.value];
    await this.#refreshTarget();
    if (this.#shown !== shown || this.#input.value !== text) return;
    // The message being quoted or edited no longer exists, and refreshTarget has already told the user.
    if (targetOf(this.#draft)?.index !== target.index) return;
    if (isConfirmed(target)) return this.submit(due);
    toast('Not sent, because the original message cannot be loaded while you are offline. Your draft was kept.');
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

/** @param {Conversation} c */
const placeholderFor = (c) =>
  c.awaited && c.name === '#' ? 'Message' : `Message ${isGroup(c) ? 'the group: ' : ''}${titleOf(c)}`;
