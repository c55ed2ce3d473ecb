// The panel has results: of a search, or a list of messages. It stands beside the conversation if both fit.
// Otherwise its content is a dialog.

import { $, closeDialog, dialog, el, errorLine, fill, theDialog } from '../lib/dom.js';
import { emit, on } from '../lib/state.js';

const wide = matchMedia('(min-width: 1061px)'); // as in thread.css
const panel = $('panel');

/** @type {{title: string, content: HTMLElement} | null} what was opened last */
let shown = null;
/** @type {HTMLElement | null} it had the focus before the panel */
let opener = null;
/** @type {HTMLElement | null} it had the focus last within the panel */
let lastUsed = null;

const focused = () => /** @type {HTMLElement} */ (document.activeElement);

/** isOnScreen says whether the panel or the open dialog has a node. @param {Element} node */
export const isOnScreen = (node) => Boolean(node.closest('#panel, dialog[open]'));

/** showPanel also takes over the content of the open dialog. @param {string} title @param {HTMLElement} content */
export function showPanel(title, content) {
  shown = { title, content };
  if (content.closest(wide.matches ? '#panel' : 'dialog[open]')) return;
  const inside = content.contains(focused()) && focused();
  if (wide.matches) showBeside(title, content);
  else {
    closePanel();
    dialog(title, content);
  }
  if (inside) inside.focus();
}

/** @param {string} title @param {HTMLElement} content */
function showBeside(title, content) {
  closeDialog();
  if (!panel.contains(focused())) opener = focused();
  const heading = el('h1.titles', { id: 'panel-title', tabIndex: -1 }, title);
  const close = el('button.icon', { ariaLabel: 'Close', onclick: closePanel }, '×');
  fill(panel, el('header', heading, close), el('div.parts', errorLine(), content)).hidden = false;
  heading.focus();
}

export function closePanel() {
  const hadFocus = panel.contains(focused());
  fill(panel).hidden = true;
  if (hadFocus) (opener?.offsetParent ? opener : $('scroller')).focus();
}

export const focusPanel = () => (lastUsed?.offsetParent ? lastUsed : $('panel-title')).focus();

panel.addEventListener('focusin', () => {
  lastUsed = focused();
});

/** @type {{mark: number, link: HTMLElement} | null} it has led out of the dialog. That entry of the history has the mark */
let followed = null;

theDialog().addEventListener('click', (event) => {
  const link = /** @type {Element} */ (event.target).closest('a');
  if (!link || !shown?.content.contains(link)) return;
  followed = { mark: Math.random(), link };
  history.replaceState({ ...history.state, results: followed.mark }, '');
});

// Back from a result leads to the results.
addEventListener('popstate', () => {
  if (!followed || history.state?.results !== followed.mark || !shown?.content.contains(followed.link)) return;
  showPanel(shown.title, shown.content);
  followed.link.focus();
  followed = null;
  emit('returnedToPanel');
});

// Otherwise a narrower window would show the results again, as a dialog over the sign-in form.
on('ended', () => {
  followed = null;
  closePanel();
});

wide.onchange = () => {
  if (!panel.hidden && theDialog().open) closePanel();
  else if (shown && isOnScreen(shown.content)) showPanel(shown.title, shown.content);
};
