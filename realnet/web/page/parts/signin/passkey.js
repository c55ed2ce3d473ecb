// The browser's side of passkeys (WebAuthn). A passkey is bound to the app's host name, which is the default relying
// party ID of both calls.

/** @import { Proof } from './elements.js' */
import { state, teamName } from '../../lib/state.js';
import { request } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { base64url, randomBytes } from './elements.js';

const ALGORITHMS = [-7, -8, -257]; // ES256, EdDSA, RS256
// The timeout for the browser's passkey prompt, which is half the lifetime of the server's challenge.
const TIMEOUT_MS = 300000;

// whyNoPasskeys returns the reason why passkeys can't be used here, or an empty string.
export function whyNoPasskeys() {
  if (!window.PublicKeyCredential) return 'This browser does not support passkeys.';
  return /^[\d.]+$|:/.test(location.hostname)
    ? 'Passkeys do not work with an IP address. Open Parley using its domain name or localhost.'
    : '';
}

/** @param {string} text */
const fromBase64 = (text) => Uint8Array.from(atob(text), (c) => c.charCodeAt(0));

async function newChallenge() {
  if (whyNoPasskeys()) throw new Error(whyNoPasskeys());
  const answer = await request('POST', '/api/challenge');
  if (answer.code) throw new Refusal(answer.code, answer);
  return fromBase64(answer.challenge);
}

/** @param {Received.Factor[]} factors @returns {PublicKeyCredentialDescriptor[]} */
const descriptors = (factors) =>
  factors.filter((f) => f.passkey).map((f) => ({ type: 'public-key', id: fromBase64(f.credential ?? '') }));

/**
 * encoded awaits a credential and serialises it like PublicKeyCredential.toJSON, which Safari 16.4 lacks.
 * @param {Promise<Credential | null>} asking
 * @param {string[]} fields the response fields to include
 */
async function encoded(asking, fields) {
  const { id, type, response } = /** @type {PublicKeyCredential} */ (
    await asking.catch((/** @type {Error} */ error) => {
      if (error.name === 'InvalidStateError') throw new Error('This device already has a passkey for your account.');
      throw new Error(
        error.name === 'NotAllowedError'
          ? 'The passkey request was cancelled, or no matching passkey was found.'
          : `Passkey error: ${error.message}`,
      );
    })
  );
  return {
    id,
    rawId: id,
    type,
    response: Object.fromEntries(
      ['clientDataJSON', ...fields].map((name) => [name, base64url(Reflect.get(response, name))]),
    ),
  };
}

/**
 * @param {string} name the account's name
 * @param {Received.Factor[]} factors the account's existing factors
 */
export async function createPasskey(name, factors) {
  return encoded(
    navigator.credentials.create({
      publicKey: {
        challenge: await newChallenge(),
        timeout: TIMEOUT_MS,
        rp: { name: teamName() },
        user: { id: randomBytes(16), name, displayName: name },
        pubKeyCredParams: ALGORITHMS.map((alg) => ({ type: 'public-key', alg })),
        excludeCredentials: descriptors(factors),
        authenticatorSelection: { residentKey: 'required', requireResidentKey: true, userVerification: 'required' },
      },
    }),
    ['attestationObject'],
  );
}

/**
 * @param {Received.Factor[]} factors the allowed passkeys, or none to allow any passkey for this site
 * @returns {Promise<Proof>}
 */
export async function passkeyProof(factors = []) {
  const assertion = await encoded(
    navigator.credentials.get({
      publicKey: {
        challenge: await newChallenge(),
        timeout: TIMEOUT_MS,
        userVerification: 'required',
        allowCredentials: descriptors(factors),
      },
    }),
    ['authenticatorData', 'signature'],
  );
  return { way: 'WAY_PASSKEY', proof: JSON.stringify(assertion) };
}

export const mayHavePasskey = () => state.hello.policy.passkeys && !whyNoPasskeys();
