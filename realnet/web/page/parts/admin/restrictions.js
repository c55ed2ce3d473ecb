// The dialogs for suspending or demoting a user. Each lists the effects beforehand, and what has stopped afterwards.

import { checkbox, dialog, el, formDialog, offerCancel, thisDialog } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { directory, titleOf } from '../../chat/people.js';
import { waysBack } from './departure.js';

/**
 * @typedef {object} Restriction
 * @property {'demote' | 'guest' | 'suspend'} kind
 * @property {string} label
 * @property {string} text
 * @property {string} done the sentence that reports success
 * @property {(rooms: {rooms?: string}) => Promise<Received.Reply>} give sends the command. rooms is meant for setRole
 */

/**
 * roomChoice lets the administrator choose the rooms that a new guest keeps. None is selected at first.
 * @param {string} name
 * @param {Received.Belongings | undefined} b
 */
function roomChoice(name, b) {
  const rooms = b?.memberOf ?? [];
  const boxes = rooms.map((room) => checkbox(titleOf({ name: room }), 'room', { value: room }));
  const kept = () => rooms.filter((_, i) => boxes[i].querySelector('input')?.checked);
  const unseen = b?.otherRooms ? count(b.otherRooms, 'private room') : '';
  const hint = `${name} will be removed from all other rooms${unseen && `, including ${unseen} that you are not in`}.`;
  return {
    node: el('fieldset.choices', el('legend', 'Rooms to keep'), boxes, el('small', hint)),
    fields: () => (kept().length > 0 ? { rooms: kept().join() } : {}),
  };
}

/**
 * tokenChoice offers to revoke the bot tokens that were issued to a user.
 * @param {string} name
 * @param {Received.Belongings | undefined} b
 */
function tokenChoice(name, b) {
  const box = checkbox('Revoke these bots’ tokens', 'revoke');
  /** @type {Set<string>} kept for a retry, when the server no longer lists these bots */
  const revoked = new Set();
  return {
    node: b?.bots.length ? box : null,
    async finish() {
      if (!b?.bots.length || !box.querySelector('input')?.checked) return [];
      for (const bot of (await askNow({ listBelongings: { name } })).belongings.bots) {
        await runNow({ setBotToken: { name: bot } });
        revoked.add(bot);
      }
      return [
        `These bots have stopped, and their scheduled messages are held: ${[...revoked].join(', ')}. Give each a new token under Accounts.`,
      ];
    },
  };
}

/** @param {string} name @param {Restriction} restriction */
export async function confirmRestriction(name, { kind, label, text, done, give }) {
  dialog(`${label}?`, el('p.hint', 'Loading…'));
  const isShown = thisDialog();
  const { findStopped, renderConsequences, showStopped, tryBelongings } = await directory();
  const b = await tryBelongings(name);
  const back = b && kind !== 'demote' ? await waysBack(b) : undefined;
  if (!isShown()) return;
  const rooms = kind === 'guest' ? roomChoice(name, b) : undefined;
  const tokens = tokenChoice(name, b);
  const fields = [el('p', text), rooms?.node, renderConsequences(b, kind), tokens.node, back?.node];
  async function restrict() {
    const reply = await give(rooms?.fields() ?? {});
    await back?.close();
    const notes = await tokens.finish();
    const stopped = await findStopped(name, reply);
    if (notes.length > 0) stopped.bots = stopped.bots.filter((bot) => !b?.bots.includes(bot));
    stopped.notes.push(...notes);
    showStopped(done, stopped);
  }
  formDialog(`${label}?`, fields, label, restrict, '.danger');
  offerCancel();
}
