package replica

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
)

// This file delivers operators' commands, which can be submitted to any replica as the query Operate.
//
// Operators have no device or session, so the replica has to resend a command to the leader until it is applied.
// Without deduplication, a delayed copy could undo a later command, for example by suspending an account again after it
// was resumed.
//
// Operators' commands therefore share one cluster-wide sequence. The replica waits for a read index, assigns the next
// number (chat.ByOperator), and forwards the command until it applies an entry with that number. Apply executes only
// the next number in the sequence, so each number is used at most once and late copies have no effect. The response is:
//
//   - the result, if the entry contains this command;
//   - NotApplied, if a different command took the number, because no copy of this command can take effect any more;
//   - Unknown, if no such entry arrives in time or a snapshot covers it.
//
// An operator who retries after Unknown gets a new number, so these commands must be harmless when they are executed
// twice in a row (see chat.IsOperatorCommand).

// Operate submits an operator's command to the cluster (see chat.IsOperatorCommand). Only the shell sends this query, never a
// client.
type Operate struct{ Command chat.Command }

func (Operate) fromShell()                           {}
func (Operate) price(*Machine) (messages, bytes int) { return 0, 0 }
func (q Operate) answer(m *Machine, a asking)        { m.operators.enqueue(m, a.call, q.Command, a.out) }

// operatorCommands holds the operators' commands that this replica is forwarding or, as the leader, has proposed.
type operatorCommands struct {
	pending []pendingOperatorCommand
	// proposed holds the log indexes of the commands that this leader has proposed. Some may already be applied.
	proposed        []raft.Index
	lastProposedSeq uint64 // the sequence number of the last command in proposed
}

// pendingOperatorCommand is an operator's command that is waiting for its log entry to be applied.
type pendingOperatorCommand struct {
	caller           key
	command          chat.ByOperator
	sendAt           time.Duration
	timeoutAt        time.Duration
	timeoutExtension timeoutExtension
}

const (
	resendInterval    = 250 * time.Millisecond
	minForwardTimeout = 3 * time.Second
)

// enqueue assigns the next sequence number to an operator's command and queues it for forwarding to the
// leader. It runs after a read index, so the state is at least as recent as the call.
func (oc *operatorCommands) enqueue(m *Machine, c *Call, cmd chat.Command, out *Output) {
	cmd, _ = chat.WithoutRemovedOption(cmd)
	numbered := chat.ByOperator{Seq: m.chat.Admin().OperatorSeq() + 1, Command: cmd, Date: c.Date}
	switch {
	case !chat.IsOperatorCommand(cmd) || c.Stale:
		m.rejectQuery(c, chat.Code(session.Misuse), out)
	case len(chat.EncodeCommand(numbered)) > chat.MaxCommand:
		m.rejectQuery(c, chat.TooLarge, out)
	case m.comparing.split:
		m.refuseFor(c, Differ, time.Second, out)
	case chat.LevelOf(numbered) > m.chat.Level():
		m.levels.rejectBelowLevel(m, chat.LevelOf(numbered), c, out)
	case m.isReserveExhausted() && !chat.InfoOf(cmd).Background:
		m.refuseFor(c, NoSpace, spaceAfter, out)
	default:
		oc.pending = append(oc.pending,
			pendingOperatorCommand{key{c.Conn, c.ID}, numbered, m.now, m.now + m.forwardTimeout(), timeoutExtension{}})
	}
}

// forward fails the commands whose outcome this replica can no longer report, and sends the next due command
// to the leader.
func (oc *operatorCommands) forward(m *Machine, now time.Duration, out *Output) {
	if len(oc.pending) == 0 {
		return
	}
	for i := range oc.pending {
		o := &oc.pending[i]
		o.timeoutAt = o.timeoutExtension.deadline(m, o.timeoutAt)
	}
	oc.pending = slices.DeleteFunc(oc.pending, func(o pendingOperatorCommand) bool {
		over := now >= o.timeoutAt || m.isOutOfService() || o.command.Seq <= m.chat.Admin().OperatorSeq()
		if over {
			m.turns.deliver(m, Reply{Conn: o.caller.conn, ID: o.caller.id, Class: session.Unknown, Code: string(Unavailable),
				Pos: m.pos(m.applied)}, out)
		}
		return over
	})
	i := slices.IndexFunc(oc.pending, func(o pendingOperatorCommand) bool { return o.sendAt <= now })
	if i < 0 {
		return
	}
	oc.pending[i].sendAt = now + resendInterval
	switch cmd := oc.pending[i].command; {
	case m.leads():
		oc.proposeOperation(m, now, cmd, out)
	case m.role.Leader != 0:
		out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: m.role.Leader, Operator: &cmd})
	}
}

// isOutOfService reports whether this replica is resigning or its state cannot be trusted.
func (m *Machine) isOutOfService() bool { return m.resigning || m.unfit() || m.comparing.split }

// proposeOperation proposes an operator's command on the leader. It drops a command that it can't accept now, because
// the sender will resend it.
func (oc *operatorCommands) proposeOperation(m *Machine, now time.Duration, cmd chat.ByOperator, out *Output) {
	oc.proposed = slices.DeleteFunc(oc.proposed, func(i raft.Index) bool { return i <= m.applied })
	if len(oc.proposed) >= m.cfg.Limits.OperatorEntries || oc.isProposed(cmd.Seq) {
		return
	}
	if m.leads() && m.ready && !m.isOutOfService() && chat.LevelOf(cmd) <= m.chat.Level() {
		m.askForBallast(cmd.Command, out)
		last := m.raft.Status().Last.Index
		m.proposeOwn(now, cmd, out)
		oc.proposed = append(oc.proposed, m.raft.Status().Last.Index)
		if m.raft.Status().Last.Index > last {
			oc.lastProposedSeq = cmd.Seq
		}
	}
}

// isProposed reports whether this leader's log has an unapplied operator command with the sequence
// number seq. More copies would have no effect, and on slow disks they would reach Limits.OperatorEntries and block the
// next command.
func (oc *operatorCommands) isProposed(seq uint64) bool {
	return len(oc.proposed) > 0 && oc.lastProposedSeq == seq
}

// operated responds to the callers that are waiting for the sequence number of the operator entry that was just
// applied.
func (oc *operatorCommands) operated(m *Machine, cmd chat.ByOperator, out *Output) {
	if m.outcome.Result.Code == chat.Retry { // a late duplicate of the command, which had no effect
		return
	}
	if action := chat.Audit(cmd.Command, &m.outcome); action != "" && chat.InfoOf(cmd.Command).Background {
		m.noteAdministered("a server", action, out)
	} else if action != "" {
		m.noteAdministered("an operator", action, out)
	}
	oc.pending = slices.DeleteFunc(oc.pending, func(o pendingOperatorCommand) bool {
		if o.command.Seq != cmd.Seq {
			return false
		}
		r := Reply{Conn: o.caller.conn, ID: o.caller.id, Class: session.NotApplied, Code: string(Busy),
			Pos: m.pos(m.applied)}
		if bytes.Equal(chat.EncodeCommand(o.command.Command), chat.EncodeCommand(cmd.Command)) {
			r.setResult(m.outcome.Result)
			r.Stopped = m.stopLists.reportStops(m, 0, cmd.Command)
		}
		m.turns.deliver(m, r, out)
		return true
	})
}

func (oc *operatorCommands) deadline() time.Duration {
	d := never
	for i := range oc.pending {
		d = min(d, oc.pending[i].sendAt, oc.pending[i].timeoutAt)
	}
	return d
}

func (oc *operatorCommands) deposed() { oc.proposed = nil }

func (oc *operatorCommands) clone() operatorCommands {
	return operatorCommands{slices.Clone(oc.pending), slices.Clone(oc.proposed), oc.lastProposedSeq}
}

// summary describes the state for Machine.Hash. It is empty while no command is in progress.
func (oc *operatorCommands) summary(applied raft.Index) (s string) {
	for _, i := range oc.proposed {
		if i > applied {
			s += fmt.Sprint(i)
		}
	}
	for _, o := range oc.pending {
		s += fmt.Sprint(o.command.Seq, o.sendAt, o.timeoutAt)
	}
	return s
}

func (oc *operatorCommands) addUsage(u *Usages, l *Limits) {
	u.Add("unapplied operator entries", len(oc.proposed), l.OperatorEntries)
}

// noteAdministered writes an operator's or administrator's action to the server's log.
func (m *Machine) noteAdministered(who, action string, out *Output) {
	out.Notes = append(out.Notes, Note{Kind: Administered, Name: who + " " + chat.CurrentWording(action), Index: m.applied})
}
