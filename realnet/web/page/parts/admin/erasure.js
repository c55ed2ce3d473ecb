// Deleting a room, and erasing an account.
// A server first says what would go, and the administrator types the name again.

/** @import { Child } from '../../lib/dom.js' */
import { dialog, el, field, form, formDialog, offerCancel, thisDialog, toast } from '../../lib/dom.js';
import { count, size } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { directory, oneLine, titleOf } from '../../chat/people.js';

export const FINAL = 'That cannot be undone. Backups keep their copies until they are deleted.';

/** @param {Received.ErasurePreview} preview */
export const filesIn = ({ files }) =>
  // eslint-disable-next-line safari/scripts -- bytes is a field of the answer
  files?.files ? `${count(files.files, 'file')} (${size(files.bytes)})` : 'no files';

/** nameOfRoom is how a preview names a room: the id decides. @param {{id: number, name: string}} room */
export const nameOfRoom = ({ id, name }) => `${name}:${id}`;

/** @param {string} typed */
const bare = (typed) => oneLine(typed).replace(/^[@#]/, '');

/**
 * @param {string} title
 * @param {Child} text
 * @param {string} name
 * @param {string} label
 * @param {(typed: string) => unknown} action
 * @param {Child} [more]
 */
function confirmByName(title, text, name, label, action, more) {
  formDialog(
    title,
    [el('p', text), more, el('p', FINAL), field(`Type ${name} to confirm`, 'name', { maxLength: 200 })],
    label,
    (values) => action(bare(values.name)),
    '.danger',
  );
  offerCancel();
}

/** @param {{id: number, name: string}} room */
export async function deleteRoom(room) {
  const isShown = thisDialog();
  const reply = await askNow({ previewErasure: { kind: 'PREVIEW_KIND_ROOM', name: nameOfRoom(room) } });
  const { preview } = reply;
  const title = titleOf(preview);
  const text = `The room is erased for all its members, with ${count(preview.messages, 'message')} and ${filesIn(preview)}. Its name becomes free.`;
  if (!isShown()) return;
  confirmByName(`Delete ${title}?`, text, title, 'Delete room', async (typed) => {
    await runNow({ deleteRoom: { room: preview.room, name: `#${typed}` } }, null, aboutMessage(reply));
    toast(`${title} was deleted.`);
  });
}

/** @param {string} name @param {number} [uid] without it, the last deleted account of that name is meant */
export async function eraseAccount(name, uid) {
  const isShown = thisDialog();
  const reply = await askNow({ previewErasure: { kind: 'PREVIEW_KIND_ACCOUNT', name, deleted: !uid } });
  const { preview } = reply;
  if (uid && preview.uid !== uid) throw new Refusal('E_RECREATED');
  const text =
    `${preview.deleted ? 'This account is deleted already.' : 'The account is deleted, and its name becomes free.'} ` +
    `All its messages and reactions are erased, in rooms and in direct conversations. It has ${filesIn(preview)}${preview.files?.files ? ', which go too' : ''}. ` +
    'Its name stays where the messages stood.';
  const { renderConsequences, tryBelongings } = await directory();
  const belongings = await tryBelongings(name);
  if (!isShown()) return;
  confirmByName(
    `Erase ${preview.name}${preview.deleted ? ' (deleted)' : ''}?`,
    text,
    preview.name,
    'Erase account',
    async (typed) => {
      if (typed.toLowerCase() !== preview.name.toLowerCase()) throw new Refusal('E_NOT_CONFIRMED');
      await runNow({ eraseUser: { name: preview.name, uid: preview.uid } }, null, aboutMessage(reply));
      toast(`${preview.name} is erased.`);
    },
    belongings?.uid === preview.uid && renderConsequences(belongings, 'erase'),
  );
}

/**
 * askForDeleted asks for the name of an account that no list has.
 * @param {string} verb
 * @param {string} text
 * @param {(name: string) => Promise<void>} next
 * @param {string} [hint]
 */
export function askForDeleted(verb, text, next, hint) {
  const fields = [el('p', text), field('Its account name', 'name', { maxLength: 64 }, hint)];
  dialog(
    `${verb} a deleted account`,
    form(fields, 'Continue', ({ name }) =>
      next(bare(name).replace(/ \((deleted|bot)\)$/, '')).catch((error) => {
        throw ['E_NO_SUCH_USER', 'E_BAD_NAME'].includes(error.code)
          ? Object.assign(new Error(`No deleted account of that name is left to ${verb.toLowerCase()}.`), {
              field: 'name',
            })
          : error;
      }),
    ),
  );
}

export const eraseDeleted = () =>
  askForDeleted(
    'Erase',
    'The messages of a deleted account stay until it is erased. If several have had the name, the last one that is not erased is meant.',
    eraseAccount,
    'Or the name of a webhook.',
  );
