//go:build linux && (slow || nightly)

package storm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"parley/cmd/parleyd/parleydtest"
	"parley/internal/sys/host"
)

// This file sets up scheduled backups as docs/operating/backups.md describes. They keep running during a seed's faults.

const (
	// backupEvery also bounds the pause after a failed backup, so it must be shorter than recoverWithin.
	backupEvery = time.Minute
	backupsKept = 2
	// longestScheduledRun limits the total duration of the faults in a seed with scheduled backups, because each backup
	// costs CPU time.
	longestScheduledRun = 15 * time.Minute
)

type backupPlan struct{ inBucket, encrypted, continuous bool }

// backupFlags returns the flags of serve for the plan's schedule. All servers share one location.
func (c *virtualCluster) backupFlags() []string {
	if c.plan.backups == nil {
		return nil
	}
	location := filepath.Join(c.dir, "scheduled")
	if c.plan.backups.inBucket {
		location = bucketURL(backupsBucket) + "&unencrypted=yes" // a key can only be set once the cluster runs
	}
	// Pass the schedule as flags. With only the settings, a server's first backup would get the default retention
	// period, and would not expire during the run.
	return []string{"--backups", location, "--backup-every", backupEvery.String(), "--backup-keep", fmt.Sprint(backupsKept)}
}

// runSelf implements host.Host.RunSelf for a virtual server. The child shares the server's sockets, so it dies with the
// server.
func runSelf(ctx context.Context, args []string) (output []byte, code int) {
	var stdout, stderr strings.Builder
	ctx = host.With(ctx, host.Host{Network: host.From(ctx).Network, SharesProcess: true})
	code = parleydtest.Run(ctx, args, strings.NewReader(""), &stdout, &stderr)
	return []byte(stderr.String() + stdout.String()), code
}

func (c *virtualCluster) scheduleBackups() error {
	b := c.plan.backups
	if b == nil {
		return nil
	}
	c.logStep("backups are scheduled: %+v", *b)
	first := c.members()[0]
	err := inOrder(c.changeBackupKey,
		c.commandStep(first, "set", "backup-keep", fmt.Sprint(backupsKept)),
		c.commandStep(first, "set", "backup-every", backupEvery.String()))
	if err != nil || !b.continuous {
		return err
	}
	return c.commandStep(first, "set", "backup-continuous", "on")()
}

// changeBackupKey sets a new backup-recipient, if the plan encrypts backups.
func (c *virtualCluster) changeBackupKey() error {
	if !c.plan.backups.encrypted {
		return nil
	}
	recipient, err := c.newBackupKey()
	if err != nil {
		return err
	}
	return c.commandStep(c.members()[0], "set", "backup-recipient", recipient)()
}

// newBackupKey adds a secret key to identityFlags, and returns its public key.
func (c *virtualCluster) newBackupKey() (recipient string, err error) {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return "", notRunError{err}
	}
	path := filepath.Join(c.dir, fmt.Sprintf("backup-%d.key", len(c.identityFlags)))
	if c.bucket != nil {
		c.bucket.addIdentity(identity)
	}
	c.identityFlags = append(c.identityFlags, "--identity="+path)
	return identity.Recipient().String(), os.WriteFile(path, []byte(identity.String()+"\n"), 0o600)
}

// withIdentityFlags adds the operator's secret keys to a command that reads backups.
func (c *virtualCluster) withIdentityFlags(args ...string) []string {
	return slices.Concat(args, c.identityFlags)
}

// createBackup takes a one-off backup, which is encrypted in half of the rounds.
func (c *virtualCluster) createBackup(v *server, r *round) (path string, err error) {
	dir, err := os.MkdirTemp(c.dir, "backup")
	if err != nil {
		return "", notRunError{err}
	}
	path = filepath.Join(dir, "chat.backup")
	args := []string{"backup", "create", path}
	if r.pickSeed%2 == 0 {
		recipient, err := c.newBackupKey()
		if err != nil {
			return "", err
		}
		args = append(args, "--recipient", recipient)
	}
	return path, c.commandStep(v, args...)()
}

// listedBackup is an entry of parleyd backup list.
type listedBackup struct {
	Name, Path string
	Taken      time.Time
}

// owner returns the part of the name that identifies the cluster and the server.
func (b listedBackup) owner() string { return b.Name[:strings.LastIndexByte(b.Name, '-')+1] }

// awaitBackup returns a server's scheduled backups, newest first, as soon as the newest was started after a time.
func (c *virtualCluster) awaitBackup(v *server, after time.Time) (own []listedBackup, err error) {
	err = c.awaitAtIdlePace(fmt.Sprint("a scheduled backup of ", v), func() error {
		text, err := c.parleydAt(v, "", "backup", "list", "--json", "--data", v.dir)
		var list struct{ Backups []listedBackup }
		if err == nil {
			err = json.Unmarshal([]byte(text), &list)
		}
		if err != nil {
			return err
		}
		i := slices.IndexFunc(list.Backups, func(b listedBackup) bool {
			return b.Taken.After(after) && strings.HasSuffix(b.owner(), fmt.Sprintf("-%v-", v))
		})
		if i < 0 {
			return fmt.Errorf("it lists none from after %s", after.Format(time.TimeOnly))
		}
		owner := list.Backups[i].owner()
		own = slices.DeleteFunc(list.Backups, func(b listedBackup) bool { return b.owner() != owner })
		if overdue := overdueBackups(own); len(overdue) > 0 {
			return fmt.Errorf("it keeps %v, whose period has passed, and backup-keep is %d", overdue, backupsKept)
		}
		return nil
	})
	return own, err
}

// overdueBackups returns those of a server's backups, which are sorted newest first, that it should have pruned.
func overdueBackups(own []listedBackup) (overdue []listedBackup) {
	var age time.Duration // excludes the time during which the server took no backups
	for i := 1; i < len(own); i++ {
		age += min(own[i-1].Taken.Sub(own[i].Taken), backupEvery)
		if i >= backupsKept && age >= backupsKept*backupEvery {
			overdue = append(overdue, own[i])
		}
	}
	return overdue
}

var goodBackup = regexp.MustCompile(`(?m)\.backup +good`)

// checkBackupSchedule requires that each member takes a backup after the given time, prunes its older backups and
// reports the rest as good. It returns the newest backup of the last member.
func (c *virtualCluster) checkBackupSchedule(after time.Time) (newest listedBackup, err error) {
	for _, v := range c.members() {
		own, err := c.awaitBackup(v, after)
		if err != nil {
			return newest, err
		}
		newest = own[0]
		var text string
		err = c.awaitAtIdlePace("the other servers' backups to finish", func() (err error) {
			if text, err = c.operate(v, "", "backup", "schedule"); strings.Contains(text, "backup is unfinished") {
				return errors.New(text)
			}
			return err
		})
		if err != nil {
			return newest, err
		}
		if len(goodBackup.FindAllString(text, -1)) != strings.Count(text, ".backup ") {
			return newest, fmt.Errorf("%v has a scheduled backup that is not good:\n%s", v, text)
		}
	}
	return newest, nil
}

// maintainBackups rotates the key, tests a backup, exports it as a single file and deletes leftovers.
func (c *virtualCluster) maintainBackups(*round) (func() error, error) {
	began := time.Now().Add(-time.Second) // names have whole seconds
	if err := c.changeBackupKey(); err != nil {
		return nil, err
	}
	newest, err := c.checkBackupSchedule(began)
	if err != nil {
		return nil, err
	}
	v := c.members()[len(c.members())-1]
	whole := filepath.Join(c.dir, newest.Name+".whole")
	return noCleanup, inOrder(
		func() error { return c.saveOutput(v, whole, c.withIdentityFlags("backup", "cat", newest.Name)) },
		c.commandStep(v, c.withIdentityFlags("backup", "verify", whole)...),
		c.commandStep(v, "backup", "delete", "--removed-servers", "--before-restore", "--unencrypted", "--yes",
			"--accept-loss"))
}

// saveOutput runs a command with its standard output redirected to a new file.
func (c *virtualCluster) saveOutput(v *server, path string, args []string) error {
	file, err := os.Create(path)
	if err != nil {
		return notRunError{err}
	}
	var stderr strings.Builder
	args = append(args, "--data", v.dir)
	if code := parleydtest.Run(c.machineContext(v), args, strings.NewReader(""), file, &stderr); code != 0 {
		err = &commandError{args, code, stderr.String()}
	}
	return errors.Join(err, file.Close())
}

// checkLastBackups requires that the schedule has survived all faults, and has kept as many backups as it should.
func (c *virtualCluster) checkLastBackups() error {
	if c.plan.backups == nil {
		return nil
	}
	after := c.faultsEndedAt.Add(backupEvery) // by then, each member has taken another backup
	newest, err := c.checkBackupSchedule(after)
	if err != nil {
		return err
	}
	v := c.members()[len(c.members())-1]
	own, err := c.awaitBackup(v, after)
	if err == nil && len(own) < backupsKept {
		err = fmt.Errorf("%v has only the scheduled backups %v, and backup-keep is %d", v, own, backupsKept)
	}
	if err != nil {
		return err
	}
	c.printStat("schedule", "every member has good backups; the newest is %s", newest.Path)
	return c.commandStep(v, c.withIdentityFlags("backup", "verify", own[0].Path)...)()
}

// backupComplaint matches the backup errors that a fault can cause. That includes an attachment that was erased before
// the server could fetch it, which the server reports and then covers with a full backup.
var backupComplaint = regexp.MustCompile(`the backup has failed|cannot check (or prune )?the segments|` +
	`cannot delete (an old backup|the attachments of old backups)|records that an attachment could not be copied`)

// isExpectedBackupError reports whether a logged backup error is expected, which it is until shortly after the last
// fault. The status must still be clean after each fault.
func (c *virtualCluster) isExpectedBackupError(logged []byte) bool {
	if c.plan.damagesBackups { // backup_oracle.go checks the backups instead
		return strings.Contains(string(logged), "backup")
	}
	isCalm := !c.faultsEndedAt.IsZero() && time.Since(c.faultsEndedAt) > backupEvery
	return c.plan.backups != nil && !isCalm && backupComplaint.Match(logged)
}
