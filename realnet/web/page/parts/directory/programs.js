// The dialogs for webhooks, and what they share with those for bots. The browser generates each token and sends only
// its hash, so a token can be shown only once.

/** @import { Child } from '../../lib/dom.js' */
import { base64, utf8 } from '../../lib/bytes.js';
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
import { headingOf, personOf, titleOf } from '../../chat/people.js';
import { dateAndTime, when } from '../../chat/text.js';

/** @typedef {{id: number, name: string, archived: boolean}} Room */

addRefusals({
  E_BAD_TOKEN: 'That token is not valid. Try again to generate a new one.',
  E_IS_BOT: 'Bots use a token instead of a password. An administrator can create a new token.',
  E_NO_SUCH_HOOK: 'That webhook is already revoked, or you do not manage its room.',
  E_NOT_A_BOT: 'That account belongs to a person. Only bots have tokens.',
  E_TOO_MANY_HOOKS({ result }) {
    const [limit, most] = (result?.label ?? '').split('=');
    return limit === 'own-hooks'
      ? `You have created ${Number(most).toLocaleString()} webhooks, including revoked ones. Ask another owner to create this one.`
      : `A room can have up to ${most} webhooks. Revoke one first.`;
  },
});

// The reason for each value of chat.PauseReason.
const PAUSES = [
  '',
  'a device or token that knew its secret was signed out or replaced',
  'someone who knows its secret is suspended or was signed out by the identity provider',
  'someone who knows its secret has left, or has lost a room or a role',
];

/**
 * pauseOf says why a webhook or bot is paused, or returns an empty string.
 * @param {{paused?: number}} program
 */
export const pauseOf = ({ paused = 0 }) => PAUSES[paused] ?? 'access was revoked';

// drawToken generates a random bot or webhook token, in the same format as the server's trust.NewToken. It returns the
// token and its SHA-256 hash.
export async function drawToken() {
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
 * @param {Element} shown the element to select if the browser blocks copying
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
          throw new Error('Your browser blocked copying. Copy the selected text manually.');
        },
      ),
    style,
  );
  return node;
}

/**
 * showSecret shows a new token or webhook URL, with a sample curl command that posts a message.
 * @param {string} title
 * @param {{
 *   label: 'URL' | 'Token',
 *   secret: string,
 *   hint: string,
 *   lead: string,
 *   token: string,
 *   payload: object,
 *   done: () => unknown,
 *   notes?: Child[],
 * }} parts
 */
export function showSecret(title, { label, secret, hint, lead, token, payload, done, notes = [] }) {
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
    notes.length > 0 &&
      el(
        'ul.consequences',
        notes.map((note) => el('li', note)),
      ),
    el(
      'div.buttons',
      copyButton(label === 'URL' ? 'Copy URL' : 'Copy token', secret, shown.children[0], '.primary'),
      copyButton('Copy command', line, command),
      button('Done', done),
    ),
  );
}

/**
 * showHooks lists a room's webhooks. A member who doesn't manage the room sees only their own.
 * @param {Room} room
 * @returns {Promise<void>}
 */
export function showHooks(room, manages = true) {
  const part = el('div.parts');
  dialog(
    `Webhooks for ${titleOf(room)}`,
    el(
      'p.hint',
      'A webhook is a secret URL that lets an app post to this room. It accepts the format of Slack’s incoming webhooks, and those of GitHub, GitLab, Sentry and Grafana.',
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
            hooks.map((hook) => renderHook(hook, reply, () => showHooks(room, manages))),
          )
        : el('p', 'This room has no webhooks.'),
      room.archived
        ? el('p.hint', 'Webhooks cannot post while the room is archived.')
        : manages &&
          el(
            'div.buttons',
            button('New webhook', () => showNewWebhookDialog(room), '.primary'),
          ),
    ];
  });
}

/**
 * @param {Received.Hook} hook
 * @param {{index: number}} listed the response that listed the webhook, whose log index guards against its ID being
 *   reused after a restore
 * @param {() => unknown} [showAgain] reloads the list
 * @param {boolean} [namesRoom] whether the row includes the room's name
 */
export function renderHook(hook, listed, showAgain, namesRoom = !showAgain) {
  const { id, name, roomName, maker, date, lastDate, refusal } = hook;
  const use = lastDate ? `last used ${dateAndTime(lastDate)}` : refusal ? 'nothing posted yet' : 'never used';
  const stopped = hook.roomArchived && 'the room is archived';
  const resume = () =>
    confirmResumption(
      `the webhook ${name}`,
      'URL',
      () => runNow({ resumeProgram: { id } }, null, aboutMessage(listed)),
      showAgain,
    );
  const take = maker === state.me.name ? 'New URL' : 'Take over';
  const revoke = () =>
    confirm(
      `Revoke the webhook ${name}?`,
      `Its URL will stop working. Its messages in ${titleOf({ name: roomName })} will be kept.`,
      'Revoke',
      async () => {
        const isShown = thisDialog();
        await runNow({ revokeHook: { id } }, null, aboutMessage(listed));
        toast(`Revoked the webhook ${name}.`);
        if (isShown()) await showAgain?.();
      },
    );
  return el(
    'li.hook',
    el(
      'span.words',
      el('b', name, namesRoom && [' in ', headingOf({ name: roomName })]),
      ' ',
      el('small', `Owned by ${maker} · created ${when(date)} · ${use}`),
      refusal &&
        el(
          refusal.date > lastDate ? 'small.stopped' : 'small',
          ` Last refusal, ${dateAndTime(refusal.date)}: `,
          el('bdi', refusal.error),
        ),
      stopped && el('small.stopped', ` Stopped: ${stopped}`),
      pauseOf(hook) && el('small.stopped', ` Paused: ${pauseOf(hook)}`),
    ),
    hook.paused && Object.assign(button('Resume', resume), { id: `resume-${id}`, ariaLabel: `Resume ${name}` }),
    Object.assign(
      button(take, () => takeHook(hook, listed, showAgain ?? closeDialog)),
      { id: `take-${id}`, ariaLabel: `${take}: ${name}` },
    ),
    Object.assign(button('Revoke', revoke), { id: `hook-${id}`, ariaLabel: `Revoke ${name}` }),
  );
}

/**
 * confirmResumption asks before a paused webhook or bot is resumed with its old secret.
 * @param {string} what
 * @param {'URL' | 'token'} secret
 * @param {() => Promise<unknown>} give
 * @param {() => unknown} [showAgain]
 */
function confirmResumption(what, secret, give, showAgain) {
  const text = `Its current ${secret} will work again for everyone who knows it. If that may include the wrong person, get a new ${secret} instead.`;
  async function resume() {
    const isShown = thisDialog();
    await give();
    toast(`Resumed ${what}.`);
    if (isShown()) await showAgain?.();
  }
  confirm(`Resume ${what}?`, text, 'Resume', resume, '.primary');
}

/** @param {string} name @param {number} uid @param {() => unknown} [showAgain] */
export const resumeBot = (name, uid, showAgain) =>
  Object.assign(
    button('Resume', () =>
      confirmResumption(
        name,
        'token',
        () => runNow({ resumeProgram: { id: uid } }, null, aboutMessage(state)),
        showAgain,
      ),
    ),
    { ariaLabel: `Resume ${name}` },
  );

/** @param {string} name @param {() => unknown} showAgain */
export function renderPausedBot(name, showAgain) {
  const uid = state.me.admin && personOf(name)?.uid;
  return el('li.hook', el('span.words', el('b', name)), uid && resumeBot(name, uid, showAgain));
}

/** @param {string} name @param {{name: string}} room @param {string} token @param {() => unknown} done */
function showURL(name, room, token, done) {
  showSecret(`Webhook ${name}`, {
    label: 'URL',
    secret: urlOf(token),
    hint: `Copy this URL now, because it will not be shown again. Anyone who has it can post to ${titleOf(room)}.`,
    lead: 'To test it:',
    token,
    payload: { text: 'Hello' },
    done,
  });
}

/**
 * takeHook takes over another user's webhook, or replaces the URL of the user's own.
 * @param {Received.Hook} hook
 * @param {{index: number}} listed
 * @param {() => unknown} done
 */
function takeHook({ id, name, roomName, maker, paused }, listed, done) {
  const isMine = maker === state.me.name;
  const fields = isMine
    ? el('p', 'The current URL will stop working.')
    : [
        el('p', `You will become its owner, so it will no longer depend on ${maker}’s account.`),
        paused
          ? el('p', 'It will get a new URL, because someone else may know the current one.')
          : checkbox(`Replace its URL, which ${maker} may know`, 'renew', { checked: true }),
      ];
  dialog(
    isMine ? `Replace the URL for ${name}?` : `Take over the webhook ${name}?`,
    form(fields, isMine ? 'Replace URL' : 'Take over', async ({ renew }) => {
      const isShown = thisDialog();
      const drawn = isMine || paused || renew ? await drawToken() : undefined;
      await runNow({ takeHook: { id, hash: drawn?.hash } }, null, aboutMessage(listed)).catch((error) => {
        throw error.code === 'E_NOT_ALLOWED' && drawn
          ? new Error(
              'Only a member of this private room can get a new URL for it. Ask one of its owners to take the webhook over in the room’s Details.',
            )
          : error;
      });
      if (drawn && isShown()) return showURL(name, { name: roomName }, drawn.token, done);
      toast(
        drawn ? `The new URL for ${name} could not be shown. Replace it again.` : `You now own the webhook ${name}.`,
      );
      if (isShown()) await done();
    }),
  );
}

/** @param {Room} room */
function showNewWebhookDialog(room) {
  const nameField = field(
    'Name',
    'name',
    { maxLength: 64, required: false, placeholder: 'webhook' },
    `Messages appear under this name with a bot label. ${NAME_RULE}`,
  );
  dialog(
    `New webhook for ${titleOf(room)}`,
    form(nameField, 'Create webhook', async (values) => {
      const isShown = thisDialog();
      const name = values.name.trim() || 'webhook';
      const { token, hash } = await drawToken();
      await runNow({ createHook: { room: { id: room.id }, name, hash } }, null, aboutMessage(state));
      if (!isShown())
        return toast(`The webhook ${name} was created, but its URL could not be shown. Revoke it and create another.`);
      showURL(name, room, token, () => showHooks(room));
    }),
  );
}
