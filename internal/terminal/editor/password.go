package editor

import (
	"context"
	"fmt"
	"io"
	"os"

	"golang.org/x/term"
)

// ReadPassword prompts for a password at the terminal. Input is not echoed, even after the process is suspended and
// resumed, and the terminal's mode is restored on return.
func ReadPassword(
	ctx context.Context, in *os.File, out io.Writer, prompt string, getenv func(string) string,
) (string, error) {
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return "", fmt.Errorf("open the terminal: %w", err)
	}
	enter := func() {
		_, _ = term.MakeRaw(int(in.Fd()))
		fmt.Fprint(out, "\r"+prompt)
	}
	leave := func() { _ = term.Restore(int(in.Fd()), before) }
	stop := keepTerminal(enter, leave, func() {})
	defer func() {
		stop()
		leave()
		fmt.Fprintln(out)
	}()
	fmt.Fprint(out, prompt)
	type answer struct {
		text string
		err  error
	}
	done := make(chan answer, 1)
	go func() {
		text, err := readSecret(in, newCharset(getenv))
		done <- answer{text, err}
	}()
	select {
	case a := <-done:
		return a.text, a.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// readSecret reads a line from a terminal in raw mode. It reads one byte at a time, so that type-ahead remains
// available to the next reader.
func readSecret(in io.Reader, c *charset) (string, error) {
	keys := keyReader{charset: &charset{}}
	line := lineBuffer{}
	for b := make([]byte, 1); ; {
		if _, err := in.Read(b); err != nil {
			return "", err
		}
		for _, k := range keys.feed(b) {
			switch {
			case k.does == keyText, k.does == keyUnreadable:
				line.insert(k.text)
			case k.does == keyEnter:
				return string(c.decode([]byte(line.text))), nil
			case k.does == keyInterrupt:
				return "", ErrInterrupt
			case k.does == keyEndInput && line.text == "":
				return "", io.EOF
			case k.does == keySuspend:
				suspendAll()
			default:
				line.do(k.does)
			}
		}
	}
}
