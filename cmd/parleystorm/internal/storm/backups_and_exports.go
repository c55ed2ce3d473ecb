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

// sharedCheckState is the state that the checks of backups, resources, timeouts and connections share.
type sharedCheckState struct {
	ledger       messageLedger
	savedBackups []*backupContents // guarded by the ledger's lock
	watchers     sync.WaitGroup    // goroutines that wait for a server's timeout. Each has a deadline
}

// auditOperations lists the operations of those checks that must each have occurred after many seeds.
func auditOperations() []string {
	return append(flakyClientOperations(), "backup", "export", "backup-failed", "export-failed", "link-reset")
}

// backupTaker is an operator who takes a backup or an export at a random moment of each round, and one of each at the
// end.
type backupTaker struct {
	c           *virtualCluster
	ctx         context.Context
	stop        context.CancelFunc
	random      *rand.Rand
	working     sync.WaitGroup
	runningJobs atomic.Int64
}

// backupFormat is a way to copy the cluster's data: a backup or an export. In args, FILE stands for the output path.
type backupFormat struct {
	name string
	args string
	read func(content []byte, stdout string) (*backupContents, error)
}

var backupFormats = []backupFormat{
	{"backup", "backup create FILE --unencrypted", readBackup},
	{"export", "export FILE --private --json", readExport},
}

// backupJob is one run of parleyd backup create or parleyd export.
type backupJob struct {
	backupFormat
	machine        *machine
	startDelay     time.Duration
	interruptAfter time.Duration // the operator presses Ctrl-C after this time; 0: never
	mustSucceed    bool
	usesSlowPipe   bool // the output goes to a slowPipe
}

func (a *backupTaker) join(c *virtualCluster) error {
	a.c = c
	a.ctx, a.stop = context.WithCancel(c.ctx)
	a.random = rand.New(rand.NewPCG(c.Seed, 'a'))
	return nil
}

func (a *backupTaker) beginRound(r *round, k faultKind) {
	if k.isDisaster() {
		return // the backup might capture history that the disaster discards
	}
	job := backupJob{backupFormat: oneOf(a.random, backupFormats...),
		machine:    a.c.machineByServer[oneOf(a.random, r.victim, oneOf(a.random, a.c.members()...))],
		startDelay: oneOf(a.random, 0, between(a.random, time.Millisecond, r.minDuration+time.Second), r.minDuration)}
	if a.random.IntN(4) == 0 {
		job.interruptAfter = between(a.random, time.Millisecond, time.Second)
	}
	a.start(job)
}

func (a *backupTaker) start(job backupJob) {
	ctx, cancel := context.WithCancel(a.c.machineContext(job.machine.server))
	a.runningJobs.Add(1)
	a.working.Go(func() {
		defer a.runningJobs.Add(-1)
		defer cancel()
		defer context.AfterFunc(a.ctx, cancel)()
		if !sleepUnlessDone(ctx, job.startDelay) || !job.machine.isAlive() {
			return
		}
		if job.interruptAfter != 0 {
			defer time.AfterFunc(job.interruptAfter, cancel).Stop()
		}
		if err := a.takeBackup(ctx, job); err != nil && a.ctx.Err() == nil {
			a.c.fail(checkError{copiesAgree, err})
		}
	})
}

func (a *backupTaker) progress() func() error {
	return func() error {
		if a.runningJobs.Load() > 0 {
			return errors.New("a backup or an export has not ended")
		}
		return nil
	}
}

func (a *backupTaker) finish() error {
	for _, format := range backupFormats {
		a.start(backupJob{backupFormat: format, machine: a.c.machineByServer[oneOf(a.random, a.c.members()...)],
			mustSucceed:  true,
			usesSlowPipe: format.name == "backup" && a.random.IntN(3) == 0})
	}
	return a.c.await("a backup and an export", a.progress())
}

func (a *backupTaker) close() {
	if a.stop != nil {
		a.stop()
	}
	a.working.Wait()
}

// takeBackup runs a backup or export command, which may fail during a fault. Any file that it does write must be
// complete.
func (a *backupTaker) takeBackup(ctx context.Context, job backupJob) error {
	c := a.c
	dir, err := os.MkdirTemp(c.dir, job.name)
	if err != nil {
		return notRunError{err}
	}
	path := filepath.Join(dir, job.name)
	name := fmt.Sprintf("the %s that %v began at %s", job.name, job.machine.server, time.Now().Format("15:04:05.000"))
	args := append(strings.Fields(job.args), "--data", job.machine.server.dir)
	acknowledged := c.ledger.lastAcknowledgedPosition()
	var stdout, stderr strings.Builder
	code, content, unread := job.run(ctx, args, path, &stdout, &stderr)
	_ = os.Remove(path) // a failure is detected below, when removing the directory
	switch {
	case os.Remove(dir) != nil:
		return fmt.Errorf("%s has left temporary files in %s", name, dir)
	case code != exitcode.OK && job.mustSucceed, code == exitcode.OK && unread != nil:
		return fmt.Errorf("%s: %w", name, errors.Join(&commandError{args, code, stderr.String()}, unread))
	case unread != nil:
		c.team.count(c.team.succeeded, job.name+"-failed")
		return nil
	case strings.Contains(stderr.String(), "The log of "): // a stopped server's backup may be outdated
		return nil
	}
	s, err := job.read(content, stdout.String())
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	s.name = name
	if code != exitcode.OK {
		s.sumByFileName = nil
	}
	c.team.count(c.team.succeeded, job.name)
	return c.saveForFinalCheck(s, acknowledged)
}

// run returns the command's exit code and the copy.
func (job backupJob) run(ctx context.Context, args []string, path string, stdout, stderr io.Writer) (int, []byte, error) {
	file := &args[slices.Index(args, "FILE")]
	if job.usesSlowPipe {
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
		time.Sleep(activePaceFor)
	}
	p.content = append(p.content, b...)
	return len(b), nil
}

// saveForFinalCheck checks a backup's log position, and saves its contents for checkBackupsAndExports. They can't be
// compared yet, because responses to commands in the backup may still be in flight.
func (a *sharedCheckState) saveForFinalCheck(s *backupContents, acknowledged uint64) error {
	a.ledger.mu.Lock()
	defer a.ledger.mu.Unlock()
	if s.position < acknowledged {
		return fmt.Errorf("%s ends at position %d, but position %d was acknowledged before it began",
			s.name, s.position, acknowledged)
	}
	a.savedBackups = append(a.savedBackups, s)
	return nil
}

func readBackup(content []byte, _ string) (*backupContents, error) {
	b, err := backup.Read(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return nil, err
	}
	s := &backupContents{position: b.Head.Index, countByText: map[string]int{}, sumByFileName: map[string][32]byte{},
		mayContainErased: true,
		listedFiles:      b.Files}
	sent := map[messageKey]string{}
	edits := map[messageKey]chat.Revision{}
	err = store.ReadSnapshot(b.Snapshot, b.Load, store.Catalogue(), func(r row.Row) error {
		if r.Table.Name == "setting" && strings.HasPrefix(r.Values[0].Str, "suspended:") && r.Values[1].Int == 1 {
			s.suspendedAccounts++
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
		s.countByText[uniquePart(body)]++
	}
	for _, f := range b.Files {
		if file, missing := b.OpenFile(f); missing == nil {
			s.sumByFileName[f.Name] = sha256Of(file)
		}
	}
	return s, err
}

// sha256Of returns the SHA-256 of r. A read error yields a wrong sum, which fails the comparison.
func sha256Of(r io.Reader) [32]byte {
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

func readExport(content []byte, stdout string) (*backupContents, error) {
	var summary struct{ Position uint64 }
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err := errors.Join(err, json.Unmarshal([]byte(stdout), &summary)); err != nil {
		return nil, err
	}
	s := &backupContents{position: summary.Position, countByText: map[string]int{}, sumByFileName: map[string][32]byte{}}
	days, _ := fs.Glob(archive, "[^_]*/*.json") // the pattern is valid
	for _, day := range days {
		var messages []exportedMessage
		text, err := fs.ReadFile(archive, day)
		if err := errors.Join(err, json.Unmarshal(text, &messages)); err != nil {
			return nil, fmt.Errorf("%s: %w", day, err)
		}
		for _, m := range messages {
			s.countByText[uniquePart(cmp.Or(m.Parley.Text, m.Text))]++
			for _, f := range m.Files {
				if file, missing := archive.Open(f.Path); missing == nil {
					s.sumByFileName[f.Name] = sha256Of(file)
				}
			}
		}
	}
	return s, nil
}

// checkBackupsAndExports compares the saved backups and exports, and the search indexes, with the ledger. All clients
// must have finished.
func (c *virtualCluster) checkBackupsAndExports() error {
	for _, s := range c.savedBackups {
		if err := c.ledger.compare(s, c.team.filesInState(fileAttached)); err != nil {
			return checkError{copiesAgree, err}
		}
	}
	found, err := c.checkIndexes()
	if err != nil {
		return checkError{copiesAgree, err}
	}
	c.printStat("copies", "%d backups and exports match %d messages; searches found all %d expected hits",
		len(c.savedBackups), len(c.ledger.entries), found)
	return nil
}

// isAlive reports whether the machine has a server process.
func (m *machine) isAlive() bool {
	l := m.currentProcess.Load()
	return l != nil && l.dead.Err() == nil
}

// sleepUnlessDone sleeps for d. It returns false if ctx has ended.
func sleepUnlessDone(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
