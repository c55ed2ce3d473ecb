package cli

import (
	"context"
	"errors"
	"fmt"
	goio "io"
	"os"
	"strings"

	"golang.org/x/term"

	"parley/cmd/internal/textio"
)

// TerminalOf gives the descriptor of standard input, if that is a terminal.
func TerminalOf(io Stdio) (fd int, ok bool) {
	f, ok := io.In.(*os.File)
	if !ok {
		return 0, false
	}
	return int(f.Fd()), term.IsTerminal(int(f.Fd()))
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

// Remarks returns standard error if that is a terminal, and otherwise a writer that discards. It is for what a success
// has to say beside its result, other than warnings: cron mails all that a command writes there.
func Remarks(io Stdio) goio.Writer {
	if isTerminal(io.Err) {
		return io.Err
	}
	return goio.Discard
}

// PromptLine reads a line of standard input. At a terminal it shows the prompt, and hides a secret.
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
			defer term.Restore(fd, state) // after Ctrl+C, too
			read = func() (string, error) {
				line, err := term.ReadPassword(fd)
				return string(line), err
			}
		}
	}
	var line string
	done := make(chan error, 1)
	go func() { // ends with the process at the latest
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
		return "", errors.New("interrupted: nothing was changed")
	}
}

// NewPassword asks twice at a terminal, and else takes the first line of standard input that is not
// empty, as parley does.
func NewPassword(ctx context.Context, io Stdio, name string) (string, error) {
	password, err := PromptLine(ctx, io, "New password for "+name+": ", true)
	if err != nil {
		return "", err
	}
	if fault, hint := textio.Check(password); fault != "" {
		return "", &Error{ExitNo, errors.New("the password " + fault), hint}
	}
	if _, typed := TerminalOf(io); !typed {
		if strings.TrimSpace(password) != password {
			fmt.Fprintln(io.Err, "the password begins or ends with a space, which is taken as part of it")
		}
		return password, nil
	}
	again, err := PromptLine(ctx, io, "Again: ", true)
	if err == nil && again != password {
		err = errors.New("the passwords differ: nothing was changed")
	}
	return password, err
}

// ReadToken gives a token as it is, or reads it from standard input if it is "-".
func ReadToken(token string, io Stdio) (string, error) {
	if token != "-" {
		return token, nil
	}
	token, err := textio.NewReader(io.In).Token(io.Err, "Token: ")
	if errors.Is(err, goio.EOF) {
		return "", &Error{ExitNo, errors.New("read the token: the input has none"),
			"run this in a terminal and paste the token when it asks, or pipe the token in"}
	}
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	return token, nil
}
