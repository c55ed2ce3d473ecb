//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"parley/cmd/parleyd/parleydtest"
	"parley/internal/sys/host"
)

// The oracle for backups knows nothing about the kinds of damage. Whenever Parley claims that something can be restored,
// the oracle restores on a new machine, and compares the result with the messages that were acknowledged.

const (
	claimIsTrue    = "status reports what a restore would return"
	restoreIsFrank = "a restore never makes things worse silently"
	backupRecovers = "the backup recovers"

	// ackSlack allows for a message that is acknowledged just before the server captures it.
	ackSlack = time.Second
)

// claim is a statement that a restore would return certain letters.
type claim struct {
	source          string
	texts, files    time.Time // it covers the letters, and their attachments, that were acknowledged until then
	suspendedGuests int
}

// claimAll covers everything that has been acknowledged.
func claimAll(source string) *claim {
	return &claim{source: source, texts: time.Now(), files: time.Now()}
}

// claimOfStatus returns nil if parleyd status makes no claim, because it fails or is waiting for a full backup.
func (b *backupRun) claimOfStatus() *claim {
	asked := time.Now()
	status, err := b.statusOf(b.server)
	continuous := status.GetBackups().GetContinuous()
	if err != nil || status.GetBackups().GetError() != "" || !continuous.GetRestorable() || b.statusOn(b.server) != nil {
		return nil
	}
	lag := time.Duration(continuous.GetLagMs()) * time.Millisecond
	fileLag := max(lag, time.Duration(continuous.GetFileLagMs())*time.Millisecond)
	return &claim{source: fmt.Sprintf("status exits with 0 and reports a lag of %v, or %v for attachments", lag, fileLag),
		texts: asked.Add(-lag - ackSlack), files: asked.Add(-fileLag - ackSlack)}
}

// checkStatus holds the server to its current claim, if it makes one.
func (b *backupRun) checkStatus() error { return b.checkClaim(b.claimOfStatus()) }

// checkClaim restores the latest point. c may be nil.
func (b *backupRun) checkClaim(c *claim) error {
	if c == nil {
		return nil
	}
	restored, err := b.restore(b.location.path(), "--at", "latest")
	if err == nil {
		err = b.compare(restored, c)
	}
	if err != nil && !errors.As(err, new(notRunError)) && !errors.As(err, new(checkError)) {
		return checkError{claimIsTrue, fmt.Errorf("%s, but %w", c.source, err)}
	}
	return err
}

// checkRestore requires that a restore either fails and leaves no server behind, or returns all that c covers.
func (b *backupRun) checkRestore(c *claim, args ...string) (refused bool, err error) {
	restored, err := b.restore(args...)
	if errors.As(err, new(*commandError)) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	if err := b.compare(restored, c); err != nil {
		return false, checkError{restoreIsFrank, fmt.Errorf("%s exits with 0, but %w", c.source, err)}
	}
	return false, nil
}

func (b *backupRun) compare(restored *snapshot, c *claim) error {
	for _, l := range b.x.letters {
		age := time.Since(l.acknowledged).Round(time.Second)
		if !l.acknowledged.After(c.texts) && restored.texts[l.word] != 1 {
			return fmt.Errorf("the restore lacks the message %q, which was acknowledged %v ago", l.word, age)
		}
		if l.file != nil && !l.acknowledged.After(c.files) && restored.files[l.file.Name] != l.file.Sum {
			return fmt.Errorf("the restore lacks the attachment of %q, which was acknowledged %v ago", l.word, age)
		}
	}
	if restored.suspended < c.suspendedGuests {
		return errors.New("the restore lets a suspended user back in")
	}
	return nil
}

// restore runs parleyd backup restore on a machine that has only the keys, and reads the new server's data. It returns
// a *commandError only if the restore has failed.
func (b *backupRun) restore(args ...string) (*snapshot, error) {
	b.restores++
	scratch, err := os.MkdirTemp(b.dir, "restore")
	if err != nil {
		return nil, notRunError{err}
	}
	defer os.RemoveAll(scratch)
	data := filepath.Join(scratch, "data")
	identity, err := age.GenerateX25519Identity()
	if err := errors.Join(err, os.Mkdir(data, 0o700),
		os.WriteFile(filepath.Join(data, "bucket-credentials"), []byte(auditorCredentials), 0o600)); err != nil {
		return nil, notRunError{err}
	}
	if _, err := b.runElsewhere(b.withKeys(slices.Concat([]string{"backup", "restore"}, args,
		[]string{"--name", "n1", "--peers", "n1=restored.test" + grpcPort, "--data", data, "--scratch", scratch})...)); err != nil {
		if _, absent := os.Stat(filepath.Join(data, "node.json")); absent == nil {
			return nil, checkError{restoreIsFrank, fmt.Errorf("a restore that failed has created a server: %v", err.Error())}
		}
		return nil, err
	}
	// The command fails if attachments are missing, but still writes the others.
	encrypted, failure := b.runElsewhere([]string{"backup", "create", "-", "--data", data, "--recipient",
		identity.Recipient().String()})
	restored, err := readEncryptedBackup(encrypted, identity)
	if err != nil {
		return nil, checkError{restoreIsFrank, fmt.Errorf("read the restored server: %w (%v)", err, fmt.Sprint(failure))}
	}
	return restored, nil
}

func (b *backupRun) runElsewhere(args []string) (stdout []byte, err error) {
	var out bytes.Buffer
	var remarks strings.Builder
	ctx := host.With(b.ctx, host.Host{Network: b.device("restorer").Process, SharesProcess: true})
	if code := parleydtest.Run(ctx, args, strings.NewReader(""), &out, &remarks); code != 0 {
		err = &commandError{args, code, remarks.String()}
	}
	return out.Bytes(), err
}
