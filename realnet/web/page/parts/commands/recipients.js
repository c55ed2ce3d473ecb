// Separates the recipients of /dm from its message. A name that can't be read is an error, because the message would
// otherwise reach only some of the people that it was meant for.

import { state } from '../../lib/state.js';
import { BROADCASTS } from '../../chat/markup.js';
import { userGroupOf } from '../../chat/usergroups.js';

// The first name needs no @. Neither does one that directly follows a comma, as in "bo,cy".
const NAMES = /^@?[\w.-]+(?:,[\w.-]+|[ \t,]*(?: (?:and|&) +)?@[\w.-]+)*/;
const USAGE = 'Name the recipients first, as in “/dm @ada @bo Hello”.';

/**
 * splitRecipients returns the account names at the start of a text, and the message that follows them.
 * @param {string} text
 */
export function splitRecipients(text) {
  const [list = ''] = text.match(NAMES) ?? [];
  const rest = text.slice(list.length);
  if (!list || /^\S|^[ \t]+(?:(?:and|&) +)?[@＠]/.test(rest)) throw new Error(USAGE);
  const typed = list.replace(/ (?:and|&) /g, ' ').match(/[\w.-]+/g) ?? [];
  const mention = typed.find((name) => BROADCASTS.includes(name.toLowerCase()) || userGroupOf(name));
  if (mention) throw new Error(`Not sent. @${mention} is a mention, not a person. ${USAGE}`);
  const names = [...new Map(typed.map((name) => [name.toLowerCase(), name])).values()];
  const others = names.filter((name) => name.toLowerCase() !== state.me.name.toLowerCase());
  return { names: others.length > 0 ? others : names, body: rest.trimStart() };
}
