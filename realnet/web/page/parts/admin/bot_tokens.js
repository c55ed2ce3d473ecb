// The dialogs for creating a bot, and for replacing or revoking its token.

/** @import { Child } from '../../lib/dom.js' */
import { button, closeDialog, dialog, el, field, form, thisDialog, toast } from '../../lib/dom.js';
import { NAME_RULE } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';
import { checkSame } from '../../chat/namesake.js';
import { askAbout, directory } from '../../chat/people.js';

/**
 * giveToken generates a bot token, and shows it once the cluster has stored its hash.
 * @param {string} name
 * @param {(hash: string) => Promise<import('../directory/stopped.js').Stopped | void>} give
 */
async function giveToken(name, give) {
  const isShown = thisDialog();
  const { describeStopped, drawToken, showSecret } = await directory();
  const { token, hash } = await drawToken();
  const stopped = await give(hash);
  if (!isShown()) return toast(`The token for ${name} could not be shown. Create a new token.`);
  showSecret(`Token for ${name}`, {
    label: 'Token',
    secret: token,
    hint: 'Copy this token now, because it will not be shown again. The bot signs in with its name and uses the token as its password.',
    lead: 'Add the bot to rooms like any other member. It can then post like this:',
    token,
    payload: { channel: '#general', text: 'Hello' },
    done: closeDialog,
    notes: stopped ? describeStopped(stopped) : [],
  });
}

export function createBot() {
  const fields = [
    el(
      'p.hint',
      'A bot is an account for an app that reads and replies to messages. If the app only posts, use a webhook instead.',
    ),
    field('Name', 'name', { maxLength: 64 }, NAME_RULE),
  ];
  dialog(
    'Create a bot',
    form(fields, 'Create bot', async (values) => {
      const name = values.name.trim();
      await giveToken(name, async (hash) => void (await runNow({ createBot: { name, hash } })));
      // Fetch the new bot's profile. If that fails, the next refresh of the user directory adds it.
      askAbout([name]).catch(() => {});
    }),
  );
}

/**
 * renderTokenActions renders an administrator's buttons for replacing or revoking a bot's token.
 * @param {Received.Account} bot
 * @param {Awaited<ReturnType<typeof directory>>} part
 * @returns {Child}
 */
export function renderTokenActions({ name, uid, hasToken, paused }, { confirmRevocation, resumeBot, showStopped }) {
  /**
   * @param {import('../directory/revocation.js').Revocation} revocation
   * @param {string} [hash] the new token's hash, or undefined to revoke the token
   */
  const set = (revocation, hash) =>
    revocation.run((keep) => checkSame(name, uid).then(() => runNow({ setBotToken: { name, hash, ...keep } })));
  const effect =
    `${hasToken ? 'The current token will stop working, and the bot will be signed out.' : 'The token lets an app sign in as this bot.'} ` +
    'Anyone who has the new token can read the bot’s private rooms and DMs, including their history.';
  const renew = () =>
    confirmRevocation(
      { name, title: `Create a new token for ${name}?`, text: effect, label: 'Create token', style: '.primary' },
      (revocation) => giveToken(name, (hash) => set(revocation, hash)),
    );
  const revoke = () =>
    confirmRevocation(
      {
        name,
        title: `Revoke the token for ${name}?`,
        text: 'The bot will be signed out and cannot sign in or post until it has a new token. Its messages will be kept.',
        label: 'Revoke',
      },
      async (revocation) => showStopped(`Revoked the token for ${name}.`, await set(revocation)),
    );
  return [button('New token', renew), paused && resumeBot(name, uid), hasToken && button('Revoke token', revoke)];
}
