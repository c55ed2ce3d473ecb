// The Retention section, which sets how long the cluster and individual rooms keep messages.

/** @import { Section } from './admin.js' */
import { checkbox, confirm, dialog, el, field, form, thisDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { keptFor } from '../../chat/conversations.js';
import { headingOf, titleOf } from '../../chat/people.js';
import { FINAL, filesIn, nameOfRoom } from './erasure.js';
import { row, showRows } from './elements.js';

/** @typedef {{id: number, name: string}} Room */

const DAY_SEC = 86400;
const MAX_DAYS = 36500;
// The retention value with which a room keeps everything, overriding the cluster's policy.
const FOREVER = -1;

/** @param {number} seconds */
const shown = (seconds) => (seconds > 0 ? keptFor(seconds) : 'No limit');

export const clusterRetention = async () =>
  (await askNow({ listErased: { after: Number.MAX_SAFE_INTEGER } })).erased.retentionSec;

/** @returns {Section} */
export function retentionSection() {
  const [cluster, rooms] = [el('ul.entries'), el('ul.entries')];
  async function update() {
    showRows(cluster, [await clusterRetention()], (seconds) =>
      row('retention-cluster', () => chooseRetention(), {
        title: 'Team default',
        text: 'Applies to DMs, group DMs and rooms without their own retention policy.',
        after: el('span.value', shown(seconds)),
      }),
    );
    /** @type {Received.RoomOverview[]} */
    const all = [];
    for (let more = true; more;) {
      const page = (await askNow({ listAllRooms: { after: all.at(-1)?.id } })).rooms;
      all.push(...page.rooms);
      ({ more } = page);
    }
    showRows(
      rooms,
      all.filter((r) => r.retentionSec),
      (r) =>
        row(`retention-${r.id}`, () => chooseRetention(r), {
          title: headingOf(r),
          text: r.archived ? 'Archived' : count(r.members, 'member'),
          after: el('span.value', shown(r.retentionSec)),
        }),
    );
  }
  const content = [
    el(
      'p.hint',
      'Messages and their files are erased when they reach this age. Members can see the policy for each conversation.',
    ),
    cluster,
    el(
      'div.group',
      el('h3', 'Rooms with their own policy'),
      rooms,
      el(
        'p.hint',
        'To set a room’s retention policy, open it from ',
        el('a', { href: '#/admin/rooms' }, 'all rooms'),
        '.',
      ),
    ),
  ];
  return { content, update, everyMs: 60000 };
}

/** @param {Room | undefined} room @param {number} seconds */
const preview = (room, seconds) =>
  askNow({
    previewErasure: {
      kind: 'PREVIEW_KIND_RETENTION',
      name: room && nameOfRoom(room),
      seconds,
      dateMs: Date.now(),
      pins: true,
    },
  });

/** @param {string} typed */
function secondsOf(typed) {
  const digits = typed
    .trim()
    .replace(/^(\d{1,2})[\s,.'’](\d{3})$/, (all, high, low) =>
      all === Number(high + low).toLocaleString() ? high + low : all,
    );
  if (/^\d+$/.test(digits) && Number(digits) >= 1 && Number(digits) <= MAX_DAYS) return Number(digits) * DAY_SEC;
  const text = `Nothing was changed. The number of days must be a whole number from 1 to ${MAX_DAYS.toLocaleString()}. To turn retention off, choose “Keep everything”.`;
  throw Object.assign(new Error(text), { field: 'days' });
}

/** @param {Room} [room] the room, or undefined for the cluster's default policy */
export async function chooseRetention(room) {
  const wasShown = thisDialog();
  const [
    {
      preview: { seconds: own },
    },
    inherited,
  ] = await Promise.all([preview(room, room ? FOREVER : 0), clusterRetention()]);
  if (!wasShown()) return;
  /** @param {string} label @param {string} value @param {boolean} checked */
  const choice = (label, value, checked) => checkbox(label, 'keep', { type: 'radio', value, checked });
  const limited = choice('Erase after a number of days', 'days', own > 0);
  const oninput = () => limited.querySelector('input')?.click();
  const fields = [
    el(
      'fieldset.choices',
      el('legend.unseen', 'Retention'),
      room && choice(`Use the team default: ${shown(inherited).toLowerCase()}`, '0', own === 0),
      choice('Keep everything', room ? `${FOREVER}` : '0', room ? own < 0 : own === 0),
      limited,
    ),
    field(
      'Days',
      'days',
      {
        value: own >= DAY_SEC ? `${Math.round(own / DAY_SEC)}` : '',
        required: false,
        inputMode: 'numeric',
        maxLength: 20,
        oninput,
      },
      `From 1 to ${MAX_DAYS.toLocaleString()}. You can review what would be erased before you confirm.`,
    ),
  ];
  dialog(
    `Retention for ${room ? titleOf(room) : 'the cluster'}`,
    form(fields, 'Continue', ({ keep, days }) =>
      confirmRetention(room, keep === 'days' ? secondsOf(days) : Number(keep), inherited),
    ),
  );
}

/**
 * @param {Room | undefined} room
 * @param {number} seconds
 * @param {number} inherited the cluster's retention period
 */
async function confirmRetention(room, seconds, inherited) {
  const isShown = thisDialog();
  const reply = await preview(room, seconds);
  if (!isShown()) return;
  const { messages, conversations, imported, pins } = reply.preview;
  const inForce = room ? seconds || inherited : seconds;
  const where = room ? `in ${titleOf(room)}` : 'in all conversations except rooms with their own policy';
  async function save() {
    await runNow(
      { setRetention: { ...(room ? { room: room.id } : { cluster: true }), seconds } },
      null,
      aboutMessage(reply),
    );
    toast('Retention policy saved.');
  }
  if (inForce <= 0)
    return confirm(
      'Keep everything?',
      `Messages will no longer be erased automatically ${where}. Erased messages cannot be recovered.`,
      'Save',
      save,
      '.primary',
    );
  const now = messages
    ? `This will erase ${count(messages, 'message')} and ${filesIn(reply.preview)} immediately${room ? '' : `, in ${count(conversations, 'conversation')}`}.`
    : imported
      ? 'Nothing will be erased immediately.'
      : 'No messages are that old yet.';
  const staying = imported
    ? [
        ` ${count(imported, 'imported message')} with an older date will be kept, because their age is measured from the import. To use the original dates, an operator can run `,
        el('code', 'parleyd retention --imported by-date'),
        '.',
      ]
    : [];
  confirm(
    `Keep messages for ${keptFor(inForce)}?`,
    [
      el('b', now),
      pins > 0 && ` That includes ${count(pins, 'pinned message')}.`,
      ` From now on, messages and files will be erased at that age ${where}. ${FINAL}`,
      ...staying,
    ],
    messages ? 'Erase and save' : 'Save',
    save,
  );
}
