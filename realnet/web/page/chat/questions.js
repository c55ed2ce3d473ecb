// What the page asks before it sends a text that may not do what its writer expects.

/** @import { Conversation } from './conversations.js' */
import { button, closeDialog, dialog, el, theDialog } from '../lib/dom.js';
import { hasBroadcasts } from '../lib/state.js';
import { broadcastIn, placesOfAts } from './markup.js';
import { isBroadcast } from './names.js';
import { everybody, personOf, titleOf } from './people.js';
import { fold } from './text.js';

const SMALL_ROOM = 20; // members
const MAX_NAMES = 50; // of one text; each is compared with the whole directory
const COMMAND =
  /^\s*(\/(?:active|apps|archive|away|call|collapse|dm|dnd|expand|gif|giphy|help|huddle|invite|join|kick|leave|me|msg|mute|open|poll|remind|remove|rename|search|shortcuts|shrug|status|topic|who|zoom))(?!\S)/i;

/**
 * offerChoice gives the chosen label once the dialog has closed, or nothing.
 * @param {string} title
 * @param {string} text
 * @param {string[]} labels
 * @returns {Promise<string>}
 */
export const offerChoice = (title, text, ...labels) =>
  new Promise((answer) => {
    let chosen = '';
    dialog(
      title,
      el('p', text),
      el(
        'div.buttons',
        labels.map((label) =>
          button(
            label,
            () => {
              chosen = label;
              closeDialog();
            },
            labels.length > 1 ? '' : '.primary',
          ),
        ),
        button('Cancel', closeDialog),
      ),
    );
    theDialog().addEventListener('close', () => answer(chosen), { once: true });
  });

/** mayPost says whether the user wants a new message sent to c. @param {Conversation} c @param {string} text */
export async function mayPost(c, text) {
  const command = text.match(COMMAND)?.[1];
  if (
    command &&
    !(await offerChoice(
      `Send ${command} as text?`,
      'Parley has no slash commands. Everybody in this conversation would read it as a message.',
      'Send as text',
    ))
  )
    return false;
  const name = c.members > SMALL_ROOM && hasBroadcasts() && broadcastIn(text);
  const others = `${(c.members - 1).toLocaleString()} other members of ${titleOf(c)}`;
  return (
    !name ||
    offerChoice(
      `Send with @${name}?`,
      `It notifies ${name === 'here' ? `those of the ${others} who are online` : `all ${others}`}.`,
      'Send',
    )
  );
}

/**
 * withAccountNames turns "@Nora Quist" into "@nora.quist", because servers know only the names of accounts.
 * It gives null if the user cancels.
 * Anybody can take the display name "bob please", so it asks where the text also reads as the mention of
 * another account.
 * @param {string} text
 */
export async function withAccountNames(text) {
  const places = placesOfAts(text).slice(0, MAX_NAMES).reverse();
  const people = places.length > 0 ? everybody().map((p) => ({ ...p, key: fold(p.displayName) })) : [];
  for (const at of places) {
    const rest = text.slice(at + 1, at + 162).split('@')[0];
    const word = rest.match(/^[\w.-]*[a-z\d]/i)?.[0] ?? '';
    const beginnings = [...rest.matchAll(/\S(?![\p{L}\p{M}\p{N}]|[._-]\w)/gu)].map((end) =>
      rest.slice(0, end.index + end[0].length),
    );
    const bearers = (/** @type {string} */ name) => ((key) => people.filter((p) => key && p.key === key))(fold(name));
    const typed = beginnings.findLast((name) => bearers(name).length > 0);
    const account = personOf(word);
    if (!typed || isBroadcast(word) || (account && typed.length <= word.length)) continue;
    const meant = bearers(typed);
    const rival =
      account &&
      !meant.some((p) => p.name === account.name) &&
      (word === account.name || /\s\p{Ll}\S*$|[,:!?]/u.test(typed))
        ? [account]
        : [];
    const all = [...meant, ...rival];
    const chosen =
      all.length === 1
        ? `@${all[0].name}`
        : await offerChoice(
            'Whom do you mean?',
            `“@${typed}” fits ${all.map((p) => `${p.displayName || p.name} (@${p.name})`).join(' and ')}.`,
            ...all.map((p) => `@${p.name}`),
          );
    if (!chosen) return null;
    if (meant.some((p) => `@${p.name}` === chosen))
      text = text.slice(0, at) + chosen + text.slice(at + 1 + typed.length);
  }
  return text;
}
