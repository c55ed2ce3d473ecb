// For administrators: the cluster, invites, and other people's accounts.

import { request } from './connection.js';
import { button, checkbox, confirm, dialog, el, field, fill, form, formDialog, inputOf, reconcile, theDialog, thisDialog, toast } from './dom.js';
import { grant } from './namesake.js';
import { Refusal } from './refusals.js';
import { run, runNow } from './sender.js';
import { sleep, state } from './state.js';
import { base64, count } from './text.js';

/** @typedef {{id: string, address: string, role: string, state: string, applied: number, behind: number, space: string, free_bytes: number}} Server */
/** @typedef {{problems: string[], health?: string, up?: number, size?: number, leader?: string, older?: string[] | null, members?: Server[]}} Cluster */

/** @type {Record<string, string | undefined>} */
const HEALTH = { ok: 'All is well', degraded: 'It works, but needs attention', 'no majority': 'No majority: nothing can be sent' };

// showCluster shows what parleyd status --json says, for as long as the dialog is open.
export async function showCluster() {
  const summary = el('div', { role: 'status' });
  const table = el('div.wide', el('p.hint', 'Asking the servers…'));
  dialog(`Cluster ${state.hello.clusterName}`, summary, table);
  while (table.isConnected && theDialog().open) {
    /** @type {Cluster | Received.Reply} */
    const view = await request('GET', '/api/cluster').catch((/** @type {Error} */ error) => ({ problems: [error.message] }));
    if ('code' in view) throw new Refusal(view.code, view);
    reconcile(summary, [view], (v) => [v.health, v.up, v.leader, v.problems, v.older].join(), renderHealth);
    fill(table, view.members && renderMembers(view.members));
    await sleep(2000);
  }
}

/** @param {Cluster} view */
function renderHealth(view) {
  const problems = [...view.problems, view.older?.length && `${view.older.join(', ')}: an older version, or not heard yet`];
  return el(view.health === 'ok' ? 'div.health' : 'div.health.bad', el('b', HEALTH[view.health ?? ''] ?? 'No answer'),
    view.size && el('p', `${view.up} of ${count(view.size, 'server')} up. ${view.leader ? `${view.leader} leads.` : ''}`),
    el('ul', problems.map((text) => text && el('li', text))));
}

/** @param {Server[]} members */
function renderMembers(members) {
  /** @param {Server} m */
  const cells = (m) => (m.state === 'down' ? ['–', '–', '–'] : [m.applied.toLocaleString(), m.behind.toLocaleString(), freeSpace(m)]);
  return el('table',
    el('tr', ['Server', 'State', 'Applied', 'Behind', 'Free disk'].map((name) => el('th', { scope: 'col' }, name))),
    members.map((m) => el('tr', el('th', { scope: 'row' }, m.id, el('small', m.address)),
      el(m.state === 'down' ? 'td.down' : 'td', m.state, m.role !== 'voter' && el('small', m.role)), cells(m).map((text) => el('td', text)))));
}

/** @param {Server} server */
function freeSpace({ space, free_bytes: bytes }) {
  if (space !== 'ok') return space;
  if (bytes <= 0) return '?';
  return bytes < 2 ** 30 ? `${Math.round(bytes / 2 ** 20)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`;
}

const SEVERAL_DEVICES = 'parleyd set login-policy multi --data DIR';

export async function allowSeveralDevices() {
  if (!state.me.admin) {
    return dialog('One device at a time', el('p', 'Only an administrator can change this here. Whoever runs a server can do it with:'), el('pre', SEVERAL_DEVICES));
  }
  const stillShown = thisDialog();
  await run({ set: { name: 'login-policy', value: 'multi' } }); // after a sign-in, the page is not online yet
  state.hello.policy.multiLogin = true;
  if (stillShown()) dialog('Several devices', el('p', 'Everybody can now be signed in on several devices at once.'));
}

// showInvite draws the code here. Servers get only its hash.
export function showInvite() {
  const fields = [
    field('For how many people', 'uses', { type: 'number', value: '1', min: '1', max: '10000' }),
    field('For how many days', 'days', { type: 'number', value: '7', min: '1', max: '365' }),
    checkbox('They become administrators', 'admin'),
  ];
  dialog('Invite people', form(fields, 'Create a link', async ({ uses, days, admin }) => {
    const code = crypto.getRandomValues(new Uint8Array(16));
    const hash = base64(new Uint8Array(await crypto.subtle.digest('SHA-256', code)));
    await runNow({ createInvite: { hash, uses: Number(uses), lifeNs: `${BigInt(Number(days) * 86400) * 1_000_000_000n}`, admin: Boolean(admin) } });
    if (!fields[0].isConnected || !theDialog().open) return; // the user has gone on, and nobody has the code
    const link = `${state.url}/join#${base64(code).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`;
    const copy = button('Copy', () => navigator.clipboard.writeText(link).then(() => fill(copy, 'Copied')), '.primary');
    dialog('Invite people', field('Link', 'link', { value: link, readOnly: true, onfocus: (event) => inputOf(event).select() },
      'Pass it on in private; it is not shown again. It works in a browser and with parley join.'), el('div.buttons', copy));
  }));
}

/** @param {string} name */
export function manageAccount(name) {
  const done = () => toast(`The account of ${name} is changed.`);
  /** @param {string} label @param {string} text @param {Command} command */
  const action = (label, text, command) => button(label, () => confirm(`${label}?`, text, label, () => runNow(command).then(done)));
  const reset = () => formDialog(`New password for ${name}`,
    field('New password', 'newPassword', { type: 'password', autocomplete: 'new-password' }, 'All their devices are signed out.'),
    'Set password', (passwords) => runNow({ resetPassword: { name } }, passwords).then(done));
  return [el('h3', 'As an administrator'), el('div.buttons',
    action('Suspend', `${name} is signed out, and cannot sign in.`, { suspend: { name } }),
    action('Resume', `${name} can sign in again.`, { resume: { name } }),
    button('Make administrator', () => confirm('Make administrator?', `${name} can invite, suspend, and reset any password.`, 'Make administrator',
      () => grant(name, 'Make administrator', () => runNow({ setRole: { name, admin: true } }).then(done)))),
    action('Make member', `${name} is no administrator any more.`, { setRole: { name } }),
    !state.hello.policy.openAuth && button('Reset password', reset))];
}
