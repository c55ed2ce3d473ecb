// A bot's settings, and its last refusal.

import { button, checkbox, el, field, formDialog, toast } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { runNow } from '../../net/sender.js';
import { checkSame } from '../../chat/namesake.js';

const [REPEAT_WINDOW, BACKLOG, EDIT_EVENTS, LEGACY_API] = [1, 2, 3, 4]; // chat.BotOption

const REMEDIES = new Map([
  ['not_in_channel', 'A bot must be added to a room before it can post there.'],
  ['channel_not_found', 'The name was wrong, or the room was private and the bot no member.'],
  ['unknown_method', 'Parley has only the core of Slack’s Web API.'],
]);

/** @param {Received.Account} bot */
export function renderRefusal({ lastRefusal: r }) {
  if (!r) return null;
  const date = new Date(r.date).toLocaleString([], { dateStyle: 'medium', timeStyle: 'short' });
  const call = r.channel ? `${r.method} in ${r.channel}` : r.method;
  return el('p', 'Last refusal: ', el('strong', r.error), `, for ${call}, ${date}. `, REMEDIES.get(r.error));
}

/** @param {Received.Account} bot */
export const offerSettings = (bot) => state.hello.levelInForce >= 9 && button('Bot settings', () => showSettings(bot));

/** @param {Received.Account} bot */
function showSettings({ name, uid, repeatSec, backlogSec, editEvents, legacyApi }) {
  /** @param {number} value @param {number} max */
  const seconds = (value, max) => ({
    type: 'number',
    min: '1',
    max: `${max}`,
    required: false,
    value: `${value || ''}`,
  });
  const fields = [
    field(
      'Repeat window, in seconds',
      'repeat',
      seconds(repeatSec, 3600),
      'Within this time, the same message to the same place is posted only once, even if it was meant twice. Empty: off.',
    ),
    field(
      'Backlog, in seconds',
      'backlog',
      seconds(backlogSec, 30 * 24 * 3600),
      'When the bot connects, it skips the events that are older than this. Empty: it gets all.',
    ),
    checkbox('Tell it of edited and deleted messages', 'edits', { checked: editEvents }),
  ];
  const offersLegacy = state.hello.levelInForce >= 10;
  if (offersLegacy) {
    const label = 'As in Parley 0.4: a history begins with the newest message, and an update replaces the whole text';
    fields.push(checkbox(label, 'legacy', { checked: legacyApi }));
  }
  formDialog(`Settings of ${name}`, fields, 'Save', async (values) => {
    await checkSame(name, uid);
    for (const [option, was, value] of [
      [REPEAT_WINDOW, repeatSec, Number(values.repeat)],
      [BACKLOG, backlogSec, Number(values.backlog)],
      [EDIT_EVENTS, Number(editEvents), Number('edits' in values)],
      [LEGACY_API, Number(legacyApi), Number(offersLegacy ? 'legacy' in values : legacyApi)],
    ])
      if (value !== was) await runNow({ setBotOption: { name, option, value } });
    toast(`The settings of ${name} are saved.`);
  });
}
