// Renders the team's custom emoji. The app looks up only the names that it displays, and never fetches the whole list.
// The server's hello contains the list's version, and cached lookups are valid until that version changes.

import { utf8 } from '../lib/bytes.js';
import { el, fill } from '../lib/dom.js';
import { firstScreen, on, state, store, stored } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { chosenServer } from '../net/servers.js';

const MAX_ASKED = 1000; // the maximum total bytes of the names in one query
const MAX_KEPT = 100; // the maximum number of lookups stored for the next visit

/**
 * Maps an emoji name to its file key, or to an empty string if there is no such emoji.
 * @type {Map<string, string>}
 */
let keys = new Map();
let version = ''; // the emoji list version that keys is valid for
/**
 * The elements that are waiting for a lookup.
 * @type {Set<HTMLElement>}
 */
const waiting = new Set();

// emojiVersion returns the version of the custom emoji list, or an empty string if the team has none.
export const emojiVersion = () => state.hello.policy.emojiVersion ?? '';

function followVersion() {
  if (version === emojiVersion()) return;
  version = emojiVersion();
  const [keptAt, kept] = JSON.parse(stored('custom emoji') || '[]');
  keys = new Map(keptAt === version ? kept : []);
}

/**
 * customKey returns a custom emoji's file key, an empty string if there is no such emoji, or undefined if it hasn't
 * been looked up.
 * @param {string} name
 */
export function customKey(name) {
  followVersion();
  return version && name.length <= 100 ? keys.get(name) : '';
}

/**
 * learnEmoji caches emoji that a server listed at the current version.
 * @param {Received.CustomEmoji[]} list
 */
export function learnEmoji(list) {
  followVersion();
  for (const { name, file } of list) keys.set(name, file?.key ?? '');
}

async function lookUp() {
  await firstScreen;
  /** @type {Set<string>} */
  const names = new Set();
  for (const { dataset } of waiting) {
    if (utf8([...names, dataset.emoji].join()).length > MAX_ASKED) break;
    names.add(dataset.emoji ?? '');
  }
  // Capture the current map. If the emoji list changes during the query, keys is replaced and the stale response goes
  // into the discarded map.
  const answers = keys;
  const reply = await ask({ listEmoji: { only: [...names].join() } }).catch(() => null);
  for (const name of names) answers.set(name, reply?.emoji.list.find((e) => e.name === name)?.file?.key ?? '');
  const nodes = [...waiting];
  waiting.clear();
  nodes.forEach(drawCustom);
  keepShown();
}

/** @param {string} within */
const nodesIn = (within) => [
  .../** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll(`${within} [data-emoji]`)),
];

// keepShown stores the emoji on screen, so that the next visit can render them immediately. It stores only names that
// exist, because any other name is just message text.
function keepShown() {
  const shown = new Set(nodesIn('article').map((node) => node.dataset.emoji));
  const kept = [...keys].filter(([name, key]) => key && shown.has(name)).slice(-MAX_KEPT);
  if (version && kept.length > 0) store('custom emoji', JSON.stringify([version, kept]));
}
document.addEventListener('visibilitychange', keepShown);

/**
 * drawCustom renders a custom emoji's image, or its name as a fallback. An image that has already loaded is kept.
 * @param {HTMLElement} node
 */
function drawCustom(node) {
  const code = `:${node.dataset.emoji}:`;
  const key = customKey(code.slice(1, -1));
  if (key === undefined) {
    if (waiting.size === 0) lookUp();
    return void waiting.add(node);
  }
  const { address } = chosenServer();
  const src = `${address}/api/files/${key}`;
  const old = node.querySelector('img');
  if (!key) return void (old && fill(node, code));
  if (old && (old.naturalWidth ? old.src.endsWith(key) : old.src === src)) return;
  const image = el('img', { title: code, loading: 'lazy', crossOrigin: 'use-credentials' });
  // With reduced motion, the browser selects the preview, which is the first frame. It reselects when the setting
  // changes.
  const still = el('source', { media: '(prefers-reduced-motion)' });
  fill(node, el('picture.custom', still, image));
  image.onerror = () => {
    if (image.parentNode?.parentNode !== node) return;
    fill(node, code);
    if (address !== chosenServer().address) drawCustom(node);
  };
  // Defer loading the images, which would delay the first screen on a slow phone.
  firstScreen.then(() => {
    still.srcset = `${src}/preview`;
    image.alt = code;
    image.src = src;
  });
}

/**
 * asCustom makes a node that contains :name: display that custom emoji whenever it exists.
 * @template {HTMLElement} E
 * @param {E} node
 * @param {string} name
 */
export function asCustom(node, name) {
  node.dataset.emoji = name;
  drawCustom(node);
  return node;
}

// Redraw when the emoji change, and after a failover so that images that haven't loaded come from the new server.
for (const event of /** @type {const} */ (['emojiChanged', 'online'])) on(event, () => nodesIn('').forEach(drawCustom));
