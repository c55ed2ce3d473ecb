// What touch screens need, above all those of iPhones.

const REST_MS = 150;

export const isTouchScreen = () => matchMedia('(pointer: coarse)').matches;

/**
 * watchFlicks gives a function that says whether a finger holds a list, or has left it moving.
 * Setting scrollTop then stops it on iOS, or is lost.
 * @param {HTMLElement} list
 */
export function watchFlicks(list) {
  let isHeld = false;
  let movedAt = -Infinity;
  const lifted = () => {
    isHeld = false;
  };
  list.addEventListener('scroll', () => {
    movedAt = performance.now();
  });
  list.addEventListener(
    // eslint-disable-next-line safari/scripts -- Safari on iOS has it
    'touchstart',
    ({ target }) => {
      isHeld = true;
      // the target may have left the list by then
      for (const type of ['touchend', 'touchcancel']) target?.addEventListener(type, lifted);
    },
    { passive: true },
  );
  return () => isHeld || (isTouchScreen() && performance.now() - movedAt < REST_MS);
}

// On iOS the keyboard covers the page, and pushes its top off the screen.
// The page keeps clear of both parts as it does of a notch.
function avoidKeyboard() {
  const { height = innerHeight, scale = 1 } = visualViewport ?? {};
  const covered = document.body.offsetHeight - height;
  const hasKeyboard = covered > 40 && scale < 1.01; // zooming in also shows less of the page
  if (hasKeyboard) scrollTo(0, 0);
  const top = visualViewport?.offsetTop ?? 0;
  const sizes = {
    top: `calc(${top}px + env(safe-area-inset-top))`,
    bottom: `${Math.max(covered - top, 0)}px`,
    visible: `${height}px`,
  };
  for (const [name, size] of Object.entries(sizes))
    document.documentElement.style.setProperty(`--${name}`, hasKeyboard ? size : '');
  if (hasKeyboard) document.querySelector('input:focus')?.scrollIntoView({ block: 'nearest' });
}

for (const type of ['resize', 'scroll']) visualViewport?.addEventListener(type, avoidKeyboard);
