package cluster

import (
	"context"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/render"
	"parley/core/replica"
)

// Job is what a single command and its verb in line mode have in common.
type Job func(context.Context, *Session) (JobResult, error)

// JobResult is what a job has to tell.
type JobResult struct {
	Lines []JobLine
	Notes []string // what is not data
	Pos   uint64   // of the command that the cluster decided; 0: the job only read

	UnreadFrom event.MessageID // the job has marked a conversation as unread from this message on; zero: it has not

	Failed error // why the job did only a part. It is told after the lines
}

// JobLine is one line of a result.
type JobLine struct {
	Object any    // for --json
	Text   string // for people; empty: nothing
}

// Add appends a line.
func (r *JobResult) Add(object any, text string) {
	r.Lines = append(r.Lines, JobLine{object, text})
}

// AddMessages appends messages with their numbers.
func (r *JobResult) AddMessages(p render.Painter, list []event.Event) {
	for i := range list {
		r.Add(render.EventObject(&list[i]), p.HistoryLine(&list[i]))
	}
}

// Decided is the result of a command that the cluster has applied.
func Decided(reply replica.Reply, object any, text string) JobResult {
	return JobResult{Lines: []JobLine{{object, text}}, Pos: uint64(reply.Pos.Index)}
}
