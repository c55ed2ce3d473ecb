// Fetches the list of the team's custom emoji.

import { el } from '../../lib/dom.js';
import { askNow } from '../../net/connection.js';
import { asCustom, emojiVersion, learnEmoji } from '../../chat/custom_emoji.js';

// askForEmoji fetches all pages of the team's custom emoji list and caches them. It also returns whether the user may
// add emoji.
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

// teamEmojiNames returns the custom emoji names, fetching them once per version of the list. It never rejects, and
// returns no names if the request fails.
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

/**
 * renderAnyEmoji renders a standard emoji, or a custom one given as :name:.
 * @param {string} emoji
 */
export const renderAnyEmoji = (emoji) => (emoji[0] === ':' ? asCustom(el('span', emoji), emoji.slice(1, -1)) : emoji);
