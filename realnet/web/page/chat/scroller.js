// The geometry of a timeline: which of its messages are on the screen, and how they stay there while rows
// and sizes change.

/** @import { Place } from './places.js' */
import { el, theDialog } from '../lib/dom.js';
import { watchFlicks } from '../lib/touch.js';
import { goTo, linkToThread } from './places.js';
import { isPresent } from './presence.js';
import { rootOf } from './span.js';
import { View } from './view.js';

const LEGIBLE_PX = 70; // a name and two lines

let scrollers = 0;

export class Scroller {
  element = el('section.scroller', { tabIndex: 0 });
  view = new View(); // the timeline replaces it
  #number = ++scrollers;
  idPrefix = this.#number > 1 ? `m${this.#number}-` : 'm'; // another timeline may show the same messages
  isFlicked = watchFlicks(this.element);
  #size = { width: 0, height: 0 }; // when it was last laid out
  #restPx = 0;

  /** @param {Element[]} children */
  constructor(...children) {
    this.element.append(...children);
    if (scrollers === 1) this.element.id = 'scroller';
  }

  // isInSight is false while a thread or the phone's list covers the messages.
  isInSight = () => this.element.clientHeight > 0 && getComputedStyle(this.element).visibility === 'visible';

  // isLooking is false while nobody is there, another window has the focus, or something covers the messages.
  isLooking = () => isPresent() && !document.hidden && document.hasFocus() && !theDialog().open && this.isInSight();

  below = () => this.element.scrollHeight - this.element.scrollTop - this.element.clientHeight;

  /** @param {number | undefined} seq */
  nodeOf = (seq) => document.getElementById(this.idPrefix + seq);

  /** bottomOf is how far a message's lower edge is from the top of the list. @param {number} seq */
  bottomOf(seq) {
    const node = this.nodeOf(seq);
    return node && node.getBoundingClientRect().bottom - this.element.getBoundingClientRect().top;
  }

  lastVisible() {
    const { bottom } = this.element.getBoundingClientRect();
    return this.view.span.messages.findLast(
      (m) => (this.nodeOf(m.seq)?.getBoundingClientRect().top ?? bottom) < bottom,
    );
  }

  // lastLegible leaves out a message of which only the upper edge is on the screen.
  lastLegible() {
    const m = this.lastVisible();
    const box = this.nodeOf(m?.seq)?.getBoundingClientRect();
    if (
      !m ||
      !box ||
      this.view.atEnd ||
      Math.min(box.bottom, box.top + LEGIBLE_PX) <= this.element.getBoundingClientRect().bottom
    )
      return m;
    return this.view.span.messages.findLast(({ seq }) => seq < m.seq);
  }

  /** firstBelow gives the first message that reaches further than px from the top of the list. @param {number} px */
  firstBelow(px) {
    const { messages } = this.view.span;
    let [low, high] = [0, messages.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.bottomOf(messages[middle].seq) ?? 0) > px) high = middle;
      else low = middle + 1;
    }
    return messages.at(low);
  }

  /** @returns {Place | null} the first message that is on the screen */
  currentPlace() {
    const m = this.firstBelow(0);
    return m ? { seq: m.seq, time: m.time, bottomPx: this.bottomOf(m.seq) ?? 0 } : null;
  }

  /** @param {Place} place */
  goTo({ seq, bottomPx }) {
    this.#scrollBy((this.bottomOf(seq) ?? bottomPx) - bottomPx);
  }

  /** A browser scrolls by whole pixels. The rest is kept, so that it does not add up. @param {number} px */
  #scrollBy(px) {
    const top = this.element.scrollTop + px;
    this.element.scrollTop = top;
    this.#restPx = (top - this.element.scrollTop) % 1;
  }

  followEnd() {
    this.element.scrollTop = this.element.scrollHeight;
    this.#reachedEnd();
  }

  #reachedEnd() {
    this.view.atEnd = true;
    this.view.endTop = this.element.scrollTop;
  }

  isLaidOut() {
    const { clientWidth, clientHeight } = this.element;
    return clientHeight > 0 && clientHeight === this.#size.height && clientWidth === this.#size.width;
  }

  // Only the user's scrolling up leaves the end. A new size scrolls too, and its event comes before resized is called.
  #hasLeftEnd = () => this.isLaidOut() && this.below() >= 30 && this.element.scrollTop < this.view.endTop;

  /** keepStill keeps what the user is reading where it is, while change replaces rows. @param {() => void} change */
  keepStill(change) {
    if (this.#hasLeftEnd()) this.view.atEnd = false; // the event of that scrolling is still to come
    const anchor = this.lastVisible();
    const position = () => this.nodeOf(anchor?.seq)?.getBoundingClientRect().bottom ?? NaN;
    const before = position();
    change();
    const moved = position() - before;
    if (this.view.atEnd) this.followEnd();
    else if (moved) this.#scrollBy(moved + this.#restPx);
  }

  /** scrolled notes where the user is now. @param {boolean} hasEnd the view has the last message */
  scrolled(hasEnd) {
    if (this.below() < 30 && hasEnd) this.#reachedEnd();
    else if (this.#hasLeftEnd()) this.view.atEnd = false;
    this.view.place = this.currentPlace();
  }

  // resized keeps the end in sight when a draft, a pending text, a banner or a keyboard takes room, and the place when
  // lines break anew.
  // It says whether the list has just appeared.
  resized() {
    const { atEnd, place } = this.view;
    const was = this.#size;
    this.#size = { width: this.element.clientWidth, height: this.element.clientHeight };
    if (!this.#size.height) return false;
    if (atEnd) this.followEnd();
    else if (place && this.#size.width !== was.width) this.goTo(place);
    return !was.height;
  }

  /**
   * keyPressed moves among the messages, and into their threads.
   * @param {KeyboardEvent} event
   * @param {number} root of the thread that is shown, or 0
   */
  keyPressed(event, root) {
    const { key } = event;
    if (event.defaultPrevented || event.altKey || event.shiftKey || event.ctrlKey || event.metaKey) return;
    const target = /** @type {Element} */ (event.target);
    const { messages } = this.view.span;
    const i = messages.findIndex((m) => `${m.seq}` === target.closest('article')?.dataset.seq);
    const step = { ArrowUp: -1, ArrowDown: 1 }[key];
    if (step) this.nodeOf((i < 0 ? this.lastVisible() : messages[i + step])?.seq)?.focus();
    else if (key === 'ArrowRight' && target.matches('article') && !root && !messages[i].notice) {
      goTo(linkToThread(messages[i].conversation, rootOf(messages[i]) || messages[i].seq));
    } else return;
    event.preventDefault();
  }
}
