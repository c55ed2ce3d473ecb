// What the refusals about notifications mean to people.

import { addRefusals } from '../../net/refusals.js';

/** @type {Record<string, string | undefined>} what is wrong with a subscription, by the label of its refusal */
const SUBSCRIPTION = {
  'endpoint': 'address is not one of a push service',
  'keys': 'keys are not valid',
  'server-key': 'server key is not theirs',
  'page': 'page has an address that they do not take',
};

addRefusals({
  E_BAD_NOTIFY_SETTING:
    'The servers do not take this time or time zone. Check the clock and the time zone of this device.',
  E_BAD_SUBSCRIPTION: (reply) =>
    `The servers cannot use this browser’s subscription: its ${SUBSCRIPTION[reply.result?.label ?? ''] ?? 'form is wrong'}.`,
  E_NOT_SUBSCRIBED: 'The push service had dropped this device. The page has registered it anew: send the test again.',
  E_PUSH_FAILED: (reply) =>
    `The push service has not taken the test: ${reply.why}. If that goes on, tell an operator: the servers must be able to reach it.`,
  E_PUSH_HOST: (reply) =>
    `The servers do not send to this browser’s push service, ${reply.result?.label}. An operator can add it to the setting push-hosts.`,
  E_PUSH_OFF: (reply) =>
    reply.why
      ? `The servers push no notifications: ${reply.why}.`
      : 'Push notifications are turned off here. An operator can turn them on.',
});
