// Caches the user directory, and renders names and avatars. The whole directory is read at startup and when a list of
// users opens. At other times, only the users on screen are refreshed. Elements from nameOf and avatarOf update
// automatically.

import { $, RIGHT_TO_LEFT, avatar, dialog, el, fill, isolated, load, textFields, thisDialog } from '../lib/dom.js';
import { isGroup, isRoom, on, state } from '../lib/state.js';
import { ask, askAhead } from '../net/connection.js';
import { Refusal } from '../net/refusals.js';
import { loader, withViews } from './on_demand.js';
import { isDoubtful, skeleton } from './people_alike.js';

export const REMINDER_AUTHOR = 'Parley (bot)'; // no account can have this name

/** @typedef {Received.Person} Person */

const REFRESH_MS = 25000;
const FRESH_MS = 20000;
// The minimum interval between full reads of a directory that has more than one page.
const REREAD_MS = 600000;
const PAGE = 1000; // users per directory page
const MAX_PAGES = 10;
const PER_QUERY = 30; // names per query; a server accepts 1,024 bytes of names
const PER_REFRESH = 90;
const HOOK = / \(bot\)$/; // the name suffix of a sender without an account, such as a webhook

/**
 * The cached user profiles, by lower-case account name. looks contains the normalised forms that are used to detect
 * look-alike names (see people_alike.js), with that of the displayed name first.
 * @type {Map<string, Person & {looks: string[]}>}
 */
const people = new Map();
/**
 * The number of users that share each normalised name (skeleton). A count above 1 means that their names look alike.
 * @type {Map<string, number>}
 */
const bearers = new Map([
  [skeleton('system'), 1],
  [skeleton('parley'), 1],
]);
/**
 * The time at which each user was last queried.
 * @type {Map<string, number>}
 */
const asked = new Map();
/** @type {(() => unknown)[]} */
const listeners = [];
/**
 * The content last rendered in each element from nameOf and avatarOf.
 * @type {WeakMap<Element, string>}
 */
const drawn = new WeakMap();
/** @type {Promise<void> | null} */
let reading = null;
let whole = false; // whether the whole directory has been read
let readAt = -Infinity;
let timer = 0;

/** @param {string} name */
const keyOf = (name) => name.toLowerCase();

/**
 * oneLine normalises a typed or pasted name, removing invisible characters that servers reject.
 * @param {string} text
 */
export const oneLine = (text) =>
  text
    .replace(/[\p{Bidi_C}\u00ad\u200b\u2060\ufeff]/gu, '')
    .replace(/\s+/g, ' ')
    .trim()
    .normalize();

// isDirectoryShort reports whether the whole directory is cached and fits in one query.
export const isDirectoryShort = () => whole && people.size < PAGE;

/** @param {string} name @returns {Person | undefined} */
export const personOf = (name) => people.get(keyOf(name));

/**
 * shownName returns a user's display name, or else the account name. Lists of users are sorted by it.
 * @param {string} name
 */
export const shownName = (name) => personOf(name)?.displayName || name;

/** @returns {Person[]} */
export const everybody = () => [...people.values()];

/** @param {string} name */
const isBot = (name) => HOOK.test(name) || personOf(name)?.bot;

/**
 * hasAccount returns false for the name of a deleted user or a webhook, such as "ada (deleted)" or "alerts (bot)".
 * @param {string} name
 */
export const hasAccount = (name) => !name.endsWith(')');

/** @param {string} name */
export const isOnline = (name) => state.online && Boolean(personOf(name)?.online);

/**
 * absenceOf returns why a user currently can't read messages ("suspended" or "invited"), or an empty string.
 * @param {Person} [p]
 */
export const absenceOf = (p) => (p?.suspended ? 'suspended' : p?.unclaimed ? 'invited' : '');

// importedNamesake returns an unclaimed imported account whose name resembles the user's, and so may be theirs.
export function importedNamesake() {
  const mine = people.get(keyOf(state.me.name))?.looks;
  return [...people.values()].find((p) => p.unclaimed && !p.suspended && p.looks.some((look) => mine?.includes(look)));
}

/**
 * onPeople registers a listener for changes to profiles or online status.
 * @param {() => unknown} listener
 */
export const onPeople = (listener) => listeners.push(listener);

/**
 * partsOf returns a user's display name, and also the account name if the display name could be confused with another
 * user's.
 * @param {string} name
 */
function partsOf(name) {
  const p = people.get(keyOf(name));
  if (!p?.displayName || p.displayName === p.name) return [name.replace(HOOK, ''), ''];
  const isAlike = !whole || isDoubtful(p.displayName) || bearers.get(p.looks[0]) !== 1;
  return [p.displayName, isAlike ? `@${p.name}` : ''];
}

/**
 * labelOf returns a user's name as a plain string, such as "Zoë Müller" or "Zoë Müller (@zoe2)".
 * @param {string} name
 */
export function labelOf(name) {
  const [called, account] = partsOf(name);
  return (
    (RIGHT_TO_LEFT.test(called) ? isolated(called) : called) +
    (account && ` (${account})`) +
    (isBot(name) ? ' (bot)' : '')
  );
}

/**
 * nameOf returns an element with a user's name. If space is short, it truncates the display name but never the account
 * name. inList adds a note for a guest, suspended or invited user.
 * @param {string} name
 */
export const nameOf = (name, inList = false) => bind(el(inList ? 'span.person.listed' : 'span.person'), name);

/**
 * authorOf returns an element with the name of a message's author. The message's program flag adds the bot badge,
 * because a new or deleted bot may not be in the user directory.
 * @param {string} name
 * @param {boolean} [program]
 */
export const authorOf = (name, program) => bind(el(program ? 'span.person.program' : 'span.person'), name);

// botMark returns the bot badge, whose style a name can't imitate. For screen reader users, isDoubtful also adds the
// account name to any display name that ends in "bot".
export const botMark = () => el('small.bot', ' bot');

/**
 * avatarOf returns an avatar with the user's photo or the first letter of the display name. If presence is true, it
 * shows a dot while the user is online.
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

/**
 * othersIn returns the account names of a group DM's members, except the user.
 * @param {{name: string}} group
 */
export const othersIn = ({ name }) =>
  name
    .replace(/:\d+$/, '')
    .split(',')
    .filter((other) => other !== state.me.name);

/**
 * titleOf returns a conversation's title, such as "#ops", "Zoë Müller" or "Ada, Bob".
 * @param {{name: string}} c
 */
export const titleOf = (c) =>
  isGroup(c)
    ? othersIn(c).map(labelOf).join(', ')
    : RIGHT_TO_LEFT.test(c.name)
      ? `#${isolated(c.name.slice(1))}`
      : labelOf(c.name);

/**
 * groupOf returns a label such as "Group of 3".
 * @param {{name: string}} group
 */
export const groupOf = (group) => `Group of ${othersIn(group).length + 1}`;

/**
 * audienceOf returns a conversation's title for places where it may be truncated. It prefixes a group DM with its size,
 * so that it can't be mistaken for a DM with its first member.
 * @param {{name: string}} c
 */
export const audienceOf = (c) => (isGroup(c) ? `${groupOf(c)}: ${titleOf(c)}` : titleOf(c));

/**
 * headingOf returns a conversation's title as DOM elements, in which user names update automatically.
 * @param {{name: string}} c
 * @returns {import('../lib/dom.js').Child}
 */
export function headingOf(c) {
  if (isRoom(c)) return el('span.room', '#', el('bdi', c.name.slice(1)));
  return isGroup(c) ? othersIn(c).map((name, i) => [i > 0 && ', ', nameOf(name)]) : nameOf(c.name);
}

/**
 * put updates a user's directory entry and reports whether it changed.
 * @param {string} key
 * @param {Person} [p] the profile, or undefined if the account no longer exists
 */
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

/**
 * askAbout refreshes the profiles of the named users.
 * @param {string[]} names
 */
export async function askAbout(names, query = ask) {
  const keys = names.map(keyOf).filter((key) => /^[\w.-]{1,32}$/.test(key));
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

/**
 * readDirectory fetches the whole directory. If it has more than MAX_PAGES pages, labels always include the account
 * name.
 */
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

/**
 * restorePeople loads the user directory that the browser stored during the last visit, for an offline start.
 * @param {Person[]} all
 * @param {boolean} isWhole
 */
export function restorePeople(all, isWhole) {
  if (people.size > 0) return;
  for (const p of all) put(keyOf(p.name), p);
  asked.clear();
  whole = isWhole;
}

/**
 * updateDirectory refreshes the directory when a list of users opens, because no event announces new accounts.
 * @param {typeof ask} query
 */
export async function updateDirectory(query) {
  if (isDirectoryShort() || performance.now() - readAt > REREAD_MS) await readDirectory(query);
}

// refresh refetches the stale profiles of displayed users, starting with those in the viewport. A failure is retried at
// the next refresh.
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

// directory loads parts/directory, which has the dialogs for users, bots, webhooks, rooms and the user's own account.
export async function directory() {
  dialogs = await loadDirectory().catch((error) => {
    throw state.online || !state.device ? error : new Refusal('E_OFFLINE');
  });
  return dialogs;
}

/**
 * showFromDirectory opens a placeholder dialog immediately, and replaces it once parts/directory has loaded. Any text
 * typed meanwhile is inserted into the dialog's first field.
 * @param {string} title
 * @param {(loaded: typeof import('../parts/directory/directory.js')) => unknown} show
 */
export function showFromDirectory(title, show) {
  if (dialogs) return show(dialogs);
  const part = el('div');
  dialog(title, part);
  const isShown = thisDialog();
  let typed = '';
  // The title has the focus, so it receives the keystrokes.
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

/**
 * showPerson opens a user's profile card.
 * @param {string} name
 */
export const showPerson = (name) => showFromDirectory('Profile', (loaded) => loaded.showCard(name));

// Prefetch the directory last, because its response is large and nothing waits for it.
on('returning', () => queueMicrotask(() => askAhead({ listPeople: {} })));
on('online', () => {
  reading ??= readDirectory().catch(() => {
    reading = null;
  });
  changed();
  refresh();
});
on('offline', () => setTimeout(changed, 1000)); // delayed, so that a failover doesn't affect the display
setInterval(refresh, REFRESH_MS);
document.addEventListener('visibilitychange', refresh);
