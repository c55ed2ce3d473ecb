// The URL fragment holds the current run, so that it can be shared or reloaded: #challenge=NAME&plan=PLAN. The plan is
// compressed with zlib and encoded as base64url. A fragment is never sent to the host.
import { readWatched } from './loading.js';
import { maxPlanBytes, planTooLarge } from './transport.js';

/**
 * Parses the URL fragment. Throws an error that explains the problem if the fragment is invalid.
 * @returns {Promise<Address>}
 */
export async function readAddress() {
  const fields = new URLSearchParams(location.hash.slice(1));
  const packed = fields.get('plan');
  return { build: fields.get('challenge') ?? '', plan: packed === null ? '' : await unpackPlan(packed) };
}

/** @param {string} packed */
async function unpackPlan(packed) {
  let isTooLarge = false;
  try {
    const bytes = Uint8Array.from(atob(packed.replaceAll('-', '+').replaceAll('_', '/')), (c) => c.charCodeAt(0));
    const plan = await readWatched(
      new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate')),
      (size) => {
        isTooLarge = size > maxPlanBytes; // a short URL can decompress to gigabytes
        if (isTooLarge) throw new RangeError();
      },
    );
    if (plan.size === 0) throw new RangeError();
    return await plan.text();
  } catch (cause) {
    throw new Error(isTooLarge ? planTooLarge : 'its plan is damaged or cut short. Ask for the whole link', { cause });
  }
}

/** Serialises URL updates. Compression is asynchronous, and an earlier run must not overwrite a later run's URL. */
let addressTurn = Promise.resolve();

/** @param {Address} address */
export function writeAddress({ plan, build }) {
  addressTurn = addressTurn
    .then(async () => {
      const fields = new URLSearchParams();
      if (build) fields.set('challenge', build);
      if (plan) fields.set('plan', await packPlan(plan));
      history.replaceState(null, '', `#${fields}`);
    })
    .catch(console.error); // Safari limits the rate of history updates
}

/** @param {string} plan */
async function packPlan(plan) {
  const packed = new Response(new Blob([plan]).stream().pipeThrough(new CompressionStream('deflate')));
  const bytes = Array.from(new Uint8Array(await packed.arrayBuffer()), (byte) => String.fromCharCode(byte));
  return btoa(bytes.join('')).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
