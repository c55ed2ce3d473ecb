package linemode

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/realnet/progress"
)

// Uploads and downloads are jobs that can take a long time. They show their progress, and Ctrl+C cancels only the job.

// runTransfer is the action that starts an upload or download job.
type runTransfer struct{ runJob }

// Transfer is like Run, for a job that uploads or downloads files.
func (d *Dialogue) Transfer(do cluster.Job) []Action { return d.work(runTransfer{runJob{do: do}}) }

// SendFiles uploads files and then sends them with text to the current conversation or thread.
func (d *Dialogue) SendFiles(
	text string, upload func(context.Context, *cluster.Session) ([]event.File, error),
) []Action {
	l := d.thread.place(pendingSend{to: d.to, uid: d.toUID, replyTo: d.thread.replyTo}, chat.InThread)
	return d.work(runTransfer{runJob{
		func(ctx context.Context, s *cluster.Session) (_ cluster.JobResult, err error) {
			l.files, err = upload(ctx, s)
			return cluster.JobResult{}, err
		},
		func(d *Dialogue) []Action {
			l.body = event.WithFiles(text, l.files)
			return d.submit(l)
		},
	}})
}

// dropFiles discards the uploads of a message that won't be sent.
func (d *Dialogue) dropFiles(files []event.File) []Action {
	if len(files) == 0 {
		return nil
	}
	return d.Run(func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		s.DropFiles(ctx, files, errCancelled)
		return cluster.JobResult{}, nil
	})
}

var errCancelled = &problem.Error{Exit: exit.Interrupted, Text: "cancelled"}

func (m *shell) startTransfer(a runJob) {
	ctx, cancel := context.WithCancel(m.ctx)
	m.cancelTransfer = cancel
	width := m.columns()
	if m.screen != nil {
		width = screenColumns
	}
	if width > 0 {
		ctx = progress.NewContext(ctx, progress.New(statusLine{m, width - statusMargin}))
	}
	do := a.do
	a.do = func(_ context.Context, s *cluster.Session) (cluster.JobResult, error) {
		defer m.tasks.post(func() { m.cancelTransfer = nil })
		defer cancel()
		r, err := do(ctx, s)
		for _, failure := range []*error{&err, &r.Failed} {
			if errors.Is(*failure, context.Canceled) {
				*failure = errCancelled
			}
		}
		return r, err
	}
	m.startJob(a)
}

// statusLine emulates a one-line terminal for progress output, which the editor displays. Each write replaces the line.
type statusLine struct {
	shell   *shell
	columns int
}

func (s statusLine) Columns() int { return s.columns }

func (s statusLine) Write(b []byte) (int, error) {
	text := strings.TrimPrefix(string(b), "\r\x1b[K")
	s.shell.tasks.post(func() { s.shell.progress = text })
	return len(b), nil
}

// statusMargin is the number of columns that the editor needs in addition to the status.
const statusMargin = 8

// CutPaths splits a line into words using shell quoting, because that is how terminals paste a dropped file's path.
// text is everything after a -- word. whole is false if a quote is not closed.
func CutPaths(line string) (words []string, text string, whole bool) {
	for {
		line = strings.TrimLeft(line, " ")
		if first, rest := CutWord(line); first == "--" || line == "" {
			return words, rest, true
		}
		var word string
		if word, line, whole = cutPath(line); !whole {
			return append(words, word), "", false
		}
		words = append(words, word)
	}
}

func cutPath(line string) (word, rest string, whole bool) {
	var b strings.Builder
	var quote byte
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == ' ' && quote == 0:
			return b.String(), line[i:], true
		case c == quote:
			quote = 0
		case quote == 0 && (c == '\'' || c == '"'):
			quote = c
		case c == '\\' && quote == 0 && filepath.Separator != '\\' && i+1 < len(line):
			i++
			b.WriteByte(line[i])
		default:
			b.WriteByte(c)
		}
	}
	return b.String(), "", quote == 0
}

// ExpandHome replaces ~/ at the beginning of a path.
func ExpandHome(path string, getenv func(string) string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok && getenv("HOME") != "" {
		return getenv("HOME") + "/" + rest
	}
	return path
}

// pathFollows reports whether the last word of a line is a path.
func (d Dialogue) pathFollows(line string) bool {
	_, rest := CutWord(line)
	verb := d.verbBefore(line)
	behindWord := len(verb.Words) == 0 || strings.HasPrefix(strings.TrimLeft(rest, " "), verb.Words[0]+" ")
	behindFlag := (verb.name() == "schedule" || verb.name() == "later") && strings.Contains(rest, " --file ")
	takesPaths := (verb.Paths && behindWord) || behindFlag
	return takesPaths && !strings.Contains(" "+rest, " -- ")
}

var pathEscapes = strings.NewReplacer(" ", `\ `, "'", `\'`, `"`, `\"`, `\`, `\\`)

// completePaths completes the path at the end of line. The editor replaces only the text after the last space.
func completePaths(line string, getenv func(string) string) (list []string) {
	_, rest := CutWord(line)
	words, _, whole := CutPaths(rest + "*") // the * guarantees a last word
	if !whole || len(words) == 0 {
		return nil
	}
	dir, begun := filepath.Split(strings.TrimSuffix(words[len(words)-1], "*"))
	typed, _ := wordBefore(line, len(line))
	folder := ExpandHome(dir, getenv) + "."
	entries, _ := os.ReadDir(folder)
	for _, e := range entries {
		more, fits := strings.CutPrefix(e.Name(), begun)
		if !fits || (begun == "" && more[0] == '.') || safe.Text(more) != more {
			continue
		}
		if info, err := os.Stat(filepath.Join(folder, e.Name())); err == nil && info.IsDir() {
			more += "/"
		}
		list = append(list, typed+pathEscapes.Replace(more))
	}
	return list
}
