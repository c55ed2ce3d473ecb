// Helpers for building DOM elements, forms and dialogs. Strings always become text nodes and are never parsed as HTML.

import { layerOpened } from './back.js';
import './slips.js';

/** @typedef {Node | string | false | 0 | null | undefined | Child[]} Child */
/** @typedef {keyof HTMLElementTagNameMap} Tag */
/** @typedef {'' | `.${string}`} Classes */
/** @template K @typedef {HTMLElementTagNameMap[(K extends `${infer T}.${string}` ? T : K) & Tag]} ElementOf */
/**
 * A form's values by field name.
 * @typedef {Record<string, string>} Values
 */

const removed = new DocumentFragment();

/**
 * $ returns the element of index.html with the given ID, even after sign-out has detached it.
 * @param {string} id
 */
export const $ = (id) => /** @type {HTMLElement} */ (document.getElementById(id) ?? removed.getElementById(id));

// removeAccountFromDocument detaches the account's UI from the document after sign-out. Timers and late responses can
// still find the detached elements with $.
export function removeAccountFromDocument() {
  for (const open of document.querySelectorAll('dialog')) open.close();
  fill($('dialog'));
  removed.append($('app'), $('toast'), $('spoken'));
}

export const theDialog = () => /** @type {HTMLDialogElement} */ ($('dialog'));

/**
 * el creates an element, as in el('p.hint', {title}, ...children). The properties object is optional.
 * @template {`${Tag}${Classes}`} K
 * @param {K} kind
 * @param {Child | Partial<ElementOf<K>>} [first]
 * @param {Child[]} children
 */
export function el(kind, first, ...children) {
  const [tag, ...classes] = kind.split('.');
  const node = /** @type {ElementOf<K>} */ (document.createElement(tag));
  if (classes.length > 0) node.className = classes.join(' ');
  if (first?.constructor === Object) Object.assign(node, first);
  else children.unshift(/** @type {Child} */ (first));
  return fill(
    node,
    tag === 'bdi' ? nodesOf(children).map((child) => (typeof child === 'string' ? contained(child) : child)) : children,
  );
}

/**
 * contained removes direction controls and paragraph separators, which could break out of bidi isolation and reorder
 * the surrounding text.
 * @param {string} text
 */
const contained = (text) => text.replace(/[\u202a-\u202e\u2066-\u2069]/g, '').replace(/[\p{Cc}\u2029]/gu, ' ');

export const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;

/**
 * isolated wraps text in Unicode bidi isolation characters. It is the equivalent of <bdi> for plain strings.
 * @param {string} text
 */
export const isolated = (text) => `\u2068${contained(text)}\u2069`;

/**
 * fill replaces an element's children, skipping falsy values, and returns the element.
 * @template {Element} E
 * @param {E} node
 * @param {Child[]} children
 */
export function fill(node, ...children) {
  node.replaceChildren(...nodesOf(children));
  return node;
}

/**
 * nodesOf flattens nested children and drops falsy ones. It runs for every element, so it allocates only one array.
 * @param {Child} child
 * @param {(Node | string)[]} nodes
 */
function nodesOf(child, nodes = []) {
  if (Array.isArray(child)) for (const inner of child) nodesOf(inner, nodes);
  else if (child) nodes.push(child);
  return nodes;
}

/** @type {WeakMap<Element, {id: unknown, key: string}>} */
const drawnAs = new WeakMap();

/**
 * reconcile updates the children of parent to show items, like a keyed list in a virtual DOM. A child whose key is
 * unchanged is reused, which preserves its focus and selection.
 * @template T
 * @param {Element} parent
 * @param {T[]} items
 * @param {(item: T) => string} keyOf
 * @param {(item: T, old?: Element) => Element} render
 * @param {(item: T) => unknown} [idOf] if set, a child with an unchanged ID is also reused: render receives it, updates
 *   it and returns it
 */
export function reconcile(parent, items, keyOf, render, idOf) {
  const keys = items.map(keyOf);
  const ids = idOf ? items.map(idOf) : keys;
  const wanted = new Set(ids);
  /** @type {Map<unknown, Element>} */
  const kept = new Map();
  const refocus = parent.contains(document.activeElement) && focusKeeper();
  for (const node of [...parent.children]) {
    const was = drawnAs.get(node);
    if (was && wanted.has(was.id)) kept.set(was.id, node);
    else node.remove();
  }
  let next = parent.firstChild;
  keys.forEach((key, i) => {
    const old = kept.get(ids[i]);
    const node = old && drawnAs.get(old)?.key === key ? old : render(items[i], old);
    drawnAs.set(node, { id: ids[i], key });
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  });
  if (refocus && !parent.contains(document.activeElement)) refocus();
}

/** @typedef {Element | false | '' | 0 | null | undefined | Part[]} Part */
/**
 * Keep memoises the rendering of one part of an element. It returns the previously rendered part if the data that it
 * depends on (facts) is unchanged, and otherwise calls render.
 * @typedef {<P extends Part>(facts: unknown, render: () => P) => P} Keep
 */

/** @type {WeakMap<Element, {parts: Map<string, Part>, nodes: Element[]}>} */
const keptParts = new WeakMap();

/**
 * redraw replaces the children of an element that is rendered repeatedly. Children that the render callback memoises
 * with keep never leave the document, so they preserve their scroll position, text selection and media playback.
 * Children that other code appended also remain.
 * @template {Element} E
 * @param {E} parent
 * @param {(keep: Keep) => Part} render
 */
export function redraw(parent, render) {
  const before = keptParts.get(parent);
  const parts = new Map();
  /** @type {Keep} */
  const keep = (facts, renderPart) => {
    const key = JSON.stringify(facts);
    parts.set(key, before?.parts.get(key) ?? renderPart());
    return parts.get(key);
  };
  const nodes = /** @type {Element[]} */ (nodesOf(render(keep)));
  keptParts.set(parent, { parts, nodes });
  for (const node of before?.nodes ?? []) if (!nodes.includes(node)) node.remove();
  nodes.forEach((node, i) => node === parent.children[i] || parent.insertBefore(node, parent.children[i] ?? null));
  return parent;
}

/**
 * focusKeeper returns a function that restores the focus after a re-render, to the element with the same ID or else to
 * its nearest ancestor with an ID.
 */
export function focusKeeper() {
  /** @type {string[]} */
  const ids = [];
  for (let node = document.activeElement; node && ids.length < 2; node = node.parentElement)
    if (node.id) ids.push(node.id);
  return () =>
    ids
      .map((id) => document.getElementById(id))
      .find(Boolean)
      ?.focus({ preventScroll: true });
}

/**
 * once runs a button's action and shows any error that it throws. It does nothing if the button's previous action is
 * still running.
 * @param {HTMLButtonElement} control
 * @param {() => unknown} action
 */
async function once(control, action) {
  if (control.ariaBusy) return;
  control.ariaBusy = 'true';
  clearErrors();
  try {
    await action();
  } catch (thrown) {
    const error = /** @type {Error & {field?: string}} */ (thrown);
    showError(error);
    const input = error.field && control.form?.elements.namedItem(error.field);
    if (input instanceof HTMLInputElement) input.select();
  } finally {
    control.ariaBusy = null;
  }
}

/** @param {Child} label @param {() => unknown} action @param {Classes} style */
export function button(label, action, style = '') {
  const node = el(`button${style}`, { type: 'button' }, label);
  node.onclick = () => once(node, action);
  return node;
}

/** @param {string} label @param {string} name @param {Partial<HTMLInputElement>} properties @param {Child} hint */
export function field(label, name, properties = {}, hint = '') {
  const input = el('input', {
    name,
    dir: 'auto',
    required: true,
    autocomplete: 'off',
    autocapitalize: 'none',
    spellcheck: false,
    ...properties,
  });
  return el('label.field', label, input, hint && el('small', hint));
}

/** @param {string} label @param {string} name @param {Partial<HTMLInputElement>} properties */
export function checkbox(label, name, properties = {}) {
  return el('label.check', el('input', { type: 'checkbox', name, ...properties }), label);
}

/**
 * typeInto replaces a range of a field's text, by default the selection, in a way that the user can undo.
 * @param {HTMLTextAreaElement} input
 * @param {string} text
 */
export function typeInto(input, text, start = input.selectionStart, end = input.selectionEnd) {
  input.focus();
  input.setSelectionRange(start, end);
  // execCommand triggers a layout for each line, so long texts are inserted directly, without undo.
  if (text.split('\n').length < 200 && document.execCommand('insertText', false, text)) {
    // After a deletion that leaves an empty last line, Chromium puts the caret on the line before.
    if (!text) input.setSelectionRange(start, start);
    return;
  }
  input.setRangeText(text, start, end, 'end');
  input.dispatchEvent(new Event('input', { bubbles: true }));
}

/**
 * inputOf returns the input element that is the target of an event.
 * @param {Event} event
 */
export const inputOf = (event) => /** @type {HTMLInputElement} */ (event.target);

/**
 * form creates a form with a submit button. It calls submit with the field values by name.
 * @param {Child} fields
 * @param {string} label
 * @param {(values: Values) => unknown} submit
 * @param {Classes} style
 */
export function form(fields, label, submit, style = '.primary') {
  const go = el(`button${style}`, label);
  const node = el('form', fields, go);
  node.onsubmit = (event) => {
    event.preventDefault();
    once(go, () => submit(/** @type {Values} */ (Object.fromEntries(new FormData(node)))));
  };
  return node;
}

export const errorLine = () => el('p.error', { role: 'alert' });

export function clearErrors() {
  for (const line of document.querySelectorAll('.error')) fill(line);
}

/**
 * The Back button that returns from the current dialog to the one that opened it.
 * @type {HTMLElement | null}
 */
let wayBack = null;

/**
 * leadBackHere adds a button to subsequent dialogs that returns to the current one. The button remains until a dialog
 * is closed.
 * @param {string} name
 * @param {() => unknown} showAgain
 */
export function leadBackHere(name, showAgain) {
  const label = `Back to ${name}`;
  wayBack?.remove();
  wayBack = Object.assign(button(icon('m12 4-6 6 6 6'), showAgain, '.icon.back'), { ariaLabel: label, title: label });
}

/**
 * dialog replaces the content of the app's single modal dialog and opens it. If the content ends with a div.buttons or
 * is a form, those buttons become a footer, which stays in view like the title while the rest scrolls.
 * @param {string} title
 * @param {Child[]} content
 */
export function dialog(title, ...content) {
  const close = Object.assign(button('×', closeDialog, '.icon.close'), { ariaLabel: 'Close' });
  const heading = el('h2', { id: 'dialog-title', tabIndex: -1 }, title);
  if (!theDialog().open) wayBack = null;
  fill($('dialog'), el('header', wayBack, heading, close), errorLine(), content);
  const go = theDialog().querySelector(':scope > form:last-child > button:last-child');
  go?.parentElement?.append(el('div.buttons', go));
  if (!theDialog().open) theDialog().showModal();
  theDialog().scrollTop = 0;
  layerOpened();
  (textFields($('dialog')).at(0) ?? $('dialog-title')).focus();
}

/**
 * placeDialog positions a menu next to the button that opened it. The position applies only on wide screens.
 * @param {DOMRect} [from]
 */
export function placeDialog(from) {
  const { offsetWidth: width, offsetHeight: height, style } = theDialog();
  const { right = innerWidth, top = 0, bottom = 0 } = from ?? {};
  style.setProperty('--x', `${Math.max(8, Math.min(right - width / 2, innerWidth - width - 8))}px`);
  style.setProperty(
    '--y',
    `${Math.max(8, Math.min(bottom + height + 12 < innerHeight ? bottom + 4 : top - height - 4, innerHeight - height - 8))}px`,
  );
}

export const closeDialog = () => theDialog().close();

/**
 * afterClose calls run once, when the dialog has closed. Browsers deliver the close event late, so afterClose ignores an
 * event that arrives while the next dialog is already open.
 * @param {() => unknown} run
 */
export function afterClose(run) {
  theDialog().addEventListener('close', () => (theDialog().open ? afterClose(run) : run()), { once: true });
}

/**
 * thisDialog returns a function that reports whether the same dialog, or still no dialog, is open. Code that has waited
 * for a server must call it before showing anything, because the user may have moved on and be typing.
 */
export function thisDialog() {
  if (!theDialog().open) return () => !theDialog().open;
  const title = document.getElementById('dialog-title');
  return () => theDialog().open && Boolean(title?.isConnected);
}

/**
 * load fills part of the current dialog or panel with content that requires a server request. It shows a loading
 * indicator, and a retry button if the request fails.
 * @param {HTMLElement} part
 * @param {() => Promise<Child>} render
 */
export async function load(part, render) {
  const isShown = thisDialog();
  fill(part, el('p.hint', 'Loading…'));
  clearErrors();
  try {
    fill(part, await render());
  } catch (error) {
    if (isShown()) showError(/** @type {Error} */ (error));
    fill(
      part,
      el(
        'div.buttons',
        button('Try again', () => load(part, render)),
      ),
    );
  }
}

/** @param {Element} parent */
export const textFields = (parent) => [...parent.querySelectorAll('input')].filter((input) => input.closest('.field'));

/**
 * formDialog shows a dialog with a form and closes it when submit succeeds.
 * @param {string} title
 * @param {Child} fields
 * @param {string} label
 * @param {(values: Values) => unknown} submit
 * @param {Classes} [style]
 */
export function formDialog(title, fields, label, submit, style) {
  const node = form(
    fields,
    label,
    async (values) => {
      await submit(values);
      if (node.isConnected) closeDialog();
    },
    style,
  );
  dialog(title, node);
}

/**
 * confirm asks for confirmation of an irreversible action. The heading gets the focus, so a stray key press can't
 * confirm it.
 * @param {string} title
 * @param {Child} text
 * @param {string} label
 * @param {() => unknown} action
 * @param {Classes} style
 */
export function confirm(title, text, label, action, style = '.danger') {
  formDialog(title, el('p', text), label, action, style);
  offerCancel();
}

/**
 * addToFooter adds a button next to the submit button of the dialog's form.
 * @param {HTMLElement} control
 */
export const addToFooter = (control) => theDialog().querySelector('form > .buttons:last-child')?.append(control);

export const offerCancel = () => addToFooter(button('Cancel', closeDialog));

/**
 * showError shows an error in the open dialog, the focused panel or the sign-in form, or else as a toast.
 * @param {Error} error
 */
export function showError(error) {
  const line = document.querySelector('dialog[open] .error, #panel:focus-within .error, #signin .error');
  if (line) fill(line, error.message).scrollIntoView({ block: 'nearest' });
  else toast(error.message);
}

/** @param {Child} text */
export function toast(text) {
  const node = el('p', text);
  fill($('toast'), node);
  setTimeout(() => node.remove(), 8000);
}

/**
 * speak announces text to screen readers through an ARIA live region.
 * @param {string} text
 */
export function speak(text) {
  $('spoken').append(el('p', text));
  if ($('spoken').childElementCount > 10) $('spoken').firstChild?.remove();
}

/** @param {string} name */
export function avatar(name) {
  const node = el('span.avatar', { ariaHidden: 'true' }, name.slice(0, 1).toUpperCase());
  node.style.setProperty('--hue', `${[...name].reduce((hue, c) => (hue * 31 + c.charCodeAt(0) * 7) % 360, 0)}`);
  return node;
}

/**
 * icon creates an SVG line icon on a 20 by 20 grid.
 * @param {string} lines SVG path data
 */
export function icon(lines) {
  const [svg, path] = ['svg', 'path'].map((tag) => document.createElementNS('http://www.w3.org/2000/svg', tag));
  svg.setAttribute('viewBox', '0 0 20 20');
  path.setAttribute('d', lines);
  svg.classList.add('lines');
  return fill(Object.assign(svg, { ariaHidden: 'true' }), path);
}
