// Tells the user what a change to an account has stopped, and how to restore it, so that no alert stops unnoticed.
// The server decides what stops, and lists it in the response.

/** @import { Child } from '../../lib/dom.js' */
import { $, button, closeDialog, dialog, el, isolated, thisDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { showLater } from '../../chat/activity_lists.js';
import { administration } from '../../chat/on_demand.js';
import { personOf } from '../../chat/people.js';
import { hookNames, nameList } from './belongings.js';
import { renderHook, renderPausedBot } from './programs.js';

// The values of Stop.kind and Stop.state. They must match chat.CredentialKind and chat.StopState on the server.
export const KIND = {
  device: 0,
  passkey: 1,
  address: 2,
  bot: 3,
  hook: 4,
  invite: 5,
  reset: 6,
  scheduled: 7,
  account: 8,
};
export const [PAUSED, REVOKED, RESUMED] = [1, 2, 3];

/**
 * @typedef {object} Stopped
 * @property {string} name the account that was changed
 * @property {Received.Stop[]} stops what the server has reported
 * @property {Received.Hook[]} hooks the paused webhooks that the user can manage
 * @property {Received.Stop[]} otherHooks the other paused webhooks
 * @property {string[]} bots the paused bots
 * @property {{index: number}} at the log position at which the webhooks were listed
 * @property {Child} [invites] the revoked or narrowed invites, with the buttons that replace them
 * @property {string[]} notes any other sentences for the user
 */

const UNKNOWN = 'Scheduled messages, webhooks or bots may have been stopped, but they could not be listed.';

/**
 * select returns the stops of one kind, and optionally in one state.
 * @param {Received.Stop[]} stops
 * @param {number} kind
 * @param {number} [status]
 */
export const select = (stops, kind, status) => stops.filter((s) => s.kind === kind && (!status || s.state === status));

/** @param {Received.Stop[]} stops */
export const namesOf = (stops) =>
  stops[0]?.kind === KIND.hook
    ? hookNames(stops.map(({ name, room }) => ({ name, roomName: room })))
    : nameList(stops.map((s) => (s.kind === KIND.bot ? s.name : isolated(s.name))));

/**
 * findHooks fetches the webhooks among the stops that are still paused.
 * @param {Received.Stop[]} stops
 */
async function findHooks(stops) {
  const paused = select(stops, KIND.hook, PAUSED);
  const rooms = [...new Set(paused.map((s) => (state.me.admin ? 0 : s.roomId)))];
  const replies = await Promise.all(
    rooms.map((id) => askNow({ listHooks: id ? { room: { id } } : {} }).catch(() => undefined)),
  );
  const listed = replies.flatMap((reply) => reply?.hooks.hooks ?? []);
  return {
    hooks: listed.filter((hook) => hook.paused && paused.some(({ id }) => id === hook.id)),
    otherHooks: paused.filter((s) => !replies[state.me.admin ? 0 : rooms.indexOf(s.roomId)]),
    at: { index: state.index },
  };
}

/**
 * findStopped collects what the commands with these responses have stopped for an account. It never throws.
 * @param {string} name
 * @param {Received.Reply[]} replies
 * @returns {Promise<Stopped>}
 */
export async function findStopped(name, ...replies) {
  const stops = replies.flatMap((reply) => reply.stopped?.stops ?? []);
  const invites = select(stops, KIND.invite);
  const admin = state.me.admin && invites.length > 0 && (await administration().catch(() => undefined));
  const isComplete = replies.every((reply) => reply.stopped && !reply.stopped.more);
  return {
    name,
    stops,
    ...(await findHooks(stops)),
    bots: [...new Set(select(stops, KIND.bot, PAUSED).map((s) => s.name))],
    invites: admin ? admin.renderReplacements(invites) : undefined,
    notes: [
      !isComplete && UNKNOWN,
      !admin && invites.length > 0 && `${count(invites.length, 'invite needs', 'invites need')} to be replaced.`,
    ].filter((note) => typeof note === 'string'),
  };
}

/**
 * refreshStopped updates the paused webhooks, after the user has resumed or replaced something.
 * @param {Stopped} stopped
 * @param {string} [resumedBot]
 * @returns {Promise<Stopped>}
 */
export const refreshStopped = async (stopped, resumedBot) => ({
  ...stopped,
  ...(await findHooks(stopped.stops)),
  bots: stopped.bots.filter((bot) => bot !== resumedBot),
});

/** @param {Stopped} stopped */
const countHeld = ({ name, stops }) =>
  Math.max(0, ...select(stops, KIND.scheduled, PAUSED).map((s) => (s.name === name && !s.again ? s.count : 0)));

/** @param {Stopped} stopped */
function describeHeld(stopped) {
  const [{ name }, held] = [stopped, countHeld(stopped)];
  if (!held) return '';
  const lead = `${count(held, 'scheduled item is', 'scheduled items are')} held for review.`;
  if (name === state.me.name) return `${lead} Resume or delete them in Later.`;
  return `${lead} ${personOf(name)?.bot ? 'Whoever signs in as the bot' : name} can resume them in Later.`;
}

/**
 * describeLosses returns a sentence for each kind of thing that has no button of its own.
 * @param {Stopped} stopped
 */
function describeLosses(stopped) {
  const { name, stops } = stopped;
  const isOwn = name === state.me.name;
  /** @type {(kind: number, text: (names: string) => string) => string} */
  const say = (kind, text) => {
    const revoked = select(stops, kind, REVOKED);
    return revoked.length > 0 ? text(namesOf(revoked)) : '';
  };
  const admitted = select(stops, KIND.account);
  const passkeyRemedy = isOwn
    ? 'You can add them again in Settings > Sign-in methods.'
    : `If ${name} has no authenticator app or recovery code, also reset their 2FA under Reset password.`;
  return [
    describeHeld(stopped),
    say(KIND.device, (names) => `These devices were signed in from that device, and were signed out too: ${names}.`),
    say(KIND.passkey, (names) => `These passkeys were removed: ${names}. ${passkeyRemedy}`),
    say(KIND.address, (address) =>
      isOwn
        ? `${address} was removed from your account. If it is yours, add it again in Settings > Email.`
        : `${address} was removed from the account. ${name} can add it again in Settings > Email.`,
    ),
    say(KIND.bot, (names) => `These bots have stopped: ${names}. Give each a new token under Accounts.`),
    say(KIND.hook, (names) => `These webhooks were revoked: ${names}. A room’s owners can create new ones.`),
    say(KIND.reset, (names) => `The reset links for these people were revoked: ${names}.`),
    admitted.length > 0
      ? `These accounts still work, and joined or got their password through the revoked access: ${admitted.map((s) => s.name).join(', ')}. If one may be an intruder’s, suspend it under Accounts.`
      : '',
    ...stopped.notes,
  ].filter(Boolean);
}

/**
 * describeStopped returns the sentences for a dialog that must stay open, such as one that shows a new token.
 * @param {Stopped} stopped
 */
export const describeStopped = (stopped) =>
  [
    stopped.hooks.length + stopped.otherHooks.length > 0 &&
      `These webhooks are paused: ${namesOf(select(stopped.stops, KIND.hook, PAUSED))}. Resume them or replace their URLs under Webhooks.`,
    stopped.bots.length > 0 && `These bots are paused: ${nameList(stopped.bots)}. Resume them under Accounts.`,
    stopped.invites && 'Invites were revoked. You can create new ones under Invites.',
    ...describeLosses(stopped),
  ].filter((line) => typeof line === 'string');

/**
 * renderPaused lists paused webhooks and bots, with the buttons that restore them.
 * @param {Stopped} stopped
 * @param {(resumedBot?: string) => unknown} showAgain
 * @returns {Child}
 */
export const renderPaused = ({ hooks, otherHooks, bots, at }, showAgain) => [
  otherHooks.length > 0 &&
    el('p', `These webhooks are paused until an owner of their room restores them: ${namesOf(otherHooks)}.`),
  hooks.length > 0 && [
    el('h3', 'Paused webhooks'),
    el('p.hint', 'Their posts are rejected. Get a new URL, or resume a webhook if no one else knows its current one.'),
    el(
      'ul.hooks',
      hooks.map((hook) => renderHook(hook, at, () => showAgain(), true)),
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
      bots.map((bot) => renderPausedBot(bot, () => showAgain(bot))),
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
 * @param {{next?: () => unknown}} [options] next shows the following dialog, if any
 */
export function showStopped(done, stopped, { next } = {}) {
  if (!$('app').isConnected) return undefined; // the browser was signed out meanwhile
  if (describeStopped(stopped).length === 0) {
    const resumed = stopped.stops.filter((s) => s.state === RESUMED).map((s) => s.name);
    toast(resumed.length > 0 ? `${done} These work again: ${nameList(resumed)}.` : done);
    return next?.();
  }
  /** @param {string} [resumedBot] */
  async function showAgain(resumedBot) {
    const isShown = thisDialog();
    const now = await refreshStopped(stopped, resumedBot);
    if (isShown()) await showStopped(done, now, { next });
  }
  dialog(
    done.replace(/\.$/, ''),
    el(
      'div.parts',
      describeLosses(stopped).map((text) => el('p', text)),
      renderPaused(stopped, showAgain),
      stopped.invites,
    ),
    el(
      'div.buttons',
      button('Done', next ?? closeDialog, '.primary'),
      countHeld(stopped) > 0 && stopped.name === state.me.name && button('Open Later', openLater),
    ),
  );
  return undefined;
}
