// This is the web worker of the static playground. It runs one build of the simulator, so that a long run doesn't block
// the page. The first message contains the compiled program and the bug to plant. Each later message is a request,
// which gets exactly one response.
/* global Go, parleyPlay */

/** @type {Promise<void>} */
let started;

/** @param {{ program: WebAssembly.Module, mutant: string }} build */
async function start({ program, mutant }) {
  const go = new Go();
  go.env = { PARLEY_PLANTED: mutant };
  go.run(await WebAssembly.instantiate(program, go.importObject)); // returns once main is waiting for requests
}

/** @param {MessageEvent} message */
onmessage = async ({ data }) => {
  if (typeof data !== 'string') {
    started = start(data);
    return;
  }
  try {
    await started;
    postMessage(parleyPlay(data) ?? { crash: 'its program has ended' });
  } catch (error) {
    postMessage({ crash: String(error) });
  }
};
