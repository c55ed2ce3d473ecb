package rollbacks

import (
	"time"

	"parley/core/session"
)

// device is the real client with its outbox. States share the values that it points to, so a step replaces them instead
// of modifying them.
type device struct {
	client    *session.Client
	outbox    *session.Save // the complete stored outbox
	saving    *session.Save // nil if no save is in progress
	stateHash hash          // hash of client, outbox and saving
}

// The client's timers are far enough apart that each kind fires only when the search chooses it.
const (
	// shortDelay is used for backoffs and the delay of a save, which always expire before the search's next transition.
	shortDelay   = time.Microsecond
	timeLimit    = time.Minute
	retryTimeout = time.Hour
)

// The commands are named a, b and c, and have the IDs 1 to 3.
const (
	maxCommands = 3
	firstReadID = 100
	firstVoidID = 200
)

func commandIndex(what byte) (i int, ok bool) {
	return int(what - 'a'), what >= 'a' && what < 'a'+maxCommands
}

func commandLetter(i int) byte { return 'a' + byte(i) }

// startClient creates the client from the outbox. current means that the outbox is known not to be a stale backup.
func (s *step) startClient(current bool) {
	var journal session.Journal
	journal.Apply(s.outbox)
	recovered := journal.Recovered()
	bound := s.scope.historyBoundCommand
	recovered.Current = current
	s.saving = nil
	s.client = session.NewClient(session.ClientConfig{
		Servers: addresses, Seed: uint64(s.movesLeft[crash]), Void: []byte{cancelRequest},
		FollowRestore: !s.scope.stopsOnRollback,
		Silence:       retryTimeout, BackoffMin: shortDelay, BackoffMax: shortDelay, SettleDelay: shortDelay,
		BoundToHistory: func(command []byte) bool { return command[0] == bound },
	}, recovered, 0)
	s.input(0, session.Tick{})
}

// input advances the clock by wait and passes in to a copy of the client. It then lets the client's short delays
// expire.
func (s *step) input(wait time.Duration, in session.ClientInput) {
	c := s.client.Clone()
	s.client = c
	for {
		c.Step(c.Now()+wait, in, &s.out)
		s.handleOutput()
		if s.saving != nil && s.scope.fastDisk {
			wait = 0
			in = s.completeSave()
		} else if at := c.Deadline(); at > c.Now() && at < c.Now()+time.Second {
			wait = at - c.Now()
			in = session.Tick{}
		} else {
			break
		}
	}
	must(c.Check())
	c.Step(c.Now()+2*shortDelay, session.Recalled{}, &s.out) // only advances the clock
	// All timeouts expire together, so the time between them must not distinguish states.
	if s.scope.bounds[timeOut] > 0 {
		c = c.Clone()
		c.Step(c.Now()+2*timeLimit, session.Recalled{}, &s.out)
	}
	s.bytes = s.outbox.Append(s.bytes[:0])
	if s.saving != nil {
		s.bytes = s.saving.Append(s.bytes)
	}
	s.stateHash = hash(c.Hash()).text(string(s.bytes))
}

// handleOutput checks and carries out the output of the client's last step.
func (s *step) handleOutput() {
	for _, n := range s.out.Notes {
		s.checkClientEvent(n)
	}
	for i := range s.out.Done {
		s.checkOutcome(&s.out.Done[i])
	}
	if s.out.Save != nil {
		s.saving = s.out.Save
	}
	for _, a := range s.out.Sends {
		p := packet{id: a.ID, link: a.Server, request: &request{read, a.DSeq, a.Through, a.MinPos, a.Anchor}}
		if a.Command != nil {
			p.kind = a.Command[0]
		}
		if s.isTracing {
			s.tracef("the client sends %v to s%d", p, p.link)
		}
		if !s.losesRequests && !s.isLinkBroken(p.link) {
			s.requests = withPacket(s.requests, p)
		}
	}
}

// completeSave completes the pending save, and returns the input that reports its completion.
func (d *device) completeSave() session.ClientInput {
	var journal session.Journal
	journal.Apply(d.outbox)
	journal.Apply(d.saving)
	in := session.StoredOutbox{Seq: d.saving.Seq}
	d.outbox = journal.Whole()
	d.saving = nil
	return in
}
