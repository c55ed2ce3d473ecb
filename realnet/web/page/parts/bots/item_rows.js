// Shows private replies, notices and unfinished forms among a timeline's messages. A notice counts as unread until it
// has been on screen.

/** @import { TimelineRow } from '../../chat/timeline_rows.js' */
/** @import { View } from '../../chat/view.js' */
/** @import { Item } from './items.js' */
import { button, el, fill, speak, toast } from '../../lib/dom.js';
import { emit, on, state } from '../../lib/state.js';
import { joined } from '../../chat/conversations.js';
import { REMINDER_AUTHOR, authorOf, avatarOf, labelOf } from '../../chat/people.js';
import { linkToThread } from '../../chat/places.js';
import { isPresent } from '../../chat/presence.js';
import { clock, dateAndTime, plainText, renderText } from '../../chat/text.js';
import { recount, unreadNotices } from '../../chat/waiting.js';
import { isWanted } from './answers.js';
import { drawButtons } from './buttons.js';
import { continueForm, discard, unfinishedForms } from './forms.js';
import { markItem, onItems, privateItems } from './items.js';

const LOOK_MS = 500;

/**
 * The IDs of the notices that stay at the end of their conversation, because their place wasn't loaded while they were
 * unread.
 * @type {Set<number>}
 */
const strays = new Set();
/** @type {WeakSet<View>} */
const openedViews = new WeakSet();
/** @type {Set<number>} */
const marking = new Set();
let lookTimer = 0;

/** @param {Item} item */
const isUnread = (item) => item.kind === 'PRIVATE_KIND_NOTICE' && !item.seen;

/**
 * placeIn returns the sequence number that an item follows in a view, or -1 if the view doesn't show it.
 * @param {View} view
 * @param {Item} item
 */
function placeIn(view, item) {
  const { root, span } = view;
  // A form outlives its conversation, and can then be continued from any other.
  const isAnywhere = item.form && !joined().some(({ id }) => id === item.conversation);
  if (!isAnywhere && item.conversation !== view.conversation.id) return -1;
  const end = view.hasEnd() ? Infinity : -1;
  if (item.form) return !root || root === item.thread ? end : -1;
  const isLoaded = (item.after >= span.from || span.from <= view.first()) && (item.after <= span.to || view.hasEnd());
  if (item.thread === root && isLoaded) return item.after;
  const isInOpenThread = item.thread > 0 && item.thread === state.thread;
  if (isUnread(item) && !root && !isInOpenThread) strays.add(item.id);
  return strays.has(item.id) && !root ? end : -1;
}

/** @param {Item} item @param {Element} node */
function render(item, node) {
  const { id, version, botName: name, date, text, form, blocks } = item;
  const isNotice = item.kind === 'PRIVATE_KIND_NOTICE';
  const controls = el('div.bot-buttons');
  const article = el(
    'article.private',
    avatarOf(isNotice ? REMINDER_AUTHOR : name),
    el(
      'header',
      el('b', isNotice ? authorOf(REMINDER_AUTHOR, false) : authorOf(name, true)),
      el('time', { title: dateAndTime(date) }, clock(date)),
      el('small', 'Only you can see this', !form && [' · ', button('Dismiss', () => markItem(item, true), '.link')]),
    ),
    form && el('p', 'Unfinished form: ', el('bdi', form.title)),
    !form && (isNotice ? el('p', text) : renderText(text)),
    controls,
  );
  if (form)
    fill(
      controls,
      el(
        'div',
        button('Continue', () => continueForm(item)),
        button('Discard', () => discard(item)),
      ),
    );
  else if (blocks)
    drawButtons(controls, { item: id, index: version, version, name, buttons: blocks.buttons }, `private${id}`);
  if (isNotice) article.dataset.notice = `${id}`;
  return fill(node, article);
}

/** @param {Item} item */
async function markSeen(item) {
  marking.add(item.id);
  // After a failure the notice stays unread until the next reload, instead of being retried forever.
  await markItem(item, false).catch(() => {});
}

/**
 * look marks the unread notices that the user can see. It polls while there are any, because much can uncover them.
 * @param {boolean} [reveals] whether to scroll up to a notice, which the unread indicator would otherwise not lead to
 */
function look(reveals) {
  clearTimeout(lookTimer);
  const isLooking = isPresent() && !document.hidden && document.hasFocus();
  const unread = privateItems()?.filter(isUnread) ?? [];
  if (unread.length > 0) lookTimer = setTimeout(look, LOOK_MS);
  for (const item of unread) {
    for (const node of document.querySelectorAll(`[data-notice="${item.id}"]`)) {
      const top = node.closest('.scroller')?.getBoundingClientRect().top ?? 0;
      if (reveals && node.getBoundingClientRect().top < top) node.scrollIntoView({ block: 'center' });
      const { x, y, width, height } = node.getBoundingClientRect();
      if (reveals || !isLooking || !node.contains(document.elementFromPoint(x + width / 2, y + height / 2))) continue;
      if (!marking.has(item.id)) markSeen(item);
    }
  }
}

on('rows', (rows, view) => {
  const items = privateItems()?.filter(({ kind }) => /REPLY|NOTICE/.test(`${kind}`)) ?? [];
  const tops = unfinishedForms().filter((item, i, all) => all.findLastIndex((f) => f.trigger === item.trigger) === i);
  for (const item of [...items, ...tops]) {
    const after = placeIn(view, item);
    if (after < 0) continue;
    const next = rows.find((row) => typeof row !== 'string' && 'follows' in row && row.seq > after);
    if (next) Object.assign(next, { follows: false });
    /** @type {TimelineRow} */
    const row = {
      seq: `private${item.id}`,
      facts: [item.version, item.state, state.zoneChanges],
      render: (node) => render(item, node),
    };
    rows.splice(next ? rows.indexOf(next) : rows.length, 0, row);
  }
  if (!openedViews.has(view)) requestAnimationFrame(() => look(true));
  openedViews.add(view);
});

onItems((list, before) => {
  unreadNotices.splice(0, Infinity, ...list.filter(isUnread).map((item) => item.conversation));
  recount();
  if (state.open) emit('changed', state.open);
  look();
  for (const item of list) {
    if (!before || item.kind === 'PRIVATE_KIND_FORM' || before.some((old) => old.version === item.version)) continue;
    const bot = labelOf(item.botName);
    const isInClosedThread = item.thread > 0 && item.thread !== state.thread;
    if (isInClosedThread && isWanted(item) && !isUnread(item))
      toast(el('a', { href: linkToThread(item.conversation, item.thread) }, `${bot} has replied to you in a thread.`));
    else if (item.conversation === state.open?.id) speak(`Only you can see this. ${bot}: ${plainText(item.text)}`);
  }
});
