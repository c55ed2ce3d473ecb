// Back closes a dialog, and the phone's list of conversations.
// Each of these layers gets an entry in the browser's history.
//
// A layer that is closed in another way leaves its entry, because history.back() would race with the user's next step.
// The next layer uses such an entry again, and Back and Forward pass through it.

/**
 * @typedef {{stack?: number, depth?: number}} Entry what history.state holds: a conversation's own entry has depth 0,
 *   those above it the same stack
 */

/** @type {Entry} the one that was current before the last move */
let entry = history.state ?? {};
let address = location.href; // of entry

/** layers gives the button that closes each open layer, from the bottom up. */
function layers() {
  const buttons = /** @type {HTMLElement[]} */ ([
    ...document.querySelectorAll('.menu #close-menu, dialog[open] .close'),
  ]);
  return buttons.filter((button) => button.offsetParent);
}

/** layerOpened makes sure that each open layer has an entry. */
export function layerOpened() {
  [entry, address] = [history.state ?? {}, location.href];
  if (!entry.stack) {
    entry = { ...entry, stack: Math.random(), depth: 0 };
    history.replaceState(entry, '');
  }
  for (let depth = (entry.depth ?? 0) + 1; depth <= layers().length; depth++) {
    entry = { ...entry, depth };
    history.pushState(entry, '');
  }
}

addEventListener('popstate', () => {
  const from = entry;
  // A link to the present address stays in the entry, and empties it.
  if (!history.state && location.href === address) history.replaceState({ stack: from.stack, depth: from.depth }, '');
  [entry, address] = [history.state ?? {}, location.href];
  const within = entry.stack && entry.stack === from.stack; // else another conversation is opened
  const depth = entry.depth ?? 0;
  const closing = layers().slice(within ? depth : 0);
  for (const button of closing.reverse()) button.click();
  if (within && closing.length === 0 && depth !== from.depth) history.go(depth < (from.depth ?? 0) ? -1 : 1);
});
