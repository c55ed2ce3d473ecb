// Package rollbacks exhaustively explores, within small bounds, what can happen to one device whose cluster is rolled
// back or restored.
//
// The client is the real session.Client. The cluster is a real replica.Machine with its session table, running as the
// only voter on a simulated disk. The user, the network and both I/O layers are modelled. moves.go defines their
// possible actions, rules.go the invariants and scopes.go the bounds. README.md lists what the search doesn't cover.
package rollbacks

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/session"
)

// Result is the outcome of a search.
type Result struct {
	Exhausted bool     // the search has visited every state in its scope
	Failure   *Failure // nil if no rule was violated

	States, Transitions int
	Depth               int // moves from the initial state to the farthest state
	MaxStatesPerDepth   int // the largest number of states at one depth
	Servers             int // distinct states of the cluster
	Requests            int // distinct requests that the real server has handled; the rest were cached
	ServerSteps         int // Requests plus the distinct changes to the cluster
}

// Failure is a violated rule, with a shortest path to the violation.
type Failure struct {
	Rule, Text string
	Path       []string // one line per move
}

// maxDepth ends a search in which the client and the cluster exchange messages forever.
const maxDepth = 200

// search holds the state that all steps of a search share.
type search struct {
	scope     *Scope
	servers   *serverCache
	isTracing bool

	out   session.ClientOutput // reused buffer
	bytes []byte               // reused buffer
}

// step is a copy of a state to which a move is being applied.
type step struct {
	*search
	state
	sender  *server // the server whose response the client receives, or nil
	trace   []string
	failure *Failure
}

// parentLink records how a state was first reached. States are numbered in the order of their discovery.
type parentLink struct {
	from uint32
	by   move
}

// Run searches a scope breadth-first. It gives up after maxStates states.
func Run(scope Scope, maxStates int) (r Result) {
	x := &search{scope: &scope, servers: newServers(&scope)}
	first := x.initialState()
	seen := map[hash]struct{}{first.hash(): {}}
	arrivals := []parentLink{{}}
	defer func() {
		r.States = len(seen)
		r.Servers = len(x.servers.byKey)
		r.Requests = len(x.servers.responses)
		r.ServerSteps = r.Requests + len(x.servers.changeResults)
	}()
	var moves []move
	var s step
	queue := []*state{first}
	layerEnd := 1
	for number := 0; len(queue) > 0; number++ {
		if len(seen) >= maxStates {
			return r
		}
		if number == layerEnd {
			r.Depth++
			r.MaxStatesPerDepth = max(r.MaxStatesPerDepth, len(queue))
			layerEnd = len(arrivals)
		}
		from := queue[0]
		queue[0] = nil
		queue = queue[1:]
		moves = from.moves(moves[:0])
		for _, m := range moves {
			r.Transitions++
			s = step{search: x, state: *from}
			s.applyMove(m)
			if r.Depth == maxDepth {
				s.fail("progress", "the search did not finish within %d moves", maxDepth)
			}
			if r.Failure = s.failure; r.Failure != nil {
				r.Failure.Path = x.describePath(first, append(pathTo(arrivals, uint32(number)), m))
				return r
			}
			seen[s.state.hash()] = struct{}{}
			if len(seen) > len(arrivals) {
				queue = append(queue, new(s.state))
				arrivals = append(arrivals, parentLink{uint32(number), m})
			}
		}
	}
	r.Exhausted = true
	return r
}

// initialState returns the first state. Unless the device is new, it has signed up, and no copy or backup is older than
// the signup.
func (x *search) initialState() *state {
	s := step{search: x,
		state: state{cluster: x.servers.newCluster(), movesLeft: x.scope.bounds, device: device{outbox: &session.Save{}}}}
	if !x.scope.newDevice {
		a := x.servers.sendRequest(s.cluster, request{kind: signUp, dseq: 1})
		s.cluster = a.from
		a.from.previous = nil
		s.outbox = &session.Save{Next: 2, Through: 1, Pos: a.reply.Pos}
		s.outbox.History.Anchor = session.Anchor{Index: a.reply.Pos.Index, Check: a.reply.Check}
	}
	s.startClient(true)
	return &s.state
}

func pathTo(arrivals []parentLink, number uint32) (path []move) {
	for ; number != 0; number = arrivals[number].from {
		path = append(path, arrivals[number].by)
	}
	slices.Reverse(path)
	return path
}

// describePath replays the moves of a path, and returns a line for each.
func (x *search) describePath(from *state, path []move) (lines []string) {
	x.isTracing = true
	for _, m := range path {
		s := step{search: x, state: *from}
		s.applyMove(m)
		from = &s.state
		lines = append(lines, strings.Join(s.trace, "; "))
	}
	return lines
}

// applyMove applies a move and checks the rules. A state machine panics with a string when it violates one of its own
// invariants.
func (s *step) applyMove(m move) {
	defer func() {
		switch broken := recover().(type) {
		case nil:
		case string:
			s.fail("invariant", "%s", broken)
		default:
			panic(broken)
		}
	}()
	s.execute(m)
	s.checkState()
}

func (s *step) tracef(format string, args ...any) {
	if s.isTracing {
		s.trace = append(s.trace, fmt.Sprintf(format, args...))
	}
}

func (s *step) fail(rule, format string, args ...any) {
	if s.failure == nil {
		s.failure = &Failure{Rule: rule, Text: fmt.Sprintf(format, args...)}
	}
}
