// The controls that edit a run: their options, and the edit that each one produces.
import { byId, field } from './elements.js';
import { nameOf, stateAt } from './run.js';

/**
 * Targets that are chosen when an event occurs. Maps the coverage point that the fault waits for to its description.
 */
const AWAITED = new Map([
  ['election won', 'the next winner of an election'],
  ['command proposed', 'the next leader to get a command'],
  ['first commit of a leader', 'the next new leader to commit'],
]);

/** Maps each button to its fault kind and description, in which @ is replaced by the server. */
const SERVER_FAULTS = {
  crash: ['crash', '@ crashes'],
  pause: ['pause', '@ is paused'],
  suspend: ['suspend', 'the machine of @ is frozen'],
  stall: ['stall', 'the disk of @ hangs'],
  damage: ['rot', 'a row on the disk of @ is corrupted'],
};

/** Maps each way of cutting all links of a server to its fault kind and description. */
const WHOLE_CUTS = new Map([
  ['all others', ['isolate', '@ is cut off from all others']],
  ['all, outgoing', ['one-way', 'packets from @ stop reaching the others']],
  ['all, incoming', ['deaf', 'packets from the others stop reaching @']],
]);

/**
 * Fills a select element, and keeps its selection if possible.
 * @param {string} id
 * @param {string[][]} options pairs of value and text
 */
function offer(id, options) {
  const shown = [...byId(id).querySelectorAll('option')];
  if (shown.length === options.length && shown.every((option, i) => option.value === options[i][0])) {
    shown.forEach((option, i) => {
      // Updating in place keeps the list open during playback.
      if (option.text !== options[i][1]) option.text = options[i][1];
    });
    return;
  }
  const was = field(id).value;
  field(id).replaceChildren(...options.map(([value, text]) => new Option(text, value, false, value === was)));
}

/** @param {Run} run @param {number} at */
export function syncControls(run, at) {
  field('at').value = String(Math.ceil(at / 1e3) / 1e6); // rounded up, so that the selected event still happens
  const people = run.clients.map((id) => [id, nameOf(run, id)]);
  offer('server', [...run.servers.map((name) => [name, `${name} (${stateAt(run, name, at).state})`]), ...AWAITED]);
  offer('sender', people);
  offer('recipient', people.toReversed());
  const server = field('server').value;
  const peers = run.servers.filter((name) => name !== server).map((name) => [name, name]);
  const whole = [...WHOLE_CUTS.keys()].map((text) => [text, text]);
  offer('peer', AWAITED.has(server) ? whole : [...whole, ...peers, ...people]);
}

/**
 * Selects a server or a user in the controls.
 * @param {Run} run
 * @param {string} name
 */
export function aimControls(run, name) {
  if (name[0] === 'n') field('server').value = name;
  if (name[0] !== 'c') return;
  field('sender').value = name;
  if (field('recipient').value === name) field('recipient').value = run.clients.find((c) => c !== name) ?? name;
}

/** @param {(edit: Edit, words: string) => void} apply */
export function listenToEditControls(apply) {
  /** @param {string} id */
  const chosenText = (id) => byId(id).querySelector('option:checked')?.textContent ?? '';
  /** @param {Omit<Edit, 'at'>} edit @param {string} words */
  const applyNow = (edit, words) => {
    if (!field('at').reportValidity()) return;
    apply({ for: field('for').value, ...edit, at: `${Math.round(field('at').valueAsNumber * 1e9)}ns` }, words);
  };
  /** @param {string[]} fault its kind and its description */
  const strike = ([kind, words], to = '') => {
    const server = field('server').value;
    const victim = AWAITED.has(server) ? { on: 'that one', when: server } : { on: server };
    applyNow({ do: kind, to, ...victim }, words.replace('@', AWAITED.get(server) ?? server));
  };
  /**
   * @param {string} kind
   * @param {string} words the description, in which @ is replaced by the user's name
   */
  const act = (kind, words, text = '') =>
    applyNow(
      { do: kind, on: field('sender').value, to: field('recipient').value, text },
      words.replace('@', chosenText('sender')),
    );

  for (const [id, fault] of Object.entries(SERVER_FAULTS)) byId(id).onclick = () => strike(fault);
  byId('power').onclick = () => applyNow({ do: 'power-cut' }, 'all servers lose power');
  byId('cut').onclick = () => {
    const [server, peer] = [field('server').value, field('peer').value];
    const words = `${chosenText('peer')} is cut off from ${server}`;
    if (peer[0] === 'c') applyNow({ do: 'client-cut', on: peer, to: server }, words);
    else strike(WHOLE_CUTS.get(peer) ?? ['cut-link', `@ is cut off from ${peer}`], peer);
  };
  byId('compose').onsubmit = (e) => {
    e.preventDefault();
    act('send', `@ sends a message to ${chosenText('recipient')}`, field('text').value);
  };
  byId('read').onclick = () => act('read', `@ reads the conversation with ${chosenText('recipient')}`);
  byId('crash-client').onclick = () => act('client-crash', 'the client of @ crashes');
}
