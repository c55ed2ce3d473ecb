// Workarounds for touch screens, mainly on iPhones.

const REST_MS = 150;

export const isTouchScreen = () => matchMedia('(pointer: coarse)').matches;

/**
 * watchFlicks returns a function that reports whether the user is touching a list or the list is still in momentum
 * scrolling. On iOS, setting scrollTop during that time stops the scrolling or is ignored.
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
      // Listen on the target itself, because it may be removed from the list before the touch ends.
      for (const type of ['touchend', 'touchcancel']) target?.addEventListener(type, lifted);
    },
    { passive: true },
  );
  return () => isHeld || (isTouchScreen() && performance.now() - movedAt < REST_MS);
}

// avoidKeyboard keeps the layout inside the visible area. On iOS, the on-screen keyboard covers the bottom of the page
// and pushes its top off the screen. Both areas are treated like safe-area insets.
function avoidKeyboard() {
  const { height = innerHeight, scale = 1 } = visualViewport ?? {};
  const covered = document.body.offsetHeight - height;
  const hasKeyboard = covered > 40 && scale < 1.01; // zooming in also shrinks the visual viewport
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
