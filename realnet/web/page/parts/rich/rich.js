// The entry point for polls, code blocks and bots' buttons. They enhance text that chat/text.js has already rendered, so
// a message is readable before this part has loaded.

export { drawButtons } from './buttons.js';
export { drawCode } from './code.js';
export { interact } from './interaction.js';
export { drawPoll, withdrawIfChanged } from './poll.js';
export { askForPoll, editPoll } from './poll_form.js';

// For the browser tests.
export { tokensOf } from './highlight.js';
