package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
)

// Somebody who has only kubectl exec cannot put a file where a command runs. So whatever a command reads may come from
// standard input.

// IsStandardInput reports whether a file's name stands for standard input, and cannot be opened as an ordinary file.
func IsStandardInput(name string) bool {
	if !slices.Contains([]string{"/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"}, name) {
		return name == "-"
	}
	info, err := os.Stat(name)
	return err != nil || !info.Mode().IsRegular()
}

// IsPipe reports whether name is a pipe, such as the shell's <(COMMAND).
func IsPipe(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode()&fs.ModeNamedPipe != 0
}

// maxLeadingText limits the text that SplitInput keeps in memory.
const maxLeadingText = 16 << 20

// SplitInput reads two inputs from one stream, as cat joins them: a text, and then a file that begins with one of
// marks. rest is nil if the stream has only the text.
func SplitInput(ctx context.Context, in io.Reader, marks ...string) (text []byte, rest io.Reader, err error) {
	type parts struct {
		text []byte
		rest io.Reader
		err  error
	}
	done := make(chan parts, 1)
	go func() { // ends with the process at the latest
		text, rest, err := split(in, marks)
		done <- parts{text, rest, err}
	}()
	select {
	case p := <-done:
		return p.text, p.rest, p.err
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
}

func split(in io.Reader, marks []string) (text []byte, rest io.Reader, err error) {
	for len(text) < maxLeadingText {
		chunk, err := io.ReadAll(io.LimitReader(in, 1<<20))
		if err != nil {
			return nil, nil, fmt.Errorf("read standard input: %w", err)
		}
		if len(chunk) == 0 {
			return text, nil, nil
		}
		text = append(text, chunk...)
		end := len(text)
		for _, mark := range marks {
			if at := bytes.Index(text, []byte(mark)); at >= 0 {
				end = min(end, at)
			}
		}
		if end < len(text) {
			return text[:end], io.MultiReader(bytes.NewReader(text[end:]), in), nil
		}
	}
	return nil, nil, fmt.Errorf("read standard input: the second input does not begin within %s",
		Size(maxLeadingText).Rounded())
}
