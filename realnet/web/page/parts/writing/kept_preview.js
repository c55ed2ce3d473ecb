// Carries a message's link preview through an edit. This is not in parts/previews, because that part may be unavailable
// while the tab's own server is down.

/** @import { Draft } from '../../chat/drafts.js' */
import { isCorrectable, messagesOf, textsIn, update } from '../../net/sender.js';
import { previewIn, withFiles } from '../../chat/attachments.js';
import { parse } from '../../chat/markup.js';
import { whyTooLong } from '../../chat/submission.js';

const IMAGE_NAME = 'link-preview.jpg';
const IMAGE_LINE = `\n${withFiles('', [IMAGE_NAME])}`;

/** @param {string} text */
export const linksIn = (text) =>
  parse(text).flatMap(({ spans }) => spans.map(({ target }) => target).filter((url) => /^https?:/.test(url)));

/** dropPendingImage removes the preview's image from a message that is still in the outbox. @param {string} id */
const dropPendingImage = (id) =>
  update((box) => {
    const line = textsIn(box).find((other) => other.id === id);
    if (!line?.text || !isCorrectable(line) || line.files?.[0]?.name !== IMAGE_NAME) return;
    line.files.shift();
    line.text = line.text.replace(IMAGE_LINE, '');
    for (const message of messagesOf(line))
      Object.assign(message, { body: message.body?.replace(IMAGE_LINE, ''), files: message.files?.slice(1) });
  });

/**
 * withKeptPreview returns an edit's draft with the lines that remain of its message's preview.
 * @param {Draft} draft
 * @param {string} lines
 */
export function withKeptPreview(draft, lines) {
  const message = draft.edit?.message;
  if (!message?.pending || !message.files) return { ...draft, text: draft.text + lines };
  // The outbox adds the lines of a pending message's attachments itself.
  if (!lines && previewIn(message)?.[5]) dropPendingImage(message.pending).catch(() => {}); // the edit reports it
  return { ...draft, text: draft.text + lines.replace(IMAGE_LINE, '') };
}

/**
 * keptPreviewLine returns the line of a message's preview if a new text still has its link, or an empty string.
 * @param {{body: string}} m
 * @param {string} text
 */
export function keptPreviewLine(m, text) {
  const [lines = '', url = ''] = previewIn(m) ?? [];
  return linksIn(text).includes(url) ? lines.replace(IMAGE_LINE, '') : '';
}

/**
 * keepPreview returns an edit's draft with its message's preview, if the new text still has the link. It throws if both
 * don't fit in a message.
 * @param {Draft} draft
 */
export function keepPreview(draft) {
  const { edit, text } = draft;
  const [lines = '', url = ''] = (edit && previewIn(edit.message)) ?? [];
  const isKept = linksIn(text).includes(url) && !text.startsWith('Poll: ');
  const tooLong = isKept && whyTooLong(text + lines, draft);
  if (tooLong) throw new Error(`${tooLong} This includes its link preview.`);
  return withKeptPreview(draft, isKept ? lines : '');
}
