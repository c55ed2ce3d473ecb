// A reset link leaves webhooks and scheduled messages working, because most people who follow one have only forgotten
// their password. The web app then asks whether someone else may have created them, and shows the paused bots.

import { $, addToFooter, button, closeDialog, dialog, el, form, theDialog } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { signingIn } from '../../chat/on_demand.js';
import { WAS_RESET } from '../../chat/signin.js';
import { Revocation } from './revocation.js';
import { findStopped, showStopped } from './stopped.js';

// hasLostPasskeys reports whether the reset has left the account with only its recovery codes.
async function hasLostPasskeys() {
  const reply = await askNow({ listFactors: {} }).catch(() => undefined);
  return reply?.factors.list.length === 0 && reply.factors.recovery > 0;
}

// reviewAfterReset asks the question once per page load, until the user has answered it.
export async function reviewAfterReset() {
  const revocation = new Revocation(state.me.name, 'reset');
  const answered = () => localStorage.removeItem(WAS_RESET);
  const [isListed, lostPasskeys] = await Promise.all([revocation.listed, hasLostPasskeys()]);
  const bots = revocation.belongings?.pausedBots ?? [];
  if (!isListed && !lostPasskeys && bots.length === 0) return answered();
  // Ask at the next page load if the user is busy, or has been signed out in the meantime.
  if (theDialog().open || !$('app').isConnected) return;
  const showWays = async () => (await signingIn()).showWays();
  async function keep() {
    answered();
    const next = lostPasskeys ? showWays : closeDialog;
    if (bots.length === 0) return next();
    return showStopped('Your password was reset.', { ...(await findStopped(state.me.name)), bots }, { next });
  }
  if (!isListed) return keep();
  const text = `Your password was reset, any passkeys were removed, and your other devices were signed out. If someone else had access to your account, stop what they may have set up:`;
  dialog(
    'Did someone else have access?',
    form([el('p', text), revocation.element], 'Stop these', async () => {
      const stopped = await revocation.run((keep) => runNow({ endDevices: { all: true, ...keep } }));
      answered();
      const next = lostPasskeys ? showWays : closeDialog;
      await showStopped('Your account was reviewed.', stopped, { next });
    }),
  );
  addToFooter(button('Keep them working', keep));
}
