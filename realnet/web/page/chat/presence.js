// Detects whether the user is present. A window keeps the focus when its user walks away, and must not mark messages as
// read then, because that would suppress notifications on the phone. The terminal client has the same rule, in package
// attention.

const PRESENT_MS = 60000; // how long the user counts as present after any input

// A reload doesn't indicate presence, because the app also reloads itself, as after an upgrade. The idle time therefore
// carries over.
const isReload = performance.getEntriesByType('navigation').some((entry) => Reflect.get(entry, 'type') === 'reload');
let lastSign = isReload ? -Number(sessionStorage.getItem('idle ms') ?? Infinity) : performance.now();
/** @type {(() => void)[]} */
const returnListeners = [];

export const isPresent = () => performance.now() - lastSign <= PRESENT_MS;

/** @param {() => void} listener */
export const onReturn = (listener) => returnListeners.push(listener);

function noteSign() {
  const wasPresent = isPresent();
  lastSign = performance.now();
  if (!wasPresent) for (const listener of returnListeners) listener();
}

function keepIdleTime() {
  try {
    sessionStorage.setItem('idle ms', String(performance.now() - lastSign));
  } catch {
    // The storage is full. After a reload, the user then counts as absent until the next input.
  }
}

for (const type of ['keydown', 'pointerdown', 'pointermove', 'wheel', 'click', 'input', 'hashchange'])
  addEventListener(type, noteSign, { capture: true, passive: true });
// Only the window's own focus event counts, because scripts move the focus between elements.
addEventListener('focus', noteSign);
// Becoming hidden doesn't count, because a reload also hides the page.
addEventListener('visibilitychange', () => document.hidden || noteSign(), { capture: true });
addEventListener('pagehide', keepIdleTime);
