// The Webhooks section, which lists the webhooks of all rooms. Administrators can revoke or take over any webhook, but
// only a room's managers create them.

/** @import { Section } from './admin.js' */
import { el } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { directory } from '../../chat/people.js';
import { searchList } from './elements.js';

/** @param {Received.Hook} hook */
const isStopped = (hook) => Boolean(hook.paused) || hook.roomArchived;

/** @returns {Section} */
export function hooksSection() {
  /** @type {(hook: Received.Hook) => Element} */
  let render;
  const { content, update } = searchList({
    label: 'Search by name, room or creator',
    async page() {
      const [{ renderHook }, reply] = await Promise.all([directory(), askNow({ listHooks: {} })]);
      render = (hook) => renderHook(hook, reply);
      return { items: reply.hooks.hooks };
    },
    words: (hook) => [
      `${hook.name} ${hook.roomName} ${hook.maker}`,
      isStopped(hook) ? 'stopped' : '',
      hook.paused ? 'paused' : '',
    ],
    summary: (all) =>
      count(all.length, 'webhook') + (all.some(isStopped) ? ` · ${all.filter(isStopped).length} stopped` : ''),
    order: (a, b) => a.roomName.localeCompare(b.roomName),
    render: (hook) => render(hook),
  });
  return {
    content: [
      el('p.hint', 'Room owners create webhooks in the room’s Details. Bots are listed under Accounts.'),
      content,
    ],
    update,
  };
}
