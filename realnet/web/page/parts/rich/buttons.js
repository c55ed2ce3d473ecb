// The buttons below a bot's message. A click names the version of the message that was drawn, so the servers reject it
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
  toast,
} from '../../lib/dom.js';
import { aboutMessage } from '../../net/sender.js';
import { labelOf } from '../../chat/people.js';
import { interact } from './interaction.js';
import { asControl } from './roving.js';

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
  node.querySelector('small')?.replaceChildren(...(text ? [text] : []));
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
 * @param {Row} row
 * @param {string} id the ID of the message's element
 */
export function drawButtons(node, row, id) {
  const mayClick = row.actions.includes('react');
  /** @type {HTMLElement[]} */
  const lines = [];
  row.buttons.forEach((b, i) => {
    const click = () => mayClick && send(row, i);
    if (b.blockId !== row.buttons[i - 1]?.blockId) lines.push(el('div'));
    // The ID contains the version, so that the focus doesn't pass to another button when the bot replaces this one.
    const control = Object.assign(renderButton(b, mayClick, click), { id: `${id}-button${row.version}-${i}` });
    lines.at(-1)?.append(asControl(control, node));
  });
  fill(node, lines, el('small')).dataset.version = `${row.version}`;
  showStatus(node, row.version);
}

/** @param {Received.Button} b @param {boolean} mayClick @param {() => unknown} click */
function renderButton(b, mayClick, click) {
  const label = el('bdi', b.label);
  const href = linkOf(b);
  if (b.style === 'BUTTON_STYLE_UNAVAILABLE')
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
    else if (asksFirst(b)) askFirst(b, click);
    else click();
  };
  return control;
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
 * @param {Row} row
 * @param {number} index
 */
async function send(row, index) {
  const { conversation, seq, version, buttons } = row;
  const what = `“${contain(buttons[index].label)}”`;
  const { sending } = statuses.get(version) ?? {};
  if (sending === index) return;
  if (sending !== undefined) return toast(`${what} was not sent, because your previous click is still on its way.`);
  setStatus(version, `Sending ${what}…`, index);
  try {
    const fields = { in: { id: conversation }, seq, version, button: index };
    const { sent } = await interact(fields, aboutMessage(row), (why) => setStatus(version, `${what}: ${why}`));
    const text = `${sent ? 'Sent' : 'Already sent'} ${what} to ${labelOf(row.name)}.`;
    setStatus(version, text);
    speak(text);
  } catch (thrown) {
    const error = /** @type {Error} */ (thrown);
    setStatus(version, error.message);
    showError(error);
  }
}

/**
 * contain keeps a label that isn't plain left-to-right text from reordering the sentence around it.
 * @param {string} label
 */
const contain = (label) => (/^[ -~]*$/.test(label) ? label : isolated(label));
