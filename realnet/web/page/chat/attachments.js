// The files of messages, as far as a first visit needs them: their names, and a box of the right size for each.
// parts/files fills the boxes. It loads on demand, and changes no size, so nothing moves when it or a picture arrives.

import { el, icon } from '../lib/dom.js';
import { withViews } from './on_demand.js';
import { REMINDER_AUTHOR, labelOf } from './people.js';
import { dateAndTime, renderPlain } from './text.js';

/**
 * @typedef {{
 *   body: string,
 *   name?: string,
 *   files?: Received.File[],
 *   removedBy?: string,
 *   authorErased?: boolean,
 * }} Text a message. Servers of version 0.2 send no files
 */
/**
 * @typedef {{
 *   conversation: number,
 *   seq: number,
 *   author: number,
 *   name: string,
 *   date: number,
 *   files: Received.File[],
 * }} Shared a message with files. name: of its author
 */

export const CLIP = 'm16 9-6 6a4 4 0 0 1-6-6l6-6a2.7 2.7 0 0 1 4 4l-6 6a1.4 1.4 0 0 1-2-2l5-5';

/** @param {Text} m */
export const filesOf = (m) => (m.body && m.files) || [];

/** @param {Text} m */
const namesOf = (m) => filesOf(m).map((f) => f.name);

/**
 * withFiles is the body of a message with files, as chat.WithFiles writes it.
 * @param {string} text
 * @param {string[]} names
 */
export const withFiles = (text, names) =>
  [text, ...names.map((name) => `[file: ${name.replaceAll('@', '＠').replaceAll('`', "'")}]`)]
    .filter(Boolean)
    .join('\n');

/**
 * textOf is a body without the lines that name its files. An older client may have edited them away.
 * @param {Text} m
 */
export function textOf(m) {
  if (m.name === REMINDER_AUTHOR) return inPlainWords(m.body);
  const lines = withFiles('', namesOf(m));
  return lines && `\n${m.body}`.endsWith(`\n${lines}`) ? m.body.slice(0, -lines.length - 1) : m.body;
}

/**
 * inPlainWords rewrites a reminder or a notice without ids and error codes, and in local time. The servers write one
 * text for all clients and scripts. render/plain_words.go does the same for the terminal.
 * @param {string} body
 */
const inPlainWords = (body) =>
  body.startsWith('Reminder')
    ? body.replace(/^Reminder about message \d+ /, 'Reminder about a message ')
    : body
        .replace(/^Scheduled (message|reminder) \d+/gm, 'The scheduled $1')
        .replace(/(\d{4}-\d\d-\d\d) (\d\d:\d\d) UTC/g, (_, date, time) => dateAndTime(Date.parse(`${date}T${time}Z`)))
        .replace(/ \(E_[A-Z_]+[^)]*\)/g, '');

/** summaryOf is for places that take only a string. @param {Text} m */
export const summaryOf = (m) => [textOf(m), ...namesOf(m)].join(' 📎 ').trim();

/**
 * whyNoText is what stands in place of a message without a body.
 * @param {Text} m @param {boolean} [several] it stands for those before it too
 */
export const whyNoText = ({ removedBy, authorErased }, several) =>
  (several ? 'These messages were ' : 'This message was ') +
  (authorErased
    ? 'erased along with the author’s account.'
    : removedBy
      ? `removed by ${labelOf(removedBy)}.`
      : 'deleted.');

/**
 * renderBrief shows the beginning of a message in a line. Names of files get no formatting.
 * @param {Text} m @param {string} more stands behind a text that was cut
 */
export function renderBrief(m, more = '') {
  if (!m.body) return el('bdi', whyNoText(m));
  return [renderPlain(textOf(m), 200, more), filesOf(m).length && el('span', namesOf(m).map(renderClip))];
}

/** @param {import('../lib/dom.js').Child} name of a file */
export const renderClip = (name) => el('span.clip', ' ', icon(CLIP), el('bdi', name));

/** kindOf says how a file is shown. Servers send the other kinds as downloads. @param {Received.File} f */
export const kindOf = ({ type, width, height, lost }) =>
  lost ? 'other' : (type.match(/^(audio|video)\//)?.[1] ?? (width && width * height <= 52e6 ? 'picture' : 'other'));

/** @param {Shared} m @param {string} id of the message's element */
export function renderFiles(m, id) {
  const list = el(
    'ul.files',
    m.files.map((f) => {
      const box = el('li', { className: kindOf(f) }, el('bdi', f.name));
      if (f.width) box.style.cssText = `--w:${f.width}px;--ratio:${f.width / f.height}`;
      return box;
    }),
  );
  return withViews(list, (loaded) => loaded.showFiles(list, m, id)) ?? list;
}
