// Finds the forwarded messages in a list item or search result. parts/rich/forwarded.js renders their previews.

import { el } from '../lib/dom.js';
import { parse } from './markup.js';
import { withRichViews } from './on_demand.js';
import { forwardIn } from './own_links.js';

/** renderForwarded previews the messages that a text forwards, if any. @param {string} body */
export function renderForwarded(body) {
  const lines = body.includes('#/c/') ? parse(body).filter(forwardIn) : [];
  if (lines.length === 0) return null;
  const links = lines.map((line) => line.spans.map((span) => span.target).join('')).join('\n');
  const node = el('span.forwarded');
  withRichViews(node, (loaded) => loaded.drawForwarded(node, links));
  return node;
}
