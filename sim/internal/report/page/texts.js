// The text around the diagram: the verdicts, a failure's story and report, the faults, and the plan.
import { button, byId, capitalize, duration, element, seconds, table, timedRow } from './elements.js';
import { isChallenge, isWin } from './run.js';

/** @param {Run} run @param {(t: number) => void} goTo @param {(t: number) => void} goToEvent */
export function showTexts(run, goTo, goToEvent) {
  showHeader(run);
  document.body.classList.toggle('under-load', run.underLoad);
  byId('load-story').replaceChildren(...run.loadStory.map((line) => element('p', '', line)));
  byId('verdicts').replaceChildren(...run.verdicts.map((v) => verdictBox(run, v)));
  byId('faults').replaceChildren(...run.faults.map((f) => faultRow(f, goTo)));
  byId('unstruck').replaceChildren(...run.unstruck.map((f) => faultRow(f, goTo)));
  byId('any-leader').hidden = run.underLoad || !!JSON.parse(run.plan).prefer;
  byId('no-faults').hidden = run.faults.length > 0;
  byId('conclusion-text').textContent = run.lesson.conclusion;
  const story = run.story.map(({ a, x }) => {
    const { t } = run.steps[a];
    return timedRow(t, x, () => goToEvent(t), a === run.here ? 'broken' : 'told');
  });
  byId('story').replaceChildren(...story);
  byId('failure').hidden = run.passed;
  byId('card').textContent = run.card;
  byId('repro').textContent = run.repro;
  byId('plan').textContent = run.plan;
  showSizes(run);
}

/** @param {Fault} f @param {(t: number) => void} goTo */
function faultRow(f, goTo) {
  const length = f.until - f.from > 1e6 ? `, ${duration(f.until - f.from)}` : '';
  const row = timedRow(f.from, `${f.text} `, () => goTo(f.from));
  row.querySelector('span + span')?.append(element('small', '', f.kind + length));
  if (!f.id) return row;
  const remove = element('button', 'text in-playground', 'Remove');
  remove.dataset.fault = f.id;
  remove.ariaLabel = `Remove the fault ${f.kind} at ${seconds(f.from)}`;
  row.append(remove);
  return row;
}

/**
 * Returns the result badge. In a challenge, it shows whether the user has won.
 * @param {Run} run
 * @returns {string[]} the text and the CSS class
 */
function badgeOf(run) {
  if (isChallenge(run)) return isWin(run) ? ['Challenge won', 'Pass'] : ['Not won yet', ''];
  return run.passed ? ['Passed', 'Pass'] : [`Failed: ${run.checker}`, 'Fail'];
}

/** @param {Run} run */
function showHeader(run) {
  const { title, text, changed } = run.lesson;
  const outcomes = ['acknowledged', 'refused', 'unanswered'].flatMap((outcome) => {
    const n = run.messages.filter((call) => call.outcome === outcome).length;
    return n ? `${n} ${outcome}` : [];
  });
  const messages = run.underLoad ? 'not drawn in a load simulation' : outcomes.join(', ') || 'none';
  const totals = `Faults: ${run.struck}. Chat messages: ${messages}.`;
  let [head, ...lines] = title ? [title, ...text] : [run.head, totals, run.note];
  if (changed) lines = [`${text[0]} ${totals}`];
  if (!run.passed) [head, lines] = [run.head, [`Violated rule: ${run.want}.`, ...run.got]];
  if (isWin(run)) lines = []; // the challenge describes the loss
  const [verdict, colour] = badgeOf(run);
  document.title = `${verdict} · ${run.world} · Parley simulator`;
  byId('verdict').textContent = verdict;
  byId('verdict').className = `pill ${colour}`;
  byId('world').textContent = run.world;
  byId('head').replaceChildren(head, changed && run.passed ? element('small', '', ' (changed)') : '');
  byId('intro').className = title && run.passed ? 'of-lesson' : '';
  byId('lead').replaceChildren(...lines.filter(Boolean).map((line) => element('p', '', line)));
}

/** @param {Run} run @param {Run['verdicts'][0]} verdict */
function verdictBox(run, { by, word, why }) {
  const text = element('p', '', `${capitalize(why)}. `);
  if (by === 'Porcupine' && run.porcupine) text.append(button('text', () => openPorcupine(run), 'View the history'));
  const finding = isChallenge(run) && { Pass: 'No violation', Fail: 'Violation found' }[word];
  const badge = finding ? element('span', 'pill', finding) : element('span', `pill ${word}`, word);
  return element('div', 'box', element('h2', '', capitalize(by), badge), text);
}

/**
 * Opens Porcupine's visualisation. It measures its text while it loads, so the dialog must be opened first.
 * @param {Run} run
 */
export function openPorcupine(run) {
  const dialog = /** @type {HTMLDialogElement} */ (byId('porcupine'));
  const frame = document.createElement('iframe');
  frame.title = "Porcupine's view of the history";
  frame.srcdoc = run.porcupine;
  dialog.showModal();
  dialog.append(frame);
  dialog.onclose = () => frame.remove();
  byId('close').onclick = () => dialog.close();
}

/** @param {Run} run */
function showSizes(run) {
  const notes = run.others.map((other) => `Another failure was found while shrinking: ${other}`);
  if (run.still) notes.push('No packet is dropped, duplicated or delayed at random.', ...run.seen);
  const passes = run.passes.map((pass) => [pass.Name, pass.Before, pass.After, pass.Tried]);
  byId('shrinking').hidden = !run.tried && !run.still;
  byId('sizes').replaceChildren(
    table(['size', 'before', 'after'], run.sizes),
    ...notes.map((note) => element('p', '', note)),
    passes.length ? table(['step', 'before', 'after', 'runs'], passes) : '',
  );
}
