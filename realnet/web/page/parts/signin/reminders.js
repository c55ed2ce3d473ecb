// The banner above the composer that shows the most urgent outstanding task for the user's account, such as setting up
// 2FA.

import { button, el, fill } from '../../lib/dom.js';
import { state, store, stored, teamName } from '../../lib/state.js';
import { importedNamesake, showFromDirectory } from '../../chat/people.js';
import { RECOVERED } from '../../chat/signin.js';
import { askAboutInvitedAddress } from './email.js';
import { noteUnlinked, providerName } from './provider.js';
import { showWays } from './ways.js';

const line = el('div.absent.reminder', { role: 'status' });

/** @param {() => void} note */
const dismiss = (note) =>
  button(
    'Dismiss',
    () => {
      note();
      remindOfSignIn();
    },
    '.quiet',
  );

/** @returns {[string, ...HTMLElement[]]} the text, which may be empty, and its buttons */
function mostUrgent() {
  const { mustLink, mustEnrol, linked, guest, bot } = state.me;
  const setUp = button('Set it up', showWays);
  if (localStorage.getItem(RECOVERED)) {
    return [
      'You used a recovery code. If you lost your phone, sign it out and replace your authenticator app or passkey.',
      button('Devices', () => showFromDirectory('Your devices', (loaded) => loaded.showDevices())),
      button('Sign-in methods', showWays),
      dismiss(() => localStorage.removeItem(RECOVERED)),
    ];
  }
  if (mustLink)
    return [
      `${teamName()} now signs in with ${providerName()}. Link your account while you are still signed in.`,
      setUp,
    ];
  if (mustEnrol) return [`${teamName()} now requires a passkey or an authenticator app.`, setUp];
  const namesake = importedNamesake();
  if (namesake && !stored('knows namesake')) {
    return [
      `The imported account @${namesake.name} has your name. If it is yours, your earlier conversations are there. Open your personal invite or ask an administrator.`,
      dismiss(() => store('knows namesake', '1')),
    ];
  }
  if (!state.hello.policy.providerPage || linked || guest || bot || stored('knows provider')) return [''];
  return [
    `You can now sign in with ${providerName()}. Link this account first to avoid creating a second one.`,
    setUp,
    dismiss(() => store('knows provider', '1')),
  ];
}

export function remindOfSignIn() {
  const notice = document.getElementById('notice');
  if (!notice) return; // the user has signed out
  askAboutInvitedAddress();
  noteUnlinked(state.me.linked ? '' : state.me.guest ? 'guest' : 'member');
  const [text, ...buttons] = mostUrgent();
  if (!text) return line.remove();
  if (line.firstChild?.textContent !== text) fill(line, el('p', text), el('div.buttons', buttons));
  if (!line.isConnected) notice.before(line);
}
