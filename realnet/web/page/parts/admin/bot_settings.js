// The settings dialog for bots.

import { button, checkbox, el, field, formDialog, toast } from '../../lib/dom.js';
import { runNow } from '../../net/sender.js';
import { checkSame } from '../../chat/namesake.js';

// The numbers by which commands identify a bot's options. They must match chat.BotOption on the server.
const [REPEAT_WINDOW, BACKLOG, EDIT_EVENTS, EVENTS, RETRY_FOREVER] = [1, 2, 3, 5, 6];

/** Slack's event names and their descriptions, in the bit order of chat.EventSet. */
const EVENT_NAMES = [
  ['message.channels', 'Messages in public rooms'],
  ['message.groups', 'Messages in private rooms'],
  ['message.im', 'Direct messages'],
  ['message.mpim', 'Messages in group DMs'],
  ['app_mention', 'Mentions of the bot'],
  ['reaction_added', 'Added reactions'],
  ['reaction_removed', 'Removed reactions'],
];
// The bit mask of the default subscription, messages and mentions, which the server stores as 0.
const DEFAULT_EVENTS = 0b11111;
const NO_EVENTS = 1 << 7; // chat.NoEvents

/** @param {number} events a bit mask of the subscribed events (chat.EventSet), where 0 means the default */
const eventChoices = (events) =>
  el(
    'fieldset.choices',
    el('legend', 'Subscribed events'),
    ...EVENT_NAMES.map(([name, meaning], bit) =>
      checkbox(`${meaning} (${name})`, name, { checked: Boolean((events || DEFAULT_EVENTS) & (1 << bit)) }),
    ),
  );

/**
 * @param {object} values the form's values
 * @returns {number} a bit mask of the selected events (chat.EventSet), where 0 means the default
 */
function chosenEvents(values) {
  const events = EVENT_NAMES.reduce((sum, [name], bit) => (name in values ? sum + 2 ** bit : sum), 0);
  return events === DEFAULT_EVENTS ? 0 : events || NO_EVENTS;
}

/** @param {Received.Account} bot */
export const offerBotSettings = (bot) => button('Bot settings', () => showSettings(bot));

/** @param {Received.Account} bot */
function showSettings(bot) {
  const { name, uid, repeatSec, backlogSec, editEvents, events, retryForever } = bot;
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
      'Deduplication window, in seconds',
      'repeat',
      seconds(repeatSec, 3600),
      'Identical messages to the same conversation within this time are posted only once, even if intended. Leave empty to turn off.',
    ),
    field(
      'Backlog, in seconds',
      'backlog',
      seconds(backlogSec, 30 * 24 * 3600),
      'When the bot connects, it skips events older than this. Leave empty to deliver all events.',
    ),
    checkbox('Send events for edited and deleted messages', 'edits', { checked: editEvents }),
    checkbox('Retry unacknowledged events indefinitely', 'forever', { checked: retryForever }),
    eventChoices(events),
  ];
  formDialog(`Settings for ${name}`, fields, 'Save', async (values) => {
    await checkSame(name, uid);
    for (const [option, was, value] of [
      [REPEAT_WINDOW, repeatSec, Number(values.repeat)],
      [BACKLOG, backlogSec, Number(values.backlog)],
      [EDIT_EVENTS, Number(editEvents), Number('edits' in values)],
      [EVENTS, events, chosenEvents(values)],
      [RETRY_FOREVER, Number(retryForever), Number('forever' in values)],
    ])
      if (value !== was) await runNow({ setBotOption: { name, option, value } });
    toast(`Saved the settings for ${name}.`);
  });
}
