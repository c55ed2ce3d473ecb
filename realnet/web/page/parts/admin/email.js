// Sends invites by email, manages other accounts' email addresses, and lists failed emails.

/** @import { Section } from './admin.js' */
import { button, confirm, el, formDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { checkSame } from '../../chat/namesake.js';
import { signingIn } from '../../chat/on_demand.js';
import { duration, nanoseconds, setText, showRows, tag } from './elements.js';

/**
 * addressesIn parses a list of addresses pasted from a spreadsheet or email client, such as "Ada <ada@example.com>, …".
 * @param {string} text
 */
function addressesIn(text) {
  const words = text
    .replace(/"[^"\n]*" *</g, '<') // a quoted name may contain commas
    .split(/[,;\n]/)
    .flatMap((entry) => entry.replace(/^[^@<]*<([^<>]+)>\s*$/, '$1').split(/\s+/))
    .filter(Boolean);
  const invalid = words.find((word) => !/^[^@<>]+@[^@<>]+$/.test(word));
  if (invalid) throw new Error(`“${invalid}” is not an email address. No invites were sent.`);
  if (words.length === 0) throw new Error('Enter at least one email address.');
  return [...new Map(words.map((word) => [word.toLowerCase(), word])).values()];
}

/**
 * describeKnown says which of the addresses need no invite, or returns an empty string.
 * @param {string[]} addresses
 */
async function describeKnown(addresses) {
  const { open, personal } = (await askNow({ listInvites: {} })).invites;
  const known = new Map([...open, ...personal].map((v) => [v.address.toLowerCase(), 'already has an active invite']));
  let from = '';
  do {
    const { accounts, next } = (await askNow({ listAccounts: { from } })).accounts;
    for (const { name, email } of accounts) known.set(email.toLowerCase(), `already belongs to ${name}`);
    from = next;
  } while (from);
  return addresses
    .filter((address) => known.has(address.toLowerCase()))
    .map((address) => `${address} ${known.get(address.toLowerCase())}.`)
    .join(' ');
}

/** @param {import('../../lib/dom.js').Child} options the form fields "days" and "role" */
export function showEmailInvite(options) {
  const list = el('textarea', { name: 'addresses', rows: 3, required: true, maxLength: 20000, spellcheck: false });
  const hint = el(
    'small',
    'Separate addresses with commas, semicolons or new lines. Each person gets a single-use link.',
  );
  const fields = [el('label.field', 'Email addresses', list, hint), options];
  let warning = '';
  formDialog('Invite by email', fields, 'Send invites', async ({ days, role, rooms }) => {
    const addresses = addressesIn(list.value);
    const warned = warning;
    warning = await describeKnown(addresses);
    if (warning && warning !== warned)
      throw new Error(`No invites were sent. ${warning} Edit the list, or send again to invite everyone on it.`);
    const invite = { lifeNs: nanoseconds(Number(days) * 24), admin: role === 'admin', guest: role === 'guest' };
    for (const [done, address] of addresses.entries()) {
      await runNow({ mailInvite: { address, rooms, ...invite } }).catch((error) => {
        // Keep only the addresses that weren't invited in the field, so that a retry invites no one twice.
        list.value = addresses.slice(done).join('\n');
        const progress = done ? ` Already sent and removed from the list: ${count(done, 'invite')}.` : '';
        throw new Error(`Could not invite ${address}. ${error.message}${progress}`);
      });
    }
    toast(`Sending ${count(addresses.length, 'invite')}.`);
  });
  list.focus();
}

/**
 * offerPersonalInvite returns a button that emails a link with which a user can claim their imported account.
 * @param {Received.Account} account
 * @param {number} days
 */
export function offerPersonalInvite({ name, uid }, days) {
  async function show() {
    const hint = `Check it carefully, because the recipient can take over this account. The link expires in ${days} days.`;
    const field = (await signingIn()).addressField('', hint);
    formDialog(`Personal invite for ${name}`, field, 'Send invite', async ({ address }) => {
      await checkSame(name, uid);
      await runNow({ mailInvite: { address, name, lifeNs: nanoseconds(days * 24) } }).catch((error) => {
        throw error.code === 'E_NOT_ALLOWED' ? new Error(`${name} has already set a password.`) : error;
      });
      toast(`Sending an invite to ${address}.`);
    });
  }
  return state.hello.policy.mail && button('Email a personal invite', show);
}

/** @param {Received.Account} account */
export function renderAddress({ name, uid, email }) {
  const text = `${name} will no longer get emails or be able to reset their password by email. A notice will be sent to ${email}.`;
  const remove = () =>
    confirm('Remove this email address?', text, 'Remove', async () => {
      await checkSame(name, uid);
      await runNow({ removeEmail: { name } });
      toast('Email address removed.');
    });
  return (
    email &&
    el('ul.ways', el('li', el('p', el('b', 'Email'), ' ', el('small', email)), button('Remove address', remove)))
  );
}

// These are indexed by MailFailure.kind and MailFailure.state.
const KINDS = ['Email', 'Confirmation', 'Address change notice', 'Invite', 'Password reset', 'Missed messages'];
const STATES = ['failed', 'retrying', 'not delivered', 'bounced'];

/** @param {Received.MailFailure} failure */
function describeFailure({ kind, state: outcome, name, invite, address, reason, ageNs }) {
  const recipient = name && address ? `${name} (${address})` : name || address || `invite ${invite}`;
  return {
    title: `${KINDS[kind] ?? KINDS[0]} for ${recipient}`,
    label: STATES[outcome] ?? STATES[0],
    text: reason ? `${duration(ageNs / 1e6)} ago · ${reason}` : 'The mail server rejected this address.',
  };
}

/** @returns {Section} */
export function emailSection() {
  const status = el('p.hint', { role: 'status' });
  const list = el('ul.entries');
  async function update() {
    const { list: failures, more, waiting } = (await askNow({ listMailFailures: {} })).mailFailures;
    const rows = failures.map(describeFailure);
    const summary = [
      `${count(waiting, 'email')} in the queue.`,
      rows.length === 0 && 'No emails have failed in the last 7 days.',
      more && 'More addresses have bounced than can be listed.',
      rows.some(({ label }) => label === 'bounced') &&
        'Emails about missed messages are stopped for a bounced address. Its owner can turn them on in Settings > Email.',
    ];
    setText(status, summary.filter(Boolean).join(' '));
    showRows(list, rows, ({ title, label, text }) =>
      el('li', el('span.words', el('b', title, ' ', tag(label, label !== 'retrying')), ' ', el('small', text))),
    );
  }
  return { content: [status, list], update };
}
