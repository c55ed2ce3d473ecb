// Makes the browser's Back button close a dialog or the phone's sidebar, by adding a history entry for each such layer.
//
// A layer that is closed in another way leaves its entry behind, because history.back() would race with the user's next
// action. The next layer reuses such an entry, and Back and Forward skip it.

/**
 * The contents of history.state. A conversation's own entry has depth 0, and the layers above it share its stack ID.
 * @typedef {{stack?: number, depth?: number}} Entry
 */

/**
 * The history entry that was current before the latest navigation.
 * @type {Entry}
 */
let entry = history.state ?? {};
let address = location.href; // the URL of entry

/** layers returns the close button of each open layer, from the bottom up. */
function layers() {
  const buttons = /** @type {HTMLElement[]} */ ([
    ...document.querySelectorAll('.menu #close-menu, dialog[open] .close'),
  ]);
  return buttons.filter((button) => button.offsetParent);
}

/** layerOpened ensures that each open layer has a history entry. */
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
  // Following a link to the current URL keeps the entry but clears its state, so restore the state.
  if (!history.state && location.href === address) history.replaceState({ stack: from.stack, depth: from.depth }, '');
  [entry, address] = [history.state ?? {}, location.href];
  const within = entry.stack && entry.stack === from.stack; // false if the navigation opens another conversation
  const depth = entry.depth ?? 0;
  const closing = layers().slice(within ? depth : 0);
  for (const button of closing.reverse()) button.click();
  if (within && closing.length === 0 && depth !== from.depth) history.go(depth < (from.depth ?? 0) ? -1 : 1);
});
