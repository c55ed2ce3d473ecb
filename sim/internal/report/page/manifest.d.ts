// The file play.json beside the playground, as cmd/parleysim writes it.

interface Manifest {
  challenges: Challenge[];
  /** Null if the page's server runs the worlds. */
  simulator: SimulatorFile | null;
}

/** The simulator as WebAssembly. Sizes are in bytes. */
interface SimulatorFile {
  worker: string;
  program: string;
  packed: number;
  unpacked: number;
}

interface Challenge {
  name: string;
  patch: string;
  title: string;
  task: string;
  hints: string[];
  clicks: { edit: Edit & { at: string }; words: string }[];
  moral: string;
  plan: string;
  /** Null without a checkout. Then the challenge cannot be played. */
  bug: { source: string; hunks: Hunk[] } | null;
}

/** Each line begins with "-" if Parley has it, with "+" if the bug has it, and with a space if both do. */
interface Hunk {
  file: string;
  line: number;
  lines: string[];
}

interface Picture {
  /** What people have lost, in words. Only the run of a challenge has it. */
  losses?: string[];
  /** The challenge is not won, although a leader lacks an acknowledged message. */
  unseenLoss?: boolean;
}

/** What the page's address holds. An empty plan stands for the start of the challenge that build names. */
interface Address {
  plan: string;
  build: string;
}
