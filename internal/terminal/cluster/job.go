package cluster

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/render"
)

// Job is the implementation that a one-shot command shares with its line mode equivalent.
type Job func(context.Context, *Session) (JobResult, error)

// JobResult is the output of a Job.
type JobResult struct {
	Lines []JobLine
	Notes []string // informational messages, as opposed to data
	Pos   uint64   // log position of the committed command, or 0 for a read-only job

	// UnreadFrom is the first message that the job marked as unread, or zero if there is none.
	UnreadFrom event.MessageID

	// Stopped is what the committed command has stopped or resumed, if its response says so.
	Stopped *chat.StopList

	// Failed is the error of a job that only partly succeeded. It is reported after Lines.
	Failed error
}

// JobLine is one line of a result.
type JobLine struct {
	Object any    // output with --json
	Text   string // human-readable output; may be empty
}

// Add appends a line.
func (r *JobResult) Add(object any, text string) {
	r.Lines = append(r.Lines, JobLine{object, text})
}

// AddMessages appends a line for each message, including its sequence number.
func (r *JobResult) AddMessages(p render.Painter, list []event.Event) {
	for i := range list {
		r.Add(render.EventObject(&list[i]), p.HistoryLine(&list[i]))
	}
}

// CommittedResult returns the result for a command that the cluster has applied.
func CommittedResult(reply replica.Reply, object any, text string) JobResult {
	return JobResult{Lines: []JobLine{{object, text}}, Pos: uint64(reply.Pos.Index), Stopped: reply.Stopped}
}
