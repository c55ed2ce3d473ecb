// Slash commands. The composer runs them, and parts/find lists them.

/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Submission } from '../../chat/submission.js' */
import { $, closeDialog, el, fill, toast } from '../../lib/dom.js';
import { isRoom, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { hasCalls } from '../../chat/calls.js';
import { findPerson, isWritable, linkTo } from '../../chat/conversations.js';
import { showAccount } from '../../chat/account.js';
import { moveDraft } from '../../chat/drafts.js';
import { notifying, richViews, scheduling, showHelp } from '../../chat/on_demand.js';
import { directory, labelOf, personOf, titleOf } from '../../chat/people.js';
import { goTo } from '../../chat/places.js';
import { changeRoom, choosePerson } from '../../chat/rooms.js';
import { listed, renderPlain } from '../../chat/text.js';
import { userGroupOf } from '../../chat/usergroups.js';
import { botCommands, knowsBotCommands, refreshBotCommands, refreshForCompletion } from './bot_commands.js';
import { startCall } from './call.js';
import { askAboutCommand } from './mistakes.js';
import { postTo } from './post.js';
import { accountNames, readRecipients, refreshPeople } from './recipients.js';

export { reactWith } from './reaction.js';
export { startCall };

/**
 * @typedef {object} SlashCommand
 * @property {string} name
 * @property {string} help
 * @property {(c: Conversation) => boolean} isOffered
 * @property {(words: string, s: Submission) => Promise<unknown>} run runs the command with the text after its name. If
 *   it throws, the text returns to the composer
 * @property {() => Promise<unknown>} [getReady] waits until run can act immediately, so that the next text can't
 *   overtake the command
 */

// The confirmation after /invite lists at most this many users by name, and otherwise gives their number.
const MAX_NAMED = 3;
// STATUS_END matches the end of a status that may say when it expires. After "for", only a duration counts, so that
// "Preparing for Monday" is an ordinary status.
const STATUS_END =
  /^(.*\S) (?:(for .{0,30}(?:\d ?[mhdw]|\dh ?\d\d?|(?:min|minute|hr|hour|day|week|month)s?|and a half))[.!]?|((?:until|['’]?till?) .{1,40}))$/i;
// MENTIONS_TIME matches a status whose author may expect it to expire.
const MENTIONS_TIME = /\d|\b(for|until|till?|through|thru|back|today|tonight|tomorrow|this|next)\b/i;

/** @type {SlashCommand[]} */
const COMMANDS = [
  {
    name: '/remind',
    help: 'Set a reminder: “me to … at 3pm”',
    isOffered: () => true,
    run: async (words, { c, beforeAsking }) => (await scheduling()).remind(words, c, beforeAsking),
  },
  {
    name: '/status',
    help: 'Set your status: “At lunch for 1 hour”, “off”',
    isOffered: () => true,
    run: setStatus,
  },
  {
    name: '/dnd',
    help: 'Pause notifications: “1 hour”, “off”',
    isOffered: () => true,
    run: pause,
  },
  { name: '/invite', help: 'Add @people to this room', isOffered: (c) => isRoom(c) && !state.me.guest, run: invite },
  { name: '/topic', help: 'Set the topic (room owners)', isOffered: isRoom, run: setTopic },
  {
    name: '/dm',
    help: 'Send a direct message to @people',
    isOffered: () => true,
    run: openDM,
  },
  {
    name: '/poll',
    help: 'Ask a question and let people vote',
    isOffered: () => true,
    async run(words, { c, root, placement, beforeAsking }) {
      const { askForPoll } = await richViews();
      beforeAsking();
      askForPoll(words, c, (body) => postTo(c, root, body, placement));
    },
  },
  {
    name: '/call',
    help: 'Start a call',
    isOffered: hasCalls,
    async run(words, { c, root, placement, beforeAsking }) {
      if (words) throw new Error('Type /call on its own to start a call here.');
      beforeAsking();
      return startCall(c, root, placement);
    },
  },
  { name: '/help', help: 'Formatting and shortcuts', isOffered: () => true, run: showHelp },
];

/** @param {string} name */
export const isBuiltIn = (name) => COMMANDS.some((command) => command.name === name);

// allCommands returns the built-in commands, and those of bots that have other names.
const allCommands = () => [...COMMANDS, ...botCommands().filter(({ name }) => !isBuiltIn(name))];

/**
 * commandOptions returns the autocomplete options for the commands that start with letters, plus an option to send the
 * input as plain text.
 * @param {string} letters
 * @param {Conversation} c
 */
export async function commandOptions(letters, c) {
  await refreshForCompletion();
  const icon = () => el('span.hash.slash');
  const typed = `/${letters.toLowerCase()}`;
  // An exact match comes first, because Enter takes the first option.
  const options = allCommands()
    .filter(({ name, isOffered }) => name.startsWith(typed) && isOffered(c))
    .sort((a, b) => Number(b.name === typed) - Number(a.name === typed));
  return [
    ...options.map(({ name, help }) => ({ text: name, label: name, note: help, icon })),
    ...(options.length > 0 && letters
      ? [{ text: ` /${letters}`, label: 'Type as text', note: 'Adds a space before the slash', icon }]
      : []),
  ];
}

/**
 * commandIn parses a typed slash command. It returns the function that runs it, or null if there is no such command in
 * the conversation.
 * @param {string} typed
 * @param {Submission} s
 */
export async function commandIn(typed, s) {
  const [name] = typed.toLowerCase().split(/\s/, 1);
  const find = () => allCommands().find((other) => other.name === name);
  // A known command needs no query, because the servers reject one that no longer exists.
  if (name[0] === '/' && !find()) await refreshBotCommands();
  const command = find();
  if (!command?.isOffered(s.c)) return null;
  await command.getReady?.();
  return () => {
    // Clear any earlier command's error, which would appear to be about this command.
    fill($('toast'));
    return command.run(typed.slice(name.length).trim(), s);
  };
}

/**
 * isMeantAsText reports whether a text that matches SLASH_COMMAND should be sent as a message. It asks the user unless
 * that is obvious.
 * @param {string} text
 * @param {Conversation} c
 * @param {() => void} beforeAsking as for mayPost
 * @param {false | ((command: string, length: number) => unknown)} correct as for mayPost
 */
export async function isMeantAsText(text, c, beforeAsking, correct) {
  if (!knowsBotCommands()) await refreshBotCommands();
  const commands = new Map(allCommands().map(({ name, isOffered }) => [name, isOffered(c)]));
  return askAboutCommand(text, c, commands, beforeAsking, correct);
}

/** @param {string} words */
async function setStatus(words) {
  if (!words) return showAccount();
  const [people, ending] = await Promise.all([directory(), endOfStatus(words)]);
  await people.setStatus(ending?.status ?? (/^(clear|off)$/i.test(words) ? '' : words), ending?.due);
  if (!ending)
    return (
      MENTIONS_TIME.test(words) && toast(['Status set to “', renderPlain(words), '”. It will not clear automatically.'])
    );
  return toast(['Status set to “', renderPlain(ending.status), `”. It expires ${ending.dueText}.`]);
}

/**
 * endOfStatus parses a status that ends with its expiry, or returns null. "until Monday" stays in the status, because
 * it remains true and is useful to others, unlike "for 1 hour". It throws if the time is ambiguous or has passed.
 * @param {string} words
 */
async function endOfStatus(words) {
  const [, start, duration, time] = words.match(STATUS_END) ?? [];
  if (!start) return null;
  const { dueText, understand } = await scheduling();
  try {
    const { due } = understand(time ?? duration, { isEnd: true });
    return { status: time ? words : start, due, dueText: dueText(due) };
  } catch (error) {
    if (/** @type {Error} */ (error).cause === 'unknown') return null; // as in "Away until further notice"
    throw withReadings(error);
  }
}

/**
 * withReadings lists the possible interpretations of an ambiguous time in its error, because a slash command has no
 * buttons to offer them.
 * @param {unknown} error
 */
function withReadings(error) {
  const { readings } = /** @type {{readings?: string[]}} */ (error);
  return readings ? new Error(`Do you mean “${readings.join('” or “')}”?`) : error;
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
 * endOfPause parses the time in /dnd at which notifications resume.
 * @param {string} words
 */
async function endOfPause(words) {
  const { understand } = await scheduling();
  try {
    return understand(words, { isEnd: true }).due;
  } catch (error) {
    throw withReadings(error);
  }
}

/** @param {string} words @param {Submission} s */
async function invite(words, { c: room, beforeAsking }) {
  await refreshPeople();
  const typed = (await accountNames(words, beforeAsking)).replace(/\sand\s/g, ' ').match(/[^\s,@]+/g) ?? [];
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

/** @param {string} topic @param {Submission} s */
async function setTopic(topic, { c: room }) {
  if (!topic) throw new Error('Type the new topic after /topic.');
  return changeRoom('TOPIC', room, { topic }).catch((error) => {
    throw error.code === 'E_NOT_ALLOWED' ? new Error('Only this room’s owners can set its topic.') : error;
  });
}

/** @param {string} words @param {Submission} s */
async function openDM(words, { c: from, root, isShown, beforeAsking }) {
  if (!words) return choosePerson();
  const { hash } = location;
  const { names, body } = await readRecipients(words, beforeAsking);
  const c = await findPerson(names.join()).catch((error) => {
    const unknown = error.code === 'E_NO_SUCH_USER' && names.find((name) => !personOf(name));
    throw unknown ? new Error(`Not sent. No one has the account name ${unknown}.`) : error;
  });
  if (!c || !isWritable(c)) throw new Error(`You can’t send messages to ${listed(names)}.`);
  if (body) await postTo(c, 0, body);
  // If the user has moved on, they may be writing to someone else.
  if (!isShown() || location.hash !== hash) return;
  moveDraft(from, root, c, 0); // anything that the user has typed since the command
  goTo(c.id ? linkTo(c.id) : `#/to/${c.name}`);
}
