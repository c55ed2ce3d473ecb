// Editing aids for every composer: formatting shortcuts, their toolbar, and rich-text paste. This file is loaded after
// startup.

/** @import { FieldState } from './field.js' */
import { $, theDialog, toast, typeInto } from '../../lib/dom.js';
import { latinKey } from '../../chat/keys.js';
import { endsInCode } from '../../chat/markup.js';
import { pastedText } from './clipboard.js';
import { blockIn, toggleBlock } from './code_block.js';
import { composerField, setState, stateOf } from './field.js';
import { isApple, showHelp } from './help.js';
import { askForLink } from './link.js';
import './link_watcher.js';
import './list_copy.js';
import { continueList, toggleMarker } from './list_items.js';
import './notices.js';
import { noteCaret, prepareForLines, splitStyles } from './open_style.js';
import './persist.js';
import { BOLD, CODE, ITALIC, STRIKE } from './styled_line.js';
import { linkIn, setLink, stylesAtCaret, toggleStyle } from './styles.js';
import { addToolbars } from './toolbar.js';
import './unsaved.js';

// For the browser tests.
export { pastedText };

export { showHelp };
export { showLinkToCopy } from './blocked_copy.js';
export { keepPreview, keptPreviewLine } from './kept_preview.js';
export { offerDraft } from './unsent_texts.js';

/** explainFailure says why a formatting command has changed nothing. @param {HTMLTextAreaElement} input */
const explainFailure = (input) =>
  toast(
    blockIn(stateOf(input))
      ? 'Formatting does not apply in a code block.'
      : 'This text cannot be formatted, because it is next to a formatting character such as * or `.',
  );

/**
 * command returns a function that applies a formatting command to a field.
 * @param {(state: FieldState) => FieldState | undefined} change
 */
const command = (change) => (/** @type {HTMLTextAreaElement} */ input) => {
  const next = change(stateOf(input));
  if (next) setState(input, next);
  else explainFailure(input);
  noteCaret(input);
};

/** toggleCode uses a code block for several lines. @param {FieldState} state */
const toggleCode = (state) =>
  state.value.slice(state.start, state.end).trim().includes('\n') ? toggleBlock(state) : toggleStyle(state, CODE);

/** @type {import('./toolbar.js').Format[]} */
const FORMATS = [
  { label: 'Bold', keys: ['B'], apply: command((state) => toggleStyle(state, BOLD)) },
  { label: 'Italic', keys: ['I'], apply: command((state) => toggleStyle(state, ITALIC)) },
  { label: 'Strikethrough', keys: ['Shift+X'], apply: command((state) => toggleStyle(state, STRIKE)) },
  { label: 'Link', keys: ['Shift+U'], apply: (input) => askForLink(input) || explainFailure(input) },
  { label: 'Numbered list', keys: ['Shift+7'], apply: command((state) => toggleMarker(state, '1. ')) },
  { label: 'Bulleted list', keys: ['Shift+8'], apply: command((state) => toggleMarker(state, '- ')) },
  { label: 'Block quote', keys: ['Shift+9'], apply: command((state) => toggleMarker(state, '> ')) },
  { label: 'Code', keys: ['E', 'Shift+C'], apply: command(toggleCode) },
  { label: 'Code block', keys: ['Alt+Shift+C'], apply: command(toggleBlock) },
];

addToolbars(FORMATS);

/**
 * shortcutOf returns the key combination that was pressed with Ctrl or ⌘, such as "Shift+X".
 * @param {KeyboardEvent} event
 */
function shortcutOf(event) {
  const { key, code, shiftKey, altKey } = event;
  if (!(isApple ? event.metaKey : event.ctrlKey)) return '';
  // Windows reports AltGr as Ctrl+Alt, so ignore combinations that type a symbol or a Latin letter such as Ć.
  if (altKey && !isApple && !/^(c|(?!\p{sc=Latin})\p{L})$/iu.test(key)) return '';
  return (altKey ? 'Alt+' : '') + (shiftKey ? 'Shift+' : '') + (code.match(/^Digit(.)/)?.[1] ?? latinKey(event));
}

/**
 * isSlash reports whether a key is / or is in its position on a US keyboard, unless the browser needs that key, as with
 * Ctrl+- for zooming out.
 * @param {KeyboardEvent} event
 */
const isSlash = ({ key, code, shiftKey }) => key === '/' || (code === 'Slash' && !shiftKey && !/^[\w+=-]$/.test(key));

addEventListener('keydown', (event) => {
  if (event.isComposing || $('app').hidden || theDialog().open) return;
  const [input, name] = [composerField(event), shortcutOf(event)];
  const format = FORMATS.find(({ keys }) => keys.includes(name));
  if (input && format) format.apply(input);
  // Check for help last, because many keyboard layouts have the slash on Shift+7.
  else if (event.key === 'F1' || (name && isSlash(event))) showHelp();
  else return;
  event.preventDefault();
});

// Close styles and continue a list when the user starts a new line. This uses beforeinput, because phone keyboards
// report a line break but no keys.
addEventListener('beforeinput', (event) => {
  const input = event.inputType === 'insertLineBreak' && composerField(event);
  if (!input) return;
  const hadStyles = splitStyles(input);
  const next = continueList(stateOf(input));
  if (next) setState(input, next);
  else if (hadStyles) typeInto(input, '\n');
  else return;
  event.preventDefault();
});

/**
 * linkSelection turns selected text on one line into a link, and reports whether it did.
 * @param {HTMLTextAreaElement} input
 * @param {string} url
 */
function linkSelection(input, url) {
  const state = stateOf(input);
  const selected = state.value.slice(state.start, state.end).trim();
  const label = selected && !/\n|:\/\//.test(selected) && linkIn(state)?.label;
  const next = label && setLink(state, label, url);
  if (next) setState(input, next);
  return Boolean(next);
}

// Handle pasted text. parts/upload handles pasted files.
addEventListener('paste', (event) => {
  const [input, data] = [composerField(event), event.clipboardData];
  const copied = data?.getData('text/plain');
  if (!input || !data || !copied) return;
  // A single line often comes with its line break, which would end the style at the caret.
  const isLine = copied.includes('\n') && /^.+$/.test(copied.trim());
  const plain = isLine && stylesAtCaret(stateOf(input)).all ? copied.trim() : copied;
  const html = data.getData('text/html');
  const isAddress = /^https?:\/\/\S+$/.test(plain);
  if (data.types.includes('Files') && (isAddress || !html)) return;
  if (plain.includes('\n')) prepareForLines(input);
  const isCode = endsInCode(input.value.slice(0, input.selectionStart));
  // Directly after the opening backticks, a first line of one word would become the block's language.
  const startsBlock = isCode && input.value.slice(0, input.selectionStart).endsWith('```');
  if (startsBlock && /^[\w+-]+\r?\n/.test(plain)) typeInto(input, '\n');
  if (!isCode && isAddress && linkSelection(input, plain)) return event.preventDefault();
  // Normalise the special line breaks and bullets that Office programs use.
  const text = isCode
    ? plain
    : pastedText(plain.replace(/[\v\u2028\u2029]/g, '\n').replace(/^[•·\uf0b7]\t/gm, '- '), html);
  if (text === copied) return;
  event.preventDefault();
  const needsLine =
    text !== plain && /^([|>-]|#+|\d+\.) /.test(text) && (input.value[input.selectionStart - 1] ?? '\n') !== '\n';
  typeInto(input, (needsLine ? '\n' : '') + text);
});
