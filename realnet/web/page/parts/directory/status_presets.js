// The buttons in Settings that set or clear a status with one click.

import { button, closeDialog, el, textFields, theDialog, thisDialog, toast } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { runNow } from '../../net/sender.js';
import { askAbout, personOf } from '../../chat/people.js';
import { renderPlain } from '../../chat/text.js';
import { STATUS_PART, editProfile } from './card.js';

const inAnHour = () => Date.now() + 3600000;
const atMidnight = () => new Date(Date.now()).setHours(24, 0, 0, 0);

/** @type {[status: string, duration?: string, end?: () => number][]} */
const PRESETS = [
  ['📅 In a meeting', '1 hour', inAnHour],
  ['🤒 Out sick', 'today', atMidnight],
  ['🏡 Working remotely', 'today', atMidnight],
  ['🌴 On holiday'],
];

/**
 * setStatus sets the user's status, with an optional expiry time. Either command replaces both the previous status and
 * its expiry.
 * @param {string} status
 * @param {number} [due]
 */
export async function setStatus(status, due) {
  const isShown = thisDialog();
  await runNow(
    due
      ? { schedule: { kind: 'SCHEDULED_KIND_STATUS_END', due, body: status } }
      : { setProfile: { parts: STATUS_PART, status } },
  );
  if (isShown()) closeDialog();
  toast(status ? ['Status set to “', renderPlain(status), '”.'] : 'Status cleared.');
  askAbout([state.me.name]).catch(() => {}); // on failure, the next refresh updates the status
}

async function editStatus() {
  await editProfile();
  textFields(theDialog())
    .find(({ name }) => name === 'status')
    ?.select();
}

/** renderStatusPresets shows the current status, followed by the buttons. */
export function renderStatusPresets() {
  const current = personOf(state.me.name)?.status;
  const buttons = el(
    'div.buttons.statuses',
    { role: 'group', ariaLabel: 'Set a status' },
    PRESETS.map(([status, duration, end]) =>
      end
        ? button([status, el('small', ` ${duration}`)], () => setStatus(status, end()))
        : button(status, () => setStatus(status)),
    ),
    button('Custom status…', editStatus),
    current && button('Clear status', () => setStatus('')),
  );
  return [current && el('p', 'Your status: ', renderPlain(current)), buttons];
}
