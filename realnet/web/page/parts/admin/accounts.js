// The Accounts section of the administration UI: the account list and the actions on an account.

/** @import { Section } from './admin.js' */
import { button, confirm, dialog, el, form, formDialog, field, load, thisDialog, toast } from '../../lib/dom.js';
import { count, size } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';
import { checkSame, grant } from '../../chat/namesake.js';
import { signingIn } from '../../chat/on_demand.js';
import { askAbout, authorOf, avatarOf, directory, labelOf, personOf } from '../../chat/people.js';
import { newPasswordField } from '../../chat/signin.js';
import { countWays, wordsOf } from './auth_methods.js';
import { offerBotSettings } from './bot_settings.js';
import { createBot, renderTokenActions } from './bot_tokens.js';
import { renderGivenUp, renderRefusal, renderSkipped } from './bots.js';
import { renderSlashCommands } from './slash_commands.js';
import { eraseAccount, eraseDeleted } from './erasure.js';
import { drawCode, nanoseconds, row, searchList, showLink, tag } from './elements.js';
import { offerPersonalInvite, renderAddress } from './email.js';
import { showInvite } from './invites.js';
import { offboard, offboardDeleted } from './offboard.js';
import { confirmRestriction } from './restrictions.js';

/** @typedef {Received.Account} Account */

/** @type {Awaited<ReturnType<typeof signingIn>> | undefined} */
let ways;

const RESET_HOURS = 24;
// The lifetime of a personal invite. It matches the servers' maximum, chat.MaxClaimLifeNs.
const INVITE_DAYS = 30;

/** @param {Account} a */
const roleOf = (a) => (a.admin ? 'Administrator' : a.guest ? 'Guest' : 'Member');

/**
 * isUnclaimed reports whether an account was imported and has no password yet.
 * @param {Account} a
 */
const isUnclaimed = (a) => a.unclaimed && !state.hello.policy.openAuth;

/** @param {Account} a */
const stateOf = (a) =>
  a.suspended
    ? tag('Suspended', true)
    : a.removed || a.inDoubt
      ? tag(a.removed ? 'Removed' : 'Not confirmed', true)
      : isUnclaimed(a)
        ? tag('Unclaimed')
        : a.bot && (a.paused ? tag('Paused', true) : !a.hasToken && tag('No token'));

/** @param {Account & {shown: string}} a shown is the account's display name */
const describe = (a) =>
  [
    a.shown && `@${a.name}`,
    a.email,
    roleOf(a),
    ways?.waysOf(a),
    a.devices ? count(a.devices, 'device') : !isUnclaimed(a) && 'no devices',
    a.online && 'online',
    a.fileBytes && `${size(a.fileBytes)} of files`,
    a.tokenHolder && `token issued to ${a.tokenHolder}`,
    a.lastRefusal && `last error: ${a.lastRefusal.error}`,
    a.givenUp && `${count(a.givenUp.count, 'event')} dropped`,
  ]
    .filter(Boolean)
    .join(' · ');

/** @returns {Section} */
export function accountsSection() {
  const { content, update } = searchList({
    label: 'Search by name, role or status',
    async page(/** @type {string | undefined} */ from) {
      ways = await signingIn();
      const { accounts, next } = (await askNow({ listAccounts: { from } })).accounts;
      return { items: accounts.map((a) => ({ ...a, shown: personOf(a.name)?.displayName ?? '' })), next };
    },
    words: (a) => [
      `${a.name} ${a.shown}`,
      a.email ?? '',
      roleOf(a),
      a.suspended ? 'suspended' : '',
      a.paused ? 'paused' : '',
      a.online ? 'online' : '',
      a.bot ? 'bot' : '',
      isUnclaimed(a) ? 'unclaimed' : '',
      ...(ways ? wordsOf(a, ways) : []),
    ],
    summary(all) {
      const [admins, guests, suspended] = [
        all.filter((a) => a.admin).length,
        all.filter((a) => a.guest).length,
        all.filter((a) => a.suspended).length,
      ];
      const [bots, unclaimed] = [all.filter((a) => a.bot).length, all.filter(isUnclaimed).length];
      return [
        count(all.length, 'account'),
        admins && count(admins, 'administrator'),
        guests && count(guests, 'guest'),
        bots && count(bots, 'bot'),
        unclaimed && `${unclaimed} unclaimed`,
        suspended && `${suspended} suspended`,
        ways && countWays(all, ways),
      ]
        .filter(Boolean)
        .join(' · ');
    },
    render: (a) =>
      row(`account-${a.uid}`, () => showAccount(a.name, a.uid), {
        before: avatarOf(a.name),
        title: authorOf(a.name, a.bot),
        text: describe(a),
        after: stateOf(a) || (a.uid === state.me.uid && tag('You')),
      }),
  });
  const forDeleted = el(
    'div.buttons',
    button('Offboard a deleted account', offboardDeleted, '.destructive'),
    button('Erase a deleted account', eraseDeleted, '.destructive'),
    button('Release a deleted name', releaseName),
  );
  const forNew = el('div.buttons', button('Invite people', showInvite, '.primary'), button('Create a bot', createBot));
  return { content: [forNew, content, forDeleted], update };
}

function releaseName() {
  const text =
    'A deleted account’s name is reserved, so that no one else receives messages that were meant for it. Once you release it, the next person who signs up can take it.';
  const fields = [el('p', text), field('Account name', 'name', { maxLength: 64 })];
  formDialog('Release a deleted name', fields, 'Release', async (values) => {
    const name = values.name.trim().replace(/^@/, '');
    await runNow({ releaseName: { name } }).catch((error) => {
      if (error.code === 'E_NAME_TAKEN') error.message = 'An existing account has that name.';
      if (error.code === 'E_NO_SUCH_USER') error.message = 'No deleted account had that name.';
      throw error;
    });
    toast(`The name ${name} can be used again.`);
  });
}

/** @param {string} name @param {number} uid */
export function showAccount(name, uid) {
  const part = el('div.parts');
  dialog(labelOf(name), part);
  load(part, () => manageAccount(name, uid));
}

/**
 * findAccount fetches an account. It throws if the account was deleted.
 * @param {string} name
 * @param {number} uid
 */
async function findAccount(name, uid) {
  const [found] = (await askNow({ listAccounts: { from: name } })).accounts.accounts;
  if (found?.uid !== uid)
    throw new Refusal(found?.name.toLowerCase() === name.toLowerCase() ? 'E_RECREATED' : 'E_NO_SUCH_USER');
  return found;
}

/**
 * manageAccount renders an account's status and the available actions.
 * @param {string} name
 * @param {number} uid
 */
async function manageAccount(name, uid) {
  const [a, rows] = await Promise.all([findAccount(name, uid), directory()]);
  const actions = uid === state.me.uid ? null : renderActions(name, uid, a, rows);
  return [
    el(
      'div.partner',
      avatarOf(name),
      el('p', el('b', `@${name}`), el('small', el('bdi', personOf(name)?.title))),
      el('div.tags', a.bot && [tag('Bot'), ' '], tag(roleOf(a)), ' ', stateOf(a) || tag('Active')),
    ),
    (await signingIn()).renderWays(
      a,
      () => offboard(name, uid),
      () => offerReset(name, uid),
    ),
    renderAddress(a),
    isUnclaimed(a) && [
      el(
        'p.hint',
        `${name} has not set a password yet and needs a personal invite. A new invite replaces the previous one.`,
      ),
      el(
        'div.buttons',
        button('Create a personal invite', () => createLink(name, uid, true), '.primary'),
        offerPersonalInvite(a, INVITE_DAYS),
      ),
    ],
    a.hasToken &&
      el(
        'p.hint',
        a.tokenHolder ? `Its token was issued to ${a.tokenHolder}.` : 'There is no record of who received its token.',
      ),
    a.paused && el('p.caution', `This bot is paused, because ${rows.pauseOf(a)}. Give it a new token, or resume it.`),
    renderRefusal(a),
    renderGivenUp(a),
    renderSkipped(a),
    a.bot && actions && el('div.buttons', renderTokenActions(a, rows), offerBotSettings(a)),
    actions?.everyday ??
      el('p.hint', 'This is your account. Only another administrator can change your role or suspend you.'),
    await renderSlashCommands(a, () => showAccount(name, uid)),
    el('div.section', el('h3', 'Devices'), await rows.listDevices(name, uid, () => showAccount(name, uid))),
    actions?.destructive,
  ];
}

/**
 * change runs a command on an account, after checking that its name hasn't been reused by a new account since it was
 * displayed.
 * @param {string} name
 * @param {number} uid
 * @param {Command} command
 * @param {import('../../lib/dom.js').Values} [passwords]
 */
async function change(name, uid, command, passwords) {
  await checkSame(name, uid);
  const reply = await runNow(command, passwords);
  askAbout([name]).catch(() => {}); // on failure, the next refresh updates the profile
  return reply;
}

/**
 * @param {string} name
 * @param {number} uid
 * @param {Account} a
 * @param {Awaited<ReturnType<typeof directory>>} rows
 */
function renderActions(name, uid, a, { dangerZone, findStopped, setting, showStopped }) {
  /** @param {Command} command @param {string} done */
  const give = (command, done) => () => change(name, uid, command).then(() => toast(`${name} ${done}.`));
  /**
   * @param {string} label
   * @param {string} text
   * @param {() => unknown} action
   * @param {import('../../lib/dom.js').Classes} [style]
   */
  const offer = (label, text, action, style) => button(label, () => confirm(`${label}?`, text, label, action, style));
  /** @param {'demote' | 'guest'} kind @param {string} label @param {string} text @param {string} role */
  const demote = (kind, label, text, role) =>
    button(label, () =>
      confirmRestriction(name, {
        kind,
        label,
        text,
        done: `${name} is now a ${role}.`,
        give: (rooms) => change(name, uid, { setRole: kind === 'guest' ? { name, guest: true, ...rooms } : { name } }),
      }),
    );
  const promote = () =>
    grant(name, 'Make administrator', give({ setRole: { name, admin: true } }, 'is now an administrator'));
  const roles = el(
    'div.buttons',
    !a.admin &&
      offer(
        'Make administrator',
        `${name} will be able to invite and suspend people, change settings and reset any password.`,
        promote,
        '.primary',
      ),
    a.admin &&
      demote(
        'demote',
        'Make member',
        `${name} will no longer be an administrator. Their invites and reset links will be revoked.`,
        'member',
      ),
    a.guest &&
      offer(
        'Make member',
        `${name} will be able to see all people and public rooms, and create rooms.`,
        () => grant(name, 'Make member', give({ setRole: { name } }, 'is now a member')),
        '.primary',
      ),
    !a.guest &&
      demote(
        'guest',
        'Make guest',
        `${name} will only see the rooms that you select, and the people in them. Their DMs will be kept.`,
        'guest',
      ),
  );
  const suspend = () =>
    confirmRestriction(name, {
      kind: 'suspend',
      label: 'Suspend',
      text: `${name} will be signed out and unable to sign in. Their messages will be kept.`,
      done: `${name} was suspended.`,
      give: () => change(name, uid, { suspend: { name } }),
    });
  const reactivate = offer(
    'Reactivate',
    `${name} will be able to sign in again. Webhooks and bots that the suspension paused will resume.`,
    async () =>
      showStopped(`${name} can sign in again.`, await findStopped(name, await change(name, uid, { resume: { name } }))),
    '.primary',
  );
  const hasPassword = !state.hello.policy.openAuth && !a.bot && !a.unclaimed && !a.linked;
  /** @param {string} title @param {string} text @param {string} label @param {() => unknown} action */
  const destructive = (title, text, label, action) => setting(title, text, button(label, action, '.destructive'));
  return {
    everyday: el(
      'div.section',
      a.suspended && setting('Suspension', 'A suspended account cannot sign in.', reactivate),
      setting('Role', roleOf(a), roles),
      hasPassword &&
        setting(
          'Password',
          'Send a reset link or set a new one.',
          button('Reset password', () => offerReset(name, uid)),
        ),
    ),
    destructive: dangerZone(
      !a.suspended && destructive('Suspend', 'Blocks sign-in until you reactivate the account.', 'Suspend', suspend),
      destructive('Offboard', 'Suspends the account and transfers what it owns.', 'Offboard', () =>
        offboard(name, uid),
      ),
      destructive('Erase', 'Permanently deletes the account and its messages.', 'Erase account', () =>
        eraseAccount(name, uid),
      ),
    ),
  };
}

/**
 * createLink creates and shows a password reset link, or a personal invite if isInvite is true.
 * @param {string} name
 * @param {number} uid
 */
async function createLink(name, uid, isInvite = false) {
  const isShown = thisDialog();
  const { code, hash } = await drawCode();
  await change(name, uid, {
    createReset: { name, hash, lifeNs: nanoseconds(isInvite ? INVITE_DAYS * 24 : RESET_HOURS) },
  }).catch((error) => {
    const text =
      (error.code === 'E_SUSPENDED' && 'is suspended. Reactivate the account first') ||
      (error.code === 'E_BAD_RESET' && isInvite && 'has already set a password');
    throw text ? new Error(`${name} ${text}.`) : error;
  });
  // The user has closed the dialog. The code is never shown, so the link is unusable.
  if (!isShown()) return;
  const link = `${state.url}/reset#${name}.${code}`;
  const hint = `Send this link to ${name} privately, because anyone who has it can take over the account. It will not be shown again.`;
  if (isInvite)
    showLink(
      `Personal invite for ${name}`,
      `${link}/welcome`,
      `${hint} It can be used once and expires in ${INVITE_DAYS} days.`,
    );
  else showLink(`Reset password for ${name}`, link, hint);
}

/** @param {string} name @param {number} uid */
function offerReset(name, uid) {
  const setPassword = async () => {
    const { Revocation, showStopped } = await directory();
    const revocation = new Revocation(name, 'password');
    const hint =
      'All their devices will be signed out, and their invites and reset links will be revoked.' +
      (state.hello.policy.mail ? ' Their email address will be removed.' : '');
    const fields = [newPasswordField('newPassword', hint), revocation.element];
    formDialog(`New password for ${name}`, fields, 'Set password', async ({ newPassword }) => {
      const stopped = await revocation.run((keep) =>
        change(name, uid, { resetPassword: { name, ...keep } }, { newPassword }),
      );
      showStopped(`${name} has a new password.`, stopped);
    });
  };
  const text =
    `Create a link that lets ${name} choose a new password. Using it signs out their other devices, removes their passkeys${state.hello.policy.mail ? ' and email address' : ''}, revokes their invites and pauses any bots whose tokens they have. ` +
    `The link can be used once, expires in ${RESET_HOURS} hours and replaces any previous link.`;
  // An account whose last passkey was removed still needs a recovery code, but is listed without any 2FA method.
  const reset2FA = async () => (await signingIn()).helpWithLostPhone(name, uid);
  const others = el(
    'p.hint',
    'You can also ',
    button('set a password yourself', setPassword, '.link'),
    '.',
    uid !== state.me.uid && [
      ' If they are asked for a code that they don’t have, ',
      button('reset their 2FA', reset2FA, '.link'),
      '.',
    ],
  );
  dialog(
    `Reset password for ${name}`,
    form([el('p', text), others], 'Create a reset link', () => createLink(name, uid)),
  );
}
