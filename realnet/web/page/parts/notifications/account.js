// The account's notification settings. The cluster stores them and signals changes.
//
// alertsOf in chat/conversations.js reads a conversation's notification level from localStorage, so that it works
// offline. The keys are:
//
//   - "level ID" is a copy of the account's setting.
//   - "alerts ID" and "all ID" are the browser's own setting from an earlier version, which carryOver migrates.

/** @import { Alerts } from '../../chat/conversations.js' */
import { accountKey, on, state, store, stored } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { aboutMessage, run, runNow } from '../../net/sender.js';
import { joined } from '../../chat/conversations.js';
import { recount } from '../../chat/waiting.js';

export const PAUSED_FOR_EVER = Number.MAX_SAFE_INTEGER;

/** @type {Record<Alerts, Sent.NotifyLevel>} */
const LEVELS = {
  '': 'NOTIFY_LEVEL_UNSPECIFIED',
  all: 'NOTIFY_LEVEL_EVERYTHING',
  mentions: 'NOTIFY_LEVEL_MENTIONS',
  mute: 'NOTIFY_LEVEL_NOTHING',
};
const PARTS = { pause: 1, quiet: 2, text: 4, keywords: 8 };
/** @type {Received.NotifySettings} */
const DEFAULTS = {
  pausedUntil: 0,
  quietFrom: 0,
  quietTo: 0,
  quietDays: 0,
  zone: '',
  offsetMin: 0,
  hideText: false,
  keywords: '',
};
const TICK_MS = 15000;
const DAY_MINUTES = 24 * 60;

/**
 * The account's notification settings and push subscription, as last fetched. It is null until they have arrived.
 * @type {Received.NotifyState | null}
 */
let account = null;
/** @type {Promise<void>} */
let reading = Promise.resolve();
let isCarrying = false;
/**
 * The notification levels that this tab has set optimistically, by conversation ID, until the cluster confirms them.
 * @type {Map<number, {alerts: Alerts}>}
 */
const wishes = new Map();
/** @type {(() => unknown)[]} */
const listeners = [];

/**
 * onSettings registers a listener for changes to the settings. It is also called periodically, because pauses and quiet
 * hours depend on the time.
 * @param {() => unknown} listener
 */
export const onSettings = (listener) => listeners.push(listener);

export const settingsChanged = () => listeners.forEach((listener) => listener());

export const notifyState = () => account;

export const settings = () => account?.settings ?? DEFAULTS;

// whenFresh waits until the cached settings include the last change that the app has been notified of.
export async function whenFresh() {
  for (let awaited; awaited !== reading;) await (awaited = reading);
}

export function refresh() {
  const mine = (reading = read().then((answer) => {
    if (reading !== mine) return;
    account = answer;
    copyLevels();
    settingsChanged();
    carryOver();
  }));
  return whenFresh();
}

function read() {
  return ask({ showNotify: {} }).then(
    (reply) => reply.notify,
    () => account,
  );
}

/**
 * storedIDs returns the IDs of the conversations that have a stored key of the given kind.
 * @param {string} kind
 */
function storedIDs(kind) {
  const prefix = `${accountKey()}/${kind} `;
  return Object.keys(localStorage)
    .filter((key) => key.startsWith(prefix))
    .map((key) => Number(key.slice(prefix.length)));
}

function copyLevels() {
  if (!account) return;
  const chosen = new Map(
    account.levels.map(({ conversation, level }) => [
      conversation,
      Object.entries(LEVELS).find(([, name]) => name === level)?.[0],
    ]),
  );
  for (const [id, { alerts }] of wishes) chosen.set(id, alerts);
  for (const id of new Set([...storedIDs('level'), ...chosen.keys()])) store(`level ${id}`, chosen.get(id) ?? '');
  recount();
}

/** @param {number} id */
function forgetOwn(id) {
  store(`alerts ${id}`, '');
  store(`all ${id}`, '');
}

// carryOver migrates the browser's own notification levels to the account, unless it already has one for that
// conversation. It deletes each local value, so that none is migrated twice.
async function carryOver() {
  if (isCarrying) return;
  isCarrying = true;
  try {
    for (const id of [...storedIDs('alerts'), ...storedIDs('all')]) {
      await whenFresh();
      if (!account) return;
      const own = /** @type {Alerts} */ (stored(`alerts ${id}`) || stored(`all ${id}`));
      if (own && LEVELS[own] && !stored(`level ${id}`) && joined().some((c) => c.id === id)) {
        await run({ setNotifyLevel: { in: { id }, level: LEVELS[own] } }, null, aboutMessage(state));
        await refresh();
      }
      forgetOwn(id);
      recount();
    }
  } catch (error) {
    // If the server rejects the change, the local value remains until the next attempt.
    if (!(error instanceof Refusal)) throw error;
  } finally {
    isCarrying = false;
  }
}

/**
 * setAlerts sets a conversation's notification level. The change takes effect immediately, even while offline.
 * @param {number} id
 * @param {Alerts} alerts
 */
export async function setAlerts(id, alerts) {
  forgetOwn(id);
  store(`level ${id}`, alerts);
  recount();
  const wish = { alerts };
  wishes.set(id, wish);
  try {
    await run({ setNotifyLevel: { in: { id }, level: LEVELS[alerts] } }, null, aboutMessage(state));
  } finally {
    if (wishes.get(id) === wish) wishes.delete(id);
    refresh();
  }
}

/** @param {keyof typeof PARTS} part @param {Sent.NotifySettings} values */
export async function changeSettings(part, values) {
  const keywords = part === 'keywords' ? values.keywords : ''; // they count towards the daily limit
  await runNow({ setNotify: { parts: PARTS[part], settings: { ...values, keywords } } });
  await refresh();
}

export const isPaused = () => settings().pausedUntil > Date.now();

/**
 * localTime returns the current weekday (0 is Sunday) and minute of the day in the settings' time zone.
 * @param {Received.NotifySettings} s
 */
function localTime({ zone, offsetMin }) {
  const date = new Date();
  try {
    const [hours, minutes] = date
      .toLocaleTimeString('en-GB', { timeZone: zone, hourCycle: 'h23' })
      .split(':')
      .map(Number);
    return [
      'SunMonTueWedThuFriSat'.indexOf(date.toLocaleDateString('en-US', { timeZone: zone, weekday: 'short' })) / 3,
      hours * 60 + minutes,
    ];
  } catch {
    // This browser doesn't know the zone, so use the stored offset.
    date.setTime(date.getTime() + offsetMin * 60000);
    return [date.getUTCDay(), date.getUTCHours() * 60 + date.getUTCMinutes()];
  }
}

/**
 * endOfQuietHours returns when the current quiet hours and days end, or 0 if none are in effect. It mirrors
 * NotifySettings.Silent in core/chat.
 */
export function endOfQuietHours() {
  const { quietFrom: from, quietTo: to, quietDays } = settings();
  if (from === to && !quietDays) return 0;
  const [today, now] = localTime(settings());
  for (let minutes = 0; minutes < 7 * DAY_MINUTES; minutes++) {
    const day = (today + Math.floor((now + minutes) / DAY_MINUTES)) % 7;
    const time = (now + minutes) % DAY_MINUTES;
    const isQuietTime = from <= to ? from <= time && time < to : from <= time || time < to;
    if (!isQuietTime && !(quietDays & (1 << day))) return minutes && (Math.floor(Date.now() / 60000) + minutes) * 60000;
  }
  return PAUSED_FOR_EVER;
}

// isSilent reports whether a pause or quiet hours are in effect.
export const isSilent = () => isPaused() || endOfQuietHours() > 0;

for (const event of /** @type {const} */ (['online', 'notifyChanged'])) on(event, refresh);
setInterval(settingsChanged, TICK_MS);
refresh();
