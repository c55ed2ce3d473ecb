// Global keyboard shortcuts.

/** @import { Composer } from './composer.js' */
/** @import { ThreadPane } from '../parts/thread/thread.js' */
/** @import { ThreadsView } from '../parts/lists/lists.js' */
/** @import { Timeline } from './timeline.js' */
import { $, speak, theDialog } from '../lib/dom.js';
import { state } from '../lib/state.js';
import { aboutMessage, run } from '../net/sender.js';
import { showSearch } from './on_demand.js';
import { closePanel, focusPanel } from './panel.js';
import { titleOf } from './people.js';
import { goToUnread } from './sidebar.js';

// On Apple devices, Ctrl+K deletes to the end of the line, so it can't open search.
const isApple = /Mac|iP/.test(navigator.platform);

/**
 * latinKey returns a key's name in upper case. It uses the physical key if the layout has no Latin letter there. With
 * Shift it accepts only letters, because layouts such as Arabic and Thai put ASCII punctuation on shifted letter keys.
 * @param {KeyboardEvent} event
 */
export const latinKey = ({ key, code, shiftKey }) =>
  (shiftKey ? /^[a-z]$/i : /^[ -~]$/).test(key) ? key.toUpperCase() : code.replace('Key', '');

/** @param {KeyboardEvent} event */
export const isSearchKey = (event) =>
  (event.metaKey || (event.ctrlKey && !isApple)) && !event.altKey && !event.shiftKey && latinKey(event) === 'K';

/** @param {number} step */
function changeConversation(step) {
  const links = [...$('sidebar').querySelectorAll('a')];
  const current = links.findIndex((a) => a.ariaCurrent);
  links.at(current < 0 ? Math.min(step, 0) : (current + step) % links.length)?.click();
}

/** @param {Timeline} timeline */
function markRead(timeline) {
  const c = state.open;
  if (!c?.member || c.unread + c.mentions === 0) return;
  timeline.showLatest();
  run({ markRead: { in: { id: c.id }, seq: c.last } }, null, aboutMessage({ index: c.lastIndex })).then(() =>
    speak(`Marked ${titleOf(c)} as read.`),
  );
}

/**
 * The app's main views. thread and threads are null until they are first opened.
 * @typedef {{
 *   composer: Composer,
 *   timeline: Timeline,
 *   thread: ThreadPane | null,
 *   threads: ThreadsView | null,
 * }} Panes
 */

/**
 * composerAt returns the message input (of the conversation, the thread or the Threads view) that should receive a key
 * pressed on the target element.
 * @param {EventTarget | null} target
 * @param {Panes} panes
 */
function composerAt(target, { composer, timeline, thread, threads }) {
  if (threads?.isShown()) return threads.composer;
  const isInRoom = timeline.isInSight() && $('talk').contains(/** @type {Node} */ (target));
  return thread && state.thread && !isInRoom ? thread.composer : composer;
}

const isInPanel = () => $('panel').contains(document.activeElement);

/**
 * escape handles the Escape key. It closes the topmost open element, or marks the conversation as read if nothing is
 * open.
 * @param {KeyboardEvent} event
 * @param {Panes} panes
 */
function escape({ target, repeat, keyCode, shiftKey, altKey, ctrlKey, metaKey }, panes) {
  const leavesMessage = /** @type {Element} */ (target).closest('article') && document.activeElement !== target;
  // Key code 229 means that Escape ended an IME composition.
  if (leavesMessage || repeat || keyCode === 229 || shiftKey || altKey || ctrlKey || metaKey) return;
  if ($('close-menu').offsetParent) $('close-menu').click();
  else if (isInPanel()) closePanel();
  else if (!state.open || composerAt(target, panes).cancel()) return;
  else if (state.thread) panes.thread?.close();
  else if (!$('panel').hidden) closePanel();
  else markRead(panes.timeline);
}

/**
 * listenForKeys installs the shortcuts. They are disabled while a dialog is open, so that its input isn't lost. Typing
 * a character outside any field focuses a composer.
 * @param {Panes} panes
 */
export function listenForKeys(panes) {
  if (isApple) Object.assign($('search'), { ariaKeyShortcuts: 'Meta+K' }).lastElementChild?.replaceChildren('⌘K');
  document.addEventListener('keydown', (event) => {
    if ($('app').hidden || event.defaultPrevented || event.isComposing) return;
    if (isSearchKey(event)) {
      event.preventDefault();
      if (!theDialog().open) showSearch();
    }
    if (theDialog().open) return;
    if (event.key === 'Escape') escape(event, panes);
    if (event.key === 'Escape' && event.shiftKey) {
      event.preventDefault();
      $('read-all').click();
    }
    if (event.key === 'F6' && !$('panel').hidden) {
      event.preventDefault();
      if (isInPanel()) composerAt(event.target, panes).focus();
      else focusPanel();
    }
    const step = event.altKey && { ArrowUp: -1, ArrowDown: 1 }[event.key];
    const selectsText = isApple && event.shiftKey && event.target instanceof HTMLTextAreaElement && event.target.value;
    if (step && !selectsText) {
      event.preventDefault();
      (event.shiftKey ? goToUnread : changeConversation)(step);
    }
    const isLetter = /^\S$/u.test(event.key) && !event.ctrlKey && !event.metaKey;
    if (isLetter && !(/** @type {Element} */ (event.target).closest('input, textarea')))
      composerAt(event.target, panes).focus();
  });
}
