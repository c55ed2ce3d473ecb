// The web app's entry point. It starts the app and keeps the status banner, account button and top-level buttons up to
// date.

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
import './chat/long_paste.js';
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
import { avatarOf, directory, nameOf, onPeople, showFromDirectory } from './chat/people.js';
import { goTo } from './chat/places.js';
import { browseRooms, choosePerson, showDetails } from './chat/rooms.js';
import { adminSection, closeAdministration, listenForAddress, panes, route } from './chat/routes.js';
import { JOINED, signIn } from './chat/signin.js';
import { statusEmojiOf } from './chat/status.js';
import { recount } from './chat/waiting.js';

const SIGN_IN_PATHS = ['/approve', '/email', '/rescue', '/reset', '/signin'];
// If no server has responded within this time, the app starts offline with the data that it stored during the last
// visit.
const RESUME_MS = 3000;

let bannerTimer = 0;
// Drafts are checked for lost conversations only once per page load, because the app reloads after a cluster restore or
// rollback.
let areDraftsChecked = false;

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

/**
 * @param {string} code
 * @param {string} [by] the device that took over, or the user who signed this device out
 */
function whyEnded(code, by) {
  if (!by) return explain(code);
  return code === 'E_FENCED'
    ? `You were signed out because your account signed in on ${isolated(by)}.`
    : `This browser was signed out by ${isolated(by)}.`;
}

// awaitSession waits until a user is signed in and returns the session. It returns null if the app has meanwhile
// started offline from the stored last visit.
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
  const { name } = state.me;
  fill(
    $('account'),
    avatarOf(name, true),
    el('span.name.with-status', nameOf(name), statusEmojiOf(name)),
    el('small', 'Settings'),
  );
  $('add-room').hidden = Boolean(state.me.guest);
  $('invite').hidden = $('administration').hidden = !state.me.admin;
  remind();
}

// checkRole looks for changes to the user's role or sign-in requirements. It also runs periodically, because servers
// signal only a new role.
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
  emit('roleChanged');
  renderAccount();
  recount();
  // Redraw the messages, because their available actions depend on the role.
  if (state.open) emit('changed', state.open);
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
    'member-count': showDetails,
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
  listenForAddress();
  for (const event of ['online', 'offline', 'pageshow']) addEventListener(event, check);
  for (const event of ['visibilitychange', 'resume']) document.addEventListener(event, check);
  document.addEventListener('visibilitychange', renewCookies);
  setInterval(renewCookies, 600000);
  addEventListener('focus', checkRole);
  on('notifyChanged', checkRole);
  setInterval(() => document.hidden || checkRole(), 30000);
}

// catchUp reloads the conversation list after every connect.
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

// openAddress opens the conversation that the URL names. It starts this before emitting the "listed" event
// (conversation list loaded), so that the first messages get the network and CPU before that event's listeners.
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

/**
 * resume starts the app offline with the conversation list of the last visit, unless a server has already sent a list.
 * @param {string} why
 */
async function resume(why) {
  if (state.hasList || location.pathname !== '/' || !localStorage.getItem(LAST_VISIT)) return;
  const loaded = await resuming().catch(() => null); // retried at the next connection failure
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
// A failure to load the erasure module is ignored, because prefetch keeps retrying.
on('erasing', () =>
  erasing().then(
    (loaded) => loaded.heard(),
    () => {},
  ),
);

// Delay the offline banner by a second, so that it doesn't appear during an ordinary failover.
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

// Wait for the bootstrap script, start.js. window.Start is undefined if a proxy's Content Security Policy blocks it.
await window.Start?.ready();
setTimeout(() => state.device || resume(NO_ANSWER), RESUME_MS);
const session = await awaitSession();
if (session) {
  Object.assign(state, { me: session.identity, device: session.device, url: session.url || location.origin });
  if (location.pathname === '/join') {
    if (location.hash && !sessionStorage.getItem(JOINED))
      firstScreen.then(directory).then((loaded) => loaded.explainUnusedInvite(), showError);
    history.replaceState(null, '', '/');
  }
  connect();
  showApp();
  // The cluster status page must open even without a quorum.
  if (adminSection()) route();
  if (sessionStorage.getItem('several')) allowSeveralDevices();
  sessionStorage.removeItem('several');
}
