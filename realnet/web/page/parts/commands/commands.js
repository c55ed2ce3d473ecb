// Slash commands. The composer runs them, and parts/find lists them. Their names are also in SLASH_COMMAND, so that
// the composer knows when to load this part.

/** @import { Conversation } from '../../chat/conversations.js' */
import { supports } from '../../lib/capabilities.js';
import { $, closeDialog, el, fill, toast } from '../../lib/dom.js';
import { isRoom, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { post } from '../../net/sender.js';
import { hasCalls, newCall } from '../../chat/calls.js';
import { findPerson, isWritable, linkTo } from '../../chat/conversations.js';
import { showAccount } from '../../chat/account.js';
import { notifying, scheduling } from '../../chat/on_demand.js';
import { directory, labelOf, personOf, titleOf, updateDirectory } from '../../chat/people.js';
import { goTo } from '../../chat/places.js';
import { withAccountNames } from '../../chat/questions.js';
import { changeRoom, choosePerson } from '../../chat/rooms.js';
import { listed } from '../../chat/text.js';
import { userGroupOf } from '../../chat/usergroups.js';

/**
 * @typedef {object} SlashCommand
 * @property {string} name
 * @property {string} help
 * @property {(c: Conversation) => boolean} isOffered
 * @property {(words: string, c: Conversation) => Promise<unknown>} run runs the command with the text after its name
 */

// The confirmation after /invite lists at most this many users by name, and otherwise gives their number.
const MAX_NAMED = 3;

/** @type {SlashCommand[]} */
const COMMANDS = [
  {
    name: '/remind',
    help: 'Set a reminder: “me to … at 3pm”',
    isOffered: () => supports('reminders'),
    run: async (words) => (await scheduling()).remind(words),
  },
  { name: '/status', help: 'Set your status, or “clear”', isOffered: () => supports('profiles'), run: setStatus },
  {
    name: '/dnd',
    help: 'Pause notifications: “1 hour”, “off”',
    isOffered: () => supports('notificationSettings'),
    run: pause,
  },
  { name: '/invite', help: 'Add @people to this room', isOffered: (c) => isRoom(c) && !state.me.guest, run: invite },
  { name: '/topic', help: 'Set the topic (room owners)', isOffered: isRoom, run: setTopic },
  { name: '/dm', help: 'Send a direct message to @person', isOffered: () => true, run: openDM },
  {
    name: '/call',
    help: 'Post a meeting link',
    isOffered: hasCalls,
    run: () => Promise.reject(new Error('Type /call on its own to start a call here.')),
  },
];

/**
 * commandOptions returns the autocomplete options for the commands that start with letters, plus an option to send the
 * input as plain text.
 * @param {string} letters
 * @param {Conversation} c
 */
export function commandOptions(letters, c) {
  const icon = () => el('span.hash.slash');
  const options = COMMANDS.filter(
    ({ name, isOffered }) => name.startsWith(`/${letters.toLowerCase()}`) && isOffered(c),
  );
  return [
    ...options.map(({ name, help }) => ({ text: name, label: name, note: help, icon })),
    ...(options.length > 0 && letters
      ? [{ text: ` /${letters}`, label: 'Type as text', note: 'Adds a space before the slash', icon }]
      : []),
  ];
}

/**
 * commandIn parses a typed slash command. It returns a function that runs the command, the text of a message to send
 * instead (for /call), or null if the command isn't available in this conversation.
 * @param {string} typed
 * @param {Conversation} c
 */
export function commandIn(typed, c) {
  const [name] = typed.toLowerCase().split(/\s/, 1);
  const words = typed.slice(name.length).trim();
  const command = COMMANDS.find((other) => other.name === name && other.isOffered(c));
  if (!command) return null;
  if (name === '/call' && !words) return newCall();
  return () => {
    // Clear any earlier command's error, which would appear to be about this command.
    fill($('toast'));
    return command.run(words, c).catch((/** @type {Error} */ error) => {
      throw new Error(`${error.message} To send this as a message, start it with a space.`);
    });
  };
}

/** @param {string} words */
async function setStatus(words) {
  if (!words) return showAccount();
  return (await directory()).setStatus(/^clear$/i.test(words) ? '' : words);
}

/** @param {string} words */
async function pause(words) {
  const { changeSettings, describeEnd, showNotifications } = await notifying();
  if (!words) return showNotifications();
  const resumes = /^off$/i.test(words);
  const until = resumes ? 0 : await endOfPause(words);
  await changeSettings('pause', { pausedUntil: until });
  return toast(resumes ? 'Notifications resumed.' : `Notifications paused ${describeEnd(until)}.`);
}

/**
 * endOfPause parses the time in /dnd at which notifications resume. The error for an ambiguous time lists the possible
 * interpretations, because a slash command has no buttons to offer them.
 * @param {string} words
 */
async function endOfPause(words) {
  const { understand } = await scheduling();
  try {
    return understand(words.replace(/^(for|until) /i, ''), { isEnd: true }).due;
  } catch (error) {
    const { readings } = /** @type {{readings?: string[]}} */ (error);
    throw readings ? new Error(`Do you mean “${readings.join('” or “')}”?`) : error;
  }
}

/**
 * accountNames replaces the typed display names in a command's arguments with account names, asking the user about
 * ambiguous ones. It throws if the user cancels, so that the command stays in the composer.
 * @param {string} words
 */
async function accountNames(words) {
  // Refresh the user directory, because no event announces new accounts.
  if (state.online) await updateDirectory(askNow);
  const text = await withAccountNames(words);
  if (text === null) throw new Error('The command was cancelled.');
  return text;
}

/** @param {string} words @param {Conversation} room */
async function invite(words, room) {
  const typed = (await accountNames(words)).replace(/\sand\s/g, ' ').match(/[^\s,@]+/g) ?? [];
  const names = typed.flatMap((name) => {
    const group = userGroupOf(name);
    return group ? group.members.filter((m) => !m.suspended).map((m) => m.name) : (personOf(name)?.name ?? name);
  });
  const [{ addPeople }, { listing }] = await Promise.all([
    directory(),
    askNow({ listMembers: { room: { id: room.id } } }),
  ]);
  const missing = [...new Set(names)].filter((name) => !listing.members.some((m) => m.name === name));
  if (typed.length > 0 && missing.length === 0) return toast('Everyone you named is already in this room.');
  function done() {
    closeDialog();
    const people = missing.length > MAX_NAMED ? `${missing.length} people` : listed(missing.map(labelOf));
    toast(`Added ${people && `${people} `}to ${titleOf(room)}.`);
  }
  return addPeople(room, listing.members, done, missing);
}

/** @param {string} topic @param {Conversation} room */
async function setTopic(topic, room) {
  if (!topic) throw new Error('Type the new topic after /topic.');
  return changeRoom('TOPIC', room, { topic }).catch((error) => {
    throw error.code === 'E_NOT_ALLOWED' ? new Error('Only this room’s owners can set its topic.') : error;
  });
}

/** @param {string} words */
async function openDM(words) {
  if (!words) return choosePerson();
  const [, name = '', body = ''] = (await accountNames(words)).match(/^@?([\w.-]+)(?:\s+([^]*))?$/) ?? [];
  if (!name) throw new Error('Name one person, as in “/dm @ada Hello”.');
  const c = await findPerson(name);
  if (!c || !isWritable(c)) throw new Error(`You can’t send messages to ${name}.`);
  if (body) {
    const send = { to: c.name, toUid: c.partner, body };
    await post({ command: { send }, text: body, untold: '', to: c.name, conversation: c.id, root: 0 });
  }
  return goTo(c.id ? linkTo(c.id) : `#/to/${c.name}`);
}
