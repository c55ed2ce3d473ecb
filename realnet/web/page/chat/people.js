// The directory in memory, and how people are shown. It is read at the start, and updated when a list of people opens.
// Otherwise only the people on the screen are asked about.
// The elements of nameOf and avatarOf keep themselves up to date.

import { supports } from '../lib/capabilities.js';
import { $, RIGHT_TO_LEFT, avatar, dialog, el, fill, isolated, load, textFields, thisDialog } from '../lib/dom.js';
import { isGroup, isRoom, on, state } from '../lib/state.js';
import { ask, askAhead } from '../net/connection.js';
import { Refusal } from '../net/refusals.js';
import { runNow } from '../net/sender.js';
import { loader, withViews } from './on_demand.js';
import { isDoubtful, skeleton } from './people_alike.js';

export const REMINDER_AUTHOR = 'Parley (bot)'; // no account can have this name

/** @typedef {Received.Person} Person */

const REFRESH_MS = 25000;
const FRESH_MS = 20000;
const REREAD_MS = 600000; // a directory of more than a page is read no more often
const PAGE = 1000; // people
const MAX_PAGES = 10;
const PER_QUERY = 30; // a server takes 1,024 bytes of names
const PER_REFRESH = 90;
const HOOK = / \(bot\)$/; // ends the name of a program that has no account, such as a webhook

/**
 * @type {Map<string, Person & {looks: string[]}>} by key.
 *   looks: the skeletons of its names, first that of the shown one
 */
const people = new Map();
/** @type {Map<string, number>} how many people have a name of each skeleton */
const bearers = new Map([
  [skeleton('system'), 1],
  [skeleton('parley'), 1],
]);
/** @type {Map<string, number>} when each key was last asked about */
const asked = new Map();
/** @type {(() => unknown)[]} */
const listeners = [];
/** @type {WeakMap<Element, string>} what each element of nameOf and avatarOf shows */
const drawn = new WeakMap();
/** @type {Promise<void> | null} */
let reading = null;
let whole = false; // all of the directory was read
let readAt = -Infinity;
let timer = 0;

/** @param {string} name */
const keyOf = (name) => name.toLowerCase();

/**
 * runIfSupported is runNow, except that it rejects the command as version 0.2 would if the capability is missing.
 * @param {import('../lib/capabilities.js').Capability} capability
 * @param {Command} command
 */
export const runIfSupported = (capability, command) =>
  supports(capability) ? runNow(command) : Promise.reject(new Refusal('E_BAD_REQUEST'));

/** oneLine takes out of a typed or pasted name what servers refuse and nobody sees. @param {string} text */
export const oneLine = (text) =>
  text
    .replace(/[\p{Bidi_C}\u00ad\u200b\u2060\ufeff]/gu, '')
    .replace(/\s+/g, ' ')
    .trim()
    .normalize();

// isDirectoryShort says that the page has the whole directory, and that one query reads it anew.
export const isDirectoryShort = () => whole && people.size < PAGE;

/** @param {string} name @returns {Person | undefined} */
export const personOf = (name) => people.get(keyOf(name));

/** shownName is what lists of people are sorted by. @param {string} name */
export const shownName = (name) => personOf(name)?.displayName || name;

/** @returns {Person[]} */
export const everybody = () => [...people.values()];

/** @param {string} name */
const isBot = (name) => HOOK.test(name) || personOf(name)?.bot;

/** hasAccount is false for somebody deleted and for a webhook: "ada (deleted)", "alerts (bot)". @param {string} name */
export const hasAccount = (name) => !name.endsWith(')');

/** @param {string} name */
export const isOnline = (name) => state.online && Boolean(personOf(name)?.online);

/** absenceOf says why somebody reads nothing at present, if that is so. @param {Person} [p] */
export const absenceOf = (p) => (p?.suspended ? 'suspended' : p?.unclaimed ? 'invited' : '');

// importedNamesake finds an unclaimed account that may be the user's own.
export function importedNamesake() {
  const mine = people.get(keyOf(state.me.name))?.looks;
  return [...people.values()].find((p) => p.unclaimed && !p.suspended && p.looks.some((look) => mine?.includes(look)));
}

/** onPeople calls a listener when a profile has changed, or who is online. @param {() => unknown} listener */
export const onPeople = (listener) => listeners.push(listener);

/**
 * partsOf gives what a person is called, and the account's name if that could be taken for somebody else.
 * @param {string} name
 */
function partsOf(name) {
  const p = people.get(keyOf(name));
  if (!p?.displayName || p.displayName === p.name) return [name.replace(HOOK, ''), ''];
  const isAlike = !whole || isDoubtful(p.displayName) || bearers.get(p.looks[0]) !== 1;
  return [p.displayName, isAlike ? `@${p.name}` : ''];
}

/** labelOf is for places that take only a string: "Zoë Müller", or "Zoë Müller (@zoe2)". @param {string} name */
export function labelOf(name) {
  const [called, account] = partsOf(name);
  return (
    (RIGHT_TO_LEFT.test(called) ? isolated(called) : called) +
    (account && ` (${account})`) +
    (isBot(name) ? ' (bot)' : '')
  );
}

/**
 * nameOf is an element with a person's label. Without room it cuts the display name, never the account's.
 * inList marks a guest, and who cannot read.
 * @param {string} name
 */
export const nameOf = (name, inList = false) => bind(el(inList ? 'span.person.listed' : 'span.person'), name);

/**
 * authorOf is nameOf for a message, which says itself whether a program wrote it: the bot may be new or deleted.
 * @param {string} name
 * @param {boolean} [program]
 */
export const authorOf = (name, program) => bind(el(program ? 'span.person.program' : 'span.person'), name);

// botMark has a look that no text has.
// For those who hear it, isDoubtful adds the account's name to a display name that says "bot".
export const botMark = () => el('small.bot', ' bot');

/**
 * avatarOf has the photo or the display name's first letter, and with presence a dot while the person is online.
 * @param {string} name
 */
export function avatarOf(name, presence = false) {
  const node = avatar(name);
  node.classList.toggle('presence', presence);
  return bind(node, name);
}

/** @param {HTMLElement} node @param {string} name */
function bind(node, name) {
  node.dataset.person = name;
  draw(node);
  timer ||= setTimeout(refresh, 200);
  return node;
}

/** @param {HTMLElement} node */
function draw(node) {
  const name = node.dataset.person ?? '';
  const [called, account] = partsOf(name);
  node.classList.toggle('online', node.matches('.presence') && isOnline(name));
  const listed = node.matches('.listed') ? personOf(name) : undefined;
  const note = [account, listed?.guest && 'guest', absenceOf(listed)].filter(Boolean).join(' · ');
  const photo = personOf(name)?.photo;
  const bot = node.matches('.program') || isBot(name);
  const shown = [called, note, photo, bot].join('\n');
  if (drawn.get(node) === shown) return;
  drawn.set(node, shown);
  if (!node.matches('.avatar'))
    return void fill(node, el('bdi', called), note && el('small', { dir: 'ltr' }, ` ${note}`), bot && botMark());
  fill(node, [...(called.match(/[\p{L}\p{N}]/u)?.[0] ?? name).toUpperCase()][0]);
  if (photo) withViews(node, (views) => drawn.get(node) === shown && views.showPhoto(node, photo));
}

const bound = () => /** @type {HTMLElement[]} */ ([...document.querySelectorAll('[data-person]')]);

/** othersIn lists the accounts of a group, without the user's. @param {{name: string}} group */
export const othersIn = ({ name }) =>
  name
    .replace(/:\d+$/, '')
    .split(',')
    .filter((other) => other !== state.me.name);

/** titleOf is "#ops", "Zoë Müller" or "Ada, Bob". @param {{name: string}} c */
export const titleOf = (c) =>
  isGroup(c)
    ? othersIn(c).map(labelOf).join(', ')
    : RIGHT_TO_LEFT.test(c.name)
      ? `#${isolated(c.name.slice(1))}`
      : labelOf(c.name);

/** groupOf is "Group of 3". @param {{name: string}} group */
export const groupOf = (group) => `Group of ${othersIn(group).length + 1}`;

/**
 * audienceOf is titleOf for a line whose end may be cut off. A group must not look like its first member there.
 * @param {{name: string}} c
 */
export const audienceOf = (c) => (isGroup(c) ? `${groupOf(c)}: ${titleOf(c)}` : titleOf(c));

/** headingOf is titleOf as elements. @param {{name: string}} c @returns {import('../lib/dom.js').Child} */
export function headingOf(c) {
  if (isRoom(c)) return el('span.room', '#', el('bdi', c.name.slice(1)));
  return isGroup(c) ? othersIn(c).map((name, i) => [i > 0 && ', ', nameOf(name)]) : nameOf(c.name);
}

/** put says whether it has changed anything. @param {string} key @param {Person} [p] without it, the account is gone */
function put(key, p) {
  const old = people.get(key);
  const looks = p ? [...new Set([p.displayName || p.name, p.name].map(skeleton))] : [];
  for (const look of old?.looks ?? []) bearers.set(look, (bearers.get(look) ?? 0) - 1);
  for (const look of looks) bearers.set(look, (bearers.get(look) ?? 0) + 1);
  if (p) people.set(key, { ...p, looks });
  else people.delete(key);
  asked.set(key, performance.now());
  return JSON.stringify(old) !== JSON.stringify(people.get(key));
}

function changed() {
  bound().forEach(draw);
  for (const listener of listeners) listener();
}

/** askAbout brings some people up to date. @param {string[]} names */
export async function askAbout(names, query = ask) {
  const keys = supports('profiles') ? names.map(keyOf).filter((key) => /^[\w.-]{1,32}$/.test(key)) : [];
  for (const key of keys) asked.set(key, performance.now());
  for (let i = 0; i < keys.length; i += PER_QUERY) {
    const some = keys.slice(i, i + PER_QUERY);
    const { list } = (await query({ listPeople: { only: some.join(), limit: some.length } })).people;
    if (
      some.filter((key) =>
        put(
          key,
          list.find((p) => keyOf(p.name) === key),
        ),
      ).length > 0
    )
      changed();
  }
}

/** readDirectory reads all of it. If it is too long for that, labels always have the account's name. */
export async function readDirectory(query = ask) {
  const began = performance.now();
  /** @type {Person[]} */
  const all = [];
  let more = true;
  for (let page = 0; more && page < MAX_PAGES; page++) {
    const answer = (await query({ listPeople: { after: all.at(-1)?.name } })).people;
    all.push(...answer.list);
    ({ more } = answer);
  }
  for (const p of all) put(keyOf(p.name), p);
  for (const key of more ? [] : people.keys()) if ((asked.get(key) ?? 0) < began) put(key);
  whole = !more;
  readAt = began;
  changed();
}

/** restorePeople takes those of an earlier visit. @param {Person[]} all @param {boolean} isWhole */
export function restorePeople(all, isWhole) {
  if (people.size > 0) return;
  for (const p of all) put(keyOf(p.name), p);
  asked.clear();
  whole = isWhole;
}

/** updateDirectory is for a list that opens. No event tells of new accounts. @param {typeof ask} query */
export async function updateDirectory(query) {
  if (supports('profiles') && (isDirectoryShort() || performance.now() - readAt > REREAD_MS))
    await readDirectory(query);
}

// refresh asks about the people who are shown, first about those in sight. Failures wait for the next time.
async function refresh() {
  await reading;
  timer = 0;
  if (!state.online || document.hidden) return;
  const now = performance.now();
  const stale = bound().filter((node) => now - (asked.get(keyOf(node.dataset.person ?? '')) ?? -Infinity) > FRESH_MS);
  const inSight = stale.filter((node) => {
    const { top, bottom } = node.getBoundingClientRect();
    return bottom > 0 && top < innerHeight;
  });
  const names = new Set([...inSight, ...stale].map((node) => node.dataset.person ?? ''));
  await askAbout([...names].slice(0, PER_REFRESH)).catch(() => {});
}

const loadDirectory = loader('directory', () => import('../parts/directory/directory.js'));
/** @type {typeof import('../parts/directory/directory.js') | undefined} */
let dialogs;

// directory loads the dialogs about people, programs, rooms and one's own account.
export async function directory() {
  dialogs = await loadDirectory().catch((error) => {
    throw state.online || !state.device ? error : new Refusal('E_OFFLINE');
  });
  return dialogs;
}

/**
 * showFromDirectory opens a dialog at once, and lets the loaded one take its place.
 * What is typed meanwhile goes into its first field.
 * @param {string} title
 * @param {(loaded: typeof import('../parts/directory/directory.js')) => unknown} show
 */
export function showFromDirectory(title, show) {
  if (dialogs) return show(dialogs);
  const part = el('div');
  dialog(title, part);
  const isShown = thisDialog();
  let typed = '';
  // it has the focus
  $('dialog-title').onkeydown = ({ key, ctrlKey, metaKey }) => {
    if (key === 'Backspace') typed = typed.slice(0, -1);
    else if (key.length === 1 && !ctrlKey && !metaKey) typed += key;
  };
  return load(part, async () => {
    const loaded = await directory();
    if (!isShown()) return null;
    const shown = show(loaded);
    const [input] = textFields($('dialog'));
    if (typed && input)
      Object.assign(input, { value: input.value + typed }).dispatchEvent(new Event('input', { bubbles: true }));
    await shown;
    return null;
  });
}

/** showPerson opens a person's card. @param {string} name */
export const showPerson = (name) => showFromDirectory('Profile', (loaded) => loaded.showCard(name));

// last, as nothing waits for this long answer
on('returning', () => supports('profiles') && queueMicrotask(() => askAhead({ listPeople: {} })));
on('online', () => {
  if (supports('profiles'))
    reading ??= readDirectory().catch(() => {
      reading = null;
    });
  changed();
  refresh();
});
on('offline', () => setTimeout(changed, 1000)); // a failover is over by then
setInterval(refresh, REFRESH_MS);
document.addEventListener('visibilitychange', refresh);
