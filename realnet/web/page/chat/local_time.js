// Names time zones, and shows a colleague's local time from the time zone in their profile.

/**
 * Browsers report some zones under their former names.
 * @type {Record<string, string | undefined>}
 */
const RENAMED = {
  Asmera: 'Asmara',
  Calcutta: 'Kolkata',
  Enderbury: 'Kanton',
  Faeroe: 'Faroe',
  Godthab: 'Nuuk',
  Katmandu: 'Kathmandu',
  Kiev: 'Kyiv',
  Ponape: 'Pohnpei',
  Rangoon: 'Yangon',
  Saigon: 'Ho_Chi_Minh',
  Truk: 'Chuuk',
};

/** modernZone returns a time zone's current IANA name. @param {string} zone */
export const modernZone = (zone) => zone.replace(/\b[A-Z]\w+$/, (city) => RENAMED[city] ?? city);

/**
 * localTimeOf returns a text such as "2:05 PM local time", with the weekday if it differs from the user's. It is empty
 * if the profile has no time zone that this browser knows.
 * @param {Received.Person} [p]
 */
export function localTimeOf(p) {
  const timeZone = p?.zone;
  if (!timeZone) return '';
  const now = new Date();
  try {
    const isToday = now.toLocaleDateString('en', { timeZone }) === now.toLocaleDateString('en');
    const weekday = isToday ? undefined : 'short';
    return `${now.toLocaleTimeString([], { timeZone, weekday, hour: 'numeric', minute: '2-digit' })} local time`;
  } catch {
    return '';
  }
}
