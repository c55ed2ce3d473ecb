// The side panel, which shows details, search results or a list of messages next to the conversation. If the window is
// too narrow for both, the content is shown in the dialog instead.

import { $, closeDialog, dialog, el, errorLine, fill, theDialog } from '../lib/dom.js';
import { emit, on } from '../lib/state.js';

const wide = matchMedia('(min-width: 1061px)'); // matches the breakpoint in thread.css
const panel = $('panel');

/**
 * The content that was opened most recently.
 * @type {{title: string, content: HTMLElement} | null}
 */
let shown = null;
/**
 * The element that had the focus before the panel opened.
 * @type {HTMLElement | null}
 */
let opener = null;
/**
 * The element in the panel that most recently had the focus.
 * @type {HTMLElement | null}
 */
let lastUsed = null;

const focused = () => /** @type {HTMLElement} */ (document.activeElement);

/**
 * isOnScreen reports whether a node is in the panel or the open dialog.
 * @param {Element} node
 */
export const isOnScreen = (node) => Boolean(node.closest('#panel, dialog[open]'));

/**
 * showPanel shows content in the panel, or in the dialog if the window is narrow. It can also move content out of the
 * open dialog.
 * @param {string} title
 * @param {HTMLElement} content
 */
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
  const heading = el('h2.titles', { id: 'panel-title', tabIndex: -1 }, title);
  const close = el('button.icon', { ariaLabel: 'Close', onclick: closePanel }, '×');
  fill(panel, el('header', heading, close), el('div.parts', errorLine(), content)).hidden = false;
  $('toast').classList.add('beside-panel');
  heading.focus();
}

export function closePanel() {
  const hadFocus = panel.contains(focused());
  fill(panel).hidden = true;
  $('toast').classList.remove('beside-panel');
  if (hadFocus) (opener?.offsetParent ? opener : $('scroller')).focus();
}

export const focusPanel = () => (lastUsed?.offsetParent ? lastUsed : $('panel-title')).focus();

panel.addEventListener('focusin', () => {
  lastUsed = focused();
});

/**
 * The link that the user followed out of the results dialog. mark identifies the history entry to return to.
 * @type {{mark: number, link: HTMLElement} | null}
 */
let followed = null;

theDialog().addEventListener('click', (event) => {
  const link = /** @type {Element} */ (event.target).closest('a');
  if (!link || !shown?.content.contains(link)) return;
  followed = { mark: Math.random(), link };
  history.replaceState({ ...history.state, results: followed.mark }, '');
});

// Reopen the results when the user navigates back from one of them.
addEventListener('popstate', () => {
  if (!followed || history.state?.results !== followed.mark || !shown?.content.contains(followed.link)) return;
  showPanel(shown.title, shown.content);
  followed.link.focus();
  followed = null;
  emit('returnedToPanel');
});

// Close the panel at sign-out. Otherwise narrowing the window would show the results in a dialog over the sign-in form.
on('ended', () => {
  followed = null;
  closePanel();
});

wide.onchange = () => {
  if (!panel.hidden && theDialog().open) closePanel();
  else if (shown && isOnScreen(shown.content)) showPanel(shown.title, shown.content);
};
