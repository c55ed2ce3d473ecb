// The buttons and menus below a bot's message or private reply. A click names the version of the message that was drawn, so the servers reject it
// if the bot has changed the message since.

/** @import { Row } from '../../chat/row.js' */
import {
  addToFooter,
  button,
  closeDialog,
  el,
  fill,
  formDialog,
  isolated,
  showError,
  speak,
  theDialog,
  toast,
} from '../../lib/dom.js';
import { aboutMessage } from '../../net/sender.js';
import { labelOf } from '../../chat/people.js';
import { describeValue, isSupported, renderInput } from './inputs.js';
import { interact } from './interaction.js';

/**
 * The message, or the private reply with the ID item, that some buttons belong to.
 * @typedef {Pick<Row, 'index' | 'version' | 'name' | 'buttons'> & Partial<Row> & {item?: number}} Source
 */

/**
 * The lines that report clicks, by the log index of the message's version. They outlive a message's element, because a
 * click can fail after the user has left the conversation.
 * @type {Map<number, {text: string, sending?: number}>}
 */
const statuses = new Map();

/** @param {number} version @param {string} text @param {number} [sending] the index of the button being sent */
function setStatus(version, text, sending) {
  statuses.set(version, { text, sending });
  for (const node of document.querySelectorAll(`.bot-buttons[data-version="${version}"]`)) showStatus(node, version);
}

/** @param {Element} node the element that contains a message's buttons @param {number} version */
function showStatus(node, version) {
  const { text = '', sending } = statuses.get(version) ?? {};
  node.ariaBusy = sending === undefined ? null : 'true';
  node.querySelector(':scope > small')?.replaceChildren(...(text ? [text] : []));
}

/** @param {Received.Button} b */
const styleOf = ({ style }) =>
  style === 'BUTTON_STYLE_PRIMARY' ? '.primary' : style === 'BUTTON_STYLE_DANGER' ? '.danger' : '';

/** @param {Received.Button} b */
const linkOf = ({ url }) => (/^https?:\/\//i.test(url) ? url : '');

/** @param {Received.Button} b */
const asksFirst = (b) => Boolean(b.confirmTitle || b.confirmText || b.confirmYes || b.confirmNo);

/**
 * drawButtons fills an empty element with a message's buttons, in one row for each block.
 * @param {HTMLElement} node
 * @param {Source} row
 * @param {string} id the ID of the message's element
 */
export function drawButtons(node, row, id) {
  const mayClick = row.actions?.includes('react') ?? true;
  /** @type {(() => string[])[]} */
  const readers = [];
  /** @type {HTMLElement[]} */
  const lines = [];
  row.buttons.forEach((b, i) => {
    // A click carries the values of all menus, because a bot may read a menu when the user clicks a button.
    const values = () => readers.length > 0 && row.buttons.map((_, j) => ({ items: readers[j]?.() }));
    const click = async () => mayClick && send(row, i, values() || undefined);
    if (b.blockId !== row.buttons[i - 1]?.blockId) lines.push(el('div'));
    if (isSupported(b.input) && mayClick) {
      const menu = renderInput(b.label, b.input, { value: b.input.initial, send: () => whenConfirmed(b, click) });
      readers[i] = menu.read;
      // The timeline and the global shortcuts would otherwise take the arrow keys and letters.
      menu.node.onkeydown = (event) =>
        void (/^(Arrow.*|.)$/u.test(event.key) && !event.ctrlKey && !event.metaKey && event.stopPropagation());
      lines.at(-1)?.append(menu.node);
    } else {
      // The ID contains the version, so that the focus doesn't pass to another button when the bot replaces this one.
      lines.at(-1)?.append(Object.assign(renderButton(b, mayClick, click), { id: `${id}-button${row.version}-${i}` }));
    }
  });
  fill(node, lines, el('small')).dataset.version = `${row.version}`;
  // A message's controls are tab stops only while it has the focus (see chat/row.js).
  const tabIndex = node.closest('article[id]')?.contains(document.activeElement) === false ? -1 : 0;
  for (const control of node.querySelectorAll('a, button, input, select'))
    Object.assign(control, { tabIndex }).classList.add('roving');
  showStatus(node, row.version);
}

/** @param {Received.Button} b @param {boolean} mayClick @param {() => Promise<boolean>} click */
export function renderButton(b, mayClick, click) {
  const label = el('bdi', b.label);
  const href = linkOf(b);
  if (b.style === 'BUTTON_STYLE_UNAVAILABLE' && !isSupported(b.input))
    return el('button', { type: 'button', ariaDisabled: 'true' }, label, el('span', '(not available in Parley)'));
  if (!mayClick && !href) return el('button', { type: 'button', ariaDisabled: 'true' }, label);
  const content = [label, href && [el('span', { ariaHidden: 'true' }, '↗'), el('span.unseen', ', opens a new tab')]];
  /** @type {HTMLElement} */
  const control =
    href && !asksFirst(b)
      ? el(`a${styleOf(b)}`, { href, target: '_blank', rel: 'noopener noreferrer' }, content)
      : el(`button${styleOf(b)}`, { type: 'button', title: href }, content);
  control.onclick = (event) => {
    // The second half of a double click may land on a button that the bot has just put in this one's place.
    if (event.detail > 1) event.preventDefault();
    else whenConfirmed(b, click);
  };
  return control;
}

/**
 * whenConfirmed calls click, after asking the bot's question if it has one. It reports whether a click was sent.
 * @param {Received.Button} b
 * @param {() => Promise<boolean>} click
 * @returns {Promise<boolean>}
 */
export function whenConfirmed(b, click) {
  if (!asksFirst(b)) return click();
  return new Promise((done) => {
    askFirst(b, () => done(click()));
    theDialog().addEventListener('close', () => done(false), { once: true });
  });
}

/** @param {Received.Button} b @param {() => unknown} click */
function askFirst(b, click) {
  const href = linkOf(b);
  const text = [
    el('p.bot-question', { dir: 'auto' }, b.confirmText),
    href && el('p.hint', 'This opens ', el('bdi', href)),
  ];
  function confirmed() {
    closeDialog();
    if (href) open(href, '_blank', 'noopener,noreferrer');
    click();
  }
  formDialog(b.confirmTitle || 'Are you sure?', text, b.confirmYes || b.label, confirmed, styleOf(b) || '.primary');
  addToFooter(button(b.confirmNo || 'Cancel', closeDialog));
}

/**
 * send sends a click and reports its outcome. An error is also shown as a toast, because an edit removes the status.
 * @param {Source} row
 * @param {number} index
 * @param {Sent.Value[]} [values]
 */
async function send(row, index, values) {
  const { conversation, seq, item, version, buttons } = row;
  const { label, input } = buttons[index];
  const what = `“${contain((input && describeValue(input, values?.[index].items ?? [])) || label)}”`;
  const { sending } = statuses.get(version) ?? {};
  // A menu's changes are queued, because each one replaces the last.
  if (sending !== undefined && !input) {
    if (sending !== index) toast(`${what} was not sent, because your previous click is still on its way.`);
    return false;
  }
  setStatus(version, `Sending ${what}…`, index);
  try {
    const fields = { ...(item ? { item } : { in: { id: conversation }, seq }), version, button: index, values };
    const { sent } = await interact(fields, aboutMessage(row), (why, isInPlace) =>
      setStatus(version, isInPlace ? '' : `${what}: ${why}`),
    );
    const text = `${sent ? 'Sent' : 'Already sent'} ${what} to ${labelOf(row.name)}.`;
    setStatus(version, text);
    speak(text);
    return true;
  } catch (thrown) {
    const error = /** @type {Error} */ (thrown);
    setStatus(version, error.message);
    showError(error);
    return false;
  }
}

/**
 * contain keeps a label that isn't plain left-to-right text from reordering the sentence around it.
 * @param {string} label
 */
const contain = (label) => (/^[ -~]*$/.test(label) ? label : isolated(label));
