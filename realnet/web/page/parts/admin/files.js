// The attachment status in the Cluster section: total storage, missing copies per server, lost files and the bucket. It
// shows no file names, because administrators can't read private rooms.

/** @import { Fact, Server } from './cluster.js' */
import { count, size } from '../../lib/numbers.js';

/**
 * The cluster-wide attachment status.
 * @typedef {object} Files
 * @property {number} [stored]
 * @property {number} [stored_bytes]
 * @property {number} [in_bucket]
 * @property {number} [in_bucket_bytes]
 * @property {number} [lost]
 * @property {number} [given_up] how many of the lost files an operator has marked as lost
 * @property {string} [bucket] the bucket's URL
 * @property {boolean} [bucket_read_only] whether the cluster was restored and the bucket belongs to the original
 *   cluster
 * @property {string} [change_waits] a message that describes a blocked membership change
 */

/**
 * The status of one server's attachment copies.
 * @typedef {object} Copies
 * @property {number} [held]
 * @property {number} [held_bytes]
 * @property {number} [lacking]
 * @property {number} [lacking_bytes]
 * @property {number} [damaged]
 * @property {boolean} [scanning] whether the server is still scanning its disk
 * @property {boolean} [no_room]
 * @property {string} [bucket_error]
 */

const amount = (n = 0, bytes = 0) => (n ? `${count(n, 'file')} (${size(bytes)})` : 'no files');

/** @param {Files} files @param {Server[]} members @returns {Fact[]} */
export function describeFiles(files, members) {
  const { stored, lost, given_up: givenUp = 0, bucket, change_waits: waits } = files;
  /** @type {(Fact | false | 0 | '' | undefined)[]} */
  const facts = [
    {
      title: stored ? `${amount(stored, files.stored_bytes)} stored` : 'No files are stored',
      lines: [!bucket && 'Every server stores a copy of each file on its disk.'],
    },
    lost && {
      title: `${count(lost, 'file')} lost${givenUp ? `, ${givenUp} marked as lost by an operator` : ''}`,
      lines: [
        'No server has a copy. List them with `parleyd files`, or restore them with `parleyd files import BACKUP`.',
      ],
      bad: lost > givenUp ? 'Lost' : '',
    },
    waits && {
      title: 'A membership change is waiting',
      lines: [waits, 'If a file has no remaining copies, run `parleyd files lost ID` to let the change continue.'],
      bad: 'Waiting',
    },
    bucket && describeBucket(files, members),
  ];
  return [...facts.flatMap((fact) => fact || []), ...members.map(describeCopies)];
}

/** @param {Files} files @param {Server[]} members @returns {Fact} */
function describeBucket({ bucket, in_bucket: n, in_bucket_bytes: bytes, bucket_read_only: readOnly }, members) {
  const errors = members.flatMap(({ id, files }) => (files?.bucket_error ? `${id}: ${files.bucket_error}` : []));
  const restored =
    'This cluster was restored, so the bucket is read-only. If it replaces the old cluster, confirm with `parleyd files bucket URL`.';
  return {
    title: 'Bucket',
    lines: [`\`${bucket}\` contains ${amount(n, bytes)}.`, readOnly && restored, ...errors],
    bad: errors.length ? 'Failing' : readOnly && 'Read-only',
  };
}

/** @param {Server} server @returns {Fact} */
function describeCopies({ id, state, files }) {
  if (!files)
    return { title: id, lines: [state === 'down' ? 'Unknown while the server is down.' : 'No file status reported.'] };
  if (files.scanning) return { title: id, lines: ['Still scanning the files on its disk.'] };
  const { held, lacking, damaged, no_room: noRoom } = files;
  return {
    title: id,
    lines: [
      `Stores ${amount(held, files.held_bytes)}${lacking ? ` and is missing ${amount(lacking, files.lacking_bytes)}` : ''}.`,
      Boolean(damaged) && `${count(damaged ?? 0, 'corrupt copy is', 'corrupt copies are')} quarantined.`,
      noRoom && 'No disk space for more files.',
    ],
    bad: noRoom ? 'Disk full' : damaged ? 'Corrupt' : Boolean(lacking) && 'Missing files',
  };
}
