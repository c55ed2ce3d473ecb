// Elements, forms and dialogs. Strings become text nodes, never markup.

export const $ = (id) => document.getElementById(id);

// el('p.hint', {title}, ...children) makes an element. The properties may be left out.
export function el(kind, ...children) {
  const [tag, ...classes] = kind.split('.');
  const node = document.createElement(tag);
  node.classList.add(...classes);
  if (children[0]?.constructor === Object) Object.assign(node, children.shift());
  return fill(node, children);
}

// fill replaces an element's children. It skips those that are false or empty.
export function fill(node, ...children) {
  node.replaceChildren(...children.flat(Infinity).filter(Boolean));
  return node;
}

// reconcile shows items as the children of parent. A child whose key is unchanged stays, and with it focus and selection.
export function reconcile(parent, items, keyOf, render) {
  const keys = items.map(keyOf);
  const wanted = new Set(keys);
  const kept = new Map();
  const focused = parent.contains(document.activeElement) && document.activeElement.closest('[id]')?.id;
  for (const node of [...parent.children]) {
    if (wanted.has(node.key)) kept.set(node.key, node);
    else node.remove();
  }
  let next = parent.firstChild;
  keys.forEach((key, i) => {
    const node = kept.get(key) ?? Object.assign(render(items[i]), { key });
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  });
  if (focused && !parent.contains(document.activeElement)) $(focused)?.focus({ preventScroll: true });
}

// once runs the action of a control, unless that is still busy with the last one.
async function once(control, action) {
  if (control.ariaBusy) return;
  control.ariaBusy = 'true';
  for (const line of document.querySelectorAll('.error')) fill(line);
  try {
    await action();
  } catch (error) {
    showError(error);
    control.form?.elements[error.field]?.select();
  } finally {
    control.ariaBusy = null;
  }
}

export function button(label, action, style = '') {
  return el(`button${style}`, { type: 'button', onclick: (event) => once(event.currentTarget, action) }, label);
}

export function field(label, name, properties = {}, hint = '') {
  const input = el('input', { name, required: true, autocomplete: 'off', autocapitalize: 'none', spellcheck: false, ...properties });
  return el('label.field', label, input, hint && el('small', hint));
}

export function checkbox(label, name, properties = {}) {
  return el('label.check', el('input', { type: 'checkbox', name, ...properties }), label);
}

// form calls submit with the values of its fields, by name.
export function form(fields, label, submit, style = '.primary') {
  const go = el(`button${style}`, label);
  const onsubmit = (event) => {
    event.preventDefault();
    once(go, () => submit(Object.fromEntries(new FormData(event.target))));
  };
  return el('form', { onsubmit }, fields, go);
}

export const errorLine = () => el('p.error', { role: 'alert' });

// dialog shows the page's one dialog, with new content.
export function dialog(title, ...content) {
  const close = Object.assign(button('×', closeDialog, '.icon'), { ariaLabel: 'Close' });
  fill($('dialog'), el('header', el('h2', { id: 'dialog-title', tabIndex: -1 }, title), close), errorLine(), content);
  if (!$('dialog').open) $('dialog').showModal();
  ($('dialog').querySelector('.field input') ?? $('dialog-title')).focus();
}

export const closeDialog = () => $('dialog').close();

// formDialog is a dialog that closes when its form has succeeded.
export function formDialog(title, fields, label, submit, style) {
  const node = form(fields, label, async (values) => {
    await submit(values);
    if (node.isConnected) closeDialog();
  }, style);
  dialog(title, node);
}

export const confirm = (title, text, label, action) => formDialog(title, el('p', text), label, action, '.danger');

// showError puts an error where the user is looking.
export function showError(error) {
  const line = document.querySelector('dialog[open] .error, #signin .error');
  if (line) fill(line, error.message).scrollIntoView({ block: 'nearest' });
  else toast(error.message);
}

export function toast(text) {
  const node = el('p', text);
  fill($('toast'), node);
  setTimeout(() => node.remove(), 8000);
}

// speak tells a screen reader.
export function speak(text) {
  $('spoken').append(el('p', text));
  if ($('spoken').childElementCount > 10) $('spoken').firstChild.remove();
}

export function avatar(name) {
  const node = el('span.avatar', { ariaHidden: 'true' }, name.slice(0, 1).toUpperCase());
  node.style.setProperty('--hue', [...name].reduce((hue, c) => (hue * 31 + c.charCodeAt(0) * 7) % 360, 0));
  return node;
}
