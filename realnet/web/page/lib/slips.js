// Taps and keys that reach a control which the user did not mean.
// They are dropped here, before any part of the page sees them.

const DOUBLE_MS = 500;
const FINGER_PX = 30;
const MOUSE_PX = 5;

/** where the pointer went down last, and the message that was selected then */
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
    if (event.detail === 0) return; // by a key, or by a screen reader
    const target = /** @type {Element} */ (event.target);
    const control = target.closest('label, button, a');
    const { clientX: x, clientY: y, timeStamp: time } = event;
    // The tap that selects a message also shows its actions, perhaps under the finger.
    const actions = target.closest('.actions');
    const wasHidden = actions && !actions.contains(press.target) && !press.selected?.contains(actions);
    // The second tap of a double tap meets whatever the first has put there, such as the answer to a question.
    const isSecond = time - lastClick.time < DOUBLE_MS && Math.hypot(x - lastClick.x, y - lastClick.y) <= press.reach;
    const slipped = wasHidden || (isSecond && control && control !== lastClick.control);
    lastClick = { control: slipped ? null : control, x, y, time };
    if (slipped) drop(event);
  },
  true,
);

addEventListener(
  'keydown',
  (event) => {
    // An Enter that is held would go on to answer a question, or to send the draft that gets the focus.
    const isHeld =
      event.key === 'Enter' && event.repeat && !(event.shiftKey && event.target instanceof HTMLTextAreaElement);
    // These keys end an input method's composition. Safari tells that only by the code 229.
    const endsComposition =
      (event.key === 'Enter' || event.key === 'Escape') && (event.isComposing || event.keyCode === 229);
    if (isHeld || (endsComposition && event.target instanceof HTMLInputElement)) drop(event);
  },
  true,
);
