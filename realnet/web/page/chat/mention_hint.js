// A mention notifies only a room's members. This module tells the author which mentioned users weren't notified, and
// offers to add them. The check runs once the message has been delivered, which may be long after it was written and in
// another tab.

/** @import { Conversation } from './conversations.js' */
import { $, button, el, fill, isolated, toast } from '../lib/dom.js';
import { emit, isRoom, on, remember, remembered, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { isLoss } from '../net/outage.js';
import { update } from '../net/sender.js';
import { NO_CONVERSATION, findConversation, isWritable } from './conversations.js';
import { admit } from './guests.js';
import { mentionedNames } from './markup.js';
import { isBroadcast } from './mentions.js';
import { askAbout, labelOf, personOf, titleOf } from './people.js';
import { changeRoom } from './rooms.js';
import { whoCannotRead } from './suspended.js';
import { listed } from './text.js';
import { typedNames } from './typed_names.js';
import { readUserGroups, userGroupOf } from './usergroups.js';

const MAX_NAMES = 10; // names checked per message; each costs a query
// If delivery took longer than this, the hint names the conversation, because the user may have moved on.
const LATE_MS = 3000;

/**
 * The outbox's records of delivered messages, as of its last change.
 * @type {Receipt[]}
 */
let receipts = [];
let isTelling = false;
let told = ''; // the accumulated hint text, because each toast replaces the previous one

/** @param {string} name */
const isKnown = (name) => personOf(name) || userGroupOf(name) || isBroadcast(name);

/** @param {string} text */
const namesIn = (text) => mentionedNames(text, isKnown);

/**
 * mentionsIn returns only the mentions in a text, one per line. It is stored for the text before an edit, so that the
 * app can tell which mentions the edit added.
 * @param {string} text
 */
export const mentionsIn = (text) =>
  [...namesIn(text).map((name) => `@${name}`), ...typedNames(text, []).map(({ typed }) => typed)].join('\n');

/** @param {string[]} names */
const someOf = (names) => listed([...new Set(names)].slice(0, MAX_NAMES));

/** @param {string[]} names account names in lower case */
async function lookUp(names) {
  const accounts = [];
  const unknown = [];
  for (const name of names) {
    const { page } = await ask({ list: { prefix: name, limit: 1 } });
    if (page.names[0]?.toLowerCase() === name) accounts.push(page.names[0]);
    else unknown.push(`@${name}`);
  }
  return { accounts, unknown };
}

/** @param {Conversation} room @param {string[]} names */
async function notMembers(room, names) {
  if (!isRoom(room)) return names.filter((name) => !room.name.toLowerCase().split(',').includes(name));
  const reply = await ask({ listMembers: { room: { id: room.id } } }).catch(() => null); // fails if the room is gone
  return reply
    ? names.filter((name) => !reply.listing.members.some((m) => m.name.toLowerCase() === name.toLowerCase()))
    : [];
}

/** @param {Conversation} room @returns {string[]} */
const absentFrom = (room) => remembered(`absent ${room.name}`).split(' ').filter(Boolean);

export class MentionHint {
  element = el('div.absent', { role: 'status' });
  #room = NO_CONVERSATION;

  /** @param {Conversation} c the open conversation, or an updated summary of it */
  show(c) {
    const was = this.#room;
    this.#room = c;
    if (c.id === was.id && c.members === was.members && isWritable(c) === isWritable(was)) return;
    this.render();
    const names = absentFrom(c);
    if (names.length > 0)
      notMembers(c, names).then((still) =>
        this.#drop(
          c,
          names.filter((name) => !still.includes(name)),
        ),
      );
  }

  /**
   * check tells the author of a delivered message which of its mentions didn't notify anyone, and why.
   * @param {Conversation} c
   * @param {string} text
   * @param {string | undefined} replaced the text before an edit
   * @param {Receipt} receipt lists the members of mentioned user groups who weren't notified
   * @param {boolean} isLate whether delivery was delayed. The hint then names the conversation and keeps earlier hints
   *   visible
   */
  async check(c, text, replaced, { root = 0, unreached = '', unreachedCount = 0 }, isLate) {
    if (!namesIn(text).every(isKnown)) await readUserGroups().catch(() => {});
    const earlier = [state.me.name.toLowerCase(), ...namesIn(replaced ?? '')];
    const added = namesIn(text).filter((name) => !earlier.includes(name));
    let lead = isLate ? `Your message to ${titleOf(c)} was sent. ` : '';
    if (!isLate || $('toast').textContent !== told.trim()) told = '';
    const tell = (/** @type {string} */ sentence) => {
      told += `${lead}${sentence} `;
      lead = '';
      toast(told.trim());
    };
    if (replaced && added.length > 0)
      tell(
        `Edits do not send notifications. Mention ${someOf(added.map((name) => `@${name}`))} again in a new message.`,
      );
    const strays = typedNames(text, []).filter(({ account, typed }) => !account && !replaced?.includes(typed));
    if (strays.length > 0)
      tell(
        `${someOf(strays.map(({ typed }) => isolated(typed)))} did not notify anyone. Type @ and choose a name from the list.`,
      );
    const empty = added.filter((name) => userGroupOf(name)?.members.length === 0).map((name) => `@${name}`);
    if (empty.length > 0) tell(`${someOf(empty)} did not notify anyone because the user group has no members.`);
    if (unreachedCount > MAX_NAMES) tell(`${unreachedCount} members of the user group were not notified.`);
    const named = [...added, ...(unreached ? unreached.toLowerCase().split(',') : [])];
    const names = [...new Set(named)].filter((name) => !isBroadcast(name) && !userGroupOf(name));
    if (names.length === 0) return;
    const nonMembers = await notMembers(c, names);
    const { accounts, unknown } = await lookUp(nonMembers.slice(0, MAX_NAMES));
    if (unknown.length > 0) tell(`${listed(unknown)} did not notify anyone because no account has that name.`);
    if (!isRoom(c)) {
      if (accounts.length > 0)
        tell(`${someOf(accounts.map(labelOf))} cannot read this conversation and will not be notified.`);
      return;
    }
    if (unknown.includes('@all')) tell('To notify all members, use @channel.');
    const absent = accounts.filter((name) => !personOf(name)?.suspended);
    this.#set(c, [...new Set([...absentFrom(c), ...absent])].slice(-MAX_NAMES));
    if (absent.length > 0) emit('unreached', root);
    if (absent.length > 0 && c.id !== state.open?.id)
      tell(
        `${someOf(absent.map(labelOf))} ${absent.length > 1 ? 'are' : 'is'} not in that room. Open the room to add them.`,
      );
    if (replaced) return;
    const away = names
      .filter((name) => (nonMembers.includes(name) ? personOf(name)?.suspended : whoCannotRead([name])))
      .slice(0, MAX_NAMES);
    // Refresh their profiles, because they may have signed in or been reactivated since.
    await askAbout(away);
    if (whoCannotRead(away)) tell(whoCannotRead(away));
  }

  /** @param {Conversation} room @param {string[]} names */
  #set(room, names) {
    if (names.join() === absentFrom(room).join()) return;
    remember(`absent ${room.name}`, names.join(' '));
    this.render();
  }

  /** @param {Conversation} room @param {string[]} names */
  #drop(room, names) {
    this.#set(
      room,
      absentFrom(room).filter((name) => !names.includes(name)),
    );
  }

  /** @param {Conversation} room @param {string} user */
  async #add(room, user) {
    await changeRoom('INVITE', room, { user });
    this.#drop(room, [user]);
    toast(
      `${labelOf(user)} was added to ${room.name}. ${room.private && !room.sharedHistory ? 'New members cannot see earlier messages, so send yours again.' : `To notify them, mention @${user} again.`}`,
    );
  }

  render() {
    const room = this.#room;
    const names = isWritable(room) ? absentFrom(room) : [];
    const addable = state.me.guest ? [] : names;
    const labels = listed(names.map(labelOf));
    fill(
      this.element,
      names.length > 0 && [
        el(
          'p',
          `${labels} ${names.length === 1 ? 'is' : 'are'} not in this room.`,
          addable.length > 0 && ` Add ${names.length === 1 ? labels : 'them'}?`,
          el('small', `Mentions do not notify people who are not in ${room.name}.`),
        ),
        el(
          'div.buttons',
          addable.map((name) => button(`Add ${labelOf(name)}`, () => admit(room, name, () => this.#add(room, name)))),
          button('Dismiss', () => this.#set(room, []), '.quiet'),
        ),
      ],
    );
  }
}

/**
 * isUntold reports whether a delivered message still has to be checked for mentions that notified nobody. A message
 * scheduled for a conversation that doesn't exist yet has nothing to check.
 * @param {Receipt} r
 */
const isUntold = (r) =>
  r.untold !== undefined && (r.conversation || !r.command?.schedule) && /[@＠]/.test(r.text ?? '');

// tellOfSent checks the mentions of delivered messages, but only while the tab is visible. If the tab closes first, the
// next tab checks the remaining ones.
async function tellOfSent() {
  const r = receipts.find(isUntold);
  if (!r || isTelling || document.hidden || !state.online || !state.hasList) return;
  isTelling = true;
  const isLate = !r.command?.schedule && Date.now() - r.added > LATE_MS;
  const replaced = r.command?.edit && `${r.untold}\n`;
  const failure = await findConversation(r.conversation || Number(r.command?.edit?.in?.id))
    .then((c) => c && new MentionHint().check(c, r.comment ?? r.words ?? r.text ?? '', replaced, r, isLate))
    .catch((/** @type {{code: string}} */ error) => error.code); // fails if the conversation is gone
  await update((box) => {
    if (!isLoss(failure ?? '')) delete box.receipts.find(({ id }) => id === r.id)?.untold;
  }).finally(() => {
    isTelling = false;
  });
  await tellOfSent();
}

on('outbox', (box) => {
  receipts = box.receipts;
  tellOfSent();
});
on('listed', tellOfSent);
document.addEventListener('visibilitychange', tellOfSent);
