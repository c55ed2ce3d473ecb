// Renders a bot's diagnostics: its last API error, and the events that it skipped or never acknowledged.

import { el } from '../../lib/dom.js';

const REMEDIES = new Map([
  ['not_in_channel', 'A bot must be added to a room before it can post there.'],
  ['channel_not_found', 'The name was wrong, or the bot is not a member of that private room.'],
  ['unknown_method', 'Parley supports only the core of Slack’s Web API.'],
]);

/** @param {number} ms */
const dateOf = (ms) => new Date(ms).toLocaleString([], { dateStyle: 'medium', timeStyle: 'short' });

/** @param {Received.Account} bot */
export function renderRefusal({ lastRefusal: r }) {
  if (!r) return null;
  const call = r.channel ? `${r.method} in ${r.channel}` : r.method;
  return el('p', 'Last error: ', el('strong', r.error), `, for ${call}, ${dateOf(r.date)}. `, REMEDIES.get(r.error));
}

/** @param {Received.Account} bot */
export function renderGivenUp({ givenUp: g }) {
  if (!g) return null;
  const message = g.channel ? `message ${g.seq} in ${g.channel}` : `message ${g.seq}`;
  return el(
    'p',
    'Unacknowledged events dropped: ',
    el('strong', `${g.count}`),
    `. The latest was ${g.event}, for ${message}, ${dateOf(g.date)}. `,
    'If the bot does not need these events, turn them off in its settings.',
  );
}

/** @param {Received.Account} bot */
export const renderSkipped = ({ skipped }) =>
  skipped > 0 &&
  el(
    'p',
    'Old events skipped: ',
    el('strong', skipped.toLocaleString()),
    '. They predate its first connection or exceeded its backlog setting.',
  );
