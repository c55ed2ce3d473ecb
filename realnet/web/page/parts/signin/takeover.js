// The sign-in step for an account that is already signed in on as many devices as it may use.

import { button, checkbox, el, form } from '../../lib/dom.js';
import { showCard } from '../../chat/signin.js';
import { dateAndTime } from '../../chat/text.js';

/**
 * askToTakeOver offers to sign out another device when the account has reached its device limit.
 * @param {Received.Reply} reply
 * @param {() => unknown} takeOver
 * @param {() => unknown} back
 */
export function askToTakeOver({ code, result }, takeOver, back) {
  const other = code === 'E_LOGGED_IN_ELSEWHERE' && result;
  showCard(
    other ? 'You are signed in on another device' : 'You have reached your device limit',
    other
      ? [
          'This team allows one device at a time. Signing in here will sign you out of ',
          el('bdi', other.label || 'another device'),
          `, signed in since ${dateAndTime(other.since)}.`,
        ]
      : 'Signing in here will sign out your least recently used device. A browser counts until it signs out, even if it was a private window.',
    form(
      other && checkbox('Allow multiple devices from now on (administrators only)', 'several'),
      'Sign in here',
      ({ several = '' }) => {
        sessionStorage.setItem('several', several);
        return takeOver();
      },
    ),
    el('p.hint', button('Back', back, '.link')),
  );
}
