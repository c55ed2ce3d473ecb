// Notifications. on_demand.js loads this file and the others named notifications*, once the page runs.
//
//   notifications_account.js   the account's settings, and the choice for each conversation
//   notifications_device.js    on or off in this browser, and its subscription to Web Push
//   notifications_messages.js  which messages the page itself notifies of, on a device without Web Push
//   notifications_shown.js     showing a notification, and closing it when its message is read
//   notifications_dialog.js    the dialog, the offer, and the sign of a pause
//   notifications_refusals.js  the words for what servers refuse

import './notifications_refusals.js';
import './notifications_messages.js';

export { setAlerts } from './notifications_account.js';
export { forgetDevice } from './notifications_device.js';
export { showNotifications } from './notifications_dialog.js';
