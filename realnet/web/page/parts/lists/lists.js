// The dialogs that list messages: followed threads, the user's mentions, and the pins and files of a conversation. chat/activity_lists.js opens them.

/** @import { Child } from '../../lib/dom.js' */
import { button, el, fill, reconcile, showError } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { on, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { activityOf, onActivity, pin } from '../../chat/activity.js';
import { followedThreads } from '../../chat/activity_lists.js';
import { filesOf, renderBrief } from '../../chat/attachments.js';
import { isWritable, joined, pushedMessage } from '../../chat/conversations.js';
import { fetchAgain } from '../../chat/drafts.js';
import { isHidden } from '../../chat/hidden_mentions.js';
import { fileViews } from '../../chat/on_demand.js';
import { avatarOf, nameOf, titleOf } from '../../chat/people.js';
import { linkToMessage, linkToThread } from '../../chat/places.js';
import { renderOrigin } from '../../chat/row.js';
import { when } from '../../chat/text.js';

/** @typedef {{hit: Received.Hit, m: Received.Message, part?: number}} Item part: which of its files a row shows */
/**
 * @typedef {object} Kind
 * @property {(before: number) => Promise<{hits: Received.Hit[], next: number}>} fetch
 * @property {(items: Item[]) => Item[]} choose those that are shown, in their order
 * @property {(item: Item) => Element} render
 * @property {string} empty
 * @property {(items: Item[]) => string} [lacks] says what the whole list does not have
 */

/** @type {{items: Item[], render(): void, isShown(): boolean} | null} the list that was opened last */
let shown = null;

/** @param {Sent.ListMessages} query @returns {Kind['fetch']} */
const pages = (query) => async (before) => (await askNow({ listMessages: { ...query, before, limit: 50 } })).found;

/** @param {Item} item */
const hasText = ({ m }) => !m.unsent;

/** @param {Received.Message} m */
function isUnread(m) {
  const isBehindMark = m.seq > (joined().find((c) => c.id === m.conversation)?.read ?? Infinity);
  if (m.placement !== 'PLACEMENT_THREAD') return isBehindMark;
  const { following, read } = activityOf({ conversation: m.conversation, seq: m.replyTo });
  return following ? m.seq > read : isBehindMark && isHidden(m);
}

/** @param {() => boolean} isShown */
export const showThreads = (isShown) => show(isShown, {
  fetch: (before) => followedThreads(askNow, before),
  choose: (items) => items.filter(({ m }) => activityOf(m).following).sort((a, b) => {
    const [x, y] = [activityOf(a.m), activityOf(b.m)];
    return Number(y.unread > 0) - Number(x.unread > 0) || (y.lastReplyDate || b.m.date) - (x.lastReplyDate || a.m.date);
  }),
  render(item) {
    const { m } = item;
    const { replies, repliers, unread, lastReplyDate } = activityOf(m);
    return renderItem(item, linkToThread(m.conversation, m.seq),
      el('span.replies', el('span.faces', repliers.map((name) => avatarOf(name))), el('b', replies ? count(replies, 'reply', 'replies') : 'No replies yet'), ' ',
        unread && el('span.badge.mention', `${unread} new`), ' ', replies && el('small', el('span', 'Last reply '), when(lastReplyDate))));
  },
  empty: 'You follow no threads yet. You follow one when you begin it, reply in it, or are mentioned in it.',
});

/** @param {Received.Summary[]} rooms as they were before the list was read @returns {Kind['lacks']} */
const unlistedMentions = (rooms) => (items) => {
  const names = rooms.filter((c) => c.mentions > items.filter(({ m }) => m.conversation === c.id && m.seq > c.read).length).map(titleOf).join(', ');
  return names && `More unread mentions wait in ${names}. This list lacks those from before the servers were upgraded.`;
};

/** @param {() => boolean} isShown */
export const showMentions = (isShown) => show(isShown, {
  fetch: pages({ kind: 'LIST_KIND_MENTIONS' }),
  choose: (items) => items.filter(hasText),
  render: (item) => renderItem(item, linkToMessage(item.m), isUnread(item.m) && el('span.replies', el('span.badge.mention', 'new'))),
  lacks: unlistedMentions(joined().map((c) => ({ ...c }))),
  empty: 'Nobody has mentioned you yet. Messages with your name, with @channel or @here, and replies to you are listed here.',
});

/** @param {() => boolean} isShown */
export function showPins(isShown) {
  const c = state.open;
  return c && show(isShown, {
    fetch: pages({ kind: 'LIST_KIND_PINS', in: { id: c.id } }),
    choose: (items) => items.filter((item) => hasText(item) && activityOf(item.m).pinnedBy),
    render: (item) => renderItem(item, linkToMessage(item.m), el('small', 'Pinned by ', nameOf(activityOf(item.m).pinnedBy)), isWritable(c) && button('Unpin', () => {
      document.getElementById('dialog-title')?.focus(); // the button goes away
      pin(item.m, true).catch(showError);
    }, '.quiet')),
    empty: `Nothing is pinned in ${titleOf(c)}. Select a message and choose Pin to keep it here for everybody.`,
  });
}

/** @param {() => boolean} isShown */
export async function showFiles(isShown) {
  const c = state.open;
  const { renderListed } = await fileViews();
  return c && show(isShown, {
    fetch: pages({ kind: 'LIST_KIND_FILES', in: { id: c.id } }),
    choose: (items) => items.filter(hasText).flatMap((item) => filesOf(item.m).map((_, part) => ({ ...item, part }))),
    render: ({ hit, m, part = 0 }) => renderListed(filesOf(m)[part], { id: `listed${m.index}${part ? `-${part}` : ''}`, href: linkToMessage(m) },
      [nameOf(hit.author), ' · ', when(m.date)]),
    empty: `Nobody has shared a file in ${titleOf(c)} yet. Paste or drop one, or use the paperclip beside your message.`,
  });
}

/** show gives a list with its first page. @param {() => boolean} isShown @param {Kind} kind */
async function show(isShown, kind) {
  const [rows, hint, more] = [el('ul.rows.listed', { onkeydown: moveFocus }), el('p.hint', { role: 'status' }), el('div.buttons')];
  let next = 0;
  /** @type {NonNullable<typeof shown>} */
  const list = {
    items: [],
    isShown,
    render() {
      const items = kind.choose(list.items);
      reconcile(rows, items, ({ m, part }) => JSON.stringify([m.index, part, m.edited, activityOf(m)]), kind.render);
      fill(hint, !next && (kind.lacks?.(list.items) || (items.length === 0 && kind.empty)));
    },
  };
  async function extend() {
    let hits;
    do ({ hits, next } = await kind.fetch(next)); while (hits.length === 0 && next); // a page has only what the user may read now
    const known = new Set(list.items.map(({ m }) => m.index));
    const added = hits.flatMap((hit) => (hit.message && !known.has(hit.message.index) ? { hit, m: hit.message } : []));
    const hadFocus = more.contains(document.activeElement);
    list.items.push(...added);
    list.render();
    fill(more, next && button('Older ones', extend));
    if (hadFocus) (document.getElementById(`listed${added[0]?.m.index}`) ?? document.getElementById('dialog-title'))?.focus();
  }
  shown = list;
  await extend();
  return [rows, hint, more];
}

/** @param {Item} item @param {string} href @param {Child} below the text @param {Child} [beside] the link */
const renderItem = ({ hit, m }, href, below, beside) => el('li', el('a.stack', { id: `listed${m.index}`, href }, renderOrigin(hit, m),
  el('span.excerpt', renderBrief(m.unsent ? { ...m, body: '' } : m, '…')), below), beside);

/** @param {KeyboardEvent} event */
function moveFocus(event) {
  const row = /** @type {Element} */ (event.target).closest('li');
  const other = { ArrowUp: row?.previousElementSibling, ArrowDown: row?.nextElementSibling }[event.key];
  if (!other) return;
  event.preventDefault();
  other.querySelector('a')?.focus();
}

/** @param {number} conversation @param {number} seq */
const shownItem = (conversation, seq) => shown?.isShown() && shown.items.find(({ m }) => m.conversation === conversation && m.seq === seq);

onActivity((conversation, seq) => shownItem(conversation, seq) && shown?.render());

// An open list shows no text that was changed or taken back, or that the account may not see any more.
on('push', (push) => {
  const m = push.event.kind === 'EVENT_KIND_EDIT' && pushedMessage(push);
  const item = m && shownItem(m.conversation, m.seq);
  if (!m || !item) return;
  item.m = m;
  shown?.render();
});

// The page may have missed such events while it was offline.
on('listed', async () => {
  const list = shown;
  for (const item of list?.items ?? []) {
    const m = list?.isShown() && await fetchAgain(item.m.conversation, item.m).catch(() => undefined);
    if (!m || m.edited <= item.m.edited) continue;
    item.m = m;
    list?.render();
  }
});

/** @param {import('../../lib/state.js').IsErased} isGone */
function drop(isGone) {
  if (!shown) return;
  shown.items = shown.items.filter(({ m }) => !isGone(m));
  shown.render();
}

on('changed', (c) => c.gone && drop((m) => m.conversation === c.id));
on('erased', drop);
