// Loads parts/bots once the tab is likely to need it. Most teams never do, so it is not fetched in the background. It
// still has to load early, because only the tab's own server has the file. A message with controls loads the part
// itself (chat/row.js).

import { on, remembered, state } from '../../lib/state.js';
import { afterRush, ask } from '../../net/connection.js';
import { botViews } from '../../chat/on_demand.js';

// The feature level that has private items.
const PRIVATE_LEVEL = 14;
const RETRY_MS = 3000;

let isNeeded = false;
let wasEmpty = false; // whether this tab has seen the account without private items

function loadBots() {
  botViews().then(
    (bots) => wasEmpty && bots.assumeNoItems(),
    () => setTimeout(loadBots, RETRY_MS),
  );
}

function needBots() {
  if (!isNeeded) loadBots();
  isNeeded = true;
}

async function checkItems() {
  if (isNeeded || state.hello.level < PRIVATE_LEVEL) return;
  const reply = await ask({ listPrivate: {} }).catch(() => null); // retried at the next change or reconnect
  if (reply?.privateItems.items.length) needBots();
  else if (reply) wasEmpty = true;
}

async function checkCommands() {
  if (isNeeded) return;
  const reply = await ask({ listSlashCommands: {} }).catch(() => null);
  if (reply?.slashCommands.commands.length) needBots();
}

function checkAll() {
  // The answers to a form outlive both the form and a reload (parts/bots/answers.js).
  if (remembered('forms')) needBots();
  checkItems();
  checkCommands();
}

on('notifyChanged', checkItems);
on('online', () => afterRush(checkAll));
if (state.online) checkAll();
