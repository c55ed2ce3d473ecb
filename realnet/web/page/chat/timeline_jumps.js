// The two buttons that float over a timeline: the date of the visible messages, which offers other dates, and "Jump to
// latest".

/** @import { PendingRows } from './pending_rows.js' */
/** @import { Scroller } from './scroller.js' */
import { el, fill } from '../lib/dom.js';
import { finding } from './on_demand.js';
import { dayTitle, timeOf } from './text.js';

const MARGIN_PX = 8; // the height of a row's margin, which doesn't count as visible

export class JumpButtons {
  day = el('button.day-in-sight', { hidden: true, title: 'Jump to a date', ariaHasPopup: 'dialog' });
  latest = el('button.latest', { hidden: true });
  #scroller;
  #pending;
  #jump;

  /**
   * @param {Scroller} scroller
   * @param {PendingRows} pending
   * @param {(seq: number) => unknown} jump scrolls to a message, or to the end if seq is 0
   */
  constructor(scroller, pending, jump) {
    this.#scroller = scroller;
    this.#pending = pending;
    this.#jump = jump;
  }

  /** @param {boolean} hasUnread */
  render(hasUnread) {
    this.#renderDay();
    const v = this.#scroller.view;
    const isNear = v.hasEnd() && this.#scroller.below() < (hasUnread ? 30 : 200);
    this.latest.hidden = v.atEnd || v.span.messages.length === 0 || isNear;
    const { label, seq } = this.#pending.jumpTarget(this.#scroller.element);
    if (this.latest.textContent !== label) fill(this.latest, label);
    this.latest.onclick = () => this.#jump(seq);
  }

  #renderDay() {
    const m = this.#scroller.firstBelow(MARGIN_PX);
    this.day.hidden = !m;
    if (!m) return;
    const { date } = m;
    const v = this.#scroller.view;
    if (this.day.firstChild?.textContent !== dayTitle(date))
      fill(this.day, timeOf(date, dayTitle), el('span.unseen', '. Jump to a date'));
    this.day.onclick = async () => (await finding()).offerDates(v.conversation, v.root, date);
  }
}
