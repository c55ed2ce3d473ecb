// The entry point for all authentication methods other than a plain password: SSO, one-time codes, passkeys and links.
// chat/on_demand.js loads this folder.

/** @import { SignIn } from '../../net/servers.js' */
/** @import { Task } from './provider.js' */
import { dialog } from '../../lib/dom.js';
import { directory } from '../../chat/people.js';
import { confirmUnlink, helpWithLostPhone } from './accounts.js';
import { offerConfirmation, showEmail } from './email.js';
import { rescue, resetPassword } from './links.js';
import {
  continueSignOut,
  finishProof,
  finishSignIn,
  giveUpAccount,
  isSignOut,
  isTrial,
  showTrial,
  takeTrip,
  whenOnline,
} from './provider_return.js';
import './refusals.js';
import { approveTerminal, createSinglePassword } from './terminal.js';
import { showWays } from './ways.js';

export { hasOnlyPassword, isUnlinked, renderWays, waysOf } from './accounts.js';
export { helpWithLostPhone };
export { addressField, renderEmailNotifications, showEmail } from './email.js';
export { needFreshProof, runFresh } from './fresh.js';
export { showForgotten } from './links.js';
export { remindOfSignIn } from './reminders.js';
export { showChoice, showStep, signInWithPasskey } from './steps.js';
export { askToTakeOver } from './takeover.js';
export { showWays } from './ways.js';

/**
 * resume reopens the dialog that redirected to the identity provider.
 * @param {Task} task
 */
async function resume(task) {
  if ('account' in task) return (task.name === 'unlink' ? confirmUnlink : helpWithLostPhone)(task.account, task.uid);
  if (task.name === 'give up') return giveUpAccount(task);
  if (task.name === 'delete') return (await directory()).deleteAccount();
  if (task.name === 'email') return showEmail();
  return { approve: approveTerminal, 'single password': createSinglePassword, ways: showWays }[task.name]();
}

/**
 * openPath handles the paths /reset, /rescue, /approve, /email and /signin. It returns true if the session or the path
 * has changed.
 * @param {SignIn} session
 * @returns {Promise<boolean>}
 */
export async function openPath(session) {
  const signedInAs = session.code ? '' : session.identity.name;
  const path = location.pathname;
  if (path === '/approve') {
    if (signedInAs) history.replaceState(null, '', '/');
    whenOnline(() => {
      dialog('Approve a terminal');
      return approveTerminal();
    });
    return false;
  }
  if (path === '/email') {
    const link = location.hash;
    if (signedInAs) history.replaceState(null, '', '/');
    whenOnline(() => offerConfirmation(link));
    return false;
  }
  // These promises never resolve. Their screens finish by reloading the app, so that no data from another account
  // remains.
  if (path !== '/signin') return new Promise(() => (path === '/reset' ? resetPassword : rescue)(signedInAs));
  if (isTrial()) return new Promise(showTrial);
  if (isSignOut()) return new Promise(continueSignOut);

  const trip = takeTrip();
  const task = trip?.task;
  if (task && signedInAs && trip.device === session.device) whenOnline(() => finishProof(trip, () => resume(task)));
  history.replaceState(null, '', task ? trip.from : !trip && signedInAs ? '/' : await finishSignIn(trip));
  return true;
}
