// The account's settings for notifications. The cluster has them from feature level 7 on, and says when they change.
//
// alertsOf in chat/conversations.js reads the choice for a conversation from the browser's storage, so it
// needs no connection:
//
//   level ID            a copy of the account's choice
//   alerts ID, all ID   the browser's own choice, below level 7.
//                       A page of version 0.2 knows only the first, and cannot take 'all' there

/** @import { Alerts } from '../../chat/conversations.js' */
import { supports } from '../../lib/capabilities.js';
import { accountKey, on, store, stored } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { Refusal, needsUpgrade } from '../../net/refusals.js';
import { run, runNow } from '../../net/sender.js';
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
const PARTS = { pause: 1, quiet: 2, text: 4 };
/** @type {Received.NotifySettings} */
const DEFAULTS = { pausedUntil: 0, quietFrom: 0, quietTo: 0, quietDays: 0, zone: '', offsetMin: 0, hideText: false };
const TICK_MS = 15000;

/** @type {Received.NotifyState | null} what the cluster has said last. null: nothing yet, or it is below level 7 */
let account = null;
/** @type {Promise<void>} */
let reading = Promise.resolve();
let isCarrying = false;
/** @type {Map<number, {alerts: Alerts}>} this tab's choices that are on their way to the cluster */
const wishes = new Map();
/** @type {(() => unknown)[]} */
const listeners = [];

/**
 * onSettings adds a listener for what is shown of the settings. Time changes that too.
 * @param {() => unknown} listener
 */
export const onSettings = (listener) => listeners.push(listener);

export const settingsChanged = () => listeners.forEach((listener) => listener());

export const notifyState = () => account;

export const settings = () => account?.settings ?? DEFAULTS;

// whenFresh returns when the page has the settings as they were after the last change that it has heard of.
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

async function read() {
  if (!supports('notificationSettings')) return null;
  return ask({ showNotify: {} }).then(
    (reply) => reply.notify,
    (error) => (needsUpgrade(error) ? null : account),
  );
}

/** storedIDs lists the conversations that have an entry of a kind. @param {string} kind */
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

/** @param {number} id @param {Alerts} alerts */
function storeOwn(id, alerts) {
  store(`alerts ${id}`, alerts === 'all' ? '' : alerts);
  store(`all ${id}`, alerts === 'all' ? alerts : '');
}

// carryOver gives the browser's own choices to the account, where that has none.
// It deletes each, so none is carried twice.
async function carryOver() {
  if (isCarrying) return;
  isCarrying = true;
  try {
    for (const id of [...storedIDs('alerts'), ...storedIDs('all')]) {
      await whenFresh();
      if (!account) return;
      const own = /** @type {Alerts} */ (stored(`alerts ${id}`) || stored(`all ${id}`));
      if (own && LEVELS[own] && !stored(`level ${id}`) && joined().some((c) => c.id === id)) {
        await run({ setNotifyLevel: { in: { id }, level: LEVELS[own] } });
        await refresh();
      }
      storeOwn(id, '');
      recount();
    }
  } catch (error) {
    // after a refusal the choice stays the browser's, until the next attempt
    if (!(error instanceof Refusal)) throw error;
  } finally {
    isCarrying = false;
  }
}

/** setAlerts shows a choice at once, also without a connection. @param {number} id @param {Alerts} alerts */
export async function setAlerts(id, alerts) {
  const isShared = supports('notificationSettings');
  storeOwn(id, isShared ? '' : alerts);
  store(`level ${id}`, isShared ? alerts : '');
  recount();
  if (!isShared) return;
  const wish = { alerts };
  wishes.set(id, wish);
  try {
    await run({ setNotifyLevel: { in: { id }, level: LEVELS[alerts] } });
  } finally {
    if (wishes.get(id) === wish) wishes.delete(id);
    refresh();
  }
}

/** @param {keyof typeof PARTS} part @param {Sent.NotifySettings} values */
export async function changeSettings(part, values) {
  await runNow({ setNotify: { parts: PARTS[part], settings: values } });
  await refresh();
}

export const isPaused = () => settings().pausedUntil > Date.now();

/** localTime gives the weekday, from 0 for Sunday, and the minute of the day. @param {Received.NotifySettings} s */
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
    // this browser does not know the zone
    date.setTime(date.getTime() + offsetMin * 60000);
    return [date.getUTCDay(), date.getUTCHours() * 60 + date.getUTCMinutes()];
  }
}

// isSilent says whether a pause or quiet hours hold, as NotifySettings.Silent in core/chat does.
export function isSilent() {
  const { quietFrom: from, quietTo: to, quietDays } = settings();
  if (isPaused() || (from === to && !quietDays)) return isPaused();
  const [day, now] = localTime(settings());
  return Boolean(quietDays & (1 << day)) || (from <= to ? from <= now && now < to : from <= now || now < to);
}

for (const event of /** @type {const} */ (['online', 'upgraded', 'notifyChanged'])) on(event, refresh);
setInterval(settingsChanged, TICK_MS);
refresh();
