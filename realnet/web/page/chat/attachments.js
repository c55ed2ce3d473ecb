// The minimum of attachment rendering that is needed at startup: each file's name, in a placeholder of the right size.
// parts/files loads on demand and fills the placeholders without resizing them, which avoids layout shifts.

import { el, icon } from '../lib/dom.js';
import { withViews } from './on_demand.js';
import { REMINDER_AUTHOR, labelOf } from './people.js';
import { dateAndTime, renderPlain } from './text.js';

/**
 * The content fields of a message.
 * @typedef {{
 *   body: string,
 *   name?: string,
 *   files?: Received.File[],
 *   removedBy?: string,
 *   authorErased?: boolean,
 * }} Text
 */
/**
 * A message with attachments. name is its author's name.
 * @typedef {{
 *   conversation: number,
 *   seq: number,
 *   author: number,
 *   name: string,
 *   date: number,
 *   files: Received.File[],
 * }} Shared
 */

export const CLIP = 'm16 9-6 6a4 4 0 0 1-6-6l6-6a2.7 2.7 0 0 1 4 4l-6 6a1.4 1.4 0 0 1-2-2l5-5';

// PREVIEW matches the lines of a link preview, as chat.CutPreview does. Its groups are the URL, its host, the title, the
// description and the line of the image.
const PREVIEW =
  /\n\[preview\] (https?:\/\/([a-zA-Z\d.-]+)(?:[/?#](?:[^\0- <>"`@]|(?<=[!-\x7f])@)*)?) `([^`\n]+)`(?: `([^`\n]+)`)?(\n\[file: link-preview\.jpg\])?(?=(?:\n\[file: [^\n]*)*$)(?<!^Poll: [^]*)/;

/** @param {Text} m */
export const previewIn = (m) => m.body.match(PREVIEW);

/** @param {Text} m */
export const previewImageOf = (m) =>
  m.files?.[0]?.name === 'link-preview.jpg' && previewIn(m)?.[5] ? m.files[0] : null;

/** filesOf returns a message's attachments, without the image of its link preview. @param {Text} m */
export const filesOf = (m) => ((m.body && m.files) || []).slice(previewImageOf(m) ? 1 : 0);

/** @param {Text} m */
const namesOf = (m) => filesOf(m).map((f) => f.name);

/**
 * withFiles returns a message body with a "[file: NAME]" line for each attachment, as chat.WithFiles does.
 * @param {string} text
 * @param {string[]} names
 */
export const withFiles = (text, names) =>
  [text, ...names.map((name) => `[file: ${name.replaceAll('@', '＠').replaceAll('`', "'")}]`)]
    .filter(Boolean)
    .join('\n');

/**
 * textOf returns a message's body without its link preview and the lines that name its attachments. An edit from an
 * older client may already have removed those lines.
 * @param {Text} m
 */
export function textOf(m) {
  if (m.name === REMINDER_AUTHOR) return inPlainWords(m.body);
  const lines = withFiles('', namesOf(m));
  const body = m.body.replace(PREVIEW, '');
  return lines && `\n${body}`.endsWith(`\n${lines}`) ? body.slice(0, -lines.length - 1) : body;
}

/**
 * copyOf returns a message's text for use anywhere but in the message itself. It omits a poll's line on how to vote,
 * because a reaction counts only on the original.
 * @param {Text} m
 */
export const copyOf = (m) => textOf(m).replace(/^(Poll: .*\r?\n1\. [^]*?)\r?\nTo vote, react with .*\s*$/, '$1');

/**
 * inPlainWords rewrites a reminder or notice for display, without IDs or error codes and in local time. The servers
 * write the same text for all clients and scripts. The terminal client does the same in render/plain_words.go.
 * @param {string} body
 */
export const inPlainWords = (body) =>
  body.startsWith('Reminder')
    ? body.replace(/^Reminder about message \d+ /, 'Reminder about a message ')
    : body
        .replace(/^Scheduled (message|reminder) \d+/gm, 'The scheduled $1')
        .replace(/(\d{4}-\d\d-\d\d) (\d\d:\d\d) UTC/g, (_, date, time) => dateAndTime(Date.parse(`${date}T${time}Z`)))
        .replace(/ \(E_[A-Z_]+[^)]*\)/g, '');

/**
 * summaryOf returns a message's text and attachment names as one plain string.
 * @param {Text} m
 */
export const summaryOf = (m) => [copyOf(m), ...namesOf(m)].join(' 📎 ').trim();

/**
 * whyNoText returns the placeholder text for a deleted, removed or erased message.
 * @param {Text} m
 * @param {boolean} [several] whether the placeholder also represents the preceding messages
 */
export const whyNoText = ({ removedBy, authorErased }, several) =>
  (several ? 'These messages were ' : 'This message was ') +
  (authorErased
    ? 'erased along with the author’s account.'
    : removedBy
      ? `removed by ${labelOf(removedBy)}.`
      : 'deleted.');

/**
 * renderBrief renders the start of a message on one line. Attachment names aren't formatted.
 * @param {Text} m
 * @param {string} more the suffix to append to truncated text
 */
export function renderBrief(m, more = '') {
  if (!m.body) return el('bdi', whyNoText(m));
  return [renderPlain(copyOf(m), 200, more), filesOf(m).length && el('span', namesOf(m).map(renderClip))];
}

/** @param {import('../lib/dom.js').Child} name the attachment's name */
export const renderClip = (name) => el('span.clip', ' ', icon(CLIP), el('bdi', name));

/**
 * kindOf returns how an attachment is displayed: as audio, video, picture or other. Servers serve other files as
 * downloads.
 * @param {Received.File} f
 */
export const kindOf = ({ type, width, height, lost }) =>
  lost ? 'other' : (type.match(/^(audio|video)\//)?.[1] ?? (width && width * height <= 52e6 ? 'picture' : 'other'));

/**
 * @param {Shared} m
 * @param {string} id the ID of the message's element
 */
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

/** renderPreview renders the link preview of a message that has one. @param {Text} m */
export function renderPreview(m) {
  const node = el('div');
  withViews(node, (loaded) => loaded.drawPreview(node, m));
  return node;
}
