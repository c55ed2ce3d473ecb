package bootstrapsearch

import (
	"fmt"

	"parley/internal/server/bootstrap"
)

// searchState is one state of the search. It is a comparable value, so it can be used as a map key.
type searchState struct {
	remaining      Scope
	founders       [maxFounders]founderSlot
	delayedRequest bootstrap.Request // a request that its sender has given up, and that is still in flight
	violation      string            // the rule that the last move violated
}

// founderSlot is a founder's address, with the volume and the process that are currently there.
type founderSlot struct {
	disk           bootstrap.State
	server         string // the cluster of the server on the volume; empty if it has no server
	foundedCluster string // the last cluster that any volume at this address has founded
	machine        bootstrap.Machine
	round          requestRound
}

// requestRound is an I/O layer's state until all of its requests have a response or have timed out.
type requestRound struct {
	size      int
	pending   [maxFounders - 1]bootstrap.Request
	responses [maxFounders - 1]bootstrap.Response
}

// crashPoint specifies whether a process crashes at its next write to its volume.
type crashPoint uint8

const (
	noCrash crashPoint = iota
	beforeWrite
	afterWrite
)

func initialState(scope Scope) searchState {
	w := searchState{remaining: scope}
	for i := range scope.Founders {
		w.founders[i].disk.Volume = bootstrap.Volume(100 * (i + 1))
		w.start(i)
	}
	return w
}

// start starts a new process. Each process of the first founder proposes a different cluster ID.
func (w *searchState) start(i int) {
	p := &w.founders[i]
	cfg := bootstrap.Config{Place: i, Founders: w.remaining.Founders, Cluster: fmt.Sprint(p.disk.Volume)}
	if i == 0 {
		cfg.Cluster += fmt.Sprint(".", w.remaining.Crashes)
	}
	p.machine = bootstrap.New(cfg, p.disk)
	p.round = requestRound{}
}

func (w *searchState) kill(i int) {
	w.remaining.Crashes--
	w.start(i)
}

func (w *searchState) loseVolume(i int) {
	w.remaining.Losses--
	p := &w.founders[i]
	p.disk = bootstrap.State{Volume: p.disk.Volume + 1}
	p.server = ""
	w.start(i)
}

// step acts as the I/O layer. It passes an input to a founder's state machine and carries out the output.
func (w *searchState) step(i int, in bootstrap.Input, c crashPoint) bootstrap.Response {
	p := &w.founders[i]
	if p.server != "" {
		return bootstrap.Response{Server: true}
	}
	var out bootstrap.Output
	if _, isTick := in.(bootstrap.Tick); isTick {
		p.machine.Step(p.machine.Deadline(), in, &out)
	} else {
		p.machine.Step(0, in, &out) // only the order of events matters
	}
	if len(out.Requests) > 0 {
		p.round.size = copy(p.round.pending[:], out.Requests)
	}
	switch {
	case out.Save == nil && out.Create == "":
	case c == beforeWrite:
		w.kill(i)
	case out.Create != "":
		w.create(i, out.Create)
	case c == afterWrite:
		p.disk = *out.Save
		w.kill(i)
	default:
		p.disk = *out.Save
		return w.step(i, bootstrap.Saved{}, noCrash)
	}
	return out.Response
}

func (w *searchState) create(i int, cluster string) {
	if w.founders[i].foundedCluster == cluster {
		w.violation = fmt.Sprintf("an empty volume became founder %d of cluster %s, although that founder already existed", i, cluster)
	}
	w.founders[i].foundedCluster = cluster
	w.becomeServer(i, cluster)
}

func (w *searchState) becomeServer(i int, cluster string) {
	p := &w.founders[i]
	*p = founderSlot{disk: bootstrap.State{Volume: p.disk.Volume}, server: cluster, foundedCluster: p.foundedCluster}
}

// completeRequest records the response to request k of founder i.
func (w *searchState) completeRequest(i, k int, a bootstrap.Response) {
	r := &w.founders[i].round
	r.pending[k] = bootstrap.Request{}
	r.responses[k] = a
}

// advance starts founder i's next round, or ends its current round if all requests have completed.
func (w *searchState) advance(i int, c crashPoint) {
	switch r := w.founders[i].round; {
	case r.size == 0:
		w.step(i, bootstrap.Tick{}, c)
	case r.pending == requestRound{}.pending:
		w.founders[i].round = requestRound{}
		w.step(i, bootstrap.Responses(r.responses[:r.size]), c)
	}
}

// cluster returns the cluster that the volumes know of, and records a violation if they know of two.
func (w *searchState) cluster() (only string) {
	for i := range w.founders {
		switch known := w.founders[i].server + w.founders[i].disk.Cluster; {
		case only == "":
			only = known
		case known != "" && known != only:
			w.violation = fmt.Sprintf("two clusters were created, %s and %s, expected one", only, known)
		}
	}
	return only
}

// checkCompletes runs all founders without faults, and verifies that each becomes a server.
func (w *searchState) checkCompletes() {
	const enoughRounds = 12
	for range enoughRounds {
		for i := w.remaining.Founders - 1; i >= 0; i-- {
			for k, r := range w.founders[i].round.pending {
				if r.Round != 0 {
					w.completeRequest(i, k, w.step(r.Place, r, noCrash))
				}
			}
			w.advance(i, noCrash)
		}
	}
	for i := range w.remaining.Founders {
		if w.founders[i].server == "" {
			w.violation = fmt.Sprintf("founder %d never became a server, although no volume was lost", i)
		}
	}
	w.cluster()
}
