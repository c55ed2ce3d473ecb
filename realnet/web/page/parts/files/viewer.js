// The full-size image viewer. It can step through all images in the timeline from which it was opened.

/** @import { Shared } from '../../chat/attachments.js' */
import {
  $,
  clearErrors,
  closeDialog,
  dialog,
  el,
  fill,
  icon,
  showError,
  theDialog,
  thisDialog,
} from '../../lib/dom.js';
import { size } from '../../lib/numbers.js';
import { on } from '../../lib/state.js';
import { pushedMessage } from '../../chat/conversations.js';
import { nameOf } from '../../chat/people.js';
import { latinKey } from '../../chat/keys.js';
import { dayAndTime } from '../../chat/text.js';
import { DOWNLOAD, Unavailable, downloadLink, loadInto } from './source.js';

/** @typedef {{f: Received.File, m: Shared}} Picture */

const SWIPE_PX = 50;
const ZOOM = 'M14.5 9a5.5 5.5 0 1 1-11 0 5.5 5.5 0 0 1 11 0M13 13l4 4M6.5 9h5M9 6.5v5';

/**
 * Maps each preview button to its image.
 * @type {WeakMap<Element, Picture>}
 */
const pictures = new WeakMap();
/**
 * The most recently opened viewer.
 * @type {Viewer | null}
 */
let viewer = null;

/**
 * pictureButton wraps a preview in a button that opens the viewer.
 * @param {Received.File} f
 * @param {Shared} m
 * @param {HTMLImageElement} preview
 */
export function pictureButton(f, m, preview) {
  const picture = { f, m };
  const node = el('button.file-picture', { title: f.name, ariaLabel: f.name, ariaHasPopup: 'dialog' }, preview);
  pictures.set(node, picture);
  node.onclick = () => {
    const all = [...(node.closest('.scroller')?.querySelectorAll('.file-picture') ?? [node])];
    viewer = new Viewer(
      all.flatMap((other) => pictures.get(other) ?? []),
      picture,
    );
  };
  return node;
}

/** @param {string} label @param {string} lines @param {() => unknown} onclick */
const control = (label, lines, onclick) =>
  el('button.file-action', { ariaLabel: label, title: label, onclick }, icon(lines));

class Viewer {
  // The stage is focusable, so that the arrow keys can scroll a zoomed image.
  #stage = el('section.stage', { tabIndex: 0, ariaLabel: 'Image' });
  #facts = el('p.hint');
  #position = el('span.position', { role: 'status' });
  #previous = control('Previous image', 'm12 4-6 6 6 6', () => this.#step(-1));
  #next = control('Next image', 'm8 4 6 6-6 6', () => this.#step(1));
  #zoom = control('Actual size', ZOOM, () => this.#setZoom(!this.#isZoomed()));
  #download = el('span');
  #all;
  #shown;
  #isOpen;

  /** @param {Picture[]} all @param {Picture} first */
  constructor(all, first) {
    this.#all = all;
    this.#shown = first;
    dialog(
      '',
      el(
        'div.viewer',
        this.#facts,
        this.#stage,
        el('div.tools', this.#zoom, el('span.steps', this.#previous, this.#position, this.#next), this.#download),
      ),
    );
    this.#isOpen = thisDialog();
    this.#stage.onclick = (event) =>
      event.target === this.#stage ? closeDialog() : this.#setZoom(!this.#isZoomed(), event);
    this.#listenForSwipes();
    this.#show(first);
  }

  #isZoomed = () => this.#stage.classList.contains('zoomed');

  /** @param {Picture} picture */
  #show(picture) {
    const { f, m } = (this.#shown = picture);
    const shape = { width: f.width, height: f.height, draggable: false };
    const preview = el('img', { ...shape, alt: '' });
    const image = el('img', { ...shape, alt: f.name, onload: () => preview.remove() });
    loadInto(preview, `${f.key}/preview`, () => preview.remove());
    loadInto(
      image,
      f.key,
      (code) =>
        image.isConnected &&
        this.#isOpen() &&
        showError(
          code
            ? new Unavailable({ code })
            : new Error('This browser cannot display the image. You can download it instead.'),
        ),
    );
    clearErrors();
    fill($('dialog-title'), el('bdi', f.name));
    fill(
      this.#facts,
      nameOf(m.name),
      ` · ${dayAndTime(m.date)} · ${size(f.size)}`,
      el('span', ` · ${f.width} × ${f.height}`),
    );
    fill(this.#stage, preview, image).style.cssText = `--w:${f.width}px;--ratio:${f.width / f.height}`;
    const hadFocus = this.#download.contains(document.activeElement);
    const link = Object.assign(downloadLink(f, icon(DOWNLOAD)), {
      className: 'file-action',
      ariaLabel: 'Download',
      title: 'Download',
    });
    fill(this.#download, link);
    if (hadFocus) link.focus();
    this.#setZoom(false);
    this.#showPosition();
  }

  // showPosition updates the position label and buttons. At either end it uses aria-disabled, because a disabled button
  // would lose the focus.
  #showPosition() {
    const [i, { length }] = [this.#all.indexOf(this.#shown), this.#all];
    fill(this.#position, `${i + 1} of ${length}`, el('bdi.unseen', `: ${this.#shown.f.name}`));
    this.#previous.ariaDisabled = `${i === 0}`;
    this.#next.ariaDisabled = `${i === length - 1}`;
    for (const node of [this.#previous, this.#position, this.#next]) node.hidden = length === 1;
  }

  /** @param {number} by */
  #step(by) {
    const other = this.#all[Math.max(0, Math.min(this.#all.indexOf(this.#shown) + by, this.#all.length - 1))];
    if (other !== this.#shown) this.#show(other);
  }

  /**
   * setZoom switches between fitted and actual size, keeping the clicked point under the pointer.
   * @param {boolean} zoomed
   * @param {{clientX: number, clientY: number}} [at]
   */
  #setZoom(zoomed, at) {
    const stage = this.#stage;
    const { width, height } = this.#shown.f;
    const { left, top } = stage.getBoundingClientRect();
    const [x, y] = at ? [at.clientX - left, at.clientY - top] : [stage.clientWidth / 2, stage.clientHeight / 2];
    const scale = Math.min(1, stage.clientWidth / width, stage.clientHeight / height);
    const [toLeft, toTop] = [
      width / 2 + (x - stage.clientWidth / 2) / scale - x,
      height / 2 + (y - stage.clientHeight / 2) / scale - y,
    ];
    this.#zoom.ariaPressed = `${stage.classList.toggle('zoomed', zoomed)}`;
    stage.scrollTo(toLeft, toTop);
  }

  // listenForSwipes makes a horizontal swipe change the image. While the image is zoomed, in the viewer or by pinching,
  // a swipe pans it instead.
  #listenForSwipes() {
    /** @type {PointerEvent | null} */
    let from = null;
    this.#stage.onpointerdown = (event) => {
      from = event.pointerType !== 'mouse' && event.isPrimary ? event : null;
    };
    this.#stage.onpointerup = (to) => {
      if (!from || this.#isZoomed() || (visualViewport?.scale ?? 1) > 1.01) return;
      const [dx, dy] = [to.clientX - from.clientX, to.clientY - from.clientY];
      if (Math.abs(dx) > Math.max(SWIPE_PX, 2 * Math.abs(dy))) this.#step(-Math.sign(dx));
    };
  }

  /** @param {KeyboardEvent} event */
  keyPressed(event) {
    if (!this.#isOpen() || event.altKey || event.ctrlKey || event.metaKey) return;
    const by = { ArrowLeft: -1, ArrowRight: 1, Home: -Infinity, End: Infinity }[event.key];
    if (latinKey(event) === 'Z') {
      this.#setZoom(!this.#isZoomed());
      this.#stage.focus();
    } else if (by && !(this.#isZoomed() && event.target === this.#stage)) this.#step(by);
    else return;
    event.preventDefault();
  }

  /**
   * drop removes the images that the user may no longer see, and closes the viewer if one is displayed.
   * @param {(m: Shared) => boolean} isGone
   */
  drop(isGone) {
    if (!this.#isOpen()) return;
    this.#all = this.#all.filter(({ m }) => !isGone(m));
    if (isGone(this.#shown.m)) closeDialog();
    else this.#showPosition();
  }
}

theDialog().addEventListener('keydown', (event) => viewer?.keyPressed(event));

on('push', (push) => {
  const edited = push.event.kind === 'EVENT_KIND_EDIT' && pushedMessage(push);
  if (edited && !edited.body) viewer?.drop((m) => m.conversation === edited.conversation && m.seq === edited.seq);
});
on('changed', (c) => c.gone && viewer?.drop((m) => m.conversation === c.id));
on('erased', (isErased) => viewer?.drop(isErased));
