// Emoji by Slack's names. The table is the server's (realnet/emoji), and is fetched when it is first needed.

import { chosenServer } from '../net/servers.js';

/** @type {Map<string, string>} only loadEmoji changes it */
export const byName = new Map();
let people = ''; // the characters that take a skin tone
/** @type {Promise<void> | null} */
let loading = null;

/** @param {RequestCache} cache @returns {Promise<{names: Record<string, string>, people: string}>} */
const fetchTable = async (cache) => (await fetch('/emoji.json', { cache, signal: AbortSignal.timeout(20000) })).json();

/**
 * loadEmoji never fails. Without a server the table stays empty, and the next call tries again.
 * Only the page's own address has the table. If the page has left that, it may hang.
 */
export const loadEmoji = () =>
  (loading ??= fetchTable(chosenServer().address === location.origin ? 'default' : 'force-cache')
    .catch(() => fetchTable('force-cache'))
    .then((table) => {
      people = table.people;
      for (const [emoji, names] of Object.entries(table.names))
        for (const name of names.split(' ')) byName.set(name, emoji);
    })
    .catch(() => {
      loading = null;
    }));

/** emojiNamed follows realnet/emoji. @param {string} name */
export function emojiNamed(name, tone = 0) {
  const emoji = byName.get(name) ?? '';
  if (!emoji || !tone) return emoji;
  const [first] = emoji;
  const skin = String.fromCodePoint(0x1f3f9 + tone);
  return people.includes(first) ? first + skin + emoji.slice(first.length).replace(/^\ufe0f/, '') : emoji + skin;
}
