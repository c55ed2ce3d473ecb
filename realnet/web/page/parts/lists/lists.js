// The message lists: the user's mentions and saved messages, and a conversation's pins and files.
// chat/activity_lists.js opens them in the side panel.

/** @import { Child } from '../../lib/dom.js' */
/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Item, Kind } from './live_list.js' */
import { button, el, load, showError } from '../../lib/dom.js';
import { on, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { activityOf, pin, takeActivity } from '../../chat/activity.js';
import { filesOf, renderBrief } from '../../chat/attachments.js';
import { isSaved, savedMessages, setSaved } from '../../chat/choices.js';
import { isWritable, joined, threadMessages } from '../../chat/conversations.js';
import { renderForwarded } from '../../chat/forward_previews.js';
import { keywordHits } from '../../chat/mentions.js';
import { fileViews } from '../../chat/on_demand.js';
import { closePanel, isOnScreen } from '../../chat/panel.js';
import { nameOf, titleOf } from '../../chat/people.js';
import { linkToMessage } from '../../chat/places.js';
import { renderOrigin } from '../../chat/row.js';
import { rootOf } from '../../chat/span.js';
import { timeOf, when } from '../../chat/text.js';
import { isUnseen } from '../../chat/waiting.js';
import { focusTitle, showList } from './live_list.js';

export { markAsRead, offerReadAll } from './read_all.js';
export { ThreadsView } from './threads.js';

const SAVED_PAGE = 20;

/**
 * The most recently opened list that belongs to a conversation.
 * @type {{part: HTMLElement, id: number, kindFor(c: Conversation): Kind} | null}
 */
let ofConversation = null;

/** @param {Sent.ListMessages} query @returns {Kind['fetch']} */
const pages = (query) => async (before) => (await askNow({ listMessages: { ...query, before, limit: 50 } })).found;

/** @param {Item} item */
const hasText = ({ m }) => !m.unsent;

/**
 * @param {Received.Summary[]} rooms the summaries from before the list was fetched
 * @param {Item[]} items
 */
function unlistedMentions(rooms, items) {
  const names = rooms
    .filter((c) => c.mentions > items.filter(({ m }) => m.conversation === c.id && m.seq > c.read).length)
    .map(titleOf)
    .join(', ');
  return (
    names &&
    `You have more unread mentions in ${names}. Mentions from before the servers were upgraded are not listed here.`
  );
}

/** @param {HTMLElement} part */
export function showMentions(part) {
  /**
   * The mentions that were unread when listed. They stay at the top once read, so that no row moves under the pointer.
   * @type {Set<number>}
   */
  const wereNew = new Set();
  let rooms = joined();
  return showList(part, {
    fetch(before) {
      if (!before) rooms = joined();
      return pages({ kind: 'LIST_KIND_MENTIONS' })(before);
    },
    choose(items) {
      for (const { m } of items) if (isUnseen(m)) wereNew.add(m.index);
      return items.filter(hasText).sort((a, b) => Number(wereNew.has(b.m.index)) - Number(wereNew.has(a.m.index)));
    },
    mayHave: (m) => m.mention === 'MENTION_YES' || m.body.includes('@') || (m.replyTo > 0 && !rootOf(m)) || !m.author,
    render: (item) =>
      renderItem(item, linkToMessage(item.m), [
        keywordHits.describe(item.m) && el('small.keywords', keywordHits.describe(item.m)),
        isUnseen(item.m) && el('span.replies', el('span.badge.mention', 'new')),
      ]),
    lacks: (items) => unlistedMentions(rooms, items),
    empty:
      'No mentions yet. Replies to you, your keywords, and mentions of you, your user groups, @channel or @here will appear here.',
  });
}

/**
 * fetchSaved fetches a saved message. It unsaves a message that is gone or that the account can no longer read.
 * @param {import('../../chat/choices.js').Reference} saved
 * @returns {Promise<Received.Hit[]>}
 */
async function fetchSaved(saved) {
  const reply = await askNow({ history: { conversation: saved.conversation, after: saved.seq - 1, limit: 1 } }).catch(
    (error) => {
      if (!/^E_(NO_SUCH_|NOT_MEMBER)/.test(error.code)) throw error;
    },
  );
  const t = reply?.thread;
  const m = t && threadMessages(t).find(({ seq, unsent }) => seq === saved.seq && !unsent);
  if (t && m) return [{ message: m, author: m.name, in: t.room || (t.memberA === state.me.uid ? t.nameB : t.nameA) }];
  // Remove the message from the saved list. If that fails, it is retried the next time the list opens.
  setSaved(saved, false).catch(() => {});
  return [];
}

/** @param {HTMLElement} part */
export function showSaved(part) {
  let all = savedMessages();
  return showList(part, {
    has: isSaved,
    async fetch(from) {
      if (!from) all = savedMessages();
      const to = from + SAVED_PAGE;
      return { hits: (await Promise.all(all.slice(from, to).map(fetchSaved))).flat(), next: to < all.length ? to : 0 };
    },
    choose: (items) => items.filter((item) => hasText(item) && isSaved(item.m)),
    render: (item) =>
      renderItem(
        item,
        linkToMessage(item.m),
        null,
        removal('Done', () => setSaved(item.m, false)),
      ),
    empty: 'No saved messages. Choose Save message in a message’s menu to keep it here. Only you can see this list.',
  });
}

/**
 * removal creates a button that removes its row from the list.
 * @param {string} label
 * @param {() => Promise<unknown>} remove
 */
const removal = (label, remove) =>
  button(
    label,
    () => {
      focusTitle(); // move the focus, because the button is about to disappear
      remove().catch(showError);
    },
    '.quiet',
  );

/** @param {HTMLElement} part @param {(c: Conversation) => Kind} kindFor */
function showOfConversation(part, kindFor) {
  if (!state.open || !isOnScreen(part)) return null;
  ofConversation = { part, id: state.open.id, kindFor };
  return showList(part, kindFor(state.open));
}

// When the user opens another conversation, switch the visible list of pins or files to that conversation.
on('opened', () => {
  if (!ofConversation || !isOnScreen(ofConversation.part) || ofConversation.id === state.open?.id) return;
  if (!state.open?.id) return closePanel();
  const { part, kindFor } = ofConversation;
  // Use a new element, so that a late response for the previous conversation can't fill it.
  const own = el('div.parts');
  part.replaceWith(own);
  load(own, async () => showOfConversation(own, kindFor));
});

/** @param {HTMLElement} part */
export const showPins = (part) =>
  showOfConversation(part, (c) => ({
    fetch: pages({ kind: 'LIST_KIND_PINS', in: { id: c.id } }),
    choose: (items) => items.filter((item) => hasText(item) && activityOf(item.m).pinnedBy),
    has: (m) => m.conversation === c.id && takeActivity(m).pinnedBy !== '',
    render: (item) =>
      renderItem(
        item,
        linkToMessage(item.m),
        el('small', 'Pinned by ', nameOf(activityOf(item.m).pinnedBy)),
        isWritable(c) && removal('Unpin', () => pin(item.m, true)),
      ),
    empty: `No pinned messages in ${titleOf(c)}. Choose Pin in a message’s menu to keep it here for everyone.`,
  }));

/** @param {HTMLElement} place */
export async function showFiles(place) {
  const { renderListed } = await fileViews();
  return showOfConversation(place, (c) => ({
    fetch: pages({ kind: 'LIST_KIND_FILES', in: { id: c.id } }),
    choose: (items) => items.filter(hasText).flatMap((item) => filesOf(item.m).map((_, part) => ({ ...item, part }))),
    mayHave: (m) => m.conversation === c.id && filesOf(m).length > 0,
    render: ({ hit, m, part = 0 }) =>
      renderListed(filesOf(m)[part], { id: `listed${m.index}${part ? `-${part}` : ''}`, href: linkToMessage(m) }, [
        nameOf(hit.author),
        ' · ',
        timeOf(m.date, when),
      ]),
    empty: `No files have been shared in ${titleOf(c)} yet. Paste or drop a file, or use the paperclip next to the message field.`,
  }));
}

/**
 * @param {Item} item
 * @param {string} href
 * @param {Child} below the content below the text
 * @param {Child} [beside] the content next to the link
 */
const renderItem = ({ hit, m }, href, below, beside) =>
  el(
    'li',
    el(
      'a.stack',
      { id: `listed${m.index}`, href },
      renderOrigin(hit, m),
      el('span.excerpt', renderBrief(m.unsent ? { ...m, body: '' } : m, '…')),
      !m.unsent && renderForwarded(m.body),
      below,
    ),
    beside,
  );
