// The entry point for what bots add to a conversation. It is loaded when a use becomes likely (see
// parts/notifications/bot_check.js).
//
//   interaction.js    sending a click, command or submission
//   buttons.js        the controls below a message
//   inputs.js         the native controls for menus and fields
//   items.js          the account's private replies, notices and forms
//   item_rows.js      their rows in a timeline
//   forms.js          which form is open, and what becomes of it
//   form_view.js      a form's dialog
//   answers.js        what the user has entered in forms

import { refreshItems } from './items.js';
import './item_rows.js';

export { drawButtons } from './buttons.js';
export { interact } from './interaction.js';
export { assumeNoItems } from './items.js';

refreshItems();
