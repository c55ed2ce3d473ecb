// The challenge UI: choosing a challenge, showing its task and hints, showing a win, and replaying the same edits on
// the real code.
import { button, byId, capitalize, element, seconds } from './elements.js';
import { applyEditAt, onRun, openPlan } from './play.js';
import { isWin, nameOf } from './run.js';
import { openPorcupine } from './texts.js';

const challengeMotto = 'This Raft has a bug. Lose a message, or read a stale one.';
const unseenLossText =
  'Almost! A leader has lost an acknowledged message, but no user has noticed. Servers that remember the commit halt, ' +
  'and users who saw the message are not served. Another user must read while the cluster is still working.';

/** @type {Challenge[]} */
let allChallenges = [];
/**
 * How many hints the user has requested for each challenge. One more request after the last hint reveals the winning
 * clicks.
 * @type {Map<Challenge, number>}
 */
const hintsShown = new Map();
/**
 * Maps each winning plan to its challenge.
 * @type {Map<string, Challenge>}
 */
const winningPlans = new Map();
let isWinInView = false;

/** @param {string} id */
const dialogById = (id) => /** @type {HTMLDialogElement} */ (byId(id));

/** @param {string} id @param {string} text @param {() => void} act */
const namedButton = (id, text, act, className = '') => Object.assign(button(className, act, text), { id });

/** @param {Challenge[]} challenges */
export function offerChallenges(challenges) {
  allChallenges = challenges;
  if (challenges.length === 0) return;
  byId('challenges').append(namedButton('choose-challenge', 'Challenges: find the bug', chooseChallenge, 'go'));
  onRun(showChallenge);
}

function chooseChallenge() {
  const won = new Set(winningPlans.values());
  const row = (/** @type {Challenge} */ c) => {
    const title = element('b', '', c.title, won.has(c) ? element('span', 'won', ' ✓ won') : '');
    return element(
      'li',
      '',
      button('', () => startChallenge(c), title, element('span', '', c.task)),
    );
  };
  byId('challenge-list').replaceChildren(...allChallenges.map(row));
  dialogById('challenge-chooser').showModal();
}

/** @param {Challenge} challenge */
async function startChallenge(challenge) {
  dialogById('challenge-chooser').close();
  dialogById('victory').close();
  const refusal = await openPlan(challenge.plan, challenge.name);
  if (refusal) byId('status').scrollIntoView({ block: 'nearest' });
  return refusal;
}

/** @param {Challenge} challenge */
function nextChallengeButton(challenge, id = 'next-challenge') {
  const next = allChallenges[allChallenges.indexOf(challenge) + 1];
  return next ? namedButton(id, 'Next challenge', () => startChallenge(next)) : '';
}

/** @param {Shown} shown */
function showChallenge({ run, build, cause }) {
  const isNewWin = cause === 'edit' ? !isWinInView : !winningPlans.has(run.plan);
  isWinInView = isWin(run);
  const challenge = allChallenges.find((c) => c.name === build) ?? winningPlans.get(run.plan);
  byId('challenge').hidden = !challenge;
  if (!challenge) return;
  byId('intro').className = 'of-lesson';
  byId('head').textContent = build ? challenge.title : `${challenge.title}, without the bug`;
  if (!build) showRealCode(challenge, run);
  else if (isWinInView) showWin(challenge, run);
  else showTask(challenge);
  if (isWinInView && isNewWin) showVictory(challenge, run);
  if (run.unseenLoss) byId('status').append(' ', element('b', '', unseenLossText));
}

/** @param {Challenge} challenge */
function showTask(challenge) {
  const shown = hintsShown.get(challenge) ?? 0;
  const { hints, clicks } = challenge;
  const hint = element('p', 'hint', hints[shown - 1] ?? '');
  const askForHint = () => {
    hintsShown.set(challenge, shown + 1);
    showTask(challenge);
    byId('hint').focus();
  };
  let more = namedButton(
    'hint',
    shown < hints.length ? `Hint ${shown + 1} of ${hints.length}` : 'Show the clicks',
    askForHint,
  );
  if (shown > hints.length) {
    hint.textContent = clicks.map(({ edit, words }) => `At ${edit.at.replace('s', ' s')}, ${words}.`).join(' ');
    more = namedButton('hint', 'Make these clicks', () => makeWinningClicks(challenge));
  }
  hint.id = 'hint-text';
  more.setAttribute('aria-describedby', hint.id);
  const again = namedButton('start-again', 'Start again', () => startChallenge(challenge));
  byId('challenge').replaceChildren(
    element('p', '', element('b', '', challengeMotto), ` ${challenge.task}`),
    element('div', 'line', more, again, hint),
  );
}

/** @param {Challenge} challenge */
async function makeWinningClicks(challenge) {
  let refusal = await startChallenge(challenge);
  for (const { edit, words } of challenge.clicks) refusal ||= await applyEditAt(edit, words);
}

/** @param {Challenge} challenge @param {Run} run */
function showWin(challenge, run) {
  byId('challenge').replaceChildren(
    element('p', '', element('b', '', 'You have won.'), ` ${lossesInWords(run).join(' ')}`),
    element(
      'div',
      'line',
      namedButton('show-victory', 'Show the bug', () => showVictory(challenge, run)),
      namedButton('real-code', 'Run the same clicks on the real code', () => runOnRealCode(run)),
      nextChallengeButton(challenge),
    ),
  );
  winningPlans.set(run.plan, challenge);
}

/** @param {Run} run */
function lossesInWords(run) {
  const losses = run.losses?.length ? run.losses : ['The users received contradictory responses'];
  return losses.map((loss) => `${loss}.`);
}

/** @param {Challenge} challenge @param {Run} run */
function showVictory(challenge, run) {
  const porcupine = run.verdicts.find((v) => v.by === 'Porcupine');
  byId('victory-title').textContent = `You have won: ${challenge.title}`;
  byId('victory-losses').replaceChildren(...lossesInWords(run).map((loss) => element('p', '', loss)));
  byId('victory-verdict').replaceChildren(
    element('b', '', 'Not linearizable. '),
    `${capitalize(porcupine?.why ?? run.head)}. `,
    button('text', () => openPorcupine(run), 'View the history'),
  );
  byId('victory-lines').replaceChildren(...(challenge.bug?.hunks.flatMap(hunkInView) ?? []));
  byId('victory-moral').textContent = challenge.moral;
  byId('victory-source').textContent =
    `The patch is sim/mutants/${challenge.patch}. Its source: ${challenge.bug?.source}`;
  byId('victory-buttons').replaceChildren(
    namedButton('victory-real-code', 'Run the same clicks on the real code', () => runOnRealCode(run), 'go'),
    namedButton('victory-close', 'Look at the run', () => dialogById('victory').close()),
    nextChallengeButton(challenge, 'victory-next'),
  );
  dialogById('victory').showModal();
  byId('victory-title').focus();
}

/** @param {Hunk} hunk */
function hunkInView({ file, line, lines }) {
  const indents = lines.map((text) => text.slice(1).search(/\S/)).filter((indent) => indent >= 0);
  const code = (/** @type {string} */ text) => text.slice(1 + Math.min(...indents));
  const rows = lines.map((text) => {
    const [tag, label] = { '+': ['wrong', 'the bug'], '-': ['right', 'Parley'] }[text[0]] ?? ['', ''];
    return element('div', tag, element('small', '', label), element('code', '', code(text)));
  });
  return [element('small', '', `${file}, line ${line}`), element('div', 'hunk', ...rows)];
}

/** @param {Run} run */
function runOnRealCode(run) {
  dialogById('victory').close();
  openPlan(run.plan, '');
}

/** @param {Challenge} challenge @param {Run} run */
function showRealCode(challenge, run) {
  const read = run.calls.findLast((call) => call.read && call.from < run.chaos);
  const texts = read?.read?.map((body) => `"${body}"`).join(' and ') || 'an empty conversation';
  const seen = read ? ` At ${seconds(read.until, 1)}, ${nameOf(run, read.on)} reads ${texts}.` : '';
  const verdict = run.passed
    ? 'On the real code, the same clicks pass all checkers and Porcupine.'
    : 'This plan fails on the real code too, so the planted bug is not the cause. See the failure report below.';
  byId('challenge').replaceChildren(
    element('p', '', element('b', '', verdict), run.passed ? seen : ''),
    element(
      'div',
      'line',
      namedButton('back-to-bug', 'Back to the bug', () => openPlan(run.plan, challenge.name)),
      nextChallengeButton(challenge),
    ),
  );
}
