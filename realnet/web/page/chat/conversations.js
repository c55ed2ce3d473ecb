// The summaries of conversations, as servers give them, and finding a conversation by its id or name.

import { supports } from '../lib/capabilities.js';
import { toast } from '../lib/dom.js';
import { count } from '../lib/numbers.js';
import { emit, isGroup, isRoom, on, state, stored } from '../lib/state.js';
import { ask, askAhead, askNow } from '../net/connection.js';
import { Refusal } from '../net/refusals.js';
import { unsentTexts } from '../net/sender.js';
import { erasing } from './on_demand.js';
import { REMINDER_AUTHOR, askAbout, hasAccount, labelOf, othersIn, personOf } from './people.js';
import { day } from './text.js';
import { markOf } from './unread.js';

/**
 * @typedef {Received.Summary & {index: number, gone: boolean, deleted?: boolean}} Conversation
 *   index: when the summary was true; gone: the account may not see it; deleted: nobody can
 */
/**
 * @typedef {Received.Message & {name: string, pending?: string}} Message
 *   pending: it is only a text of the outbox, whose line has this id
 */
/** @typedef {'' | 'all' | 'mentions' | 'mute'} Alerts which messages of a conversation notify; empty: the default */

/** @type {Map<number, Conversation>} by id */
const summaries = new Map();

/**
 * NO_CONVERSATION is what a timeline or a composer has until it is shown one.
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
 * isNewsOf says whether c is a later summary of shown.
 * A conversation with a person or a group gets its id with the first message.
 * A closed group may have the name of a new one.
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
 * unreadIn is the servers' count for the conversation itself. What the user is shown is in waiting.js.
 * @param {Received.Summary} c
 */
export const unreadIn = (c) => markOf(c).unread;

/** keptFor is "90 days". Only programs set parts of a day. @param {number} seconds */
export const keptFor = (seconds) => (seconds % 86400 ? count(seconds, 'second') : count(seconds / 86400, 'day'));

export const joined = () => [...summaries.values()].filter((c) => c.member);

/**
 * messageOf gives a message its author's name. One that was taken back has no body.
 * @param {Received.Message} m
 * @param {Received.Push | Received.Thread} from
 * @param {string} nameInRoom
 * @returns {Message}
 */
function messageOf(m, from, nameInRoom) {
  // The servers write reminders into the conversation with oneself.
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
 * The summary of a conversation that is gone has only the id.
 * Below feature level 8, the sign for added could not be ended.
 * @param {Received.Summary} summary
 * @param {number} index
 */
function take(summary, index) {
  const known = summaries.get(summary.id);
  if (known && known.index > index) return;
  const name = summary.name || known?.name || '#';
  const c = {
    ...summary,
    added: summary.added && supports('addedBadge'),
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
const listQuery = (after) => ({ listConversations: { after, groups: supports('groupConversations') || undefined } });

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
 * findConversation answers at once without a connection: with what the page knows, or with an error.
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

// checkOpenGroup finds out whether a deleted account has closed the open group DM, because no event announces that.
export async function checkOpenGroup() {
  const c = state.open;
  if (!c?.id || !c.group || !isWritable(c) || othersIn(c).every(personOf)) return;
  const reply = await askNow({ listConversations: { only: { id: c.id } } }).catch(() => null);
  if (reply) take(reply.listing.conversations[0], reply.index);
}

/** findNamed asks for a room by its name or an old one, or for a group. @param {string} name */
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
  if (refusal.code !== 'E_NO_SUCH_MESSAGE' && refusal.code !== 'E_NO_SUCH_USER') throw refusal;
  const keys = [...new Set(`${list},${state.me.name}`.toLowerCase().split(','))].sort();
  await askAbout(keys, askNow); // the group's name will have the accounts' own spelling
  // Below feature level 7, servers take the list for one name.
  if (refusal.code === 'E_NO_SUCH_USER') throw keys.every(personOf) ? new Refusal('E_OLDER_SERVER') : refusal;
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
 * findDrafted lets a first message go on without a connection. None can begin so: only a server knows of namesakes.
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
 * findPerson gives the conversation with an account or with several ("ada,bob"), even if nothing was said in it yet.
 * It also finds "#room".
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
 * alertsOf is what the user has chosen for a conversation. parts/notifications/account.js stores it.
 * @param {number} id
 */
export const alertsOf = (id) =>
  /** @type {Alerts} */ (stored(`level ${id}`) || stored(`alerts ${id}`) || stored(`all ${id}`));

/**
 * levelOf says what notifies. Without a choice, a room notifies of mentions, but counts all messages.
 * @param {{id: number, name: string}} c
 */
export const levelOf = (c) => alertsOf(c.id) || (isRoom(c) ? 'mentions' : 'all');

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
