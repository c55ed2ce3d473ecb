package world

import (
	"strings"
	"time"

	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/disk"
	"parley/sim/internal/explain"
	"parley/sim/internal/load"
	"parley/sim/internal/result"
	"parley/sim/internal/service"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// World is one simulation run: a cluster, its external services and its clients, and the state of the run's phases. It
// embeds the cluster, so methods such as Run, After and Fail are in package cluster.
type World struct {
	*cluster.Cluster
	service.Set
	Pool       *client.Pool
	Moves      fuzzMoves
	DaysPassed time.Duration // the total time added by DaysPass faults, which scenarios must allow for

	features      []Feature
	faultHandlers map[plan.FaultKind]faultHandler
	pinned        []plan.Fault // the injected faults, with resolved targets and times; see Pinned
	living        *living      // the state of the current liveness phase, or nil
	explainer     explain.Explainer
	loadCluster   *load.Cluster // replaces the servers, clients and network if the plan has a Load

	epilogueHistories    []epilogueHistory
	logGeneration        int // incremented when a restore, a rollback or a new cluster replaces the log
	checkedLogGeneration int // the logGeneration of the history that is being checked
}

// Config holds a run's settings other than its plan.
type Config struct {
	Features []Feature
	cluster.Config
}

// New creates a run with its servers, clients and faults scheduled to start.
func New(p plan.Plan, o Config) *World {
	w := &World{Cluster: cluster.New(p, o.Config), features: o.Features, Moves: newFuzzMoves(p.Moves)}
	w.Set = service.New(w.Cluster)
	w.Pool = client.NewPool(w.Cluster, w.Set, operationsOf(o.Features))
	w.explainer = explain.Explainer{Cluster: w.Cluster, Set: w.Set}
	w.faultHandlers = faultHandlersOf(o.Features, &w.Plan)
	w.Hooks.Inject = w.Strike
	w.Hooks.ExplainFailure = w.explainer.DetailsFor
	w.Hooks.AddFailureContext = func(f *result.Failure) { w.explainer.AddLogContext(f, w.isCheckingEarlierLog()) }
	w.Hooks.DescribeState = w.describeState
	w.StartCheckers(runView{w.View(), w})
	if p.Load != nil {
		w.loadCluster = w.newLoad()
		return w
	}
	w.StartServers()
	w.Pool.StartClients()
	w.ScheduleFaults()
	w.Pool.ScheduleSends()
	return w
}

func (w *World) describeState() string {
	text := w.Dump() + w.Pool.DumpClients()
	if w.loadCluster != nil {
		text += strings.Join(w.loadCluster.State(), "\n") + "\n"
	}
	return text
}

// runView implements view.World. It adds what the cluster doesn't know to the cluster's own view.
type runView struct {
	cluster.View
	w *World
}

func (v runView) Clients() int { return len(v.w.Pool.Clients) }

func (v runView) Bucket(place string) *disk.Folder { return v.w.Files.FolderAt(place) }

func (v runView) HasUnreadResponses(s *view.Server, since time.Duration) bool {
	return v.w.Pool.HasUnreadResponses(v.w.Server(s.ID), since)
}

func (v runView) LivenessPhase() (nth int, settled bool) {
	return len(v.w.ExilesByPhase()), v.w.living != nil && v.w.living.leader != 0
}
