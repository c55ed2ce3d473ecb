// Forwarding sends a link to a message, with a comment. It copies no text, so access rules and erasure still apply to
// the message. If some recipients can't read the original, the user can send a copy instead, as a new message of their
// own.

/** @import { Conversation, Message } from '../../chat/conversations.js' */
/** @import { Audience } from './audience.js' */
/** @import { Row } from '../../chat/row.js' */
/** @import { Option } from './list.js' */
import { utf8 } from '../../lib/bytes.js';
import { directed } from '../../lib/direction.js';
import {
  $,
  button,
  clearErrors,
  closeDialog,
  dialog,
  el,
  field,
  fill,
  form,
  textFields,
  thisDialog,
  toast,
} from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { isRoom, on, state } from '../../lib/state.js';
import { isTouchScreen } from '../../lib/touch.js';
import { askNow } from '../../net/connection.js';
import { outage } from '../../net/outage.js';
import { post } from '../../net/sender.js';
import { copyOf, filesOf, renderClip, withFiles } from '../../chat/attachments.js';
import { blocksOf } from '../../chat/blocks.js';
import {
  findConversation,
  findPerson,
  isWritable,
  joined,
  pushedMessage,
  threadMessages,
} from '../../chat/conversations.js';
import { guestsIn } from '../../chat/guests.js';
import { placesOfAts } from '../../chat/markup.js';
import { fileViews, uploading } from '../../chat/on_demand.js';
import { wholeLink } from '../../chat/own_links.js';
import { authorOf, labelOf, titleOf } from '../../chat/people.js';
import { mayPost, withAccountNames } from '../../chat/questions.js';
import { whoCannotRead } from '../../chat/suspended.js';
import { dayAndTime, renderText, shortDay } from '../../chat/text.js';
import { audienceFor } from './audience.js';
import { OptionList } from './list.js';
import { Directory, byFit } from './names.js';

const MAX_COPIED = 128 << 20; // the byte limit on copied files, which are held in memory
// The number of suggested recipients, which is small enough to keep the comment field visible.
const OFFERED = 5;
// The maximum number of attachments in a message. It matches chat.MaxFiles on the server.
const MAX_FILES = 10;

/** @param {Conversation} c */
const takesMessages = (c) => isWritable(c) && !c.repliesOnly;

// Recipient is the field for choosing a destination. A typed name takes effect only once it is selected from the list.
class Recipient {
  name = '';
  #field = field('To', 'to', { role: 'combobox', placeholder: 'Room, person or group DM', maxLength: 300 });
  #input = textFields(this.#field)[0];
  #list = new OptionList(this.#input, (option) => this.#take(option));
  #directory = new Directory(() => this.name || this.offer());
  #note = el('small', { role: 'status' });
  element = el('div', this.#field, this.#list.element, this.#note);
  #changed;

  /** @param {() => unknown} changed called when a name is selected, and when the user edits it */
  constructor(changed) {
    this.#changed = changed;
    this.#input.oninput = () => {
      this.name = '';
      clearErrors();
      this.#list.typed();
      this.offer();
      changed();
    };
    this.#input.onkeydown = (event) => this.#keyPressed(event);
  }

  offer() {
    const [, sign, part = ''] = this.#input.value.trim().match(/^([@＠#＃]?)(.*)/) ?? [];
    const wants = (/** @type {string} */ kind) => !sign || sign.normalize('NFKC') === kind;
    const open = new Set(
      joined()
        .filter(takesMessages)
        .map((c) => c.name),
    );
    const rooms = wants('#') ? this.#directory.rooms(part).filter((room) => open.has(room.text)) : [];
    const people = wants('@') ? [...this.#directory.people(part), ...this.#directory.groups(part)] : [];
    const options = [...rooms, ...people]
      .sort((a, b) => a.fit - b.fit || byFit(a, b))
      .slice(0, OFFERED)
      .map((option) => ({ ...option, href: undefined, unread: 0 }));
    this.#list.show('Rooms and people', options, part ? options[0] : undefined);
    fill(this.#note, options.length === 0 && 'No matching rooms or people that you can message.');
  }

  /** @param {KeyboardEvent} event */
  #keyPressed(event) {
    if (event.isComposing || event.shiftKey) return;
    const chosen = ['Enter', 'Tab'].includes(event.key) && this.#list.active;
    if (chosen) this.#take(chosen);
    if (chosen || this.#list.move(event)) event.preventDefault();
  }

  /** @param {Option} option */
  #take({ text }) {
    this.name = text.replace(/^@/, '');
    const c = joined().find(({ name, archived }) => name === this.name && !archived) ?? { name: this.name, guests: 0 };
    const guests = guestsIn(c);
    this.#input.value = titleOf(c);
    this.#list.close();
    fill(this.#note, guests && `That conversation has ${count(guests, 'guest')}. `, whoCannotRead([this.name]));
    this.#changed();
  }
}

/** @type {Audience} */
const UNKNOWN = { text: 'Could not check who can read this message.', missing: 'some' };

/**
 * The most recently opened forwarding dialog.
 * @type {Forwarding | null}
 */
let forwarding = null;

/**
 * offerForward opens the forwarding dialog. If the message is itself a forward without a comment, it forwards the
 * original.
 * @param {Row} row
 */
export function offerForward(row) {
  const [{ m, hash, isForward } = {}] = row.linked;
  const isBare = m?.body && isForward && !/\s/.test(row.body.trim());
  forwarding = isBare ? new Forwarding(m, hash ?? '') : new Forwarding(row, row.link);
}

class Forwarding {
  #preview = el('section.linked', { tabIndex: 0, ariaLabel: 'Message' });
  #to = new Recipient(() => this.#recipientChanged());
  #comment = el('textarea', { name: 'comment', rows: 2, dir: 'auto' });
  #note = el('p.audience', { role: 'status' });
  #copy = button('Send a copy', () => this.#submit(true));
  #form = form(
    [this.#preview, this.#to.element, el('label.field', 'Comment (optional)', this.#comment), this.#note],
    'Forward',
    () => this.#submit(false),
  );
  #forward = /** @type {HTMLButtonElement} */ (this.#form.lastChild);
  /**
   * A promise that resolves once the dialog shows who in the selected conversation can read the forwarded message.
   * @type {Promise<void> | undefined}
   */
  #looking;
  /** @type {Audience | undefined} */
  #audience;
  #m;
  #hash;

  /**
   * @param {Row | Message} m
   * @param {string} hash the message's URL fragment
   */
  constructor(m, hash) {
    this.#m = m;
    this.#hash = hash;
    const comment = this.#comment;
    comment.oninput = () => directed(comment, comment.value);
    comment.onkeydown = (event) => {
      if (event.key !== 'Enter' || event.shiftKey || event.isComposing || event.keyCode === 229 || isTouchScreen())
        return;
      event.preventDefault();
      this.#form.requestSubmit();
    };
    this.#form.classList.add('forwarding');
    this.#form.append(el('div.buttons', this.#forward, this.#copy));
    this.follow(() => m);
    this.#showAudience();
    this.#show();
    this.#to.offer();
  }

  #show = () => dialog('Forward this message', this.#form);

  /**
   * follow applies an edit or erasure to the message, so that a copy can't bring back the old text.
   * @param {(m: Row | Message) => Row | Message} change
   */
  follow(change) {
    const m = change(this.#m);
    if (m === this.#m && this.#preview.firstChild) return;
    this.#m = m;
    fill(
      this.#preview,
      el('small', el('b', authorOf(m.name, m.program)), ` · ${dayAndTime(m.date)}`),
      m.body ? renderText(copyOf(m)) : el('p.notice', 'This message no longer exists.'),
      filesOf(m).map((f) => el('p.name', renderClip(f.name))),
    );
  }

  /** @param {Audience} [audience] */
  #showAudience(audience) {
    const { text, missing = 'nobody' } = audience ?? {};
    this.#audience = audience;
    this.#copy.hidden = missing === 'nobody';
    this.#copy.className = missing === 'all' ? 'primary' : '';
    Object.assign(this.#forward, { disabled: missing === 'all', className: missing === 'all' ? '' : 'primary' });
    fill(
      this.#note,
      text,
      missing !== 'nobody' &&
        el('small', ' Everyone there can read a copy, and it will remain if the original is edited or deleted.'),
    );
  }

  #recipientChanged() {
    const { name } = this.#to;
    this.#showAudience();
    if (!name) return;
    this.#comment.focus();
    this.#looking = Promise.all([findConversation(this.#m.conversation), findPerson(name)])
      .then(([from, to]) => (from && to ? audienceFor(from, to) : UNKNOWN))
      .catch(() => UNKNOWN)
      .then((audience) => void (name === this.#to.name && this.#showAudience(audience)));
  }

  // readAgain refetches the message, to catch changes for which no event was sent, as in a room that the user hasn't
  // joined.
  async #readAgain() {
    const { conversation, seq, index } = this.#m;
    const { thread } = await askNow({ history: { conversation, after: seq - 1, limit: 1 } });
    this.follow((m) => threadMessages(thread).find((now) => now.index === index) ?? { ...m, body: '' });
  }

  /** @param {boolean} isCopy */
  async #submit(isCopy) {
    const isShown = thisDialog();
    const { name } = this.#to;
    const wasTold = Boolean(this.#audience);
    if (!name) throw Object.assign(new Error('Choose a room or a person from the list.'), { field: 'to' });
    const c = await findPerson(name);
    if (!c || !takesMessages(c)) throw new Error('You cannot post there. Choose another room or person.');
    await this.#looking;
    const missing = this.#audience?.missing;
    if (!isShown() || name !== this.#to.name || (!wasTold && missing !== 'nobody')) return;
    if (!isCopy && missing === 'all')
      throw new Error('No one there can read this message. Send a copy or choose someone else.');
    const comment = await withAccountNames(this.#comment.value.trim());
    const isWanted = comment !== null && (await mayPost(c, comment));
    if (!$('app').isConnected) return; // the browser was signed out meanwhile
    if (!isShown()) this.#show(); // a confirmation prompt replaced this dialog
    if (!isWanted) return;
    const isStillShown = thisDialog();
    if (isCopy && !outage()) await this.#readAgain();
    const files = isCopy ? await fetchCopies(this.#m) : [];
    if (!this.#m.body) throw new Error('Nothing was sent because the message no longer exists.');
    if (!isStillShown()) return;
    const words = isCopy ? withCopy(comment, this.#m, files) : `${comment}\n${wholeLink(this.#hash)}`.trim();
    await send(c, words, comment, files);
    closeDialog();
    const done = `${isCopy ? 'Sent a copy' : 'Forwarded'} to ${titleOf(c)}.`;
    toast(outage() ? `The message will be sent to ${titleOf(c)} when you reconnect.` : done);
  }
}

on('push', (push) => {
  const edit = push.event.kind === 'EVENT_KIND_EDIT' && pushedMessage(push);
  if (edit) forwarding?.follow((m) => (m.conversation === edit.conversation && m.seq === edit.seq ? edit : m));
});
on('erased', (isErased) => forwarding?.follow((m) => (isErased(m) ? { ...m, body: '' } : m)));
on('changed', (c) => c.gone && forwarding?.follow((m) => (m.conversation === c.id ? { ...m, body: '' } : m)));

/**
 * fetchCopies downloads a message's attachments, skipping lost ones.
 * @param {Row | Message} m
 */
function fetchCopies(m) {
  const files = filesOf(m).filter((f) => !f.lost);
  if (files.reduce((sum, f) => sum + f.size, 0) > MAX_COPIED)
    throw new Error('The files are too large to copy. Download them and attach them yourself.');
  return Promise.all(files.map(async (f) => (await fileViews()).fetchCopy(f)));
}

/** @param {string} words @param {File[]} files */
const bodyOf = (words, files) =>
  withFiles(
    words,
    files.map((f) => f.name),
  );

/** @param {string} body */
const excessOf = (body) => utf8(body).length - state.hello.policy.maxBody;

/**
 * withCopy returns the user's comment followed by a copy of a message's text. Mentions in the copy get a full-width ＠,
 * so that no one is notified again.
 * @param {string} comment
 * @param {Row | Message} m
 * @param {File[]} files the attachments. If the text is too long, it is appended here as a file
 */
function withCopy(comment, m, files) {
  const text = copyOf(m);
  const author = labelOf(m.name).replace(/[[\]`*_~]+/g, ' '); // strip markup, or a display name could become a link
  const lead = `${comment}\n> _Copy of a message from ${author.trim()}, ${shortDay(m.date)}_`.trim();
  const isQuotable = blocksOf(text).every(({ kind }) => kind === 'text'); // a quote can't contain code, lists or tables
  let whole = `${lead}\n${text && isQuotable ? text.replace(/^/gm, '> ') : text}`.trim();
  if (excessOf(bodyOf(whole.replaceAll('@', '＠'), files)) > 0 && files.length < MAX_FILES) {
    files.push(new File([text], 'message.txt'));
    whole = lead;
  }
  const ats = placesOfAts(whole);
  return whole.replace(/@/g, (at, i) => (i >= comment.length && ats.includes(i) ? '＠' : at));
}

/**
 * @param {Conversation} c
 * @param {string} words
 * @param {string} comment the part of words that the user wrote
 * @param {File[]} files
 */
async function send(c, words, comment, files) {
  const text = bodyOf(words, files);
  if (excessOf(text) > 0) throw new Error(`The comment is ${count(excessOf(text), 'byte')} too long.`);
  const command = { send: { to: c.name, toUid: isRoom(c) || c.group ? c.id : c.partner, body: words } };
  const attached = files.length > 0 && { files: files.map((await uploading()).attach), words };
  await post({ command, text, ...attached, untold: '', comment, to: c.name, conversation: c.id, root: 0 });
}
