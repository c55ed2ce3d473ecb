// These stubs provide the browser APIs that the web app's connection code needs, on a virtual clock.
// model_comparison_test.go drives it.
/* global did */
/* eslint no-unused-vars: off -- the page and the test use these names */

const window = {};
const document = { hidden: false };
const navigator = { onLine: true };
const location = { origin: '' };
const crypto = { randomUUID: () => `${sockets.length} ${clock}` };
const performance = { now: () => clock };
const addEventListener = () => {};
const stored = new Map();
const localStorage = { getItem: (key) => stored.get(key), setItem: (key, value) => stored.set(key, value) };

// The exports of all modules. These stand in for the modules that are not under test.
const modules = {
  state: { device: 'ada', index: 0, online: false, hello: { epoch: 1, policy: {} } },
  emit() {},
  explain: (code) => code,
  supports: () => true,
};

let clock = 0;
let lastTimer = 0;
/** @type {Map<number, {at: number, run(): void}>} */
const timers = new Map();
/** @type {WebSocket[]} all sockets ever opened */
const sockets = [];
/** @type {((response: object | null) => void)[]} each completes a request */
const requests = [];

// A timer is a little late, so that rounding never makes it early.
function setTimeout(run, ms, ...args) {
  timers.set(++lastTimer, { at: clock + Math.max(ms, 0) + 1e-7, run: () => run(...args) });
  return lastTimer;
}

const clearTimeout = (id) => timers.delete(id);

/** runTimer runs the first timer that is due by a time, and reports whether there was one. @param {number} by */
function runTimer(by) {
  let first = 0;
  timers.forEach(({ at }, id) => {
    if (at < by) [first, by] = [id, at];
  });
  if (!first) return false;
  const { run } = timers.get(first);
  timers.delete(first);
  clock = Math.max(clock, by);
  run();
  return true;
}

class AbortController {
  signal = { aborted: false, addEventListener() {}, removeEventListener() {}, throwIfAborted() {} };
  abort() {
    this.signal.aborted = true;
  }
}

/** serverOf returns a server's index, which is its port. @param {string} url */
const serverOf = (url) => Number(url.split(':')[2][0]);

function fetch(url) {
  did(`ask ${serverOf(url)}`, clock);
  return new Promise((resolve) => requests.push(resolve));
}

class WebSocket {
  static OPEN = 1;
  readyState = 0;

  constructor(url) {
    this.server = serverOf(url);
    this.number = sockets.push(this) - 1;
    did(`dial ${this.server}`, clock);
  }

  close() {
    did(`close ${this.number}`, clock);
  }

  send(text) {
    const { beats, calls = [] } = JSON.parse(text);
    if (beats) did(`beats ${beats.everyMs}`, clock);
    for (const { id } of calls) did(id ? 'call' : 'probe', clock);
  }

  accept() {
    this.readyState = WebSocket.OPEN;
    this.onopen();
    this.deliver({ hello: { ...modules.state.hello, id: this.server + 1 } });
  }

  deliver(frame) {
    this.onmessage({ data: JSON.stringify(frame) });
  }
}

/** @param {number} count of servers @param {number} home @param {boolean} visible */
function setUp(count, home, visible) {
  const servers = Array.from({ length: count }, (_, i) => `https://chat:${i}`);
  localStorage.setItem('servers', JSON.stringify({ servers, device: 'ada' }));
  location.origin = servers[home];
  document.hidden = !visible;
}

/** @param {number} request @param {boolean} reached @param {boolean} ready */
function answer(request, reached, ready) {
  requests[request](reached ? { json: () => ({ hello: {}, code: '', device: 'ada', ready }) } : null);
}
