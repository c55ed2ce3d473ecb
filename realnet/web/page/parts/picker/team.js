// The list of the team's own emoji.

import { el } from '../../lib/dom.js';
import { askNow } from '../../net/connection.js';
import { asCustom, emojiVersion, learnEmoji } from '../../chat/custom_emoji.js';

// askForEmoji fetches the whole list.
export async function askForEmoji() {
  const version = emojiVersion();
  /** @type {Received.CustomEmoji[]} */
  const list = [];
  for (;;) {
    const { emoji } = await askNow({ listEmoji: { after: list.at(-1)?.name ?? '' } });
    list.push(...emoji.list);
    if (emoji.more && emoji.list.length > 0) continue;
    if (version === emojiVersion()) learnEmoji(list);
    return { list, mayAdd: emoji.mayAdd };
  }
}

/** @type {{version: string, names: Promise<string[]>} | null} */
let asked = null;

// teamEmojiNames asks once for each version of the list. It never fails: without an answer there are no names.
export function teamEmojiNames() {
  if (!emojiVersion()) return Promise.resolve([]);
  if (asked?.version !== emojiVersion()) {
    const names = askForEmoji().then(
      ({ list }) => list.map((e) => e.name),
      () => {
        asked = null;
        return [];
      },
    );
    asked = { version: emojiVersion(), names };
  }
  return asked.names;
}

/** renderAnyEmoji takes a standard emoji, or :name: of a custom one. @param {string} emoji */
export const renderAnyEmoji = (emoji) => (emoji[0] === ':' ? asCustom(el('span', emoji), emoji.slice(1, -1)) : emoji);
