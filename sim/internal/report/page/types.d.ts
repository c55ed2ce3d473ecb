// The data of a picture, as the Go files beside this folder write it. Times are nanoseconds of virtual time.

interface Interval {
  from: number;
  until: number;
}
interface ServerState extends Interval {
  on: string;
  state: string;
  term: number;
  logTerm: number; // of its last entry
}
interface Fault extends Interval {
  on: string;
  kind: string;
  text: string;
  faint: boolean;
  id?: string; // in the plan
}
/** A sentence about a moment. */
interface Remark {
  at: number;
  text: string;
  fault?: string; // the id of the fault that it tells of
}
interface Hop extends Remark {
  kind: string;
  on: string;
  word: string;
  peer?: string;
  sent?: number;
  lost?: boolean;
}
interface Call extends Interval {
  on: string;
  text: string;
  body?: string;
  outcome: string;
  attempts: number;
  hops: Hop[];
  read?: string[]; // the texts that a read has shown
}

/** An entry that some log has held. The entries of a run form a tree, so a log is named by its last entry. */
interface Entry {
  i: number; // its index
  m: number; // its term
  p: number; // the place of the entry before it, or -1
  x: string; // what it is for
  c: number; // the place of its call, or -1
}

/** A server's log from the time t on. */
interface LogState {
  t: number;
  l: number; // the place of its last entry, or -1
  s: number; // a snapshot stands for the entries up to this index
  d: number; // they are on disk up to this one
  c: number; // and committed up to this one
}

/** A run has many steps, packets and saves, so their fields have short names. */
interface Step {
  e: number; // the number of its event
  t: number; // its time
  w: string; // who takes it
  k: number; // the step that caused it, or -1
  c: boolean; // it is a cause of the failure
  d: boolean; // it has only heartbeats and timers
  x: string[]; // what happens
  n?: [server: number, what: number, index: number][]; // changes of logs
}

/** It goes from step a of f to step b of g. k is its kind, x its text, and z its fate. */
interface Packet {
  a: number;
  b: number;
  f: string;
  g: string;
  k: string;
  x: string;
  z: string;
}

/** Server o writes from step a to step b. x is its text, and z its fate. */
interface Save {
  o: string;
  a: number;
  b: number;
  x: string;
  z: string;
}

interface Picture {
  world: string;
  note: string;
  struck: string;
  underLoad: boolean;
  loadStory: string[];
  passed: boolean;
  checker: string;
  head: string;
  want: string;
  got: string[];
  verdicts: { by: string; word: string; why: string }[];
  repro: string;
  card: string;
  plan: string;
  porcupine: string;
  sizes: [what: string, was: number, now: number][];
  tried: number;
  passes: { Name: string; Before: number; After: number; Tried: number }[];
  others: string[];
  seen: string[];
  still: boolean;
  end: number;
  chaos: number;
  lanes: string[];
  phases: (Interval & { name: string })[];
  states: ServerState[];
  cuts: (Interval & { on: string; to: string })[];
  faults: Fault[];
  calls: Call[];
  cluster: Hop[]; // what concerns all calls
  steps: Step[];
  packets: Packet[];
  saves: Save[];
  story: { a: number; x: string }[];
  here: number; // the step of the failure
  lesson: { title: string; text: string[]; conclusion: string; changed: boolean };
  names: Record<string, string>; // of clients
  outages: (Interval & { on: string })[]; // of clients
  entries: Entry[];
  logChanges: Record<string, LogState[]>;
  unstruck: Fault[];
}

/** A picture with its indexes. */
interface Run extends Picture {
  servers: string[];
  clients: string[];
  messages: Call[];
  /** For each server, where its log ends: in memory, on disk, and committed. */
  logs: Record<string, { t: number; index: number }[][]>;
  /** When any log changes. */
  logTimes: number[];
  /** For each client, when a message appears on its screen. */
  screens: Record<string, { t: number; call: Call }[]>;
}

/** One click, as sim/play_edit.go reads it. Times are texts such as "2.5s". */
interface Edit {
  do: string;
  at?: string;
  for?: string;
  on?: string;
  to?: string;
  text?: string;
  when?: string; // the mark that a fault waits for
  fault?: string; // the id of the fault to remove
}

/** build names the code that runs the plan. It is empty for the real code. */
interface RunRequest {
  plan: string;
  build: string;
  edit?: Edit;
}

/** A run that the playground has drawn, and what has led to it. */
interface Shown {
  run: Run;
  build: string;
  cause: 'open' | 'edit' | 'undo';
}

/** One box in a row beside the picture. label is for tooltips and screen readers. */
interface Cell {
  key: string;
  className: string;
  text: string;
  small: string;
  label: string;
}

/** The player takes ms of real time from one moment to the next. With a call, it then follows that call. */
interface Leg extends Interval {
  ms: number;
  call?: Call;
}

/** It maps times to pixels and back. */
interface Scale extends Interval {
  x(t: number): number;
  time(x: number): number;
  ticks: number[];
}

/** What the functions that draw share. */
interface Canvas {
  run: Run;
  root: Element;
  scale: Scale;
  left: number;
  right: number;
  height: number;
  /** The middle of each lane. */
  lanes: Map<string, number>;
  /** The boxes of the labels so far. */
  labels: { x: number; y: number; width: number }[];
  /** What a click on a shape chooses. */
  targets: Map<EventTarget | null, { at?: number; call?: Call; range?: Interval }>;
}
