// The entry point for notifications. chat/on_demand.js loads this folder after startup.
//
//   account.js    the account's settings, and each conversation's notification level
//   device.js     this browser's setting and its Web Push subscription
//   messages.js   which messages the tab notifies about, on a device without Web Push
//   shown.js      showing a notification, and closing it when its message is read
//   sound.js      the notification sound and the ringtone
//   ring.js       incoming calls
//   dialog.js     the dialog, the offer to turn on notifications, and the indicator for a pause or quiet hours
//   keywords.js   the form for keywords, and the line that names them below a message
//   travel.js     the offer to move quiet hours and the profile to this device's time zone
//   call_once.js  sending the request for a test notification
//   bot_check.js  loading parts/bots when the account has private replies or the team has slash commands
//   refusals.js   error messages

import './refusals.js';
import './bot_check.js';
import './messages.js';
import './travel.js';

export { changeSettings, setAlerts } from './account.js';
export { forgetDevice } from './device.js';
export { describeEnd, showNotifications } from './dialog.js';

// For the browser tests.
export { settings } from './account.js';
export { ring } from './ring.js';
export { callOnce } from './call_once.js';
