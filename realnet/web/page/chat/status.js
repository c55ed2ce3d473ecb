// Renders a user's status next to their name. The elements update automatically.

import { el, fill } from '../lib/dom.js';
import { leadingEmoji } from './lone_emoji.js';
import { onPeople, personOf } from './people.js';
import { renderPlain } from './text.js';

/**
 * statusOf returns an element with a user's status, which is empty while the user has none.
 * @param {string} name
 */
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
