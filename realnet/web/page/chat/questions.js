// Confirmation prompts for messages that may not do what the author expects.

/** @import { Conversation } from './conversations.js' */
import { afterClose, button, closeDialog, dialog, el, isolated } from '../lib/dom.js';
import { broadcastIn } from './markup.js';
import { commanding } from './on_demand.js';
import { everybody, titleOf } from './people.js';
import { listed } from './text.js';
import { directoryOf, typedNames, withAccount } from './typed_names.js';
import { userGroupNames, userGroupsIn } from './usergroups.js';

// A mention that would notify more members than this, such as @channel in a large room, needs the author's
// confirmation.
const SMALL_ROOM = 20;
const MAX_CHOICES = 8;
/**
 * SLASH_COMMAND matches the start of a text that may be meant as a slash command, which parts/commands decides. A path
 * or file name doesn't match, and neither does a text with a leading space.
 */
export const SLASH_COMMAND = /^(?:\/[/ ]?|[\\／])([\d_-]*\p{L}[\p{L}\d_-]*)(?![\p{L}\d_/\\-]|\.\w)/u;

/**
 * offerChoice shows a dialog with one button per label. It resolves to the chosen label once the dialog has closed, or
 * to an empty string if the user cancels.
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
    afterClose(() => answer(chosen));
  });

/**
 * mayPost asks for confirmation if a new message looks like a slash command or would notify many members. It returns a
 * truthy value if the message should be sent.
 * @param {Conversation} c
 * @param {string} text
 * @param {() => void} [beforeAsking] is called before each dialog, which it can prevent by throwing
 * @param {false | ((command: string, length: number) => unknown)} [correct] replaces the first length characters of the draft
 *   with the command that the user meant
 */
export async function mayPost(c, text, beforeAsking = () => {}, correct = false) {
  if (SLASH_COMMAND.test(text) && !(await (await commanding()).isMeantAsText(text, c, beforeAsking, correct)))
    return false;
  const name = c.members > SMALL_ROOM && broadcastIn(text);
  const others = `${(c.members - 1).toLocaleString()} other members of ${titleOf(c)}`;
  /** @param {string} title @param {string} consequence */
  function confirmSend(title, consequence) {
    beforeAsking();
    return offerChoice(title, consequence, 'Send');
  }
  if (name)
    return confirmSend(
      `Send with @${name}?`,
      `This will notify ${name === 'here' ? `anyone online among the ${others}` : `all ${others}`}.`,
    );
  const groups = userGroupsIn(text);
  const most = Math.min(new Set(groups.flatMap((group) => group.members.map((m) => m.uid))).size, c.members);
  return (
    most <= SMALL_ROOM ||
    confirmSend(
      `Send with ${listed(groups.slice(0, MAX_CHOICES).map((group) => `@${group.name}`))}?`,
      `This will notify up to ${most.toLocaleString()} members of ${titleOf(c)}.`,
    )
  );
}

/**
 * withAccountNames turns "@Nora Quist" into "@nora.quist", because servers recognise only account names. It asks the
 * user about ambiguous names, and returns null if the user cancels.
 * @param {string} text
 * @param {string} [earlier] the text before an edit
 * @param {() => void} [beforeAsking] as for mayPost
 */
export async function withAccountNames(text, earlier, beforeAsking) {
  for (const name of typedNames(text, everybody(), earlier, userGroupNames()).reverse()) {
    const isAmbiguous = !name.account && name.fits.length > 0;
    if (isAmbiguous) beforeAsking?.();
    const meant = isAmbiguous ? await askWhom(name) : name;
    if (!meant) return null;
    text = withAccount(text, meant);
  }
  return text;
}

/** @param {import('./typed_names.js').TypedName} name */
async function askWhom(name) {
  const { typed } = name;
  const fits = name.fits.slice(-MAX_CHOICES);
  const labels = fits.map((p) => `${isolated(p.displayName || p.name)} (@${p.name})`);
  const chosen = await offerChoice(
    'Who do you mean?',
    `“${isolated(typed)}” matches ${listed(name.fits.length > MAX_CHOICES ? [...labels, 'others'] : labels)}.`,
    ...fits.map((p) => `@${p.name}`),
    'Send as typed',
  );
  const person = fits.find((p) => `@${p.name}` === chosen);
  if (!person) return chosen && name;
  // In "@bob please", the account bob matches only the first word, so replace only that word.
  const isWhole = directoryOf([person])(typed.slice(1)).length > 0;
  return { ...name, account: person.name, typed: isWhole ? typed : typed.slice(0, chosen.length) };
}
