// Finds the users, group DMs and rooms that match typed text. Cached results are returned immediately, even offline,
// and the server's results are added when they arrive.

/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Option } from './list.js' */
import { el, isolated } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { isRoom, sleep, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { outage } from '../../net/outage.js';
import { isWritable, joined, linkTo } from '../../chat/conversations.js';
import { avatarOf, everybody, labelOf, othersIn, personOf, titleOf, updateDirectory } from '../../chat/people.js';
import { fold } from '../../chat/text.js';
import { accountsInList } from '../../chat/typed_names.js';
import { allUserGroups } from '../../chat/usergroups.js';
import { signs } from '../../chat/waiting.js';

/**
 * countOf returns a single unread count, for places without room for separate message and mention counts.
 * @param {{id: number}} c
 */
function countOf({ id }) {
  const sign = signs.conversations.get(id);
  return sign ? Math.max(sign.unread, sign.mentions) : 0;
}

/**
 * An autocomplete option with its ranking keys. near marks a member of the current conversation, or one of the user's
 * own conversations.
 * @typedef {Option & {href: string, fit: number, near: boolean, lastIndex: number}} Name
 */
/** @template T @typedef {{items: T[], more: boolean}} Page */

export const EXACT = 0;
const BEGINNING = 1;
const PART = 2; // matches the start of a later word, such as ops in dev-ops
const INSIDE = 3;
const NONE = 4;

// The number of names per query. If there are more, the server is also queried for each typed prefix.
const PAGE = 500;
const NAMED_MEMBERS = 4; // members listed in a user group's row
const WAIT_MS = 2000; // how long a key press waits for the server's results

const BROADCASTS = { here: 'members who are online', channel: 'all members', everyone: 'all members' };

/**
 * The latest responses to the autocomplete queries that don't depend on the typed text, such as a room's members. All
 * lists share them.
 * @type {Map<string, Page<unknown>>}
 */
const known = new Map();

/**
 * fitOf returns how well the best of several names matches the typed text, from EXACT to NONE.
 * @param {string} typed
 * @param {string[]} names
 */
function fitOf(typed, ...names) {
  const part = fold(typed);
  return Math.min(
    ...names.map(fold).map((name) => {
      if (name.startsWith(part)) return name === part ? EXACT : BEGINNING;
      if (name.split(/[\s._・-]/).some((word) => word.startsWith(part))) return PART;
      return /..|\p{sc=Han}/u.test(part) && name.includes(part) ? INSIDE : NONE;
    }),
  );
}

/** @param {string} name an account name */
const calledOf = (name) => personOf(name)?.displayName || name;

/** @param {Name} a @param {Name} b */
export const byFit = (a, b) =>
  Number(a.weak) - Number(b.weak) ||
  Number(b.near) - Number(a.near) ||
  a.fit - b.fit ||
  b.lastIndex - a.lastIndex ||
  a.label.localeCompare(b.label);

/** @param {Name[]} names */
const best = (names) =>
  names
    .filter((n) => n.fit < NONE)
    .map((n) => ({ ...n, weak: n.fit === INSIDE }))
    .sort(byFit);

/** @param {Received.Summary} c @param {number} fit @returns {Name} */
const roomOption = (c, fit) => ({
  text: c.name,
  label: c.name.slice(1),
  icon: () => el('span.hash', '#'),
  note: c.member ? (c.private ? 'private' : '') : 'not joined',
  href: linkTo(c.id),
  unread: countOf(c),
  fit,
  near: c.member,
  lastIndex: c.lastIndex,
});

/**
 * broadcasts returns the options @here, @channel and @everyone. They rank after members who match equally well.
 * @param {string} typed
 * @param {Conversation} c
 */
const broadcasts = (typed, c) =>
  Object.entries(isRoom(c) || c.group ? BROADCASTS : {})
    .map(([name, note], i) => ({
      text: `@${name}`,
      label: name,
      icon: () => el('span.hash', '@'),
      note,
      href: '',
      unread: 0,
      fit: fitOf(typed, name),
      near: true,
      lastIndex: -2 - i,
    }))
    .filter(({ fit }) => fit <= BEGINNING);

/** @param {Received.UserGroupMember[]} members */
function whoIsMeant(members) {
  const size = count(members.length, 'member');
  const labels = members.slice(0, NAMED_MEMBERS).map((member) => labelOf(member.name));
  if (members.length > NAMED_MEMBERS) labels.push('…');
  return members.length > 0 ? `${size}: ${labels.join(', ')}` : size;
}

/**
 * userGroupOptions returns the options for user groups. They rank after members who match equally well.
 * @param {string} typed
 */
const userGroupOptions = (typed) =>
  allUserGroups().map(({ name, description, members }) => ({
    text: `@${name.toLowerCase()}`,
    label: name,
    icon: () => el('span.hash.usergroup', '@'),
    note: [whoIsMeant(members), description && isolated(description)].filter(Boolean).join(' · '),
    href: '',
    unread: 0,
    fit: fitOf(typed, name),
    near: true,
    lastIndex: -1.5,
  }));

// A Directory supplies the options for one open list, and sends each query at most once.
export class Directory {
  /**
   * The responses to queries for a typed prefix.
   * @type {Map<string, Page<unknown>>}
   */
  #answers = new Map();
  /** @type {Set<string>} */
  #asked = new Set();
  /** @type {Set<Promise<unknown>>} */
  #pending = new Set();
  #changed;

  /** @param {() => unknown} changed called when more results have arrived */
  constructor(changed) {
    this.#changed = changed;
  }

  get isAsking() {
    return this.#pending.size > 0;
  }

  async answered() {
    const late = sleep(WAIT_MS).then(() => true);
    while (this.isAsking) if ((await Promise.race([late, Promise.all(this.#pending)])) === true) return;
  }

  /**
   * people returns the users that match the typed text, with the given conversation's members first. Without a
   * conversation, the user's DM partners come first.
   * @param {string} typed
   * @param {Conversation} [c]
   */
  people(typed, c) {
    const accounts = this.#list('people', typed, async (prefix) => {
      const { page } = await askNow({ list: { prefix, limit: PAGE } });
      return { items: page.names, more: page.more };
    });
    // Refresh the directory, because no event announces new accounts or display names.
    this.#ask(this.#answers, 'display names', () => updateDirectory(askNow).then(() => ({ items: [], more: false })));
    const partners = new Map(
      joined()
        .filter((o) => !isRoom(o) && !o.group && isWritable(o))
        .map((o) => [o.name, o]),
    );
    const members = c && this.#members(c);
    const names = new Set([...accounts, ...everybody().map((p) => p.name), ...partners.keys(), ...(members ?? [])]);
    return best([
      // In a message, @channel is a mention even if an old account has that name.
      ...[...names]
        .filter((name) => !c || !Object.hasOwn(BROADCASTS, name.toLowerCase()))
        .map((name) => {
          const [partner, isMe, label] = [partners.get(name), name === state.me.name, calledOf(name)];
          const isAbsent = members && !members.has(name);
          // In a message, only an account name counts as an exact match.
          const fit = Math.min(fitOf(typed, name), Math.max(fitOf(typed, label), c ? BEGINNING : EXACT));
          return {
            text: `@${name}`,
            label,
            icon: () => avatarOf(name, true),
            note: [label !== name && `@${name}`, isMe ? 'you' : isAbsent && 'not in this conversation']
              .filter(Boolean)
              .join(' · '),
            href: partner ? linkTo(partner.id) : `#/to/${name}`,
            unread: c ? 0 : partner && countOf(partner),
            fit,
            near: members ? !isAbsent : Boolean(partner),
            lastIndex: isMe ? -1 : (partner?.lastIndex ?? 0),
          };
        }),
      ...(c ? [...userGroupOptions(typed), ...broadcasts(typed, c)] : []),
    ]);
  }

  /**
   * groups returns the user's group DMs in which every typed word matches a member, and a new one if the words name
   * several people and are not the start of one person's name.
   * @param {string} typed
   */
  groups(typed) {
    const { accounts, unknown } = accountsInList(typed, everybody());
    const named = unknown.length > 0 ? [] : accounts.filter((name) => name !== state.me.name).sort();
    const isNamed = (/** @type {Conversation} */ c) =>
      c.group && !c.archived && othersIn(c).sort().join() === named.join();
    const fresh = {
      text: named.join(),
      label: named.map(calledOf).join(', '),
      icon: () => el('span.avatar.several', `${named.length + 1}`),
      note: 'new group DM',
      href: `#/to/${named.join()}`,
      unread: 0,
      fit: EXACT,
      near: true,
      lastIndex: 0,
    };
    const startsName = everybody().some((p) => fold(p.displayName).startsWith(fold(typed)));
    return best([
      ...(named.length > 1 && !startsName && !joined().some(isNamed) ? [fresh] : []),
      ...joined()
        .filter((c) => c.group && !c.archived)
        .map((c) => {
          const names = othersIn(c).flatMap((name) => [name, calledOf(name)]);
          return {
            text: c.name,
            label: titleOf(c),
            icon: () => el('span.avatar.several', `${othersIn(c).length + 1}`),
            href: linkTo(c.id),
            unread: countOf(c),
            fit: isNamed(c)
              ? EXACT
              : Math.max(typed ? PART : BEGINNING, ...typed.split(/[\s,]+/).map((word) => fitOf(word, ...names))),
            near: true,
            lastIndex: c.lastIndex,
          };
        }),
    ]);
  }

  /**
   * rooms returns the matching rooms, with joined rooms first.
   * @param {string} typed the typed name, without #
   */
  rooms(typed) {
    const listed = this.#list('rooms', typed, async (prefix) => {
      const before =
        prefix &&
        `#${prefix.replace(/.$/su, (last) => `${String.fromCodePoint((last.codePointAt(0) ?? 1) - 1)}\u{10ffff}`)}`;
      const { listing } = await askNow({ listRooms: { after: before, limit: prefix ? 20 : PAGE } });
      return { items: listing.conversations, more: listing.more };
    });
    // Take the user's membership from the live conversation list and not from the cached response, because they may
    // have left a room since.
    const others = listed.filter((c) => !c.private).map((c) => ({ ...c, member: false }));
    const byID = new Map([...others, ...joined().filter(isRoom)].map((c) => [c.id, c]));
    const rooms = best(
      [...byID.values()].filter((c) => !c.archived).map((c) => roomOption(c, fitOf(typed, c.name.slice(1)))),
    );
    const renamed = rooms.some((room) => room.fit <= BEGINNING) ? undefined : this.#formerly(typed);
    if (!renamed) return rooms;
    return [
      { ...roomOption(renamed, EXACT), note: `was #${typed}`, weak: false },
      ...rooms.filter((room) => room.text !== renamed.name),
    ];
  }

  /**
   * formerly returns the room that a former name redirects to. Former names can't be listed, so the name must be
   * complete.
   * @param {string} typed
   */
  #formerly(typed) {
    if (!/^[^\s,]{1,80}$/u.test(typed)) return undefined;
    return this.#ask(this.#answers, `old ${typed}`, async () => {
      const { listing } = await askNow({ listConversations: { only: { name: `#${typed}` } } });
      return { items: listing.conversations.filter((c) => !c.archived), more: false };
    })?.items[0];
  }

  /** @param {Conversation} c @returns {Set<string> | undefined} */
  #members(c) {
    if (!isRoom(c)) return new Set([...(c.group ? othersIn(c) : [c.name]), state.me.name]);
    const page = this.#ask(known, `members ${c.id}`, async () => {
      const { listing } = await askNow({ listMembers: { room: { id: c.id } } });
      return { items: listing.members.map((m) => m.name), more: false };
    });
    return page && new Set(page.items);
  }

  /** @template T @param {string} kind @param {string} typed @param {(prefix: string) => Promise<Page<T>>} fetch */
  #list(kind, typed, fetch) {
    const first = this.#ask(known, kind, () => fetch(''));
    const prefix = kind === 'rooms' ? typed.normalize().toLowerCase() : fold(typed);
    if (first?.more && prefix) this.#ask(this.#answers, `${kind} ${prefix}`, () => fetch(prefix));
    const further = [...this.#answers]
      .filter(([key]) => key.startsWith(kind))
      .map(([, page]) => /** @type {Page<T>} */ (page));
    return [first, ...further].flatMap((page) => page?.items ?? []);
  }

  /**
   * ask returns the cached response for a query, if any. It also starts the query, once for each autocomplete list, to
   * refresh that response.
   * @template T
   * @param {typeof known} answers
   * @param {string} key
   * @param {() => Promise<Page<T>>} fetch
   */
  #ask(answers, key, fetch) {
    if (!this.#asked.has(key) && !outage()) {
      this.#asked.add(key);
      // Errors are ignored, and the list shows the results that it has.
      /** @type {Promise<unknown>} */
      const asking = fetch()
        .then(
          (page) => answers.set(key, page),
          () => {},
        )
        .then(() => {
          this.#pending.delete(asking);
          this.#changed();
        });
      this.#pending.add(asking);
    }
    return /** @type {Page<T> | undefined} */ (answers.get(key));
  }
}
