// The dialog of one form. It is updated in place, so that a change by the bot disturbs neither the focus nor the typing.

/** @import { Control } from './inputs.js' */
/** @import { Item } from './items.js' */
import { button, dialog, el, fill, reconcile } from '../../lib/dom.js';
import { labelOf } from '../../chat/people.js';
import { renderText } from '../../chat/text.js';
import { answersTo, keepAnswer } from './answers.js';
import { renderButton, whenConfirmed } from './buttons.js';
import { describeValue, focusInput, isSupported, renderInput } from './inputs.js';

/** @typedef {Received.FormField & {key: string}} Field key identifies the field across the bot's updates */

/** @param {Received.FormField[]} fields @returns {Field[]} */
function withKeys(fields) {
  const uses = new Map();
  return fields.map((field) => {
    const name = JSON.stringify([field.button?.blockId, field.button?.actionId, field.button?.input?.kind]);
    uses.set(name, (uses.get(name) ?? 0) + 1);
    return { ...field, key: name + uses.get(name) };
  });
}

let lastID = 0;

export class FormView {
  #list = el('fieldset.bot-fields');
  #earlier = el('div.bot-earlier');
  #problem = el('p.bot-error', { role: 'alert' });
  #status = el('small', { role: 'status' });
  #submit = el('button.primary');
  #cancel;
  node;

  /** @type {Field[]} */
  #fields = [];
  /** @type {Map<string, Control>} */
  #controls = new Map();
  #send;

  /**
   * @param {Item} item
   * @param {(index?: number) => Promise<boolean>} send clicks a field, or submits the form
   * @param {() => unknown} discard
   */
  constructor(item, send, discard) {
    this.item = item;
    this.#send = send;
    this.#cancel = button('', discard);
    const footer = el('div.buttons', this.#submit, this.#cancel, this.#status);
    this.node = el('form.bot-form', this.#problem, this.#list, this.#earlier, footer);
    this.node.onsubmit = (event) => {
      event.preventDefault();
      if (this.item.form?.submit) send();
    };
    // The answers outlast the dialog, so it needs no warning about unsaved changes.
    this.node.oninput = (event) => event.stopPropagation();
  }

  // open shows the form in the dialog.
  open() {
    dialog(`${this.item.form?.title}`, this.node);
    focusInput(this.#list.querySelector('.invalid') ?? this.#list);
  }

  values = () => this.#fields.map(({ key }) => ({ items: this.#controls.get(key)?.read() }));

  /**
   * @param {Item} item
   * @param {{isBusy: boolean, isGone: boolean, problem: string, invalid?: number}} state invalid is the index of the
   *   field that the problem is about
   */
  update(item, { isBusy, isGone, problem, invalid }) {
    const { title = '', submit = '', close = '', fields = [] } = item.form ?? {};
    const wasBusy = this.#list.disabled;
    this.item = item;
    this.#fields = withKeys(fields);
    for (const key of this.#controls.keys()) if (!this.#fields.some((f) => f.key === key)) this.#controls.delete(key);
    reconcile(
      this.#list,
      this.#fields,
      (field) => JSON.stringify({ ...field, error: '' }),
      (field) => this.#render(field),
    );
    this.#fields.forEach((field, i) => showFieldError(this.#list.children[i], i === invalid ? problem : field.error));
    this.#showEarlierAnswers();
    const bot = labelOf(item.botName);
    setText(this.#problem, (invalid === undefined && problem) || item.text);
    setText(this.#status, isBusy ? `Waiting for ${bot}…` : `From ${bot}`);
    setText(this.#cancel, isGone ? 'Discard' : close || 'Cancel');
    setText(this.#submit, submit);
    this.#submit.hidden = !submit;
    this.#submit.ariaBusy = isBusy ? 'true' : null;
    if (isBusy && this.#list.contains(document.activeElement)) this.#submit.focus();
    this.#list.disabled = isBusy;
    if (!this.node.isConnected) return;
    fill(/** @type {Element} */ (document.getElementById('dialog-title')), title);
    const rejected = wasBusy && !isBusy && this.#list.querySelector('.invalid');
    if (rejected) focusInput(rejected);
    if (wasBusy && !isBusy) (rejected || this.#problem).scrollIntoView({ block: 'center' });
  }

  /** @param {Field} field */
  #render({ key, text, button: b, hint, required, sends }) {
    const send = () => this.#send(this.#fields.findIndex((field) => field.key === key));
    const node = el('div', text && renderText(text));
    if (!b) return node;
    const { input } = b;
    if (!isSupported(input)) {
      node.append(el('div.bot-buttons', el('div', renderButton(b, true, send))));
      return node;
    }
    const control = renderInput(b.label, input, {
      value: answersTo(this.item)[key]?.value ?? input.initial,
      isRequired: required,
      onChange: (value) => keepAnswer(this.item, key, { label: b.label, value, text: describeValue(input, value) }),
      send: sends && (() => whenConfirmed(b, send)),
    });
    // The ID stays the same when the bot changes the field, which lets reconcile restore the focus.
    const old = this.#controls.get(key)?.node.querySelector(':scope > :is(input, select, textarea)');
    const [label, box] = control.node.children;
    if (old && label instanceof HTMLLabelElement) label.htmlFor = box.id = old.id;
    this.#controls.set(key, control);
    const notes = el(
      'div',
      { id: `bot-notes${++lastID}` },
      el('p.bot-error'),
      hint && el('small', { dir: 'auto' }, hint),
    );
    for (const each of control.node.querySelectorAll('input, select, textarea'))
      each.setAttribute('aria-describedby', notes.id);
    node.append(control.node, notes);
    return node;
  }

  // showEarlierAnswers lists the answers to fields that no longer exist, so that they can be copied.
  #showEarlierAnswers() {
    const answers = Object.entries(answersTo(this.item)).filter(([key, { text }]) => text && !this.#controls.has(key));
    reconcile(this.#earlier, answers, String, ([, { label, text }]) =>
      el('div', el('small', 'Your earlier answer to ', el('bdi', label)), el('p', { dir: 'auto' }, text)),
    );
  }
}

/**
 * setText leaves an unchanged text alone, so that a screen reader doesn't repeat it.
 * @param {Element} node
 * @param {string} text
 */
function setText(node, text) {
  if (node.textContent !== text) fill(node, text);
}

/** @param {Element} field @param {string} error */
function showFieldError(field, error) {
  const line = field.querySelector('.bot-error');
  if (line) setText(line, error);
  field.classList.toggle('invalid', Boolean(error));
  for (const box of field.querySelectorAll('input, select, textarea')) box.ariaInvalid = error ? 'true' : null;
}
