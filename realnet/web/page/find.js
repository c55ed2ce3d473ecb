// What on_demand.js loads to find things: the switcher with its search, and the composer's lists.

export { Suggestions } from './find_composer.js';
export { search } from './find_search.js';
export { startSwitcher } from './find_switcher.js';
