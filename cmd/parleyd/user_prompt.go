package main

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

// terminalOf gives the descriptor of standard input, if that is a terminal.
func terminalOf(io stdio) (fd int, ok bool) {
	f, ok := io.in.(*os.File)
	if !ok {
		return 0, false
	}
	return int(f.Fd()), term.IsTerminal(int(f.Fd()))
}

// promptLine reads a line of standard input. At a terminal it shows the prompt, and hides a secret.
func promptLine(ctx context.Context, io stdio, prompt string, secret bool) (string, error) {
	in := textio.NewReader(io.in)
	read := in.Line
	if secret {
		read = in.Password
	}
	if fd, ok := terminalOf(io); ok {
		fmt.Fprint(io.err, prompt)
		if secret {
			state, err := term.GetState(fd)
			if err != nil {
				return "", err
			}
			defer fmt.Fprintln(io.err)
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

// newPassword asks twice at a terminal, and else takes the first line of standard input that is not empty, as parley does.
func newPassword(ctx context.Context, io stdio, name string) (string, error) {
	password, err := promptLine(ctx, io, "New password for "+name+": ", true)
	if err != nil {
		return "", err
	}
	if fault, hint := textio.Check(password); fault != "" {
		return "", &exitError{exitNo, errors.New("the password " + fault), hint}
	}
	if _, typed := terminalOf(io); !typed {
		if strings.TrimSpace(password) != password {
			fmt.Fprintln(io.err, "the password begins or ends with a space, which is taken as part of it")
		}
		return password, nil
	}
	again, err := promptLine(ctx, io, "Again: ", true)
	if err == nil && again != password {
		err = errors.New("the passwords differ: nothing was changed")
	}
	return password, err
}

func confirmDeletion(ctx context.Context, io stdio, name string) error {
	if _, typed := terminalOf(io); !typed {
		return &exitError{exitUsage, errors.New("deleting an account cannot be undone"), "add --yes to do it; parleyd user suspend NAME can be undone"}
	}
	answer, err := promptLine(ctx, io, "This cannot be undone. Type the name to delete "+name+": ", false)
	if err == nil && !strings.EqualFold(strings.TrimSpace(answer), name) {
		err = errors.New("that is not the name: nothing was changed")
	}
	return err
}

// readToken gives a token as it is, or reads it from standard input if it is "-".
func readToken(token string, io stdio) (string, error) {
	if token != "-" {
		return token, nil
	}
	token, err := textio.NewReader(io.in).Token(io.err, "Token: ")
	if errors.Is(err, goio.EOF) {
		return "", &exitError{exitNo, errors.New("read the token: the input has none"), "run this in a terminal and paste the token when it asks, or pipe the token in"}
	}
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	return token, nil
}
