// The playground. The browser keeps the plans. The simulator edits and runs a plan, and responds with the data to
// display.
import { tellAftermath } from './aftermath.js';
import { aimControls, listenToEditControls, syncControls } from './controls.js';
import { button, byId, capitalize, field, seconds } from './elements.js';
import { isWin, readRun, stateAt } from './run.js';
import { requestRun } from './transport.js';
import { Viewer } from './viewer.js';

/** @type {Viewer | undefined} */
let viewer;
/** The build that ran the current plan: a challenge's name, or empty for the real code. */
let currentBuild = '';
/**
 * The lesson plans that the header offers, in order.
 * @type {string[]}
 */
let lessonPlans = [];
/** @type {((shown: Shown) => void)[]} */
const runListeners = [];
/**
 * The undo stack.
 * @type {RunRequest[]}
 */
const earlierPlans = [];
/** Serialises the user's actions, because each one edits the plan that the previous one produced. */
let turn = Promise.resolve('');

/**
 * Registers a listener that is called after each run has been drawn and the status has been set.
 * @param {(shown: Shown) => void} listener
 */
export const onRun = (listener) => runListeners.push(listener);

/** @param {string} text */
export function setStatus(text, className = '') {
  byId('status').textContent = text;
  byId('status').className = className;
}

/**
 * @param {() => Promise<Shown & { words: string }>} work draws a run, and returns a description of what it has done
 * @returns {Promise<string>} the error message, or ''
 */
function takeTurn(work) {
  turn = turn.then(async () => {
    try {
      const { words, ...shown } = await work();
      const verdict = shown.run.passed ? 'All checks passed.' : 'A check failed. See the failure report below.';
      setStatus(shown.build ? words : `${words} ${verdict}`, shown.run.passed || isWin(shown.run) ? '' : 'failed');
      for (const listener of runListeners) listener(shown);
      return '';
    } catch (error) {
      const why = /** @type {Error} */ (error).message.trim();
      const beginsWithName = Object.values(viewer?.run.names ?? {}).includes(why.split(' ')[0]);
      setStatus(`Not done. ${beginsWithName ? why : capitalize(why)}.`, 'refused');
      return why;
    } finally {
      field('undo').disabled = earlierPlans.length === 0;
    }
  });
  return turn;
}

/** @param {RunRequest} request */
async function runPlan(request) {
  viewer?.player.pause();
  return readRun(await requestRun(request, (text) => setStatus(text, 'busy')));
}

function syncToViewer() {
  if (viewer) syncControls(viewer.run, viewer.at);
}

/** @param {string} name */
function chooseLane(name) {
  if (viewer) aimControls(viewer.run, name);
  syncToViewer();
}

/** @param {Run} run @param {string} build @param {boolean} keepView */
function present(run, build, keepView) {
  currentBuild = build;
  if (viewer) viewer.show(run, keepView);
  else viewer = Object.assign(new Viewer(run), { onMove: syncToViewer, onLane: chooseLane });
  syncToViewer();
  const { at } = viewer;
  if (!keepView) chooseLane(run.servers.find((name) => stateAt(run, name, at).state === 'leader') ?? run.servers[0]);
  showLessonButtons(run);
  return viewer;
}

/**
 * @param {string | Promise<string>} plan
 * @param {string} build the build to use, also for later edits and Undo
 * @returns {Promise<string>} the error message, or ''
 */
export function openPlan(plan, build = '') {
  return takeTurn(async () => {
    const run = await runPlan({ plan: await plan, build });
    if (viewer) earlierPlans.push({ plan: viewer.run.plan, build: currentBuild });
    present(run, build, false);
    return { run, build, cause: 'open', words: 'Ready.' };
  });
}

/**
 * Applies an edit to the current plan and runs it. Playback resumes if it was running.
 * @param {Edit} edit
 * @param {(before: Run, viewer: Viewer) => string} tell moves the cursor, and returns a description of the edit
 */
function editPlan(edit, tell) {
  return takeTurn(async () => {
    if (!viewer) throw new Error('choose a lesson first');
    const [before, build, wasPlaying] = [viewer.run, currentBuild, !!viewer.player.leg];
    const run = await runPlan({ plan: before.plan, build, edit });
    earlierPlans.push({ plan: before.plan, build });
    const words = tell(before, present(run, build, true));
    if (wasPlaying) viewer.player.play();
    return { run, build, cause: 'edit', words };
  });
}

/** @param {string} time such as "2.1s", "99ms" or "5ns" */
function nanoseconds(time) {
  const unit = { ns: 1, us: 1e3, ms: 1e6 }[time.slice(-2)] ?? 1e9;
  return Math.round(parseFloat(time) * unit);
}

/** @param {Run} run */
const plannedFaults = (run) => [...run.faults, ...run.unstruck].filter((f) => f.id);

/**
 * Adds a fault, a message or a read, as a click does.
 * @param {Edit} edit
 * @param {string} words a description, such as "n2 crashes"
 * @returns {Promise<string>} the error message, or ''
 */
export function applyEditAt(edit, words) {
  return editPlan(edit, (before, viewer) => {
    const { run } = viewer;
    const at = nanoseconds(edit.at ?? '0s');
    const isCall = edit.do === 'send' || edit.do === 'read';
    /** @param {Call} call */
    const isOwn = (call) =>
      call.on === edit.on && Math.abs(call.from - at) < 1e3 && !call.body === (edit.do === 'read');
    const own = isCall ? run.calls.findLast(isOwn) : undefined;
    const struck = run.faults.find(({ id }) => id && !plannedFaults(before).some((f) => f.id === id));
    // An edit takes effect just after the other events at its time, so the cursor must move past those.
    const moment = (own ?? struck)?.from ?? at;
    if (own) viewer.chooseCall(own);
    viewer.showTime(moment);
    return `At ${seconds(moment)}, ${words}. ${tellAftermath(before, run, moment, own)}`;
  });
}

/** @param {string} id */
async function removeFault(id) {
  const refusal = await editPlan({ do: 'remove', fault: id }, (before, viewer) => {
    const fault = plannedFaults(before).find((f) => f.id === id);
    const at = fault?.from ?? viewer.at;
    viewer.showTime(at);
    return `The fault ${fault?.kind} at ${seconds(at)} is removed. ${tellAftermath(before, viewer.run, at, undefined)}`;
  });
  if (!refusal) byId('undo').focus(); // the button that had the focus was removed
}

function undo() {
  takeTurn(async () => {
    const request = earlierPlans.at(-1);
    if (!request) throw new Error('there is nothing to undo');
    const run = await runPlan(request);
    earlierPlans.pop();
    present(run, request.build, run.lesson.title === viewer?.run.lesson.title);
    // Move the focus away from the Undo button, which is about to be disabled.
    if (!earlierPlans.length && document.activeElement === byId('undo')) byId('save').focus();
    return { run, build: request.build, cause: 'undo', words: 'Undone.' };
  });
}

function savePlan() {
  if (!viewer) return;
  const link = document.createElement('a');
  link.download = 'plan.json';
  link.href = `data:application/json,${encodeURIComponent(viewer.run.plan)}`;
  link.click();
  setStatus(`Put plan.json into Parley's folder, and run: ${viewer.run.repro}`);
}

/** @param {string} plan @returns {string} */
function titleOf(plan) {
  const [title, lesson] = (JSON.parse(plan).note ?? '').trim().split('\n');
  return lesson === undefined ? 'Your plan' : title.trim();
}

/** @param {string[]} plans */
export function offerLessons(plans) {
  lessonPlans = plans;
  const titles = plans.map(titleOf);
  const tabs = titles.map((title, i) => {
    const isSavedLesson = titles.lastIndexOf(title) > i; // a plan from --plan that has kept a lesson's title
    return button('', () => openPlan(plans[i]), isSavedLesson ? 'Your plan' : title);
  });
  byId('lessons').append(...tabs);
}

/**
 * Highlights the current lesson's tab, and points the Next button to the following lesson.
 * @param {Run} run
 */
function showLessonButtons(run) {
  const place = currentBuild ? -1 : lessonPlans.findLastIndex((plan) => titleOf(plan) === titleOf(run.plan));
  [...byId('lessons').children].forEach((tab, i) => tab.setAttribute('aria-pressed', String(i === place)));
  const next = lessonPlans.at(place + 1);
  const challenges = /** @type {HTMLElement | null} */ (byId('challenges').querySelector('button, select'));
  if (next === undefined && challenges) {
    byId('next-lesson').textContent = 'Next: a challenge';
    byId('next-lesson').onclick = () => {
      challenges.focus();
      challenges.click();
    };
    return;
  }
  const plan = next ?? lessonPlans[0];
  byId('next-lesson').textContent = `Next: ${titleOf(plan)}`;
  byId('next-lesson').onclick = async () => {
    await openPlan(plan);
    byId('head').focus(); // a screen reader should start at the new lesson's title
  };
}

/**
 * Moves the cursor to a time in the current run.
 * @param {number} t in nanoseconds
 */
export const goToMoment = (t) => viewer?.showTime(t);

/**
 * Shows the steps of a call in the current run.
 * @param {Call} call
 */
export const followCall = (call) => viewer?.follow(call);

document.body.classList.add('playground');
listenToEditControls(applyEditAt);
byId('at').onfocus = () => viewer?.player.pause();
byId('at').onchange = () => field('at').validity.valid && goToMoment(Math.round(field('at').valueAsNumber * 1e9));
byId('server').onchange = syncToViewer;
byId('sender').onchange = () => chooseLane(field('sender').value);
byId('undo').onclick = undo;
byId('save').onclick = savePlan;
byId('open').onclick = () => byId('file').click();
byId('file').onchange = () => {
  // Read at most 1 MiB, because a file of that size is already rejected as too large.
  for (const file of field('file').files ?? []) openPlan(file.slice(0, 1 << 20).text());
  field('file').value = '';
};
addEventListener('click', ({ target }) => {
  if (target instanceof HTMLElement && target.dataset.fault) removeFault(target.dataset.fault);
});
