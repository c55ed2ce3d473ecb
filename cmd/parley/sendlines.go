package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"parley/realnet"
)

// lineSender sends each line of standard input: many at once, in order. What asks for patience gets it; at anything else
// it stops, and says which lines were sent.
type lineSender struct {
	*seat
	sending
	input  <-chan inputLine // nil: no more is read
	window int              // how many may be under way

	waiting  []*outLine // read, and not on their way: the first goes next
	flying   []*outLine // on their way, in order
	returned []*outLine // refused because the queue is full; they go again when flying is empty
	again    <-chan time.Time
	full     time.Time // since when the queue is full; zero: it is not

	last    int // number of the last line that was not empty
	empty   int
	sent    spans
	unknown spans
	failed  *problem // why it stops
	at      int      // and at which line
}

// mostLines is how many lines are under way at most.
const mostLines = 32

// inputLine is a line of standard input, or why there are no more.
type inputLine struct {
	number int
	text   string
	err    error
}

// outLine is a line to be sent.
type outLine struct {
	inputLine
	before int // number of the line before it that was not empty
	done   chan realnet.Outcome
}

func sendLines(ctx context.Context, s *seat, o sending) error {
	input := make(chan inputLine)
	go readLines(ctx, s.text(), input)
	l := &lineSender{seat: s, sending: o, input: input, window: mostLines}
	err := l.run(ctx)
	if l.empty > 0 {
		s.note("empty lines left out: %d", l.empty)
	}
	return err
}

func readLines(ctx context.Context, in *textReader, lines chan<- inputLine) {
	for n := 1; ; n++ {
		text, err := in.line()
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
		input, answer := l.input, chan realnet.Outcome(nil)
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
			l.waiting, l.returned = append(l.returned, l.waiting...), nil
		case <-ctx.Done():
			l.note("%s", l.story())
			return l.stopped(ctx)
		}
	}
	return l.verdict()
}

// take looks at a line of the input.
func (l *lineSender) take(in inputLine) {
	switch {
	case in.err == io.EOF:
		l.input = nil
	case in.err != nil:
		l.fail(in.number, &problem{exit: exitNoInput, text: "read standard input: " + cause(in.err)})
	case in.text == "":
		l.empty++
	default:
		if err := checkBody(in.text); err != nil {
			l.fail(in.number, err)
			return
		}
		l.waiting = append(l.waiting, &outLine{in, l.last, make(chan realnet.Outcome, 1)})
		l.last = in.number
	}
}

// start sends the first line that waits.
func (l *lineSender) start() {
	next := l.waiting[0]
	l.waiting, l.flying = l.waiting[1:], append(l.flying, next)
	l.link.Start(realnet.Request{Command: l.command(next.text), Timeout: l.patience, Patient: true,
		Done: func(out realnet.Outcome) { next.done <- out }})
}

// answered takes the answer to the first line under way.
func (l *lineSender) answered(out realnet.Outcome) {
	first := l.flying[0]
	l.flying = l.flying[1:]
	err := judge(out, details{name: l.to})
	var p *problem
	var unknown *realnet.UnknownError
	switch {
	case err == nil:
		l.sent.add(first)
		l.full = time.Time{}
		if len(l.returned) > 0 { // one before it was not: to send that now would change the order
			l.fail(l.returned[0].number, refusal(0, "E_QUEUE_FULL", details{name: l.to}))
		}
		l.seat.sent(l.to, first.text, out.Reply)
	case errors.As(err, &unknown):
		l.unknown.add(first)
		l.fail(first.number, err)
	case errors.As(err, &p) && p.code == "E_QUEUE_FULL" && l.failed == nil && (l.full.IsZero() || time.Since(l.full) < l.patience):
		l.returned = append(l.returned, first)
		if l.full.IsZero() {
			l.full = time.Now()
		}
	default:
		l.fail(first.number, err)
	}
	if len(l.flying) == 0 && len(l.returned) > 0 {
		l.window = 1 // so that none is accepted behind one that is not
		l.again = time.After(min(l.patience/10, time.Second))
	}
}

// fail stops it: nothing more is read or sent, and what is under way gets its answers. The first reason counts.
func (l *lineSender) fail(line int, err error) {
	l.input, l.waiting, l.returned = nil, nil, nil
	if l.failed == nil {
		l.failed, l.at = asProblem(err), line
	}
}

// verdict says at which line it stopped, and what became of the others.
func (l *lineSender) verdict() error {
	if l.failed == nil {
		return nil
	}
	p := *l.failed
	p.line = l.at
	p.text = fmt.Sprintf("stopped at line %d: %s\n%s", l.at, p.text, l.story())
	if p.code == "E_TOO_LARGE" {
		p.hint = "split it"
	}
	if len(l.unknown) > 0 {
		p.exit, p.class, p.hint = exitUnknown, "unknown", "parley outbox retry settles what is not known; to send those lines again would be new messages"
	}
	return &p
}

// story says which lines were sent.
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

// spans are numbers of lines, in order; empty lines between two others are no gap.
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
