// The keys that work wherever the focus is.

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

const isApple = /Mac|iP/.test(navigator.platform); // there Ctrl+K deletes the rest of a line

/**
 * latinKey names a key in upper case. It goes by the key's position if the layout has no Latin letter there.
 * With Shift, layouts such as Arabic and Thai have ASCII signs on their letters.
 * @param {KeyboardEvent} event
 */
export const latinKey = ({ key, code, shiftKey }) =>
  (shiftKey ? /^[a-z]$/i : /^[ -~]$/).test(key) ? key.toUpperCase() : code.replace('Key', '');

/** @param {KeyboardEvent} event */
const isSearchKey = (event) =>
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
 * @typedef {{
 *   composer: Composer,
 *   timeline: Timeline,
 *   thread: ThreadPane | null,
 *   threads: ThreadsView | null,
 * }} Panes the last two are null until they are opened
 */

/** composerAt is the one that a key is meant for. @param {EventTarget | null} target @param {Panes} panes */
function composerAt(target, { composer, timeline, thread, threads }) {
  if (threads?.isShown()) return threads.composer;
  const isInRoom = timeline.isInSight() && $('talk').contains(/** @type {Node} */ (target));
  return thread && state.thread && !isInRoom ? thread.composer : composer;
}

const isInPanel = () => $('panel').contains(document.activeElement);

/**
 * escape closes one thing. Only if there is none does it mark the conversation as read.
 * @param {KeyboardEvent} event @param {Panes} panes
 */
function escape({ target, repeat, keyCode, shiftKey, altKey, ctrlKey, metaKey }, panes) {
  const leavesMessage = /** @type {Element} */ (target).closest('article') && document.activeElement !== target;
  // 229 has ended a composition
  if (leavesMessage || repeat || keyCode === 229 || shiftKey || altKey || ctrlKey || metaKey) return;
  if ($('close-menu').offsetParent) $('close-menu').click();
  else if (isInPanel()) closePanel();
  else if (!state.open || composerAt(target, panes).cancel()) return;
  else if (state.thread) panes.thread?.close();
  else if (!$('panel').hidden) closePanel();
  else markRead(panes.timeline);
}

/**
 * listenForKeys starts the shortcuts. An open dialog keeps its keys, and with them what was typed into it.
 * A letter that is typed outside any field goes to a composer.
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
