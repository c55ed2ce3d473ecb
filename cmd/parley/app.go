package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"

	"golang.org/x/term"

	"parley/realnet"
	"parley/realnet/recording"
)

// app is what every command needs of the world, so that a test can give it another one.
type app struct {
	stdin  io.Reader
	stdout io.Writer
	stderr io.Writer
	getenv func(string) string
	dial   dialer

	settings settings
	places   places
	keyring  *realnet.Keyring                   // of the servers in settings
	started  bool                               // a command has begun: errors from here on are not about usage
	decided  atomic.Bool                        // the cluster has decided a command: no trouble here changes that
	noFeed   atomic.Pointer[realnet.LimitError] // why a server refused the feed
	recorder *recording.Recorder
	input    *textReader // of stdin, once somebody reads text from it
}

// run runs a command, reports its error and returns the exit code. The first SIGINT, SIGTERM or SIGHUP cancels what runs, the second
// ends the process.
func (a *app) run(ctx context.Context, command func(context.Context) error) int {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	go func() {
		select {
		case s := <-signals:
			signal.Stop(signals)
			cancel(signalled{s})
		case <-ctx.Done():
		}
	}()
	err := command(ctx)
	if recorded := a.stopRecording(); a.decided.Load() {
		a.warn("the recorded history is incomplete", recorded)
	} else {
		err = errors.Join(err, recorded)
	}
	return a.end(ctx, err)
}

// end reports what went wrong, on stderr and with --json on stdout, and gives the exit code.
func (a *app) end(ctx context.Context, err error) int {
	if err == nil {
		return exitOK
	}
	p := &problem{}
	var by signalled
	switch {
	case errors.Is(err, syscall.EPIPE): // who read us has seen enough
		if errors.As(err, &p) {
			return p.exit
		}
		return exitOK
	case errors.Is(err, context.Canceled) && errors.As(context.Cause(ctx), &by):
		err = stopped(by, err)
	case !a.started && !errors.As(err, &p):
		err = usage("%s", err)
	}
	p = asProblem(err)
	if limit := a.noFeed.Load(); limit != nil && errors.Is(err, context.DeadlineExceeded) {
		p.text, p.hint = limit.Error(), fewerFeeds
	}
	if strings.HasPrefix(p.hint, "parley status") {
		p.hint += a.whoseServers()
	}
	if a.settings.json && !p.quiet {
		printJSON(a.stdout, problemShape(p))
	}
	return report(a.stderr, p)
}

// terminal is stdin and stdout, if both are one that can redraw a line.
func (a *app) terminal() (in, out *os.File, ok bool) {
	in, ok1 := a.stdin.(*os.File)
	out, ok2 := a.stdout.(*os.File)
	ok = ok1 && ok2 && term.IsTerminal(int(in.Fd())) && term.IsTerminal(int(out.Fd())) && a.getenv("TERM") != "dumb"
	return in, out, ok
}

// typedAt reports whether a person sits at standard input, at whatever kind of terminal.
func (a *app) typedAt() bool {
	in, ok := a.stdin.(*os.File)
	return ok && term.IsTerminal(int(in.Fd()))
}

func (a *app) painter() painter {
	out, ok := a.stdout.(*os.File)
	terminal := ok && term.IsTerminal(int(out.Fd()))
	p := newPainter(a.settings.color, terminal, a.getenv)
	p.quotes = terminal && !a.settings.plain && !a.settings.json
	return p
}

// print writes data, note everything else; -q leaves the latter out.
func (a *app) print(format string, args ...any) error {
	_, err := fmt.Fprintf(a.stdout, format+"\n", args...)
	return err
}

func (a *app) note(format string, args ...any) {
	if !a.settings.quiet {
		fmt.Fprintf(a.stderr, "parley: "+format+"\n", args...)
	}
}

// show prints an object with --json, and otherwise the line, if there is one.
func (a *app) show(object any, line string) error {
	switch {
	case a.settings.json:
		return printJSON(a.stdout, object)
	case line == "":
		return nil
	}
	return a.print("%s", line)
}

// told shows what came of a command that the cluster has decided. If it cannot be printed, it is done all the same.
func (a *app) told(object any, line string) {
	if err := a.show(object, line); !errors.Is(err, syscall.EPIPE) {
		a.warn("it is done, but the result cannot be printed", err)
	}
}

// warn tells of trouble on this machine that does not change what a command has done.
func (a *app) warn(what string, err error) {
	if err != nil {
		fmt.Fprintf(a.stderr, "parley: warning: %s: %s\n", what, safe(err.Error()))
	}
}

// text is standard input as text. All who read it share one reader, which may be ahead of them.
func (a *app) text() *textReader {
	if a.input == nil {
		a.input = newTextReader(a.stdin)
	}
	return a.input
}

// line reads one line of standard input.
func (a *app) line() (string, error) { return a.text().line() }

// prompt reads a line of standard input, and asks for it if a person sits there.
func (a *app) prompt(ctx context.Context, question string) (string, error) {
	if a.typedAt() {
		fmt.Fprint(a.stderr, question)
	}
	var line string
	done := make(chan error, 1)
	go func() { // ends with the process at the latest
		var err error
		line, err = a.line()
		done <- err
	}()
	select {
	case err := <-done:
		if errors.Is(err, io.EOF) {
			err = usage("standard input ended before an answer to %q", strings.TrimSpace(question))
		}
		return strings.TrimSpace(line), err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// confirm is an error unless the person says yes.
func (a *app) confirm(ctx context.Context, question string) error {
	answer, err := a.prompt(ctx, question+" (y/n) ")
	if answer = strings.ToLower(answer); err == nil && answer != "y" && answer != "yes" {
		return &problem{exit: exitNo, text: "not confirmed: nothing was sent"}
	}
	return err
}
