// Package app holds the context of one parley invocation: its standard streams, its settings, the servers that it may
// contact, and its signal and exit handling.
package app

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
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/textinput"
	"parley/realnet/client"
	"parley/realnet/recording"
	"parley/realnet/trust"
)

// App holds a command's dependencies on the outside world, so that tests can replace them.
type App struct {
	Stdin  io.Reader
	Stdout io.Writer
	Stderr io.Writer
	Getenv func(string) string
	Dial   dialer
	// Agent is the program's name and version, which the servers log.
	Agent string

	Settings Settings
	Dirs     profile.Dirs
	// Keyring holds the trusted public keys of the servers in Settings.
	Keyring *trust.Keyring
	// Commands lists the commands that use a terminal profile, such as "parley room join".
	Commands []string
	// Started is set when the command begins to run. Later errors are not treated as usage errors.
	Started bool
	// Committed is set once the cluster has committed a command. From then on, a failure to write the recorded operation
	// history is only a warning, because the command has taken effect.
	Committed atomic.Bool
	// noFeed holds the error with which a server rejected this client's subscription to its event feed because a limit
	// was reached. It is nil if that has not happened.
	noFeed   atomic.Pointer[client.LimitError]
	recorder *recording.Recorder
	input    *textinput.Reader // wraps Stdin; created on first use

	// UntrustedKey is set by the session while a server presents an untrusted key, as it does after a restore. Its hint
	// and exit code replace the generic ones if the command times out.
	UntrustedKey atomic.Pointer[problem.Error]

	// PasswordFlaw describes a possible mistake in the password that was read. It becomes the hint if the cluster
	// rejects the password.
	PasswordFlaw string
}

// Run runs a command, reports its error and returns the exit code. The first SIGINT, SIGTERM or SIGHUP cancels the
// command's context, and the second terminates the process.
func (a *App) Run(ctx context.Context, command func(context.Context) error) int {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	go func() {
		select {
		case s := <-signals:
			signal.Stop(signals)
			cancel(signalError{s})
		case <-ctx.Done():
		}
	}()
	err := command(ctx)
	if recorded := a.stopRecording(); a.Committed.Load() {
		a.Warn("the recorded history is incomplete", recorded)
	} else {
		err = errors.Join(err, recorded)
	}
	return a.reportError(ctx, err)
}

// reportError prints err to stderr, and also to stdout with --json. It returns the exit code.
func (a *App) reportError(ctx context.Context, err error) int {
	if err == nil {
		return exit.OK
	}
	p := &problem.Error{}
	var by signalError
	switch {
	case errors.Is(err, syscall.EPIPE): // the reader of our output closed the pipe
		if errors.As(err, &p) {
			return p.Exit
		}
		return exit.OK
	case errors.Is(err, context.Canceled) && errors.As(context.Cause(ctx), &by):
		err = errorForSignal(by, err)
	case !a.Started && !errors.As(err, &p):
		err = problem.Usage("%s", err)
	}
	p = problem.From(err)
	if limit := a.noFeed.Load(); limit != nil && errors.Is(err, context.DeadlineExceeded) {
		p.Text = limit.Error()
		p.Hint = fewerFeeds
	}
	if strings.HasPrefix(p.Hint, "run parley status") {
		p.Hint += a.serverSourceHint()
		if cause := a.UntrustedKey.Load(); cause != nil {
			p.Hint = cause.Hint
		}
	}
	if a.UntrustedKey.Load() != nil && p.Exit == exit.NotApplied { // a retry would meet the same key
		p.Exit = exit.Protocol
	}
	p.Hint = a.Complete(p.Hint)
	if p.Code == "E_BAD_PASSWORD" && a.PasswordFlaw != "" {
		p.Hint = strings.TrimSuffix(a.PasswordFlaw+". Otherwise: "+p.Hint, ". Otherwise: ")
	}
	if a.Settings.JSON && !p.Quiet {
		_ = render.PrintJSON(a.Stdout, render.ProblemObject(p))
	}
	return a.Report(p)
}

// Report prints p and its hint to standard error, and returns the exit code.
func (a *App) Report(p *problem.Error) int { return problem.Report(a.Stderr, p) }

// Terminal returns stdin and stdout. ok is true if both are terminals that can redraw a line.
func (a *App) Terminal() (in, out *os.File, ok bool) {
	in, ok1 := a.Stdin.(*os.File)
	out, ok2 := a.Stdout.(*os.File)
	areTerminals := ok1 && ok2 && term.IsTerminal(int(in.Fd())) && term.IsTerminal(int(out.Fd()))
	ok = areTerminals && a.Getenv("TERM") != "dumb"
	return in, out, ok
}

// StdinIsTerminal reports whether standard input is a terminal of any kind, including a dumb one.
func (a *App) StdinIsTerminal() bool {
	in, ok := a.Stdin.(*os.File)
	return ok && term.IsTerminal(int(in.Fd()))
}

// StdoutIsTerminal reports whether standard output is a terminal.
func (a *App) StdoutIsTerminal() bool {
	out, ok := a.Stdout.(*os.File)
	return ok && term.IsTerminal(int(out.Fd()))
}

// StderrIsTerminal reports whether standard error is a terminal.
func (a *App) StderrIsTerminal() bool {
	out, ok := a.Stderr.(*os.File)
	return ok && term.IsTerminal(int(out.Fd()))
}

// Painter returns the formatter for standard output.
func (a *App) Painter() render.Painter {
	terminal := a.StdoutIsTerminal()
	p := render.NewPainter(a.Settings.color, terminal, a.Getenv)
	p.Flags = a.Settings.connectionFlags(true)
	if terminal && !a.Settings.Plain && !a.Settings.JSON {
		return p.ForHumans()
	}
	return p
}

// Print writes a line of data to standard output.
func (a *App) Print(format string, args ...any) error {
	_, err := fmt.Fprintf(a.Stdout, format+"\n", args...)
	return err
}

// Note writes an informational message to standard error, unless -q is set. Any parley commands in the format string
// are completed with this invocation's flags, as in Complete.
func (a *App) Note(format string, args ...any) {
	if a.Settings.Quiet {
		return
	}
	fmt.Fprintln(a.Stderr, noteLine(fmt.Sprintf(a.complete(format, "%%"), args...)))
}

// noteLine adds the program's name to a note, unless the note is a complete sentence or an item of a list.
func noteLine(text string) string {
	first, _ := utf8.DecodeRuneInString(text)
	if unicode.IsUpper(first) || strings.HasSuffix(text, ".") || strings.HasPrefix(text, "  ") {
		return text
	}
	return "parley: " + text
}

// Show prints object if --json is set. Otherwise it prints line, unless line is empty.
func (a *App) Show(object any, line string) error {
	switch {
	case a.Settings.JSON:
		return render.PrintJSON(a.Stdout, object)
	case line == "":
		return nil
	}
	return a.Print("%s", line)
}

// ShowDone prints the result of a committed command. A failure to print is only a warning, because the command has
// already taken effect.
func (a *App) ShowDone(object any, line string) {
	if err := a.Show(object, line); !errors.Is(err, syscall.EPIPE) {
		a.Warn("the command succeeded, but its result could not be printed", err)
	}
}

// Warn prints a warning about a local error that does not affect the command's outcome. It does nothing if err is nil.
func (a *App) Warn(what string, err error) {
	if err != nil {
		fmt.Fprintf(a.Stderr, "parley: warning: %s: %s\n", what, safe.Text(err.Error()))
	}
}

// Input returns the text reader for standard input. All callers must share it, because it may buffer input.
func (a *App) Input() *textinput.Reader {
	if a.input == nil {
		a.input = textinput.NewReader(a.Stdin)
	}
	return a.input
}

// ReadLine reads one line of standard input.
func (a *App) ReadLine() (string, error) { return a.Input().Line() }

// Prompt reads a line of standard input. It prints the question first if standard input is a terminal.
func (a *App) Prompt(ctx context.Context, question string) (string, error) {
	line, err := a.PromptVerbatim(ctx, question)
	return strings.TrimSpace(line), err
}

// PromptVerbatim is like Prompt, but keeps the spaces around the answer.
func (a *App) PromptVerbatim(ctx context.Context, question string) (string, error) {
	if a.StdinIsTerminal() {
		fmt.Fprint(a.Stderr, question)
	}
	return awaitAnswer(ctx, question, a.ReadLine)
}

// PromptToken is like Prompt, but reads an invite, which an email client may have wrapped over several lines.
func (a *App) PromptToken(ctx context.Context, question string) (string, error) {
	token, err := awaitAnswer(ctx, question, func() (string, error) { return a.Input().Token(a.Stderr, question) })
	return strings.TrimSpace(token), err
}

func awaitAnswer(ctx context.Context, question string, read func() (string, error)) (string, error) {
	var line string
	done := make(chan error, 1)
	go func() { // may stay blocked until the process exits
		var err error
		line, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		if errors.Is(err, io.EOF) {
			err = problem.Usage("standard input ended at the prompt %q", strings.TrimSpace(question))
		}
		return line, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// Confirm asks a yes/no question and returns an error unless the user answers yes.
func (a *App) Confirm(ctx context.Context, question string) error {
	answer, err := a.Prompt(ctx, question+" [y/N] ")
	if answer = strings.ToLower(answer); err == nil && answer != "y" && answer != "yes" {
		return &problem.Error{Exit: exit.No, Text: "cancelled; nothing was sent"}
	}
	return err
}
