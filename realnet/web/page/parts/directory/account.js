// The Settings dialog for the user's own account.

import {
  button,
  checkbox,
  confirm,
  dialog,
  el,
  field,
  formDialog,
  leadBackHere,
  load,
  thisDialog,
} from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { forgetDrafts, on, sleep, state, teamName } from '../../lib/state.js';
import { askNow, request } from '../../net/connection.js';
import { forgetOutbox, run, runNow, unsentTexts } from '../../net/sender.js';
import { notifying, showHelp, signingIn, teamEmoji } from '../../chat/on_demand.js';
import { avatarOf, labelOf, nameOf } from '../../chat/people.js';
import { PROVED, newPasswordField } from '../../chat/signin.js';
import { nameAfterDeletion, renderConsequences, tryBelongings } from './belongings.js';
import { editProfile } from './card.js';
import { showDevices } from './devices.js';
import { byShownName } from './list.js';
import { Revocation } from './revocation.js';
import { renderStatusPresets } from './status_presets.js';
import { showStopped } from './stopped.js';

const ended = new Promise((resolve) => on('ended', resolve));

/**
 * askForProof prepares a command that requires reauthentication. A user who signs in with only a password enters it in
 * the returned field. Any other user reauthenticates first.
 * @param {import('../signin/provider.js').Task} [task]
 * @returns {Promise<{field: import('../../lib/dom.js').Child, run: (command: Command, passwords?:
 *   import('../../net/sender.js').Passwords) => Promise<Received.Reply>}>}
 */
async function askForProof(task) {
  if (!state.me.linked && !state.me.noPassword && !localStorage.getItem(PROVED)) {
    return {
      field:
        !state.hello.policy.openAuth &&
        field('Your password', 'password', { type: 'password', autocomplete: 'current-password' }),
      // The account may have gained a second factor since this device signed in.
      run: (command, { password, ...others } = {}) =>
        runNow(command, { password, ...others }).catch(async (error) => {
          if (error.code !== 'E_PROOF_NEEDED') throw error;
          return (await signingIn()).runFresh(command, { ...others, way: 'WAY_FRESH_PROOF' }, task);
        }),
    };
  }
  const { needFreshProof, runFresh } = await signingIn();
  await needFreshProof(task);
  return {
    field: null,
    run: (command, passwords) => runFresh(command, { ...passwords, way: 'WAY_FRESH_PROOF' }, task),
  };
}

export function showAccount() {
  const { mail, openAuth, multiLogin, providerPage } = state.hello.policy;
  const { name, admin, guest, bot, linked } = state.me;
  dialog(
    labelOf(name),
    el(
      'p.hint',
      labelOf(name) !== name && `@${name} · `,
      `${admin ? 'Administrator' : guest ? 'Guest' : 'Member'} of ${teamName()} · Device: `,
      el('bdi', state.me.label),
    ),
    renderStatusPresets(),
    el(
      'ul.rows.menu-rows',
      entry('Edit profile', 'Your name, photo and status', editProfile),
      entry('Notifications', 'This device, do not disturb and quiet hours', () =>
        showPart('Notifications', notifying, (loaded) => loaded.showNotifications()),
      ),
      mail &&
        !bot &&
        entry('Email', 'Your address and emails about missed messages', () =>
          showPart('Email', signingIn, (loaded) => loaded.showEmail()),
        ),
      entry('Devices', 'Where you are signed in', showDevices),
      !multiLogin && !guest && entry('Multiple devices', 'This team allows one at a time', offerSeveralDevices),
      !openAuth &&
        !bot &&
        entry(
          'Sign-in methods',
          linked || providerPage ? 'SSO and other methods' : 'Passkeys and two-factor authentication',
          () => showPart('Sign-in methods', signingIn, (loaded) => loaded.showWays()),
        ),
      !openAuth && !bot && !linked && entry('Change password', 'The password you sign in with', changePassword),
      entry('Blocked people', 'People who cannot message you', showBlocked),
      entry('Custom emoji', 'Add or remove your team’s emoji', () =>
        showPart('Custom emoji', teamEmoji, (loaded) => loaded.manageEmoji()),
      ),
      entry('Help', 'Formatting and keyboard shortcuts', showHelp),
      el('li.destructive', button('Delete account', deleteAccount, '.quiet.destructive')),
    ),
    el(
      'div.buttons.leaving',
      button('Sign out', signOut),
      el('small', 'Signing out deletes your drafts in this browser.'),
    ),
  );
  leadBackHere('Settings', showAccount);
}

/** @param {string} label @param {string} hint @param {() => unknown} action */
const entry = (label, hint, action) => el('li', button(label, action, '.quiet'), hint && el('small', hint));

function offerSeveralDevices() {
  formDialog(
    'One device at a time',
    el('p', 'Signing in on another device signs you out here. An administrator can change this for everyone.'),
    'Allow multiple devices',
    allowSeveralDevices,
  );
}

export async function allowSeveralDevices() {
  if (!state.me.admin) {
    return dialog(
      'One device at a time',
      el('p', 'Only an administrator can change this here. An operator can also run:'),
      el('pre', 'parleyd set login-policy multi --data DIR'),
    );
  }
  const stillShown = thisDialog();
  // Use run and not runNow, because the app isn't online yet right after sign-in.
  await run({ set: { name: 'login-policy', value: 'multi' } });
  state.hello.policy.multiLogin = true;
  if (stillShown()) dialog('Multiple devices', el('p', 'Everyone can now be signed in on multiple devices.'));
}

/** @template T @param {string} title @param {() => Promise<T>} loader @param {(loaded: T) => unknown} show */
function showPart(title, loader, show) {
  const part = el('div');
  dialog(title, part);
  const isShown = thisDialog();
  load(part, async () => {
    const loaded = await loader();
    if (isShown()) show(loaded);
    return null;
  });
}

async function showBlocked() {
  const { names } = (await askNow({ listBlocked: {} })).page;
  dialog(
    'Blocked people',
    el(
      'p.hint',
      names.length
        ? 'To unblock someone, open your conversation with them and choose Details.'
        : 'You have not blocked anyone.',
    ),
    el(
      'ul.rows',
      names
        .sort(byShownName)
        .map((name) =>
          el('li', el('a', { href: `#/to/${name}` }, avatarOf(name), el('span.name', nameOf(name, true)))),
        ),
    ),
  );
}

async function changePassword() {
  const proof = await askForProof();
  const revocation = new Revocation(state.me.name, 'password');
  const fields = [
    proof.field,
    newPasswordField('newPassword'),
    checkbox('Sign out my other devices', 'others', { checked: true }),
    revocation.element,
  ];
  formDialog('Change password', fields, 'Change password', async ({ others, password, newPassword }) => {
    const stopped = await revocation.run((keep) =>
      proof.run({ passwd: { keepOthers: !others, ...keep } }, { password, newPassword }),
    );
    showStopped('Password changed.', stopped);
  });
}

/**
 * @param {string} [why]
 * @param {() => void} [goOn] navigates to the next page
 * @param {import('../signin/provider.js').Task} task
 */
export async function deleteAccount(why, goOn, task = { name: 'delete' }) {
  const proof = await askForProof(task);
  dialog('Delete your account?', el('p.hint', 'Loading…'));
  const isShown = thisDialog();
  const consequences = renderConsequences(await tryBelongings(state.me.name), 'delete');
  if (!isShown()) return;
  const choice = el(
    'fieldset',
    el('legend', 'Your messages'),
    checkbox('Keep them', 'fate', { type: 'radio', value: 'keep', checked: true }),
    checkbox('Erase them', 'fate', { type: 'radio', value: 'erase' }),
    el(
      'small.meaning',
      'Erasing removes all your messages, reactions and files for everyone. Your account name will still appear in their place, and backups may still contain them.',
    ),
  );
  const fields = [
    why && el('p', why),
    el('p', `This cannot be undone. Your profile will be deleted. ${nameAfterDeletion('Your account name')}`),
    consequences,
    choice,
    proof.field,
  ];
  formDialog(
    'Delete your account?',
    fields,
    'Delete account',
    ({ fate, ...passwords }) =>
      leave(proof.run(fate === 'erase' ? { eraseAccount: {} } : { deleteAccount: {} }, passwords), goOn),
    '.danger',
  );
}

// signOut works without a quorum, because deleting the cookie is enough to make the device's session unusable.
async function signOut() {
  const logout = () =>
    runNow({ logout: {} }).catch((error) => {
      if (error.code === 'E_CANCELLED') throw error;
    });
  const go = () => leave(Promise.race([logout(), sleep(5000)]));
  const unsent = await unsentTexts().catch(() => null);
  if (!unsent)
    return confirm(
      'Sign out?',
      'This browser’s storage is not working, so it may keep copies of your recent messages. Clear this site’s data to remove them.',
      'Sign out',
      go,
    );
  const { length } = unsent;
  return length
    ? confirm('Sign out?', `Signing out will discard ${count(length, 'unsent message')}.`, 'Sign out', go)
    : go();
}

/**
 * leave waits for a sign-out or deletion command, then removes the account's cookie and texts from the browser. The
 * feed may close before the command's reply arrives, so it waits for either.
 * @param {Promise<unknown>} command
 */
async function leave(command, goOn = () => location.replace('/')) {
  await Promise.race([command, ended]);
  // Remove this device's notifications. If that fails or takes too long, the sign-in screen clears them instead.
  await Promise.race([
    notifying()
      .then((loaded) => loaded.forgetDevice())
      .catch(() => {}),
    sleep(3000),
  ]);
  await request('DELETE', '/api/session');
  await forgetOutbox().catch(() => {}); // the drafts must be deleted even if this fails
  forgetDrafts();
  goOn();
}
