// The entry point for polls, code blocks and forwards in lists. They enhance text that chat/text.js has already
// rendered, so a message is readable before this part has loaded.

export { drawCode } from './code.js';
export { drawForwarded } from './forwarded.js';
export { drawPoll, withdrawIfChanged } from './poll.js';
export { askForPoll, editPoll } from './poll_form.js';

// For the browser tests.
export { tokensOf } from './highlight.js';
