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

// This file has the backup rounds in which someone does something that could delete, expose or weaken the backups
// without the operator's consent.

const choiceIsExplicit = "only an operator's choice weakens the backups"

// setUpBackups follows docs/operating/backups.md. In half of the seeds, the operator brings a post-quantum key.
func (b *backupDamageRun) setUpBackups() error {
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

func (b *backupDamageRun) setUpWithOwnKey(file string, setup []string) error {
	identity, err := age.GenerateHybridIdentity()
	if err == nil {
		err = os.WriteFile(file, []byte(identity.String()+"\n"), 0o600)
	}
	if err != nil {
		return notRunError{err}
	}
	return b.commandStep(b.server, b.withIdentityFlags(setup...)...)()
}

// withAdministrator appoints a new administrator, and calls do while that user's client runs.
func (b *backupDamageRun) withAdministrator(do func(*unrecordedClient)) error {
	name := b.newOutsiderName("admin")
	admin, err := b.signInOutsider(b.server, name, client.Request{Command: chat.Signup{Name: name}})
	if err != nil {
		return err
	}
	defer admin.shutDown()
	if err := b.commandStep(b.server, "user", "role", name, "admin")(); err != nil {
		return err
	}
	return b.awaitCall("an administrator", func() { do(admin) })
}

// tryAsAdministrator changes every backup setting with an administrator's account, which must have no effect.
func (b *backupDamageRun) tryAsAdministrator() error {
	before, err := b.operate(b.server, "", "set")
	if err != nil {
		return err
	}
	err = b.withAdministrator(func(admin *unrecordedClient) {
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

// shortenSchedule temporarily keeps fewer backups and takes them more often. The checks then verify that the earlier
// backups were not pruned.
func (b *backupDamageRun) shortenSchedule() error {
	b.shortPeriodFrom = time.Now()
	defer func() { b.shortPeriodUntil = time.Now().Add(2 * time.Second) }()
	return inOrder(b.commandStep(b.server, "set", "backup-keep", "2"), b.commandStep(b.server, "set", "backup-every", "1m"),
		func() error { return b.pause(4 * time.Minute) },
		b.commandStep(b.server, "set", "backup-every", "1d"), b.commandStep(b.server, "set", "backup-keep", "7"),
		func() error { return b.pause(2 * time.Second) })
}

// removeKey tries to turn encryption off. Whichever commands succeed, no unencrypted backup may reach the bucket.
func (b *backupDamageRun) removeKey() error {
	for _, args := range [][]string{{"set", chat.ContinuousBackupName, "off"}, {"set", "backup-recipient", "off"}, {"backup", "now"}} {
		_, _ = b.parleydAt(b.server, "", append(args, "--data", b.server.dir)...)
	}
	names, err := b.chooseObjectsToDamage("full-backup")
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
	return b.commandStep(b.server, b.withIdentityFlags("backup", "setup")...)()
}
