// Asks before sending a text that looks like a slash command, because its arguments may be private, as in
// "/dn @nora my salary is 90k".

/** @import { Conversation } from '../../chat/conversations.js' */
import { afterClose, button, closeDialog, dialog, el } from '../../lib/dom.js';
import { isRoom } from '../../lib/state.js';
import { titleOf } from '../../chat/people.js';
import { SLASH_COMMAND } from '../../chat/questions.js';
import { knowsBotCommands } from './bot_commands.js';

// The usual top-level directories, as in "/tmp is full". SLASH_COMMAND already excludes longer paths.
const DIRECTORY = /^(api|bin|boot|data|dev|etc|home|lib|media|mnt|opt|proc|root|run|sbin|srv|sys|tmp|users|usr|var)$/;

/**
 * Maps a command to its names in other chat apps.
 * @type {Record<string, string[] | undefined>}
 */
const SYNONYMS = {
  '/call': ['huddle', 'meet', 'teams', 'zoom'],
  '/dm': ['message', 'msg', 'pm', 'query', 'tell', 'w', 'whisper'],
  '/dnd': ['pause', 'snooze'],
  '/poll': ['polly', 'vote'],
  '/status': ['active', 'away'],
};

/** @type {[commands: RegExp, hint: string][]} */
const HINTS = [
  [/^(join|open|search)$/, 'Use “Search or jump to…”, or the search button on a phone.'],
  [/^(archive|kick|leave|mute|remove|rename|who)$/, 'You can do that under Details, at the top of the conversation.'],
];

/**
 * distance returns the number of insertions, deletions, substitutions and transpositions that turn a into b.
 * @param {string} a
 * @param {string} b
 */
function distance(a, b) {
  const rows = [Array.from({ length: b.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= a.length; i++) {
    const row = (rows[i] = [i]);
    for (let j = 1; j <= b.length; j++) {
      row[j] = Math.min(rows[i - 1][j] + 1, row[j - 1] + 1, rows[i - 1][j - 1] + Number(a[i - 1] !== b[j - 1]));
      if (i > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) row[j] = Math.min(row[j], rows[i - 2][j - 2] + 1);
    }
  }
  return rows[a.length][b.length];
}

/**
 * nearest returns the command that a word most likely stands for, or ''. Among equally near commands it prefers one of
 * the same length, so /dn is /dm and not /dnd.
 * @param {string} word
 * @param {string[]} commands
 */
function nearest(word, commands) {
  const ranked = commands.flatMap((command) => {
    const name = command.slice(1);
    const isPrefix = Math.min(word.length, name.length) > 2 && (name.startsWith(word) || word.startsWith(name));
    const edits = SYNONYMS[command]?.includes(word) ? 0 : distance(word.slice(0, 20), name);
    const isNear = isPrefix || edits <= (name.length > 4 ? 2 : 1);
    return isNear ? { command, rank: 2 * edits + Number(name.length !== word.length) } : [];
  });
  return ranked.sort((a, b) => a.rank - b.rank)[0]?.command ?? '';
}

/**
 * askAboutCommand reports whether to send a text that starts like a command, but wasn't run as one.
 * @param {string} text
 * @param {Conversation} c
 * @param {Map<string, boolean>} commands maps each command to whether it is available in c
 * @param {() => void} beforeAsking as for mayPost
 * @param {false | ((command: string, length: number) => unknown)} correct as for mayPost
 * @returns {Promise<boolean> | boolean}
 */
export function askAboutCommand(text, c, commands, beforeAsking, correct) {
  const [typed = '', letters = ''] = text.match(SLASH_COMMAND) ?? [];
  const word = letters.toLowerCase();
  const hint = HINTS.find(([pattern]) => pattern.test(word))?.[1];
  const meant = hint ? '' : nearest(word, [...commands.keys()]);
  // After a backslash or a second slash, a single letter or a word that resembles no command is probably code.
  const isCode = !/^[/／][\p{L}\d_-]/u.test(typed) && (!meant || word.length === 1);
  const isPath = DIRECTORY.test(word) && knowsBotCommands() && !commands.has(`/${word}`); // a bot may have /run
  if (isCode || isPath) return true;
  const [punctuation = ''] = text.slice(typed.length).match(/^[:,;.]* ?/) ?? [];
  const isExact = meant === text.toLowerCase().split(/\s/, 1)[0];
  const suggestion = commands.get(meant) && !isExact ? meant : '';
  let reason = hint ?? 'Type / to see the commands.';
  if (suggestion) reason = `Did you mean ${suggestion}?`;
  else if (commands.get(meant)) reason = `${meant} works only in a new message without attachments that you send now.`;
  else if (meant) reason = `${isExact ? meant : `The nearest command is ${meant}, but it`} isn’t available here.`;
  const shown = (typed + punctuation.trim()).slice(0, 40);
  beforeAsking();
  return ask(
    isExact ? `Send ${shown} as text?` : `${shown} is not a command`,
    [reason, `If you send this as text, ${isRoom(c) ? `everyone in ${titleOf(c)}` : 'everyone here'} can read it.`],
    suggestion && correct && [`Use ${suggestion}`, () => correct(`${suggestion} `, typed.length + punctuation.length)],
  );
}

/**
 * ask shows the question. Sending is never its primary button.
 * @param {string} title
 * @param {string[]} sentences
 * @param {[label: string, action: () => unknown] | '' | false} correction
 * @returns {Promise<boolean>}
 */
const ask = (title, sentences, correction) =>
  new Promise((answer) => {
    /** @type {'send' | 'correct' | 'cancel'} */
    let chosen = 'cancel';
    const choose = (/** @type {typeof chosen} */ choice) => () => {
      chosen = choice;
      closeDialog();
    };
    dialog(
      title,
      el('p', sentences.join(' ')),
      el(
        'div.buttons',
        correction && button(correction[0], choose('correct'), '.primary'),
        button('Send as text', choose('send')),
        button('Cancel', closeDialog),
      ),
    );
    afterClose(() => {
      if (correction && chosen === 'correct') correction[1]();
      answer(chosen === 'send');
    });
  });
