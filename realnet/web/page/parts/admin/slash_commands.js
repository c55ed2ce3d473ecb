// The section of a bot's account in which administrators register and remove its slash commands.

import { button, confirm, el, field, formDialog, thisDialog, toast } from '../../lib/dom.js';
import { askNow } from '../../net/connection.js';
import { addRefusals } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';
import { checkSame } from '../../chat/namesake.js';
import { commanding } from '../../chat/on_demand.js';

const NAME_RULE = 'Up to 32 letters (a–z), digits, - or _ after the slash.';
const TEXT_RULE = 'The description and the usage hint must each be a single line of up to 200 bytes.';

addRefusals({ E_TOO_MANY_COMMANDS: 'Your team has reached its limit of 100 slash commands. Remove one first.' });

/** @param {Received.Account} bot @param {() => unknown} showAgain */
export async function renderSlashCommands(bot, showAgain) {
  if (!bot.bot) return null;
  const { commands } = (await askNow({ listSlashCommands: {} })).slashCommands;
  const own = commands.filter((command) => command.bot === bot.name);
  return el(
    'div.section',
    el('h3', 'Slash commands'),
    own.length > 0 &&
      el(
        'ul.hooks',
        own.map((command) => renderCommand(command, showAgain)),
      ),
    el(
      'div.buttons',
      button('Add a slash command', () => add(bot, showAgain)),
    ),
  );
}

/** @param {Received.SlashCommand} command @param {() => unknown} showAgain */
function renderCommand({ name, hint, description, bot }, showAgain) {
  const remove = () =>
    confirm(`Remove ${name}?`, `People will no longer be able to send it to ${bot}.`, 'Remove', () =>
      change({ command: { name }, remove: true }, `Removed ${name}.`, showAgain),
    );
  return el(
    'li.hook',
    el('span.words', el('span', el('b', name), ' ', el('bdi', hint)), el('small', el('bdi', description))),
    Object.assign(button('Remove', remove), { ariaLabel: `Remove ${name}` }),
  );
}

/** @param {Sent.SetSlashCommand} setSlashCommand @param {string} done @param {() => unknown} showAgain */
async function change(setSlashCommand, done, showAgain) {
  const isShown = thisDialog();
  await runNow({ setSlashCommand }).catch((error) => {
    if (error.code === 'E_NAME_TAKEN') error.message = 'Another bot has that command. Remove it there first.';
    if (error.code === 'E_BAD_TEXT' || error.code === 'E_TOO_LARGE') error.message = TEXT_RULE;
    throw error;
  });
  toast(done);
  if (isShown()) await showAgain();
}

/** @param {Received.Account} bot @param {() => unknown} showAgain */
function add(bot, showAgain) {
  const optional = { required: false, maxLength: 200 };
  const fields = [
    field('Command', 'name', { maxLength: 33, placeholder: '/deploy' }, NAME_RULE),
    field('Description', 'description', optional, 'Optional. Shown while people type the command.'),
    field('Usage hint', 'hint', optional, 'Optional. Its arguments, such as [service] [version].'),
  ];
  formDialog(`New slash command for ${bot.name}`, fields, 'Add command', async (values) => {
    const name = values.name.trim().toLowerCase().replace(/^\/?/, '/');
    if ((await commanding()).isBuiltIn(name)) throw new Error(`${name} is a built-in command. Choose another name.`);
    await checkSame(bot.name, bot.uid);
    const command = { name, description: values.description.trim(), hint: values.hint.trim(), bot: bot.name };
    await change({ command }, `Added ${name}.`, showAgain);
  });
}
