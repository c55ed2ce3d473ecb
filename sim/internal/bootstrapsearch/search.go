// Package bootstrapsearch exhaustively explores cluster bootstrap within small bounds. It runs the real state machines
// from internal/server/bootstrap with modelled I/O layers, volumes and network, and any number of requests and
// responses may be lost.
//
// In every state, it checks that the volumes know of at most one cluster and that no founder's server was created
// twice. If no volume has been lost, it also checks that all founders become servers once the faults stop. Founders
// other than the first run their own rounds only during that last check.
package bootstrapsearch

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/server/bootstrap"
)

const maxFounders = 5

// Scope defines the bounds of a search.
type Scope struct {
	Founders   int
	Crashes    int // process crashes, including just before or after a write
	Losses     int // lost volumes
	Delays     int // requests that arrive after their sender has given up or crashed
	Misdirects int // requests that reach the wrong founder
	Joins      int // empty volumes that an operator adds as new members
}

// parentLink records how a state was first reached.
type parentLink struct {
	from    *parentLink
	move    string
	founder int
}

func (a *parentLink) String() string {
	var lines []string
	for ; a != nil; a = a.from {
		lines = append(lines, fmt.Sprintf("founder %d: %s", a.founder, a.move))
	}
	slices.Reverse(lines)
	return strings.Join(lines, "\n")
}

// Search visits all states of a scope and returns their number. Its error describes a violated rule and a shortest path
// to the violation.
func Search(scope Scope) (states int, err error) {
	first := initialState(scope)
	seen := map[searchState]*parentLink{first: nil}
	for queue := []*searchState{&first}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		path := seen[*queue[0]]
		if broken := from.check(scope); broken != "" {
			return len(seen), fmt.Errorf("%s, after:\n%v", broken, path)
		}
		var next searchState
		from.moves(func(place int, move string, change func(*searchState)) {
			next = *from
			change(&next)
			if _, known := seen[next]; !known {
				seen[next] = &parentLink{path, move, place}
				queue = append(queue, new(next))
			}
		})
	}
	return len(seen), nil
}

// check describes a violated rule, or returns "". It works on a copy of the state.
func (w searchState) check(scope Scope) string {
	w.cluster()
	if w.violation == "" && w.remaining.Losses == scope.Losses {
		w.checkCompletes()
	}
	return w.violation
}

// moveFunc applies a change to a copy of the state.
type moveFunc func(place int, move string, change func(*searchState))

func (w *searchState) moves(try moveFunc) {
	w.withCrashes(try, 0, "goes on", func(w *searchState, c crashPoint) { w.advance(0, c) })
	for k, r := range w.founders[0].round.pending {
		if r.Round != 0 {
			w.requestMoves(try, k, r)
		}
	}
	if r := w.delayedRequest; r.Round != 0 {
		w.withCrashes(try, r.Place, "gets the late request", func(w *searchState, c crashPoint) {
			w.delayedRequest = bootstrap.Request{}
			w.step(r.Place, r, c)
		})
	}
	hasServer := slices.ContainsFunc(w.founders[:], func(p founderSlot) bool { return p.server != "" })
	for i := range w.remaining.Founders {
		empty := w.founders[i].server == ""
		if w.remaining.Crashes > 0 && empty {
			try(i, "crashes", func(w *searchState) { w.kill(i) })
		}
		if w.remaining.Losses > 0 {
			try(i, "loses its volume", func(w *searchState) { w.loseVolume(i) })
		}
		// Operators don't replace a first founder that is still distributing the cluster's configuration.
		if w.remaining.Joins > 0 && empty && hasServer && w.founders[i].disk.Cluster == "" {
			try(i, "joins as a new member", func(w *searchState) {
				w.remaining.Joins--
				w.becomeServer(i, w.cluster())
			})
		}
	}
}

// requestMoves tries each possible outcome of the first founder's request k.
func (w *searchState) requestMoves(try moveFunc, k int, r bootstrap.Request) {
	var silence bootstrap.Response
	w.withCrashes(try, r.Place, "is asked", func(w *searchState, c crashPoint) { w.completeRequest(0, k, w.step(r.Place, r, c)) })
	try(r.Place, "cannot be reached", func(w *searchState) { w.completeRequest(0, k, silence) })
	try(r.Place, "is asked, and its answer is lost", func(w *searchState) {
		w.step(r.Place, r, noCrash)
		w.completeRequest(0, k, silence)
	})
	if w.remaining.Delays > 0 && r.Round != bootstrap.Discover {
		try(r.Place, "will get its request late", func(w *searchState) {
			w.remaining.Delays--
			w.delayedRequest = r
			w.completeRequest(0, k, silence)
		})
	}
	for other := range w.remaining.Founders {
		if w.remaining.Misdirects > 0 && other != r.Place && w.founders[other].server == "" {
			try(other, "gets another founder's request", func(w *searchState) {
				w.remaining.Misdirects--
				w.completeRequest(0, k, w.step(other, r, noCrash))
			})
		}
	}
}

func (w *searchState) withCrashes(try moveFunc, place int, move string, change func(*searchState, crashPoint)) {
	try(place, move, func(w *searchState) { change(w, noCrash) })
	if w.remaining.Crashes > 0 {
		try(place, move+", and crashes before it writes", func(w *searchState) { change(w, beforeWrite) })
		try(place, move+", and crashes after it writes", func(w *searchState) { change(w, afterWrite) })
	}
}
