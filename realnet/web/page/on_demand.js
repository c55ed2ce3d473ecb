// Loads the administration, the list of devices and the form of a reset link when one of them is opened.
// Their files are those of this page's version: files.go names them in #on-demand.

import { $, button, dialog, el, fill, load, thisDialog } from './dom.js';

/** @type {Promise<typeof import('./admin.js')> | null} */
let loading = null;
/** @type {{section: string, end: AbortController} | null} */
let shown = null;

/** @param {HTMLLinkElement} link */
async function fetchFile(link) {
  const url = link.getAttribute('href') ?? '';
  const kept = navigator.serviceWorker?.controller && await caches.match(url, { ignoreVary: true }).catch(() => null);
  if (!kept) await window.Start?.download({ url, integrity: link.integrity });
}

/** addLink returns when a style sheet is in force. @param {HTMLLinkElement} link */
function addLink(link) {
  const copy = document.head.appendChild(document.importNode(link));
  return link.rel === 'stylesheet'
    && new Promise((resolve, reject) => Object.assign(copy, { onload: resolve, onerror: () => reject(new Error('Parley could not load its styles.')) }));
}

// loadFiles has all files whole before the browser sees a link to any, because a browser never tries a failed module again.
async function loadFiles() {
  const links = [.../** @type {HTMLTemplateElement} */ ($('on-demand')).content.querySelectorAll('link')];
  await Promise.all(links.map(fetchFile));
  await Promise.all(links.map(addLink));
  return import('./admin.js');
}

export function administration() {
  return loading ??= loadFiles().catch((error) => {
    loading = null;
    throw new Error(`${error.message} If trying again does not help, or the servers were upgraded, reload the page.`);
  });
}

/** @param {string} section */
export async function showAdministration(section) {
  if (shown?.section === section) return; // each new connection opens the address again
  shown?.end.abort();
  shown = { section, end: new AbortController() };
  const { signal } = shown.end;
  const body = $('admin-body');
  if ($('admin').hidden) {
    $('talk').hidden = true;
    $('admin').hidden = false;
    $('admin-title').focus();
    fill(body, el('div.parts', el('p.hint', 'Loading…')));
  }
  const admin = await administration().catch((/** @type {Error} */ error) => {
    shown = null;
    fill(body, el('div.parts', el('p.error', { role: 'alert' }, error.message), button('Try again', () => showAdministration(section))));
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

/** showOnDemand opens a dialog at once, and lets the loaded one take its place. @param {string} title @param {'showInvite' | 'showDevices'} show */
export function showOnDemand(title, show) {
  const part = el('div');
  dialog(title, part);
  const isShown = thisDialog();
  load(part, async () => {
    const admin = await administration();
    if (isShown()) admin[show]();
    return null;
  });
}
