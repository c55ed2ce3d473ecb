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

// This file checks backups without knowing how they were damaged. Whenever Parley claims that something can be
// restored, the test restores it on a new machine and compares the result with the acknowledged messages.

const (
	claimIsTrue    = "status reports what a restore would return"
	restoreIsFrank = "a restore never makes things worse silently"
	backupRecovers = "the backup recovers"

	// ackSlack allows for a message that is acknowledged just before the server captures it.
	ackSlack = time.Second
)

// restoreClaim is Parley's claim that a restore would return certain messages.
type restoreClaim struct {
	source                 string
	textsUntil, filesUntil time.Time // cover the messages and attachments acknowledged until then
	suspendedGuests        int
}

// claimAllRestorable returns a claim that every acknowledged message and attachment can be restored.
func claimAllRestorable(source string) *restoreClaim {
	return &restoreClaim{source: source, textsUntil: time.Now(), filesUntil: time.Now()}
}

// restoreClaimOfStatus returns what parleyd status claims to be restorable. It returns nil if status fails or is
// waiting for a full backup.
func (b *backupDamageRun) restoreClaimOfStatus() *restoreClaim {
	asked := time.Now()
	status, err := b.statusOf(b.server)
	continuous := status.GetBackups().GetContinuous()
	if err != nil || status.GetBackups().GetError() != "" || !continuous.GetRestorable() || b.checkStatusOn(b.server) != nil {
		return nil
	}
	lag := time.Duration(continuous.GetLagMs()) * time.Millisecond
	fileLag := max(lag, time.Duration(continuous.GetFileLagMs())*time.Millisecond)
	return &restoreClaim{source: fmt.Sprintf("status exits with 0 and reports a lag of %v, or %v for attachments", lag,
		fileLag),
		textsUntil: asked.Add(-lag - ackSlack), filesUntil: asked.Add(-fileLag - ackSlack)}
}

// checkStatus verifies that a restore returns what parleyd status currently claims, if anything.
func (b *backupDamageRun) checkStatus() error { return b.checkRestoreClaim(b.restoreClaimOfStatus()) }

// checkRestoreClaim restores the latest point and verifies that it has everything that c claims. It does nothing if c
// is nil.
func (b *backupDamageRun) checkRestoreClaim(c *restoreClaim) error {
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
func (b *backupDamageRun) checkRestore(c *restoreClaim, args ...string) (refused bool, err error) {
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

func (b *backupDamageRun) compare(restored *backupContents, c *restoreClaim) error {
	for _, l := range b.stream.messages {
		age := time.Since(l.ackedAt).Round(time.Second)
		if !l.ackedAt.After(c.textsUntil) && restored.countByText[l.uniqueWord] != 1 {
			return fmt.Errorf("the restore lacks the message %q, which was acknowledged %v ago", l.uniqueWord, age)
		}
		if l.file != nil && !l.ackedAt.After(c.filesUntil) && restored.sumByFileName[l.file.Name] != l.file.Sum {
			return fmt.Errorf("the restore lacks the attachment of %q, which was acknowledged %v ago", l.uniqueWord, age)
		}
	}
	if restored.suspendedAccounts < c.suspendedGuests {
		return errors.New("the restore lets a suspended user back in")
	}
	return nil
}

// restore runs parleyd backup restore on a machine that has only the keys, and reads the new server's data. It returns
// a *commandError only if the restore has failed.
func (b *backupDamageRun) restore(args ...string) (*backupContents, error) {
	b.restoreCount++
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
	if _, err := b.runOnFreshMachine(b.withIdentityFlags(slices.Concat([]string{"backup", "restore"}, args,
		[]string{"--name", "n1", "--peers", "n1=restored.test" + grpcPort, "--data", data, "--scratch", scratch})...)); err != nil {
		if _, absent := os.Stat(filepath.Join(data, "node.json")); absent == nil {
			return nil, checkError{restoreIsFrank, fmt.Errorf("a restore that failed has created a server: %v", err.Error())}
		}
		return nil, err
	}
	// The command fails if attachments are missing, but still writes the others.
	encrypted, failure := b.runOnFreshMachine([]string{"backup", "create", "-", "--data", data, "--recipient",
		identity.Recipient().String()})
	restored, err := readEncryptedBackup(encrypted, identity)
	if err != nil {
		return nil, checkError{restoreIsFrank, fmt.Errorf("read the restored server: %w (%v)", err, fmt.Sprint(failure))}
	}
	return restored, nil
}

func (b *backupDamageRun) runOnFreshMachine(args []string) (stdout []byte, err error) {
	var out bytes.Buffer
	var remarks strings.Builder
	ctx := host.With(b.ctx, host.Host{Network: b.device("restorer").Process, SharesProcess: true})
	if code := parleydtest.Run(ctx, args, strings.NewReader(""), &out, &remarks); code != 0 {
		err = &commandError{args, code, remarks.String()}
	}
	return out.Bytes(), err
}
