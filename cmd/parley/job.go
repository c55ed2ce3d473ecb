package main

import (
	"context"

	"parley/core/replica"
)

// A job is what a command of the shell and its short form in line mode have in common.
type job func(context.Context, *seat) (jobResult, error)

// jobResult is what a job has to tell.
type jobResult struct {
	lines []jobLine
	notes []string // what is not data
	pos   uint64   // of the command that the cluster decided; 0: the job only read
}

// jobLine is one line of a result.
type jobLine struct {
	object any    // for --json
	text   string // for people; empty: nothing
}

// add appends a line.
func (r *jobResult) add(object any, text string) {
	r.lines = append(r.lines, jobLine{object, text})
}

// addMessages appends messages with their numbers.
func (r *jobResult) addMessages(p painter, list []event) {
	for i := range list {
		r.add(eventShape(&list[i]), p.historyLine(&list[i]))
	}
}

// decidedAs is the result of a command that the cluster has applied.
func decidedAs(reply replica.Reply, object any, text string) jobResult {
	return jobResult{lines: []jobLine{{object, text}}, pos: uint64(reply.Pos.Index)}
}
