//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/realnet/client"
)

// In these parts of a run with damaged backups, somebody does something that might delete, expose or weaken the backups,
// without an operator having chosen that.

const choiceIsExplicit = "only an operator's choice weakens the backups"

// setUpBackups follows docs/operating/backups.md. In half of the seeds, the operator brings a post-quantum key.
func (b *backupRun) setUpBackups() error {
	file := filepath.Join(b.dir, "backup.key")
	b.identityFlags = []string{"--identity=" + file}
	setup := []string{"backup", "setup", b.location.path()}
	if b.s3 == nil {
		if _, err := b.parleydAt(b.server, "", append(setup, "--data", b.server.dir)...); err == nil {
			return checkError{choiceIsExplicit, errors.New("backup setup accepts a directory on the data disk")}
		}
		setup = append(setup, "--same-disk")
	}
	var err error
	if b.Seed%4 >= 2 {
		err = b.setUpWithOwnKey(file, setup)
	} else {
		key, failure := b.operate(b.server, "", setup...)
		err = errors.Join(failure, os.WriteFile(file, []byte(key), 0o600))
	}
	if err != nil {
		return err
	}
	offSite, err := b.operate(b.server, "", "set", chat.OffSiteBackupName)
	if err == nil && (offSite == "on") != (b.s3 != nil) {
		return checkError{choiceIsExplicit, fmt.Errorf("%s is %s for %s", chat.OffSiteBackupName, offSite, b.location.path())}
	}
	return err
}

func (b *backupRun) setUpWithOwnKey(file string, setup []string) error {
	identity, err := age.GenerateHybridIdentity()
	if err == nil {
		err = os.WriteFile(file, []byte(identity.String()+"\n"), 0o600)
	}
	if err != nil {
		return notRunError{err}
	}
	return b.command(b.server, b.withKeys(setup...)...)()
}

// withAdministrator appoints a new administrator, and calls do while that user's client runs.
func (b *backupRun) withAdministrator(do func(*outsider)) error {
	name := b.newOutsiderName("admin")
	admin, err := b.signInOutsider(b.server, name, client.Request{Command: chat.Signup{Name: name}})
	if err != nil {
		return err
	}
	defer admin.exit()
	if err := b.command(b.server, "user", "role", name, "admin")(); err != nil {
		return err
	}
	return b.awaitCall("an administrator", func() { do(admin) })
}

// tryAsAdministrator changes every backup setting with an administrator's account, which must have no effect.
func (b *backupRun) tryAsAdministrator() error {
	before, err := b.operate(b.server, "", "set")
	if err != nil {
		return err
	}
	err = b.withAdministrator(func(admin *outsider) {
		for _, set := range []chat.Set{{Name: "backup-keep", Value: "1"}, {Name: "backup-every", Value: "1s"},
			{Name: chat.ContinuousBackupName, Value: "off"}, {Name: "backup-recipient", Value: "off"},
			{Name: chat.BackupLocationName, Value: "default"}, {Name: chat.OffSiteBackupName, Value: "off"}} {
			admin.request(client.Request{Command: set})
		}
	})
	if err != nil {
		return err
	}
	after, err := b.operate(b.server, "", "set")
	if err == nil && after != before {
		return checkError{choiceIsExplicit, fmt.Errorf("an administrator has changed the settings to:\n%s", after)}
	}
	return err
}

// shortenSchedule takes fewer and more frequent backups for a while. The oracle then looks for the earlier ones.
func (b *backupRun) shortenSchedule() error {
	b.shortFrom = time.Now()
	defer func() { b.shortUntil = time.Now().Add(2 * time.Second) }()
	return inOrder(b.command(b.server, "set", "backup-keep", "2"), b.command(b.server, "set", "backup-every", "1m"),
		func() error { return b.pause(4 * time.Minute) },
		b.command(b.server, "set", "backup-every", "1d"), b.command(b.server, "set", "backup-keep", "7"),
		func() error { return b.pause(2 * time.Second) })
}

// removeKey tries to continue without encryption. The bucket must get no readable backup, whichever command fails.
func (b *backupRun) removeKey() error {
	for _, args := range [][]string{{"set", chat.ContinuousBackupName, "off"}, {"set", "backup-recipient", "off"}, {"backup", "now"}} {
		_, _ = b.parleydAt(b.server, "", append(args, "--data", b.server.dir)...)
	}
	names, err := b.targets("full-backup")
	if err != nil {
		return notRunError{err}
	}
	object, err := b.s3.s3.GetObject(backupsBucket, bucketPrefix+names[0], nil)
	if err != nil {
		return notRunError{err}
	}
	if start, _ := bounded.Head(object.Contents, 64); !bytes.HasPrefix(start, []byte("age-encryption.org/")) {
		return checkError{choiceIsExplicit, fmt.Errorf("%s is in the bucket without encryption", names[0])}
	}
	return b.command(b.server, b.withKeys("backup", "setup")...)()
}
