package verbs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/textinput"
	"parley/realnet/client"
)

// lineSender sends each line of standard input as a message, pipelined and in order. It retries when the cluster
// applies backpressure. On any other error, it stops and reports which lines were sent.
type lineSender struct {
	*cluster.Session
	sending
	input  <-chan inputLine // nil once reading has stopped
	window int              // maximum number of lines in flight

	waiting []*outLine // read but not yet sent, in order
	flying  []*outLine // sent and awaiting a response, in order
	// toRetry holds the lines rejected because the queue was full. They are resent once inFlight is empty.
	returned []*outLine
	again    <-chan time.Time
	full     time.Time // zero if the queue is not full

	last    int // number of the last non-empty line
	empty   int
	sent    spans
	unknown spans
	failed  *problem.Error // first error, which stops the sender
	at      int            // number of the line that caused failed
}

// maxLinesInFlight is the initial size of the send window.
const mostLines = 32

// inputLine is a line of standard input, or the error that ended the input.
type inputLine struct {
	number int
	text   string
	err    error
}

// outLine is a line to be sent.
type outLine struct {
	inputLine
	before int // number of the previous non-empty line
	done   chan client.Outcome
}

func sendLines(ctx context.Context, s *cluster.Session, o sending) (err error) {
	if o.thread != 0 {
		if o.thread, err = rootOf(ctx, s, o); err != nil {
			return err
		}
	}
	input := make(chan inputLine)
	go readLines(ctx, s.Input(), input)
	l := &lineSender{Session: s, sending: o, input: input, window: mostLines}
	err = l.run(ctx)
	if l.empty > 0 {
		s.Note("empty lines left out: %d", l.empty)
	}
	return err
}

func readLines(ctx context.Context, in *textinput.Reader, lines chan<- inputLine) {
	for n := 1; ; n++ {
		text, err := in.Line()
		select {
		case lines <- inputLine{n, text, err}:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

func (l *lineSender) run(ctx context.Context) error {
	for l.input != nil || len(l.flying)+len(l.waiting)+len(l.returned) > 0 {
		for len(l.returned) == 0 && len(l.waiting) > 0 && len(l.flying) < l.window {
			l.start()
		}
		input := l.input
		answer := chan client.Outcome(nil)
		if len(l.waiting)+len(l.returned) > 0 {
			input = nil
		}
		if len(l.flying) > 0 {
			answer = l.flying[0].done
		}
		select {
		case in := <-input:
			l.take(in)
		case out := <-answer:
			l.answered(out)
		case <-l.again:
			l.waiting = append(l.returned, l.waiting...)
			l.returned = nil
		case <-ctx.Done():
			l.Note("%s", l.story())
			return l.Stopped(ctx)
		}
	}
	return l.verdict()
}

// acceptLine validates a line of input and queues it for sending.
func (l *lineSender) take(in inputLine) {
	switch {
	case in.err == io.EOF:
		l.input = nil
	case in.err != nil:
		l.fail(in.number, &problem.Error{Exit: exit.NoInput, Text: "read standard input: " + problem.Cause(in.err)})
	case in.text == "":
		l.empty++
	default:
		if err := textinput.CheckBody(in.text); err != nil {
			l.fail(in.number, err)
			return
		}
		l.waiting = append(l.waiting, &outLine{in, l.last, make(chan client.Outcome, 1)})
		l.last = in.number
	}
}

// start sends the first waiting line.
func (l *lineSender) start() {
	next := l.waiting[0]
	l.waiting = l.waiting[1:]
	l.flying = append(l.flying, next)
	l.Link.Start(client.Request{Command: l.command(next.text), Timeout: l.Timeout, Patient: true,
		Done: func(out client.Outcome) { next.done <- out }})
}

// mayWaitForQueue reports whether a line that was rejected by a full queue can be retried.
func (l *lineSender) mayWaitForQueue() bool {
	return l.failed == nil && (l.full.IsZero() || time.Since(l.full) < l.Timeout)
}

// handleOutcome processes the response to the oldest line in flight.
func (l *lineSender) answered(out client.Outcome) {
	first := l.flying[0]
	l.flying = l.flying[1:]
	err := problem.OfOutcome(out, problem.Details{Name: l.to})
	var p *problem.Error
	var unknown *client.UnknownError
	switch {
	case err == nil:
		l.sent.add(first)
		l.full = time.Time{}
		// An earlier line was rejected, and resending it now would reorder the messages.
		if len(l.returned) > 0 {
			l.fail(l.returned[0].number, problem.Refusal(0, "E_QUEUE_FULL", problem.Details{Name: l.to}))
		}
		l.Session.ShowSent(l.command(first.text), out.Reply)
	case errors.As(err, &unknown):
		l.unknown.add(first)
		l.fail(first.number, err)
	case errors.As(err, &p) && p.Code == "E_QUEUE_FULL" && l.mayWaitForQueue():
		l.returned = append(l.returned, first)
		if l.full.IsZero() {
			l.full = time.Now()
		}
	default:
		l.fail(first.number, err)
	}
	if len(l.flying) == 0 && len(l.returned) > 0 {
		// Send one line at a time, so that no line is accepted after an earlier one was rejected.
		l.window = 1
		l.again = time.After(min(l.Timeout/10, time.Second))
	}
}

// fail stops reading and sending, but lines in flight still get their responses. Only the first error is kept.
func (l *lineSender) fail(line int, err error) {
	l.input = nil
	l.waiting = nil
	l.returned = nil
	if l.failed == nil {
		l.failed = problem.From(err)
		l.at = line
	}
}

// finalError returns an error that says at which line the sender stopped and what happened to the other lines, or nil
// on success.
func (l *lineSender) verdict() error {
	if l.failed == nil {
		return nil
	}
	p := *l.failed
	p.Line = l.at
	p.Text = fmt.Sprintf("stopped at line %d: %s\n%s", l.at, p.Text, l.story())
	if p.Code == "E_TOO_LARGE" {
		p.Hint = "split it"
	}
	if len(l.unknown) > 0 {
		p.Exit = exit.Unknown
		p.Class = "unknown"
		p.Hint = "parley outbox retry settles what is not known; to send those lines again would be new messages"
	}
	return &p
}

// summary describes which lines were sent and which have an unknown outcome.
func (l *lineSender) story() string {
	unknown := slices.Clone(l.unknown)
	for _, o := range l.flying {
		unknown.add(o)
	}
	text := "no line was sent"
	if len(l.sent) > 0 {
		text = "sent: " + l.sent.String() + ", and nothing else"
	}
	if len(unknown) > 0 {
		text += "; not known yet: " + unknown.String()
	}
	return text
}

// lineRanges is an ordered list of inclusive line number ranges. Empty lines don't break a range.
type spans [][2]int

func (s *spans) add(l *outLine) {
	if n := len(*s); n > 0 && (*s)[n-1][1] == l.before {
		(*s)[n-1][1] = l.number
		return
	}
	*s = append(*s, [2]int{l.number, l.number})
}

func (s spans) String() string {
	text := ""
	for i, span := range s {
		switch {
		case i > 0:
			text += ", "
		case len(s) > 1 || span[0] < span[1]:
			text = "lines "
		default:
			text = "line "
		}
		text += fmt.Sprint(span[0])
		if span[0] < span[1] {
			text += fmt.Sprintf(" to %d", span[1])
		}
	}
	return text
}
