// Looks up emoji by their Slack names. The table comes from the server (realnet/emoji) and is fetched on first use.

import { chosenServer } from '../net/servers.js';

/**
 * The emoji by name. Only loadEmoji modifies it.
 * @type {Map<string, string>}
 */
export const byName = new Map();
let people = ''; // the emoji that support a skin tone
/** @type {Promise<void> | null} */
let loading = null;

/** @param {RequestCache} cache @returns {Promise<{names: Record<string, string>, people: string}>} */
const fetchTable = async (cache) => (await fetch('/emoji.json', { cache, signal: AbortSignal.timeout(20000) })).json();

/**
 * loadEmoji loads the table and never rejects. If no server responds, the table stays empty and the next call retries.
 * Only the app's origin serves the table, so after a failover it prefers the HTTP cache to a request that may hang.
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

/**
 * emojiNamed returns the emoji with a name and optional skin tone, or an empty string. It mirrors realnet/emoji.
 * @param {string} name
 */
export function emojiNamed(name, tone = 0) {
  const emoji = byName.get(name) ?? '';
  if (!emoji || !tone) return emoji;
  const [first] = emoji;
  const skin = String.fromCodePoint(0x1f3f9 + tone);
  return people.includes(first) ? first + skin + emoji.slice(first.length).replace(/^\ufe0f/, '') : emoji + skin;
}
