package world

import (
	"fmt"

	"parley/sim/internal/record"
	"parley/sim/internal/service"
	"parley/sim/plan"
)

// Epilogue runs the final phase, which consists of every scenario that is due. All checkers stay active. The clients'
// history is already closed, so the servers record the calls instead, in a new history whenever a scenario replaces the
// log.
func (w *World) Epilogue() {
	var first, rest []*Epilogue
	for _, f := range w.features {
		switch e := f.Epilogue; {
		case e == nil || !e.Due(w):
		case e.First:
			first = append(first, e)
		default:
			rest = append(rest, e)
		}
	}
	due := append(first, rest...)
	if w.Failed() || w.Atlas.Excused() || len(due) == 0 {
		return
	}
	w.Pool.StopClients()
	w.closeHistory()
	complete := w.History
	w.History = record.Recorder{}
	defer func() { w.History = complete }()
	w.recordEpilogue()
	w.FinishChanges() // a learner that was just repaired may still be waiting for promotion
	for _, e := range due {
		if !w.Failed() {
			e.Run(w)
		}
	}
	w.endRecording()
}

// RecordScenarioStep records the epilogue's next action for failure reports and timelines, which show it as a fault
// without an ID.
func (w *World) RecordScenarioStep(format string, args ...any) {
	w.BeginStep("epilogue", -1)
	w.RecordFault(plan.Fault{Kind: plan.FaultKind(fmt.Sprintf(format, args...))})
}

// FoundCluster replaces the cluster with a new one that follows plan p, and starts its servers on empty disks.
func (w *World) FoundCluster(p plan.Plan) {
	w.SwitchPlan(p)
	w.Files.Reset()
	w.Push.Reset()
	w.Pool.Reset()
	w.ForgetServers()
	w.ReplaceLog(w.Checks.ClusterCreated)
	w.Push.ForgetEndpoint(w.Push.Subscription(service.PushHosts()[0], "s1").Endpoint) // one of the endpoints that users share
	w.StartEmpty()
}

// ForgetServers resets what the services and clients know about each server, because all servers are being replaced.
func (w *World) ForgetServers() {
	w.Files.ForgetVolumes()
	w.Pool.ForgetConnections()
}

// recordEpilogue starts a new history from the current log.
func (w *World) recordEpilogue() {
	w.ServerRecorder = record.NewServerRecorder(w.historyMeta(), w.Checks)
}

// ReplaceLog ends the current history, calls replace to truncate or empty the checkers' log, and starts the next
// history.
func (w *World) ReplaceLog(replace func()) {
	w.endRecording()
	replace()
	w.logGeneration++
	w.recordEpilogue()
}

// endRecording ends the current history, and keeps it if any device got a response.
func (w *World) endRecording() {
	r := w.ServerRecorder
	w.ServerRecorder = nil
	if r == nil || w.Failed() || r.CallCount() == 0 {
		return
	}
	h := epilogueHistory{calls: r.CallCount(), logGeneration: w.logGeneration}
	h.History = r.Finish(w.Checks)
	w.epilogueHistories = append(w.epilogueHistories, h)
}
