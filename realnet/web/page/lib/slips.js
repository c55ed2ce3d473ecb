// Suppresses accidental taps and key presses ("slips") that would activate a control that the user didn't intend. The
// listeners run in the capture phase, so no other handler sees these events.

const DOUBLE_MS = 500;
const FINGER_PX = 30;
const MOUSE_PX = 5;

/** The target of the last pointerdown event, and the message that was selected at that time. */
let press = {
  target: /** @type {Element | null} */ (null),
  selected: /** @type {Element | null | undefined} */ (null),
  reach: MOUSE_PX,
};
let lastClick = { control: /** @type {Element | null} */ (null), x: 0, y: 0, time: -Infinity };

/** @param {Event} event */
function drop(event) {
  event.preventDefault();
  event.stopImmediatePropagation();
}

addEventListener(
  'pointerdown',
  (event) => {
    const reach = event.pointerType === 'mouse' ? MOUSE_PX : FINGER_PX;
    press = {
      target: /** @type {Element} */ (event.target),
      selected: document.activeElement?.closest('article'),
      reach,
    };
  },
  true,
);

addEventListener(
  'click',
  (event) => {
    if (event.detail === 0) return; // triggered by the keyboard or a screen reader
    const target = /** @type {Element} */ (event.target);
    const control = target.closest('label, button, a');
    const { clientX: x, clientY: y, timeStamp: time } = event;
    // The tap that selects a message also reveals its action buttons, which may appear under the finger.
    const actions = target.closest('.actions');
    const wasHidden = actions && !actions.contains(press.target) && !press.selected?.contains(actions);
    // The second tap of a double tap can hit a control that the first tap revealed, such as a confirmation button.
    const isSecond = time - lastClick.time < DOUBLE_MS && Math.hypot(x - lastClick.x, y - lastClick.y) <= press.reach;
    // A double click on a vote or reaction would also undo it. Some touch screens don't count taps in event.detail.
    const isDouble = event.detail > 1 || (isSecond && press.reach === FINGER_PX);
    const undoes = isDouble && control?.matches('article [aria-pressed]');
    const slipped = wasHidden || undoes || (isSecond && control && control !== lastClick.control);
    lastClick = { control: slipped ? null : control, x, y, time };
    if (slipped) drop(event);
  },
  true,
);

addEventListener(
  'keydown',
  (event) => {
    // An auto-repeating Enter would confirm the next dialog, or send the draft that receives the focus.
    const isHeld =
      event.key === 'Enter' && event.repeat && !(event.shiftKey && event.target instanceof HTMLTextAreaElement);
    // These keys end an IME composition. Safari indicates that only through key code 229.
    const endsComposition =
      (event.key === 'Enter' || event.key === 'Escape') && (event.isComposing || event.keyCode === 229);
    if (isHeld || (endsComposition && event.target instanceof HTMLInputElement)) drop(event);
  },
  true,
);
