// Tells the user what a change to an account has paused or held, and how to restore it, so that no alert stops
// unnoticed.

/** @import { Child } from '../../lib/dom.js' */
import { $, button, closeDialog, dialog, el, thisDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { showLater } from '../../chat/activity_lists.js';
import { personOf } from '../../chat/people.js';
import { hookNames, nameList, tryBelongings } from './belongings.js';
import { renderHook, renderPausedBot } from './programs.js';

/**
 * @typedef {object} Stopped
 * @property {string} name the account that was changed
 * @property {Received.Belongings} [before] what it had before the change. It is unset if everything was kept
 * @property {Received.Hook[]} hooks its paused webhooks, and those of its bots
 * @property {string[]} bots its paused bots
 * @property {number} held the number of scheduled items that are held for review
 * @property {number} [lostPasskeys]
 * @property {{index: number}} at the log position at which the webhooks were listed
 * @property {string[]} notes any other sentences for the user
 */

const UNKNOWN = 'Scheduled messages, webhooks or bots may have been stopped, but they could not be listed.';

/**
 * findStopped fetches what is paused or held after a change to an account. It never throws.
 * @param {string} name
 * @param {Received.Belongings | undefined} before
 * @returns {Promise<Stopped>}
 */
export async function findStopped(name, before) {
  /** @type {Stopped} */
  const stopped = { name, before, hooks: [], bots: [], held: 0, at: { index: state.index }, notes: [] };
  if (!before) return stopped;
  const [after, all] = await Promise.all([
    tryBelongings(name),
    state.me.admin && askNow({ listHooks: {} }).catch(() => undefined),
  ]);
  const isTheirs = (/** @type {Received.Hook} */ hook) =>
    before.hooks.some(({ id }) => id === hook.id) || [name, ...before.bots].includes(hook.maker);
  return {
    ...stopped,
    hooks: (all ? all.hooks.hooks : (after?.hooks ?? [])).filter((hook) => hook.paused && isTheirs(hook)),
    bots: after?.pausedBots ?? [],
    held: after && after.heldItems > before.heldItems ? after.heldItems : 0,
    at: { index: state.index },
    lostPasskeys: before.passkeys - (after ?? before).passkeys,
    notes: after || all ? [] : [UNKNOWN],
  };
}

/** @param {Stopped} stopped */
function describeHeld({ name, held }) {
  if (!held) return '';
  const lead = `${count(held, 'scheduled item is', 'scheduled items are')} held for review.`;
  if (name === state.me.name) return `${lead} Resume or delete them in Later.`;
  return personOf(name)?.bot
    ? `${lead} To resume them, sign in with the bot’s token and run parley later.`
    : `${lead} ${name} can resume them in Later.`;
}

/**
 * describeStopped returns the sentences for a dialog that must stay open, such as one that shows a new token.
 * @param {Stopped} stopped
 */
export const describeStopped = (stopped) =>
  [
    describeHeld(stopped),
    stopped.hooks.length > 0 &&
      `These webhooks are paused: ${hookNames(stopped.hooks)}. Resume them or replace their URLs under Webhooks.`,
    stopped.bots.length > 0 && `These bots are paused: ${nameList(stopped.bots)}. Resume them under Accounts.`,
    ...stopped.notes,
  ].filter((line) => typeof line === 'string' && line);

/**
 * renderPaused lists paused webhooks and bots, with the buttons that restore them.
 * @param {Stopped} stopped
 * @param {() => unknown} showAgain
 * @returns {Child}
 */
export const renderPaused = ({ hooks, bots, at }, showAgain) => [
  hooks.length > 0 && [
    el('h3', 'Paused webhooks'),
    el('p.hint', 'Their posts are rejected. Get a new URL, or resume a webhook if no one else knows its current one.'),
    el(
      'ul.hooks',
      hooks.map((hook) => renderHook(hook, at, showAgain, true)),
    ),
  ],
  bots.length > 0 && [
    el('h3', 'Paused bots'),
    el(
      'p.hint',
      'They cannot read or post. An administrator can give a bot a new token, or resume it, under Accounts.',
    ),
    el(
      'ul.hooks',
      bots.map((bot) => renderPausedBot(bot, showAgain)),
    ),
  ],
];

function openLater() {
  closeDialog();
  showLater();
}

/**
 * showStopped reports the result of a change. It uses a dialog if anything has stopped, even if the user has closed the
 * previous one, and otherwise a toast.
 * @param {string} done a sentence that names the change
 * @param {Stopped} stopped
 * @param {{more?: Child, next?: () => unknown}} [options] next shows the following dialog, if any
 */
export function showStopped(done, stopped, { more, next } = {}) {
  if (!$('app').isConnected) return undefined; // the browser was signed out meanwhile
  if (describeStopped(stopped).length === 0 && !more) {
    toast(done);
    return next?.();
  }
  async function showAgain() {
    const isShown = thisDialog();
    const { hooks, bots, at } = await findStopped(stopped.name, stopped.before);
    if (isShown()) await showStopped(done, { ...stopped, hooks, bots, at }, { more, next });
  }
  dialog(
    done.replace(/\.$/, ''),
    el(
      'div.parts',
      [describeHeld(stopped), ...stopped.notes].map((text) => text && el('p', text)),
      renderPaused(stopped, showAgain),
      more,
    ),
    el(
      'div.buttons',
      button('Done', next ?? closeDialog, '.primary'),
      stopped.held > 0 && stopped.name === state.me.name && button('Open Later', openLater),
    ),
  );
  return undefined;
}
