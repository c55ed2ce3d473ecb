// Starts the page, and keeps its banner, its account and its buttons up to date.

import { layerOpened } from './lib/back.js';
import { $, closeDialog, el, fill, isolated, removeAccountFromDocument, showError } from './lib/dom.js';
import { LAST_VISIT, emit, firstScreen, on, sleep, state, teamName } from './lib/state.js';
import { afterRush, call, check, connect, connectAnew, forgetAhead, isSignedOut, request } from './net/connection.js';
import { explain } from './net/refusals.js';
import { startSender, unsentTexts } from './net/sender.js';
import { NO_ANSWER, renewCookies } from './net/servers.js';
import { allowSeveralDevices, remind, showAccount, tellRole } from './chat/account.js';
import { checkOpenGroup, loadConversations } from './chat/conversations.js';
import { checkDrafts } from './chat/drafts.js';
import { listenForKeys } from './chat/keys.js';
import { restoreListWidth } from './chat/list_width.js';
import {
  erasing,
  prefetch,
  resuming,
  scheduling,
  showInviteOnDemand,
  showSearch,
  signingIn,
  uploading,
  writing,
} from './chat/on_demand.js';
import './chat/pending.js';
import { avatarOf, nameOf, onPeople, showFromDirectory } from './chat/people.js';
import './chat/persist.js';
import { goTo } from './chat/places.js';
import { browseRooms, choosePerson, showDetails } from './chat/rooms.js';
import { adminSection, closeAdministration, panes, route } from './chat/routes.js';
import { signIn } from './chat/signin.js';
import { recount } from './chat/waiting.js';

const SIGN_IN_PATHS = ['/approve', '/email', '/rescue', '/reset', '/signin'];
const RESUME_MS = 3000; // a page that has no answer by then starts without one

let bannerTimer = 0;
let areDraftsChecked = false; // once is enough: a restore or a rollback loads the page anew

function banner(text = '') {
  clearTimeout(bannerTimer);
  bannerTimer = 0;
  if ($('banner').textContent !== text) fill($('banner'), text);
}

/** @param {string} why */
const showOffline = (why) =>
  banner(
    `${navigator.onLine ? `${why} Reconnecting…` : 'You are offline.'} Your messages will be sent when you reconnect.`,
  );

/** @param {string} code @param {string} [by] the device that took over, or who ended this one */
function whyEnded(code, by) {
  if (!by) return explain(code);
  return code === 'E_FENCED'
    ? `You were signed out because your account signed in on ${isolated(by)}.`
    : `This browser was signed out by ${isolated(by)}.`;
}

// awaitSession returns when somebody is signed in. It gives nothing if the page has resumed a visit meanwhile.
async function awaitSession() {
  for (let signedIn = false; ;) {
    const session = await request('GET', '/api/session').catch((/** @type {Error} */ error) => ({
      code: 'E_UNAVAILABLE',
      why: error.message,
    }));
    if (state.device) return null;
    if ('hello' in session) state.hello = session.hello;
    if (!('hello' in session) || (session.code && !isSignedOut(session.code))) {
      const why = explain(session.code, session);
      banner(`${navigator.onLine ? why : 'You are offline.'} Trying again…`);
      resume(why);
      await sleep(2000);
      continue;
    }
    const ways =
      SIGN_IN_PATHS.includes(location.pathname) &&
      (await signingIn().catch((/** @type {Error} */ error) => banner(error.message)));
    if (ways === undefined) {
      await sleep(2000);
      continue;
    }
    banner();
    document.getElementById('loading')?.remove();
    if (ways && (await ways.openPath(session))) continue;
    if (!session.code) return session;
    await signIn(
      session.code === 'E_FENCED' || session.why
        ? whyEnded(session.code, session.why)
        : signedIn
          ? 'Parley needs cookies to keep you signed in. Allow cookies for this site.'
          : ways
            ? `Sign in to ${location.pathname === '/email' ? 'confirm your email address' : 'approve your terminal'}.`
            : '',
    );
    signedIn = true;
  }
}

function renderAccount() {
  fill($('cluster-name'), teamName());
  fill($('account'), avatarOf(state.me.name, true), el('span.name', nameOf(state.me.name)), el('small', 'Settings'));
  $('add-room').hidden = Boolean(state.me.guest);
  $('invite').hidden = $('administration').hidden = !state.me.admin;
  remind();
}

// checkRole is for a role or a way to sign in that was changed while the page was open. No event tells of that.
async function checkRole() {
  const { identity } = await call({ whoami: {} });
  if (
    !identity ||
    /** @type {const} */ (['admin', 'guest', 'linked', 'mustEnrol', 'mustLink']).every(
      (key) => identity[key] === state.me[key],
    )
  )
    return;
  tellRole(identity);
  state.me = identity;
  renderAccount();
  recount();
  if (state.open) emit('changed', state.open); // its messages have other actions
  if (!$('admin').hidden) await route();
}

/** @param {boolean} open */
function showMenu(open) {
  $('app').classList.toggle('menu', open);
  if (open) layerOpened();
  $(open ? 'close-menu' : 'open-menu').focus();
}

function listen() {
  const clicks = {
    search: showSearch,
    find: showSearch,
    'add-room': browseRooms,
    'add-person': choosePerson,
    details: showDetails,
    account: showAccount,
    administration: () => goTo('#/admin/accounts'),
    'close-admin': closeAdministration,
    directory: () => showFromDirectory('Directory', (loaded) => loaded.showDirectory()),
    invite: showInviteOnDemand,
    'open-menu': () => showMenu(true),
    'close-menu': () => showMenu(false),
  };
  for (const [id, action] of Object.entries(clicks))
    $(id).onclick = () => {
      action();
    };
  listenForKeys(panes);
  restoreListWidth();
  addEventListener('click', (event) => {
    /** @type {HTMLAnchorElement | null} */
    const link = /** @type {Element} */ (event.target).closest('a[href^="#"]');
    if (link) closeDialog();
    if (link?.hash === location.hash) route();
  });
  addEventListener('hashchange', () => route());
  for (const event of ['online', 'offline', 'pageshow']) addEventListener(event, check);
  for (const event of ['visibilitychange', 'resume']) document.addEventListener(event, check);
  document.addEventListener('visibilitychange', renewCookies);
  setInterval(renewCookies, 600000);
  addEventListener('focus', checkRole);
  setInterval(() => document.hidden || checkRole(), 30000);
}

// catchUp runs on every connect. A cluster below the feature level of rooms refuses, and says what to do.
async function catchUp() {
  renderAccount();
  try {
    await loadConversations();
    if (!areDraftsChecked) await checkDrafts();
  } catch (error) {
    banner(/** @type {Error} */ (error).message);
    return setTimeout(catchUp, 5000);
  }
  areDraftsChecked = state.hasList = true;
  banner();
  if (!state.open) return openAddress();
  emit('listed');
  afterRush(() => emit('reconnected'));
}

// openAddress lets the first messages have the line and the processor before anything else.
async function openAddress() {
  const opening = route(true).catch(showError);
  await Promise.race([opening, sleep(0)]);
  emit('listed');
  await opening;
  forgetAhead();
  requestAnimationFrame(() => setTimeout(emit, 0, 'drawn'));
}

function showApp() {
  document.getElementById('loading')?.remove();
  fill($('signin')).hidden = true;
  $('app').hidden = false;
  renderAccount();
  listen();
  startSender();
}

/** resume shows the list of the last visit, if no server has given one. @param {string} why */
async function resume(why) {
  if (state.hasList || location.pathname !== '/' || !localStorage.getItem(LAST_VISIT)) return;
  const loaded = await resuming().catch(() => null); // the next failure tries again
  if (state.hasList || state.online || !loaded?.restoreVisit()) return;
  if ($('app').hidden) showApp();
  connectAnew(why);
  showOffline(why);
  emit('resumed');
  Promise.allSettled([uploading(), writing(), scheduling()]);
  await route(true);
}

on('online', catchUp);
on('listed', () => firstScreen.then(prefetch));
on('renamed', renderAccount);
on('opened', () => firstScreen.then(checkOpenGroup));
onPeople(checkOpenGroup);
// prefetch goes on trying
on('erasing', () =>
  erasing().then(
    (loaded) => loaded.heard(),
    () => {},
  ),
);

// A failover is over before the banner appears.
on('offline', (why) => {
  bannerTimer ||= setTimeout(() => {
    showOffline(why);
    resume(why);
  }, 1000);
});

on('ended', async (code, by) => {
  banner();
  removeAccountFromDocument();
  await signIn(whyEnded(code, by), await unsentTexts().catch(() => []));
  location.reload();
});

addEventListener('unhandledrejection', (event) => showError(event.reason));

$('writing').before(panes.timeline.element);
$('writing').append(panes.composer.element);

await window.Start?.ready(); // a proxy's own content policy may forbid start.js
setTimeout(() => state.device || resume(NO_ANSWER), RESUME_MS);
const session = await awaitSession();
if (session) {
  Object.assign(state, { me: session.identity, device: session.device, url: session.url || location.origin });
  if (location.pathname === '/join') history.replaceState(null, '', '/');
  connect();
  showApp();
  if (adminSection()) route(); // the cluster is shown even without a majority
  if (sessionStorage.getItem('several')) allowSeveralDevices();
  sessionStorage.removeItem('several');
}
