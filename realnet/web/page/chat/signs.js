// signsOf computes all unread indicators ("signs"): those in the sidebar, the title, the icons, Threads and Mentions.
//
// The invariant is that everything unread has an indicator, and every indicator leads to something that the user hasn't
// seen. TestSignsFollowTheRule checks it.

/** @import { Alerts, Conversation } from './conversations.js' */
/** @import { Mention, Unread } from './unread.js' */
import { countsAll, markOf, streamKey } from './unread.js';

/**
 * A thread that the user follows.
 * @typedef {{conversation: number, root: number, read: number, unread: number, lastReply: number}} Followed
 */
/**
 * Facts contains everything that the unread indicators are computed from.
 * @typedef {object} Facts
 * @property {number} me
 * @property {Conversation[]} conversations the conversations that the user is a member of
 * @property {Map<string, Followed>} threads the followed threads, keyed by streamKey
 * @property {Unread} unread
 * @property {Set<number>} seen the log indexes of the replies that this tab has displayed, needed because an unfollowed
 *   thread has no read mark
 * @property {(id: number) => Alerts} alertsOf
 * @property {(key: string) => string} choiceOf
 * @property {{conversation: number, root: number}[]} drafts
 * @property {number[]} [unreadNotices] the conversation of each unread notice about a failed click or command
 * @property {number} open the ID of the open conversation, or 0
 */
/**
 * The unread indicators of one conversation.
 * @typedef {ReturnType<typeof signOf>} Sign
 */

/** @template T @param {T[]} list @param {(item: T) => number | boolean} amount */
export const sum = (list, amount) => list.reduce((total, item) => total + Number(amount(item)), 0);

/** @param {Facts} facts */
export function signsOf(facts) {
  const withNews = [...facts.threads.values()].filter((t) => t.unread);
  const all = facts.conversations.map((c) =>
    signOf(
      c,
      withNews.filter((t) => t.conversation === c.id),
      facts,
    ),
  );
  const loud = all.filter((s) => !s.muted);
  const [total, addressed, badge] = [
    sum(loud, (s) => s.total),
    sum(loud, (s) => (s.c.name[0] === '#' ? s.mentions : s.total)), // every message in a DM counts like a mention
    sum(loud, (s) => s.personal),
  ];
  const others = all.filter((s) => !s.open);
  return {
    conversations: new Map(all.map((s) => [s.c.id, s])),
    threads: sum(all, (s) => s.threads.length),
    mentions: sum(all, (s) => s.mentions),
    title: total ? `(${total}${addressed ? `, @${addressed}` : ''}) ` : '',
    badge, // the badge count on the installed app's icon
    icon: badge ? 'personal' : total || loud.some((s) => s.added) ? 'unread' : '',
    // The indicator on the button that opens the sidebar on a phone.
    elsewhere: {
      waits: others.some((s) => s.waits) || all.some((s) => s.threads.length > 0),
      personal: sum(others, (s) => (s.muted ? s.mentions : s.personal)),
    },
  };
}

/**
 * hasUnread reports whether marking a conversation as read would change anything. A muted one shows no indicator.
 * @param {Sign} sign
 */
export const hasUnread = ({ c, waits, threads }) => waits || threads.length > 0 || markOf(c).unread > 0;

/**
 * isNewMention reports whether the user has yet to see a message that mentions them. For a reply in a followed thread,
 * the thread's own read marker decides.
 * @param {Mention} m
 * @param {Conversation} c
 * @param {Pick<Facts, 'threads' | 'seen'>} facts
 */
export function isNewMention(m, c, { threads, seen }) {
  if (m.placement !== 'PLACEMENT_THREAD') return m.seq > c.read;
  const thread = threads.get(streamKey(c.id, m.replyTo));
  return thread ? thread.unread > 0 && m.seq > thread.read : m.seq > c.read && !seen.has(m.index);
}

/**
 * countIn counts a conversation's unread messages. It counts each message once, even though a reply may also be a
 * mention and also appear in the conversation.
 * @param {Conversation} c
 * @param {Followed[]} withNews
 * @param {boolean} all
 * @param {Facts} facts
 */
function countIn(c, withNews, all, facts) {
  const listed = facts.unread.mentions.filter((m) => m.conversation === c.id);
  const inThreads = listed.filter((m) => m.placement === 'PLACEMENT_THREAD');
  const fresh = inThreads.filter((m) => isNewMention(m, c, facts));
  const unfollowed = fresh.filter((m) => !facts.threads.has(streamKey(c.id, m.replyTo)));
  const mentionsOutside = Math.max(c.mentions - sum(inThreads, (m) => m.seq > c.read), 0);
  const threads = withNews
    .map((t) => ({
      root: t.root,
      ...facts.unread.count(c, t.root, t),
      mentioned: fresh.some((m) => m.replyTo === t.root),
    }))
    .filter((t) => t.n);
  const inBoth = threads.flatMap((t) => t.waiting.filter((m) => m.inBoth));
  const inThreadsOnly = sum(threads, (t) => t.n) - inBoth.length;
  // The unread thread replies that aren't already included in the conversation's message count below.
  const replies = inThreadsOnly + (all ? 0 : inBoth.length);
  const messages = all ? facts.unread.count(c, 0, markOf(c)).n : 0;
  const notices = sum(facts.unreadNotices ?? [], (id) => id === c.id);
  const personal =
    notices +
    mentionsOutside +
    unfollowed.length +
    inThreadsOnly +
    sum(inBoth, ({ seq }) => !listed.some((m) => m.seq === seq));
  return {
    messages: messages + notices,
    replies,
    threads,
    personal,
    mentions: mentionsOutside + fresh.length,
    total: Math.max(all ? messages + notices + replies + unfollowed.length : 0, personal),
    // The thread to open for the unread messages. It is 0 if the conversation itself has any, or if there are none.
    root: messages || mentionsOutside ? 0 : (fresh.at(-1)?.replyTo ?? threads.at(0)?.root ?? 0),
  };
}

/**
 * @param {Conversation} c
 * @param {Followed[]} withNews the conversation's followed threads that have unread replies
 * @param {Facts} facts
 */
function signOf(c, withNews, facts) {
  const { choiceOf } = facts;
  const alerts = facts.alertsOf(c.id);
  const [isRoom, muted, open] = [c.name[0] === '#', alerts === 'mute', c.id === facts.open];
  const { messages, replies, mentions, threads, total, personal, root } = countIn(
    c,
    withNews,
    countsAll(alerts) || choiceOf(`unread:${c.id}`) === `${c.read}`,
    facts,
  );
  const showsReplies = !isRoom && !muted; // a room's replies are counted under Threads instead
  const unread = messages + (showsReplies ? replies : 0);
  // The "new" badge of a room that the user was added to is cleared once they have opened it. The + 1 allows for a
  // system notice that follows the join. In a private room, any number can follow, but the history starts at the join.
  const wasOpened = (c.private ? Math.min(c.first, c.read) : c.read) <= parseInt(choiceOf(`opened:${c.id}`)) + 1;
  const added = Boolean(c.added) && !muted && !c.archived && !wasOpened;
  const waits = unread + mentions > 0 || added;
  const drafts = facts.drafts.filter((d) => d.conversation === c.id && (d.root || !open)).map((d) => d.root);
  const closed = choiceOf(`closed:${c.id}`) === `${c.last}`;
  return {
    c,
    open,
    muted,
    unread,
    mentions,
    added,
    waits,
    drafts,
    total,
    root,
    // The number of unread messages that trigger a notification at the conversation's notification level, unless it is
    // muted.
    personal: (alerts || (isRoom ? 'mentions' : 'all')) === 'all' ? total : personal,
    threads: threads.map((t) => ({ root: t.root, n: t.n, inList: showsReplies || t.mentioned })),
    starred: Boolean(choiceOf(`star:${c.id}`)),
    listed: open || waits || drafts.length > 0 || !(closed || choiceOf('only-unread')),
  };
}
