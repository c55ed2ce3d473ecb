// The dialogs for deleting a room and erasing an account. Each shows the server's preview of what would be erased, and
// the administrator confirms by typing the name.

/** @import { Child } from '../../lib/dom.js' */
import { dialog, el, field, form, formDialog, offerCancel, thisDialog, toast } from '../../lib/dom.js';
import { count, size } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { directory, oneLine, titleOf } from '../../chat/people.js';

export const FINAL = 'This cannot be undone. Existing backups keep their copies until they are deleted.';

/** @param {Received.ErasurePreview} preview */
export const filesIn = ({ files }) =>
  // eslint-disable-next-line safari/scripts -- bytes is a field of the answer
  files?.files ? `${count(files.files, 'file')} (${size(files.bytes)})` : 'no files';

/**
 * nameOfRoom returns the NAME:ID form by which a preview query identifies a room. The ID takes precedence.
 * @param {{id: number, name: string}} room
 */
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
  const text = `The room will be erased for everyone, including ${count(preview.messages, 'message')} and ${filesIn(preview)}. Its name will become available.`;
  if (!isShown()) return;
  confirmByName(`Delete ${title}?`, text, title, 'Delete room', async (typed) => {
    await runNow({ deleteRoom: { room: preview.room, name: `#${typed}` } }, null, aboutMessage(reply));
    toast(`${title} was deleted.`);
  });
}

/**
 * @param {string} name
 * @param {number} [uid] the account's ID, or undefined for the most recently deleted account with that name
 */
export async function eraseAccount(name, uid) {
  const isShown = thisDialog();
  const reply = await askNow({ previewErasure: { kind: 'PREVIEW_KIND_ACCOUNT', name, deleted: !uid } });
  const { preview } = reply;
  if (uid && preview.uid !== uid) throw new Refusal('E_RECREATED');
  const earlier =
    uid && (await askNow({ previewErasure: { kind: 'PREVIEW_KIND_ACCOUNT', name, deleted: true } }).catch(() => null));
  const { findStopped, nameAfterDeletion, renderConsequences, showStopped, tryBelongings } = await directory();
  const text =
    `${preview.deleted ? 'This account has already been deleted.' : `The account will be deleted. ${nameAfterDeletion('Its name')}`} ` +
    `All its messages and reactions in rooms and DMs will be erased. It has ${filesIn(preview)}${preview.files?.files ? ', which will also be erased' : ''}. ` +
    'Its name will still appear in place of the messages.' +
    (earlier
      ? ' An earlier account also had this name. To erase its messages too, choose “Erase a deleted account” afterwards.'
      : '');
  const found = await tryBelongings(name);
  const belongings = found?.uid === preview.uid ? found : undefined;
  if (!isShown()) return;
  confirmByName(
    `Erase ${preview.name}${preview.deleted ? ' (deleted)' : ''}?`,
    text,
    preview.name,
    'Erase account',
    async (typed) => {
      if (typed.toLowerCase() !== preview.name.toLowerCase()) throw new Refusal('E_NOT_CONFIRMED');
      const erased = await runNow({ eraseUser: { name: preview.name, uid: preview.uid } }, null, aboutMessage(reply));
      showStopped(`${preview.name} was erased.`, await findStopped(name, erased));
    },
    renderConsequences(belongings, 'erase'),
  );
}

/**
 * askForDeleted prompts for the name of a deleted account, because no list contains those accounts.
 * @param {string} verb
 * @param {string} text
 * @param {(name: string) => Promise<void>} next
 * @param {string} [hint]
 */
export function askForDeleted(verb, text, next, hint) {
  const fields = [el('p', text), field('Account name', 'name', { maxLength: 64 }, hint)];
  dialog(
    `${verb} a deleted account`,
    form(fields, 'Continue', ({ name }) =>
      next(bare(name).replace(/ \((deleted|bot)\)$/, '')).catch((error) => {
        throw ['E_NO_SUCH_USER', 'E_BAD_NAME'].includes(error.code)
          ? Object.assign(new Error(`There is no deleted account with that name to ${verb.toLowerCase()}.`), {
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
    'A deleted account’s messages remain until you erase it. If several accounts had this name, the most recent unerased one is used.',
    eraseAccount,
    'You can also enter a webhook’s name.',
  );
