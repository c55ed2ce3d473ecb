// Renders the unread indicators: the sidebar and its sections, the document title, the favicon, and the links to
// threads above the composer.

/** @import { Section } from './sections.js' */
/** @import { Sign } from './signs.js' */
import { $, button, el, fill, focusKeeper, icon, reconcile, redraw, toast } from '../lib/dom.js';
import { count } from '../lib/numbers.js';
import { firstScreen, isGroup, isRoom, on, state } from '../lib/state.js';
import { choiceOf, toggleChoice } from './choices.js';
import { linkTo } from './conversations.js';
import { sidebarMenus } from './on_demand.js';
import { firstAddressees, pendingIn, threadOf } from './pending.js';
import { avatarOf, headingOf, isOnline, onPeople, othersIn, personOf, shownName, titleOf } from './people.js';
import { THREADS, goTo, linkToThread } from './places.js';
import { LOCK, renderRoomName, tellingEnd } from './room_name.js';
import {
  DIRECT,
  DRAG_TYPE,
  ROOMS,
  STARRED,
  allSections,
  sectionFinder,
  sectionListID,
  setCollapsed,
} from './sections.js';
import { renderEdgesSoon } from './sidebar_edges.js';
import { statusOf } from './status.js';
import { EXACT } from './unread.js';
import { drafts, signs } from './waiting.js';

/** @typedef {ReturnType<typeof describe>} Item */

const PENCIL = 'M3 17l1-4 9-9 3 3-9 9zM11 6l3 3';
const CLOCK = 'M10 2.5a7.5 7.5 0 1 0 .01 0M10 6v4l3 2';
const list = $('lists');
const tabIcon = /** @type {HTMLLinkElement} */ ($('tab-icon'));
/**
 * The favicon's URL for each kind of badge.
 * @type {Record<string, Promise<string> | string>}
 */
const icons = { '': tabIcon.href };
/**
 * All conversations in sidebar order, including hidden ones.
 * @type {Sign[]}
 */
let ordered = [];

/** @param {number} n */
const short = (n) => (n > 999 ? '999+' : `${n}`);

/**
 * describe returns the view model of a sidebar row.
 * @param {Omit<Partial<Sign>, 'c'> & {c: Partial<Sign['c']> & {name: string}}} sign
 */
function describe({ c, open, muted, waits, added, unread = 0, mentions = 0, personal, drafts: begun = [] }) {
  const unsent = pendingIn(c);
  const who = c.name === state.me.name ? '(you)' : personOf(c.name)?.guest && 'guest';
  return {
    id: c.id,
    name: c.name,
    title: titleOf(c),
    end: isRoom(c) ? tellingEnd(c.name) : '',
    open,
    muted,
    waits,
    added,
    unread,
    mentions,
    personal: mentions > 0 || Boolean(personal && !isRoom(c)),
    draft: begun.length > 0,
    pending: unsent.filter((line) => !line.code).length,
    failed: unsent.filter((line) => line.code).length,
    online: isOnline(c.name),
    status: personOf(c.name)?.status,
    locked: c.private && !c.group,
    note: (c.archived && 'archived') || (muted && 'muted') || who,
  };
}

/** @param {Item} c */
function renderItem(c) {
  const members = isGroup(c) && othersIn(c).length + 1;
  const caveat = c.unread > EXACT ? '. This may include deleted messages' : '';
  const spoken = [
    c.title,
    members && `group of ${members}`,
    c.locked && 'private',
    c.note,
    c.online && 'online',
    c.unread && `${caveat && 'up to '}${c.unread} unread`,
    c.mentions && count(c.mentions, 'mention'),
    c.added && 'you were added',
    c.draft && 'draft',
    c.pending && `${c.pending} pending`,
    c.failed && `${c.failed} not sent`,
    c.status && `status: ${c.status}`,
  ];
  const className = [
    c.unread + c.mentions && 'unread',
    c.waits && 'waits',
    c.personal && 'personal',
    c.muted && 'muted',
    !isRoom(c) && 'dm',
  ]
    .filter(Boolean)
    .join(' ');
  return el(
    'li',
    el(
      'a',
      {
        id: `c${c.id ?? `-${c.name}`}`,
        className,
        href: c.id ? linkTo(c.id) : `#/to/${c.name}`,
        title: c.title,
        tabIndex: -1,
        ariaCurrent: c.open ? 'page' : null,
      },
      el('span.unseen', spoken.filter(Boolean).join(', ')),
      el(
        'span.seen',
        { ariaHidden: 'true' },
        isRoom(c)
          ? el('span.hash', c.locked ? icon(LOCK) : '#')
          : members
            ? el('span.avatar.several', `${members}`)
            : avatarOf(c.name, true),
        isRoom(c)
          ? renderRoomName(c.name, c.end)
          : el(c.status ? 'span.name.with-status' : 'span.name', headingOf(c), c.status && statusOf(c.name)),
        c.draft && el('span.draft', { title: 'Draft' }, icon(PENCIL)),
        c.pending && el('span.clock', { title: count(c.pending, 'pending message') }, icon(CLOCK)),
        c.failed && el('span.badge.unsent', { title: `${count(c.failed, 'message')} not sent` }, '!'),
        c.note && el('small', c.note),
        c.added && !c.unread && el('span.added', 'new'),
        c.mentions && el(c.muted ? 'span.badge' : 'span.badge.mention', `@${c.mentions}`),
        c.unread &&
          el(
            isRoom(c) ? 'span.badge.plain' : 'span.badge.direct',
            { title: `${c.unread} unread${caveat}` },
            caveat && c.unread <= 999 && '≤',
            short(c.unread),
          ),
      ),
    ),
    c.id && el('button.icon.more', { ariaLabel: `Options for ${c.title}`, ariaHasPopup: 'dialog', tabIndex: -1 }),
  );
}

/**
 * renderHeading returns a section's heading and list elements. index.html already contains those of the built-in
 * sections.
 * @param {Section} section
 */
function renderHeading({ id, name, collapsed }) {
  const key = sectionListID(id);
  if (!$(key)) list.append(el('div.heading', { id: `${key}-heading` }), el('ul', { id: key }));
  const heading = $(`${key}-heading`);
  if (!$(`fold-${key}`))
    heading.prepend(
      el('h2', el('button.quiet', { id: `fold-${key}` })),
      el('button.icon.more', { id: `menu-${key}`, ariaHasPopup: 'dialog' }),
    );
  if ($(`fold-${key}`).textContent !== name) fill($(`fold-${key}`), el('bdi.name', name));
  Object.assign($(`fold-${key}`), { ariaExpanded: `${!collapsed}`, onclick: () => setCollapsed(id, !collapsed) });
  Object.assign($(`menu-${key}`), {
    ariaLabel: `Options for the section ${name}`,
    onclick: async () => (await sidebarMenus()).showSectionMenu(id),
  });
  return [heading, $(key)];
}

/**
 * renderHint renders the placeholder of an empty section.
 * @param {number} id
 */
function renderHint(id) {
  const adder = (/** @type {string} */ label, /** @type {string} */ control) =>
    el(
      'li',
      button(label, () => $(control).click(), '.quiet'),
    );
  if (choiceOf('only-unread')) return el('li.hint', 'No unreads');
  if (id === DIRECT) return adder('Start a conversation', 'add-person');
  if (id !== ROOMS) return el('li.hint', 'Drag conversations here, or use their ⋮ menu.');
  return state.me.guest ? el('li.hint', 'A member can add you to rooms.') : adder('Browse rooms', 'add-room');
}

/**
 * renderSection renders a section. A collapsed section still shows the open conversation and those that need attention.
 * @param {Section} section
 * @param {Item[]} items
 */
function renderSection(section, items) {
  const { id, collapsed } = section;
  const [heading, rows] = renderHeading(section);
  const shown = items.filter((c) => !collapsed || c.open || c.waits || c.draft || c.pending || c.failed);
  heading.hidden = id === STARRED && items.length === 0;
  if (items.length > 0 || collapsed || heading.hidden)
    reconcile(rows, shown, (c) => Object.values(c).join(), renderItem);
  else reconcile(rows, [`hint ${choiceOf('only-unread')} ${state.me.guest}`], String, () => renderHint(id));
  return [heading, rows];
}

function renderList() {
  const all = [...signs.conversations.values()];
  const byName = (/** @type {Sign} */ { c: a }, /** @type {Sign} */ { c: b }) =>
    Number(a.archived) - Number(b.archived) || shownName(a.name).localeCompare(shownName(b.name));
  const newestFirst = (/** @type {Sign} */ a, /** @type {Sign} */ b) => b.c.lastIndex - a.c.lastIndex;
  const [sections, sectionOf] = [allSections(), sectionFinder()];
  const contents = sections.map(({ id }) =>
    all.filter((s) => sectionOf(s) === id).sort(id === DIRECT ? newestFirst : byName),
  );
  ordered = contents.flat();
  const drafted = drafts
    .filter((d) => !d.conversation && !isRoom(d) && !all.some((s) => s.c.name === d.name))
    .map((d) => d.name);
  const unbegun = [...new Set([...drafted, ...firstAddressees()])].map((name) =>
    describe({ c: { name }, drafts: drafted.includes(name) ? [0] : [], open: name === state.open?.name }),
  );
  const refocus = list.contains(document.activeElement) && focusKeeper(); // a row may move to another section
  redraw(list, () =>
    sections.map((section, i) =>
      renderSection(section, [
        ...(section.id === DIRECT ? unbegun : []),
        ...contents[i].filter((s) => s.listed || pendingIn(s.c).length > 0).map(describe),
      ]),
    ),
  );
  if (refocus && !list.contains(document.activeElement)) refocus();
  // The list is a single tab stop, and the arrow keys move between its rows.
  const [stop, old] = [
    list.querySelector('a[aria-current]') ?? list.querySelector('a'),
    list.querySelector('a[tabindex="0"]'),
  ];
  if (stop === old) return;
  old?.setAttribute('tabindex', '-1');
  stop?.setAttribute('tabindex', '0');
}

/**
 * @param {string} id the ID of a button above the list
 * @param {number} n
 * @param {string} spoken
 */
function renderView(id, n, spoken) {
  $(id).className = n ? 'quiet unread waits personal' : 'quiet';
  reconcile(/** @type {Element} */ ($(id).lastElementChild), n ? [n] : [], String, () =>
    el('span.badge.mention', short(n), el('span.unseen', spoken)),
  );
}

/** @param {string} mark @returns {Promise<string>} */
async function drawIcon(mark) {
  await firstScreen;
  const canvas = el('canvas', { width: 64, height: 64 });
  const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
  const logo = /** @type {HTMLImageElement} */ ($('logo'));
  // If the logo fails to load, draw just the dot.
  await logo.decode().then(
    () => pen.drawImage(logo, 0, 0, 64, 64),
    () => {},
  );
  Object.assign(pen, { fillStyle: mark === 'personal' ? '#e0301e' : '#f2b632', strokeStyle: '#fff', lineWidth: 4 });
  pen.arc(46, 18, mark === 'personal' ? 16 : 12, 0, 2 * Math.PI);
  pen.fill();
  pen.stroke();
  return new Promise((done) => canvas.toBlob((png) => done(png ? URL.createObjectURL(png) : icons[''])));
}

/** @param {string} mark */
async function renderIcon(mark) {
  if (mark === tabIcon.className) return;
  tabIcon.className = mark;
  const href = await (icons[mark] ??= drawIcon(mark));
  if (mark === tabIcon.className) tabIcon.href = href;
}

/**
 * renderLeads renders links to the open conversation's threads that have new replies, drafts or unsent replies, because
 * their roots may be far up. It also links to a failed message in another conversation, because a phone hides the
 * sidebar.
 * @param {Sign} [sign]
 */
function renderLeads(sign) {
  const threads = sign?.threads.filter((t) => t.inList && t.root !== state.thread) ?? [];
  const draft = sign?.drafts.find((root) => root !== state.thread);
  const replies = (sign ? pendingIn(sign.c) : []).filter((line) => threadOf(line) && line.root !== state.thread);
  const reply = replies.find((line) => line.code) ?? replies.at(0);
  const failedIn = ordered.find((s) => s.c.id !== sign?.c.id && pendingIn(s.c).some((line) => line.code))?.c;
  const failed = failedIn && pendingIn(failedIn).find((line) => line.code);
  const edited = Number(failed?.command?.edit?.seq) || undefined; // a failed edit appears below the edited message
  /** @type {[number | undefined, string][]} */
  const leads = [
    [threads.at(0)?.root, `New replies in ${threads.length > 1 ? `${threads.length} threads` : 'a thread'}`],
    [draft, 'Your draft in a thread'],
    [reply?.root, `Your ${reply?.code ? 'failed' : 'pending'} reply in a thread`],
  ];
  reconcile(
    $('leads'),
    [
      ...leads.flatMap(([root, text]) => (sign && root ? [[linkToThread(sign.c.id, root), text]] : [])),
      ...(failedIn ? [[linkTo(failedIn.id, edited), `Not sent to ${titleOf(failedIn)}`]] : []),
    ],
    String,
    ([href, text]) => el('a', { href }, text),
  );
}

function render() {
  if (!list.isConnected) return; // the user has signed out
  const sign = signs.conversations.get(state.open?.id ?? 0);
  const place = state.open ? titleOf(state.open) : location.hash === THREADS && 'Threads';
  renderList();
  renderView('threads', signs.threads, ' with new replies');
  renderView('mentions', signs.mentions, ' new');
  renderEdgesSoon();
  renderLeads(sign);
  renderIcon(signs.icon);
  document.title = `${signs.title}${place ? `${place} · ` : ''}Parley`;
  $('threads').ariaCurrent = place && !state.open ? 'page' : null;
  $('only-unread').ariaPressed = `${Boolean(choiceOf('only-unread'))}`;
  Object.assign($('star'), { hidden: !sign, ariaPressed: `${Boolean(sign?.starred)}` });
  // On a phone, these buttons lead back to the sidebar, so they show its unread count.
  const { waits, personal } = signs.elsewhere;
  for (const node of [$('open-menu'), $('close-admin'), $('thread').querySelector('.close')]) {
    node?.classList.toggle('dot', waits);
    node?.setAttribute('data-count', personal > 99 ? '99+' : `${personal || ''}`);
  }
  $('open-menu').title = personal ? `${count(personal, 'unread message')} for you` : waits ? 'Unread messages' : '';
}

/**
 * goToUnread opens the next conversation or thread with unread messages, starting with the open conversation's threads.
 * @param {number} step
 */
export function goToUnread(step) {
  const all = step > 0 ? ordered : [...ordered].reverse();
  const at = all.findIndex((s) => s.open);
  const here = all[at]?.threads.find((t) => t.root > state.thread);
  const next = here
    ? all[at]
    : [...all.slice(at + 1), ...all.slice(0, at + 1)].find((s) => s.waits || s.threads.length > 0);
  if (!next) return toast('No unread messages.');
  const { root } = here ?? next;
  goTo(root ? linkToThread(next.c.id, root) : linkTo(next.c.id));
}

list.onkeydown = (event) => {
  const rows = [...list.querySelectorAll('a')];
  const at = rows.findIndex((row) => row === event.target);
  const to = { ArrowUp: at - 1, ArrowDown: at + 1, Home: 0, End: rows.length - 1 }[event.key];
  if (at < 0 || to === undefined || event.altKey) return;
  event.preventDefault();
  rows[to]?.focus();
};

/**
 * showRowMenu opens a conversation's menu after a click on its row's menu button or a right click on the row.
 * @param {MouseEvent} event
 */
async function showRowMenu(event) {
  const row = /** @type {Element} */ (event.target).closest(event.type === 'click' ? 'li > .more' : 'li:has(> .more)');
  if (!row) return;
  event.preventDefault();
  const id = Number(row.closest('li')?.firstElementChild?.id.slice(1));
  (await sidebarMenus()).showConversationMenu(id);
}

list.onclick = list.oncontextmenu = showRowMenu;
// parts/sections/dragging.js handles the rest of a drag.
list.ondragstart = ({ target, dataTransfer }) => {
  const id = target instanceof HTMLAnchorElement && target.id.slice(1);
  if (!(Number(id) > 0)) return;
  dataTransfer?.setData(DRAG_TYPE + id, '1');
  sidebarMenus();
};
// Only the focused row's menu button is a tab stop.
for (const [type, tabIndex] of Object.entries({ focusin: '0', focusout: '-1' }))
  list.addEventListener(type, ({ target }) =>
    /** @type {Element} */ (target).closest('li')?.querySelector('.more')?.setAttribute('tabindex', tabIndex),
  );
$('only-unread').onclick = () => toggleChoice('only-unread');
$('star').onclick = () => toggleChoice(`star:${state.open?.id}`);

on('counted', render);
on('pending', () => state.hasList && render());
onPeople(render);
on('ended', () => renderIcon(''));
on('opened', () => {
  renderLeads(signs.conversations.get(state.open?.id ?? 0));
  list.querySelector('a[aria-current]')?.scrollIntoView({ block: 'nearest' });
});
