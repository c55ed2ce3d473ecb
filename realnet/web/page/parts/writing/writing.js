// Help with writing in any composer: the keys for formatting, and pasting. This file starts once the page runs.

import { $, theDialog, typeInto } from '../../lib/dom.js';
import { endsInCode } from '../../chat/markup.js';
import { labelled, pastedText } from './clipboard.js';
import { isApple, showHelp } from './help.js';

export { showHelp };

/** @param {Event} event */
const fieldOf = ({ target }) => (target instanceof HTMLTextAreaElement && target.closest('.composer') ? target : null);

/**
 * replace selects the new text, without so many characters at each end.
 * @param {HTMLTextAreaElement} input
 * @param {number} start
 * @param {number} end
 * @param {string} text
 */
function replace(input, start, end, text, margin = 0) {
  typeInto(input, text, start, end);
  input.setSelectionRange(start + margin, start + text.length - margin);
}

/**
 * endStyle steps over the mark that the same key has put behind the caret. Behind a space, that would end no style.
 * @param {HTMLTextAreaElement} input
 * @param {string} mark
 */
function endStyle(input, mark) {
  const { value, selectionEnd: caret } = input;
  const start = value.slice(0, caret).trimEnd().length;
  const isOpen = value.slice(value.lastIndexOf('\n', start - 1) + 1, start).split(mark).length % 2 === 0;
  if (isOpen && start < caret) typeInto(input, mark + value.slice(start, caret), start, caret + 1);
  else input.setSelectionRange(caret + 1, caret + 1);
}

/**
 * toggleStyle takes whole words, and each line by itself, because a style holds only so.
 * @param {HTMLTextAreaElement} input
 * @param {string} mark
 */
function toggleStyle(input, mark) {
  const { value } = input;
  let { selectionStart: start, selectionEnd: end } = input;
  if (start === end && value[end] === mark && value[start - 1] !== mark) return endStyle(input, mark);
  if (mark === '`' && value.slice(start, end).includes('\n')) return codeBlock(input);
  while (start < end && /\s/.test(value[start])) start++;
  while (start < end && /\s/.test(value[end - 1])) end--;
  while (/[\p{L}\p{M}\p{N}@#]/u.test(value[start - 1] ?? '')) start--;
  while (/[\p{L}\p{M}\p{N}]/u.test(value[end] ?? '')) end++;
  if (value[start - 1] === mark && value[end] === mark) [start, end] = [start - 1, end + 1];
  const text = value.slice(start, end);
  const isOn = text.length > 1 && text.endsWith(mark) && text.replace(/^([->]|\d+\.) /, '')[0] === mark;
  const toggled = text.replace(
    /^( *(?:[->] |\d+\. )?)(.*\S)/gm,
    (_, marker, words) =>
      marker + (!isOn ? mark + words + mark : words[0] === mark && words.endsWith(mark) ? words.slice(1, -1) : words),
  );
  replace(input, start, end, text ? toggled : mark + mark, Number(!isOn && !text.includes('\n')));
}

/** @param {HTMLTextAreaElement} input */
function codeBlock(input) {
  const { value, selectionStart: start, selectionEnd: end } = input;
  replace(input, start, end, `\`\`\`\n${value.slice(start, end)}\n\`\`\``, 4);
}

/** @param {HTMLTextAreaElement} input @param {string} marker */
function toggleLines(input, marker) {
  const { value, selectionStart, selectionEnd } = input;
  const [start, end] = [
    value.slice(0, selectionStart).lastIndexOf('\n') + 1,
    `${value}\n`.indexOf('\n', Math.max(selectionStart, selectionEnd - 1)),
  ];
  const isOn = value.startsWith(marker, start);
  const lines = value
    .slice(start, end)
    .split('\n')
    .map((line, i) => line.replace(/^(([->]|\d+\.) )?/, isOn ? '' : marker.replace('1', `${i + 1}`)));
  typeInto(input, lines.join('\n'), start, end);
  if (lines.length > 1) input.selectionStart = start;
}

/** link leaves the caret where the text or the address is missing. @param {HTMLTextAreaElement} input */
function link(input) {
  const text = input.value.slice(input.selectionStart, input.selectionEnd);
  typeInto(input, labelled(text, ''));
  input.selectionEnd -= text ? 1 : 3;
}

addEventListener('keydown', (event) => {
  const { key, code, shiftKey, altKey } = event;
  if (!(isApple ? event.metaKey : event.ctrlKey) || event.isComposing || $('app').hidden || theDialog().open) return;
  const input = fieldOf(event);
  if (altKey && !isApple && !/^c$/i.test(key)) return; // Windows reports AltGr as Ctrl+Alt
  const name =
    (altKey ? 'Alt+' : '') +
    (shiftKey ? 'Shift+' : '') +
    (/^[ -~]$/.test(key) && !code.startsWith('Digit') ? key.toUpperCase() : code.replace(/Key|Digit/, ''));
  const mark = { B: '*', I: '_', 'Shift+X': '~', E: '`', 'Shift+C': '`' }[name];
  const marker = { 'Shift+7': '1. ', 'Shift+8': '- ', 'Shift+9': '> ' }[name];
  if (key === '/') showHelp();
  else if (input && mark) toggleStyle(input, mark);
  else if (input && marker) toggleLines(input, marker);
  else if (input && name === 'Shift+U') link(input);
  else if (input && name === 'Alt+Shift+C') codeBlock(input);
  else return;
  event.preventDefault();
});

// parts/upload takes the files of a paste.
addEventListener('paste', (event) => {
  const [input, data] = [fieldOf(event), event.clipboardData];
  const plain = data?.getData('text/plain');
  if (!input || !data || !plain || endsInCode(input.value.slice(0, input.selectionStart))) return;
  const html = data.getData('text/html');
  const selected = input.value.slice(input.selectionStart, input.selectionEnd);
  const isAddress = /^https?:\/\/\S+$/.test(plain);
  if (data.types.includes('Files') && (isAddress || !html)) return;
  // Office programs have line breaks and bullets of their own.
  const text =
    isAddress && selected.trim() && !/\n|:\/\//.test(selected)
      ? labelled(selected, plain)
      : pastedText(plain.replace(/[\v\u2028\u2029]/g, '\n').replace(/^[•·\uf0b7]\t/gm, '- '), html);
  if (text === plain) return;
  event.preventDefault();
  const needsLine = /^([|>-]|#+|\d+\.) /.test(text) && (input.value[input.selectionStart - 1] ?? '\n') !== '\n';
  typeInto(input, (needsLine ? '\n' : '') + text);
});
