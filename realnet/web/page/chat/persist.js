// Asks the browser not to delete drafts and pending texts when it is short of space, or when the site has not been
// visited for long.
//
// Firefox shows a prompt. So the page asks when the user has just sent a text, and at most once a week.

import { on } from '../lib/state.js';
import { textsIn } from '../net/sender.js';

const ASK_AGAIN_MS = 7 * 24 * 3600 * 1000;

async function persist() {
  if (Math.abs(Date.now() - Number(localStorage.getItem('asked to persist'))) < ASK_AGAIN_MS) return;
  localStorage.setItem('asked to persist', `${Date.now()}`);
  if (!(await navigator.storage.persisted())) await navigator.storage.persist();
}

on('outbox', (box) => {
  if (textsIn(box).length && navigator.userActivation?.isActive) persist().catch(() => {}); // the page works without
});
