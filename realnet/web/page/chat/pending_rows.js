// Renders unsent messages at the end of their conversation or thread. A pending edit appears below the message that it
// changes.

/** @import { Conversation, Message } from './conversations.js' */
import { $, afterClose, button, confirm, el, reconcile, toast } from '../lib/dom.js';
import { on, state } from '../lib/state.js';
import { isLoss, outage } from '../net/outage.js';
import { explain } from '../net/refusals.js';
import { isCorrectable, outcomeOf, readBox, resend, withdraw } from '../net/sender.js';
import { renderBrief, textOf } from './attachments.js';
import { isWritable } from './conversations.js';
import { asMessage } from './drafts.js';
import { scheduling, uploading } from './on_demand.js';
import { isForArchived, pendingIn, strayTexts, threadOf, whyFailed, whyWaiting } from './pending.js';
import { authorOf, avatarOf, labelOf, titleOf } from './people.js';
import { dateAndTime, renderText } from './text.js';

/**
 * The view that displays the delivered messages above the pending ones.
 * @typedef {object} Host
 * @property {{compose(kind: 'edit', m: Message): void, offerFocus(): unknown} | null} composer
 * @property {(seq: number) => Element | null} [nodeOf]
 */

const SENT = 'The message has already been sent. You can delete it in the conversation.';
const SCHEDULED = 'The message has already been scheduled. You can delete it in Later.';

/**
 * messageIn returns the send or schedule payload of an outbox command.
 * @param {Line} line
 */
const messageIn = ({ command }) => command?.send ?? command?.schedule;

/**
 * hasArrived reports whether a message that is still in the outbox already appears in the conversation. The account's
 * event feed can deliver it before the send command's reply arrives.
 * @param {Line} line
 * @param {Message[]} messages
 */
const hasArrived = ({ code, tries, after, command }, messages) =>
  !code &&
  tries > 0 &&
  messages.some((m) => m.author === state.me.uid && m.index > after && m.body === command?.send?.body);

/** @param {Line} line */
function statusOf(line) {
  if (line.code) return whyFailed(line);
  if (line.givenUp) return line.givenUp === 'E_CANCELLED' ? 'Deleting…' : 'Pending';
  const { edit, schedule } = line.command ?? {};
  const what = edit
    ? 'Pending edit'
    : schedule
      ? `Waiting to be scheduled for ${dateAndTime(Number(schedule.due))}`
      : 'Pending';
  if (line.tries === 0) return what;
  if (!state.online) return `${what}. It may have been delivered, so it cannot be edited yet.`;
  return whyWaiting() && !isLoss(whyWaiting()) ? `${what}. ${explain(whyWaiting())}` : schedule ? what : 'Sending…';
}

/**
 * deletePending asks for confirmation and then deletes an unsent message. The message may be sent while the dialog is
 * open.
 * @param {string} id
 * @param {() => unknown} agreed
 * @param {() => boolean} isShown reports whether the message has already appeared in the conversation
 */
export const deletePending = (id, agreed, isShown = () => false) =>
  confirm(
    'Delete this unsent message?',
    'This cannot be undone. If a server has already received the message, it will still appear in the conversation.',
    'Delete',
    async () => {
      agreed();
      const { lines, receipts } = await readBox();
      const isLater = [...lines, ...receipts].some((line) => line.id === id && line.command?.schedule);
      const tooLate = isLater ? SCHEDULED : SENT;
      const place = isLater ? 'in Later' : 'in the conversation';
      outcomeOf(id).then((code) => {
        if (!code || (code === 'E_UNKNOWN' && isShown())) toast(tooLate);
        else if (code === 'E_UNKNOWN') toast(`The message may already have been sent. If so, it appears ${place}.`);
      });
      await withdraw(id);
      if ((await readBox()).receipts.some((r) => r.id === id)) throw new Error(tooLate);
    },
  );

export class PendingRows {
  element = el('ol.pending', { ariaLabel: 'Not sent yet' });
  /**
   * The pending messages that are displayed.
   * @type {Line[]}
   */
  lines = [];
  /**
   * The lists of pending edits that are attached below messages.
   * @type {Element[]}
   */
  #below = [];
  /**
   * The messages that the host displays.
   * @type {Message[]}
   */
  #messages = [];
  #host;

  /** @param {Host} host */
  constructor(host) {
    this.#host = host;
  }

  /**
   * @param {Conversation} c
   * @param {number} root the thread's root, or 0
   * @param {Message[]} messages the messages that the host displays
   */
  show(c, root, messages) {
    const isHere = (/** @type {Line} */ line) =>
      threadOf(line) === root || (!root && messageIn(line)?.placement === 'PLACEMENT_BOTH');
    const lines = pendingIn(c).filter((line) => isHere(line) && !hasArrived(line, messages));
    this.draw(lines, isWritable(c), messages);
  }

  /** @param {Line[]} lines @param {boolean} isEditable @param {Message[]} messages */
  draw(lines, isEditable, messages) {
    const lists = [this.element, ...this.#below];
    const hadFocus = lists.some((list) => list.contains(document.activeElement));
    const places = lines.map((line) => this.#listFor(line));
    for (const list of new Set([...lists, ...places])) {
      const rows = lines
        .filter((_, i) => places[i] === list)
        .map((line, i) => {
          const send = messageIn(line);
          const edit = line.command?.edit;
          const quoted = !send?.placement && messages.find((m) => m.seq === send?.replyTo);
          return {
            line,
            status:
              (this.#host.composer || line.code ? '' : `To ${titleOf({ name: line.to ?? '' })}: `) + statusOf(line),
            quoted,
            follows: i > 0 || (Boolean(edit) && list !== this.element),
            mayEdit: isEditable && isCorrectable(line),
          };
        });
      reconcile(
        list,
        rows,
        ({ line, quoted, ...rest }) => JSON.stringify([line.id, line.text, quoted && quoted.body, rest]),
        (row) => this.#render(row),
      );
      if (rows.length === 0 && list !== this.element) list.remove();
    }
    this.lines = lines;
    this.#messages = messages;
    this.#below = places.filter((list) => list !== this.element);
    if (hadFocus && document.activeElement === document.body) this.#host.composer?.offerFocus();
  }

  /**
   * lastEditable returns the message that the Up key edits: the user's last message, including any pending message or
   * edit.
   * @param {Message | undefined} sent the user's last delivered message
   */
  lastEditable(sent) {
    // An unsent message that has failed or is waiting for its uploads doesn't count as the last one if a newer message
    // has been delivered.
    const isPassed = (/** @type {Line} */ { code, files, added }) =>
      (code || files) && sent && added < Number(sent.date);
    const texts = this.lines.filter((line) => !line.command?.edit && !isPassed(line)).sort((a, b) => a.added - b.added);
    const edit = this.lines.findLast(({ command }) => sent && command?.edit?.seq === sent.seq);
    const line = texts.at(-1) ?? edit;
    return line && isCorrectable(line) ? asMessage(line) : sent;
  }

  /**
   * jumpTarget returns the label and target of the jump button. It points to the first failed message unless one is
   * already visible. seq is the edited message for a failed edit, and otherwise 0 for the end.
   * @param {Element} scroller
   */
  jumpTarget(scroller) {
    const failed = this.lines.find((line) => line.code);
    const isInSight = (/** @type {Element} */ row) => {
      const [own, list] = [row, scroller].map((node) => node.getBoundingClientRect());
      return own.bottom > list.top && own.top < list.bottom;
    };
    if (!failed || [...scroller.querySelectorAll('.pending > .failed')].some(isInSight))
      return { label: 'Jump to latest', seq: 0 };
    return { label: 'Jump to unsent messages', seq: Number(failed.command?.edit?.seq ?? 0) };
  }

  /** @param {Line} line */
  #listFor({ command }) {
    const row = this.#host.nodeOf?.(Number(command?.edit?.seq))?.parentElement;
    return row ? (row.querySelector('.pending') ?? row.appendChild(el('ol.pending'))) : this.element;
  }

  /** @param {{line: Line, status: string, quoted?: Message | false, follows: boolean, mayEdit: boolean}} row */
  #render({ line, status, quoted, follows, mayEdit }) {
    const { id, code } = line;
    const { name } = state.me;
    const host = this.#host;
    const refocus = () => afterClose(() => host.composer?.offerFocus());
    const isShown = () => hasArrived(line, this.#messages);
    // Replace the class .body, so that other code doesn't mistake this for a delivered message.
    const text = Object.assign(renderText(textOf(asMessage(line))), { className: 'written' });
    if (line.files) uploading().then((loaded) => loaded.showFiles(text, line));
    return el(
      code ? 'li.failed' : 'li',
      el(
        follows ? 'article.follows' : 'article',
        !follows && [avatarOf(name), el('header', el('b', authorOf(name)))],
        quoted && el('div.quote', el('b', labelOf(quoted.name)), ' ', renderBrief(quoted)),
        text,
        el(
          'footer',
          el('small', status),
          code &&
            !isForArchived(line) &&
            (line.command?.schedule
              ? button('Schedule again', async () => (await scheduling()).scheduleAgain(line), '.again')
              : button('Resend', () => resend(id), '.again')),
          mayEdit && button('Edit', () => host.composer?.compose('edit', asMessage(line)), '.quiet'),
          (code || !line.givenUp) &&
            button(line.command?.edit ? 'Discard' : 'Delete', () => deletePending(id, refocus, isShown), '.quiet'),
        ),
      ),
    );
  }
}

// An unsent message whose conversation is gone appears above the composer until the user resends or deletes it.
const strays = new PendingRows({ composer: null });
$('leads').after(strays.element);
for (const event of /** @type {const} */ (['pending', 'counted', 'opened', 'offline']))
  on(event, () => strays.draw(state.hasList || outage() ? strayTexts() : [], false, []));
