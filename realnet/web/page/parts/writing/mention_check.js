// Tells an author which mentions didn't notify anyone. The check runs once the message has been delivered, which may be
// long after it was written and in another tab. mention_hint.js then offers to add those users to the room.

/** @import { Conversation } from '../../chat/conversations.js' */
import { $, isolated, toast } from '../../lib/dom.js';
import { emit, isRoom, on, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { isLoss } from '../../net/outage.js';
import { update } from '../../net/sender.js';
import { findConversation } from '../../chat/conversations.js';
import { isBroadcast } from '../../chat/mentions.js';
import { isKnownName, namesMentionedIn } from '../../chat/outgoing.js';
import { askAbout, labelOf, personOf, titleOf } from '../../chat/people.js';
import { whoCannotRead } from '../../chat/suspended.js';
import { listed } from '../../chat/text.js';
import { typedNames } from '../../chat/typed_names.js';
import { readUserGroups, userGroupOf } from '../../chat/usergroups.js';
import { absentFrom, notMembers, setAbsent } from './mention_hint.js';

const MAX_NAMES = 10; // names checked per message; each costs a query
// If delivery took longer than this, the hint names the conversation, because the user may have moved on.
const LATE_MS = 3000;

/**
 * The outbox's records of delivered messages, as of its last change.
 * @type {Receipt[]}
 */
let receipts = [];
let isChecking = false;
let told = ''; // the accumulated hint text, because each toast replaces the previous one

/** @param {string[]} names */
const someOf = (names) => listed([...new Set(names)].slice(0, MAX_NAMES));

/** @param {string[]} names account names in lower case */
async function lookUp(names) {
  const accounts = [];
  const unknown = [];
  for (const name of names) {
    const { page } = await ask({ list: { prefix: name, limit: 1 } });
    if (page.names[0]?.toLowerCase() === name) accounts.push(page.names[0]);
    else unknown.push(`@${name}`);
  }
  return { accounts, unknown };
}

/**
 * check tells the author of a delivered message which of its mentions didn't notify anyone, and why.
 * @param {Conversation} c
 * @param {string} text
 * @param {string | undefined} replaced the text before an edit
 * @param {Receipt} receipt lists the members of mentioned user groups who weren't notified
 * @param {boolean} isLate whether delivery was delayed. The hint then names the conversation and keeps earlier hints
 *   visible
 */
async function check(c, text, replaced, { root = 0, unreached = '', unreachedCount = 0 }, isLate) {
  if (!namesMentionedIn(text).every(isKnownName)) await readUserGroups().catch(() => {});
  const earlier = [state.me.name.toLowerCase(), ...namesMentionedIn(replaced ?? '')];
  const added = namesMentionedIn(text).filter((name) => !earlier.includes(name));
  let lead = isLate ? `Your message to ${titleOf(c)} was sent. ` : '';
  if (!isLate || $('toast').textContent !== told.trim()) told = '';
  const tell = (/** @type {string} */ sentence) => {
    told += `${lead}${sentence} `;
    lead = '';
    toast(told.trim());
  };
  if (replaced && added.length > 0)
    tell(`Edits do not send notifications. Mention ${someOf(added.map((name) => `@${name}`))} again in a new message.`);
  const strays = typedNames(text, []).filter(({ account, typed }) => !account && !replaced?.includes(typed));
  if (strays.length > 0)
    tell(
      `${someOf(strays.map(({ typed }) => isolated(typed)))} did not notify anyone. Type @ and choose a name from the list.`,
    );
  const empty = added.filter((name) => userGroupOf(name)?.members.length === 0).map((name) => `@${name}`);
  if (empty.length > 0) tell(`${someOf(empty)} did not notify anyone because the user group has no members.`);
  if (unreachedCount > MAX_NAMES) tell(`${unreachedCount} members of the user group were not notified.`);
  const named = [...added, ...(unreached ? unreached.toLowerCase().split(',') : [])];
  const names = [...new Set(named)].filter((name) => !isBroadcast(name) && !userGroupOf(name));
  if (names.length === 0) return;
  const nonMembers = await notMembers(c, names);
  const { accounts, unknown } = await lookUp(nonMembers.slice(0, MAX_NAMES));
  if (unknown.length > 0) tell(`${listed(unknown)} did not notify anyone because no account has that name.`);
  if (!isRoom(c)) {
    if (accounts.length > 0)
      tell(`${someOf(accounts.map(labelOf))} cannot read this conversation and will not be notified.`);
    return;
  }
  if (unknown.includes('@all')) tell('To notify all members, use @channel.');
  const absent = accounts.filter((name) => !personOf(name)?.suspended);
  setAbsent(c, [...new Set([...absentFrom(c), ...absent])].slice(-MAX_NAMES));
  if (absent.length > 0) emit('unreached', root);
  if (absent.length > 0 && c.id !== state.open?.id)
    tell(
      `${someOf(absent.map(labelOf))} ${absent.length > 1 ? 'are' : 'is'} not in that room. Open the room to add them.`,
    );
  if (replaced) return;
  const away = names
    .filter((name) => (nonMembers.includes(name) ? personOf(name)?.suspended : whoCannotRead([name])))
    .slice(0, MAX_NAMES);
  // Refresh their profiles, because they may have signed in or been reactivated since.
  await askAbout(away);
  if (whoCannotRead(away)) tell(whoCannotRead(away));
}

/**
 * isUnchecked reports whether a delivered message still has to be checked for mentions that notified nobody. A message
 * scheduled for a conversation that doesn't exist yet has nothing to check.
 * @param {Receipt} r
 */
const isUnchecked = (r) =>
  r.untold !== undefined && (r.conversation || !r.command?.schedule) && /[@＠]/.test(r.text ?? '');

// checkDelivered checks the mentions of delivered messages, but only while the tab is visible. If the tab closes first, the
// next tab checks the remaining ones.
async function checkDelivered() {
  const r = receipts.find(isUnchecked);
  if (!r || isChecking || document.hidden || !state.online || !state.hasList) return;
  isChecking = true;
  const isLate = !r.command?.schedule && Date.now() - r.added > LATE_MS;
  const replaced = r.command?.edit && `${r.untold}\n`;
  const failure = await findConversation(r.conversation || Number(r.command?.edit?.in?.id))
    .then((c) => c && check(c, r.comment ?? r.words ?? r.text ?? '', replaced, r, isLate))
    .catch((/** @type {{code: string}} */ error) => error.code); // fails if the conversation is gone
  await update((box) => {
    if (!isLoss(failure ?? '')) delete box.receipts.find(({ id }) => id === r.id)?.untold;
  }).finally(() => {
    isChecking = false;
  });
  await checkDelivered();
}

on('outbox', (box) => {
  receipts = box.receipts;
  checkDelivered();
});
// The outbox may have changed before this file was loaded. If the storage fails, the reload banner reports it.
update(() => {}).catch(() => {});
on('listed', checkDelivered);
document.addEventListener('visibilitychange', checkDelivered);
