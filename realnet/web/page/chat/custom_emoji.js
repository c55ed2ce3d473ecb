// The pictures of the team's own emoji. The page asks only about the names that it shows, never for the whole list.
// The server's hello has a version of that list, and an answer holds as long as the version does.

import { utf8 } from '../lib/bytes.js';
import { el, fill } from '../lib/dom.js';
import { firstScreen, on, state, store, stored } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { chosenServer } from '../net/servers.js';

const MAX_ASKED = 1000; // bytes of the names in one question
const MAX_KEPT = 100; // answers that the next visit starts with

/** @type {Map<string, string>} by name, the key of its file; empty: there is no such emoji */
let keys = new Map();
let version = ''; // of keys
/** @type {Set<HTMLElement>} they wait for an answer */
const waiting = new Set();

// emojiVersion is empty if the team has no custom emoji.
export const emojiVersion = () => state.hello.policy.emojiVersion ?? '';

function followVersion() {
  if (version === emojiVersion()) return;
  version = emojiVersion();
  const [keptAt, kept] = JSON.parse(stored('custom emoji') || '[]');
  keys = new Map(keptAt === version ? kept : []);
}

/** customKey is undefined while the page does not know. @param {string} name */
export function customKey(name) {
  followVersion();
  return version && name.length <= 100 ? keys.get(name) : '';
}

/** learnEmoji takes what a server has listed at the present version. @param {Received.CustomEmoji[]} list */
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
  const answers = keys; // a new version replaces the map, and so drops a late answer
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

// keepShown lets the next visit draw pictures at once. It stores no name that is only a message's text.
function keepShown() {
  const shown = new Set(nodesIn('article').map((node) => node.dataset.emoji));
  const kept = [...keys].filter(([name, key]) => key && shown.has(name)).slice(-MAX_KEPT);
  if (version && kept.length > 0) store('custom emoji', JSON.stringify([version, kept]));
}
document.addEventListener('visibilitychange', keepShown);

/** drawCustom shows the picture, or else the name. A picture that has arrived stays. @param {HTMLElement} node */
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
  // The browser chooses, and chooses again when the setting changes. A preview is the first frame.
  const still = el('source', { media: '(prefers-reduced-motion)' });
  fill(node, el('picture.custom', still, image));
  image.onerror = () => {
    if (image.parentNode?.parentNode !== node) return;
    fill(node, code);
    if (address !== chosenServer().address) drawCustom(node);
  };
  // Only its place is in the first screen: fetching the pictures would delay that on a slow phone.
  firstScreen.then(() => {
    still.srcset = `${src}/preview`;
    image.alt = code;
    image.src = src;
  });
}

/**
 * asCustom lets a node that holds :name: show that emoji's picture whenever there is one.
 * @template {HTMLElement} E @param {E} node @param {string} name
 */
export function asCustom(node, name) {
  node.dataset.emoji = name;
  drawCustom(node);
  return node;
}

// After a failover, the pictures that have not arrived come from the new server.
for (const event of /** @type {const} */ (['emojiChanged', 'online'])) on(event, () => nodesIn('').forEach(drawCustom));
