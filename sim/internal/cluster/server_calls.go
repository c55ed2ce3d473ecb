package cluster

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/check"
	"parley/sim/internal/proofs"
	"parley/sim/plan"
)

// This file handles the calls that the simulator makes without a client, and the secrets that come with any call.

type call struct {
	conn replica.Conn
	id   uint64
}

// Passwords are the secrets that came with a call.
type Passwords struct {
	Old, New string
	Proof    *proofs.Proof
}

// areHashersBusy reports whether the password workers turn a request away.
func (s *Server) areHashersBusy(request uint64) bool {
	cl := s.cluster
	return !cl.healed && cl.Roll("busy hashers", uint64(s.ID)<<48|request).Ppm(cl.Plan.Knobs.BusyHashersPpm)
}

// handlePasswords simulates a real server's password workers. The fake hash is cheap, and is salted so that two hashes
// of one password differ.
func (s *Server) handlePasswords(out *replica.Output) {
	for _, v := range out.Verifies {
		p := s.passwords[call{v.Conn, v.Call}]
		ok := v.Hash != "" && matchesHash(v.Hash, p.Old)
		s.Later(s.ShellDelay()+time.Duration(s.cluster.Plan.Knobs.Hashing), "verified", func() {
			isBusy := s.areHashersBusy(v.ID)
			s.Take(replica.Verified{ID: v.ID, OK: ok && !isBusy, Busy: isBusy})
		})
	}
	for _, h := range out.Hashes {
		p := s.passwords[call{h.Conn, h.Call}]
		s.shellDraws++
		hash := fmt.Sprintf("%x$%s", s.cluster.Dice.Draw(shellPurpose, uint64(s.ID)<<56, s.shellDraws), p.New)
		s.Later(s.ShellDelay()+time.Duration(s.cluster.Plan.Knobs.Hashing), "hashed", func() {
			s.Take(replica.Hashed{ID: h.ID, Hash: hash, Busy: s.areHashersBusy(h.ID)})
		})
	}
	for _, f := range out.Forget {
		delete(s.passwords, call{f.Conn, f.Call})
	}
}

func matchesHash(hash, password string) bool {
	if token, ok := chat.TokenOf(hash); ok {
		return password == check.BotSecretFor(token)
	}
	for i := range hash {
		if hash[i] == '$' {
			return hash[i+1:] == password
		}
	}
	return false
}

// HugeNumber is a sequence number that no feed, log or device reaches. It is also the connection ID that CallNow uses.
const HugeNumber = 1 << 40

// ClientlessConn is the connection ID of calls that have no client. The server consumes their long responses itself.
const ClientlessConn = 2 * HugeNumber

// firstTransferConn is the base of the connection IDs that uploads and downloads use.
const firstTransferConn = 3 * HugeNumber

// CallNow passes a call to the server immediately. Only the checkers observe the response.
func (s *Server) CallNow(c replica.Call) {
	s.cluster.lastCallID++
	c.Conn = HugeNumber
	c.ID = s.cluster.lastCallID
	c.Date = s.Date()
	s.Take(replica.Calls{List: []replica.Call{c}})
}

// Call passes a call without a connection to a running server. Unlike CallNow, it does so in a separate event.
func (s *Server) Call(call replica.Call) {
	if s.Up {
		s.Later(0, "operate", func() { s.Take(replica.Calls{List: []replica.Call{call}}) })
	}
}

// Operate sends the server an operator command. Only the checkers observe the response.
func (s *Server) Operate(r *plan.Roll, cmd chat.Command) {
	s.Call(replica.Call{ID: r.Next(), Date: s.Date(), Query: replica.Operate{Command: cmd}})
}

// SendNoOp sends the server a Void, a command that has no effect, from a device and with the given sequence number.
func (s *Server) SendNoOp(d *check.Device, dseq uint64) {
	s.CallNow(replica.Call{Device: d.ID, Token: d.Token, DSeq: dseq, Command: chat.Void{}})
}

// IsNoOpEntry reports whether an entry holds a command from SendNoOp.
func IsNoOpEntry(e raft.Entry) bool {
	if e.Kind != raft.Command {
		return false
	}
	req, err := store.DecodeRequest(e.Data)
	return err == nil && req.Command == chat.Void{}
}

// CallOnNewConn sends the server a call on a new connection, and passes the reply to then.
func (s *Server) CallOnNewConn(call replica.Call, then func(*replica.Reply)) replica.Conn {
	s.cluster.lastCallID++
	call.Conn = replica.Conn(firstTransferConn + s.cluster.lastCallID)
	call.ID = s.cluster.Identifier(s.cluster.lastCallID)
	call.Date = s.Date()
	if s.replyCallbacks == nil {
		s.replyCallbacks = map[replica.Conn]func(*replica.Reply){}
	}
	s.replyCallbacks[call.Conn] = then
	s.Take(replica.Calls{List: []replica.Call{call}})
	return call.Conn
}

// answerTransfers passes a step's replies to the uploads and downloads that are waiting for them.
func (s *Server) answerTransfers(out *replica.Output) {
	for i := range out.Replies {
		if then := s.replyCallbacks[out.Replies[i].Conn]; then != nil {
			r := out.Replies[i]
			delete(s.replyCallbacks, r.Conn)
			s.Later(0, "file-reply", func() { then(&r) })
		}
	}
}

// LoadEvery is the interval between the commands that Cluster.Load sends.
const LoadEvery = 5 * time.Millisecond

// Load sends a server a steady stream of commands for as long as it is the leader and the given condition
// holds. Each command becomes a log entry but has no effect, because its sequence number is far ahead of its device's.
func (cl *Cluster) Load(s *Server, while func() bool) {
	open := cl.Checks.Ledger.SignedInDevices(0)
	if !s.Up || s.LeaderTerm() == 0 || len(open) == 0 || !while() {
		return
	}
	s.Later(LoadEvery, "load", func() { cl.Load(s, while) })
	if d := open[cl.lastCallID%uint64(len(open))]; !s.Paused {
		s.SendNoOp(d, HugeNumber+cl.lastCallID)
	}
}

// SharesIdentifiers reports whether callers share a pool of identifiers.
func (cl *Cluster) SharesIdentifiers() bool { return cl.identifierPoolSize > 0 }

// Identifier maps a unique value to one from the shared pool, if there is a pool. A quarter of the values stay unique,
// so that callers still make progress when the pool is exhausted.
func (cl *Cluster) Identifier(unique uint64) uint64 {
	if x := plan.Mix(unique); cl.SharesIdentifiers() && x%4 > 0 {
		return (1 + x/4%cl.identifierPoolSize) * (1<<56 + 1) // vary the first byte too, because failure reports show only a prefix
	}
	return unique
}

// SetPasswords stores the secrets that came with a call, until the replica discards them.
func (s *Server) SetPasswords(conn replica.Conn, id uint64, p Passwords) {
	s.passwords[call{conn, id}] = p
}

// PasswordsOf returns the secrets that came with a call.
func (s *Server) PasswordsOf(conn replica.Conn, id uint64) Passwords {
	return s.passwords[call{conn, id}]
}

// AdvanceCallID makes LastCallID return a number that no earlier call has used.
func (cl *Cluster) AdvanceCallID() { cl.lastCallID++ }

// ShareIdentifiers makes callers draw most identifiers from a pool of the given size.
func (cl *Cluster) ShareIdentifiers(poolSize uint64) { cl.identifierPoolSize = poolSize }

// LastCallID returns the ID of the latest call that the simulator made without a client.
func (cl *Cluster) LastCallID() uint64 { return cl.lastCallID }
