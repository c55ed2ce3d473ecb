// Runs the simulator for the static playground, as WebAssembly in a worker. A single binary contains the planted bugs
// of all challenges, and each worker enables at most one of them.
import { hideLoading, readWatched, showLoading } from './loading.js';

/** @type {WebAssembly.Module | undefined} */
let compiledSimulator;
/**
 * Only one worker exists at a time, because each retains the memory of its largest run.
 * @type {{ worker: Worker, mutant: string } | undefined}
 */
let runningSimulator;

/**
 * Handles a request in the same way as sim.Play. Calls must not overlap.
 * @param {SimulatorFile} file
 * @param {string} mutant the id of the planted bug, or "none"
 * @param {string} request
 */
export async function playInBrowser(file, mutant, request) {
  compiledSimulator ??= await loadSimulator(file).finally(hideLoading);
  if (runningSimulator?.mutant !== mutant) {
    endSimulator();
    runningSimulator = { worker: new Worker(file.worker), mutant };
    runningSimulator.worker.postMessage({ program: compiledSimulator, mutant });
  }
  const { worker } = runningSimulator;
  /** @type {{ picture?: string, refusal?: string, crash?: string }} */
  const answer = await new Promise((resolve) => {
    worker.onmessage = (message) => resolve(message.data);
    worker.onerror = (error) => resolve({ crash: error.message ?? 'worker.js cannot be loaded' });
    worker.postMessage(request);
  });
  if (answer.picture) return answer.picture;
  if (answer.refusal) throw new Error(answer.refusal);
  endSimulator();
  throw new Error(`the simulator has stopped (${answer.crash}). Your next click starts it again`);
}

function endSimulator() {
  runningSimulator?.worker.terminate();
  runningSimulator = undefined;
}

/** @param {SimulatorFile} file */
async function loadSimulator(file) {
  if (!globalThis.WebAssembly || !globalThis.DecompressionStream) {
    throw new Error('the simulator needs WebAssembly and DecompressionStream. Try a newer browser');
  }
  const text = `Loading the simulator (${(file.packed / 1e6).toFixed(1)} MB)`;
  showLoading(`${text}…`, 0);
  try {
    const answer = await fetch(file.program);
    if (!answer.ok || !answer.body) throw new Error(`the host answers ${answer.status}`);
    // Some hosts serve a .gz file with Content-Encoding, in which case the browser has already decompressed it.
    let isPacked = true;
    const loaded = await readWatched(answer.body, (bytes, [first]) => {
      isPacked = first[0] === 0x1f;
      const share = Math.min(1, bytes / (isPacked ? file.packed : file.unpacked));
      showLoading(`${text}: ${Math.floor(100 * share)} %`, share);
    });
    showLoading('Starting the simulator…');
    const program = isPacked ? loaded.stream().pipeThrough(new DecompressionStream('gzip')) : loaded;
    return await WebAssembly.compile(await new Response(program).arrayBuffer());
  } catch (cause) {
    const why = /** @type {Error} */ (cause).message;
    throw new Error(`the simulator cannot be loaded (${why}). Reload the page to try again`, { cause });
  }
}
