// Lazily loads the web app's "parts" on first use. Each part is a folder in parts, with an entry point named after the
// folder. static_files.go lists their files in #on-demand, so they always match this tab's version.

import { $, button, dialog, el, field, fill, form, load, showError, textFields, thisDialog } from '../lib/dom.js';
import { on, remember, remembered, state } from '../lib/state.js';
import { closePanel } from './panel.js';

/** @type {{section: string, end: AbortController} | null} */
let shown = null;
let startTimer = 0;

/** @param {HTMLLinkElement} link */
async function fetchFile(link) {
  const url = link.getAttribute('href') ?? '';
  const kept = navigator.serviceWorker?.controller && (await caches.match(url, { ignoreVary: true }).catch(() => null));
  if (!kept) await window.Start?.download({ url, integrity: link.integrity });
}

/**
 * addLink adds a link element to the document. For a style sheet, it returns a promise that resolves once the sheet has
 * loaded.
 * @param {HTMLLinkElement} link
 */
function addLink(link) {
  const copy = document.head.appendChild(document.importNode(link));
  return (
    link.rel === 'stylesheet' &&
    new Promise((resolve, reject) =>
      Object.assign(copy, { onload: resolve, onerror: () => reject(new Error('Parley could not load its styles.')) }),
    )
  );
}

/** @param {string} part */
const linksOf = (part) =>
  [.../** @type {HTMLTemplateElement} */ ($('on-demand')).content.querySelectorAll('link')].filter((link) =>
    link.getAttribute('href')?.includes(`/parts/${part}/`),
  );

/**
 * loader returns a function that loads a lazily loaded module (a folder in parts) once. It downloads all of the
 * folder's files before adding any link to the document, because a browser never retries a module that failed to load.
 * @template T
 * @param {string} part
 * @param {() => Promise<T>} start
 */
export function loader(part, start) {
  /** @type {Promise<T> | null} */
  let loading = null;
  const links = linksOf(part);
  return () =>
    (loading ??= Promise.all(links.map(fetchFile))
      .then(() => Promise.all(links.map(addLink)))
      .then(start)
      .catch((error) => {
        loading = null;
        throw new Error(`${error.message} If the problem continues or the servers were upgraded, reload the page.`);
      }));
}

export const administration = loader('admin', () => import('../parts/admin/admin.js'));
export const cleanup = loader('cleanup', () => import('../parts/cleanup/cleanup.js'));
export const commanding = loader('commands', () => import('../parts/commands/commands.js'));
export const erasing = loader('erasure', () => import('../parts/erasure/erasure.js'));
export const finding = loader('find', () => import('../parts/find/find.js'));
export const listing = loader('lists', () => import('../parts/lists/lists.js'));
export const notifying = loader('notifications', () => import('../parts/notifications/notifications.js'));
export const picking = loader('picker', () => import('../parts/picker/picker.js'));
export const resuming = loader('offline', () => import('../parts/offline/offline.js'));
export const scheduling = loader('later', () => import('../parts/later/later.js'));
export const sidebarMenus = loader('sections', () => import('../parts/sections/sections.js'));
export const signingIn = loader('signin', () => import('../parts/signin/signin.js'));
export const teamEmoji = loader('team_emoji', () => import('../parts/team_emoji/team_emoji.js'));
export const threading = loader('thread', () => import('../parts/thread/thread.js'));
export const uploading = loader('upload', () => import('../parts/upload/upload.js'));
export const writing = loader('writing', () => import('../parts/writing/writing.js'));
export const showHelp = async () => (await writing()).showHelp();
export const fileViews = loader('files', () => import('../parts/files/files.js'));
export const botViews = loader('bots', () => import('../parts/bots/bots.js'));
export const richViews = loader('rich', () => import('../parts/rich/rich.js'));

/**
 * drawingWith returns a function that passes a part which renders content to a callback. The call is synchronous once
 * the part has been used. A failed load is retried for as long as node is in the document.
 * @template M
 * @param {() => Promise<M>} loadPart
 */
function drawingWith(loadPart) {
  /** @type {M | undefined} */
  let part;
  /** @type {<T>(node: Element, use: (loaded: M) => T) => T | undefined} */
  const draw = (node, use) => {
    if (part) return use(part);
    loadPart().then(
      (loaded) => use((part = loaded)),
      () => setTimeout(() => node.isConnected && draw(node, use), 3000),
    );
    return undefined;
  };
  return draw;
}

export const withViews = drawingWith(fileViews);
export const withBotViews = drawingWith(botViews);
export const withRichViews = drawingWith(richViews);

on('earlierVote', ({ in: where, seq, emoji }, meaning) =>
  richViews()
    .then((rich) => rich.withdrawIfChanged(Number(where?.id), Number(seq), `${emoji}`, meaning))
    .catch(showError),
);

// startListeners loads the on-demand modules that only listen for events. It retries until it succeeds, because no user
// action would load them.
function startListeners() {
  Promise.all([notifying(), erasing(), writing(), resuming(), scheduling()]).catch(() => {
    clearTimeout(startTimer);
    startTimer = setTimeout(startListeners, 10000);
  });
}

// prefetch downloads the on-demand modules into the browser's cache while the origin server is reachable, which also
// works without a service worker. It also starts the modules that listen for events: upload (pasted or dropped files),
// notifications (messages), writing (keys), offline (the conversation list), later (scheduled messages and reminders)
// and erasure.
export const prefetch = () =>
  Promise.allSettled([
    uploading(),
    startListeners(),
    ...[
      'find',
      'thread',
      'directory',
      'picker',
      'lists',
      'files',
      'sections',
      'commands',
      'rich',
      ...(state.me.admin ? ['admin', 'cleanup', 'previews', 'team_emoji'] : []),
    ]
      .flatMap(linksOf)
      .map(fetchFile),
  ]);

// showSearch opens the search field immediately, so that no keystrokes are lost while parts/find loads.
export function showSearch() {
  const [beside] = textFields($('panel'));
  if (beside) {
    beside.focus();
    beside.dispatchEvent(new Event('switching'));
    return beside.select();
  }
  const meanwhile = { edited: false, entered: false };
  const node = form(
    field('Room, person or words', 'words', { maxLength: 256, value: remembered('search'), enterKeyHint: 'go' }),
    'Search',
    async (values) => (await finding()).search(values),
  );
  const [input] = textFields(node);
  input.oninput = () => {
    Object.assign(meanwhile, { edited: true, entered: false });
    remember('search', input.value);
  };
  input.onkeydown = ({ key }) => !(meanwhile.entered = key === 'Enter'); // returning false prevents the default action
  const rest = el('div');
  dialog('Search', el('div.parts.finder', node, rest));
  input.select();
  load(rest, async () => {
    const { startSwitcher } = await finding();
    return node.isConnected && startSwitcher(node, meanwhile);
  });
}

/** @param {string} section */
export async function showAdministration(section) {
  if (shown?.section === section) return; // every reconnect routes to the same section again
  shown?.end.abort();
  shown = { section, end: new AbortController() };
  const { signal } = shown.end;
  const body = $('admin-body');
  if ($('admin').hidden) {
    closePanel();
    $('talk').hidden = true;
    $('admin').hidden = false;
    $('admin-title').focus();
    fill(body, el('div.parts', el('p.hint', 'Loading…')));
  }
  const admin = await administration().catch((/** @type {Error} */ error) => {
    shown = null;
    fill(
      body,
      el(
        'div.parts',
        el('p.error', { role: 'alert' }, error.message),
        button('Try again', () => showAdministration(section)),
      ),
    );
  });
  if (admin && !signal.aborted) admin.showSection(section, signal);
}

export function hideAdministration() {
  shown?.end.abort();
  shown = null;
  $('admin').hidden = true;
  $('talk').hidden = false;
  fill($('admin-body'));
}

// showInviteOnDemand opens a placeholder dialog immediately, and replaces it once the administration UI has loaded.
export function showInviteOnDemand() {
  const part = el('div');
  dialog('Invite people', part);
  const isShown = thisDialog();
  load(part, async () => {
    const admin = await administration();
    if (isShown()) admin.showInvite();
    return null;
  });
}
