// Lists the devices on which an account is signed in. Users can sign out their own devices, and administrators can sign
// out any.

import { button, dialog, el, load, thisDialog } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { checkSame } from '../../chat/namesake.js';
import { dateAndTime } from '../../chat/text.js';
import { confirmRevocation } from './revocation.js';
import { showStopped } from './stopped.js';

const HOUR_MS = 3600000; // the precision of a device's last-use time

export function showDevices() {
  const part = el('div.parts');
  dialog('Your devices', part);
  load(part, () => listDevices(state.me.name, state.me.uid, showDevices));
}

/** @param {Received.Device} device */
function lastUse({ current, online, idleNs }) {
  if (current || online) return current ? 'This device' : 'Online';
  const hours = idleNs / 1e6 / HOUR_MS;
  if (hours < 1) return 'Active in the last hour';
  return `Active about ${hours < 48 ? count(Math.round(hours), 'hour') : count(Math.round(hours / 24), 'day')} ago`;
}

/**
 * @param {string} name
 * @param {number} uid
 * @param {() => unknown} showAgain reloads the list after a change
 */
export async function listDevices(name, uid, showAgain) {
  const isOwn = uid === state.me.uid;
  const whose = isOwn ? {} : { name };
  const { devices } = (await askNow({ listDevices: whose })).devices;
  /** @param {import('../../lib/dom.js').Child} what @param {Sent.EndDevices} which */
  const end = (what, which) => () =>
    confirmRevocation(
      {
        name,
        title: 'Sign out?',
        text: ['This will sign out ', what, '. Anyone with the account’s credentials can sign in again.'],
        label: 'Sign out',
        device: which.device,
      },
      async (revocation) => {
        const isShown = thisDialog();
        if (!isOwn) await checkSame(name, uid);
        const stopped = await revocation.run((keep) => runNow({ endDevices: { ...whose, ...which, ...keep } }));
        showStopped('Signed out.', stopped, { next: isShown() ? showAgain : undefined });
      },
    );
  const rows = devices
    .sort((a, b) => Number(b.current) - Number(a.current) || b.since - a.since)
    .map((d) => {
      const label = () => el('bdi', d.label || 'Unnamed device');
      return el(
        'li',
        el('div.stack', label(), el('small', lastUse(d)), el('small', `Signed in ${dateAndTime(d.since)}`)),
        !d.current && button(['Sign out', el('span.unseen', ' ', label())], end(label(), { device: d.id ?? '' })),
      );
    });
  const all = isOwn ? 'all other devices' : 'all devices';
  return [
    rows.length ? el('ul.rows.devices', rows) : el('p.hint', `${name} is not signed in on any device.`),
    devices.filter((d) => !d.current).length > 1 &&
      el('div.buttons', button(`Sign out ${all}`, end(isOwn ? all : `${all} of ${name}`, { all: true }))),
  ];
}
