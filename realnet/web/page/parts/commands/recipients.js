// Reads the names in a command, and separates the recipients of /dm from its message. The message must reach everyone
// it was meant for and no one else, so a name that can't be read is an error, and a word that may be a name is a question.

import { isolated } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { BROADCASTS } from '../../chat/markup.js';
import { everybody, updateDirectory } from '../../chat/people.js';
import { offerChoice, withAccountNames } from '../../chat/questions.js';
import { typedNames } from '../../chat/typed_names.js';
import { userGroupOf } from '../../chat/usergroups.js';

// A name that directly follows a comma needs no @, as in "@bo,cy".
const NAMES = /^@?[\w.-]+(?:,[\w.-]+|[ \t,]*(?: (?:and|[&+]) +)?@[\w.-]+)*/i;
// NEXT_WORD matches the gap before a word that follows the names. Its group is set if the gap suggests a list.
const NEXT_WORD = /^[ \t,;]*((?:and|[&+]) +)?(?=[\p{L}\p{N}])/iu;
const USAGE = 'Name the recipients first, as in “/dm @ada @bo Hello”.';
const ADD = 'Add as a recipient';

// refreshPeople refreshes the user directory, because no event announces new accounts.
export const refreshPeople = () => state.online && updateDirectory(askNow);

/**
 * accountNames replaces the typed display names in a command's arguments with account names, asking the user about
 * ambiguous ones. It throws if the user cancels, so that the command returns to the composer.
 * @param {string} words
 * @param {() => void} beforeAsking
 */
export async function accountNames(words, beforeAsking) {
  const text = await withAccountNames(words, '', beforeAsking);
  if (text === null) throw new Error();
  return text;
}

/**
 * readRecipients returns the account names at the start of the text after /dm, and the message that follows them.
 * @param {string} words
 * @param {() => void} beforeAsking
 */
export async function readRecipients(words, beforeAsking) {
  await refreshPeople();
  // The first name needs no @.
  let text = await accountNames(words.replace(/^(?=[\p{L}\p{N}])/u, '@'), beforeAsking);
  for (;;) {
    const [list = ''] = text.match(NAMES) ?? [];
    const [gap, conjunction] = text.slice(list.length).match(NEXT_WORD) ?? [];
    const rest = text.slice(list.length + (gap?.length ?? 0));
    const [name] = gap ? typedNames(`@${rest}`, everybody()) : [];
    if (name?.start !== 0 || (!conjunction && name.fits.length === 0)) return splitRecipients(text);
    beforeAsking();
    const word = isolated(name.typed.slice(1));
    const chosen = await offerChoice(
      `Is this message also for ${word}?`,
      `“${word}” may be another recipient, or the start of your message.`,
      ADD,
      'Keep in the message',
    );
    if (!chosen) throw new Error();
    if (chosen !== ADD) return splitRecipients(list + text.slice(list.length).replace(/^[,;] */, ' '));
    text = `${list} ${await accountNames(name.typed, beforeAsking)}${rest.slice(name.typed.length - 1)}`;
  }
}

/**
 * splitRecipients returns the account names at the start of a text, and the message that follows them.
 * @param {string} text
 */
function splitRecipients(text) {
  const [list = ''] = text.match(NAMES) ?? [];
  const rest = text.slice(list.length);
  if (!list || /^\S|^[ \t]+(?:(?:and|[&+]) +)?[@＠]/i.test(rest)) throw new Error(USAGE);
  const typed = list.replace(/ and /gi, ' ').match(/[\w.-]+/g) ?? [];
  const mention = typed.find((name) => BROADCASTS.includes(name.toLowerCase()) || userGroupOf(name));
  if (mention) throw new Error(`Not sent. @${mention} is a mention, not a person. ${USAGE}`);
  const names = [...new Map(typed.map((name) => [name.toLowerCase(), name])).values()];
  const others = names.filter((name) => name.toLowerCase() !== state.me.name.toLowerCase());
  return { names: others.length > 0 ? others : names, body: rest.trimStart() };
}
