package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"parley/internal/sys/bounded"
)

// An operator who has only kubectl exec can't copy files into the pod, so every input of a command can also be read
// from standard input.

// IsStandardInput reports whether name refers to standard input and can't be opened as a regular file.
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

// SplitInput separates two inputs that were concatenated into one stream: some text, followed by a file that starts
// with one of marks. rest is nil if the stream contains only the text.
func SplitInput(ctx context.Context, in io.Reader, marks ...string) (text []byte, rest io.Reader, err error) {
	type parts struct {
		text []byte
		rest io.Reader
		err  error
	}
	done := make(chan parts, 1)
	// The read can't be cancelled, so this goroutine may live until the process exits.
	go func() {
		text, rest, err := splitAtMark(in, marks)
		done <- parts{text, rest, err}
	}()
	select {
	case p := <-done:
		return p.text, p.rest, p.err
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
}

func splitAtMark(in io.Reader, marks []string) (text []byte, rest io.Reader, err error) {
	for len(text) < maxLeadingText {
		chunk, err := bounded.Head(in, 1<<20)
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
