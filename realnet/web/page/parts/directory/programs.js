// Webhooks and bots. The page draws each token and sends only its hash, so a token can be shown only once.

/** @import { Child } from '../../lib/dom.js' */
import { base64, utf8 } from '../../lib/bytes.js';
import { supports } from '../../lib/capabilities.js';
import {
  button,
  checkbox,
  closeDialog,
  confirm,
  dialog,
  el,
  field,
  fill,
  form,
  inputOf,
  load,
  thisDialog,
  toast,
} from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { NAME_RULE, addRefusals } from '../../net/refusals.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { checkSame } from '../../chat/namesake.js';
import { askAbout, headingOf, runIfSupported, titleOf } from '../../chat/people.js';
import { dateAndTime, when } from '../../chat/text.js';
import { offerHookSettings } from './bot_settings.js';
import { confirmRevocation } from './hold.js';

/** @typedef {{id: number, name: string, archived: boolean}} Room */

addRefusals({
  E_BAD_TOKEN: 'That token cannot be used. Try again to get another.',
  E_IS_BOT: 'A bot has a token, and no password. An administrator can give it a new token.',
  E_NO_SUCH_HOOK: 'That webhook is revoked already, or you do not manage its room.',
  E_NOT_A_BOT: 'That account is a person’s. Only bots have tokens.',
  E_TOO_MANY_HOOKS({ result }) {
    const [limit, most] = (result?.label ?? '').split('=');
    return limit === 'own-hooks'
      ? `You have made ${Number(most).toLocaleString()} webhooks, counting revoked ones. Ask another owner to make this one.`
      : `A room may have ${most} webhooks. Revoke one first.`;
  },
});

// drawToken follows trust.NewToken.
async function drawToken() {
  const token = Array.from(
    crypto.getRandomValues(new Uint8Array(32)),
    (byte) => 'abcdefghijklmnopqrstuvwxyz234567'[byte % 32],
  ).join('');
  return { token, hash: base64(new Uint8Array(await crypto.subtle.digest('SHA-256', utf8(token)))) };
}

/** @param {string} token */
const urlOf = (token) => `${state.url}/hooks/${token}`;

/**
 * @param {string} label
 * @param {string} text
 * @param {Element} shown is selected if the browser refuses
 * @param {import('../../lib/dom.js').Classes} [style]
 */
function copyButton(label, text, shown, style) {
  const node = button(
    label,
    () =>
      navigator.clipboard.writeText(text).then(
        () => fill(node, 'Copied'),
        () => {
          if (shown instanceof HTMLInputElement) shown.select();
          else getSelection()?.selectAllChildren(shown);
          throw new Error('The browser does not let the page copy it. It is selected: copy it yourself.');
        },
      ),
    style,
  );
  return node;
}

/**
 * showSecret has a command that posts a message with the secret.
 * @param {string} title
 * @param {{
 *   label: 'URL' | 'Token',
 *   secret: string,
 *   hint: string,
 *   lead: string,
 *   token: string,
 *   payload: object,
 *   done: () => unknown,
 * }} parts
 */
function showSecret(title, { label, secret, hint, lead, token, payload, done }) {
  const shown = field(
    label,
    'secret',
    { value: secret, readOnly: true, onfocus: (event) => inputOf(event).select() },
    hint,
  );
  const line = `curl -d '${JSON.stringify(payload)}' ${urlOf(token)}`;
  const command = el('pre.command', { dir: 'ltr' }, line);
  dialog(
    title,
    shown,
    el('div.field', el('small', lead), command),
    el(
      'div.buttons',
      copyButton(label === 'URL' ? 'Copy URL' : 'Copy token', secret, shown.children[0], '.primary'),
      copyButton('Copy command', line, command),
      button('Done', done),
    ),
  );
}

/** showHooks lists a room's webhooks. @param {Room} room @returns {Promise<void>} */
export function showHooks(room) {
  const part = el('div.parts');
  dialog(
    `Webhooks of ${titleOf(room)}`,
    el(
      'p.hint',
      'A webhook is a secret URL at which a program posts to this room. It takes what Slack’s incoming webhooks take.',
    ),
    part,
  );
  return load(part, async () => {
    const reply = await askNow({ listHooks: { room: { id: room.id } } });
    const { hooks } = reply.hooks;
    return [
      hooks.length > 0
        ? el(
            'ul.hooks',
            hooks.map((hook) => renderHook(hook, reply, () => showHooks(room))),
          )
        : el('p', 'This room has no webhook.'),
      room.archived
        ? el('p.hint', 'Nothing is posted while the room is archived.')
        : el(
            'div.buttons',
            button('New webhook', () => createHook(room), '.primary'),
          ),
    ];
  });
}

/**
 * @param {Received.Hook} hook
 * @param {{index: number}} listed the answer that had it: after a restore its id may be another's
 * @param {() => unknown} [showAgain] the list of one room. Without it, the row names the room
 */
export function renderHook(hook, listed, showAgain) {
  const { id, name, roomName, maker, date, lastDate } = hook;
  const stopped = hook.roomArchived ? 'the room is archived' : hook.makerSuspended && `${maker} is suspended`;
  const take = maker === state.me.name ? 'New URL' : 'Take over';
  const revoke = () =>
    confirm(
      `Revoke the webhook ${name}?`,
      `Its URL stops working. What it has posted to ${titleOf({ name: roomName })} stays.`,
      'Revoke',
      async () => {
        const isShown = thisDialog();
        await runNow({ revokeHook: { id } }, null, aboutMessage(listed));
        toast(`The webhook ${name} is revoked.`);
        if (isShown()) await showAgain?.();
      },
    );
  return el(
    'li.hook',
    el(
      'span.words',
      el('b', name, !showAgain && [' in ', headingOf({ name: roomName })]),
      ' ',
      el(
        'small',
        `Made by ${maker}, ${when(date)} · ${lastDate ? `last used ${dateAndTime(lastDate)}` : 'never used'}`,
      ),
      stopped && el('small.stopped', ` Stopped: ${stopped}`),
    ),
    offerHookSettings(hook, listed, showAgain),
    supports('webhookTakeover') &&
      Object.assign(
        button(take, () => takeHook(hook, listed, showAgain ?? closeDialog)),
        { id: `take-${id}`, ariaLabel: `${take}: ${name}` },
      ),
    Object.assign(button('Revoke', revoke), { id: `hook-${id}`, ariaLabel: `Revoke ${name}` }),
  );
}

/** @param {string} name @param {{name: string}} room @param {string} token @param {() => unknown} done */
function showURL(name, room, token, done) {
  showSecret(`The webhook ${name}`, {
    label: 'URL',
    secret: urlOf(token),
    hint: `Copy it now: it is not shown again. Whoever has it can post to ${titleOf(room)}.`,
    lead: 'To try it:',
    token,
    payload: { text: 'Hello' },
    done,
  });
}

/**
 * takeHook also gives one's own webhook a new URL.
 * @param {Received.Hook} hook
 * @param {{index: number}} listed
 * @param {() => unknown} done
 */
function takeHook({ id, name, roomName, maker }, listed, done) {
  const isMine = maker === state.me.name;
  const fields = isMine
    ? el('p', 'Its present URL stops working.')
    : [
        el('p', `You become its maker, so it works whatever happens to the account of ${maker}.`),
        checkbox(`Replace its URL, which ${maker} may know`, 'renew'),
      ];
  dialog(
    isMine ? `Give ${name} a new URL?` : `Take over the webhook ${name}?`,
    form(fields, isMine ? 'Replace URL' : 'Take over', async ({ renew }) => {
      const isShown = thisDialog();
      const drawn = isMine || renew ? await drawToken() : undefined;
      await runNow({ takeHook: { id, hash: drawn?.hash } }, null, aboutMessage(listed)).catch((error) => {
        throw error.code === 'E_NOT_ALLOWED' && drawn
          ? new Error('Only a member of this private room can get a new URL for it.')
          : error;
      });
      if (drawn && isShown()) return showURL(name, { name: roomName }, drawn.token, done);
      toast(drawn ? `The new URL of ${name} was not shown. Give it another.` : `The webhook ${name} is yours.`);
      if (isShown()) await done();
    }),
  );
}

/** @param {Room} room */
function createHook(room) {
  const nameField = field(
    'Name',
    'name',
    { maxLength: 64, required: false, placeholder: 'webhook' },
    `Its messages appear under this name, marked as a bot’s. ${NAME_RULE}`,
  );
  dialog(
    `New webhook for ${titleOf(room)}`,
    form(nameField, 'Create webhook', async (values) => {
      const isShown = thisDialog();
      const name = values.name.trim() || 'webhook';
      const { token, hash } = await drawToken();
      await runIfSupported('webhooks', { createHook: { room: { id: room.id }, name, hash } });
      if (!isShown())
        return toast(`The webhook ${name} was made, but its URL was not shown. Revoke it, and make another.`);
      showURL(name, room, token, () => showHooks(room));
    }),
  );
}

/**
 * giveToken draws a bot's token, and shows it once the cluster has its hash.
 * @param {string} name
 * @param {(hash: string) => Promise<unknown>} give
 */
async function giveToken(name, give) {
  const isShown = thisDialog();
  const { token, hash } = await drawToken();
  await give(hash);
  if (!isShown()) return toast(`The token of ${name} was not shown. Give the bot a new one.`);
  showSecret(`The token of ${name}`, {
    label: 'Token',
    secret: token,
    hint: 'Copy it now: it is not shown again. The bot signs in with its name, and with the token as its password.',
    lead: 'Add the bot to rooms as you add a person. It can then also post like this:',
    token,
    payload: { channel: '#general', text: 'Hello' },
    done: closeDialog,
  });
}

export function createBot() {
  const fields = [
    el('p.hint', 'A bot is an account for a program that reads and answers. To post only, a room’s webhook is enough.'),
    field('Name', 'name', { maxLength: 64 }, NAME_RULE),
  ];
  dialog(
    'Create a bot',
    form(fields, 'Create bot', async (values) => {
      const name = values.name.trim();
      await giveToken(name, (hash) => runIfSupported('bots', { createBot: { name, hash } }));
      askAbout([name]).catch(() => {}); // or the next refresh does it
    }),
  );
}

/** renderTokenActions is for administrators. @param {Received.Account} bot @returns {Child} */
export function renderTokenActions({ name, uid, hasToken }) {
  /** @param {string} [hash] without it, the bot has no token */
  const set = (hash) => checkSame(name, uid).then(() => runNow({ setBotToken: { name, hash } }));
  const effect =
    `${hasToken ? 'Its present token stops working, and its devices are signed out.' : 'With it, a program can sign in as this bot.'} ` +
    'Whoever has the new token can read the bot’s private rooms and direct conversations, with their history.';
  const renew = () =>
    confirmRevocation(
      { name, title: `Give ${name} a new token?`, text: effect, label: 'Create token', style: '.primary' },
      async (holdIfChosen) => {
        await giveToken(name, set);
        await holdIfChosen();
      },
    );
  const revoke = () =>
    confirmRevocation(
      {
        name,
        title: `Revoke the token of ${name}?`,
        text: 'The bot is signed out, and cannot sign in or post until it gets a new token. Its messages stay.',
        label: 'Revoke',
      },
      async (holdIfChosen) => {
        await set();
        toast(`The token of ${name} is revoked.`);
        await holdIfChosen();
      },
    );
  return [button('New token', renew), hasToken && button('Revoke token', revoke)];
}
