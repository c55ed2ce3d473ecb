// Offers to move quiet hours and the profile to the device's time zone. Both keep the zone in which they were set, so
// after travel they could silence part of the working day, or show colleagues the wrong local time.

import { $, button, el, fill } from '../../lib/dom.js';
import { on, state, store, stored } from '../../lib/state.js';
import { runNow } from '../../net/sender.js';
import { modernZone } from '../../chat/local_time.js';
import { askAbout, onPeople, personOf } from '../../chat/people.js';
import { changeSettings, onSettings, settings } from './account.js';

const ZONE_PART = 8; // chat.ProfileZone

/** @param {string} timeZone */
function hasOtherTime(timeZone) {
  const now = new Date();
  try {
    return now.toLocaleString('en', { timeZone }) !== now.toLocaleString('en');
  } catch {
    return false; // this browser does not know the zone
  }
}

/**
 * addOffer adds a place for one offer, and returns the function that updates it.
 * @param {object} offer
 * @param {string} offer.key the storage key that remembers that the user has declined
 * @param {string} offer.subject the start of the offer's sentence
 * @param {() => string | undefined} offer.zoneInUse
 * @param {(here: string) => Promise<unknown>} offer.move
 */
function addOffer({ key, subject, zoneInUse, move }) {
  const place = el('div', { role: 'status' });
  $('notice').before(place);
  let shown = '';
  return function render() {
    const zone = zoneInUse();
    const here = Intl.DateTimeFormat().resolvedOptions().timeZone;
    const zones = `${zone} ${here}`;
    const wanted = zone && stored(key) !== zones && hasOtherTime(zone) ? zones : '';
    if (wanted === shown) return;
    shown = wanted;
    const [from, to] = [zone, here].map((name) => modernZone(name ?? '').replaceAll('_', ' '));
    const keep = () => {
      store(key, zones);
      render();
    };
    fill(
      place,
      wanted &&
        el(
          'div.offer',
          el('p', `${subject} the ${from} time zone, but this device is in ${to}.`),
          el(
            'div.buttons',
            button('Use local time', () => move(here)),
            button(`Keep ${from}`, keep, '.quiet'),
          ),
        ),
    );
  };
}

const renderForQuietHours = addOffer({
  key: 'kept zone',
  subject: 'Your quiet hours use',
  zoneInUse() {
    const { quietFrom, quietTo, quietDays, zone } = settings();
    return quietFrom !== quietTo || quietDays ? zone : '';
  },
  move: (zone) => changeSettings('quiet', { ...settings(), zone, offsetMin: -new Date().getTimezoneOffset() }),
});

const renderForProfile = addOffer({
  key: 'kept profile zone',
  subject: 'Your profile shows',
  zoneInUse: () => personOf(state.me.name)?.zone,
  async move(zone) {
    await runNow({ setProfile: { parts: ZONE_PART, zone } });
    await askAbout([state.me.name]);
  },
});

onSettings(renderForQuietHours);
onPeople(renderForProfile);
onSettings(renderForProfile); // it is also called periodically, which covers a change to daylight saving time
on('zoneChanged', renderForQuietHours);
on('zoneChanged', renderForProfile);
