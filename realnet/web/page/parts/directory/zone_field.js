// The time zone field of the profile form.

import { el } from '../../lib/dom.js';

/** @param {string} saved the profile's time zone, or an empty string */
export function zoneField(saved) {
  const here = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const options = [...new Set([here, saved || here, ...Intl.supportedValuesOf('timeZone')])].map((value) =>
    el('option', { value }, value.replaceAll('_', ' '), value === here && ' (this device)'),
  );
  const select = el('select', { name: 'zone' }, el('option', { value: '' }, 'Do not show my local time'), options);
  select.value = saved;
  const hint = 'Colleagues see your local time. Parley offers to update the time zone when you travel.';
  return el('label.field', 'Time zone', select, el('small', hint));
}
