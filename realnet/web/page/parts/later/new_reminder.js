// Creates a reminder from the form, or from a command such as "/remind me to water the plants in 2 hours".

/** @import { Conversation } from '../../chat/conversations.js' */
import { dialog, el, form, offerCancel, showError } from '../../lib/dom.js';
import { isRoom, state } from '../../lib/state.js';
import { showLater } from '../../chat/activity_lists.js';
import { findPerson, isWritable, joined } from '../../chat/conversations.js';
import { audienceOf, titleOf } from '../../chat/people.js';
import { asOthersRead, checkSize, ending, postReminder, textField } from './forms.js';
import { splitReminder } from './reminder_line.js';
import { TimeField, hereAndNow, understand, whenText } from './time_field.js';
import { readTime } from './times.js';

const HINT = 'Enter a time here, or in the text: “water the plants in 2 hours”.';
// HERE matches a first word that stands for the current conversation.
const HERE = /^(?:(?:@|this )?(?:here|channel)|@everyone|this room)[,:]?(?:\s+|$)/i;

/** @param {string} line */
const withoutCommand = (line) => line.replace(/^\s*\/remind(?!\S)/i, '').trim();

/**
 * splitRecipient splits off a leading "me", "#room" or "@name". to is empty for "me".
 * @param {string} line
 */
function splitRecipient(line) {
  const [, name = '', rest = ''] = withoutCommand(line).match(/^(?:(me|[#@]\S+)(?:\s+|$))?([\s\S]*)$/i) ?? [];
  return { name, to: /^me$/i.test(name) ? '' : name, rest };
}

/**
 * partsOf splits a line into recipient, time and text. It throws unless it finds both a text and a time, although that
 * time may still be invalid.
 * @param {string} line
 */
function partsOf(line) {
  const { to, rest } = splitRecipient(line);
  const context = hereAndNow();
  const { at, text, doubt } = splitReminder(rest, context);
  if (doubt) throw doubt;
  if (!text.trim() || readTime(at, context).error?.cause === 'unknown')
    throw new Error('Enter a description and a time, such as “water the plants in 2 hours”.');
  const hasFiller = rest.trimStart().startsWith(at) && !/\s--\s/.test(rest); // as in "tomorrow to call Bob"
  return { to, at, text: hasFiller ? text.trim().replace(/^to\s+/, '') : text.trim() };
}

/**
 * parseReminder parses a whole line, with or without /remind. to is "#room", "@name", or empty for the user. On failure
 * it throws an Error whose message includes a valid example.
 * @param {string} line
 */
export function parseReminder(line) {
  const { to, at, text } = partsOf(line);
  return { to, text, ...understand(at, { mayRepeat: true }) };
}

class ReminderForm {
  #end = ending();
  /** @type {Conversation[]} */
  #targets = joined()
    .filter((c) => (isRoom(c) || c.group) && isWritable(c) && !c.repliesOnly)
    .sort((a, b) => a.name.localeCompare(b.name));
  #whom = el(
    'select',
    el('option', 'Only me'),
    this.#targets.map((c) => el('option', titleOf(c))),
  );
  /**
   * The name at the start of the text after the recipient has been moved out of it, such as @bob in "#ops @bob is
   * away". It must stay in the text. It is null until a recipient has been moved.
   * @type {string | null}
   */
  #keptName = null;
  #isRecipientUnknown = false; // whether the user has been asked to correct the recipient
  #text;
  #time;
  #node;

  /** @param {string} line */
  constructor(line) {
    const text = textField('Text', line, true);
    this.#text = /** @type {HTMLTextAreaElement} */ (text.querySelector('textarea'));
    this.#time = new TimeField('When', { mayRepeat: true, ifEmpty: () => this.#preview() });
    this.#text.oninput = this.#time.refresh;
    const fields = [text, el('label.field', 'For', this.#whom), this.#time.element, this.#time.examples()];
    this.#node = form(fields, 'Set reminder', () => this.submit());
    this.#node.classList.toggle('unsaved', line !== '');
  }

  isShown = () => Boolean(this.#node.closest('dialog[open]'));

  show() {
    dialog('New reminder', this.#node);
    this.#time.watch();
    this.#text.focus();
  }

  /**
   * offerFor shows the form with a conversation as the recipient, so that the user can confirm or change it.
   * @param {Conversation} c
   */
  offerFor(c) {
    const mayPostHere = isWritable(c) && !c.repliesOnly;
    if (mayPostHere && c.partner !== state.me.uid) {
      const known = this.#targets.findIndex((other) => other.name === c.name);
      this.#whom.selectedIndex = known < 0 ? this.#addTarget(c) : known + 1;
      const note = el('p.hint', `This reminder will be posted to ${audienceOf(c)} under your name.`);
      this.#node.prepend(note);
      this.#whom.onchange = () => note.remove();
    }
    this.#keptName = splitRecipient(this.#text.value).name;
    this.show();
    offerCancel();
    try {
      this.#moveTime();
      if (!mayPostHere) throw new Error(`You cannot post in ${titleOf(c)}. Choose who the reminder is for.`);
    } catch (error) {
      showError(/** @type {Error} */ (error));
    }
  }

  // line returns the text, prefixed with "me" if parseReminder would otherwise take its first word for the recipient.
  #line() {
    const { value } = this.#text;
    return splitRecipient(value).name === this.#keptName ? `me ${value}` : value;
  }

  // preview describes the reminder that will be set if the user enters no separate time.
  #preview() {
    try {
      const { to, text, ...when } = parseReminder(this.#line());
      return `${whenText(when)}${to && `, for ${to}`}: “${text}”`;
    } catch {
      return HINT;
    }
  }

  // moveRecipient moves a leading name from the text into its own field.
  async #moveRecipient() {
    const { name, to, rest } = splitRecipient(this.#text.value);
    const isRecipient = name !== '' && name !== this.#keptName;
    this.#isRecipientUnknown = isRecipient; // remains set if the lookup throws
    if (!isRecipient) return;
    this.#whom.selectedIndex = to ? await this.#optionFor(to) : 0;
    this.#isRecipientUnknown = false;
    this.#text.value = rest;
    this.#keptName = splitRecipient(rest).name;
  }

  // moveTime moves the time from the text into its own field.
  #moveTime() {
    const line = this.#line();
    // Strip the "to" of "me to call Bob" now. If the line has no time, partsOf throws and the form shows the text as it
    // is.
    if (this.#keptName !== null) this.#text.value = this.#text.value.replace(/^to\s+/, '');
    const { at, text } = partsOf(line);
    this.#text.value = text;
    this.#time.type(at);
  }

  /** @param {string} to "#room" or "@name" */
  async #optionFor(to) {
    const known = this.#targets.findIndex((c) => c.name.toLowerCase() === to.toLowerCase());
    if (known >= 0) return known + 1;
    const c = to.startsWith('@') && (await findPerson(to.slice(1)));
    if (!c) throw new Error(`You cannot post in ${to}. Check the name, or join the room first.`);
    return c.partner === state.me.uid ? 0 : this.#addTarget(c);
  }

  /** addTarget adds a recipient to the menu and returns its index. @param {Conversation} c */
  #addTarget(c) {
    this.#whom.append(el('option', titleOf(c)));
    return this.#targets.push(c);
  }

  // submit sets the reminder and reports whether it did.
  async submit() {
    if (this.#time.isEmpty() || this.#isRecipientUnknown) await this.#moveRecipient();
    if (this.#time.isEmpty()) this.#moveTime();
    const when = this.#time.value();
    const target = this.#targets[this.#whom.selectedIndex - 1];
    const typed = this.#text.value.trim();
    const body = target ? await asOthersRead(typed, target, () => this.show()) : typed;
    if (body === null) return false;
    if (!body) throw new Error('Enter a description for the reminder.');
    checkSize(body, !target);
    await postReminder(when, { body }, target);
    if (this.isShown()) this.#end();
    return true;
  }
}

export const newReminder = () => new ReminderForm('').show();

/**
 * remind sets a reminder from a typed line. If that fails, it opens the form with the line, so that the text is never
 * lost. "here" and "channel" may also start an ordinary sentence, so they always open the form.
 * @param {string} line
 * @param {Conversation} c the conversation in which the line was typed
 * @param {() => void} [beforeAsking] throws if the form would interrupt the user's next message
 */
export async function remind(line, c, beforeAsking = () => {}) {
  const typed = withoutCommand(line);
  if (typed === 'list') return showLater();
  if (HERE.test(typed)) {
    beforeAsking();
    return new ReminderForm(typed.replace(HERE, '')).offerFor(c);
  }
  const reminder = new ReminderForm(typed);
  try {
    if (!typed || !(await reminder.submit())) reminder.show();
  } catch (error) {
    if (!reminder.isShown()) beforeAsking();
    reminder.show();
    showError(/** @type {Error} */ (error));
  }
}
