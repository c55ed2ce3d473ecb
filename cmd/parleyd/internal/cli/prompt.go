package cli

import (
	"context"
	"errors"
	"fmt"
	goio "io"
	"os"
	"strings"

	"golang.org/x/term"

	"parley/internal/terminal/textio"
	"parley/internal/text/textfile"
)

// TerminalOf returns the file descriptor of standard input, and reports whether it is a terminal.
func TerminalOf(io Stdio) (fd int, ok bool) {
	f, ok := io.In.(*os.File)
	if !ok {
		return 0, false
	}
	return int(f.Fd()), term.IsTerminal(int(f.Fd()))
}

// ReopenTerminal returns streams for prompts, for a command that reads data from standard input. They read from the
// controlling terminal if there is one and standard error shows the prompts. done closes it.
func ReopenTerminal(io Stdio) (prompts Stdio, done func()) {
	if _, isTyped := TerminalOf(io); isTyped || !isTerminal(io.Err) {
		return io, func() {}
	}
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return io, func() {}
	}
	io.In = terminal
	return io, func() { _ = terminal.Close() }
}

// OnScreen reports whether standard output is a terminal.
func OnScreen(io Stdio) bool { return isTerminal(io.Out) }

func isTerminal(w goio.Writer) bool {
	if inPod, is := w.(podWriter); is {
		w = inPod.to
	}
	f, isFile := w.(*os.File)
	return isFile && term.IsTerminal(int(f.Fd()))
}

// Remarks returns standard error if it is a terminal, and io.Discard otherwise. Use it for informational notes from a
// successful command, but not for warnings. The notes are suppressed because cron emails everything that a command
// writes to standard error.
func Remarks(io Stdio) goio.Writer {
	if isTerminal(io.Err) {
		return io.Err
	}
	return goio.Discard
}

// PromptLine reads a line from standard input. At a terminal, it first shows prompt, and disables echo if secret is
// set.
func PromptLine(ctx context.Context, io Stdio, prompt string, secret bool) (string, error) {
	in := textio.NewReader(io.In)
	read := in.Line
	if secret {
		read = in.Password
	}
	if fd, ok := TerminalOf(io); ok {
		fmt.Fprint(io.Err, prompt)
		if secret {
			state, err := term.GetState(fd)
			if err != nil {
				return "", err
			}
			defer fmt.Fprintln(io.Err)
			defer term.Restore(fd, state) // restores echo even after Ctrl+C
			read = func() (string, error) {
				line, err := term.ReadPassword(fd)
				return string(line), err
			}
		}
	}
	var line string
	done := make(chan error, 1)
	// The read can't be cancelled, so this goroutine may live until the process exits.
	go func() {
		var err error
		line, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil && err != goio.EOF {
			return "", fmt.Errorf("read standard input: %w", err)
		}
		return line, nil
	case <-ctx.Done():
		return "", errors.New("interrupted; nothing was changed")
	}
}

// NewPassword reads a new password. At a terminal, it prompts twice. Otherwise it reads the first non-empty line of
// standard input, as the parley client does.
func NewPassword(ctx context.Context, io Stdio, name string) (string, error) {
	password, err := PromptLine(ctx, io, "New password for "+name+": ", true)
	if err != nil {
		return "", err
	}
	if fault, hint := textfile.Check(password); fault != "" {
		return "", &Error{ExitNo, errors.New("the password " + fault), hint}
	}
	if _, typed := TerminalOf(io); !typed {
		if strings.TrimSpace(password) != password {
			fmt.Fprintln(io.Err, "warning: the password begins or ends with a space, which counts as part of it")
		}
		return password, nil
	}
	again, err := PromptLine(ctx, io, "Repeat the password: ", true)
	if err == nil && again != password {
		err = errors.New("the passwords don't match; nothing was changed")
	}
	return password, err
}

// ReadToken returns token unchanged, or reads the token from standard input if it is "-".
func ReadToken(token string, io Stdio) (string, error) {
	if token != "-" {
		return token, nil
	}
	token, err := textio.NewReader(io.In).Token(io.Err, "Token: ")
	if errors.Is(err, goio.EOF) {
		return "", &Error{ExitNo, errors.New("no token found on standard input"),
			"run this in a terminal and paste the token at the prompt, or pipe it to standard input"}
	}
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	return token, nil
}

// SharesScreen reports whether standard output and standard error are both terminals, so that an error needn't repeat
// what the output says.
func SharesScreen(std Stdio) bool { return isTerminal(std.Out) && isTerminal(std.Err) }
