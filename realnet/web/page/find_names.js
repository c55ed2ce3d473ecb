// The people and rooms that fit what is typed. What the page knows comes at once, also without a connection; a server adds the rest.

/** @import { Conversation } from './conversations.js' */
/** @import { Option } from './find_list.js' */
import { askNow } from './connection.js';
import { isWritable, joined, linkTo } from './conversations.js';
import { avatar, el } from './dom.js';
import { isRoom, sleep, state } from './state.js';

/** @typedef {Option & {href: string, fit: number, near: boolean, lastIndex: number}} Name near: a member, or a conversation of the user's */
/** @template T @typedef {{items: T[], more: boolean}} Page */

export const EXACT = 0;
const BEGINNING = 1;
const PART = 2; // the beginning of a later part, as in dev-ops
const INSIDE = 3;
const NONE = 4;

const PAGE = 500; // names that are asked for at once. If there are more, the server is also asked for each beginning
const WAIT_MS = 2000; // so long a key waits for the server

/** @type {Map<string, Page<unknown>>} the last answers that depend on no typed text */
const known = new Map();

/** @param {string} text */
const fold = (text) => text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();

/** fitOf says how well the best of somebody's names fits. @param {string} typed @param {string[]} names */
function fitOf(typed, ...names) {
  const part = fold(typed);
  return Math.min(...names.map(fold).map((name) => {
    if (name.startsWith(part)) return name === part ? EXACT : BEGINNING;
    if (name.split(/[\s._-]/).some((word) => word.startsWith(part))) return PART;
    return part.length > 1 && name.includes(part) ? INSIDE : NONE;
  }));
}

/** @param {Name} a @param {Name} b */
export const byFit = (a, b) => Number(a.weak) - Number(b.weak) || Number(b.near) - Number(a.near) || a.fit - b.fit
  || b.lastIndex - a.lastIndex || a.label.localeCompare(b.label);

/** @param {Name[]} names */
const best = (names) => names.filter((n) => n.fit < NONE).map((n) => ({ ...n, weak: n.fit === INSIDE })).sort(byFit);

// A Directory lives while a list is open, and asks each question once.
export class Directory {
  /** @type {Map<string, Page<unknown>>} the answers for beginnings */
  #answers = new Map();
  /** @type {Set<string>} */
  #asked = new Set();
  /** @type {Set<Promise<unknown>>} */
  #pending = new Set();
  #changed;

  /** @param {() => unknown} changed is called when there is more to show */
  constructor(changed) {
    this.#changed = changed;
  }

  get isAsking() {
    return this.#pending.size > 0;
  }

  async answered() {
    const late = sleep(WAIT_MS).then(() => true);
    while (this.isAsking) if (await Promise.race([late, Promise.all(this.#pending)]) === true) return;
  }

  /**
   * people has the members of c first. Without c, those come first with whom the user has a conversation.
   * @param {string} typed @param {Conversation} [c]
   */
  people(typed, c) {
    const accounts = this.#list('people', typed, async (prefix) => {
      const { page } = await askNow({ list: { prefix, limit: PAGE } });
      return { items: page.names, more: page.more };
    });
    const partners = new Map(joined().filter((o) => !isRoom(o) && isWritable(o)).map((o) => [o.name, o]));
    const members = c && this.#members(c);
    return best([...new Set([...accounts, ...partners.keys(), ...members ?? []])].map((name) => {
      const [partner, isMe] = [partners.get(name), name === state.me.name];
      const isAbsent = members && !members.has(name);
      return {
        text: `@${name}`, label: name, icon: () => avatar(name), note: isMe ? 'you' : isAbsent ? 'not in this conversation' : '',
        href: partner ? linkTo(partner.id) : `#/to/${name}`, unread: c ? 0 : partner?.unread,
        fit: fitOf(typed, name), near: members ? !isAbsent : Boolean(partner), lastIndex: isMe ? -1 : partner?.lastIndex ?? 0,
      };
    }));
  }

  /** rooms has the user's own first. @param {string} typed without # */
  rooms(typed) {
    const listed = this.#list('rooms', typed, async (prefix) => {
      const before = prefix && `#${prefix.slice(0, -1)}${String.fromCharCode(prefix.charCodeAt(prefix.length - 1) - 1)}~`;
      const { listing } = await askNow({ listRooms: { after: before, limit: prefix ? 20 : PAGE } });
      return { items: listing.conversations, more: listing.more };
    });
    const others = listed.filter((c) => !c.private).map((c) => ({ ...c, member: false })); // the user may have left since
    const byID = new Map([...others, ...joined().filter(isRoom)].map((c) => [c.id, c]));
    return best([...byID.values()].filter((c) => !c.archived).map((c) => ({
      text: c.name, label: c.name.slice(1), icon: () => el('span.hash', '#'), note: c.member ? (c.private ? 'private' : '') : 'not joined',
      href: linkTo(c.id), unread: c.member ? c.unread : 0, fit: fitOf(typed, c.name.slice(1)), near: c.member, lastIndex: c.lastIndex,
    })));
  }

  /** @param {Conversation} c @returns {Set<string> | undefined} */
  #members(c) {
    if (!isRoom(c)) return new Set([c.name, state.me.name]);
    const page = this.#ask(known, `members ${c.id}`, async () => {
      const { listing } = await askNow({ listMembers: { room: { id: c.id } } });
      return { items: listing.members.map((m) => m.name), more: false };
    });
    return page && new Set(page.items);
  }

  /** @template T @param {string} kind @param {string} typed @param {(prefix: string) => Promise<Page<T>>} fetch */
  #list(kind, typed, fetch) {
    const first = this.#ask(known, kind, () => fetch(''));
    const prefix = fold(typed);
    if (first?.more && prefix) this.#ask(this.#answers, `${kind} ${prefix}`, () => fetch(prefix));
    const further = [...this.#answers].filter(([key]) => key.startsWith(kind)).map(([, page]) => /** @type {Page<T>} */ (page));
    return [first, ...further].flatMap((page) => page?.items ?? []);
  }

  /** ask gives the answer that is at hand. @template T @param {typeof known} answers @param {string} key @param {() => Promise<Page<T>>} fetch */
  #ask(answers, key, fetch) {
    if (!this.#asked.has(key) && state.online) {
      this.#asked.add(key);
      /** @type {Promise<unknown>} */
      const asking = fetch().then((page) => answers.set(key, page), () => {}).then(() => { // a list makes do with what it has
        this.#pending.delete(asking);
        this.#changed();
      });
      this.#pending.add(asking);
    }
    return /** @type {Page<T> | undefined} */ (answers.get(key));
  }
}
