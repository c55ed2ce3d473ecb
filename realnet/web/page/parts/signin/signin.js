// All ways to sign in beyond a plain password: the company's provider, codes, passkeys and links.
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

export { countWays, renderWays, waysOf, wordsOf } from './accounts.js';
export { addressField, renderEmailNotifications, showEmail } from './email.js';
export { needFreshProof, runFresh } from './fresh.js';
export { showForgotten } from './links.js';
export { remindOfSignIn } from './reminders.js';
export { showChoice, showStep, signInWithPasskey } from './steps.js';
export { showWays } from './ways.js';

/** resume opens the dialog for which the page has left. @param {Task} task */
async function resume(task) {
  if ('account' in task) return (task.name === 'unlink' ? confirmUnlink : helpWithLostPhone)(task.account, task.uid);
  if (task.name === 'give up') return giveUpAccount(task);
  if (task.name === 'delete') return (await directory()).deleteAccount();
  if (task.name === 'email') return showEmail();
  return { approve: approveTerminal, 'single password': createSinglePassword, ways: showWays }[task.name]();
}

/**
 * openPath is for a page that was opened at /reset, /rescue, /approve, /email or /signin.
 * It gives true if the session or the path has changed.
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
  // These cards end by loading the page anew, so that nothing of another account stays on it.
  if (path !== '/signin') return new Promise(() => (path === '/reset' ? resetPassword : rescue)(signedInAs));
  if (isTrial()) return new Promise(showTrial);
  if (isSignOut()) return new Promise(continueSignOut);

  const trip = takeTrip();
  const task = trip?.task;
  if (task && signedInAs && trip.device === session.device) whenOnline(() => finishProof(trip, () => resume(task)));
  history.replaceState(null, '', task ? trip.from : !trip && signedInAs ? '/' : await finishSignIn(trip));
  return true;
}
