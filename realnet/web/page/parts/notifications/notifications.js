// Notifications. chat/on_demand.js loads this folder, once the page runs.
//
//   account.js   the account's settings, and the choice for each conversation
//   device.js    on or off in this browser, and its subscription to Web Push
//   messages.js  which messages the page itself notifies of, on a device without Web Push
//   shown.js     showing a notification, and closing it when its message is read
//   sound.js     the notification sound and the ringtone
//   ring.js      an incoming call
//   dialog.js    the dialog, the offer, and the sign of a pause
//   travel.js    the offer to move quiet hours to this device's time zone
//   refusals.js  the words for what servers refuse

import './refusals.js';
import './messages.js';
import './travel.js';

export { changeSettings, setAlerts } from './account.js';
export { forgetDevice } from './device.js';
export { describeEnd, showNotifications } from './dialog.js';
