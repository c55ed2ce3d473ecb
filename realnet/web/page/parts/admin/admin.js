// The entry point of the administration UI. It lists the sections and keeps the visible one up to date by polling.
// chat/on_demand.js loads this folder.

/** @import { Child } from '../../lib/dom.js' */
import { $, el, fill, theDialog } from '../../lib/dom.js';
import { on, sleep, state } from '../../lib/state.js';
import { Refusal, addRefusals } from '../../net/refusals.js';
import { erasing } from '../../chat/on_demand.js';
import { accountsSection } from './accounts.js';
import { clusterSection } from './cluster.js';
import { emailSection } from './email.js';
import { hooksSection } from './hooks.js';
import { invitesSection } from './invites.js';
import { recordSection } from './record.js';
import { reportsSection } from './reports.js';
import { retentionSection } from './retention.js';
import { roomsSection } from './rooms.js';
import { settingsSection } from './settings.js';
import { userGroupsSection } from './usergroups.js';

export { showAccount } from './accounts.js';
export { deleteRoom } from './erasure.js';
export { guideFirstRun } from './first_run.js';
export { showInvite } from './invites.js';
export { renderReplacements } from './replacements.js';
export { chooseRetention } from './retention.js';

/**
 * @typedef {object} Section
 * @property {Child} content
 * @property {() => Promise<unknown>} update fetches from a server and refreshes content
 * @property {number} [everyMs]
 */

const hasEmail = () => state.hello.policy.mail;

/**
 * The sections, keyed by their name in the URL.
 * @type {Map<string, {title: string, make(): Section, isOffered?(): boolean}>}
 */
const SECTIONS = new Map([
  ['accounts', { title: 'Accounts', make: accountsSection }],
  ['invites', { title: 'Invites', make: invitesSection }],
  ['email', { title: 'Email', make: emailSection, isOffered: hasEmail }],
  ['rooms', { title: 'Rooms', make: roomsSection }],
  ['usergroups', { title: 'User groups', make: userGroupsSection }],
  ['webhooks', { title: 'Webhooks', make: hooksSection }],
  ['reports', { title: 'Reports', make: reportsSection }],
  ['retention', { title: 'Retention', make: retentionSection }],
  ['record', { title: 'Audit log', make: recordSection }],
  ['settings', { title: 'Settings', make: settingsSection }],
  ['cluster', { title: 'Cluster', make: clusterSection }],
]);
const UPDATE_MS = 10000;

addRefusals({
  E_BAD_INVITE: 'An invite can have up to 10,000 uses and last up to 365 days.',
  E_BAD_RESET: 'A reset link cannot be created for this account with that expiry.',
  E_BAD_SETTING: 'That value is not valid for this setting.',
  E_BAD_RETENTION: 'Messages can be kept for 1 to 36,500 days.',
  E_NO_PASSWORDS: 'This cluster does not use passwords.',
  E_NO_SUCH_REPORT: 'That report is already closed.',
  E_NOT_CONFIRMED: 'The name does not match. Nothing was changed.',
  E_TOO_MANY_INVITES: 'There are too many active invites.',
});

const links = [...SECTIONS].map(([name, { title }]) => el('a', { href: `#/admin/${name}` }, title));
const tabs = el('nav.tabs', { ariaLabel: 'Sections' }, links);
const sheet = el('section.sheet', { tabIndex: 0 }); // focusable, so that the keyboard can scroll it
let wake = () => {};
let focusedID = '';

/**
 * @param {string} name
 * @param {AbortSignal} signal stops the polling
 */
export async function showSection(name, signal) {
  const chosen = SECTIONS.get(name);
  if (!chosen) return location.replace(links[0].hash);
  const { content, update, everyMs = UPDATE_MS } = chosen.make();
  const problem = el('p.problem', { role: 'status' });
  const body = el('div.parts', { ariaBusy: 'true' }, content);
  for (const link of links) link.ariaCurrent = link.hash === location.hash ? 'page' : null;
  for (const link of links) link.hidden = SECTIONS.get(link.hash.slice('#/admin/'.length))?.isOffered?.() === false;
  if (!tabs.isConnected) fill($('admin-body'), tabs, sheet);
  // Show the number of open reports on the Reports tab too.
  erasing().then(
    ({ reportsBadge }) => tabs.querySelector('[href$=reports]')?.append(reportsBadge),
    () => {},
  );
  sheet.ariaLabel = chosen.title;
  fill(sheet, el('h2.unseen', chosen.title), problem, body).scrollTop = 0;

  while (!signal.aborted) {
    const woken = new Promise((resolve) => {
      wake = () => resolve(null);
    });
    const error =
      document.hidden && !body.ariaBusy
        ? null
        : await update().then(
            () => null,
            (/** @type {Error} */ thrown) => thrown,
          );
    const code = error instanceof Refusal && error.code;
    const text = code === 'E_OFFLINE' ? 'Waiting for a connection…' : (error?.message ?? '');
    if (problem.textContent !== text) fill(problem, text);
    body.hidden = code === 'E_NOT_ADMIN';
    body.ariaBusy = null;
    await Promise.race([sleep(everyMs), woken]);
  }
}

sheet.addEventListener('focusin', (event) => {
  focusedID = /** @type {Element} */ (event.target).id;
});

// All changes are made in dialogs, so refresh when one closes. Also restore the focus, because the row that opened the
// dialog may have been re-rendered or removed.
theDialog().addEventListener('close', () => {
  wake();
  if (sheet.isConnected && !theDialog().open && !$('app').contains(document.activeElement))
    (document.getElementById(focusedID) ?? sheet).focus();
});
document.addEventListener('visibilitychange', () => wake());
on('online', () => wake());
on('zoneChanged', () => wake());
on('erased', () => wake());
on('notifyChanged', () => wake());
on('userGroupsChanged', () => wake());
// Refresh the visible section when a message is deleted, or when the servers post one, which may announce a report.
// Messages from the servers have author 0.
on('push', ({ message }) => (message?.unsent || message?.author === 0) && wake());
