// Adds colours and a copy button to code blocks.

import { button, el, fill, icon } from '../../lib/dom.js';
import { copyText } from '../../chat/copy_link.js';
import { ACTIONS } from '../../chat/row_actions.js';
import { isLanguage, tokensOf } from './highlight.js';
import { asControl } from './roving.js';

// The maximum number of coloured tokens in one message, because each costs an element. The rest stays plain.
const MAX_TOKENS = 2000;

/**
 * drawCode enhances the code blocks of a rendered text. Each block's text stays exactly the same.
 * @param {HTMLElement} body
 */
export function drawCode(body) {
  let budget = MAX_TOKENS;
  for (const block of body.querySelectorAll('pre')) {
    const code = block.textContent;
    const { language = '' } = block.dataset;
    /** @type {(Node | string)[]} */
    const nodes = [];
    let done = 0;
    for (const { kind, start, end } of tokensOf(code, language)) {
      if (budget-- <= 0) break;
      nodes.push(code.slice(done, start), el('span', { className: `code-${kind}` }, code.slice(start, end)));
      done = end;
    }
    // A first line of one word, such as AssertionError, is parsed as the language although it may belong to the code.
    const whole = language && !isLanguage(language) ? `${language}\n${code}` : code;
    const copy = button(icon(ACTIONS.copyText.lines), () => copyText(whole), '.icon.copy');
    Object.assign(copy, { ariaLabel: 'Copy code', title: 'Copy code' });
    fill(block, nodes, code.slice(done), asControl(copy, body)).classList.add('code');
  }
}
