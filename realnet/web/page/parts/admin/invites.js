// The Invites section, which creates invites and lists the active ones.

/** @import { Section } from './admin.js' */
import { button, checkbox, confirm, dialog, el, field, form, inputOf, thisDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import {
  drawCode,
  duration,
  isLocalLink,
  nanoseconds,
  setText,
  sharingHint,
  showLink,
  showRows,
  tag,
} from './elements.js';
import { showEmailInvite } from './email.js';
import { roomsField } from './invite_rooms.js';

/**
 * idOf returns the short ID by which the command-line tools identify an invite.
 * @param {string} hash
 */
const idOf = (hash) => [...atob(hash).slice(0, 4)].map((c) => c.charCodeAt(0).toString(16).padStart(2, '0')).join('');

// DELIVERY describes each value of OpenInvite.delivery. Parley only knows whether the mail server accepted an email.
const DELIVERY = ['', 'Sending', 'Sent', 'Not delivered'];
const FAILED = 3;

/** @param {Received.OpenInvite} invite */
function describe({ hash, by, uses, admins, guests, leftNs, address, delivery, account, rooms }) {
  const [id, people] = [idOf(hash ?? ''), count(uses - admins, guests ? 'guest' : 'member')];
  const roles = [admins && count(admins, 'administrator'), uses > admins && people].filter(Boolean).join(', then ');
  const whom = account
    ? `For the imported account ${account}`
    : `For ${roles}${rooms ? ` in ${rooms.replaceAll(',', ', ')}` : ''}`;
  return {
    hash: hash ?? '',
    id,
    address,
    delivery,
    title: address || whom,
    text: `${address && `${whom} · `}Expires in ${duration(leftNs / 1e6)} · by ${by || 'an operator'} · ${id}`,
  };
}

/** @param {ReturnType<typeof describe>} invite */
function renderInvite({ hash, id, address, delivery, title, text }) {
  const revoke = () =>
    confirm(
      `Revoke invite ${id}?`,
      address
        ? `The link that was emailed to ${address} will stop working.`
        : 'The link will stop working. Accounts created with it are not affected.',
      'Revoke',
      () => runNow({ revokeInvite: { hash } }).then(() => toast('Invite revoked.')),
    );
  const resend = () =>
    confirm(
      'Resend this invite?',
      `A new link will be emailed to ${address}, and the earlier link will stop working. If the address is wrong, revoke the invite instead.`,
      'Resend',
      () => runNow({ resendInvite: { hash, address } }).then(() => toast(`Sending a new invite to ${address}.`)),
      '.primary',
    );
  return el(
    address ? 'li.emailed' : 'li',
    el('span.words', el('b', title), ' ', el('small', text)),
    DELIVERY[delivery] && tag(DELIVERY[delivery], delivery === FAILED),
    address &&
      state.hello.policy.mail &&
      Object.assign(button('Resend', resend), { id: `resend-${hash}`, ariaLabel: `Resend to ${address}` }),
    Object.assign(button('Revoke', revoke), { id: `invite-${hash}`, ariaLabel: `Revoke ${address || id}` }),
  );
}

/** @returns {Section} */
export function invitesSection() {
  const status = el('p.hint', { role: 'status' });
  const list = el('ul.entries');
  async function update() {
    const { open, personal } = (await askNow({ listInvites: {} })).invites;
    const all = [...open, ...personal];
    const failed = all.filter(({ delivery }) => delivery === FAILED);
    const problems = failed.length ? `, ${failed.length} not delivered` : '';
    setText(status, all.length ? count(all.length, 'active invite') + problems : 'No active invites.');
    showRows(list, [...new Set([...failed, ...all])].map(describe), renderInvite);
  }
  return { content: [el('div.buttons', button('New invite', showInvite, '.primary')), status, list], update };
}

/**
 * renderTerminalInvite renders an invite in its parley:// form, which works wherever the servers are reachable. It
 * renders nothing if they can't be reached from other machines either.
 * @param {string} code
 */
async function renderTerminalInvite(code) {
  const servers = await fetch('/api/servers', { signal: AbortSignal.timeout(3000) })
    .then((response) => response.text())
    .catch(() => ''); // the link is still shown
  return (
    /^parley:\/\/(?!127\.|localhost:|\[::1\])/.test(servers) &&
    field(
      'Invite for a terminal',
      'terminal',
      { value: `${servers.trim()}.${code}`, readOnly: true, onfocus: (event) => inputOf(event).select() },
      'On another machine, paste this into parley join instead.',
    )
  );
}

export function showInvite() {
  const people = field('Number of people', 'uses', { type: 'number', value: '1', min: '1', max: '10000' });
  const roles = el(
    'fieldset',
    el('legend', 'Invite as'),
    checkbox('Members', 'role', { type: 'radio', value: 'member', checked: true }),
    checkbox('Guests', 'role', { type: 'radio', value: 'guest' }),
    checkbox('Administrators', 'role', { type: 'radio', value: 'admin' }),
    el('small', 'Guests can only see the rooms they are added to and the people in those rooms.'),
  );
  const options = [
    field('Expires after (days)', 'days', { type: 'number', value: '7', min: '1', max: '365' }),
    roles,
    roomsField(roles),
  ];
  dialog(
    'Invite people',
    form([people, options], 'Create a link', async ({ uses, days, role, rooms }) => {
      const isShown = thisDialog();
      const { code, hash } = await drawCode();
      const rights = { guest: role === 'guest', admin: role === 'admin', rooms };
      await runNow({
        createInvite: { hash, uses: Number(uses), lifeNs: nanoseconds(Number(days) * 24), ...rights },
      }).catch((error) => {
        throw error.code === 'E_REGISTRATION_CLOSED'
          ? new Error(`${error.message} You can change this in Administration > Settings.`)
          : error;
      });
      const forTerminals = isLocalLink(state.url) && (await renderTerminalInvite(code));
      // The user closed the dialog before the invite was created. Its secret code is never shown, so nobody can use it.
      if (!isShown()) return;
      showLink(
        'Invite people',
        `${state.url}/join#${code}`,
        `${sharingHint(state.url)} It works in a browser or with parley join, and is listed under Invites as ${idOf(hash)}.` +
          (role === 'guest' && !rooms ? ' Once a guest has signed up, add them to rooms.' : ''),
        forTerminals,
      );
    }),
    state.hello.policy.mail && button('Invite by email', () => showEmailInvite(options)),
  );
}
