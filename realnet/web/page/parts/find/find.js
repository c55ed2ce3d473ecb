// What chat/on_demand.js loads to find things: the switcher with its search, and the composer's lists.

export { Suggestions } from './composer.js';
export { search } from './search.js';
export { startSwitcher } from './switcher.js';
