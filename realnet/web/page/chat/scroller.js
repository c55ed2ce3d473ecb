// Manages a timeline's scroll position: it finds the visible messages and keeps them in place while rows and sizes
// change.

/** @import { Place } from './places.js' */
import { el, theDialog } from '../lib/dom.js';
import { watchFlicks } from '../lib/touch.js';
import { goTo, linkToThread } from './places.js';
import { isPresent } from './presence.js';
import { rootOf } from './span.js';
import { View } from './view.js';

// A message counts as readable once this much of it is on screen: the height of a name and two lines of text.
const LEGIBLE_PX = 70;

let scrollers = 0;

export class Scroller {
  element = el('section.scroller', { tabIndex: 0 });
  // The displayed messages and their scroll state. The timeline replaces this object whenever it jumps to another
  // range.
  view = new View();
  #number = ++scrollers;
  // Element IDs are prefixed, because another timeline may show the same messages.
  idPrefix = this.#number > 1 ? `m${this.#number}-` : 'm';
  isFlicked = watchFlicks(this.element);
  #size = { width: 0, height: 0 }; // the size at the last layout
  #restPx = 0;

  /** @param {Element[]} children */
  constructor(...children) {
    this.element.append(...children);
    if (scrollers === 1) this.element.id = 'scroller';
  }

  // isInSight reports whether the message list is visible. It isn't while a thread or the phone's sidebar covers it.
  isInSight = () => this.element.clientHeight > 0 && getComputedStyle(this.element).visibility === 'visible';

  // isLooking reports whether the user is probably looking at the messages. It is false while the user is away, another
  // window has the focus or something covers the messages.
  isLooking = () => isPresent() && !document.hidden && document.hasFocus() && !theDialog().open && this.isInSight();

  below = () => this.element.scrollHeight - this.element.scrollTop - this.element.clientHeight;

  /** @param {number | undefined} seq */
  nodeOf = (seq) => document.getElementById(this.idPrefix + seq);

  /**
   * bottomOf returns the distance from the top of the list to a message's bottom edge.
   * @param {number} seq
   */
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

  // lastLegible returns the last visible message, ignoring one that has only its top edge on screen.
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

  /**
   * firstBelow returns the first message whose bottom edge is more than px below the top of the list.
   * @param {number} px
   */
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

  /** @returns {Place | null} the position of the first visible message */
  currentPlace() {
    const m = this.firstBelow(0);
    return m ? { seq: m.seq, time: m.time, bottomPx: this.bottomOf(m.seq) ?? 0 } : null;
  }

  /** @param {Place} place */
  goTo({ seq, bottomPx }) {
    this.#scrollBy((this.bottomOf(seq) ?? bottomPx) - bottomPx);
  }

  /**
   * scrollBy scrolls by px. Browsers scroll by whole pixels, so it saves the remainder to keep rounding errors from
   * accumulating.
   * @param {number} px
   */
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

  // hasLeftEnd reports whether the user has scrolled up from the end. It ignores scrolling caused by a resize, whose
  // scroll event fires before resized is called.
  #hasLeftEnd = () => this.isLaidOut() && this.below() >= 30 && this.element.scrollTop < this.view.endTop;

  /**
   * keepStill keeps the visible messages in the same screen position while change replaces rows.
   * @param {() => void} change
   */
  keepStill(change) {
    if (this.#hasLeftEnd()) this.view.atEnd = false; // the scroll event hasn't fired yet
    const anchor = this.lastVisible();
    const position = () => this.nodeOf(anchor?.seq)?.getBoundingClientRect().bottom ?? NaN;
    const before = position();
    change();
    const moved = position() - before;
    if (this.view.atEnd) this.followEnd();
    else if (moved) this.#scrollBy(moved + this.#restPx);
  }

  // scrolled records the current scroll position.
  scrolled() {
    if (this.below() < 30 && this.view.hasEnd()) this.#reachedEnd();
    else if (this.#hasLeftEnd()) this.view.atEnd = false;
    this.view.place = this.currentPlace();
  }

  // resized restores the scroll position after a resize. It stays at the end when a draft, pending message, banner or
  // keyboard takes up space, and keeps the reading position when lines rewrap. It reports whether the list has just
  // become visible.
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
   * keyPressed handles the arrow keys, which move between messages and open their threads.
   * @param {KeyboardEvent} event
   */
  keyPressed(event) {
    const { key } = event;
    if (event.defaultPrevented || event.altKey || event.shiftKey || event.ctrlKey || event.metaKey) return;
    const target = /** @type {Element} */ (event.target);
    const seq = Number(target.closest('article')?.dataset.seq);
    // Skip the notices that are merged into the next one.
    const messages = this.view.span.messages.filter((m) => m.seq === seq || this.nodeOf(m.seq)?.firstChild);
    const i = messages.findIndex((m) => m.seq === seq);
    const step = { ArrowUp: -1, ArrowDown: 1 }[key];
    if (step) this.nodeOf((i < 0 ? this.lastVisible() : messages[i + step])?.seq)?.focus();
    else if (key === 'ArrowRight' && target.matches('article') && !this.view.root && !messages[i].notice) {
      goTo(linkToThread(messages[i].conversation, rootOf(messages[i]) || messages[i].seq));
    } else return;
    event.preventDefault();
  }
}
