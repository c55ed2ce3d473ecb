// Whether somebody is at the page. A window keeps the focus when its user walks away, and must then read nothing, or
// the phone would stay silent. The terminal has the same rule, in package attention.

const PRESENT_MS = 60000; // after a key, a touch or a move of the pointer

// The page also reloads itself, as after an upgrade. So a reload is no sign of a person: the time without one goes on.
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
    // The storage is full. The next page then waits for a sign.
  }
}

for (const type of ['keydown', 'pointerdown', 'pointermove', 'wheel', 'click', 'input', 'hashchange'])
  addEventListener(type, noteSign, { capture: true, passive: true });
addEventListener('focus', noteSign); // only of the window, because scripts move it among the elements
addEventListener('visibilitychange', () => document.hidden || noteSign(), { capture: true }); // a reload hides it
addEventListener('pagehide', keepIdleTime);
