// The playground. The page holds the plans. The simulator edits and runs one, and answers with its picture.
import { button, byId, capitalize, field, seconds } from './elements.js';
import { readRun, stateAt } from './run.js';
import { requestRun } from './transport.js';
import { Viewer } from './viewer.js';

/** @type {Viewer | undefined} */
let viewer;
/** The build that has run the plan in view. */
let currentBuild = '';
/** @type {((shown: Shown) => void)[]} */
const runListeners = [];
/** The plans that Undo goes back to. @type {RunRequest[]} */
const earlierPlans = [];
/** Clicks take turns, because each edits the plan that the one before has made. */
let turn = Promise.resolve();

/** Calls listener after each run has been drawn. @param {(shown: Shown) => void} listener */
export const onRun = (listener) => runListeners.push(listener);

/** @param {string} text */
export function setStatus(text, className = '') {
  byId('status').textContent = text;
  byId('status').className = className;
}

/** @param {() => Promise<string>} work returns what it has done */
function takeTurn(work) {
  turn = turn.then(async () => {
    try {
      const done = await work();
      if (viewer?.run.passed) setStatus(`${done} No checker finds a broken rule.`);
      else setStatus(`${done} A rule is broken: see the card below.`, 'failed');
    } catch (error) {
      setStatus(`Not done. ${capitalize(/** @type {Error} */ (error).message.trim())}.`, 'refused');
    }
    field('undo').disabled = earlierPlans.length === 0;
  });
}

/** @param {RunRequest} request */
const runPlan = async (request) => readRun(await requestRun(request, (text) => setStatus(text, 'busy')));

/** @param {Shown} shown */
function present(shown) {
  const { run } = shown;
  const keepView = shown.cause !== 'open';
  currentBuild = shown.build;
  const servers = run.lanes.filter((name) => name[0] === 'n');
  offer('server', servers);
  offer('sender', run.clients);
  offer('recipient', run.clients.toReversed());
  if (viewer) viewer.show(run, keepView);
  else viewer = Object.assign(new Viewer(run), { onDraw: syncControls, onLane: chooseLane });
  const { at } = viewer;
  if (!keepView) chooseLane(servers.find((name) => stateAt(run, name, at).state === 'leader') ?? servers[0]);
  for (const tab of byId('lessons').children) {
    tab.setAttribute('aria-pressed', String(tab.textContent === titleOf(run.plan)));
  }
  for (const listener of runListeners) listener(shown);
}

/** Fills a select, and keeps its choice if it can. @param {string} id @param {string[]} values */
function offer(id, values) {
  const was = field(id).value;
  field(id).replaceChildren(...values.map((value) => new Option(value, value, false, value === was)));
}

function syncControls() {
  if (!viewer) return;
  const { run, at } = viewer;
  field('at').value = String(Math.ceil(at / 1e3) / 1e6); // rounded up, so that a chosen event still happens
  for (const option of byId('server').querySelectorAll('option')) {
    option.text = `${option.value} (${stateAt(run, option.value, at).state})`;
  }
  offer('peer', ['all others', ...run.servers.filter((name) => name !== field('server').value)]);
}

/** @param {string} name */
function chooseLane(name) {
  if (name[0] === 'n') field('server').value = name;
  if (name[0] === 'c') {
    field('sender').value = name;
    if (field('recipient').value === name)
      field('recipient').value = viewer?.run.clients.find((c) => c !== name) ?? name;
  }
  syncControls();
}

/** @param {string | Promise<string>} plan @param {string} build which later edits and Undo keep */
export function openPlan(plan, build = '') {
  takeTurn(async () => {
    const run = await runPlan({ plan: await plan, build });
    if (viewer) earlierPlans.push({ plan: viewer.run.plan, build: currentBuild });
    present({ run, build, cause: 'open' });
    return 'Ready.';
  });
}

/** @param {Omit<Edit, 'at'>} edit @param {string} words */
function applyEdit(edit, words) {
  if (!field('at').reportValidity()) return;
  const at = Math.round(field('at').valueAsNumber * 1e9);
  takeTurn(async () => {
    if (!viewer) throw new Error('choose a lesson first');
    const before = { plan: viewer.run.plan, build: currentBuild };
    const run = await runPlan({ ...before, edit: { ...edit, at: `${at}ns` } });
    earlierPlans.push(before);
    present({ run, build: before.build, cause: 'edit' });
    const sent = run.messages.findLast(
      (call) => Math.abs(call.from - at) < 1e3 && call.on === edit.on && edit.text && call.body?.startsWith(edit.text),
    );
    if (sent) viewer.chooseCall(sent);
    // An edit comes just after the events of its moment, and the cursor must not stay before it.
    const struck = run.faults.findLast((f) => f.kind === edit.do && Math.abs(f.from - at) < 1e3);
    viewer.goTo((sent ?? struck)?.from ?? at);
    return `At ${seconds(at)}, ${words}.`;
  });
}

/** @param {string} kind @param {string} words in which @ stands for the server */
function strike(kind, words) {
  const on = field('server').value;
  applyEdit({ do: kind, on, to: field('peer').value, for: field('for').value }, words.replace('@', on));
}

async function undo() {
  const request = earlierPlans.at(-1);
  if (!request) throw new Error('there is nothing to undo');
  present({ run: await runPlan(request), build: request.build, cause: 'undo' });
  earlierPlans.pop();
  return 'Undone.';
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
  const [title, lesson] = (JSON.parse(plan).note ?? '').split('\n');
  return lesson ? title : 'Your world';
}

byId('crash').onclick = () => strike('crash', '@ crashes');
byId('pause').onclick = () => strike('pause', '@ is paused');
byId('damage').onclick = () => strike('rot', 'a row on the disk of @ is damaged');
byId('power').onclick = () => strike('power-cut', 'all servers lose power');
byId('cut').onclick = () => {
  const peer = field('peer').value;
  strike(peer === 'all others' ? 'isolate' : 'cut-link', `@ is cut off from ${peer}`);
};
byId('compose').onsubmit = (e) => {
  e.preventDefault();
  const [on, to, text] = ['sender', 'recipient', 'text'].map((id) => field(id).value);
  applyEdit({ do: 'send', on, to, text }, `${on} sends a message to ${to}`);
};
byId('at').onchange = () => field('at').validity.valid && viewer?.goTo(Math.round(field('at').valueAsNumber * 1e9));
byId('server').onchange = syncControls;
byId('sender').onchange = () => chooseLane(field('sender').value);
byId('undo').onclick = () => takeTurn(undo);
byId('save').onclick = savePlan;
byId('open').onclick = () => byId('file').click();
byId('file').onchange = () => {
  for (const file of field('file').files ?? []) openPlan(file.slice(0, 1 << 20).text()); // enough to be refused
  field('file').value = '';
};

/** @param {string[]} plans */
export function offerLessons(plans) {
  byId('lessons').append(...plans.map((plan) => button('', () => openPlan(plan), titleOf(plan))));
}

/** Chooses a moment of the run in view. @param {number} t in nanoseconds */
export const goToMoment = (t) => viewer?.goTo(t);
