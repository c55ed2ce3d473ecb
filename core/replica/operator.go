package replica

import (
	"bytes"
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
func (q Operate) answer(m *Machine, a asking)        { m.queueOperatorCommand(a.call, q.Command, a.out) }

// operation is an operator's command that is waiting for its log entry to be applied.
type operation struct {
	caller           key
	command          chat.ByOperator
	sendAt           time.Duration
	until            time.Duration
	timeoutExtension timeoutExtension
}

const (
	resendInterval   = 250 * time.Millisecond
	operationTimeout = 3 * time.Second
)

// queueOperatorCommand assigns the next sequence number to an operator's command and queues it for forwarding to the
// leader. It runs after a read index, so the state is at least as recent as the call.
func (m *Machine) queueOperatorCommand(c *Call, cmd chat.Command, out *Output) {
	cmd, _ = chat.WithoutRemovedOption(cmd)
	numbered := chat.ByOperator{Seq: m.chat.OperatorSeq() + 1, Command: cmd, Date: c.Date}
	switch {
	case !chat.IsOperatorCommand(cmd) || c.Stale:
		m.rejectQuery(c, chat.Code(session.Misuse), out)
	case len(chat.EncodeCommand(numbered)) > chat.MaxCommand:
		m.rejectQuery(c, chat.TooLarge, out)
	case m.comparing.split:
		m.refuseFor(c, Differ, time.Second, out)
	case chat.LevelOf(numbered) > m.chat.Level():
		m.rejectBelowLevel(chat.LevelOf(numbered), c, out)
	case m.isReserveExhausted() && !chat.InfoOf(cmd).Background:
		m.refuseFor(c, NoSpace, spaceAfter, out)
	default:
		m.operations = append(m.operations,
			operation{key{c.Conn, c.ID}, numbered, m.now, m.now + m.forwardTimeout(), timeoutExtension{}})
	}
}

// forwardOperations fails the commands whose outcome this replica can no longer report, and sends the next due command
// to the leader.
func (m *Machine) forwardOperations(now time.Duration, out *Output) {
	if len(m.operations) == 0 {
		return
	}
	for i := range m.operations {
		o := &m.operations[i]
		o.until = o.timeoutExtension.deadline(m, o.until)
	}
	m.operations = slices.DeleteFunc(m.operations, func(o operation) bool {
		over := now >= o.until || m.isOutOfService() || o.command.Seq <= m.chat.OperatorSeq()
		if over {
			m.deliver(Reply{Conn: o.caller.conn, ID: o.caller.id, Class: session.Unknown, Code: string(Unavailable),
				Pos: m.pos(m.applied)}, out)
		}
		return over
	})
	i := slices.IndexFunc(m.operations, func(o operation) bool { return o.sendAt <= now })
	if i < 0 {
		return
	}
	m.operations[i].sendAt = now + resendInterval
	switch cmd := m.operations[i].command; {
	case m.leads():
		m.proposeOperation(now, cmd, out)
	case m.role.Leader != 0:
		out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: m.role.Leader, Operator: &cmd})
	}
}

// isOutOfService reports whether this replica is resigning or its state cannot be trusted.
func (m *Machine) isOutOfService() bool { return m.resigning || m.unfit() || m.comparing.split }

// proposeOperation proposes an operator's command on the leader. It drops a command that it can't accept now, because
// the sender will resend it.
func (m *Machine) proposeOperation(now time.Duration, cmd chat.ByOperator, out *Output) {
	m.operatorEntries = slices.DeleteFunc(m.operatorEntries, func(i raft.Index) bool { return i <= m.applied })
	if len(m.operatorEntries) >= m.cfg.Limits.OperatorEntries || m.isOperatorCommandProposed(cmd.Seq) {
		return
	}
	if m.leads() && m.ready && !m.isOutOfService() && chat.LevelOf(cmd) <= m.chat.Level() {
		m.askForBallast(cmd.Command, out)
		last := m.raft.Status().Last.Index
		m.proposeOwn(now, cmd, out)
		m.operatorEntries = append(m.operatorEntries, m.raft.Status().Last.Index)
		if m.raft.Status().Last.Index > last {
			m.operatorSeq = cmd.Seq
		}
	}
}

// operated responds to the callers that are waiting for the sequence number of the operator entry that was just
// applied.
func (m *Machine) operated(cmd chat.ByOperator, out *Output) {
	if m.outcome.Result.Code == chat.Retry { // a late duplicate of the command, which had no effect
		return
	}
	if did := chat.Audit(cmd.Command, &m.outcome); did != "" && chat.InfoOf(cmd.Command).Background {
		m.noteAdministered("a server", did, out)
	} else if did != "" {
		m.noteAdministered("an operator", did, out)
	}
	m.operations = slices.DeleteFunc(m.operations, func(o operation) bool {
		if o.command.Seq != cmd.Seq {
			return false
		}
		r := Reply{Conn: o.caller.conn, ID: o.caller.id, Class: session.NotApplied, Code: string(Busy),
			Pos: m.pos(m.applied)}
		if bytes.Equal(chat.EncodeCommand(o.command.Command), chat.EncodeCommand(cmd.Command)) {
			r.setResult(m.outcome.Result)
			r.Stopped = m.reportStops(0, cmd.Command)
		}
		m.deliver(r, out)
		return true
	})
}

func (m *Machine) operationDeadline() time.Duration {
	d := never
	for i := range m.operations {
		d = min(d, m.operations[i].sendAt, m.operations[i].until)
	}
	return d
}

// noteAdministered writes an operator's or administrator's action to the server's log.
func (m *Machine) noteAdministered(who, did string, out *Output) {
	out.Notes = append(out.Notes, Note{Kind: Administered, Name: who + " " + chat.CurrentWording(did), Index: m.applied})
}
