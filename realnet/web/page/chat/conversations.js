// Caches the conversation summaries that servers send, and looks up conversations by ID or name.

/** @import { Refusal } from '../net/refusals.js' */
import { toast } from '../lib/dom.js';
import { count } from '../lib/numbers.js';
import { emit, isGroup, isRoom, on, state, stored } from '../lib/state.js';
import { ask, askAhead, askNow } from '../net/connection.js';
import { unsentTexts } from '../net/sender.js';
import { erasing } from './on_demand.js';
import { REMINDER_AUTHOR, askAbout, hasAccount, labelOf, othersIn, personOf } from './people.js';
import { day } from './text.js';
import { markOf } from './unread.js';

/**
 * A conversation's summary. index is the log index at which it was current. gone means that the account can't see the
 * conversation, and deleted that it no longer exists. awaited is set only for a placeholder (see awaited.js).
 * @typedef {Received.Summary & {index: number, gone: boolean, deleted?: boolean, awaited?: {address: string, why:
 *   string}}} Conversation
 */
/**
 * A message with its author's name. pending is set for a message that is still in the outbox, and is its outbox ID.
 * @typedef {Received.Message & {name: string, pending?: string}} Message
 */
/**
 * A conversation's notification level. An empty string means the default.
 * @typedef {'' | 'all' | 'mentions' | 'mute'} Alerts
 */

/**
 * The summaries by conversation ID.
 * @type {Map<number, Conversation>}
 */
const summaries = new Map();

/**
 * NO_CONVERSATION is the placeholder that a timeline or composer uses until it is given a conversation.
 * @type {Conversation}
 */
export const NO_CONVERSATION = {
  id: 0,
  name: '',
  partner: 0,
  guests: 0,
  first: 0,
  last: 0,
  lastIndex: 0,
  member: false,
  owner: false,
  read: 0,
  unread: 0,
  mentions: 0,
  topic: '',
  members: 0,
  private: false,
  archived: false,
  unreadReplies: 0,
  group: false,
  sharedHistory: false,
  ownersOnly: false,
  autoJoin: false,
  repliesOnly: false,
  added: false,
  erased: 0,
  retentionSec: 0,
  index: 0,
  gone: false,
};

/**
 * isNewsOf reports whether a received summary describes the conversation that is shown. A DM or group DM has no ID
 * until its first message, so it is matched by partner or name. A group DM must also be writable, because a closed one
 * may have the same name as a new one.
 * @param {Conversation} c
 * @param {Conversation} shown
 */
export const isNewsOf = (c, shown) =>
  shown.id
    ? c.id === shown.id
    : shown.group
      ? c.name === shown.name && isWritable(c)
      : shown.partner > 0 && c.partner === shown.partner;

/** @param {Conversation} c */
export const isWritable = (c) => (isRoom(c) || c.group ? c.member && !c.archived : hasAccount(c.name));

/** @param {number} id @param {number} [seq] */
export const linkTo = (id, seq) => `#/c/${id}${seq ? `/${seq}` : ''}`;

/**
 * unreadIn returns the servers' unread count for a conversation, excluding thread replies. waiting.js has the counts
 * that are displayed.
 * @param {Received.Summary} c
 */
export const unreadIn = (c) => markOf(c).unread;

/**
 * keptFor formats a retention period, such as "90 days". Only API clients set periods that aren't whole days.
 * @param {number} seconds
 */
export const keptFor = (seconds) => (seconds % 86400 ? count(seconds, 'second') : count(seconds / 86400, 'day'));

export const joined = () => [...summaries.values()].filter((c) => c.member);

/**
 * messageOf returns a message with its author's name filled in. A deleted message has an empty body.
 * @param {Received.Message} m
 * @param {Received.Push | Received.Thread} from
 * @param {string} nameInRoom
 * @returns {Message}
 */
function messageOf(m, from, nameInRoom) {
  // The servers post reminders in the user's DM with themselves.
  const isReminder = !m.author && from.memberA === from.memberB;
  const direct = isReminder ? REMINDER_AUTHOR : m.author === from.memberA ? from.nameA : from.nameB;
  return {
    ...m,
    name: from.room ? nameInRoom : direct,
    body: m.unsent ? '' : m.body,
  };
}

/** @param {Received.Push} push */
export const pushedMessage = (push) => push.message && messageOf(push.message, push, push.author);

/** @param {Received.Thread} thread */
export const threadMessages = (thread) => thread.messages.map((m, i) => messageOf(m, thread, thread.authors[i]));

/**
 * take caches a conversation's summary unless a newer one is known. The summary of an inaccessible conversation
 * contains only its ID.
 * @param {Received.Summary} summary
 * @param {number} index
 */
function take(summary, index) {
  const known = summaries.get(summary.id);
  if (known && known.index > index) return;
  const name = summary.name || known?.name || '#';
  const c = {
    ...summary,
    index,
    name,
    group: isGroup({ name }),
    gone: !summary.name,
  };
  summaries.set(c.id, c);
  if (state.open && isNewsOf(c, state.open)) state.open = c;
  emit('changed', c);
}

/** @param {number} [after] */
const listQuery = (after) => ({ listConversations: { after, groups: true } });

export async function loadConversations() {
  const missing = new Set(joined().map((c) => c.id));
  /** @type {import('../net/connection.js').AnswerTo<'listConversations'> | undefined} */
  let reply;
  do {
    reply = await ask(listQuery(reply?.listing.conversations.at(-1)?.id));
    for (const c of reply.listing.conversations) {
      missing.delete(c.id);
      take(c, reply.index);
    }
  } while (reply.listing.more);
  for (const id of missing) {
    const c = summaries.get(id);
    take(c && !c.private ? { ...c, member: false } : { ...NO_CONVERSATION, id }, reply.index);
  }
}

/**
 * findConversation returns the conversation with an ID. In an outage it doesn't wait, and either returns the cached
 * summary or throws.
 * @param {number} id
 */
export async function findConversation(id) {
  const known = summaries.get(id);
  if (!known || (!known.member && state.online)) {
    const reply = await askNow({ listConversations: { only: { id } } });
    take(reply.listing.conversations[0], reply.index);
  }
  return summaries.get(id);
}

// checkOpenGroup asks the server whether the open group DM was closed because a member's account was deleted. No event
// announces that.
export async function checkOpenGroup() {
  const c = state.open;
  if (!c?.id || !c.group || !isWritable(c) || othersIn(c).every(personOf)) return;
  await refreshConversation(c.id);
}

/**
 * refreshConversation refetches a summary after a change that no event announces. It ignores a failure.
 * @param {number} id
 */
export async function refreshConversation(id) {
  const reply = await askNow({ listConversations: { only: { id } } }).catch(() => null);
  if (reply) take(reply.listing.conversations[0], reply.index);
}

/**
 * findNamed looks up a room by its current or a former name, or a group DM by its member list.
 * @param {string} name
 */
async function findNamed(name) {
  const known = joined().find((c) => c.name === name && !c.archived);
  if (known && !state.online) return known;
  const {
    listing: {
      conversations: [c],
    },
    index,
  } = await askNow({ listConversations: { only: { name } } });
  take(c, index);
  return summaries.get(c.id);
}

/** @param {string} list */
async function findGroup(list) {
  const refusal = await findNamed(list).catch((/** @type {Refusal} */ error) => error);
  if (!(refusal instanceof Error)) return refusal;
  if (refusal.code !== 'E_NO_SUCH_MESSAGE') throw refusal;
  const keys = [...new Set(`${list},${state.me.name}`.toLowerCase().split(','))].sort();
  // Fetch the accounts, because the group's name uses their canonical spelling.
  await askAbout(keys, askNow);
  return {
    ...NO_CONVERSATION,
    name: keys.map((key) => personOf(key)?.name ?? key).join(),
    group: true,
    private: true,
    member: true,
    members: keys.length,
    first: 1,
  };
}

/**
 * findDrafted returns a new conversation that already has a draft or pending message, so that the user can continue it
 * offline. A conversation can't be started offline, because only a server knows whether a name has been reused.
 * @param {string} name
 */
async function findDrafted(name) {
  if (joined().some((c) => c.name === name)) return undefined;
  const line = (await unsentTexts().catch(() => [])).find(({ to, conversation }) => to === name && !conversation);
  if (!line && !stored(`draft ${name}`)) return undefined;
  const c = {
    ...NO_CONVERSATION,
    name,
    partner: Number((line?.command?.send ?? line?.command?.schedule)?.toUid ?? personOf(name)?.uid ?? 0),
    group: isGroup({ name }),
    member: true,
    first: 1,
  };
  return c.partner || c.group ? c : undefined;
}

/**
 * findPerson returns the conversation with one account or several ("ada,bob"), even if it has no messages yet. It also
 * accepts "#room".
 * @param {string} name
 */
export async function findPerson(name) {
  if (isRoom({ name })) return findNamed(name);
  const begun = !state.online && (await findDrafted(name));
  if (begun) return begun;
  if (isGroup({ name })) return findGroup(name);
  const known = joined().find((c) => !isRoom(c) && c.name.toLowerCase() === name.toLowerCase());
  if (known && !state.online) return known;
  const { thread: t } = await askNow({ history: { with: name, latest: true, limit: 1 } });
  if (t.conversation) return findConversation(t.conversation);
  const [partner, spelled] = t.memberA === state.me.uid ? [t.memberB, t.nameB] : [t.memberA, t.nameA];
  return { ...NO_CONVERSATION, name: spelled, partner, member: true, first: 1 };
}

/**
 * alertsOf returns the notification level that the user chose for a conversation. parts/notifications/account.js stores
 * it.
 * @param {number} id
 */
export const alertsOf = (id) =>
  /** @type {Alerts} */ (stored(`level ${id}`) || stored(`alerts ${id}`) || stored(`all ${id}`));

on('returning', () => askAhead(listQuery()));
on('summary', take);

on('push', (push) => {
  const { kind } = push.event;
  if (kind === 'EVENT_KIND_REMOVED') erasing().then((loaded) => loaded.tellRemoved(push));
  const partner = push.memberA === state.me.uid ? push.nameB : push.nameA;
  if (kind === 'EVENT_KIND_UNDELIVERABLE') toast(`Your latest messages were not delivered to ${labelOf(partner)}.`);
  if (push.recreated)
    toast(`${partner} is a new account. A previous account with that name was deleted on ${day(push.recreated)}.`);
});
