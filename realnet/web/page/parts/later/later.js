// Sending later, reminders, and the end of a status. This file starts once the page runs.
//
//   times.js, time_field.js   reading and showing times
//   time_words.js             the vocabulary of times
//   reminder_line.js          finding the time in a typed reminder
//   items.js                  what the cluster has scheduled for the account
//   forms.js, files_field.js  the dialogs
//   new_reminder.js           the form for a reminder, and /remind
//   sent_meanwhile.js         editing a message that was sent while its form was open
//   list.js                   the list Later, and the buttons at a reminder
//   room_reminders.js         the reminders of the rooms that the user manages
//   send_later.js             what composers get

import { on, state } from '../../lib/state.js';
import { panes } from '../../chat/routes.js';
import { refreshItems } from './items.js';
import { SendLater } from './send_later.js';

export { remindOf, scheduleAgain, statusEndField } from './forms.js';
export { parseReminder, remind } from './new_reminder.js';
export { drawAtMessage, showList } from './list.js';
export { understand } from './time_field.js';

function joinComposers() {
  for (const [composer, isShown] of /** @type {const} */ ([
    [panes.composer, state.open],
    [panes.thread?.composer, state.thread],
    [panes.threads?.composer, panes.threads?.composer.element.isConnected],
  ])) {
    if (!composer || composer.later) continue;
    composer.later = new SendLater(composer);
    if (isShown) composer.load();
  }
}

on('opened', joinComposers);
joinComposers();
refreshItems();
