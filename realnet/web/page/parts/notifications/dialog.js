// The Notifications dialog, the offer to turn on notifications after a first message, and the sidebar's indicator
// for a pause or quiet hours.

/** @import { Child } from '../../lib/dom.js' */
import {
  $,
  button,
  checkbox,
  dialog,
  el,
  field,
  fill,
  focusKeeper,
  form,
  icon,
  inputOf,
  load,
  toast,
} from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { on, state, store, stored } from '../../lib/state.js';
import { Refusal, explain } from '../../net/refusals.js';
import { textsIn } from '../../net/sender.js';
import { modernZone } from '../../chat/local_time.js';
import { signingIn } from '../../chat/on_demand.js';
import { clock, dateAndTime } from '../../chat/text.js';
import { callOnce } from './call_once.js';
import {
  PAUSED_FOR_EVER,
  notifyState,
  changeSettings,
  endOfQuietHours,
  isPaused,
  isSilent,
  onSettings,
  settings,
  settingsChanged,
  whenFresh,
} from './account.js';
import {
  choice,
  endWebPush,
  failure,
  hasWebPush,
  isOn,
  obstacle,
  permission,
  prepare,
  replaceSubscription,
  turnOn,
} from './device.js';
import { describeKeywords, renderKeywords } from './keywords.js';
import { show } from './shown.js';
import { isSoundOn, setSound } from './sound.js';

const MORNING = 8; // the hour at which a pause until tomorrow ends
const ANSWER = 'Allow notifications in your browser’s prompt, which may appear next to the address bar.';
const BELL_OFF = 'M8 4.4A4.5 4.5 0 0 1 14.5 8.5V11M13 14H4l1.5-2.5v-3q0-1 .4-1.9M8.5 16.5h3M3.5 3.5l13 13';

// Safari on an iPhone or iPad supports notifications only for apps on the Home Screen.
const needsHomeScreen = () => !permission() && Reflect.get(navigator, 'standalone') === false;

/**
 * Functions that each re-render one part of the dialog if its state has changed.
 * @type {(() => void)[]}
 */
let parts = [];
let untaken = ''; // why the push service rejected the last test notification
// Counts the clicks on this device's notification buttons, so that only the latest one shows its result.
let actions = 0;

/**
 * part renders a part of the dialog, and re-renders it only when the result of describe changes, because the user may
 * be typing in it.
 * @template T
 * @param {HTMLElement} node
 * @param {() => T} describe
 * @param {(facts: T) => Child} render
 */
function part(node, describe, render) {
  let shown = '';
  function draw() {
    const facts = describe();
    if (JSON.stringify(facts) === shown) return;
    shown = JSON.stringify(facts);
    const refocus = node.contains(document.activeElement) && focusKeeper();
    fill(node, render(facts));
    if (refocus) refocus();
  }
  draw();
  parts.push(draw);
  return node;
}

/** @param {string} id @param {string} title @param {Child[]} content */
const section = (id, title, ...content) => el('section.notify', { id: `notify-${id}` }, el('h3', title), content);

/**
 * named gives a button an ID, which lets it keep the focus when its part is re-rendered.
 * @param {string} id
 * @param {HTMLButtonElement} control
 */
const named = (id, control) => Object.assign(control, { id: `notify-${id}` });

export function showNotifications() {
  parts = [];
  const tested = el('p', { id: 'notify-test', role: 'status' });
  const email = state.hello.policy.mail && !state.me.bot && el('div.notify');
  dialog(
    'Notifications',
    el(
      'p.hint',
      'You are notified about direct messages, mentions and threads you follow. You can change this for each conversation in Details.',
    ),
    section(
      'device',
      'On this device',
      part(el('div', { role: 'status' }), describeDevice, ({ text, why }) => [el('p', text), why && el('p.why', why)]),
      part(el('div.buttons'), describeButtons, (facts) => renderButtons(facts, tested)),
      tested,
      checkbox('Play a sound while Parley is open', 'sound', {
        checked: isSoundOn(),
        onchange: (event) => setSound(inputOf(event).checked),
      }),
      !state.hello.policy.multiLogin &&
        el(
          'p.hint',
          'This team allows one device at a time. If you sign in on another device, this one stops receiving notifications.',
        ),
    ),
    email && section('email', 'By email', email),
    !state.me.bot &&
      section(
        'keywords',
        'Keywords',
        part(el('div'), () => settings().keywords, renderKeywords),
        part(el('p.hint', { role: 'status' }), () => settings().keywords, describeKeywords),
      ),
    section('pause', 'Pause notifications on all devices', part(el('div.notify'), describePause, renderPause)),
    section(
      'quiet',
      'Quiet hours',
      part(el('div.notify'), describeHours, renderHours),
      part(el('p.hint', { role: 'status' }), describeQuiet, String),
      renderDays(),
    ),
    section(
      'text',
      'Privacy',
      part(el('div'), () => settings().hideText, renderHideText),
    ),
  );
  // Focus the title. The dialog would otherwise focus its first text field, which is far below.
  $('dialog-title').focus();
  if (email) load(email, async () => (await signingIn()).renderEmailNotifications());
  prepare();
}

function describeDevice() {
  const off = (/** @type {string} */ why) => ({ text: 'Notifications are off.', why });
  if (needsHomeScreen()) {
    return off(
      'On an iPhone or iPad, notifications only work from the Home Screen. Tap Share, then Add to Home Screen. Open Parley from there, sign in and return to this dialog.',
    );
  }
  if (!permission()) return off('This browser does not support notifications.');
  if (permission() === 'denied') {
    return off(
      'Your browser is blocking notifications from this site. Allow them using the icon next to the address bar, or in your system settings if you installed Parley. Private windows may not support notifications.',
    );
  }
  if (!isOn()) return off(obstacle() && `Notifications only work while Parley is open. ${obstacle()}`);
  if (hasWebPush() && untaken)
    return {
      text: 'Notifications are on, but the servers cannot reach this device.',
      why: `${untaken} Until then, choose Only while Parley is open.`,
    };
  if (hasWebPush()) {
    const delay = count(Math.round((notifyState()?.delayMs ?? 0) / 1000), 'second');
    return {
      text: `Notifications are on, even when Parley is closed. You are notified about messages that you have not read on any device within ${delay}.`,
      why: '',
    };
  }
  const restored =
    notifyState()?.unconfirmed &&
    'The cluster was restored from a backup. Push notifications are paused until an operator confirms the restore.';
  const plain =
    location.protocol !== 'https:'
      ? ' This site does not use HTTPS, which some browsers and push services require. An operator can set up a domain.'
      : '';
  return {
    text: 'Notifications are on, but only while Parley is open.',
    why: obstacle() || restored || (failure() && failure() + plain),
  };
}

function describeButtons() {
  const mayAsk = Boolean(permission()) && permission() !== 'denied';
  const lacksPush = isOn() && !obstacle() && !notifyState()?.endpoint;
  const start = !isOn() ? 'Turn on' : lacksPush && (failure() ? 'Try again' : 'Even when Parley is closed');
  return { start: mayAsk && start, isOn: isOn(), hasWebPush: hasWebPush() };
}

/** @param {ReturnType<typeof describeButtons>} facts @param {HTMLElement} tested */
function renderButtons(facts, tested) {
  /** @param {() => Promise<string | void>} action returns the status text to show below the buttons */
  const reporting = (action) => async () => {
    const mine = ++actions;
    fill(tested, permission() === 'default' && ANSWER);
    let said = '';
    try {
      said = (await action()) || '';
    } finally {
      if (mine === actions) fill(tested, said);
    }
  };
  return [
    facts.start && named('switch', button(facts.start, reporting(turnOnAndTest), '.primary')),
    facts.isOn && [
      named('send', button('Send a test', reporting(sendTest))),
      facts.hasWebPush &&
        named(
          'switch',
          button(
            'Only while Parley is open',
            reporting(() => endWebPush('page')),
          ),
        ),
      named(
        facts.start || facts.hasWebPush ? 'off' : 'switch',
        button(
          'Turn off',
          reporting(() => endWebPush('off')),
        ),
      ),
    ],
  ];
}

// turnOnAndTest turns on notifications and sends a test, to detect immediately if the servers can't reach the push
// service. A subscribed device doesn't show notifications of its own, so it would otherwise stay silent.
async function turnOnAndTest() {
  untaken = '';
  await turnOn();
  // A failed test is ignored here, because the dialog's device status reports any failure that matters.
  return hasWebPush() ? sendTest().catch(() => '') : '';
}

async function sendTest() {
  const advice =
    'If nothing appears, allow this browser’s notifications in your system settings and turn off Do Not Disturb.';
  if (!hasWebPush()) {
    await show('Parley', 'This is a test. Notifications work while Parley is open.', 'test');
    return `Test notification shown. ${advice}`;
  }
  const reply = await callOnce({ tryNotify: {} });
  if (reply.code === 'E_NOT_SUBSCRIBED') await replaceSubscription();
  if (reply.code === 'E_RATE') throw new Refusal(reply.code, reply);
  untaken = reply.code === 'E_PUSH_FAILED' ? explain(reply.code, reply) : '';
  settingsChanged();
  if (untaken) return '';
  if (reply.code) throw new Refusal(reply.code, reply);
  return `Test notification sent. ${advice}`;
}

// describePause describes the end of the current pause, or returns an empty string if there is none.
const describePause = () => (isPaused() ? describeEnd(settings().pausedUntil) : '');

/** describeEnd says when a pause ends, as in "until 5:30 PM". @param {number} until */
export function describeEnd(until) {
  // 8.64e15 is the latest time that a Date can represent, so a later end means an indefinite pause.
  if (until >= Math.min(PAUSED_FOR_EVER, 8.64e15)) return 'until you resume';
  const isOn = (/** @type {number} */ days) =>
    new Date(until).toDateString() === new Date(new Date().setHours(24 * days)).toDateString();
  return `until ${isOn(0) ? clock(until) : isOn(1) ? `tomorrow, ${clock(until)}` : dateAndTime(until)}`;
}

// nextMorning returns the next MORNING hour. Before 4:00, that is later on the same day.
const nextMorning = () => new Date().setHours(new Date().getHours() < 4 ? MORNING : 24 + MORNING, 0, 0, 0);

/** @param {string} until */
function renderPause(until) {
  /** @param {string} label @param {() => number} end */
  const pause = (label, end) => button(label, () => changeSettings('pause', { pausedUntil: end() }));
  if (until)
    return [
      el('p', `Paused ${until}. You will then be notified about anything you have not read.`),
      el(
        'div.buttons',
        named(
          'first-pause',
          pause('Resume', () => 0),
        ),
      ),
    ];
  return el(
    'div.buttons',
    named(
      'first-pause',
      pause('30 minutes', () => Date.now() + 1800000),
    ),
    pause('1 hour', () => Date.now() + 3600000),
    pause('Until tomorrow', nextMorning),
    pause('Until I resume', () => PAUSED_FOR_EVER),
  );
}

const describeHours = () => [settings().quietFrom, settings().quietTo];

function describeQuiet() {
  const { quietFrom, quietTo, zone } = settings();
  if (quietFrom === quietTo) return '';
  const written = (/** @type {number} */ minutes) => clock(new Date(2000, 0, 1, 0, minutes));
  return [
    `Quiet hours are from ${written(quietFrom)} to ${written(quietTo)}${zone && `, in the time zone ${modernZone(zone)}`}.`,
    isSilent() && !isPaused() && 'Quiet hours are active now.',
    modernZone(zone) !== modernZone(ownZone()) &&
      `Saving switches to this device’s time zone, ${modernZone(ownZone())}.`,
  ]
    .filter(Boolean)
    .join(' ');
}

/** @param {number} quietFrom @param {number} quietTo */
const setQuiet = (quietFrom, quietTo) => changeQuiet(() => ({ quietFrom, quietTo, ...here() }));

const here = () => ({ zone: ownZone(), offsetMin: -new Date().getTimezoneOffset() });

let changing = Promise.resolve();

/**
 * changeQuiet applies changes one at a time, because each command replaces the hours and all days.
 * @param {(present: Received.NotifySettings) => Sent.NotifySettings} change
 */
const changeQuiet = (change) =>
  (changing = changing.catch(() => {}).then(() => changeSettings('quiet', { ...settings(), ...change(settings()) })));

// The value that clears all quiet days. It matches chat.NoQuietDays on the server.
const NO_DAYS = 128;

/** @param {number} day 0 is Sunday */
function renderDay(day) {
  const bit = 1 << day;
  /** @param {boolean} isQuiet */
  const set = (isQuiet) =>
    changeQuiet(({ quietFrom, quietTo, quietDays }) => ({
      quietDays: isQuiet ? quietDays | bit : quietDays & ~bit || NO_DAYS,
      ...(quietFrom === quietTo && here()),
    }));
  const label = new Date(2023, 0, 1 + day).toLocaleDateString('en', { weekday: 'short' });
  return part(
    el('span'),
    () => Boolean(settings().quietDays & bit),
    (checked) =>
      checkbox(label, 'day', {
        id: `notify-day-${day}`,
        checked,
        onchange: (event) => toggled(event, set(inputOf(event).checked)),
      }),
  );
}

const renderDays = () =>
  el('fieldset', el('legend', 'Pause notifications all day on'), [1, 2, 3, 4, 5, 6, 0].map(renderDay));

const ownZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/** @param {number[]} hours */
function renderHours([quietFrom, quietTo]) {
  const isSet = quietFrom !== quietTo;
  const box = checkbox('Pause notifications during set hours each day', 'quiet', {
    id: 'notify-quiet-box',
    checked: isSet,
    onchange: (event) => toggled(event, isSet ? setQuiet(0, 0) : setQuiet(22 * 60, MORNING * 60)),
  });
  if (!isSet) return box;
  /** @param {string} label @param {string} name @param {number} minutes */
  const time = (label, name, minutes) =>
    field(label, name, {
      id: `notify-${name}`,
      type: 'time',
      value: new Date(minutes * 60000).toISOString().slice(11, 16),
    });
  const hours = form(
    [time('From', 'from', quietFrom), time('To', 'to', quietTo)],
    'Save',
    async ({ from, to }) => {
      if (from === to)
        throw Object.assign(new Error('Quiet hours must start and end at different times.'), { field: 'to' });
      await setQuiet(minutesOf(from), minutesOf(to));
      hours.classList.remove('unsaved');
    },
    '',
  );
  named('save', /** @type {HTMLButtonElement} */ (hours.lastChild));
  return [box, hours];
}

/** @param {string} time a time of day such as 22:30 */
const minutesOf = (time) => Number(time.slice(0, 2)) * 60 + Number(time.slice(3, 5));

/** @param {boolean} checked */
function renderHideText(checked) {
  return checkbox('Hide message previews: show only the sender and conversation', 'hide', {
    id: 'notify-hide',
    checked,
    onchange: (event) => toggled(event, changeSettings('text', { hideText: inputOf(event).checked })),
  });
}

/**
 * toggled reverts a checkbox if its change fails.
 * @param {Event} event
 * @param {Promise<void>} change
 */
function toggled(event, change) {
  const box = inputOf(event);
  return change.catch((error) => {
    box.checked = !box.checked;
    throw error;
  });
}

const paused = el('button.quiet', { id: 'paused', hidden: true, onclick: showNotifications });
$('account').before(paused);

function renderPaused() {
  const quietEnd = endOfQuietHours();
  const isQuiet = quietEnd > settings().pausedUntil;
  const until = isQuiet ? describeEnd(quietEnd) : describePause();
  const label = isQuiet ? 'Quiet hours ' : 'Notifications paused ';
  paused.hidden = !until;
  if (paused.textContent !== label + until)
    fill(Object.assign(paused, { title: until }), icon(BELL_OFF), el('span', label, el('small', until)));
}

const offer = el('div', { role: 'status' });
$('notice').before(offer);

const isWorthOffering = () =>
  !choice() &&
  !stored('offered') &&
  (needsHomeScreen() ||
    permission() === 'default' ||
    (permission() === 'granted' && !obstacle() && !notifyState()?.endpoint));

function dismissOffer() {
  store('offered', 'yes');
  fill(offer);
  toast('You can turn notifications on later in Settings.');
}

async function acceptOffer() {
  store('offered', 'yes');
  if (needsHomeScreen()) return explainOffer();
  if (permission() === 'default') offer.querySelector('p')?.replaceChildren(ANSWER);
  await turnOnAndTest().catch(() => {}); // the notice below reports that notifications are off
  fill(offer);
  if (hasWebPush() && !untaken) return toast('Notifications are on. You can pause them or turn them off in Settings.');
  // Show a notice instead of opening a dialog, because the user may be typing by now.
  fill(
    offer,
    el(
      'div.offer.outcome',
      el('p', describeDevice().text),
      el(
        'div.buttons',
        button('Why?', explainOffer),
        button('Dismiss', () => fill(offer), '.quiet'),
      ),
    ),
  );
}

function explainOffer() {
  fill(offer);
  showNotifications();
}

// Offer notifications right after the user sends a message, when they are likely to be waiting for a reply.
on('outbox', async (box) => {
  if (
    offer.firstChild ||
    !navigator.userActivation?.hasBeenActive ||
    document.hidden ||
    !textsIn(box).some((line) => !line.code)
  )
    return;
  await whenFresh();
  if (offer.firstChild || !isWorthOffering()) return;
  fill(
    offer,
    el(
      'div.offer',
      el('p', 'Get notified when someone replies?'),
      el(
        'div.buttons',
        button(needsHomeScreen() ? 'Show me how' : 'Turn on notifications', acceptOffer),
        button('No thanks', dismissOffer, '.quiet'),
      ),
    ),
  );
  prepare();
});

onSettings(() => {
  renderPaused();
  if (document.getElementById('notify-device')) parts.forEach((draw) => draw());
  if (!isWorthOffering() && !offer.querySelector('[aria-busy], .outcome')) fill(offer);
});
