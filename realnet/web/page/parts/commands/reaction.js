// Adds a reaction from the composer. As in Slack, "+:eyes:" reacts to the last message.

/** @import { Conversation, Message } from '../../chat/conversations.js' */
import { askNow } from '../../net/connection.js';
import { isCustom, react } from '../../chat/activity.js';
import { customKey } from '../../chat/custom_emoji.js';
import { loadEmoji } from '../../chat/emoji.js';
import { pendingIn, threadOf } from '../../chat/pending.js';
import { emojiOf } from '../../chat/text.js';

/**
 * reactWith adds a reaction to a message. It throws if it can't, so that the text stays in the composer.
 * @param {string} typed an emoji or its :name:
 * @param {Conversation} c
 * @param {number} root the composer's thread, or 0
 * @param {Message} [m]
 */
export async function reactWith(typed, c, root, m) {
  if (pendingIn(c).some((line) => !line.code && threadOf(line) === root))
    throw new Error('You can react once your last message has been sent.');
  if (!m?.body) throw new Error('There is no message to react to.');
  return react({ ...m, conversation: c.id }, isCustom(typed) ? await findEmoji(typed) : typed, false);
}

/** findEmoji returns the reaction for a standard or custom :name:. @param {string} typed */
async function findEmoji(typed) {
  await loadEmoji();
  const [, name] = typed.split(':');
  const standard = emojiOf(typed);
  if (standard) return standard;
  if (customKey(name) ?? (await askNow({ listEmoji: { only: name } })).emoji.list.length) return `:${name}:`;
  throw new Error(`There is no emoji named :${name}:.`);
}
