// The slash commands that administrators have registered for bots. No event announces a change, so the list is fetched
// whenever the user starts typing a command.

/** @import { SlashCommand } from './commands.js' */
import { el, toast } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { awaitFailover } from '../../net/outage.js';
import { aboutMessage } from '../../net/sender.js';
import { isWritable } from '../../chat/conversations.js';
import { botViews } from '../../chat/on_demand.js';
import { labelOf } from '../../chat/people.js';
import { setAside } from '../../chat/returned_texts.js';

const REFRESH_MS = 5000;
// Completion shows the commands that it knows if the servers take longer than this.
const COMPLETION_MS = 300;

/** @type {Received.SlashCommand[] | undefined} */
let registered;
let refreshed = { at: -Infinity, done: Promise.resolve() };

export const knowsBotCommands = () => Boolean(registered);

// refreshBotCommands fetches the list. It keeps the previous one if that fails, and an unknown command is never posted
// without asking.
export async function refreshBotCommands() {
  const reply = await askNow({ listSlashCommands: {} }).catch(() => null);
  if (reply) registered = reply.slashCommands.commands;
  if (registered?.length) botViews().catch(() => {}); // running a command tries again
}

// refreshForCompletion is like refreshBotCommands, but can be called at every keystroke.
export function refreshForCompletion() {
  if (performance.now() - refreshed.at > REFRESH_MS) {
    const late = new Promise((done) => void setTimeout(done, COMPLETION_MS));
    refreshed = { at: performance.now(), done: Promise.race([refreshBotCommands(), late]) };
  }
  return refreshed.done;
}

/** @returns {SlashCommand[]} */
export const botCommands = () =>
  (registered ?? []).map(({ name, description, hint, bot }) => ({
    name,
    help: [hint, description, labelOf(bot)].filter(Boolean).join(' · '),
    isOffered: isWritable,
    // In an outage, run reports the error.
    getReady: () => Promise.all([botViews(), awaitFailover().catch(() => {})]),
    async run(text, { c, root, draft }) {
      const where = c.id ? { id: c.id } : { name: c.name };
      const { interact } = await botViews();
      const fields = { in: where, command: name, text, thread: root };
      const { label } = await interact(fields, aboutMessage(state), (why) => setAside(c, root, draft, why));
      toast([`Sent ${name} to `, el('bdi', labelOf(label)), '.']);
    },
  }));
