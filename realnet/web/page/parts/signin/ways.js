// Settings > Sign-in methods: the authentication methods of the user's own account.

/** @import { Enrolment } from './enrol.js' */
import { confirm, dialog, el, form, load, thisDialog } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { remind } from '../../chat/account.js';
import { refreshPolicy } from '../../chat/signin.js';
import { shortDay } from '../../chat/text.js';
import { action, row, showDialog, textButton } from './elements.js';
import { enrolApp, enrolPasskey, newRecoveryCodes, sendFactor, showRecoveryCodes } from './enrol.js';
import { askForWays, needFreshProof, runFresh, uses2FA } from './fresh.js';
import { whyNoPasskeys } from './passkey.js';
import { leaveForProvider, providerName } from './provider.js';
import { approveTerminal, createSinglePassword } from './terminal.js';

export function showWays() {
  const part = el('div.parts');
  dialog('Sign-in methods', part);
  return load(part, async () => {
    const [factors] = await Promise.all([askForWays(), refreshPolicy()]);
    remind();
    const { linked, mustLink } = state.me;
    const needsHelp = linked || (uses2FA(factors) && !mustLink);
    return [
      el('p.hint', summary(factors)),
      el(
        'ul.ways',
        !linked &&
          state.hello.policy.providerPage &&
          row(
            'Single sign-on (SSO)',
            `Sign in with ${providerName()} instead of a password.`,
            action('Link', 'your SSO account', link),
          ),
        !linked && !mustLink && renderFactors(factors),
        needsHelp && [
          row(
            'Terminal',
            'Sign in to the parley command-line client.',
            action('Approve', 'a terminal', approveTerminal),
          ),
          row(
            'Single-use password',
            'For older clients that only accept a password.',
            action('Create', 'a single-use password', createSinglePassword),
          ),
        ],
      ),
    ];
  });
}

/** @param {Received.FactorList} factors */
function summary(factors) {
  if (state.me.linked) return `You sign in with ${providerName()} and have no password here.`;
  if (state.me.mustLink)
    return 'Link your account now. Otherwise, you will need an administrator’s help to sign in again.';
  if (!uses2FA(factors))
    return state.me.noPassword
      ? 'Your account has no password. Ask an administrator for a reset link.'
      : 'Your account is protected only by your password. Adding a passkey or an app signs out your other devices.';
  const { list } = factors;
  if (list.length === 0)
    return 'Your passkeys were removed when your password changed, so every sign-in now uses up a recovery code. Add a passkey or an authenticator app before the codes run out.';
  return `You sign in with ${list.some((f) => f.passkey) ? 'a passkey, or with ' : ''}your password and a ${list.every((f) => f.passkey) ? 'recovery ' : ''}code.`;
}

/** @param {Received.FactorList} factors */
function renderFactors({ list, recovery }) {
  const app = list.find((f) => !f.passkey);
  /** @param {(enrolment: Enrolment) => unknown} begin */
  const add = (begin) => () => needFreshProof().then(() => begin(newEnrolment(list, list.length === 0)));
  /** @param {Received.Factor} f */
  const use = (f) =>
    f.passkey && f.host !== location.hostname
      ? `Only works at ${f.host}.`
      : f.used
        ? `Last used on ${shortDay(f.used)}.`
        : `Added on ${shortDay(f.added)}.`;
  const renew = () =>
    confirm(
      'Generate new recovery codes?',
      'Your current codes will stop working.',
      'Generate new codes',
      () => sendFactor(newEnrolment(list, true), {}),
      '.primary',
    );
  return [
    row(
      'Passkeys',
      whyNoPasskeys() || 'Use your fingerprint, face or PIN instead of a password.',
      !whyNoPasskeys() && action('Add', 'a passkey', add(enrolPasskey)),
    ),
    list
      .filter((f) => f.passkey)
      .map((f) =>
        Object.assign(
          row(
            el('bdi', f.name || 'A passkey'),
            use(f),
            action('Remove', `the passkey ${f.name}`, () => remove(f, list)),
          ),
          { className: 'passkey' },
        ),
      ),
    app
      ? row(
          'Authenticator app',
          use(app),
          action('Replace', 'the app', add(enrolApp)),
          action('Remove', 'the app', () => remove(app, list)),
        )
      : row(
          'Authenticator app',
          'Enter a code from your phone after your password.',
          action('Set up', 'an authenticator app', add(enrolApp)),
        ),
    uses2FA({ list, recovery }) &&
      row(
        'Recovery codes',
        `${recovery} of 10 left.${recovery < 3 ? ' Generate new ones now.' : ''}`,
        action('Regenerate', 'the recovery codes', renew),
      ),
  ];
}

/** @param {Received.Factor[]} factors @param {boolean} withCodes */
function newEnrolment(factors, withCodes) {
  /** @type {Enrolment} */
  const enrolment = {
    show: showDialog,
    name: state.me.name,
    factors,
    recovery: withCodes ? newRecoveryCodes() : undefined,
    back: showWays,
    async send(proof) {
      const isShown = thisDialog();
      await runFresh({ addFactor: {} }, proof);
      state.me.mustEnrol = false;
      remind();
      // Show the recovery codes even if the dialog was closed, because this is the only copy.
      if (withCodes) showRecoveryCodes(enrolment, showWays);
      else if (isShown()) showWays();
    },
  };
  return enrolment;
}

/** @param {Received.Factor} factor @param {Received.Factor[]} all */
function remove({ id, passkey }, all) {
  if (all.length === 1 && state.hello.policy.factorRequired)
    throw new Error('This team requires a passkey or an authenticator app. Add another before you remove this one.');
  const text = `It will stop working.${all.length === 1 ? ' Your recovery codes will too, and you will sign in with just your password.' : ''} If you lost the device, also sign it out under Devices.`;
  confirm(`Remove ${passkey ? 'this passkey' : 'the app'}?`, text, 'Remove', async () => {
    const isShown = thisDialog();
    await runFresh({ removeFactor: { id } });
    if (isShown()) showWays();
  });
}

async function link() {
  await needFreshProof();
  showDialog(
    'Link your account',
    `You will keep your name and messages, and will only be able to sign in with ${providerName()}. ` +
      'Your password, passkeys and codes will be removed, and your other devices will be signed out. You cannot undo this yourself.',
    form([], `Continue with ${providerName()}`, () =>
      leaveForProvider({ task: { name: 'ways' }, links: true, fresh: true }),
    ),
    textButton('Back', showWays),
  );
}
