// Handles the identity provider's redirect to /signin. The app verifies the state parameter, and passes the code and
// PKCE verifier to any server.

/** @import { Flow } from '../../chat/signin.js' */
/** @import { Proof } from './elements.js' */
/** @import { GiveUp, Trip } from './provider.js' */
import { button, el, field, inputOf, showError, thisDialog } from '../../lib/dom.js';
import { on, teamName } from '../../lib/state.js';
import { Refusal } from '../../net/refusals.js';
import { run } from '../../net/sender.js';
import { directory } from '../../chat/people.js';
import { openDevice, showCard } from '../../chat/signin.js';
import { copyButton, showDialog, textButton } from './elements.js';
import { forgetProof, needFreshProof, noteProof } from './fresh.js';
import { askForName, howToReachOldAccount } from './name.js';
import { TRIP, leaveForProvider, noteUnlinked, providerName, withSignOutLink } from './provider.js';

const answer = new URLSearchParams(location.search);

export const isTrial = () => Boolean(answer.get('state')?.startsWith('test-'));

// showTrial shows the result of parleyd sso test. It doesn't redeem the code, because only that command has the
// verifier.
export function showTrial() {
  showCard(
    'This is a test sign-in',
    ['Paste this address into ', el('code', 'parleyd sso test'), '.'],
    el(
      'p.caution',
      'If you did not run that command yourself, do not share this address. Anyone who has it could sign in as you.',
    ),
    field('Address', 'address', { value: location.href, readOnly: true, onfocus: (event) => inputOf(event).select() }),
    copyButton(location.href),
  );
}

export const isSignOut = () => Boolean(answer.get('state')?.startsWith('out.'));

// continueSignOut forwards the code to the server, so that no script sees an ID token. If the server can't redirect to
// the provider's sign-out page, it returns here with an outcome parameter.
export function continueSignOut() {
  const outcome = answer.get('outcome');
  const back = textButton('Back to Parley', () => location.replace('/'));
  if (!outcome) location.replace(`/api/signout${location.search}`);
  else if (outcome === 'nobody')
    showCard('You are signed out', `This browser is already signed out of ${providerName()}.`, back);
  else
    showCard(
      `You may still be signed in to ${providerName()}`,
      'Parley could not open the provider’s sign-out page. Sign out on the provider’s site, or clear this browser’s cookies.',
      back,
    );
}

/**
 * takeTrip returns and deletes the state that was stored before the SSO redirect, if the URL's state parameter matches
 * it. Accepting any other response could sign this browser in to an attacker's account.
 */
export function takeTrip() {
  /** @type {Trip | null} */
  const trip = JSON.parse(sessionStorage.getItem(TRIP) ?? 'null');
  history.replaceState(null, '', '/signin');
  if (trip?.state !== answer.get('state')) return null;
  sessionStorage.removeItem(TRIP);
  return trip;
}

/**
 * @param {Trip} trip
 * @param {{confirm?: boolean, kept?: boolean}} [more] confirm asks the server to let the user choose a name before it
 *   creates an account. kept means that the leader has already redeemed the code
 * @returns {Proof}
 */
function proofOf({ verifier }, more) {
  const code = answer.get('code');
  if (code) return { way: 'WAY_PROVIDER', proof: JSON.stringify({ code, verifier, ...more }) };
  const why = answer.get('error_description') ?? answer.get('error') ?? 'no reason was given';
  throw new Error(`Signing in with ${providerName()} was cancelled or denied: ${why.slice(0, 300)}`);
}

/**
 * repeatOnce returns an error handler that repeats the SSO redirect once if the authorisation code was used up without
 * a response, as when the leader fails. The identity provider has a session by then, so it needn't prompt again.
 * @param {Trip} trip
 * @returns {(error: Refusal) => Promise<unknown>}
 */
const repeatOnce = (trip) => (error) =>
  error.code === 'E_PROOF_SPENT' && !trip.repeated
    ? leaveForProvider({ ...trip, repeated: true })
    : Promise.reject(error);

/**
 * The action that the URL requested, which is deferred until the app is online.
 * @type {(() => Promise<unknown>) | null}
 */
let waiting = null;

/** @param {() => Promise<unknown>} action */
export const whenOnline = (action) => {
  waiting = action;
};

on('listed', () => {
  waiting?.().catch(showError);
  waiting = null;
});

/**
 * giveUpAccount offers to delete this account, which frees its SSO identity for linking to another account.
 * @param {GiveUp} task
 */
export async function giveUpAccount(task) {
  function goOn() {
    localStorage.removeItem('name');
    noteUnlinked('member');
    location.replace(task.address);
  }
  return (await directory()).deleteAccount(task.why, goOn, task);
}

/**
 * greet shows a notice if the user may have expected a different account, and otherwise enters the app.
 * @param {Trip} trip
 * @param {Received.Reply} reply
 * @param {() => void} enter
 */
function greet({ invited, from, signIn }, { result }, enter) {
  const name = result?.label ?? '';
  const start = button('Start chatting', enter, '.primary');
  /** @param {string} advice @param {string} address */
  const giveUp = (advice, address) => () => {
    whenOnline(() =>
      giveUpAccount({
        name: 'give up',
        why: `Your SSO account can only be linked to one Parley account, so delete ${name} first. ${advice}`,
        address,
      }),
    );
    enter();
  };
  noteUnlinked('');
  // The new account's name may differ from the requested one, if that was taken at the last moment.
  if (result?.sent && name !== signIn?.name) {
    showCard(
      `Welcome to ${teamName()}`,
      `Your account name is ${name}. People can mention you as @${name}.`,
      start,
      button('I already have an account', giveUp(`Then ${howToReachOldAccount()}`, '/')),
      el('small', 'If you had an account here or in this team’s Slack, your conversations are in that account.'),
    );
  } else if (invited && invited.toLowerCase() !== name.toLowerCase()) {
    showCard(
      `You are signed in as ${name}`,
      `Your SSO account is already linked to ${name}, so the link for ${invited} was not used.`,
      start,
      button(
        `Use ${invited} instead`,
        giveUp(`Only do this if you created the account by mistake. The link for ${invited} will then reopen.`, from),
      ),
    );
  } else enter();
}

/**
 * finishSignIn completes an SSO sign-in. It resolves to the URL at which the app continues, whether or not the sign-in
 * succeeded.
 * @param {Trip | null} trip
 * @returns {Promise<string>}
 */
export const finishSignIn = (trip) =>
  new Promise((goOn) => {
    if (!trip) {
      showCard(
        'This sign-in did not start here',
        'It has expired, or it was started in another tab or browser.',
        button('Sign in again', () => goOn('/'), '.primary'),
      );
      return;
    }
    showCard('Signing in…', `Verifying your sign-in with ${providerName()}.`);
    attemptSignIn(trip, goOn);
  });

/**
 * @param {Trip} trip
 * @param {(address: string) => void} goOn
 * @param {boolean} kept whether the leader has already redeemed the code and is waiting for an account name
 * @returns {Promise<unknown>}
 */
function attemptSignIn(trip, goOn, kept = false) {
  const back = () => goOn(trip.from);
  const enter = () => goOn(/^\/(join|reset)/.test(trip.from) ? '/' : trip.from);
  /** @param {string} name @returns {Trip} */
  const named = (name) => ({ ...trip, signIn: { ...trip.signIn, name }, repeated: false });
  /** @param {boolean} [fresh] */
  const beginAgain = (fresh) => leaveForProvider({ ...named(''), fresh });
  const useAnother = () => beginAgain(true);
  /** @type {Flow} */
  const flow = {
    back,
    // Repeat the redirect without a new prompt, because the identity provider has just accepted the user.
    again: () => beginAgain(false),
    done: (reply) => greet(trip, reply, enter),
    askForName(proposal) {
      noteUnlinked('');
      askForName({
        proposal,
        refused: trip.signIn?.name,
        create: (name) => attemptSignIn(named(name), goOn, true),
        useAnother,
        leave: () => goOn('/'),
      });
    },
  };
  const attempt = async () =>
    openDevice({ signIn: trip.signIn ?? {}, ...proofOf(trip, { confirm: true, kept }) }, flow);
  return attempt()
    .catch(repeatOnce({ ...trip, fresh: false }))
    .catch((error) => {
      showCard(
        'You are not signed in',
        '',
        button('Try again', () => beginAgain(), '.primary'),
        button('Use another account', useAnother),
        ['E_NOT_ADMITTED', 'E_SUSPENDED'].includes(error.code) &&
          withSignOutLink(
            el('p.hint', `If ${providerName()} does not let you choose another account, sign out there first.`),
          ),
        textButton('Back', back),
      );
      showError(error);
    });
}

/**
 * finishProof links the account to SSO or reauthenticates the user, and then calls resume.
 * @param {Trip} trip
 * @param {() => Promise<unknown>} resume
 */
export async function finishProof(trip, resume) {
  const title = trip.links ? 'Link your account' : 'Confirm your identity';
  showDialog(title, `Verifying your sign-in with ${providerName()}.`);
  const isShown = thisDialog();
  async function attempt() {
    await run(trip.links ? { linkProvider: {} } : { prove: {} }, proofOf(trip));
    noteProof();
    noteUnlinked('');
    if (isShown()) resume().catch(showError);
  }
  async function again() {
    if (trip.links) await needFreshProof();
    await leaveForProvider({ ...trip, repeated: false });
  }
  await attempt()
    .catch(repeatOnce(trip))
    .catch((error) => {
      if (error instanceof Refusal && error.code === 'E_PROOF_NEEDED') forgetProof();
      const isOldSession = error.code === 'E_PROOF_NEEDED' && !trip.links;
      if (isShown())
        showDialog(title, adviceAfter(error.code, trip), el('div.buttons', button('Try again', again, '.primary')));
      throw isOldSession
        ? new Error(`${providerName()} did not ask you to sign in again, so your identity was not confirmed.`)
        : error;
    });
}

/**
 * adviceAfter returns advice for errors that a simple retry wouldn't fix.
 * @param {string} code
 * @param {Trip} trip
 */
function adviceAfter(code, { links }) {
  if (links && code === 'E_OTHER_IDENTITY')
    return `If you chose “Continue with ${providerName()}” before, you created a second account. Sign in to it in a private window, delete it in Settings and try again.`;
  const needsOtherSession = links ? code === 'E_NOT_ADMITTED' : ['E_PROOF_NEEDED', 'E_OTHER_IDENTITY'].includes(code);
  return (
    needsOtherSession &&
    withSignOutLink(
      el('span', `Sign out of ${providerName()} and try again. If that does not help, contact an administrator.`),
    )
  );
}
