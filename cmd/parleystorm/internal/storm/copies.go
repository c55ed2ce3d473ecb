//go:build linux && (slow || nightly)

package storm

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/cmd/internal/exitcode"
	"parley/cmd/parleyd/parleydtest"
	"parley/core/chat"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/sys/bounded"
	"parley/realnet/backup"
)

// The check copiesAgree compares backups, exports and search indexes with the ledger.

const copiesAgree = "copies agree"

// audit is the state that the checks of copies, resources, timeouts and connections share.
type audit struct {
	ledger    ledger
	snapshots []*snapshot    // under the ledger's lock
	watchers  sync.WaitGroup // goroutines that wait for a server's timeout. Each has a deadline
}

// auditOperations lists what those checks must have done after many seeds.
func auditOperations() []string {
	return append(roamerOperations(), "backup", "export", "backup-failed", "export-failed", "link-reset")
}

// archivist is an operator who takes a backup or an export at a random moment of each round, and both at the end.
type archivist struct {
	c       *machines
	ctx     context.Context
	stop    context.CancelFunc
	random  *rand.Rand
	working sync.WaitGroup
	busy    atomic.Int64
}

// copyFormat is a kind of copy. In args, FILE stands for its path.
type copyFormat struct {
	name string
	args string
	read func(content []byte, stdout string) (*snapshot, error)
}

var copyFormats = []copyFormat{
	{"backup", "backup create FILE --unencrypted", readBackup},
	{"export", "export FILE --private --json", readExport},
}

// copyJob is one run of a command.
type copyJob struct {
	copyFormat
	on       *machine
	after    time.Duration
	patience time.Duration // the operator presses Ctrl-C after this time; 0: never
	mustWork bool
	piped    bool // the copy goes to a slowPipe
}

func (a *archivist) join(c *machines) error {
	a.c = c
	a.ctx, a.stop = context.WithCancel(c.ctx)
	a.random = rand.New(rand.NewPCG(c.Seed, 'a'))
	return nil
}

func (a *archivist) beginRound(r *round, k kind) {
	if k.isDisaster() {
		return // the copy could be of the history that is lost
	}
	job := copyJob{copyFormat: oneOf(a.random, copyFormats...),
		on:    a.c.byServer[oneOf(a.random, r.victim, oneOf(a.random, a.c.members()...))],
		after: oneOf(a.random, 0, between(a.random, time.Millisecond, r.minDuration+time.Second), r.minDuration)}
	if a.random.IntN(4) == 0 {
		job.patience = between(a.random, time.Millisecond, time.Second)
	}
	a.start(job)
}

func (a *archivist) start(job copyJob) {
	ctx, cancel := context.WithCancel(a.c.machineContext(job.on.server))
	a.busy.Add(1)
	a.working.Go(func() {
		defer a.busy.Add(-1)
		defer cancel()
		defer context.AfterFunc(a.ctx, cancel)()
		if !sleepIn(ctx, job.after) || !job.on.isAlive() {
			return
		}
		if job.patience != 0 {
			defer time.AfterFunc(job.patience, cancel).Stop()
		}
		if err := a.take(ctx, job); err != nil && a.ctx.Err() == nil {
			a.c.fail(checkError{copiesAgree, err})
		}
	})
}

func (a *archivist) progress() func() error {
	return func() error {
		if a.busy.Load() > 0 {
			return errors.New("a backup or an export has not ended")
		}
		return nil
	}
}

func (a *archivist) finish() error {
	for _, format := range copyFormats {
		a.start(copyJob{copyFormat: format, on: a.c.byServer[oneOf(a.random, a.c.members()...)], mustWork: true,
			piped: format.name == "backup" && a.random.IntN(3) == 0})
	}
	return a.c.await("a backup and an export", a.progress())
}

func (a *archivist) close() {
	if a.stop != nil {
		a.stop()
	}
	a.working.Wait()
}

// take runs a command, which may fail during a fault. A copy that it does write must be complete.
func (a *archivist) take(ctx context.Context, job copyJob) error {
	c := a.c
	dir, err := os.MkdirTemp(c.dir, job.name)
	if err != nil {
		return notRunError{err}
	}
	path := filepath.Join(dir, job.name)
	name := fmt.Sprintf("the %s that %v began at %s", job.name, job.on.server, time.Now().Format("15:04:05.000"))
	args := append(strings.Fields(job.args), "--data", job.on.server.dir)
	acknowledged := c.ledger.acknowledged()
	var stdout, stderr strings.Builder
	code, content, unread := job.run(ctx, args, path, &stdout, &stderr)
	_ = os.Remove(path) // if it still exists, so does its directory
	switch {
	case os.Remove(dir) != nil:
		return fmt.Errorf("%s has left temporary files in %s", name, dir)
	case code != exitcode.OK && job.mustWork, code == exitcode.OK && unread != nil:
		return fmt.Errorf("%s: %w", name, errors.Join(&commandError{args, code, stderr.String()}, unread))
	case unread != nil:
		c.team.count(c.team.succeeded, job.name+"-failed")
		return nil
	case strings.Contains(stderr.String(), "The log of "): // the server had stopped, so the copy promises no position
		return nil
	}
	s, err := job.read(content, stdout.String())
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	s.name = name
	if code != exitcode.OK {
		s.files = nil
	}
	c.team.count(c.team.succeeded, job.name)
	return c.keepSnapshot(s, acknowledged)
}

// run returns the command's exit code and the copy.
func (job copyJob) run(ctx context.Context, args []string, path string, stdout, stderr io.Writer) (int, []byte, error) {
	file := &args[slices.Index(args, "FILE")]
	if job.piped {
		*file = "-"
		var pipe slowPipe
		code := parleydtest.Run(ctx, args, strings.NewReader(""), &pipe, stderr)
		return code, pipe.content, nil
	}
	*file = path
	code := parleydtest.Run(ctx, args, strings.NewReader(""), stdout, stderr)
	content, err := bounded.ReadFile(path, bounded.Journal)
	return code, content, err
}

// slowPipe blocks its first write, so that users delete messages and attachments in the middle of a copy. Otherwise,
// a copy takes almost no virtual time.
type slowPipe struct{ content []byte }

func (p *slowPipe) Write(b []byte) (int, error) {
	if p.content == nil {
		time.Sleep(briskFor)
	}
	p.content = append(p.content, b...)
	return len(b), nil
}

// keepSnapshot leaves the contents to checkCopies, because responses to commands in the snapshot may still be in flight.
func (a *audit) keepSnapshot(s *snapshot, acknowledged uint64) error {
	a.ledger.mu.Lock()
	defer a.ledger.mu.Unlock()
	if s.position < acknowledged {
		return fmt.Errorf("%s ends at position %d, but position %d was acknowledged before it began",
			s.name, s.position, acknowledged)
	}
	a.snapshots = append(a.snapshots, s)
	return nil
}

func readBackup(content []byte, _ string) (*snapshot, error) {
	b, err := backup.Read(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return nil, err
	}
	s := &snapshot{position: b.Head.Index, texts: map[string]int{}, files: map[string][32]byte{}, keepsErased: true,
		listedFiles: b.Files}
	sent := map[messageKey]string{}
	edits := map[messageKey]chat.Revision{}
	err = store.ReadSnapshot(b.Snapshot, b.Load, store.Catalogue(), func(r row.Row) error {
		if r.Table.Name == "setting" && strings.HasPrefix(r.Values[0].Str, "suspended:") && r.Values[1].Int == 1 {
			s.suspended++
		}
		switch r.Table {
		case chat.MessageAt(1).Table:
			m, err := chat.MessageOf(r)
			sent[messageKey{m.Conversation, m.Seq}] = m.Body
			return err
		case chat.EditRange(1, 1, 1).Table:
			e, err := chat.RevisionOf(r)
			edits[messageKey{e.Conversation, e.Seq}] = e
			return err
		}
		return nil
	})
	for at, body := range sent {
		if e, edited := edits[at]; edited {
			body = e.Body
		}
		s.texts[gist(body)]++
	}
	for _, f := range b.Files {
		if file, missing := b.OpenFile(f); missing == nil {
			s.files[f.Name] = sumOf(file)
		}
	}
	return s, err
}

// sumOf returns a wrong sum for a file that cannot be read to its end.
func sumOf(r io.Reader) [32]byte {
	hash := sha256.New()
	_, _ = io.Copy(hash, r)
	return [32]byte(hash.Sum(nil))
}

// exportedMessage has the fields of docs/admin/export.md that are compared.
type exportedMessage struct {
	Text   string
	Parley struct{ Text string }
	Files  []struct {
		Name string
		Path string `json:"url_private"`
	}
}

func readExport(content []byte, stdout string) (*snapshot, error) {
	var summary struct{ Position uint64 }
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err := errors.Join(err, json.Unmarshal([]byte(stdout), &summary)); err != nil {
		return nil, err
	}
	s := &snapshot{position: summary.Position, texts: map[string]int{}, files: map[string][32]byte{}}
	days, _ := fs.Glob(archive, "[^_]*/*.json") // the pattern is valid
	for _, day := range days {
		var messages []exportedMessage
		text, err := fs.ReadFile(archive, day)
		if err := errors.Join(err, json.Unmarshal(text, &messages)); err != nil {
			return nil, fmt.Errorf("%s: %w", day, err)
		}
		for _, m := range messages {
			s.texts[gist(cmp.Or(m.Parley.Text, m.Text))]++
			for _, f := range m.Files {
				if file, missing := archive.Open(f.Path); missing == nil {
					s.files[f.Name] = sumOf(file)
				}
			}
		}
	}
	return s, nil
}

// checkCopies is for a cluster whose clients have all left.
func (c *machines) checkCopies() error {
	for _, s := range c.snapshots {
		if err := c.ledger.compare(s, c.team.filesInState(fileAttached)); err != nil {
			return checkError{copiesAgree, err}
		}
	}
	found, err := c.checkIndexes()
	if err != nil {
		return checkError{copiesAgree, err}
	}
	c.printStat("copies", "%d backups and exports match %d messages; searches found all %d expected hits",
		len(c.snapshots), len(c.ledger.entries), found)
	return nil
}

// isAlive reports whether the machine has a server process.
func (m *machine) isAlive() bool {
	l := m.life.Load()
	return l != nil && l.dead.Err() == nil
}

// sleepIn returns false if ctx has ended.
func sleepIn(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
