// The list of conversations, and the counts in it and in the title. Servers do the counting.

import { $, button, el, reconcile, toast } from '../lib/dom.js';
import { count } from '../lib/numbers.js';
import { emit, isGroup, isRoom, knowsLevel7, on, state, stored } from '../lib/state.js';
import { ask, askNow } from '../net/connection.js';
import { Refusal } from '../net/refusals.js';
import { erasing } from './on_demand.js';
import { askAbout, avatarOf, hasAccount, headingOf, isOnline, labelOf, onPeople, othersIn, personOf, titleOf } from './people.js';
import { day } from './text.js';

/** @typedef {Received.Summary & {index: number, gone: boolean, deleted?: boolean}} Conversation index: when the summary was true; gone: the account may not see it; deleted: nobody can */
/** @typedef {Received.Message & {name: string, day: string}} Message */
/** @typedef {ReturnType<typeof counted>} Item */
/** @typedef {'' | 'all' | 'mentions' | 'mute'} Alerts which messages of a conversation notify; empty: the default */

/** @type {Map<number, Conversation>} by id */
const summaries = new Map();

/**
 * NO_CONVERSATION is what a timeline or a composer has until it is shown one.
 * @type {Conversation}
 */
export const NO_CONVERSATION = {
  id: 0, name: '', partner: 0, guests: 0, first: 0, last: 0, lastIndex: 0, member: false, owner: false, read: 0, unread: 0, mentions: 0,
  topic: '', members: 0, private: false, archived: false, unreadReplies: 0, group: false, sharedHistory: false, ownersOnly: false, autoJoin: false,
  repliesOnly: false, added: false, erased: 0, retentionSec: 0, index: 0, gone: false,
};

/**
 * isNewsOf says whether c is a later summary of shown. A conversation with a person or a group gets its id with the first message.
 * A closed group may have the name of a new one.
 * @param {Conversation} c @param {Conversation} shown
 */
export const isNewsOf = (c, shown) => (shown.id ? c.id === shown.id : shown.group ? c.name === shown.name && isWritable(c) : shown.partner > 0 && c.partner === shown.partner);

/** @param {Conversation} c */
export const isWritable = (c) => (isRoom(c) || c.group ? c.member && !c.archived : hasAccount(c.name));

/** @param {number} id @param {number} [seq] */
export const linkTo = (id, seq) => `#/c/${id}${seq ? `/${seq}` : ''}`;

/** unreadIn leaves out the replies that only threads show. A server of version 0.2 knows of none. @param {Received.Summary} c */
export const unreadIn = (c) => c.unread - (c.unreadReplies || 0);

/** keptFor is "90 days". Only programs set parts of a day. @param {number} seconds */
export const keptFor = (seconds) => (seconds % 86400 ? count(seconds, 'second') : count(seconds / 86400, 'day'));

export const joined = () => [...summaries.values()].filter((c) => c.member);

/**
 * messageOf gives a message its author's name. One that was taken back has no body.
 * @param {Received.Message} m @param {Received.Push | Received.Thread} from @param {string} nameInRoom @returns {Message}
 */
function messageOf(m, from, nameInRoom) {
  const direct = m.author === from.memberA ? from.nameA : from.nameB;
  return { ...m, name: from.room ? nameInRoom : direct, body: m.unsent ? '' : m.body, day: new Date(m.date).toDateString() };
}

/** @param {Received.Push} push */
export const pushedMessage = (push) => push.message && messageOf(push.message, push, push.author);

/** @param {Received.Thread} thread */
export const threadMessages = (thread) => thread.messages.map((m, i) => messageOf(m, thread, thread.authors[i]));

/** The summary of a conversation that is gone has only the id. @param {Received.Summary} summary @param {number} index */
function take(summary, index) {
  const known = summaries.get(summary.id);
  if (known && known.index > index) return;
  const name = summary.name || known?.name || '#';
  const c = { ...summary, index, name, group: isGroup({ name }), gone: !summary.name };
  summaries.set(c.id, c);
  if (state.open && isNewsOf(c, state.open)) state.open = c;
  emit('changed', c);
}

export async function loadConversations() {
  const missing = new Set(joined().map((c) => c.id));
  /** @type {import('../net/connection.js').AnswerTo<'listConversations'> | undefined} */
  let reply;
  do {
    reply = await ask({ listConversations: { after: reply?.listing.conversations.at(-1)?.id, groups: knowsLevel7() || undefined } });
    for (const c of reply.listing.conversations) {
      missing.delete(c.id);
      take(c, reply.index);
    }
  } while (reply.listing.more);
  for (const id of missing) {
    const c = summaries.get(id);
    take(c && !c.private ? { ...c, member: false } : { ...NO_CONVERSATION, id }, reply.index);
  }
  renderList();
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

/** findNamed asks for a room by its name or an old one, or for a group. @param {string} name */
async function findNamed(name) {
  const known = joined().find((c) => c.name === name && !c.archived);
  if (known && !state.online) return known;
  const { listing: { conversations: [c] }, index } = await askNow({ listConversations: { only: { name } } });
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
  return { ...NO_CONVERSATION, name: keys.map((key) => personOf(key)?.name ?? key).join(), group: true, private: true, member: true, members: keys.length, first: 1 };
}

/**
 * findPerson gives the conversation with an account or with several ("ada,bob"), even if nothing was said in it yet. It also finds "#room".
 * @param {string} name
 */
export async function findPerson(name) {
  if (isRoom({ name })) return findNamed(name);
  if (isGroup({ name })) return findGroup(name);
  const known = joined().find((c) => !isRoom(c) && c.name.toLowerCase() === name.toLowerCase());
  if (known && !state.online) return known;
  const { thread: t } = await askNow({ history: { with: name, latest: true, limit: 1 } });
  if (t.conversation) return findConversation(t.conversation);
  const [partner, spelled] = t.memberA === state.me.uid ? [t.memberB, t.nameB] : [t.memberA, t.nameA];
  return { ...NO_CONVERSATION, name: spelled, partner, member: true, first: 1 };
}

/** alertsOf is what the user has chosen for a conversation. parts/notifications/account.js stores it. @param {number} id */
export const alertsOf = (id) => /** @type {Alerts} */ (stored(`level ${id}`) || stored(`alerts ${id}`) || stored(`all ${id}`));

/** levelOf says what notifies. Without a choice, a room notifies of mentions, but counts all messages. @param {{id: number, name: string}} c */
export const levelOf = (c) => alertsOf(c.id) || (isRoom(c) ? 'mentions' : 'all');

// badgeCount is the number on the icon, as State.Badge in core/chat has it.
export const badgeCount = () => joined().reduce((sum, c) => sum + { all: Math.max(unreadIn(c), c.mentions), mentions: c.mentions, mute: 0 }[levelOf(c)], 0);

/** @param {Conversation} c */
function counted(c) {
  const alerts = alertsOf(c.id);
  return {
    ...c, alerts, unread: alerts && alerts !== 'all' ? 0 : unreadIn(c), mentions: alerts === 'mute' ? 0 : c.mentions, open: c.id === state.open?.id,
    title: titleOf(c), online: isOnline(c.name), guest: personOf(c.name)?.guest,
  };
}

export function renderList() {
  const all = joined().map(counted);
  const rooms = all.filter(isRoom).sort((a, b) => Number(a.archived) - Number(b.archived) || a.name.localeCompare(b.name));
  const people = all.filter((c) => !isRoom(c)).sort((a, b) => b.lastIndex - a.lastIndex);
  renderSection('rooms', rooms, state.me.guest ? '' : 'Find a room', 'add-room');
  renderSection('people', people, 'Write to somebody', 'add-person');

  const unread = all.reduce((sum, c) => sum + Math.max(c.unread, c.mentions), 0);
  const mentioned = all.reduce((sum, c) => sum + c.mentions, 0);
  const counts = unread ? `(${unread}${mentioned ? `, @${mentioned}` : ''}) ` : '';
  document.title = `${counts}${state.open ? `${titleOf(state.open)} · ` : ''}Parley`;
  $('open-menu').classList.toggle('dot', all.some((c) => !c.open && c.unread + c.mentions > 0));
  emit('counted');
}

/** @param {string} id @param {Item[]} list @param {string} hint @param {string} adder */
function renderSection(id, list, hint, adder) {
  if (list.length > 0) reconcile($(id), list, (c) => [c.id, c.title, c.online, c.guest, c.unread, c.mentions, c.alerts, c.open, c.archived].join(), renderItem);
  else reconcile($(id), [hint], String, () => (hint ? el('li', button(hint, () => $(adder).click(), '.quiet')) : el('li.hint', 'A member can add you to rooms.')));
}

/** @param {Item} c */
function renderItem(c) {
  const note = (c.archived && 'archived') || (c.alerts === 'mute' && 'muted') || (c.private && !c.group && 'private') || (c.guest && 'guest');
  const spoken = [c.title, note, c.online && 'online', c.unread && `${c.unread} unread`, c.mentions && count(c.mentions, 'mention')].filter(Boolean).join(', ');
  return el('li', el(c.unread + c.mentions > 0 ? 'a.unread' : 'a',
    { id: `c${c.id}`, href: linkTo(c.id), title: c.title, ariaCurrent: c.open ? 'page' : null }, el('span.unseen', spoken), el('span.seen', { ariaHidden: 'true' },
    isRoom(c) ? el('span.hash', '#') : c.group ? el('span.avatar.several', `${othersIn(c).length}`) : avatarOf(c.name, true),
    isRoom(c) ? el('bdi.name', c.name.slice(1)) : el('span.name', headingOf(c)),
    note && el('small', note),
    c.mentions && el('span.badge.mention', `@${c.mentions}`),
    c.unread && el('span.badge', c.unread > 999 ? '999+' : `${c.unread}`))));
}

let rendering = 0;

on('summary', (summary, index) => {
  take(summary, index);
  rendering ||= setTimeout(() => {
    rendering = 0;
    renderList();
  });
});

onPeople(renderList);

on('push', (push) => {
  const { kind } = push.event;
  if (kind === 'EVENT_KIND_REMOVED') erasing().then((loaded) => loaded.tellRemoved(push));
  const partner = push.memberA === state.me.uid ? push.nameB : push.nameA;
  if (kind === 'EVENT_KIND_UNDELIVERABLE') toast(`Your last messages did not reach ${labelOf(partner)}.`);
  if (push.recreated) toast(`${partner} is a new account. An earlier one of that name was deleted on ${day(push.recreated)}.`);
});
