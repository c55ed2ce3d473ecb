// The entry point for search, the quick switcher, composer autocomplete, jumping to a date and forwarding.
// chat/on_demand.js loads this folder.

export { Suggestions } from './composer.js';
export { offerDates } from './date.js';
export { offerForward } from './forward.js';
export { search } from './search.js';
export { startSwitcher } from './switcher.js';
