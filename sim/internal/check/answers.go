package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "answers" checker compares every response with the ledger (the expected state) when the response leaves its
// server, whether or not a client is waiting for it. A "not applied" response is correct if the attempt never takes
// effect. A server may have forgotten a result only if the device has confirmed receiving it, or was signed out at
// least a week ago. A command's result must be the one in the log, and a query must return exactly what package
// chatmodel says that its account may see.

const ofAnswers = "answers"

func answersChecker() Checker {
	return Checker{
		Name:   ofAnswers,
		Demand: "every response agrees with the committed log, and with what the chat model derives from it",
		Marks:  notAppliedMarks(),
		Begin: func(k *Checks) Hooks {
			intents := &intentCheck{k: k, effectIndex: map[intent]raft.Index{}}
			return Hooks{Applied: intents.applied, Answered: intents.answered, Replying: func(step view.Step) {
				intents.stepped(step)
				k.checkClientOutput(step.Server, step.In)
			}}
		},
	}
}

// OpenCall is a call that a server has not responded to yet.
type OpenCall struct {
	replica.Call
	command         commandID
	password        string
	commitAtArrival raft.Index // the cluster's commit index when the call arrived
	// clientKnownIndex is the highest log index that any client had learned of when the call arrived.
	clientKnownIndex raft.Index
	appliedAtArrival raft.Index // the server's applied index when the call arrived
	// appliedAt is the time, on the server's own clock, at which it reached the applied index that it had when the call
	// arrived.
	appliedAt time.Duration
	arrivedAt time.Duration
	// waitingSince is the start of the waiting time that the "latency" checker compares with its limit.
	waitingSince time.Duration
}

// commandID identifies a command across all of its attempts.
type commandID struct {
	numbered
	fingerprint uint64
}

func commandIDOf(req *store.Request) commandID {
	return commandID{numbered{req.Device, req.DSeq}, req.Fingerprint}
}

// commandAttempts tracks the requests, including retries, that have carried one client command to the servers.
type commandAttempts struct {
	// unrejectedByServer counts, for each server, the attempts that arrived there and that may still take effect,
	// because the server has not responded "not applied".
	unrejectedByServer [plan.MaxMachines + 1]int
	passwords          []string // the passwords that the attempts carried
}

// countUnrejected returns the number of attempts, on all servers, that did not get the response "not applied".
func (a commandAttempts) countUnrejected() (n int) {
	for _, there := range a.unrejectedByServer {
		n += there
	}
	return n
}

// checkClientOutput checks everything that a server's step sends to clients.
func (k *Checks) checkClientOutput(s *view.Server, in replica.Input) {
	if int(s.Status.Applied) <= len(k.Log) && !k.reporter.Failed() {
		k.serverModel(s).Stepped(in, &s.Out, uint64(s.Status.Applied))
		k.reportLostRows(s)
	}
	for i := range s.Out.Replies {
		r := &s.Out.Replies[i]
		at := slices.IndexFunc(k.Calls[s.ID], func(c *OpenCall) bool { return c.Conn == r.Conn && c.ID == r.ID })
		if view := max(r.Pos.Index, s.Status.Applied); int(view) > len(k.Log) {
			k.fail(ofFreshness, "n%d responded from a state with %d entries applied, but only %d are committed",
				s.ID, view, len(k.Log))
		} else if at >= 0 && !k.reporter.Failed() {
			k.checkResponse(s, k.Calls[s.ID][at], r)
			k.Calls[s.ID] = slices.Delete(k.Calls[s.ID], at, at+1)
		}
	}
}

// CallsArriving records the calls that a server is about to receive.
func (k *Checks) CallsArriving(s *view.Server, in replica.Input) {
	switch in := in.(type) {
	case replica.Hangup:
		k.Calls[s.ID] = slices.DeleteFunc(k.Calls[s.ID], func(c *OpenCall) bool {
			return c.Conn == in.Conn && c.Command == nil
		})
	case replica.Calls:
		for i := range in.List {
			c := &OpenCall{Call: in.List[i], commitAtArrival: raft.Index(len(k.Log)),
				clientKnownIndex: k.freshness.clientKnownIndex,
				appliedAtArrival: s.Status.Applied, arrivedAt: k.w.Now(), waitingSince: k.w.Now()}
			c.appliedAt = k.erasure.purgeStates[s.ID].appliedAt(s.Status.Applied)
			k.Calls[s.ID] = append(k.Calls[s.ID], c)
			k.recordIntents(s, &c.Call)
			switch q := c.Query.(type) {
			case replica.Operate:
				k.countOperatorCalls(q.Command, 1)
			case replica.Post:
				k.posts = append(k.posts, q)
			}
			if c.Command == nil {
				continue
			}
			logged, _ := chat.WithoutBackupChange(k.Ledger.Model.NormalizeCommand(c.Command))
			c.command = commandID{numbered{c.Device, c.DSeq}, fingerprint(logged)}
			a := k.attempts[c.command]
			a.unrejectedByServer[s.ID]++
			if c.Secret {
				c.password = k.w.Password(s, &c.Call)
				a.passwords = append(a.passwords, c.password)
			}
			k.attempts[c.command] = a
		}
	}
}

func (k *Checks) checkResponse(s *view.Server, c *OpenCall, r *replica.Reply) {
	k.Looked(ofAnswers)
	d := k.Ledger.Devices[c.Device]
	for _, look := range k.hooks.answered {
		look(Response{s, c, r, d})
	}
	if r.Class == session.NotApplied && c.Command != nil {
		k.checkNotApplied(s, c, r, d.Decided(c.DSeq))
	}
	switch {
	case r.Code == string(session.NoSession):
		k.checkUnknownDevice(s, c, r, d)
	case r.Code == string(session.Window):
		if d == nil || (c.DSeq > d.confirmedThrough && c.DSeq <= c.Through+session.MaxAhead) {
			k.fail(ofAnswers, "n%d discarded the result of command %d of device %s before the device acknowledged it",
				s.ID, c.DSeq, describe.Device(c.Device))
		}
	case r.Code == string(replica.BadPassword):
		k.checkPasswordRejection(s, c)
	case r.Identity != nil:
		k.CheckDeviceOwner(c.Device, r.Identity.UID, "whoami")
	case r.Class != session.NotApplied && c.Command != nil:
		k.checkResult(s, c, r, d)
	}
	if !k.reporter.Failed() {
		k.serverModel(s).Replied(chatmodel.Call{Call: &c.Call, Applied: uint64(c.appliedAtArrival),
			KnownIndex:    uint64(c.clientKnownIndex),
			IsOnlyAttempt: k.attempts[c.command].countUnrejected() <= 1,
			TimeAt:        k.clusterTimeAt, Elapsed: k.w.LocalTime(s) - c.appliedAt}, r)
	}
}

// checkNotApplied checks a response which says that an attempt was not applied. If the command takes effect, now or
// later, another attempt must have delivered it to the leader that wrote the entry.
func (k *Checks) checkNotApplied(s *view.Server, c *OpenCall, r *replica.Reply, was *CommandOutcome) {
	a := k.attempts[c.command]
	a.unrejectedByServer[s.ID]--
	k.attempts[c.command] = a
	tookEffect := was != nil && was.At > c.commitAtArrival && was.Fingerprint == c.command.fingerprint
	if tookEffect && a.unrejectedByServer[s.ID] == 0 && k.raft.leaders[k.Log[was.At-1].Term] == s.ID {
		k.fail(ofAnswers,
			"n%d reported command %d of device %s as not applied (%s), but appended it as entry %d, which was applied",
			s.ID, c.DSeq, describe.Device(c.Device), r.Code, was.At)
	}
}

// checkCommandHadAttempt fails the run if a command takes effect although the leader that appended it responded "not
// applied" to every attempt. checkNotApplied covers the case in which the response comes last.
func (k *Checks) checkCommandHadAttempt(e *raft.Entry, req *store.Request) {
	if by := k.raft.leaders[e.Term]; by != 0 && k.attempts[commandIDOf(req)].unrejectedByServer[by] == 0 {
		k.fail(ofAnswers,
			"n%d reported command %d of device %s as not applied, but appended it as entry %d, which has now been applied",
			by, req.DSeq, describe.Device(req.Device), e.Index)
	}
}

func (k *Checks) checkUnknownDevice(s *view.Server, c *OpenCall, r *replica.Reply, d *Device) {
	switch was, at := d.Decided(c.DSeq), r.Pos.Index; {
	case d == nil || d.Token != c.Token:
	case d.isSignedInAt(at):
		k.fail(ofAnswers, "n%d reported device %s as unknown, but the device is open at entry %d",
			s.ID, describe.Device(d.ID), at)
	case k.tombstoneExpired(d, at):
		k.reporter.Mark(coverage.TombstoneExpired, s.Name)
	case was != nil && was.At <= at:
		k.fail(ofAnswers,
			"n%d discarded the result of command %d of device %s too early, only %v after the device was closed",
			s.ID, c.DSeq, describe.Device(d.ID),
			k.clusterTimeBetween(d.SignedOutAt, at).Round(time.Second))
	}
}

func (k *Checks) checkResult(s *view.Server, c *OpenCall, r *replica.Reply, d *Device) {
	switch was := d.Decided(c.DSeq); {
	case was == nil:
		k.fail(ofAnswers,
			"n%d returned a result for command %d of device %s, but that command is not in the committed log",
			s.ID, c.DSeq, describe.Device(c.Device))
	case was.At != r.Pos.Index || was.Code != r.Result.Code:
		k.fail(ofAnswers,
			"n%d responded to command %d of device %s with %q at entry %d, but the log has %q at entry %d",
			s.ID, c.DSeq,
			describe.Device(d.ID), cmp.Or(r.Result.Code, "done"), r.Pos.Index, cmp.Or(was.Code, "done"), was.At)
	case was.Fingerprint == c.command.fingerprint && r.Code != string(was.Code):
		k.fail(ofAnswers,
			"n%d responded to a retry of command %d of device %s with %q, expected the result of entry %d: %q",
			s.ID, c.DSeq,
			describe.Device(d.ID), cmp.Or(r.Code, "done"), was.At, cmp.Or(was.Code, "done"))
	case was.Fingerprint != c.command.fingerprint && r.Code != string(session.SeqReused):
		k.fail(ofAnswers,
			"n%d responded to command %d of device %s with %q, but should have rejected it: entry %d is a different command with the same sequence number",
			s.ID, c.DSeq,
			describe.Device(d.ID), cmp.Or(r.Code, "done"), was.At)
	case k.tombstoneExpired(d, min(c.commitAtArrival, s.Status.Applied)):
		k.fail(ofAnswers,
			"n%d should have discarded the results of device %s, but still has them %v after the device was closed",
			s.ID, describe.Device(d.ID),
			k.clusterTimeBetween(d.SignedOutAt, s.Status.Applied).Round(time.Second))
	}
}

func (c *OpenCall) String() string {
	if c.Command == nil {
		return fmt.Sprintf("%s of device %s", describe.Query(c.Query), describe.Device(c.Device))
	}
	return fmt.Sprintf("command %d of device %s (%s)", c.DSeq, describe.Device(c.Device), describe.Command(c.Command))
}
