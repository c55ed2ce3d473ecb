// A person's status, beside the name. Its elements keep themselves up to date.

import { el, fill } from '../lib/dom.js';
import { leadingEmoji } from './lone_emoji.js';
import { onPeople, personOf } from './people.js';
import { renderPlain } from './text.js';

/** statusOf is empty while the person has none. @param {string} name */
export const statusOf = (name) => follow(el('small.own-status'), name);

/** statusEmojiOf shows only the status's emoji, with the text as its tooltip. @param {string} name */
export const statusEmojiOf = (name) => follow(el('small.own-status.brief', { role: 'img' }), name);

/** @param {HTMLElement} node @param {string} name */
function follow(node, name) {
  node.dataset.of = name;
  draw(node);
  return node;
}

/** @param {HTMLElement} node */
function draw(node) {
  const status = personOf(node.dataset.of ?? '')?.status;
  const title = status ? `Status: ${status}` : '';
  if (node.title === title) return;
  const shown = status && node.matches('.brief') ? leadingEmoji(status) || '💬' : status;
  fill(node, shown && renderPlain(shown)).title = title;
}

onPeople(() => /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('.own-status')).forEach(draw));
