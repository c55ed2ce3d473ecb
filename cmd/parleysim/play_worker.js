// The web worker of the static playground. It runs one build of the simulator, so that a long run does not block the page.
// Its first message has the compiled program and the bug to plant. Each later one is a request, and gets one answer.
/* global Go, parleyPlay */

/** @type {Promise<void>} */
let started;

/** @param {{ program: WebAssembly.Module, mutant: string }} build */
async function start({ program, mutant }) {
  const go = new Go();
  go.env = { PARLEY_PLANTED: mutant };
  go.run(await WebAssembly.instantiate(program, go.importObject)); // it returns once main waits for requests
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
