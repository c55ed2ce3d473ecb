// The provider's answer at /signin. The page checks its state, and passes the code and the verifier to any server.

/** @import { Proof } from './elements.js' */
/** @import { Trip } from './provider.js' */
import { button, el, field, inputOf, showError, thisDialog } from '../../lib/dom.js';
import { teamName } from '../../lib/state.js';
import { Refusal } from '../../net/refusals.js';
import { run } from '../../net/sender.js';
import { openDevice, showCard } from '../../chat/signin.js';
import { copyButton, showDialog, textButton } from './elements.js';
import { forgetProof, needFreshProof, noteProof } from './fresh.js';
import { TRIP, leaveForProvider, providerName } from './provider.js';

const answer = new URLSearchParams(location.search);

export const isTrial = () => Boolean(answer.get('state')?.startsWith('test-'));

// showTrial leaves the code alone. Only the command that began the trial has its verifier.
export function showTrial() {
  showCard('This is a trial sign-in', ['Paste this address into ', el('code', 'parleyd sso test'), '.'],
    el('p.caution', 'If you did not run that command yourself, give the address to nobody: they could sign in as you.'),
    field('Address', 'address', { value: location.href, readOnly: true, onfocus: (event) => inputOf(event).select() }), copyButton(location.href));
}

/** takeTrip gives the trip that the address answers, once. An answer to any other might sign this browser in as a stranger. */
export function takeTrip() {
  /** @type {Trip | null} */
  const trip = JSON.parse(sessionStorage.getItem(TRIP) ?? 'null');
  history.replaceState(null, '', '/signin');
  if (trip?.state !== answer.get('state')) return null;
  sessionStorage.removeItem(TRIP);
  return trip;
}

/** @param {Trip} trip @returns {Proof} */
function proofOf({ verifier }) {
  const code = answer.get('code');
  if (code) return { way: 'WAY_PROVIDER', proof: JSON.stringify({ code, verifier }) };
  const why = answer.get('error_description') ?? answer.get('error') ?? 'no reason was given';
  throw new Error(`The sign-in with ${providerName()} was cancelled or refused: ${why.slice(0, 300)}`);
}

/**
 * repeatOnce is for a code that was spent without an answer, as when a leader dies. The provider knows the browser by now.
 * @param {Trip} trip @returns {(error: Refusal) => Promise<unknown>}
 */
const repeatOnce = (trip) => (error) => (error.code === 'E_PROOF_SPENT' && !trip.repeated ? leaveForProvider({ ...trip, repeated: true }) : Promise.reject(error));

/** greet speaks up if the person may have expected another account. @param {Trip} trip @param {Received.Reply} reply @param {() => void} enter */
function greet({ invited }, { result }, enter) {
  const name = result?.label ?? '';
  const start = button('Start chatting', enter, '.primary');
  if (result?.sent) {
    showCard(`Welcome to ${teamName()}`, `Your new account is called ${name}. Others mention you as @${name}.`, start,
      el('small', 'Did you have an account here before? Then delete this new one under Settings, and link the old one instead.'));
  } else if (invited && invited.toLowerCase() !== name.toLowerCase()) {
    showCard(`You are signed in as ${name}`, `Your company account belongs to ${name} already, so the link for ${invited} was not used.`, start);
  } else enter();
}

/** finishSignIn gives the address at which the page goes on, with a new device or without. @param {Trip | null} trip @returns {Promise<string>} */
export const finishSignIn = (trip) => new Promise((goOn) => {
  if (!trip) {
    showCard('This sign-in did not begin here', 'It is over, or it began in another tab or browser.', button('Sign in again', () => goOn('/'), '.primary'));
    return;
  }
  const back = () => goOn(trip.from);
  const again = (fresh = false) => leaveForProvider({ ...trip, fresh, repeated: false });
  const enter = () => goOn(/^\/(join|reset)/.test(trip.from) ? '/' : trip.from);
  const attempt = async () => openDevice({ signIn: trip.signIn ?? {}, ...proofOf(trip) }, { back, again, done: (reply) => greet(trip, reply, enter) });
  showCard('Signing in…', `Parley is checking the answer of ${providerName()}.`);
  attempt().catch(repeatOnce({ ...trip, fresh: false })).catch((error) => {
    showCard('You are not signed in', '', button('Try again', again, '.primary'), button('Use another account', () => again(true)), textButton('Back', back));
    showError(error);
  });
});

/** finishProof links the account or confirms its owner, and then calls resume. @param {Trip} trip @param {() => Promise<unknown>} resume */
export async function finishProof(trip, resume) {
  const title = trip.links ? 'Link your account' : 'Confirm that it is you';
  showDialog(title, `Parley is checking the answer of ${providerName()}.`);
  const isShown = thisDialog();
  async function attempt() {
    await run(trip.links ? { linkProvider: {} } : { prove: {} }, proofOf(trip));
    noteProof();
    if (isShown()) resume().catch(showError);
  }
  async function again() {
    if (trip.links) await needFreshProof();
    await leaveForProvider({ ...trip, repeated: false });
  }
  await attempt().catch(repeatOnce(trip)).catch((error) => {
    if (error instanceof Refusal && error.code === 'E_PROOF_NEEDED') forgetProof();
    if (isShown()) showDialog(title, '', el('div.buttons', button('Try again', again, '.primary')));
    throw error;
  });
}
