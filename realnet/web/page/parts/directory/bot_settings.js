// The settings dialogs for bots and webhooks.

import { supports } from '../../lib/capabilities.js';
import { button, checkbox, el, field, formDialog, thisDialog, toast } from '../../lib/dom.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { checkSame } from '../../chat/namesake.js';

// The numbers by which commands identify a bot's options. They must match chat.BotOption on the server.
const [REPEAT_WINDOW, BACKLOG, EDIT_EVENTS, LEGACY_API, EVENTS, RETRY_FOREVER] = [1, 2, 3, 4, 5, 6];
const [LEGACY_MENTIONS, LEGACY_RETRIES] = [7, 8];

/** @param {boolean} checked */
const mentionsField = (checked) =>
  checkbox('As in Parley 0.5: @name mentions people even with parse=none or link_names=false', 'mentions', { checked });

/** Slack's event names and their descriptions, in the bit order of chat.EventSet. */
const EVENT_NAMES = [
  ['message.channels', 'Messages in public rooms'],
  ['message.groups', 'Messages in private rooms'],
  ['message.im', 'Direct messages'],
  ['message.mpim', 'Messages in group DMs'],
  ['app_mention', 'Mentions of the bot'],
];
// The bit mask of all events. The server stores this subscription as 0.
const ALL_EVENTS = 2 ** EVENT_NAMES.length - 1;

/** @param {number} events a bit mask of the subscribed events (chat.EventSet), where 0 means all */
const eventChoices = (events) =>
  el(
    'fieldset.choices',
    el('legend', 'Subscribed events'),
    ...EVENT_NAMES.map(([name, meaning], bit) =>
      checkbox(`${meaning} (${name})`, name, { checked: Boolean((events || ALL_EVENTS) & (1 << bit)) }),
    ),
  );

/**
 * @param {object} values the form's values
 * @returns {number} a bit mask of the selected events (chat.EventSet), where 0 means all
 */
function chosenEvents(values) {
  const events = EVENT_NAMES.reduce((sum, [name], bit) => (name in values ? sum + 2 ** bit : sum), 0);
  if (!events) throw new Error('Choose at least one event.');
  return events === ALL_EVENTS ? 0 : events;
}

/** @param {Received.Account} bot */
export const offerBotSettings = (bot) => supports('botSettings') && button('Bot settings', () => showSettings(bot));

/** @param {Received.Account} bot */
function showSettings(bot) {
  const { name, uid, repeatSec, backlogSec, editEvents, events, retryForever } = bot;
  const { legacyApi, legacyMentions, legacyRetries } = bot;
  /** @param {number} value @param {number} max */
  const seconds = (value, max) => ({
    type: 'number',
    min: '1',
    max: `${max}`,
    required: false,
    value: `${value || ''}`,
  });
  /** @type {import('../../lib/dom.js').Child[]} */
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
  ];
  const hasAllOptions = supports('botEventOptions');
  const hasLegacyOptions = supports('legacyOptions');
  if (hasAllOptions) {
    const label = 'As in Parley 0.4: history starts with the newest message, and an update replaces the whole text';
    fields.push(
      checkbox('Retry unacknowledged events indefinitely', 'forever', { checked: retryForever }),
      checkbox(label, 'legacy', { checked: legacyApi }),
      hasLegacyOptions && [
        mentionsField(legacyMentions),
        checkbox('As in Parley 0.5: keep retrying unacknowledged events, up to 512', 'retries', {
          checked: legacyRetries,
        }),
      ],
      eventChoices(events),
    );
  }
  formDialog(`Settings for ${name}`, fields, 'Save', async (values) => {
    await checkSame(name, uid);
    for (const [option, was, value] of [
      [REPEAT_WINDOW, repeatSec, Number(values.repeat)],
      [BACKLOG, backlogSec, Number(values.backlog)],
      [EDIT_EVENTS, Number(editEvents), Number('edits' in values)],
      [LEGACY_API, Number(legacyApi), Number(hasAllOptions ? 'legacy' in values : legacyApi)],
      [EVENTS, events, hasAllOptions ? chosenEvents(values) : events],
      [RETRY_FOREVER, Number(retryForever), Number(hasAllOptions ? 'forever' in values : retryForever)],
      [LEGACY_MENTIONS, Number(legacyMentions), Number(hasLegacyOptions ? 'mentions' in values : legacyMentions)],
      [LEGACY_RETRIES, Number(legacyRetries), Number(hasLegacyOptions ? 'retries' in values : legacyRetries)],
    ])
      if (value !== was) await runNow({ setBotOption: { name, option, value } });
    toast(`Saved the settings for ${name}.`);
  });
}

/**
 * @param {Received.Hook} hook
 * @param {{index: number}} listed the response that contained the webhook
 * @param {() => unknown} [showAgain] reloads the list
 */
export function offerHookSettings({ id, name, legacyMentions }, listed, showAgain) {
  const show = () =>
    formDialog(`Settings for ${name}`, mentionsField(legacyMentions), 'Save', async (values) => {
      const isShown = thisDialog();
      const change = { id, option: LEGACY_MENTIONS, value: Number('mentions' in values) };
      await runNow({ setHookOption: change }, null, aboutMessage(listed));
      toast(`Saved the settings for ${name}.`);
      if (isShown()) await showAgain?.();
    });
  return (
    supports('legacyOptions') &&
    Object.assign(button('Settings', show), { id: `set-${id}`, ariaLabel: `Settings for ${name}` })
  );
}
