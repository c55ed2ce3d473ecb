// Writing: the text field, replies and edits.

/** @import { Conversation, Message } from './conversations.js' */
/** @import { Timeline } from './timeline.js' */
import { ask } from './connection.js';
import { NO_CONVERSATION, isNewsOf, isWritable } from './conversations.js';
import { button, el, fill, reconcile, toast } from './dom.js';
import { showNamesake } from './namesake.js';
import { changeRoom } from './rooms.js';
import { aboutMessage, post } from './sender.js';
import { isRoom, on, state, store, stored } from './state.js';
import { utf8 } from './text.js';

const isTouchScreen = () => matchMedia('(pointer: coarse)').matches;

// A Composer lives as long as the page. Its owner puts element into the document, and calls show for each conversation.
export class Composer {
  #quote = el('div.context');
  #readOnly = el('div.readonly');
  #namesake = el('div.readonly');
  #input = el('textarea', { rows: 1, dir: 'auto', ariaLabel: 'Message' });
  #send = el('button.primary', 'Send');
  #form = el('form', { hidden: true }, this.#input, this.#send);
  element = el('div.composer', this.#quote, this.#namesake, this.#readOnly, this.#form);

  #timeline;
  #conversation = NO_CONVERSATION;
  #draftName = '';
  /** @type {{kind: 'reply' | 'edit', message: Message} | undefined} what is being replied to, or edited */
  #context;
  #completed = ''; // the text at the last Tab: a second Tab leaves the field

  /** @param {Timeline} timeline whose messages it replies to and edits */
  constructor(timeline) {
    this.#timeline = timeline;
    timeline.composer = this;
    on('changed', (c) => isNewsOf(c, this.#conversation) && this.#changed(c));
    this.#input.oninput = () => this.#edited();
    this.#input.onkeydown = (event) => this.#keyPressed(event);
    this.#form.onsubmit = (event) => {
      event.preventDefault();
      this.#submit();
      this.focus();
    };
  }

  /**
   * show goes on with the draft for c. A second composer for the same conversation needs a draftName of its own.
   * @param {Conversation} c
   */
  show(c, draftName = '') {
    this.#draftName = draftName;
    this.#changed(c);
    showNamesake(this.#namesake, c);
    this.compose();
  }

  /**
   * compose begins a reply or an edit. Without arguments it goes back to the draft.
   * @param {'reply' | 'edit'} [kind] @param {Message} [message]
   */
  compose(kind, message) {
    const context = this.#context = kind && message && { kind, message };
    this.#setText(context?.kind === 'edit' ? context.message.body : stored(this.#draftKey()));
    fill(this.#send, kind === 'edit' ? 'Save' : 'Send');
    fill(this.#quote, context && [
      el('p.quote', el('b', kind === 'edit' ? 'Editing' : `Replying to ${context.message.name}`), ' ', el('bdi', context.message.body.slice(0, 200))),
      button('Cancel', () => this.compose(), '.quiet'),
    ]);
    if (kind || !isTouchScreen()) this.focus();
  }

  focus() {
    this.#input.focus();
  }

  #draftKey = () => `draft ${this.#conversation.name}${this.#draftName && `/${this.#draftName}`}`;

  /** @param {string} text */
  #setText(text) {
    this.#input.value = text;
    this.#edited();
  }

  #edited() {
    const input = this.#input;
    input.style.height = '';
    if (input.value && input.scrollHeight) input.style.height = `${input.scrollHeight}px`;
    if (this.#context?.kind !== 'edit') store(this.#draftKey(), input.value);
  }

  async #submit() {
    const body = this.#input.value.trimEnd();
    const c = this.#conversation;
    const { maxBody } = state.hello.policy;
    const bytes = utf8(body).length;
    if (!body) return;
    if (bytes > maxBody) return toast(`This text has ${bytes.toLocaleString()} bytes. A message can have ${maxBody.toLocaleString()}.`);

    const was = this.#context;
    /** @type {Sent.Send} */
    const send = { to: c.name, toUid: isRoom(c) ? c.id : c.partner, body };
    /** @type {Command} */
    const command = was?.kind === 'edit'
      ? { edit: { in: { id: c.id }, seq: was.message.seq, body } }
      : { send: { ...send, replyTo: was?.message.seq } };
    this.#setText('');
    this.compose();
    if (command.send) this.#timeline.showLatest();
    try {
      await post(command, body, c.name, was && aboutMessage(was.message, { send }));
    } catch (error) {
      this.compose(was?.kind, was?.message);
      this.#setText(body);
      throw error;
    }
  }

  #nameBegun() {
    const { value, selectionStart } = this.#input;
    return value !== this.#completed && value.slice(0, selectionStart).match(/(?:^|\s)@([\w.-]{1,32})$/)?.[1];
  }

  /** @param {string} prefix */
  async #completeName(prefix) {
    const input = this.#input;
    const end = input.selectionStart;
    const text = this.#completed = input.value;
    const { names } = (await ask({ list: { prefix, limit: 8 } })).page;
    if (input.value !== text) return;
    if (names.length !== 1) return toast(names.join(', ') || 'No name begins like that.');
    input.setRangeText(`${names[0]} `, end - prefix.length, end, 'end');
    this.#edited();
  }

  /** @param {Conversation} c */
  #changed(c) {
    this.#conversation = c;
    this.#form.hidden = !isWritable(c);
    this.#input.placeholder = `Message ${c.name}`;
    reconcile(this.#readOnly, whyReadOnly(c), String,
      (text) => (text === 'Join' ? button(text, () => changeRoom('JOIN', this.#conversation), '.primary') : el('p', text)));
  }

  /** @param {KeyboardEvent} event */
  #keyPressed(event) {
    if (event.isComposing) return;
    const prefix = event.key === 'Tab' && !event.shiftKey && this.#nameBegun();
    const editable = event.key === 'ArrowUp' && !event.altKey && !this.#input.value && this.#timeline.lastEditable();
    if (event.key === 'Enter' && !event.shiftKey && !isTouchScreen()) this.#submit();
    else if (prefix) this.#completeName(prefix);
    else if (event.key === 'Escape' && this.#context) this.compose();
    else if (editable) this.compose('edit', editable);
    else return;
    event.preventDefault();
  }
}

/** @param {Conversation} c */
function whyReadOnly(c) {
  if (isWritable(c)) return [];
  if (!isRoom(c)) return ['This account was deleted.'];
  if (c.gone) return ['You are no longer in this room.'];
  return c.archived ? ['This room is archived.'] : [`You are reading ${c.name} without being a member.`, 'Join'];
}
