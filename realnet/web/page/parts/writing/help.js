// The help dialog for formatting and keyboard shortcuts.

import { dialog, el } from '../../lib/dom.js';

export const isApple = /Mac|iP/.test(navigator.platform);

const FORMATTING = [
  ['Bold', '*text*', 'Ctrl+B'],
  ['Italic', '_text_', 'Ctrl+I'],
  ['Strikethrough', '~text~', 'Ctrl+Shift+X'],
  ['Code', '`text`', 'Ctrl+E'],
  ['Code block', '```text```', 'Ctrl+Alt+Shift+C'],
  ['Link', '[text](https://…)', 'Ctrl+Shift+U'],
  ['Numbered list', '1. text', 'Ctrl+Shift+7'],
  ['Bulleted list', '- text', 'Ctrl+Shift+8'],
  ['Quote', '> text', 'Ctrl+Shift+9'],
  ['Heading', '# text'],
  ['Table', 'a | b\n--|--\n1 | 2'],
  ['Mention', '@name @usergroup @here @channel'],
  ['Room or emoji', '#room :tada:'],
];

const KEYS = [
  ['Start a new line', 'Shift+Enter'],
  ['Send from a code block', 'Ctrl+Enter'],
  ['Send later', 'Ctrl+Shift+Enter'],
  ['Paste without formatting', 'Ctrl+Shift+V'],
  ['Edit your last message', '↑'],
  ['Select a message', 'Shift+Tab, ↑ ↓'],
  ['Go to its actions', 'Tab'],
  ['Open or close its thread', '→ ←'],
  ['Search or jump to a conversation', 'Ctrl+K'],
  ['Switch to and from the side panel', 'F6'],
  ['Previous or next conversation', 'Alt+↑ ↓'],
  ['Previous or next unread', 'Alt+Shift+↑ ↓'],
  ['Close, or mark as read', 'Esc'],
  ['Mark all as read', 'Shift+Esc'],
  ['Show this help', 'F1'],
  ['Show this help, unless / is Shift+7', 'Ctrl+/'],
];

/** @param {string} keys */
export const renderKeys = (keys = '') => (isApple ? keys.replace('Ctrl', '⌘').replace('Alt', '⌥') : keys);

export const showHelp = () =>
  dialog(
    'Formatting and shortcuts',
    el('h3', 'Formatting'),
    el(
      'dl.help',
      FORMATTING.map(([what, typed, keys]) =>
        el('div', el('dt', what), el('dd', el('code', typed), el('kbd', renderKeys(keys)))),
      ),
    ),
    el('h3', 'Keyboard shortcuts'),
    el(
      'dl.help.keys',
      KEYS.map(([what, keys]) => el('div', el('dt', what), el('dd', el('small', renderKeys(keys))))),
    ),
  );
