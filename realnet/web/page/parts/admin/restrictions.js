// The dialogs for suspending or demoting a user. Each lists the effects beforehand, and what has stopped afterwards.

import { supports } from '../../lib/capabilities.js';
import { checkbox, dialog, el, formDialog, offerCancel, thisDialog } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { directory, titleOf } from '../../chat/people.js';
import { changeRoom } from '../../chat/rooms.js';
import { waysBack } from './departure.js';
import { renderReplacements } from './replacements.js';

/**
 * @typedef {object} Restriction
 * @property {'demote' | 'guest' | 'suspend'} kind
 * @property {string} label
 * @property {string} text
 * @property {string} done the sentence that reports success
 * @property {(rooms: {rooms?: string}) => Promise<unknown>} give sends the command. rooms is meant for setRole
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
  const hint = supports('pauses')
    ? `${name} will be removed from all other rooms${unseen && `, including ${unseen} that you are not in`}.`
    : `${name} will be removed from the other rooms that you manage.`;
  return {
    node: el('fieldset.choices', el('legend', 'Rooms to keep'), boxes, el('small', hint)),
    fields: () => (supports('pauses') && kept().length > 0 ? { rooms: kept().join() } : {}),
    // finish does the servers' work below feature level 13, and returns a sentence about the rooms that remain.
    async finish() {
      if (supports('pauses')) return [];
      const left = unseen ? [unseen] : [];
      for (const room of rooms.filter((other) => !kept().includes(other)))
        await changeRoom('REMOVE', { name: room }, { user: name }).catch(
          (error) => error.code === 'E_NOT_MEMBER' || left.push(room),
        );
      if (!b?.memberOf) left.push('all their rooms');
      return left.length > 0 ? [`${name} is still in ${left.join(', ')}. Ask the rooms’ owners to remove them.`] : [];
    },
  };
}

/**
 * tokenChoice offers to revoke the bot tokens that were issued to a user. That is the default where the servers can't
 * pause the bots yet.
 * @param {string} name
 * @param {Received.Belongings | undefined} b
 * @param {boolean} losesAccess
 */
function tokenChoice(name, b, losesAccess) {
  const box = checkbox('Revoke these bots’ tokens', 'revoke', { checked: losesAccess && !supports('pauses') });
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
      // Hold the bots' scheduled messages only after revoking all tokens, so that a failure here leaves no token valid.
      const { holdScheduled } = await directory();
      for (const bot of supports('pauses') ? [] : revoked) await holdScheduled(bot);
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
  const tokens = tokenChoice(name, b, kind !== 'demote');
  const fields = [el('p', text), rooms?.node, renderConsequences(b, kind), tokens.node, back?.node];
  async function restrict() {
    await give(rooms?.fields() ?? {});
    await back?.close();
    const notes = [...(await tokens.finish()), ...((await rooms?.finish()) ?? [])];
    // Below feature level 13 nothing is paused, and the dialog has already said what keeps working.
    const stopped = await findStopped(name, supports('pauses') ? b : undefined);
    stopped.notes.push(...notes);
    showStopped(done, stopped, { more: renderReplacements(back?.shared ?? [], name) });
  }
  formDialog(`${label}?`, fields, label, restrict, '.danger');
  offerCancel();
}
