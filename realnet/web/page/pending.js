// The texts that are not sent yet. The page has one such list, as it has one outbox.

import { $, button, confirm, el, reconcile, speak } from './dom.js';
import { explain } from './refusals.js';
import { cancel, discard, resend, setNotice, textsIn } from './sender.js';
import { state } from './state.js';

const QUIET_MS = 400; // most texts are sent by then, and are never shown as pending

/** @type {Record<string, string>} */
const NOTICES = {
  E_RESTORED: 'The cluster was restored from a backup.',
  E_WENT_BACK: 'The cluster went back in time: its servers were put back to an older copy.',
};

let pendingTimer = 0;

/** @param {Box} box */
export function renderPending(box) {
  const texts = textsIn(box);
  const shown = texts.filter((line) => line.code || !state.online || Math.abs(Date.now() - line.added) >= QUIET_MS);
  const why = state.online && box.waiting ? explain(box.waiting) : '';
  reconcile($('pending'), shown, (line) => [line.id, line.code || why, line.givenUp].join(), (line) => renderLine(line, why));
  reconcile($('notice'), box.notice ? [box.notice] : [], (code) => code, renderNotice);
  clearTimeout(pendingTimer);
  if (shown.length < texts.length) pendingTimer = setTimeout(renderPending, QUIET_MS, box);
}

/** @param {string} code */
function renderNotice(code) {
  const text = `${NOTICES[code]} Recent messages may be gone. If you wrote any of them here, you can send them again.`;
  return el('div', el('p', text), button('Dismiss', () => setNotice(''), '.quiet'));
}

/** @param {Line} line @param {string} why */
function renderLine(line, why) {
  const text = el('p', { dir: 'auto' }, line.text);
  if (!line.code) {
    const status = line.givenUp ? 'Cancelling…' : `Pending: will be sent to ${line.to} once. ${why}`;
    return el('li', el('div', text, el('small', status)), !line.givenUp && button('Cancel', () => cancel(line.id), '.quiet'));
  }
  const status = `${line.code === 'E_UNKNOWN' ? 'No answer for' : 'Not sent to'} ${line.to}. ${explain(line.code)}`;
  speak(status);
  return el('li.failed', el('div', text, el('small', status)),
    button('Send again', () => resend(line.id)),
    button('Discard', () => confirm('Discard this text?', 'This browser forgets it. That cannot be undone.', 'Discard', () => discard(line.id)), '.quiet'));
}
