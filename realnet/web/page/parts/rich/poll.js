// A poll is an ordinary message with a question and a numbered list, and a vote is a number reaction. Every client can
// therefore show a poll and vote in it. This file turns the rendered list into a card with bars. The servers parse the
// same format in core/chat/activity_reaction.go, and reject an edit that would change the meaning of a vote.

/** @import { Row } from '../../chat/row.js' */
import { el, fill, showError, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { activityOf, emojiKey, setReaction } from '../../chat/activity.js';
import { textOf } from '../../chat/attachments.js';
import { threadMessages } from '../../chat/conversations.js';
import { hasAccount, labelOf } from '../../chat/people.js';
import { describeReaction } from '../../chat/row.js';
import { listed } from '../../chat/text.js';
import { asControl } from './roving.js';

// NUMBERS has the reaction for each option.
export const NUMBERS = [...[...'123456789'].map((digit) => `${digit}\ufe0f\u20e3`), '🔟'];

const LEAD = 'Poll: '; // chat/row.js loads this part for a message that starts with it
// The last line is for clients that show a poll as text, and says whether people may choose several options. It is
// optional, so that a poll is easy to type.
const VOTE_FOR_ANY = `To vote, react with a number, such as ${NUMBERS[0]}. Votes are public.`;
const VOTE_FOR_ONE = `To vote, react with one number, such as ${NUMBERS[0]}. Votes are public.`;

/** @typedef {{question: string, options: string[], isSingle: boolean}} Poll */

/**
 * squeezed collapses the spaces that the servers ignore when they compare options.
 * @param {string} text
 */
export const squeezed = (text) =>
  text.trim() &&
  text
    .split(/[ \t\r\n]+/)
    .filter(Boolean)
    .join(' ');

/** @param {Poll} poll */
export const pollText = ({ question, options, isSingle }) =>
  [LEAD + question, ...options.map((option, i) => `${i + 1}. ${option}`), isSingle ? VOTE_FOR_ONE : VOTE_FOR_ANY].join(
    '\n',
  );

/**
 * parsePoll returns undefined if the text is no poll.
 * @param {string} text
 */
export function parsePoll(text) {
  const [first, ...lines] = text.trimEnd().split(/\r?\n/);
  const instructions = [VOTE_FOR_ANY, VOTE_FOR_ONE].includes(lines.at(-1) ?? '') && lines.pop();
  const isNumbered = lines.every((line, i) => line.startsWith(`${i + 1}. `));
  const fits = lines.length >= 2 && lines.length <= NUMBERS.length;
  if (!first.startsWith(LEAD) || !isNumbered || !fits) return undefined;
  return {
    question: first.slice(LEAD.length),
    options: lines.map((line) => line.replace(/^\d+\. /, '')),
    isSingle: instructions === VOTE_FOR_ONE,
    hasInstructions: Boolean(instructions),
  };
}

/**
 * votesFor returns the reaction for each of a poll's n options, or undefined if the option has no votes.
 * @template {{emoji: string}} R
 * @param {R[]} reactions
 * @param {number} n
 */
export const votesFor = (reactions, n) =>
  NUMBERS.slice(0, n).map((number) => reactions.find(({ emoji }) => emojiKey(emoji) === emojiKey(number)));

/**
 * meaningOf returns a hash (FNV-1a) of the question and the option that a reaction votes for. The outbox stores it with
 * a vote instead of the text, because an erasure can't reach the storage of a closed app.
 * @param {Poll | undefined} poll
 * @param {string} emoji
 */
function meaningOf(poll, emoji) {
  const text = [poll?.question, poll?.options[NUMBERS.indexOf(emoji)]].map((line) => squeezed(line ?? '')).join('\n');
  return text.split('').reduce((hash, c) => Math.imul(hash ^ c.charCodeAt(0), 0x1000193), 0x811c9dc5) || 1;
}

/**
 * withdrawIfChanged removes a vote that arrived after an edit of its option, for example because it was cast offline.
 * The servers can't prevent that edit, because the option had no votes yet.
 * @param {number} conversation
 * @param {number} seq
 * @param {string} emoji
 * @param {number} meaning the result of meaningOf for the poll that the user voted in
 */
export async function withdrawIfChanged(conversation, seq, emoji, meaning) {
  const { thread } = await ask({ history: { conversation, after: seq - 1, limit: 1 } });
  const [now] = threadMessages(thread);
  if (now?.seq !== seq || !now.body || meaningOf(parsePoll(textOf(now)), emoji) === meaning) return;
  await setReaction(now, emoji, true);
  toast('Your vote was removed, because the poll was edited before the vote arrived. Vote again.');
}

/** @param {Row} row @param {Poll} poll @param {number} option */
async function vote(row, poll, option) {
  // Don't rely on row, which may not yet include a click that was made a moment ago.
  const votes = votesFor(activityOf(row).reactions, poll.options.length);
  const hasVoted = Boolean(votes[option]?.mine);
  const replaced = poll.isSingle && !hasVoted ? NUMBERS.filter((_, i) => votes[i]?.mine) : [];
  const chosen = NUMBERS[option];
  const meaning = hasVoted ? undefined : meaningOf(poll, chosen);
  try {
    await Promise.all([
      ...replaced.map((emoji) => setReaction(row, emoji, true)),
      setReaction(row, chosen, hasVoted, meaning),
    ]);
    if (meaning) await withdrawIfChanged(row.conversation, row.seq, chosen, meaning);
  } catch (error) {
    const isFull = /** @type {{code?: string}} */ (error).code === 'E_TOO_MANY_REACTIONS';
    const reason =
      'Your vote was not counted. Votes are reactions, and this message has reached its limit of reactions.';
    showError(isFull ? new Error(reason) : /** @type {Error} */ (error));
  }
}

/**
 * countVotes returns the tally of each option, and the users who are left out because they chose several options of a
 * single-choice poll. Servers accept such reactions and don't record which came last. They name only the first 20 users
 * of a reaction, so later ones are always counted.
 * @param {Row} row
 * @param {Poll} poll
 */
function countVotes(row, { options, isSingle }) {
  const votes = votesFor(activityOf(row).reactions, options.length);
  const voters = isSingle ? votes.flatMap((reaction) => reaction?.names ?? []).filter(hasAccount) : [];
  const uncounted = new Set(voters.filter((name, i) => voters.indexOf(name) < i));
  const tallies = votes.map((reaction) => {
    if (!reaction) return undefined;
    const names = reaction.names.filter((name) => !uncounted.has(name));
    const n = reaction.count - reaction.names.length + names.length;
    return describeReaction({ ...reaction, names, count: n, mine: reaction.mine && !uncounted.has(state.me.name) });
  });
  return { tallies, uncounted: [...uncounted] };
}

/**
 * makeCard adds the card's elements to a poll's text. The options keep their formatting, links and mentions.
 * @param {Element} body
 * @param {HTMLLIElement[]} items
 * @param {string} id the ID of the message's element
 * @param {boolean} hasInstructions whether the text ends with the line on how to vote, which the card replaces
 */
function makeCard(body, items, id, hasInstructions) {
  const lead = body.firstElementChild?.firstChild;
  if (lead instanceof Text && lead.data.startsWith(LEAD)) lead.deleteData(0, LEAD.length);
  if (hasInstructions) body.lastElementChild?.remove();
  items.forEach((item, i) => {
    const control = asControl(el('button.vote', { type: 'button', id: `${id}-vote${i}` }, `${i + 1}`), body);
    const label = el('span.option', { id: `${control.id}-label` }, [...item.childNodes]);
    const tally = el('span.tally', { id: `${control.id}-tally` });
    control.setAttribute('aria-labelledby', `${control.id} ${label.id} ${tally.id}`);
    fill(item, control, label, tally);
  });
  body.classList.add('poll');
  body.append(el('small.total'));
}

/**
 * drawPoll turns a message's rendered text into a poll card, or updates its votes. It leaves any other text alone.
 * @param {Element} body
 * @param {Row} row
 */
export function drawPoll(body, row) {
  const poll = parsePoll(textOf(row));
  const items = [...body.querySelectorAll('li')];
  const message = body.closest('article');
  // The counts differ if an option starts a code block, for example.
  if (!message || items.length !== poll?.options.length) return;
  if (!body.matches('.poll')) makeCard(body, items, message.id, poll.hasInstructions);
  const votes = votesFor(row.reactions, items.length);
  const { tallies, uncounted } = countVotes(row, poll);
  const total = tallies.reduce((sum, tally) => sum + (tally?.n ?? 0), 0);
  const mayVote = row.actions.includes('react');
  items.forEach((item, i) => {
    const { n = 0, who = '' } = tallies[i] ?? {};
    const mine = Boolean(votes[i]?.mine);
    const [control, , tally] = item.children;
    Object.assign(control, { ariaPressed: `${mine}`, ariaDisabled: mayVote ? null : 'true', title: who });
    Object.assign(control, { onclick: mayVote ? () => vote(row, poll, i) : null });
    fill(tally, `${n}`, el('span.unseen', n === 1 ? ' vote' : ' votes'), who && el('span.who', ` ${who}`));
    item.style.setProperty('--share', `${total && (100 * n) / total}%`);
  });
  const choice = mayVote && (poll.isSingle ? 'Choose one' : 'Choose any');
  const omitted = uncounted.length && `Not counted for choosing several: ${listed(uncounted.map(labelOf))}`;
  const notes = [count(total, 'vote'), omitted, row.edited && total && 'Edited', choice, 'Votes are public'];
  body.querySelector('.total')?.replaceChildren(notes.filter(Boolean).join(' · '));
  hideVotes(message, row, votes);
}

/**
 * hideVotes hides the reactions that the card shows as votes. Other reactions stay below the card.
 * @param {Element} message
 * @param {Row} row
 * @param {(Row['reactions'][0] | undefined)[]} votes
 */
function hideVotes(message, { reactions }, votes) {
  const list = message.querySelector(':scope > .reactions');
  reactions.forEach((reaction, i) => list?.children[i]?.toggleAttribute('hidden', votes.includes(reaction)));
  list?.toggleAttribute(
    'hidden',
    reactions.every((reaction) => votes.includes(reaction)),
  );
}
