// Requests persistent storage, so that the browser doesn't evict drafts and pending messages when it is low on space or
// the site hasn't been visited for a while.
//
// Firefox shows a permission prompt, so the app asks only right after the user has sent a message, and at most once a
// week.

import { on } from '../../lib/state.js';
import { textsIn } from '../../net/sender.js';

const ASK_AGAIN_MS = 7 * 24 * 3600 * 1000;

async function persist() {
  if (Math.abs(Date.now() - Number(localStorage.getItem('asked to persist'))) < ASK_AGAIN_MS) return;
  localStorage.setItem('asked to persist', `${Date.now()}`);
  if (!(await navigator.storage.persisted())) await navigator.storage.persist();
}

on('outbox', (box) => {
  if (textsIn(box).length && navigator.userActivation?.isActive) persist().catch(() => {}); // best effort
});
