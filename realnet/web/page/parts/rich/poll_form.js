// The form in which a poll is created or edited.

/** @import { Conversation, Message } from '../../chat/conversations.js' */
/** @import { Poll } from './poll.js' */
import { utf8 } from '../../lib/bytes.js';
import {
  button,
  checkbox,
  closeDialog,
  dialog,
  el,
  field,
  form,
  offerCancel,
  textFields,
  thisDialog,
} from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { activityOf } from '../../chat/activity.js';
import { filesOf, textOf, withFiles } from '../../chat/attachments.js';
import { mayPost, withAccountNames } from '../../chat/questions.js';
import { NUMBERS, parsePoll, pollText, squeezed, votesFor } from './poll.js';

const PROSE = /** @type {const} */ ({ autocapitalize: 'sentences', spellcheck: true, required: false });

/** @param {string} name @param {string} message */
const invalid = (name, message) => Object.assign(new Error(message), { field: name });

/**
 * pollFrom validates the form's values.
 * @param {import('../../lib/dom.js').Values} values
 * @returns {Poll}
 */
function pollFrom({ several, ...texts }) {
  const [question, ...typed] = Object.values(texts).map(squeezed);
  const options = typed.filter(Boolean);
  const repeated = typed.findIndex((option, i) => option && typed.indexOf(option) < i);
  if (!question) throw invalid('question', 'Enter a question.');
  if (options.length < 2) throw invalid(`option${typed.indexOf('') + 1}`, 'Enter at least two options.');
  if (repeated >= 0) throw invalid(`option${repeated + 1}`, 'Two options are the same. Change or clear one of them.');
  const poll = { question, options, isSingle: !several };
  const text = pollText(poll);
  if (text.includes('```')) throw new Error('A poll cannot contain a code block. Use single backticks instead.');
  if (utf8(text).length > state.hello.policy.maxBody) throw new Error('This poll is too long. Shorten its text.');
  return poll;
}

/**
 * @typedef {object} Purpose
 * @property {string} title
 * @property {string} label the submit button's label
 * @property {string} hint
 * @property {string} [earlier] the text that is being edited
 * @property {(poll: Poll) => void} [check] throws if the poll can't be saved
 * @property {(text: string) => Promise<unknown>} send
 */

/** @param {Poll} poll @param {Conversation} c @param {Purpose} purpose */
function showForm(poll, c, { title, label, hint, earlier, check, send }) {
  const options = el('div.poll-options');
  const more = button('Add an option', focusNewOption, '.link');
  function focusNewOption() {
    const option = addOption();
    textFields(option)[0].focus();
    option.scrollIntoView({ block: 'center' }); // keeps "Add an option" above the footer
  }
  function addOption(value = '') {
    const n = options.childElementCount + 1;
    more.hidden = n === NUMBERS.length;
    return options.appendChild(field(`Option ${n}`, `option${n}`, { ...PROSE, value }));
  }
  for (let i = 0; i < Math.max(2, poll.options.length); i++) addOption(poll.options[i]);
  const fields = [
    field('Question', 'question', { ...PROSE, value: squeezed(poll.question) }),
    options,
    more,
    checkbox('People can choose more than one option', 'several', { checked: !poll.isSingle }),
    el('p.hint', hint),
  ];
  const node = form(fields, label, async (values) => {
    const isShown = thisDialog();
    const typed = pollFrom(values);
    check?.(typed);
    const text = await withAccountNames(pollText(typed), earlier);
    const isWanted = text !== null && (Boolean(earlier) || (await mayPost(c, text)));
    if (!isShown()) dialog(title, node); // a confirmation prompt replaced this dialog
    if (!isWanted) return;
    await send(text);
    if (node.isConnected) closeDialog();
  });
  node.classList.add('poll-form');
  node.classList.toggle('unsaved', !earlier); // a new poll may have come with text from the composer
  dialog(title, node);
  offerCancel();
  (textFields(node).find((input) => !input.value) ?? textFields(node)[0]).focus();
}

/**
 * splitWords splits the text after /poll into a question and options. Each is on its own line, or the options are in
 * quotation marks.
 * @param {string} words
 */
function splitWords(words) {
  const [first, ...lines] = words.split('\n').filter((line) => line.trim());
  const [, question, quoted] = words.match(/^([^"“”]*)((?:["“][^"“”]+["”]\s*)+)$/) ?? [];
  const texts = quoted?.split(/["“”]/).filter((_, i) => i % 2) ?? [];
  // In the question Do you like "Dune", the quotation is no option.
  if (texts.length > (question ? 1 : 0)) return question ? [question, ...texts] : texts;
  return [first ?? '', ...lines.map((line) => line.replace(/^ *(?:[-*•]|\d{1,2}\.) /, ''))];
}

/**
 * askForPoll shows the form for a new poll.
 * @param {string} words the text after /poll
 * @param {Conversation} c
 * @param {(text: string) => Promise<unknown>} send
 */
export function askForPoll(words, c, send) {
  const [question, ...options] = splitWords(words);
  if (options.length > NUMBERS.length) throw new Error(`A poll can have at most ${NUMBERS.length} options.`);
  const purpose = { title: 'New poll', label: 'Post poll', hint: 'Votes are public.', send };
  showForm({ question, options, isSingle: true }, c, purpose);
}

/**
 * checkVotes throws if an edit would change what someone has voted for. The servers check that too, but their error
 * doesn't name the option.
 * @param {Message} m
 * @param {Poll} before
 * @param {Poll} after
 */
function checkVotes(m, before, after) {
  const numbers = votesFor(activityOf(m).reactions, NUMBERS.length);
  const votes = numbers.slice(0, before.options.length);
  const stray = numbers.findIndex((reaction, i) => reaction && i >= votes.length && i < after.options.length);
  if (stray >= 0)
    throw invalid(
      `option${stray + 1}`,
      `Someone has already reacted with ${NUMBERS[stray]}, which would count as a vote for this option. Ask them to remove that reaction.`,
    );
  if (!votes.some(Boolean)) return;
  if (after.question !== squeezed(before.question))
    throw invalid('question', 'People have voted, so the question cannot change. Post a new poll instead.');
  if (after.isSingle && !before.isSingle)
    throw new Error('People may have voted for several options, so this poll must still allow that.');
  const moved = votes.findIndex((reaction, i) => reaction && after.options[i] !== squeezed(before.options[i]));
  if (moved < 0) return;
  const option = squeezed(before.options[moved]);
  const rule = after.options.includes(option)
    ? `must remain option ${moved + 1}. You can replace the options above it, but not remove them`
    : 'cannot change';
  throw invalid(`option${moved + 1}`, `“${option}” has votes, so it ${rule}.`);
}

/**
 * editPoll shows the form for editing a poll, and reports whether the message is one.
 * @param {Message} m
 * @param {Conversation} c
 */
export function editPoll(m, c) {
  const before = parsePoll(textOf(m));
  if (!before) return false;
  const names = filesOf(m).map((f) => f.name);
  showForm(before, c, {
    title: 'Edit poll',
    label: 'Save',
    hint: 'Once people have voted, the question and the options that they chose cannot change.',
    earlier: m.body,
    check: (after) => checkVotes(m, before, after),
    send: (text) =>
      runNow({ edit: { in: { id: c.id }, seq: m.seq, body: withFiles(text, names) } }, null, aboutMessage(m)),
  });
  return true;
}
