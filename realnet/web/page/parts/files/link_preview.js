// Renders the card of a link preview. The sender can forge its texts and image, so the card starts with the host that
// the link really leads to.

/** @import { Text } from '../../chat/attachments.js' */
import { el, fill } from '../../lib/dom.js';
import { previewImageOf, previewIn } from '../../chat/attachments.js';
import { loadInto } from './source.js';

/**
 * drawPreview renders a message's preview into node.
 * @param {HTMLElement} node
 * @param {Text} m
 * @param {string} [localImage] the URL of an image that is not an attachment yet
 */
export function drawPreview(node, m, localImage) {
  const [, href, host, title, description] = previewIn(m) ?? [];
  const key = previewImageOf(m)?.key;
  const image = el('img', { alt: '', loading: 'lazy' });
  if (localImage) image.src = localImage;
  else if (key) loadInto(image, key, () => image.remove());
  // In a timeline, a link is a tab stop only while its message has the focus.
  const tabIndex = node.closest('article:not(:focus-within)') ? -1 : 0;
  return fill(
    node,
    el(
      'a.link-card',
      { href, target: '_blank', rel: 'noopener noreferrer', tabIndex },
      el(
        'span',
        el('small', { dir: 'ltr' }, host.toLowerCase()),
        el('bdi.title', title),
        description && el('bdi.description', description),
      ),
      (localImage || key) && image,
    ),
  );
}
