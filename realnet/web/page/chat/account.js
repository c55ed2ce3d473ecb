// Opens the dialogs for the user's own account, which are loaded on demand from parts/directory/account.js.

import { toast } from '../lib/dom.js';
import { firstScreen, on, state, stored } from '../lib/state.js';
import { administration, signingIn } from './on_demand.js';
import {
  directory,
  everybody,
  importedNamesake,
  isDirectoryShort,
  labelOf,
  onPeople,
  showFromDirectory,
} from './people.js';
import { INVITED, RECOVERED, WAS_RESET } from './signin.js';

export const showAccount = () => showFromDirectory(labelOf(state.me.name), (loaded) => loaded.showAccount());

export const allowSeveralDevices = async () => (await directory()).allowSeveralDevices();

let reminded = false;

// A team with more accounts than its first invite admits is no longer new.
const NEW_TEAM_SIZE = 10;
let isGuiding = false;

// isTeamNew reports whether the user is an administrator who has yet to name a new team or to invite anyone to it.
export function isTeamNew() {
  const { inviteOnly, teamName } = state.hello.policy;
  if (!state.me.admin || !inviteOnly || !isDirectoryShort() || stored('knows first run')) return false;
  return everybody().filter((p) => !p.bot).length <= (teamName ? 1 : NEW_TEAM_SIZE);
}

// remind shows sign-in reminders, such as to set up 2FA, and a new team's next step. It loads their code only for an
// account that may need it. If loading fails, the next connection retries.
export function remind() {
  const { mustEnrol, mustLink, linked } = state.me;
  reminded ||= Boolean(
    mustEnrol ||
    mustLink ||
    (state.hello.policy.providerPage && !linked) ||
    localStorage.getItem(RECOVERED) ||
    localStorage.getItem(INVITED) ||
    importedNamesake(),
  );
  if (reminded)
    firstScreen.then(signingIn).then(
      (loaded) => loaded.remindOfSignIn(),
      () => {},
    );
  isGuiding ||= isTeamNew();
  if (isGuiding)
    firstScreen.then(administration).then(
      (loaded) => loaded.guideFirstRun(),
      () => {},
    );
}

/**
 * tellRole shows a toast if the user's role has changed. Call it before replacing state.me.
 * @param {Received.Identity} identity
 */
export function tellRole({ admin, guest }) {
  if (admin !== state.me.admin || guest !== state.me.guest)
    toast(`You are now ${admin ? 'an administrator' : guest ? 'a guest' : 'a member'}.`);
}

onPeople(remind);

let hasReviewed = false;

// After a reset link, ask whether someone else had access. If the dialog fails to load, the next connection retries.
on('listed', async () => {
  if (hasReviewed || !state.online || !localStorage.getItem(WAS_RESET)) return;
  const loaded = await firstScreen.then(directory).catch(() => null);
  if (!loaded || hasReviewed) return;
  hasReviewed = true;
  await loaded.reviewAfterReset();
});
