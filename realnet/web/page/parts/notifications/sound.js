// The notification sound and the ringtone. Both are synthesised, so there is no file to download.
//
// Every tab receives the same messages, and a lock decides which tab plays. A browser allows sound only in a tab that
// the user has interacted with, so other tabs don't compete for the lock.

import { accountKey, sleep, store, stored } from '../../lib/state.js';
import { hasCalls } from '../../chat/calls.js';

// How long a tab holds the lock for a message's sound, so that a slower tab doesn't play it again.
const CLAIM_MS = 60000;
// The delay before playing a sound. It lets a tab that is displaying the message suppress the sound first.
const YIELD_MS = 150;
// The minimum interval between sounds, so that a burst of messages plays only one.
const PAUSE_MS = 2000;

/** @typedef {[hertz: number, startSeconds: number][]} Tune */
/** @type {Tune} */
const CHIME = [
  [659, 0],
  [880, 0.12],
];
/** @type {Tune} */
const RINGTONE = [523, 659, 784, 659, 523, 659, 784].map((hertz, i) => [hertz, i * 0.16]);

/** @type {AudioContext | undefined} */
let audio;
let idleTimer = 0;

export const isSoundOn = () => Boolean(stored('sound'));

/**
 * setSound stores the sound setting, and plays a sample when it is turned on.
 * @param {boolean} isOn
 */
export async function setSound(isOn) {
  store('sound', isOn ? 'on' : '');
  if (isOn && (await mayPlay())) play(CHIME);
}

// mayPlay resumes the audio context and reports whether sound is allowed. It suspends the context again after 5 s, to
// save power.
async function mayPlay() {
  if (!window.AudioContext || navigator.userActivation?.hasBeenActive === false) return false;
  const context = (audio ??= new AudioContext());
  clearTimeout(idleTimer);
  idleTimer = setTimeout(() => context.suspend(), 5000);
  await Promise.race([context.resume().catch(() => {}), sleep(2000)]); // resume never settles if sound is blocked
  return context.state === 'running';
}

/** @param {Tune} tune */
function play(tune) {
  if (!audio) return;
  for (const [frequency, delay] of tune) {
    const start = audio.currentTime + delay;
    const [tone, volume] = [new OscillatorNode(audio, { frequency }), new GainNode(audio, { gain: 0 })];
    volume.gain.setValueAtTime(0, start).linearRampToValueAtTime(0.2, start + 0.01);
    volume.gain.exponentialRampToValueAtTime(0.001, start + 0.4);
    tone.connect(volume).connect(audio.destination);
    tone.start(start);
    tone.stop(start + 0.4);
  }
}

/**
 * claim acquires a cross-tab lock on name for ms milliseconds, and resolves to false if the lock is already held.
 * @param {string | number} name
 * @param {number} ms
 * @returns {Promise<boolean>}
 */
const claim = (name, ms) =>
  new Promise((answer) => {
    navigator.locks
      .request(`${accountKey()}/sound ${name}`, { ifAvailable: true }, (lock) => {
        answer(Boolean(lock));
        return lock && sleep(ms);
      })
      .catch(() => answer(false));
  });

/**
 * silence stops other tabs from playing a sound for a message that the user is looking at.
 * @param {{index: number}} m
 */
export const silence = (m) => isSoundOn() && claim(m.index, CLAIM_MS);

/** chime plays the notification sound, if it is turned on. @param {{index: number}} m */
export async function chime(m) {
  if (!isSoundOn()) return;
  await sleep(YIELD_MS);
  if ((await mayPlay()) && (await claim(m.index, CLAIM_MS)) && (await claim('burst', PAUSE_MS))) play(CHIME);
}

/**
 * playRingtone plays the ringtone repeatedly for as long as a call rings.
 * @param {{index: number}} m
 * @param {() => boolean} isRinging
 */
export async function playRingtone(m, isRinging) {
  if (!(await mayPlay()) || !(await claim(`call ${m.index}`, CLAIM_MS))) return;
  while ((await mayPlay()) && isRinging()) {
    play(RINGTONE);
    await sleep(3000);
  }
}

// Safari allows sound only if the audio device was first started during a click or a key press.
for (const type of ['click', 'keydown'])
  addEventListener(type, () => !audio && (isSoundOn() || hasCalls()) && mayPlay());
