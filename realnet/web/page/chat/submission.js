// Takes a text from Enter to the outbox, or to its slash command.
//
// The way can be long: the app may have to load code, ask a server or ask the user. Meanwhile the user keeps typing or
// opens another conversation. The composer therefore hands over everything at the key press, as a Submission, and
// nothing here reads the composer again. A submission either takes effect once, where it was addressed, or is given
// back with the reason (returned_texts.js).

/** @import { Conversation, Message } from './conversations.js' */
/** @import { Draft } from './drafts.js' */
import { utf8 } from '../lib/bytes.js';
import { showError } from '../lib/dom.js';
import { emit, state } from '../lib/state.js';
import { correct, post } from '../net/sender.js';
import { previewIn, withFiles } from './attachments.js';
import { ORIGINAL_OFFLINE, whyRetargeted } from './composer_target.js';
import { backUp, dropBackup } from './draft_backup.js';
import { fetchAgain, isConfirmed, retarget, targetOf } from './drafts.js';
import { leadingEmoji } from './lone_emoji.js';
import { commanding, writing } from './on_demand.js';
import { fileNamesOf, finished, outboxEntry } from './outgoing.js';
import { titleOf } from './people.js';
import { SLASH_COMMAND, mayPost, withAccountNames } from './questions.js';
import { giveBack } from './returned_texts.js';

/**
 * @typedef {object} Submission
 * @property {string} id becomes the message's outbox ID
 * @property {Conversation} c
 * @property {number} root the thread's root, or 0
 * @property {Draft} draft
 * @property {number} due when to send the message, or 0 for now
 * @property {Sent.Placement} placement where a reply in a thread appears
 * @property {{index: number}} [thread] the thread's root message, or an upper bound for its log index
 * @property {Message} [last] the newest message, which "+:emoji:" reacts to
 * @property {(draft: Draft) => Draft} [withPreview] adds the message's link preview
 * @property {() => boolean} isShown reports whether the composer has stayed in this conversation or thread
 * @property {() => void} beforeAsking throws if a dialog would interrupt the user's next message
 * @property {() => void} onPost is called when the text turns out to be a new message
 * @property {boolean} [isSlow] whether the text has been on its way for long enough to be listed as pending
 * @property {boolean} [hasStarted] whether the text may have taken effect
 */

const SLOW_MS = 500;

/**
 * The submissions that are on their way, oldest first.
 * @type {Set<Submission>}
 */
export const submissions = new Set();
/**
 * Submissions are prepared one at a time, so that they take effect in the order in which they were typed.
 * @type {Promise<unknown>}
 */
let queue = Promise.resolve();

/** writtenIn returns the text that a draft's field shows. @param {Draft} draft */
export const writtenIn = ({ edit, text }) => edit?.text ?? text;

/** @param {Draft} draft @param {number} due */
const mayBeCommand = ({ edit, files }, due) => !edit && !files && !due;

/**
 * looksLikeCommand reports whether a draft may be a slash command. The name of a bot's command may have no letters, as
 * in /911.
 * @param {Draft} draft
 * @param {number} due
 */
export const looksLikeCommand = (draft, due) =>
  mayBeCommand(draft, due) && (SLASH_COMMAND.test(draft.text) || /^\/[\d_-]+(\s|$)/.test(draft.text));

/**
 * whyTooLong returns an error message if a draft with this text exceeds the size limit.
 * @param {string} body
 * @param {Draft} draft
 */
export function whyTooLong(body, draft) {
  const [bytes, limit] = [utf8(withFiles(body, fileNamesOf(draft))).length, state.hello.policy.maxBody];
  return (
    bytes > limit && `This message is ${bytes.toLocaleString()} bytes long. The limit is ${limit.toLocaleString()}.`
  );
}

/**
 * submit sends or runs a text, and reports whether it did. Otherwise it has given the text back.
 * @param {Submission} s
 */
export async function submit(s) {
  submissions.add(s);
  backUp(s);
  const timer = setTimeout(() => {
    s.isSlow = true;
    emit('submitting');
  }, SLOW_MS);
  const prepared = queue.then(() => prepare(s));
  queue = prepared.catch(() => {});
  try {
    const start = await prepared;
    if (!submissions.has(s)) return false; // the tab is closing
    s.hasStarted = true;
    await start();
    return true;
  } catch (error) {
    const why = /** @type {Error} */ (error).message; // empty if the user has cancelled
    giveBack(s.c, s.root, s.draft, why);
    if (why) showError(new Error(s.isShown() ? why : `${why} Your text is in ${titleOf(s.c)}.`));
    return false;
  } finally {
    clearTimeout(timer);
    submissions.delete(s);
    dropBackup(s.id);
    if (s.isSlow) emit('submitting');
  }
}

/**
 * prepare decides what a text means, and returns the function that carries it out.
 * @param {Submission} s
 * @returns {Promise<() => Promise<unknown>>}
 */
async function prepare(s) {
  const target = targetOf(s.draft);
  if (target && !isConfirmed(target)) await refreshTarget(s, target);
  const typed = finished(writtenIn(s.draft));
  const emoji = mayBeCommand(s.draft, s.due) && leadingEmoji(typed.slice(1));
  const isReaction = emoji && typed === `+${emoji}`;
  if (isReaction) {
    const { reactWith } = await commanding();
    return () => reactWith(emoji, s.c, s.root, s.draft.replyTo ?? s.last);
  }
  const command = looksLikeCommand(s.draft, s.due) && (await (await commanding()).commandIn(typed, s));
  if (!command) return prepareMessage(s, typed);
  return () => {
    backUp(s, true);
    return command();
  };
}

/** @param {Submission} s @param {string} typed */
async function prepareMessage(s, typed) {
  const { edit } = s.draft;
  const pending = edit?.message.pending;
  const body = await withAccountNames(typed, edit?.message.body, s.beforeAsking);
  if (body === null) throw new Error();
  const tooLong = whyTooLong(body, s.draft);
  if (tooLong) throw new Error(tooLong);
  /** @type {Parameters<typeof mayPost>[3]} */
  const correctCommand = (name, length) => (s.draft = { ...s.draft, text: name + s.draft.text.slice(length) });
  const isWanted = (edit && !pending) || (await mayPost(s.c, body, s.beforeAsking, !edit && correctCommand));
  if (!isWanted) throw new Error();
  if (edit && previewIn(edit.message)) s.withPreview ??= (await writing()).keepPreview;
  return () => (edit && pending ? editPending(s, edit.message, body) : postMessage(s, body));
}

/**
 * refreshTarget refetches the message that a submission quotes or edits. It throws if that fails or the message is gone.
 * @param {Submission} s
 * @param {Message} target
 */
async function refreshTarget(s, target) {
  const today = await fetchAgain(s.c.id, target).catch(() => Promise.reject(new Error(ORIGINAL_OFFLINE)));
  const was = s.draft;
  // An edit has left the new message in the composer, so only its own text can come back.
  s.draft = retarget(was.edit && !today?.body ? { text: '', edit: was.edit } : was, target, today);
  if (!targetOf(s.draft)) throw new Error(whyRetargeted(was, s.draft));
}

/** wholeDraft returns a submission's draft with its final text and link preview. @param {Submission} s @param {string} text */
const wholeDraft = ({ draft, withPreview = (same) => same }, text) => withPreview({ ...draft, text });

/**
 * editPending edits a message that is still in the outbox. If it has meanwhile been delivered, it posts an ordinary edit.
 * @param {Submission} s
 * @param {Message} message
 * @param {string} body
 */
async function editPending(s, message, body) {
  if (await correct(`${message.pending}`, wholeDraft(s, body).text)) return;
  await refreshTarget(s, message);
  if (s.draft.edit?.message.pending)
    throw new Error('Not saved, because this message may already have been delivered. Save again once it is sent.');
  await postMessage(s, body);
}

/** @param {Submission} s @param {string} body */
function postMessage(s, body) {
  const { id, c, root, draft, due, placement, thread, onPost } = s;
  const entry = outboxEntry(c, root, wholeDraft(s, body), { due, placement, target: targetOf(draft) ?? thread });
  if (!draft.edit) onPost();
  return post(entry, id);
}

// Backups don't outlive their tab, so the texts that are still being prepared return to their drafts.
addEventListener('pagehide', ({ persisted }) => {
  for (const s of submissions) {
    if (persisted || s.hasStarted) continue;
    giveBack(s.c, s.root, s.draft, '');
    submissions.delete(s);
    dropBackup(s.id);
  }
});
