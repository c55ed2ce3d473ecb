// The time zone field of the profile form.

import { el } from '../../lib/dom.js';
import { modernZone } from '../../chat/local_time.js';

/** @param {string} saved the profile's time zone, or an empty string */
export function zoneField(saved) {
  const here = modernZone(Intl.DateTimeFormat().resolvedOptions().timeZone);
  const kept = modernZone(saved);
  const all = Intl.supportedValuesOf('timeZone').map(modernZone).sort();
  const options = [...new Set([here, kept || here, 'UTC', ...all])].map((name) =>
    el('option', { value: name === kept ? saved : name }, name.replaceAll('_', ' '), name === here && ' (this device)'),
  );
  const select = el('select', { name: 'zone' }, el('option', { value: '' }, 'Do not show my local time'), options);
  select.value = saved;
  const hint = 'Colleagues see your local time. Parley offers to update the time zone when you travel.';
  return el('label.field', 'Time zone', select, el('small', hint));
}
