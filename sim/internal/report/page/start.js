// The entry point of parleysim play. It opens the run in the URL fragment, or otherwise the first plan.
import { readAddress, writeAddress } from './address.js';
import { offerChallenges } from './challenges.js';
import { button, byId } from './elements.js';
import { offerLessons, onRun, openPlan, setStatus } from './play.js';
import { playManifest } from './transport.js';

/** @type {string[]} */
const plans = JSON.parse(byId('data').textContent);
let isRunInView = false;
/** Suppresses URL updates. The first plan needs no fragment, and an invalid URL is kept so that the user can fix it. */
let keepsAddress = false;
/** A link on another site must not make this computer compile or run anything without the user's consent. */
let needsConsent = 'crossSite' in document.body.dataset;

/** @returns {Promise<string>} the error message, or '' */
async function openAddress() {
  try {
    const { plan, build } = await readAddress();
    if (!plan && !build) return '';
    const { challenges } = await playManifest;
    return await openPlan(plan || (challenges.find((c) => c.name === build)?.plan ?? ''), build);
  } catch (error) {
    return /** @type {Error} */ (error).message;
  }
}

function askForConsent() {
  const consent = () => {
    needsConsent = false;
    byId('lead').textContent = '';
    followAddress();
  };
  byId('head').textContent = 'Run the shared simulation?';
  byId('lead').replaceChildren(
    'You followed a link from another site. Its simulation runs on this computer and may compile Parley first. ',
    button('', consent, 'Run simulation'),
  );
}

async function followAddress() {
  if (needsConsent && location.hash) {
    askForConsent();
    return;
  }
  const refusal = await openAddress();
  if (!isRunInView) {
    keepsAddress = true;
    const obstacle = await openPlan(plans[0]);
    keepsAddress = false;
    if (obstacle) {
      byId('head').textContent = 'The simulator cannot start';
      byId('lead').textContent = byId('status').textContent;
      return;
    }
  }
  if (!refusal) return;
  setStatus(`This address cannot be opened: ${refusal.trim()}.`, 'refused');
  byId('status').scrollIntoView({ block: 'nearest' });
}

onRun(({ run, build }) => {
  isRunInView = true;
  if (!keepsAddress) writeAddress({ plan: run.plan, build });
});
offerLessons(plans);
playManifest.then(({ challenges }) => offerChallenges(challenges));
addEventListener('hashchange', followAddress);
followAddress();
