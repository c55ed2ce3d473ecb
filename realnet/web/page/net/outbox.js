// The rules that make a command of the page take effect exactly once.
//
// This file does no I/O and reads no clock. Each function changes a box, which is plain data. The caller reads the box,
// calls one function and writes the box back in one transaction, and acts on the result only when that is committed. So
// any number of tabs can share a box, and any of them can die at any time. sender.js does so with IndexedDB,
// sim/weboutbox with simulated tabs.
//
// It is a classic script because goja, which runs it in the simulator, has no modules.
/* exported Outbox */
'use strict';

/** @typedef {OneOf<Sent.CallWhat>} Command */
/** @typedef {{epoch: number, index: number}} Position */
/** @typedef {Position & {check?: number}} Anchor a position with the server's check of the log up to there */
/** @typedef {Anchor & {device: string, connection: string, ancestors: Received.Ancestor[]}} Session */
/** @typedef {Position & {instead?: Command, lost?: boolean}} About */
/**
 * @typedef {{to?: string, conversation?: number, root?: number, at?: Anchor}} Address
 *   a conversation by name and id, and a thread, as they were at a position
 */
/**
 * @typedef {{id: string, name: string, size: number, type: string}} Attached
 *   a file that the user has chosen. The browser keeps its bytes under id
 */
/**
 * @typedef {object} WithFiles what a message with files has besides
 * @property {Attached[]} [files]
 * @property {string} [words] its text without the lines that name the files. An edit has it too
 * @property {number} [round] how often the cluster has answered that it lacks one of them
 * @property {number} [lastRound] after this round the user is asked
 * @property {string} [history] in which its files got their ids, as Outbox.historyOf names it
 * @property {string} [why] an upload has failed
 */
/**
 * @typedef {Address & WithFiles & {
 *   id: string,
 *   command?: Command,
 *   text?: string,
 *   secret?: boolean,
 *   dialog?: boolean,
 *   about?: About | null,
 *   code?: string,
 *   result?: {label: string},
 *   untold?: string,
 *   comment?: string,
 *   formerIDs?: string[],
 * }} NewLine untold: the writer has yet to hear whom it has not reached. For an edit, it has the mentions from before.
 *   comment: of a forward; only its mentions count. formerIDs: under which it has failed; a draft may name one
 */
/**
 * @typedef {NewLine & {added: number, dseq: number, tries: number, givenUp: string, after: number}} Line
 *   its first attempt sets after
 */
/**
 * @typedef {Line & Anchor & {seq?: number, unreached?: string, unreachedCount?: number}} Receipt
 *   seq: the number of its message in conversation. Earlier versions have not noted it, and what is
 *   scheduled has none. unreached: see Result
 */
/** @typedef {{id: string, device: string, connection: string, rollbacks: number, call: Sent.Call}} Attempt */
/** @typedef {{id: string, code: string, reply?: Received.Reply}} Settled */
/** @typedef {ReturnType<typeof Outbox.empty>} Box */

const Outbox = (() => {
  const PROBE = 2 ** 52; // no device gets this far, so a Void here is answered with the next free number
  const REPEAT_MS = 3000; // without an answer, any tab retries after this time. It doubles with each try
  const MAX_PAUSE_MS = 10000;
  const PASSWORD_MS = 30000; // so long other tabs wait for the one that has a command's password
  const MAX_RECEIPTS = 100;
  const MAX_TABS = 16;
  const ENTRY_SUMS = 2 ** 20; // the low bits of a check identify its log entry: see core/replica/rollback.go
  const CLOCK_SLACK_MS = 600000; // between a device and a server

  // Repeating does not help against these.
  // They are "not applied", which is not final, so the number is closed with a Void.
  const HOPELESS = [
    'E_BAD_PASSWORD',
    'E_SHORT_PASSWORD',
    'E_TOO_MANY_GUESSES',
    'E_TOO_LARGE',
    'E_OLDER_SERVER',
    'E_BAD_REQUEST',
  ];

  function empty() {
    return {
      device: '',
      epoch: 0, // of the cluster; a restore changes it
      left: 0, // the epoch before
      falseEpoch: false, // it lay in the future when the box first met it
      // every attempt shows it, and a cluster that went back in time refuses it
      anchor: /** @type {Anchor & {inherited?: boolean} | null} */ (null),
      nextAnchor: /** @type {Anchor | null} */ (null), // takes its place once it has been accepted
      checked: /** @type {string[]} */ ([]), // the last connections on which the anchor was accepted
      rollbacks: 0, // how often it was refused
      notice: '', // what the user has to be told about the cluster, as a code
      next: 0, // the device's next free number; 0: the cluster has to tell
      due: 0, // no attempt is made before this time
      stopped: '', // why the device can do no more
      waiting: '', // why the last attempt was not applied
      lines: /** @type {Line[]} */ ([]), // commands without an answer, in order. Only the first has a number
      // Messages that wait for their files, and let all other commands pass. parts/upload/pending.js moves them on.
      held: /** @type {Line[]} */ ([]),
      failed: /** @type {Line[]} */ ([]), // texts that the user must send again or discard, each with a code
      receipts: /** @type {Receipt[]} */ ([]), // the last texts that were applied; a restore may take them back
    };
  }

  /**
   * connected is called with each new connection. In session, epoch and ancestors are from a server's hello. index is
   * the highest position in the log that the tab has heard of, and check came with it. No two connections have the same
   * name.
   * @param {Box} box
   * @param {Session} session
   * @param {number} now
   * @returns {Settled[]} the commands of an earlier device
   */
  function connected(box, session, now) {
    /** @type {Settled[]} */
    let settled = [];
    if (box.device !== session.device) {
      settled = stop(box, 'E_NO_SESSION'); // what one device began, no other may finish unasked
      const { failed, receipts, anchor, notice } = box;
      Object.assign(box, empty(), { device: session.device, failed, receipts, anchor, notice });
    }
    if (box.epoch === 0 || supersedes(session.epoch, box, now)) {
      if (box.epoch !== 0) box.notice = 'E_RESTORED';
      Object.assign(box, { left: box.epoch, epoch: session.epoch, falseEpoch: session.epoch > now + CLOCK_SLACK_MS });
      beginAnew(box);
      checkReceipts(box, session);
    }
    box.due = 0;
    return settled;
  }

  /**
   * supersedes tells whether the cluster of an epoch has taken the place of the known one, by the rule of
   * core/session/epoch.go.
   * @param {number} epoch
   * @param {{epoch: number, left?: number, falseEpoch?: boolean}} known
   * @param {number} now
   */
  function supersedes(epoch, known, now) {
    if (epoch <= 1 || epoch === known.epoch || epoch === known.left) return false;
    return (
      epoch > known.epoch || ((known.falseEpoch || known.epoch > now + CLOCK_SLACK_MS) && epoch <= now + CLOCK_SLACK_MS)
    );
  }

  /**
   * beginAnew is for a cluster that may have forgotten numbers, positions and the device's end.
   * @param {Box} box
   */
  function beginAnew(box) {
    Object.assign(box, { next: 0, due: 0, stopped: '' });
    for (const line of box.lines) line.after = 0;
  }

  /**
   * wentBack takes in that the cluster lacks the entry at index, and so all later ones. The box steps back to its last
   * receipt before that. The probe shows this one next, until the cluster accepts one, or none is left.
   * @param {Box} box
   * @param {number} index
   */
  function wentBack(box, index) {
    /** @param {Position} at */
    const lost = (at) => at.index >= index;
    for (const r of box.receipts.filter(lost)) box.failed.push({ ...r, code: 'E_WENT_BACK' });
    box.receipts = box.receipts.filter((r) => !lost(r));
    const last = box.receipts.at(-1);
    const beforeRestore = box.anchor?.inherited;
    box.anchor = last ? anchorIn(box.epoch, last) : null;
    for (const { about } of [...box.lines, ...box.held, ...box.failed]) {
      if (about && (beforeRestore || about.epoch === box.epoch) && about.index > (last?.index ?? 0)) about.lost = true;
    }
    Object.assign(box, { rollbacks: box.rollbacks + 1, checked: [], notice: 'E_WENT_BACK' });
    beginAnew(box);
    return [];
  }

  /** historyOf changes with each restore and rollback that the box hears of. @param {Box} box @returns {string} */
  function historyOf(box) {
    return `${box.epoch}/${box.rollbacks}`;
  }

  /** @param {Box} box @param {Anchor} at */
  function anchorAt(box, { epoch, index, check }) {
    if (box.anchor?.epoch !== epoch || index > box.anchor.index) box.anchor = { epoch, index, check };
  }

  /**
   * unchecked tells whether the cluster may have gone back in time before this connection was made.
   * @param {Box} box @param {{connection: string}} session
   */
  function unchecked(box, session) {
    return box.anchor?.epoch === box.epoch && !box.checked.includes(session.connection);
  }

  /**
   * checkReceipts offers those texts again that stood in the log behind the backup from which the cluster was restored.
   * @param {Box} box @param {Session} session
   */
  function checkReceipts(box, session) {
    for (const r of box.receipts) if (!survived(r, session)) box.failed.push({ ...r, code: 'E_RESTORED' });
    box.receipts = box.receipts.filter((r) => survived(r, session));
    for (const line of box.failed) detach(line, session);
    // The backup may have been taken after a rollback, with other entries at the surviving positions.
    const newest = box.anchor && survived(box.anchor, session) ? box.anchor : box.receipts.at(-1);
    Object.assign(box, { anchor: newest ? anchorIn(box.epoch, newest) : null, checked: [] });
  }

  /**
   * anchorIn converts a position to an anchor that the cluster of an epoch can verify. A restore starts a new hash
   * chain, so a check from an earlier epoch keeps only the part that is verified against the restored state.
   * @param {number} epoch @param {Anchor & {inherited?: boolean}} at
   */
  function anchorIn(epoch, at) {
    const { index, check = 0 } = at;
    const inherited = at.inherited || at.epoch !== epoch;
    return { epoch, index, check: inherited ? check - (check % ENTRY_SUMS) : check, inherited };
  }

  /** @param {Position} at @param {Pick<Session, 'epoch' | 'ancestors'>} session */
  function survived(at, { epoch, ancestors }) {
    return at.epoch === epoch || ancestors.some((a) => a.epoch === at.epoch && at.index <= a.index);
  }

  /**
   * detach replaces a command about a message that the cluster has lost, as another message gets that number.
   * It says whether it did.
   * @param {Line} line
   * @param {Session} session
   */
  function detach(line, session) {
    if (!line.about || (!line.about.lost && survived(line.about, session))) return false;
    line.command = line.about.instead;
    line.about = null;
    return true;
  }

  /**
   * add queues a line: {id, command, text, secret, about}. No id is used twice. A line with a text is kept if it fails.
   * A secret one needs a password, which is never stored. about is {epoch, index, instead}: the position of the message
   * that the command names, and a command that sends the text without it. A line with files is held until they are
   * stored.
   * Like answer and cancel, add returns what is settled now: a list of {id, code, reply}.
   * @param {Box} box
   * @param {NewLine} line
   * @param {number} now
   * @returns {Settled[]}
   */
  function add(box, line, now) {
    (line.files ? box.held : box.lines).push(
      /** @type {Line} */ ({ ...line, added: now, dseq: 0, tries: 0, givenUp: '' }),
    );
    return box.stopped ? stop(box, box.stopped) : [];
  }

  /**
   * attempt returns what to send now, or null. passwords lists the lines whose passwords this tab has.
   * @param {Box} box @param {Session} session @param {number} now @param {string[]} passwords
   */
  function attempt(box, session, now, passwords) {
    if (box.nextAnchor && !unchecked(box, session)) {
      if (box.nextAnchor.epoch === box.epoch) anchorAt(box, box.nextAnchor);
      Object.assign(box, { nextAnchor: null, checked: [] });
    }
    if (!hasWork(box, session) || wait(box, now) > 0) return null;
    if (box.next === 0 || unchecked(box, session)) return begin(box, session, now, '', { dseq: PROBE, void: {} });

    const line = box.lines[0];
    if (detach(line, session) && !line.givenUp) line.givenUp = box.notice || 'E_RESTORED';
    if (line.secret && !line.givenUp && !passwords.includes(line.id)) {
      if (Math.abs(now - line.added) < PASSWORD_MS) return null;
      line.givenUp = 'E_CANCELLED';
    }
    if (line.dseq === 0) line.dseq = box.next;
    // The ids may now mean other files. A line with a lower number has been decided, and gets its answer again.
    if (line.history && line.history !== historyOf(box) && line.dseq === box.next && !line.givenUp)
      line.givenUp = 'E_NO_SUCH_FILE';
    if (line.tries === 0) line.after = session.index; // its place in the log can only be a later one
    anchorAt(box, session); // so the box hears if that position is lost
    line.tries++;
    const command = line.givenUp ? { void: {} } : line.command;
    return begin(box, session, now, line.id, { ...command, dseq: line.dseq, through: line.dseq - 1 });
  }

  /**
   * @param {Box} box
   * @param {Session} session
   * @param {number} now
   * @param {string} id
   * @param {Sent.Call} call
   * @returns {Attempt}
   */
  function begin(box, { connection }, now, id, call) {
    const retries = id ? box.lines[0].tries - 1 : 0;
    box.due = now + Math.min(REPEAT_MS * 2 ** retries, MAX_PAUSE_MS);
    const { index = 0, check = 0 } = box.anchor?.epoch === box.epoch ? box.anchor : {};
    return {
      id,
      device: box.device,
      connection,
      rollbacks: box.rollbacks,
      call: { ...call, epoch: box.epoch, anchor: index, check },
    };
  }

  /** @param {Box} box @param {Session} session */
  function hasWork(box, session) {
    if (box.device !== session.device || box.epoch !== session.epoch) return false;
    return unchecked(box, session) || (!box.stopped && (box.next === 0 || box.lines.length > 0));
  }

  /**
   * rely goes before a line that names a message or a file.
   * The tab has seen that, so the box must hear if the tab's position is lost.
   * That position may be from after a rollback. So it must not replace an anchor that has yet to reveal the rollback.
   * @param {Box} box
   * @param {Anchor & {connection: string}} session
   */
  function rely(box, session) {
    const { epoch, index, check } = session;
    if (epoch !== box.epoch) return;
    if (!unchecked(box, session)) anchorAt(box, { epoch, index, check });
    else if (box.nextAnchor?.epoch !== epoch || index > box.nextAnchor.index) box.nextAnchor = { epoch, index, check };
  }

  /**
   * wait is the time until the next attempt. A clock that was set back does not prolong it.
   * @param {Box} box @param {number} now
   */
  function wait(box, now) {
    return box.due - now > MAX_PAUSE_MS ? 0 : Math.max(0, box.due - now);
  }

  /**
   * answer takes the reply to an attempt. It may be late: another tab may have had an answer long ago.
   * @param {Box} box @param {Attempt} sent @param {Received.Reply} reply @param {number} now @returns {Settled[]}
   */
  function answer(box, sent, reply, now) {
    if (sent.device !== box.device || sent.call.epoch !== box.epoch || sent.rollbacks !== box.rollbacks) return [];
    if (reply.code === 'E_OTHER_HISTORY' && reply.epoch === box.epoch) return wentBack(box, Number(sent.call.anchor));
    if (['E_SEQ_GAP', 'E_NO_SESSION'].includes(reply.code) || isDecided(reply)) {
      box.checked = [...box.checked.filter((c) => c !== sent.connection), sent.connection].slice(-MAX_TABS);
    }
    if (reply.code === 'E_NO_SESSION') return stop(box, reply.code);
    if (sent.call.dseq === PROBE) return probed(box, reply, now);

    const line = box.lines[0];
    if (!line || line.id !== sent.id || line.dseq !== sent.call.dseq) return [];
    if (reply.code === 'E_SEQ_GAP') return wentBack(box, Infinity); // a server of version 0.2 refuses no anchor
    if (!isDecided(reply)) {
      if (HOPELESS.includes(reply.code) && !line.givenUp) return giveUp(box, line, reply.code);
      if (reply.code === 'E_NO_SPACE' && !line.givenUp && holdsUpDialog(box, now)) return giveUp(box, line, reply.code);
      return later(box, reply, now);
    }
    return decided(box, line, sent, reply);
  }

  /**
   * holdsUpDialog says that the first line must not wait for disk space any longer: the dialog may be the one that
   * erases. A server needs a moment to release its ballast, or to hand over.
   * @param {Box} box @param {number} now
   */
  function holdsUpDialog({ lines }, now) {
    const dialog = lines.find((l) => l.dialog || l.secret);
    return dialog === lines[0] ? dialog.tries > 3 : dialog && Math.abs(now - dialog.added) > 3000;
  }

  /** @param {Received.Reply} reply */
  const isDecided = (reply) => reply.class === 'CLASS_APPLIED' || reply.class === 'CLASS_REJECTED';

  /**
   * decided takes a final answer for the line's number.
   * That number may have gone to a command of which this box knows nothing:
   * the storage was lost, or the page is open under another port, with the same cookie and another box.
   * @param {Box} box
   * @param {Line} line
   * @param {Attempt} sent
   * @param {Received.Reply} reply
   */
  function decided(box, line, sent, reply) {
    const forgotten = reply.code === 'E_WINDOW';
    const reused = reply.code === 'E_SEQ_REUSED';
    anchorAt(box, { epoch: box.epoch, index: reply.index, check: reply.check });
    box.next = forgotten ? 0 : line.dseq + 1;
    box.due = 0;
    box.waiting = '';

    if (sent.call.void) return [settle(box, forgotten || reused ? 'E_UNKNOWN' : line.givenUp)];
    // Only its position shows that an answer is to an earlier command with the same text: a former leader that catches
    // up by snapshot calls even a first attempt replayed.
    const earlier = reply.replayed && reply.index <= line.after;
    if (reused || earlier || (forgotten && line.tries === 1)) {
      line.dseq = line.tries = 0;
      return line.givenUp ? [settle(box, line.givenUp)] : [];
    }
    if (forgotten) return [settle(box, 'E_UNKNOWN')];
    const settled = [settle(box, reply.code, reply)];
    return reply.code === 'E_FENCED' ? settled.concat(stop(box, reply.code)) : settled;
  }

  /**
   * probed takes the next free number.
   * If the cluster has lost entries, a line beyond it cannot have been applied, and is numbered anew.
   * @param {Box} box
   * @param {Received.Reply} reply
   * @param {number} now
   */
  function probed(box, reply, now) {
    if (reply.code !== 'E_SEQ_GAP') return later(box, reply, now);
    box.due = 0;
    box.waiting = '';
    if (box.next !== 0) return []; // the probe was for the anchor, or another tab was faster
    box.next = reply.expected;

    const line = box.lines[0];
    if (line && line.dseq > box.next) line.dseq = line.tries = 0;
    return [];
  }

  /** @param {Box} box @param {Received.Reply} reply @param {number} now */
  function later(box, reply, now) {
    box.due = now + Math.min(reply.afterMs || 250, MAX_PAUSE_MS);
    box.waiting = reply.code;
    return [];
  }

  /** @param {Box} box @param {Line} line @param {string} code */
  function giveUp(box, line, code) {
    line.givenUp = code;
    box.due = 0;
    return [];
  }

  /**
   * settle deletes the first line. An empty code says that it was applied, E_UNKNOWN that nobody can tell.
   * A text that the user has deleted is not offered again, whatever has become of it.
   * A message whose file has expired, or was lost in a restore, is held again for another round of uploads.
   * @param {Box} box @param {string} code @param {Received.Reply} [reply] @returns {Settled}
   */
  function settle(box, code, reply) {
    const line = /** @type {Line} */ (box.lines.shift());
    if (line.text && !code && reply) {
      const {
        conversation = line.conversation,
        seq,
        unreached,
        unreachedCount,
      } = (!line.command?.schedule && reply.result) || {};
      const missed = unreached && { unreached, unreachedCount };
      box.receipts = box.receipts
        .concat({ ...line, ...missed, conversation, seq, epoch: box.epoch, index: reply.index, check: reply.check })
        .slice(-MAX_RECEIPTS);
    }
    const givenUp = line.givenUp === code ? '' : line.givenUp;
    if (line.files && code.includes('FILE'))
      box.held.push({ ...line, dseq: 0, tries: 0, givenUp, round: (line.round ?? 0) + 1 });
    else if (line.text && code && line.givenUp !== 'E_CANCELLED')
      box.failed.push({ ...line, code, result: { label: reply?.result?.label ?? '' } });
    return { id: line.id, code, reply };
  }

  /**
   * stop ends the device's work. The user is asked about each text that is left.
   * @param {Box} box @param {string} code
   */
  function stop(box, code) {
    box.stopped = code;
    for (const line of box.held.splice(0)) box.failed.push({ ...line, code });
    return [...box.lines].map((line) => settle(box, line.tries > 0 ? 'E_UNKNOWN' : code));
  }

  /**
   * cancel withdraws a line. One that was sent may have been applied: a Void under its number finds out.
   * @param {Box} box @param {string} id @returns {Settled[]}
   */
  function cancel(box, id) {
    box.held = box.held.filter((l) => l.id !== id);
    const line = box.lines.find((l) => l.id === id);
    if (!line) return [];
    if (line.tries > 0) return giveUp(box, line, 'E_CANCELLED');
    box.lines = box.lines.filter((l) => l !== line);
    return [{ id, code: 'E_CANCELLED' }];
  }

  /**
   * isCorrectable says that no server can apply the line as it is: it has not left the browser, or has failed for sure.
   * @param {Line} line
   */
  function isCorrectable(line) {
    return line.code ? line.code !== 'E_UNKNOWN' : line.tries === 0 && !line.givenUp;
  }

  /** messagesOf gives the parts of a line's commands that have a new message, for now or for later. @param {Line} line */
  function messagesOf({ command, about }) {
    return [command, about?.instead].flatMap((c) => c?.send ?? c?.schedule ?? []);
  }

  /**
   * correct gives a text other words, and says whether it could. The line keeps its place and its files.
   * @param {Box} box @param {string} id @param {string} words
   */
  function correct(box, id, words) {
    const line = [...box.lines, ...box.held, ...box.failed].find((l) => l.id === id);
    if (!line?.text || !isCorrectable(line)) return false;
    const { length } = line.words ?? line.text;
    const reworded = (text = '') => [words, text.slice(length).replace(/^\n/, '')].filter(Boolean).join('\n');
    for (const part of [...messagesOf(line), line.command?.edit]) if (part) part.body = reworded(part.body);
    line.text = reworded(line.text);
    if (line.words !== undefined) line.words = words;
    delete line.comment;
    return true;
  }

  /**
   * discard forgets a failed text.
   * @param {Box} box @param {string} id
   */
  function discard(box, id) {
    box.failed = box.failed.filter((l) => l.id !== id);
    return [];
  }

  /**
   * resend queues a failed text as a new line, once, in however many tabs the user asks for it.
   * @param {Box} box @param {string} id @param {string} newID @param {number} now
   */
  function resend(box, id, newID, now) {
    const line = box.failed.find((l) => l.id === id);
    discard(box, id);
    if (!line) return [];
    return add(box, { ...asResent(line), id: newID, formerIDs: [...(line.formerIDs ?? []), id], code: '' }, now);
  }

  /**
   * asResent is a failed text as resend would queue it. That is what the user has to be shown.
   * @param {Line} line @returns {Line}
   */
  function asResent(line) {
    return line.about?.lost ? { ...line, command: line.about.instead, about: null } : line;
  }

  /**
   * rename gives a text the new name of its room, as the owner may free the old one. A command that has a number stays
   * as it is: the cluster may have applied it, and would take a changed one for another command.
   * @param {Box} box
   * @param {string} id
   * @param {string} name
   */
  function rename(box, id, name) {
    for (const line of [...box.lines.filter((l) => l.dseq === 0), ...box.held, ...box.failed]) {
      if (line.id !== id) continue;
      line.to = name;
      for (const message of messagesOf(line)) message.to = name;
    }
    return [];
  }

  return {
    empty,
    connected,
    supersedes,
    survived,
    anchorIn,
    historyOf,
    rely,
    add,
    attempt,
    hasWork,
    wait,
    answer,
    cancel,
    isCorrectable,
    messagesOf,
    correct,
    discard,
    resend,
    asResent,
    rename,
  };
})();
