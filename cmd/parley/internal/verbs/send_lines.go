package verbs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/textinput"
	"parley/realnet/client"
)

// lineSender sends each line of standard input as a message, pipelined and in order. It retries when the cluster
// applies backpressure. On any other error, it stops and reports which lines were sent.
type lineSender struct {
	*cluster.Session
	sending
	input  <-chan inputLine // nil once reading has stopped
	window int              // maximum number of lines in flight

	waiting  []*outLine // read but not yet sent, in order
	inFlight []*outLine // sent and awaiting a response, in order
	// toRetry holds the lines rejected because the queue was full. They are resent once inFlight is empty.
	toRetry        []*outLine
	retryTimer     <-chan time.Time
	queueFullSince time.Time // zero if the queue is not full

	lastLine   int // number of the last non-empty line
	emptyLines int
	sent       lineRanges
	unknown    lineRanges
	failed     *problem.Error // first error, which stops the sender
	failedLine int            // number of the line that caused failed
}

// maxLinesInFlight is the initial size of the send window.
const maxLinesInFlight = 32

// inputLine is a line of standard input, or the error that ended the input.
type inputLine struct {
	number int
	text   string
	err    error
}

// outLine is a line to be sent.
type outLine struct {
	inputLine
	prevLine int // number of the previous non-empty line
	done     chan client.Outcome
}

func sendLines(ctx context.Context, s *cluster.Session, o sending) (err error) {
	if o.thread != 0 {
		if o.thread, err = rootOf(ctx, s, o); err != nil {
			return err
		}
	}
	input := make(chan inputLine)
	go readLines(ctx, s.Input(), input)
	l := &lineSender{Session: s, sending: o, input: input, window: maxLinesInFlight}
	err = l.run(ctx)
	if l.emptyLines > 0 {
		s.Note("empty lines skipped: %d", l.emptyLines)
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
	for l.input != nil || len(l.inFlight)+len(l.waiting)+len(l.toRetry) > 0 {
		for len(l.toRetry) == 0 && len(l.waiting) > 0 && len(l.inFlight) < l.window {
			l.start()
		}
		input := l.input
		answer := chan client.Outcome(nil)
		if len(l.waiting)+len(l.toRetry) > 0 {
			input = nil
		}
		if len(l.inFlight) > 0 {
			answer = l.inFlight[0].done
		}
		select {
		case in := <-input:
			l.acceptLine(in)
		case out := <-answer:
			l.handleOutcome(out)
		case <-l.retryTimer:
			l.waiting = append(l.toRetry, l.waiting...)
			l.toRetry = nil
		case <-ctx.Done():
			l.Note("%s", l.summary())
			return l.Stopped(ctx)
		}
	}
	return l.finalError()
}

// acceptLine validates a line of input and queues it for sending.
func (l *lineSender) acceptLine(in inputLine) {
	switch {
	case in.err == io.EOF:
		l.input = nil
	case in.err != nil:
		l.fail(in.number, &problem.Error{Exit: exit.NoInput, Text: "cannot read standard input: " + problem.Cause(in.err)})
	case in.text == "":
		l.emptyLines++
	default:
		if err := textinput.CheckBody(in.text); err != nil {
			l.fail(in.number, err)
			return
		}
		l.waiting = append(l.waiting, &outLine{in, l.lastLine, make(chan client.Outcome, 1)})
		l.lastLine = in.number
	}
}

// start sends the first waiting line.
func (l *lineSender) start() {
	next := l.waiting[0]
	l.waiting = l.waiting[1:]
	l.inFlight = append(l.inFlight, next)
	l.Link.Start(client.Request{Command: l.command(next.text), Timeout: l.Timeout, Patient: true,
		Done: func(out client.Outcome) { next.done <- out }})
}

// mayWaitForQueue reports whether a line that was rejected by a full queue can be retried.
func (l *lineSender) mayWaitForQueue() bool {
	return l.failed == nil && (l.queueFullSince.IsZero() || time.Since(l.queueFullSince) < l.Timeout)
}

// handleOutcome processes the response to the oldest line in flight.
func (l *lineSender) handleOutcome(out client.Outcome) {
	first := l.inFlight[0]
	l.inFlight = l.inFlight[1:]
	err := problem.OfOutcome(out, problem.Details{Name: l.to})
	var p *problem.Error
	var unknown *client.UnknownError
	switch {
	case err == nil:
		l.sent.add(first)
		l.queueFullSince = time.Time{}
		// An earlier line was rejected, and resending it now would reorder the messages.
		if len(l.toRetry) > 0 {
			l.fail(l.toRetry[0].number, problem.Refusal(0, "E_QUEUE_FULL", problem.Details{Name: l.to}))
		}
		l.Session.ShowSent(l.command(first.text), out.Reply)
	case errors.As(err, &unknown):
		l.unknown.add(first)
		l.fail(first.number, err)
	case errors.As(err, &p) && p.Code == "E_QUEUE_FULL" && l.mayWaitForQueue():
		l.toRetry = append(l.toRetry, first)
		if l.queueFullSince.IsZero() {
			l.queueFullSince = time.Now()
		}
	default:
		l.fail(first.number, err)
	}
	if len(l.inFlight) == 0 && len(l.toRetry) > 0 {
		// Send one line at a time, so that no line is accepted after an earlier one was rejected.
		l.window = 1
		l.retryTimer = time.After(min(l.Timeout/10, time.Second))
	}
}

// fail stops reading and sending, but lines in flight still get their responses. Only the first error is kept.
func (l *lineSender) fail(line int, err error) {
	l.input = nil
	l.waiting = nil
	l.toRetry = nil
	if l.failed == nil {
		l.failed = problem.From(err)
		l.failedLine = line
	}
}

// finalError returns an error that says at which line the sender stopped and what happened to the other lines, or nil
// on success.
func (l *lineSender) finalError() error {
	if l.failed == nil {
		return nil
	}
	p := *l.failed
	p.Line = l.failedLine
	p.Text = fmt.Sprintf("stopped at line %d: %s\n%s", l.failedLine, p.Text, l.summary())
	if p.Code == "E_TOO_LARGE" {
		p.Hint = "split it"
	}
	if len(l.unknown) > 0 {
		p.Exit = exit.Unknown
		p.Class = "unknown"
		p.Hint = "run parley outbox retry to complete the unconfirmed lines; sending them again could create duplicates"
	}
	return &p
}

// summary describes which lines were sent and which have an unknown outcome.
func (l *lineSender) summary() string {
	unknown := slices.Clone(l.unknown)
	for _, o := range l.inFlight {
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
type lineRanges [][2]int

func (s *lineRanges) add(l *outLine) {
	if n := len(*s); n > 0 && (*s)[n-1][1] == l.prevLine {
		(*s)[n-1][1] = l.number
		return
	}
	*s = append(*s, [2]int{l.number, l.number})
}

func (s lineRanges) String() string {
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
