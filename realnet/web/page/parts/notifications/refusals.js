// User-facing messages for the error codes of notification commands.

import { addRefusals } from '../../net/refusals.js';

/**
 * Describes what is wrong with a subscription, keyed by the error's label.
 * @type {Record<string, string | undefined>}
 */
const SUBSCRIPTION = {
  'endpoint': 'address does not belong to a push service',
  'keys': 'keys are not valid',
  'server-key': 'server key does not match',
  'page': 'site address is not accepted',
};

addRefusals({
  E_BAD_NOTIFY_SETTING: (reply) =>
    reply.result?.label === 'keywords'
      ? 'A keyword contains invisible characters. Type it instead of pasting it.'
      : 'That time or time zone is not valid. Check this device’s clock and time zone.',
  E_BAD_SUBSCRIPTION: (reply) =>
    `The servers cannot use this browser’s subscription: its ${SUBSCRIPTION[reply.result?.label ?? ''] ?? 'format is not valid'}.`,
  E_NOT_SUBSCRIBED: 'This device’s push subscription had expired and has been renewed. Send the test again.',
  E_PUSH_FAILED: (reply) =>
    `The push service did not accept the test: ${reply.why}. If this continues, ask an operator to check that the servers can reach it.`,
  E_PUSH_HOST: (reply) =>
    `This browser’s push service, ${reply.result?.label}, is not allowed. An operator can add it to the push-hosts setting.`,
  E_PUSH_OFF: (reply) =>
    reply.why
      ? `Push notifications are unavailable: ${reply.why}.`
      : 'Push notifications are turned off for this team. An operator can turn them on.',
});
