// The actions on a message. With a mouse or keyboard, a toolbar shows the common actions and a menu shows all of them.
// On a touch screen the menu opens as a bottom sheet, because a toolbar would cover the text.

/** @import { Act, Row } from './row.js' */
import {
  afterClose,
  button,
  closeDialog,
  confirm,
  dialog,
  el,
  focusKeeper,
  icon,
  placeDialog,
  redraw,
  showError,
  theDialog,
} from '../lib/dom.js';
import { isTouchScreen } from '../lib/touch.js';
import { aboutMessage, runNow } from '../net/sender.js';
import { emojiKey, isCustom, pin, react, recentEmoji } from './activity.js';
import { ALARM } from './activity_lists.js';
import { copyOf, renderBrief } from './attachments.js';
import { setSaved } from './choices.js';
import { copyLink, copyText } from './copy_link.js';
import { asCustom } from './custom_emoji.js';
import { erasing, finding, picking, scheduling } from './on_demand.js';
import { labelOf } from './people.js';
import { goTo } from './places.js';
import { dayAndTime } from './text.js';

const PIN = 'M7 3h6M8 3v5l-3 4h10l-3-4V3M10 12v5';
const BIN = 'M4 6h12M8 6V3h4v3M5.5 6l1 11h7l1-11';

export const ACTIONS = {
  react: {
    label: 'Add a reaction',
    lines: 'M17 10a7 7 0 1 1-7-7M7 12a3.5 3.5 0 0 0 6 0M7.5 8v.2M12 8v.2M16 2v4M14 4h4',
  },
  thread: { label: 'Reply in thread', lines: 'M3 4h14v10H9l-4 3v-3H3zM7 7.5h6M7 10.5h4' },
  reply: { label: 'Quote', lines: 'M4 4v12M8 6h9M8 10h9M8 14h5' },
  pin: { label: 'Pin', lines: PIN },
  unpin: { label: 'Unpin', lines: `${PIN}M3 3l14 14` },
  markUnread: { label: 'Mark unread', lines: 'M3 5h14v10H3zM3 6l7 5 7-5' },
  forward: { label: 'Forward', lines: 'M12 4l5 5-5 5M17 9H9a6 6 0 0 0-6 6' },
  copyText: { label: 'Copy text', lines: 'M7 7h10v10H7zM13 7V3H3v10h4' },
  copyLink: { label: 'Copy link', lines: 'M8 12l4-4M9 6l2-2a3.5 3.5 0 0 1 5 5l-2 2M11 14l-2 2a3.5 3.5 0 0 1-5-5l2-2' },
  save: { label: 'Save message', lines: 'M5 3h10v14l-5-4-5 4z' },
  unsave: { label: 'Remove from Saved', lines: 'M5 3h10v14l-5-4-5 4zM8 8h4' },
  remind: { label: 'Remind me', lines: ALARM },
  edit: { label: 'Edit', lines: 'M3 17l1-4 9-9 3 3-9 9zM11 6l3 3' },
  unsend: { label: 'Delete', lines: BIN },
  report: { label: 'Report', lines: 'M5 17V3h10l-2 4 2 4H5' },
  remove: { label: 'Remove', lines: BIN },
  more: { label: 'More actions', lines: 'M4 9.5h1v1H4zM9.5 9.5h1v1h-1zM15 9.5h1v1h-1z' },
};

/** @typedef {keyof typeof ACTIONS} Action */

// Matches narrow and touch screens, on which a tap opens the action sheet. activity.css uses the same media query.
const forFingers = matchMedia('(max-width: 700px), (pointer: coarse)');
let hadKeyboard = false; // whether the on-screen keyboard was open at the last pointerdown

// hasKeyboard infers from the viewport height whether the on-screen keyboard is open. No browser reports this, and a
// field keeps the focus when the keyboard is dismissed.
const hasKeyboard = () =>
  document.activeElement?.localName === 'textarea' &&
  isTouchScreen() &&
  (visualViewport?.height ?? innerHeight) < 0.65 * screen.height;

/** @param {Row} row @param {Action} action @param {Act} act */
function perform(row, action, act) {
  if (action === 'react') return pickReaction(row);
  if (action === 'more') return showSheet(row, act);
  if (action === 'unsend') return takeBack(row);
  if (action === 'thread') return goTo(row.thread);
  if (action === 'copyLink') return copyLink(row.link);
  if (action === 'copyText') return copyText(copyOf(row));
  if (action === 'forward') return finding().then((loaded) => loaded.offerForward(row));
  if (action === 'remind') return scheduling().then((loaded) => loaded.remindOf(row));
  if (action === 'save' || action === 'unsave') return void setSaved(row, action === 'save').catch(showError);
  if (action === 'report' || action === 'remove') return erasing().then((loaded) => loaded[action](row));
  return action === 'pin' || action === 'unpin' ? void pin(row, action === 'unpin').catch(showError) : act(action);
}

/**
 * takeBack asks for confirmation and then deletes the user's own message.
 * @param {{conversation: number, seq: number, index: number}} m
 * @param {() => unknown} [agreed]
 */
export const takeBack = (m, agreed) =>
  confirm(
    'Delete this message?',
    'The message and its files will be deleted for everyone. This cannot be undone. Copies may remain in backups.',
    'Delete',
    () => {
      agreed?.();
      return runNow({ unsend: { in: { id: m.conversation }, seq: m.seq } }, null, aboutMessage(m));
    },
  );

/**
 * refocusOnClose calls refocus if the focus is lost when the dialog closes. The browser can't restore it, because the
 * toolbar is hidden by then and the row may have been re-rendered.
 * @param {() => void} refocus
 */
export function refocusOnClose(refocus) {
  const isLost = () => document.activeElement === document.body || theDialog().contains(document.activeElement);
  afterClose(() => isLost() && refocus());
}

/** @param {Row} row */
async function pickReaction(row) {
  const from = document.activeElement?.getBoundingClientRect();
  const refocus = focusKeeper();
  const { showPicker } = await picking();
  if (theDialog().open) return;
  refocusOnClose(refocus);
  showPicker(from, (emoji) => {
    refocus();
    react(row, emoji, false).catch(showError);
  });
}

/** @param {string} emoji */
const renderEmoji = (emoji) =>
  isCustom(emoji) ? asCustom(el('bdi.name', emoji), emoji.slice(1, -1)) : el('span.emoji', emoji);

/**
 * toggle creates a button that adds or removes the user's reaction.
 * @param {Row} row
 * @param {string} emoji
 */
function toggle(row, emoji) {
  const mine = row.reactions.some((r) => r.mine && emojiKey(r.emoji) === emojiKey(emoji));
  return el(
    'button',
    { ariaPressed: `${mine}`, onclick: () => react(row, emoji, mine).catch(showError) },
    renderEmoji(emoji),
  );
}

/** @param {Row} row @param {number} n */
const quickReactions = (row, n) =>
  (row.actions.includes('react') ? recentEmoji().slice(0, n) : []).map((emoji) =>
    Object.assign(toggle(row, emoji), { className: 'quiet quick', ariaLabel: `React with ${emoji}` }),
  );

/** @param {Action} action @param {() => unknown} run */
const iconButton = (action, run) =>
  Object.assign(button([icon(ACTIONS[action].lines), el('span.unseen', ACTIONS[action].label)], run, '.quiet'), {
    title: ACTIONS[action].label,
  });

/**
 * @param {Row} row
 * @param {string} id the ID of the message's element
 */
export function renderReactions(row, id) {
  const mayReact = row.actions.includes('react') && !row.notice;
  return (
    row.reactions.length > 0 &&
    el(
      'div.reactions',
      row.reactions.map(({ emoji, n, who }) => {
        const node = Object.assign(toggle(row, emoji), {
          id: `${id}-${emojiKey(emoji)}`,
          className: 'roving',
          title: `${who} reacted with ${emoji}`,
        });
        if (!mayReact) Object.assign(node, { ariaDisabled: 'true', onclick: null });
        node.append(` ${n} `, el('span.who', who));
        return node;
      }),
      mayReact &&
        Object.assign(
          iconButton('react', () => pickReaction(row)),
          { className: 'add', tabIndex: -1 },
        ),
    )
  );
}

/**
 * inBar selects the toolbar's actions: react, one kind of reply and one other, plus "more" if any remain.
 * @param {Action[]} actions
 * @returns {Action[]}
 */
function inBar(actions) {
  const first = (/** @type {Action[]} */ ...wanted) => wanted.filter((action) => actions.includes(action)).slice(0, 1);
  const usual = [...first('react'), ...first('thread', 'reply'), ...first('edit', 'copyLink')];
  return usual.length < actions.length ? [...usual, 'more'] : usual;
}

/**
 * Each message element's toolbar and most recently rendered row.
 * @type {WeakMap<Element, {row: Row, bar: HTMLElement}>}
 */
const offers = new WeakMap();

/** @param {{row: Row, bar: HTMLElement}} offer @param {Act} act */
const drawBar = (offer, act) =>
  redraw(offer.bar, (keep) => [
    quickReactions(offer.row, 1).map((node) =>
      keep([node.ariaLabel, node.ariaPressed], () => Object.assign(node, { tabIndex: -1 })),
    ),
    inBar(offer.row.actions).map((action) =>
      keep(action, () => iconButton(action, () => perform(offer.row, action, act))),
    ),
  ]);

/**
 * offerActions returns a message's toolbar, which is rendered lazily on first hover or focus.
 * @param {HTMLElement} message
 * @param {Row} row
 * @param {Act} act
 */
export function offerActions(message, row, act) {
  const offer = offers.get(message) ?? { row, bar: el('div.actions') };
  offer.row = row;
  if (offer.bar.firstChild) drawBar(offer, act);
  if (offers.has(message)) return offer.bar;
  offers.set(message, offer);
  for (const type of ['focusin', 'pointerenter']) message.addEventListener(type, () => drawBar(offer, act));
  message.onpointerdown = () => {
    hadKeyboard = hasKeyboard();
  };
  // A tap opens the action sheet, unless it only dismisses the on-screen keyboard.
  message.onclick = (event) => {
    const isControl = /** @type {Element} */ (event.target).closest('a[href], button, .avatar');
    if (forFingers.matches && !isControl && !hadKeyboard && !`${getSelection()}` && offer.row.actions.length > 0)
      showSheet(offer.row, act);
  };
  return offer.bar;
}

/** @param {Row} row @param {Act} act */
function showSheet(row, act) {
  const from = document.activeElement?.getBoundingClientRect();
  const message = document.activeElement?.closest('article');
  const refocus = message ? focusKeeper() : () => {};
  const run = (/** @type {Action} */ action) => () => {
    closeDialog();
    refocus();
    return perform(row, action, act);
  };
  dialog(
    labelOf(row.name),
    el(
      'div.sheet.choice',
      { onkeydown: moveInSheet },
      el('time', dayAndTime(row.date)),
      el('p.quote', row.absent || renderBrief(row)),
      row.actions.includes('react') &&
        el(
          'div.quicks',
          quickReactions(row, 5).map((node) => {
            node.addEventListener('click', closeDialog);
            return node;
          }),
          iconButton('react', run('react')),
        ),
      row.actions
        .filter((action) => action !== 'react')
        .map((action) => button([icon(ACTIONS[action].lines), ACTIONS[action].label], run(action), `.quiet.${action}`)),
      row.reactions.length > 0 &&
        el(
          'ul',
          { ariaLabel: 'Reactions' },
          row.reactions.map(({ emoji, who }) => el('li', renderEmoji(emoji), el('span', who))),
        ),
    ),
  );
  placeDialog(from);
  message?.classList.add('acting');
  theDialog().addEventListener('close', () => message?.classList.remove('acting'), { once: true });
  refocusOnClose(refocus);
  if (!isTouchScreen()) sheetItems()[0]?.focus();
}

const sheetItems = () => /** @type {HTMLElement[]} */ ([...theDialog().querySelectorAll('.sheet > button')]);

/** @param {KeyboardEvent} event */
export function moveInSheet(event) {
  const items = sheetItems();
  const i = items.findIndex((item) => item === event.target);
  const to = { ArrowUp: i - 1, ArrowDown: (i + 1) % items.length, Home: 0, End: -1 }[event.key];
  if (to === undefined) return;
  event.preventDefault();
  items.at(to)?.focus();
}

// A tap outside the sheet closes it.
theDialog().addEventListener('click', ({ target, clientX: x, clientY: y }) => {
  const { left, right, top, bottom } = theDialog().getBoundingClientRect();
  if (target === theDialog() && theDialog().querySelector('.sheet') && (x < left || x > right || y < top || y > bottom))
    closeDialog();
});
