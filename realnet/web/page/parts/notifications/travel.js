// Offers to move quiet hours to the device's time zone. They keep the zone in which they were set, so after travel they
// could silence part of the working day.

import { $, button, el, fill } from '../../lib/dom.js';
import { on, store, stored } from '../../lib/state.js';
import { changeSettings, onSettings, settings } from './account.js';

const place = el('div', { role: 'status' });
$('notice').before(place);
let shown = '';

/** @param {string} timeZone */
function hasOtherTime(timeZone) {
  const now = new Date();
  try {
    return now.toLocaleString('en', { timeZone }) !== now.toLocaleString('en');
  } catch {
    return false; // this browser does not know the zone
  }
}

function render() {
  const { quietFrom, quietTo, quietDays, zone } = settings();
  const here = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const zones = `${zone} ${here}`;
  const wanted =
    (quietFrom !== quietTo || quietDays) && stored('kept zone') !== zones && hasOtherTime(zone) ? zones : '';
  if (wanted === shown) return;
  shown = wanted;
  const move = () => changeSettings('quiet', { ...settings(), zone: here, offsetMin: -new Date().getTimezoneOffset() });
  const keep = () => {
    store('kept zone', zones);
    render();
  };
  fill(
    place,
    wanted &&
      el(
        'div.offer',
        el('p', `Your quiet hours use the ${zone} time zone, but this device is in ${here}.`),
        el('div.buttons', button('Use local time', move), button('Keep time zone', keep, '.quiet')),
      ),
  );
}

onSettings(render);
on('zoneChanged', render);
