package record

import (
	"io"

	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/sim/internal/check"
)

// AddOperatorCommands adds the commands that no client waits for to the history, at the moment at which they commit.
func (r *Recorder) AddOperatorCommands(k *check.Checks) {
	for _, c := range k.TakeOperatorCommands() {
		if !r.closed {
			r.procs++
			reply := &replica.Reply{Class: session.Applied, Pos: replica.Pos{Index: c.At}, Result: c.Result}
			r.Answer(r.Begin(r.procs, c.Call), reply)
		}
	}
}

// Reserve preallocates space for the given number of events.
func (r *Recorder) Reserve(events int) { r.h.Events = make([]lin.Event, 0, events) }

// StreamTo makes the recorder write the history to a file as it grows.
func (r *Recorder) StreamTo(file io.Writer, meta lin.Meta) { r.out = lin.NewEncoder(file, meta) }

// WriteRest writes the remaining events to the file, and returns the first error of any write.
func (r *Recorder) WriteRest() error {
	r.write(r.Len())
	return r.err
}

// NewProcess allocates a process ID. Each concurrent operation needs its own.
func (r *Recorder) NewProcess() uint64 {
	r.procs++
	return r.procs
}

// Finish ends the history.
func (r *Recorder) Finish() {
	r.closed = true
	r.end()
}

// Closed reports whether Finish was called.
func (r *Recorder) Closed() bool { return r.closed }

// Len returns the number of events, including those that are in the file.
func (r *Recorder) Len() int { return r.written + len(r.h.Events) }

// Contents returns the part of the history that is in memory.
func (r *Recorder) Contents() *lin.History { return &r.h }

// IsUnknown reports whether the operation's outcome was recorded as unknown.
func (o *Operation) IsUnknown() bool { return o.info }

// IsDone reports whether the operation's outcome is final.
func (o *Operation) IsDone() bool { return o.done }
