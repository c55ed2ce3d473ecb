// The entry point for search, the quick switcher, composer autocomplete, jumping to a date and forwarding.
// chat/on_demand.js loads this folder.

import { addRefusals } from '../../net/refusals.js';

export { Suggestions } from './composer.js';
export { offerDates } from './date.js';
export { offerForward } from './forward.js';
export { search } from './search.js';
export { startSwitcher } from './switcher.js';

addRefusals({
  E_BAD_SEARCH: (reply) => reply.why || 'That search is not valid. Check its words and filters.',
  E_NO_SEARCH: (reply) => reply.why || 'Search is not available on this server.',
});
