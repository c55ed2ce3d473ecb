// Turns a draft into the text that is sent and its outbox entry.

/** @import { Conversation } from './conversations.js' */
/** @import { Draft } from './drafts.js' */
import { isRoom } from '../lib/state.js';
import { aboutMessage } from '../net/sender.js';
import { filesOf, withFiles } from './attachments.js';
import { endsInBlock, mentionedNames } from './markup.js';
import { isBroadcast } from './mentions.js';
import { personOf } from './people.js';
import { typedNames } from './typed_names.js';
import { userGroupOf } from './usergroups.js';

// The marker of a last line in which nothing was typed. A number above 1 counts only if it continues a list.
const UNUSED_MARKER = /\n(?:(?<=(?:^|\n) *\d\d?\. .*\n) *\d\d?\.| *[-*•>]|1\.) \s*$/;

/**
 * finished completes what the user has left open. It closes a code block that isn't empty, and drops an unused list marker.
 * @param {string} typed
 */
export function finished(typed) {
  if (!endsInBlock(typed)) return typed.replace(UNUSED_MARKER, '').trimEnd();
  const text = typed.trimEnd();
  return text.endsWith('```') ? text : `${text}\n\`\`\``;
}

/** @param {string} name */
export const isKnownName = (name) => personOf(name) || userGroupOf(name) || isBroadcast(name);

/** @param {string} text */
export const namesMentionedIn = (text) => mentionedNames(text, isKnownName);

/**
 * mentionsIn returns only the mentions in a text, one per line. It is stored for the text before an edit, so that the
 * app can tell which mentions the edit added.
 * @param {string} text
 */
const mentionsIn = (text) =>
  [...namesMentionedIn(text).map((name) => `@${name}`), ...typedNames(text, []).map(({ typed }) => typed)].join('\n');

/**
 * fileNamesOf returns the names of the attachments that a draft's message will have. An edit keeps the existing ones.
 * @param {Draft} draft
 */
export const fileNamesOf = ({ edit, files = [] }) => (edit ? filesOf(edit.message) : files).map((f) => f.name);

/**
 * outboxEntry returns the entry that sends, schedules or saves a draft.
 * @param {Conversation} c
 * @param {number} root
 * @param {Draft} draft its text is the body without the lines that name attachments
 * @param {{due: number, placement: Sent.Placement, target?: Parameters<typeof aboutMessage>[0]}} options
 *   target is the message that the command refers to
 * @returns {Omit<NewLine, 'id'>}
 */
export function outboxEntry(c, root, draft, { due, placement, target }) {
  const { text: body, files, replyTo, edit } = draft;
  const whole = withFiles(body, fileNamesOf(draft));
  /** @type {Sent.Send} */
  const send = { to: c.name, toUid: isRoom(c) || c.group ? c.id : c.partner, body };
  /** @type {Sent.Send} */
  const place = root ? { replyTo: root, placement } : { replyTo: replyTo?.seq };
  // A message with attachments waits in the outbox for its uploads, which replace the placeholder ID 0.
  /** @type {(fields: Sent.Send) => Command} */
  const commandOf = (fields) =>
    due ? { schedule: { ...fields, kind: 'SCHEDULED_KIND_MESSAGE', due, files: files && [0] } } : { send: fields };
  return {
    command: edit
      ? { edit: { in: { id: c.id }, seq: edit.message.seq, body: whole } }
      : commandOf({ ...send, ...place }),
    text: whole,
    ...(!edit && files && { files, words: body }),
    ...(edit && body && whole !== body && { words: body }),
    untold: edit && mentionsIn(body) ? mentionsIn(edit.message.body) : '',
    to: c.name,
    conversation: c.id,
    root,
    about: target && aboutMessage(target, commandOf(send)),
  };
}
