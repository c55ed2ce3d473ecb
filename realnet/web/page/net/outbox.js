// The outbox, which gives the web app's commands exactly-once semantics. A "box" is the outbox's persistent state, and
// a "line" is one queued command. A Void is a no-op command that uses up a sequence number.
//
// This file does no I/O and reads no clock. Each function mutates a box, which is plain data. The caller reads the box,
// calls one function and writes the box back in one transaction, and acts on the result only after the commit. Any
// number of tabs can therefore share a box, and any of them can crash at any time. sender.js does this with IndexedDB,
// and sim/weboutbox with simulated tabs.
//
// This is a classic script because goja, which runs it in the simulator, doesn't support modules.
/* exported Outbox */
'use strict';

/** @typedef {OneOf<Sent.CallWhat>} Command */
/** @typedef {{epoch: number, index: number}} Position */
/**
 * A log position with the server's checksum up to it, used to detect a rollback.
 * @typedef {Position & {check?: number}} Anchor
 */
/** @typedef {Anchor & {device: string, connection: string, ancestors: Received.Ancestor[]}} Session */
/**
 * The message that a command refers to. For a vote, meaning identifies the poll option that the user saw.
 * @typedef {Position & {instead?: Command, lost?: boolean, meaning?: number}} About
 */
/**
 * A message's destination (conversation name and ID, and thread root) as of the log position at.
 * @typedef {{to?: string, conversation?: number, root?: number, at?: Anchor}} Address
 */
/**
 * An attachment that the user has selected. The browser stores its contents under id.
 * @typedef {{id: string, name: string, size: number, type: string}} Attached
 */
/**
 * The additional fields of a message with attachments.
 * @typedef {object} WithFiles
 * @property {Attached[]} [files]
 * @property {string} [words] the text without the lines that name the attachments. Also set for an edit
 * @property {number} [round] the number of times the cluster has reported an attachment as missing
 * @property {number} [lastRound] the last automatic upload round, after which the user is asked
 * @property {string} [history] the value of Outbox.historyOf when the attachments received their IDs
 * @property {string} [why] the reason why an upload failed
 */
/**
 * A command to be queued. untold is set until the author has been told which mentioned users weren't notified, and for
 * an edit contains the previous mentions. comment is the comment on a forwarded message, the only part whose mentions
 * count. formerIDs are the IDs of earlier failed attempts, which a draft may refer to.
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
 * }} NewLine
 */
/**
 * Line is a command in the outbox. dseq is its device sequence number, or 0 until one is assigned. after is the highest
 * log index that the tab had seen at the first attempt.
 * @typedef {NewLine & {added: number, dseq: number, tries: number, givenUp: string, after: number}} Line
 */
/**
 * Receipt records a message that the cluster has applied. seq is its sequence number in the conversation, and is
 * missing for scheduled messages and in receipts from earlier versions. unreached lists the members of mentioned user
 * groups who weren't notified.
 * @typedef {Line & Anchor & {seq?: number, unreached?: string, unreachedCount?: number}} Receipt
 */
/** @typedef {{id: string, device: string, connection: string, rollbacks: number, call: Sent.Call}} Attempt */
/** @typedef {{id: string, code: string, reply?: Received.Reply}} Settled */
/** @typedef {ReturnType<typeof Outbox.empty>} Box */

const Outbox = (() => {
  // The sequence number of a probe. No device ever reaches it, so the cluster rejects a no-op command that uses it, and
  // the response reveals the device's next free number.
  const PROBE = 2 ** 52;
  // Without a response, any tab retries after this time. The delay doubles with each attempt.
  const REPEAT_MS = 3000;
  const MAX_PAUSE_MS = 10000;
  // A command's password is never stored, so only the tab that queued the command can send it. Other tabs wait this
  // long before they cancel it.
  const PASSWORD_MS = 30000;
  const MAX_RECEIPTS = 100;
  const MAX_TABS = 16;
  // The part of a log checksum below this modulus depends on the log's hash chain, which a restore starts anew.
  // anchorIn clears that part. See core/replica/rollback.go.
  const ENTRY_SUMS = 2 ** 20;
  const CLOCK_SLACK_MS = 600000; // the tolerated clock skew between a device and a server

  // Retrying can't fix these errors. They mean "not applied", which doesn't rule out that another attempt is applied,
  // so the outbox must use up the command's sequence number with a no-op (Void).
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
      epoch: 0, // the cluster's epoch, which a restore changes
      left: 0, // the cluster's epoch before the last restore
      // Whether the epoch, which is a timestamp, was in the future when first seen. A lower epoch may then supersede
      // it.
      falseEpoch: false,
      // The anchor is a log position and checksum that is sent with every attempt. A cluster that was rolled back past
      // that position rejects the attempt, which reveals the rollback.
      anchor: /** @type {Anchor & {inherited?: boolean} | null} */ (null),
      // A newer log position that replaces anchor once the cluster has confirmed that it still has the current one.
      nextAnchor: /** @type {Anchor | null} */ (null),
      // The IDs of the most recent connections on which the cluster confirmed that its log still contains the anchor
      // position.
      checked: /** @type {string[]} */ ([]),
      rollbacks: 0, // the number of cluster rollbacks detected
      notice: '', // the code of a notice to show the user, such as E_RESTORED
      next: 0, // the device's next free sequence number, or 0 if unknown
      due: 0, // the earliest time for the next attempt
      stopped: '', // the error code that ended the device's session, if any
      waiting: '', // the error code of the last attempt that wasn't applied
      // The pending commands, in order. Only the first has been assigned a sequence number, because they are sent one
      // at a time.
      lines: /** @type {Line[]} */ ([]),
      // Messages that are waiting for their uploads and don't block other commands. parts/upload/pending.js moves them
      // to lines.
      held: /** @type {Line[]} */ ([]),
      // Failed messages, each with an error code, which the user must resend or discard.
      failed: /** @type {Line[]} */ ([]),
      // The most recently applied messages, kept in case a restore or rollback loses them.
      receipts: /** @type {Receipt[]} */ ([]),
    };
  }

  /**
   * connected is called for each new connection. In session, epoch and ancestors come from the server's hello, index is
   * the highest log index that the tab has seen, and check is its checksum. Connection IDs must be unique.
   * @param {Box} box
   * @param {Session} session
   * @param {number} now
   * @returns {Settled[]} the commands of a previous device, which are now settled
   */
  function connected(box, session, now) {
    /** @type {Settled[]} */
    let settled = [];
    if (box.device !== session.device) {
      // A new device must not send the previous device's commands without asking the user.
      settled = stop(box, 'E_NO_SESSION');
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
   * supersedes reports whether a cluster with the given epoch has replaced the known one, by the rule in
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
   * beginAnew resets the state that a restored or rolled-back cluster may have lost: sequence numbers, log positions
   * and the device's sign-out.
   * @param {Box} box
   */
  function beginAnew(box) {
    Object.assign(box, { next: 0, due: 0, stopped: '' });
    for (const line of box.lines) line.after = 0;
  }

  /**
   * wentBack handles a rollback in which the cluster lost the log entry at index and all later ones. It marks the sent
   * messages that were lost as failed. It then moves the anchor, the log position used to detect rollbacks, back to the
   * last remaining sent message. The next probe tests that position, and this repeats until the cluster accepts one or
   * none is left.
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

  /**
   * historyOf returns an identifier that changes with every restore and rollback that the outbox detects.
   * @param {Box} box
   * @returns {string}
   */
  function historyOf(box) {
    return `${box.epoch}/${box.rollbacks}`;
  }

  /** @param {Box} box @param {Anchor} at */
  function anchorAt(box, { epoch, index, check }) {
    if (box.anchor?.epoch !== epoch || index > box.anchor.index) box.anchor = { epoch, index, check };
  }

  /**
   * unchecked reports whether the server on this connection has yet to confirm the outbox's stored log position (the
   * anchor). Until it does, the cluster may have been rolled back unnoticed.
   * @param {Box} box
   * @param {{connection: string}} session
   */
  function unchecked(box, session) {
    return box.anchor?.epoch === box.epoch && !box.checked.includes(session.connection);
  }

  /**
   * checkReceipts runs after a restore. It marks messages that were applied after the backup was taken as failed, so
   * that the user can resend them.
   * @param {Box} box
   * @param {Session} session
   */
  function checkReceipts(box, session) {
    for (const r of box.receipts) if (!survived(r, session)) box.failed.push({ ...r, code: 'E_RESTORED' });
    box.receipts = box.receipts.filter((r) => survived(r, session));
    for (const line of box.failed) detach(line, session);
    // Keep a log position to verify, because the backup may have been taken after a rollback, with different entries at
    // the surviving positions.
    const newest = box.anchor && survived(box.anchor, session) ? box.anchor : box.receipts.at(-1);
    Object.assign(box, { anchor: newest ? anchorIn(box.epoch, newest) : null, checked: [] });
  }

  /**
   * anchorIn converts a log position and checksum into a form that the cluster can verify in the given epoch. A restore
   * starts a new hash chain, so a checksum from an earlier epoch keeps only the part that can be verified against the
   * restored state.
   * @param {number} epoch
   * @param {Anchor & {inherited?: boolean}} at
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
   * detach handles a queued command that refers to a message lost in a restore or rollback, whose sequence number
   * another message will reuse. It replaces the command with its fallback, which has no such reference, and reports
   * whether it did.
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
   * add queues a command: {id, command, text, secret, about}. IDs must be unique. A command with a text is kept if it
   * fails. A secret command needs a password, which is never stored. about is {epoch, index, instead}: the log position
   * of the message that the command refers to, and a fallback command that sends the text without that reference. A
   * command with attachments is held until they are uploaded.
   *
   * Like answer and cancel, add returns the commands that are now settled, as a list of {id, code, reply}.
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
   * attempt returns the call to send now, or null. passwords lists the IDs of the commands whose passwords this tab
   * holds.
   * @param {Box} box
   * @param {Session} session
   * @param {number} now
   * @param {string[]} passwords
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
    // After a restore or rollback, the attachment IDs may refer to other files. A command with a lower sequence number
    // is exempt, because it was already decided and a retry only replays its result.
    if (line.history && line.history !== historyOf(box) && line.dseq === box.next && !line.givenUp)
      line.givenUp = 'E_NO_SUCH_FILE';
    if (line.tries === 0) line.after = session.index; // the command can only be applied at a later index
    // Record the tab's log position, so that a later rollback past it is detected.
    anchorAt(box, session);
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
   * rely must be called before queueing a command that refers to a message or attachment. It advances the outbox's
   * rollback checkpoint (the anchor) to the tab's log position, so that the outbox detects if the referenced data is
   * lost. If the current anchor is still unverified, the new position waits in nextAnchor, because replacing the anchor
   * could hide a rollback.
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
   * wait returns the time until the next attempt. Setting the clock back doesn't prolong the wait.
   * @param {Box} box
   * @param {number} now
   */
  function wait(box, now) {
    return box.due - now > MAX_PAUSE_MS ? 0 : Math.max(0, box.due - now);
  }

  /**
   * answer processes the reply to an attempt. The reply may be stale, because another tab may have settled the command
   * long ago.
   * @param {Box} box
   * @param {Attempt} sent
   * @param {Received.Reply} reply
   * @param {number} now
   * @returns {Settled[]}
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
    // The servers have forgotten commands that they confirmed, so they were rolled back.
    if (reply.code === 'E_SEQ_GAP') return wentBack(box, Infinity);
    if (!isDecided(reply)) {
      if (HOPELESS.includes(reply.code) && !line.givenUp) return giveUp(box, line, reply.code);
      if (reply.code === 'E_NO_SPACE' && !line.givenUp && holdsUpDialog(box, now)) return giveUp(box, line, reply.code);
      return later(box, reply, now);
    }
    return decided(box, line, sent, reply);
  }

  /**
   * holdsUpDialog reports whether the first command should stop waiting for disk space because a dialog is blocked,
   * which may be the dialog that erases data. It allows a short delay for the server to release its reserved space or
   * transfer leadership.
   * @param {Box} box
   * @param {number} now
   */
  function holdsUpDialog({ lines }, now) {
    const dialog = lines.find((l) => l.dialog || l.secret);
    return dialog === lines[0] ? dialog.tries > 3 : dialog && Math.abs(now - dialog.added) > 3000;
  }

  /** @param {Received.Reply} reply */
  const isDecided = (reply) => reply.class === 'CLASS_APPLIED' || reply.class === 'CLASS_REJECTED';

  /**
   * decided processes a final result for the command's sequence number. That number may have been used by a command
   * unknown to this outbox, if the storage was lost or the app is also open on another port, with the same cookie but a
   * separate outbox.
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
    // Detect a cached result that belongs to an earlier, identical command with the same sequence number: its log index
    // predates this command's first attempt. The replayed flag isn't enough, because a former leader that catches up
    // from a snapshot sets it even for a first attempt.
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
   * probed processes the response to a probe, which contains the next free sequence number. If the cluster has lost
   * entries, a command with a higher number can't have been applied and is renumbered.
   * @param {Box} box
   * @param {Received.Reply} reply
   * @param {number} now
   */
  function probed(box, reply, now) {
    if (reply.code !== 'E_SEQ_GAP') return later(box, reply, now);
    box.due = 0;
    box.waiting = '';
    // The next sequence number is already known: either this probe only checked for a rollback, or another tab has set
    // the number.
    if (box.next !== 0) return [];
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
   * settle removes the first command from the queue. An empty code means that it was applied, and E_UNKNOWN that the
   * outcome is unknown. A message that the user cancelled is never offered for resending, whatever its outcome. A
   * message whose attachment expired or was lost in a restore is held for another round of uploads.
   * @param {Box} box
   * @param {string} code
   * @param {Received.Reply} [reply]
   * @returns {Settled}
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
   * stop fails all of the device's commands. Their texts are kept so that the user can resend or discard them.
   * @param {Box} box
   * @param {string} code
   */
  function stop(box, code) {
    box.stopped = code;
    for (const line of box.held.splice(0)) box.failed.push({ ...line, code });
    return [...box.lines].map((line) => settle(box, line.tries > 0 ? 'E_UNKNOWN' : code));
  }

  /**
   * cancel withdraws a command. If it was already sent, it may have been applied. The outbox then sends a no-op (Void)
   * with the same sequence number, whose response reveals the outcome.
   * @param {Box} box
   * @param {string} id
   * @returns {Settled[]}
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
   * isCorrectable reports whether a command can be edited safely, because it has never been sent or has definitely
   * failed.
   * @param {Line} line
   */
  function isCorrectable(line) {
    return line.code ? line.code !== 'E_UNKNOWN' : line.tries === 0 && !line.givenUp;
  }

  /**
   * messagesOf returns the send and schedule payloads of a command and of its fallback.
   * @param {Line} line
   */
  function messagesOf({ command, about }) {
    return [command, about?.instead].flatMap((c) => c?.send ?? c?.schedule ?? []);
  }

  /**
   * correct edits the text of an unsent message and reports whether that was possible. The message keeps its queue
   * position and attachments.
   * @param {Box} box
   * @param {string} id
   * @param {string} words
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
   * discard deletes a failed message.
   * @param {Box} box
   * @param {string} id
   */
  function discard(box, id) {
    box.failed = box.failed.filter((l) => l.id !== id);
    return [];
  }

  /**
   * resend queues a failed message again under a new ID. It takes effect only once, even if the user requests it in
   * several tabs.
   * @param {Box} box
   * @param {string} id
   * @param {string} newID
   * @param {number} now
   */
  function resend(box, id, newID, now) {
    const line = box.failed.find((l) => l.id === id);
    discard(box, id);
    if (!line) return [];
    return add(box, { ...asResent(line), id: newID, formerIDs: [...(line.formerIDs ?? []), id], code: '' }, now);
  }

  /**
   * asResent returns a failed message as resend would queue it, which is how it must be shown to the user.
   * @param {Line} line
   * @returns {Line}
   */
  function asResent(line) {
    return line.about?.lost ? { ...line, command: line.about.instead, about: null } : line;
  }

  /**
   * rename readdresses a message to its room's new name, because the owner may release the old name. A command that has
   * a sequence number is left unchanged: the cluster may have applied it, and would treat a modified retry as a
   * different command.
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
