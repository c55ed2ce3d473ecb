// Gets runs for the playground, either from the server that served the page or from a simulator in the browser. The
// file play.json next to the page specifies which. A request's build is the name of a challenge, or empty for the real
// code.
import { playInBrowser } from './browser_simulator.js';
import { count } from './elements.js';
import { hideLoading, readWatched, showLoading } from './loading.js';

/** The same limit as in cmd/parleysim. */
export const maxPlanBytes = 1 << 20;
export const planTooLarge = 'this plan is too large to play: the limit is 1 MiB';

/**
 * The contents of play.json. A program that serves sim.WritePlayground itself has no such file, and no challenges.
 * @type {Promise<Manifest>}
 */
export const playManifest = fetch('play.json', { cache: 'no-cache' })
  .then((answer) => answer.json())
  .then(({ challenges, simulator }) => ({ challenges: [...challenges], simulator }))
  .catch(() => ({ challenges: [], simulator: null }));

let areBugsBuilt = false;

/**
 * Edits and runs a plan. Throws an error whose message is in lower case and has no full stop.
 * @param {RunRequest} request
 * @param {(text: string) => void} showProgress
 * @returns {Promise<string>} the run's data as JSON
 */
export async function requestRun({ plan, build, edit }, showProgress) {
  showProgress('Running the simulation…');
  const { challenges, simulator } = await playManifest;
  const challenge = challenges.find((c) => c.name === build);
  if (build && !challenge) throw new Error(`there is no challenge ${JSON.stringify(build.slice(0, 40))}`);
  const request = JSON.stringify({ plan, edit, patch: challenge?.patch, inBrowser: !!simulator });
  if (new Blob([request]).size > maxPlanBytes) throw new Error(planTooLarge);
  if (simulator) return playInBrowser(simulator, challenge?.patch.replace(/.*\//, '').split('-')[0] ?? 'none', request);
  if (!challenge) return (await postToServer('run', request)).text();
  if (!areBugsBuilt) await buildBugs().finally(hideLoading);
  return (await postToServer(`run?challenge=${challenge.name}`, request)).text();
}

/** @param {string} path @param {string} [body] */
async function postToServer(path, body) {
  if (location.protocol === 'file:') {
    throw new Error(
      'a browser runs the simulator only from a web server. Serve this folder, as with python3 -m http.server',
    );
  }
  const answer = await fetch(path, { method: 'POST', body }).catch(serverIsGone);
  if (answer.ok) return answer;
  const isStaticHost = [404, 405, 501].includes(answer.status);
  throw new Error(isStaticHost ? 'play.json cannot be loaded. Reload the page to try again' : await answer.text());
}

/** @returns {never} */
function serverIsGone() {
  throw new Error('the simulator does not answer. Start parleysim play again, and open your saved plan');
}

/**
 * Builds the planted bugs. The server sends a line per compiled package, an empty line, and then "ready" or an error.
 */
async function buildBugs() {
  const text = 'Building Parley with the planted bugs, once for all challenges';
  showLoading(`${text}…`);
  const { body } = await postToServer('build');
  let packages = 0;
  const output = await readWatched(body ?? new ReadableStream(), (_, chunks) => {
    packages += chunks[chunks.length - 1].filter((byte) => byte === 10).length;
    showLoading(`${text}: ${count(packages, 'package')} so far…`);
  }).catch(serverIsGone);
  const lines = (await output.text()).split('\n');
  const outcome = lines.slice(lines.indexOf('') + 1).join('\n');
  if (outcome !== 'ready') throw new Error(outcome);
  areBugsBuilt = true;
}
