// Tracks unsent messages: which conversation each belongs to, and what status the user sees. pending_rows.js renders
// them, and sidebar.js marks their conversations.

/** @import { Conversation } from './conversations.js' */
import { $, button, confirm, el, reconcile, speak, toast } from '../lib/dom.js';
import { emit, isRoom, on, state } from '../lib/state.js';
import { explain } from '../net/refusals.js';
import { rename, resend, setNotice, textsIn, withdraw } from '../net/sender.js';
import { hasSurvived } from '../net/survival.js';
import { joined } from './conversations.js';
import { titleOf } from './people.js';

// A message is shown as pending only after this delay, by which time most have been sent.
const QUIET_MS = 400;

/** @type {Record<string, string>} */
const NOTICES = {
  E_RESTORED: 'The cluster was restored from a backup.',
  E_WENT_BACK: 'The cluster was rolled back to an older copy of its data.',
};

/**
 * The outbox as of its last change.
 * @type {Box | null}
 */
let box = null;
/** @type {Line[]} */
let shown = [];
let lastState = ''; // the serialised state at the last "pending" event
let pendingTimer = 0;

/**
 * hasLeftThread reports whether a reply's thread root may have been lost, in which case the reply would be posted in
 * the conversation itself.
 * @param {Line} line
 */
const hasLeftThread = (line) => Boolean(line.root) && !line.about;

/**
 * threadOf returns the root of the thread that a pending message will be posted in, or 0.
 * @param {Line} line
 */
export const threadOf = (line) => (line.about && line.root) || 0;

/**
 * isFor reports whether an unsent message belongs to a conversation. A conversation has no ID before its first message,
 * so that message is matched by name. A failed message must match by name too, because a cluster restore or rollback
 * may have reassigned the ID.
 * @param {Line} line
 * @param {Pick<Conversation, 'name'> & Partial<Conversation>} c
 */
const isFor = ({ conversation, to, code }, c) =>
  conversation
    ? c.id === conversation && (!code || [to, `${to} (deleted)`].includes(c.name))
    : c.name === to && !c.archived;

/** @param {Parameters<typeof isFor>[1]} c */
export const pendingIn = (c) => shown.filter((line) => isFor(line, c));

const unlisted = () => shown.filter((line) => !joined().some((c) => isFor(line, c)));

/** @param {Line} line */
const beginsConversation = ({ conversation, code, to = '#' }) => !conversation && !code && !isRoom({ name: to });

// firstAddressees returns the names of the users and groups whose conversation will be created by a pending message.
export const firstAddressees = () => unlisted().flatMap((line) => (beginsConversation(line) && line.to) || []);

// strayTexts returns the unsent messages that belong to no conversation in the sidebar.
export const strayTexts = () =>
  unlisted().filter((line) => !beginsConversation(line) && !(state.open && isFor(line, state.open)));

// whyWaiting returns the error code with which a server deferred the outbox's first command.
export const whyWaiting = () => box?.waiting ?? '';

function render() {
  if (!box) return;
  const texts = textsIn(box);
  shown = texts.filter((line) => line.code || !state.online || Math.abs(Date.now() - line.added) >= QUIET_MS);
  const now = shown.length > 0 ? JSON.stringify([shown, state.online, box.waiting]) : '';
  if (now !== lastState) emit('pending');
  lastState = now;
  // Offer a bulk resend only for plain lost messages. Those with attachments or a lost thread need individual review.
  const lost = texts.filter((line) => NOTICES[line.code ?? ''] && !line.files && !hasLeftThread(line));
  reconcile(
    $('notice'),
    box.notice ? [box.notice] : [],
    (code) => code + lost.map((line) => line.id),
    (code) => renderNotice(code, lost),
  );
  clearTimeout(pendingTimer);
  if (shown.length < texts.length) pendingTimer = setTimeout(render, QUIET_MS);
}

/** @param {Line} line */
export function whyFailed(line) {
  const { to = '', command, code = '' } = line;
  const title = titleOf({ name: to });
  const addressee = (command?.send ?? command?.schedule)?.placement
    ? `a thread ${isRoom({ name: to }) ? 'in' : 'with'} ${title}`
    : title;
  const moved = hasLeftThread(line)
    ? ' Its thread may no longer exist, so it would be posted in the conversation instead.'
    : '';
  const what =
    code === 'E_UNKNOWN' ? 'Unconfirmed message to' : command?.schedule ? 'Not scheduled for' : 'Not sent to';
  return `${what} ${addressee}. ${isForArchived(line) ? 'This room is archived.' : explain(code, line)}${moved}`;
}

/**
 * isForArchived reports whether a message failed because its room is archived, so that resending it is useless.
 * @param {Line} line
 */
export const isForArchived = ({ code, conversation }) =>
  code === 'E_NO_SUCH_ROOM' && [...joined(), state.open].some((c) => c && c.id === conversation && c.archived);

// followRenames updates the room names of the unsent messages that can still be changed. After a restore or rollback,
// the ID may belong to another room. The message then keeps the old name, and servers reject it.
async function followRenames() {
  for (const line of (box ? textsIn(box) : []).filter(({ code, dseq }) => code || dseq === 0)) {
    const room = joined().find((c) => c.id === line.conversation && isRoom(c));
    if (room && room.name !== line.to && line.at && (await hasSurvived(line.at))) rename(line.id, room.name);
  }
}

on('outbox', (changed) => {
  const failed = changed.failed.filter((line) => !box?.failed.some((old) => old.id === line.id));
  for (const line of box ? failed : []) (state.open && isFor(line, state.open) ? speak : toast)(whyFailed(line));
  box = changed;
  render();
  // Update room names only after a new failure. On every outbox change, two tabs that know different names would keep
  // overwriting each other.
  if (failed.length > 0) followRenames();
});
on('changed', followRenames);
on('online', render);
on('offline', render);

/** @param {string} code @param {Line[]} lost */
function renderNotice(code, lost) {
  const text =
    `${NOTICES[code]} Recent messages and changes may have been lost. ` +
    `Repeat any recent ${state.me.admin ? 'offboarding, suspension, ' : ''}sign-out, deletion or password change.`;
  /** @param {typeof resend} action */
  const forAll = (action) => async () => {
    for (const line of lost) await action(line.id);
  };
  return el(
    'div.absent',
    el('p', text),
    el(
      'div.buttons',
      lost.length > 1 && [
        button(`Resend ${lost.length}`, forAll(resend)),
        button(
          `Delete ${lost.length}`,
          () =>
            confirm(
              'Delete these unsent messages?',
              'They will be removed from this browser. This cannot be undone.',
              'Delete',
              forAll(withdraw),
            ),
          '.quiet',
        ),
      ],
      button('Dismiss', () => setNotice(''), '.quiet'),
    ),
  );
}
