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

// Scheduled backups, as docs/operating/backups.md sets them up. They continue throughout a seed's faults.

const (
	// backupEvery also bounds the pause after a failed backup, so it must be shorter than backWithin.
	backupEvery = time.Minute
	backupsKept = 2
	// longestScheduledRun bounds the faults of a seed that has a schedule, because each backup costs processor time.
	longestScheduledRun = 15 * time.Minute
)

type backupPlan struct{ inBucket, encrypted, continuous bool }

// backupFlags returns the flags of serve for the plan's schedule. All servers share one location.
func (c *machines) backupFlags() []string {
	if c.plan.backups == nil {
		return nil
	}
	location := filepath.Join(c.dir, "scheduled")
	if c.plan.backups.inBucket {
		location = bucketURL(backupsBucket) + "&unencrypted=yes" // a key can only be set once the cluster runs
	}
	// With the settings alone, a server's first backup would have the default period, and outlast the run.
	return []string{"--backups", location, "--backup-every", backupEvery.String(), "--backup-keep", fmt.Sprint(backupsKept)}
}

// runSelf is a server's host.Host.RunSelf. The child shares the server's sockets, so it dies with the server.
func runSelf(ctx context.Context, args []string) (output []byte, code int) {
	var stdout, stderr strings.Builder
	ctx = host.With(ctx, host.Host{Network: host.From(ctx).Network, SharesProcess: true})
	code = parleydtest.Run(ctx, args, strings.NewReader(""), &stdout, &stderr)
	return []byte(stderr.String() + stdout.String()), code
}

func (c *machines) scheduleBackups() error {
	b := c.plan.backups
	if b == nil {
		return nil
	}
	c.logStep("backups are scheduled: %+v", *b)
	first := c.members()[0]
	err := inOrder(c.changeBackupKey,
		c.command(first, "set", "backup-keep", fmt.Sprint(backupsKept)),
		c.command(first, "set", "backup-every", backupEvery.String()))
	if err != nil || !b.continuous {
		return err
	}
	return c.command(first, "set", "backup-continuous", "on")()
}

// changeBackupKey sets a new backup-recipient, if the plan encrypts backups.
func (c *machines) changeBackupKey() error {
	if !c.plan.backups.encrypted {
		return nil
	}
	recipient, err := c.newBackupKey()
	if err != nil {
		return err
	}
	return c.command(c.members()[0], "set", "backup-recipient", recipient)()
}

// newBackupKey adds a secret key to identityFlags, and returns its public key.
func (c *machines) newBackupKey() (recipient string, err error) {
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

// withKeys adds the operator's secret keys to a command that reads backups.
func (c *machines) withKeys(args ...string) []string { return slices.Concat(args, c.identityFlags) }

// createBackup takes a one-off backup, which the round may have encrypted.
func (c *machines) createBackup(v *server, r *round) (path string, err error) {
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
	return path, c.command(v, args...)()
}

// listedBackup is an entry of parleyd backup list.
type listedBackup struct {
	Name, Path string
	Taken      time.Time
}

// owner returns the part of the name that identifies the cluster and the server.
func (b listedBackup) owner() string { return b.Name[:strings.LastIndexByte(b.Name, '-')+1] }

// awaitBackup returns a server's scheduled backups, newest first, as soon as the newest was started after a time.
func (c *machines) awaitBackup(v *server, after time.Time) (own []listedBackup, err error) {
	err = c.awaitResting(fmt.Sprint("a scheduled backup of ", v), func() error {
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
	var age time.Duration // without the time during which the server took no backups
	for i := 1; i < len(own); i++ {
		age += min(own[i-1].Taken.Sub(own[i].Taken), backupEvery)
		if i >= backupsKept && age >= backupsKept*backupEvery {
			overdue = append(overdue, own[i])
		}
	}
	return overdue
}

var goodBackup = regexp.MustCompile(`(?m)\.backup +good`)

// checkSchedule requires that each member takes a backup after a time, prunes its older ones and calls the rest good.
// It returns the newest backup of the last member.
func (c *machines) checkSchedule(after time.Time) (newest listedBackup, err error) {
	for _, v := range c.members() {
		own, err := c.awaitBackup(v, after)
		if err != nil {
			return newest, err
		}
		newest = own[0]
		var text string
		err = c.awaitResting("the other servers' backups to finish", func() (err error) {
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

// tendBackups rotates the key, tests a backup, exports it as a single file and deletes leftovers.
func (c *machines) tendBackups(*round) (func() error, error) {
	began := time.Now().Add(-time.Second) // names have whole seconds
	if err := c.changeBackupKey(); err != nil {
		return nil, err
	}
	newest, err := c.checkSchedule(began)
	if err != nil {
		return nil, err
	}
	v := c.members()[len(c.members())-1]
	whole := filepath.Join(c.dir, newest.Name+".whole")
	return nothingToEnd, inOrder(
		func() error { return c.saveOutput(v, whole, c.withKeys("backup", "cat", newest.Name)) },
		c.command(v, c.withKeys("backup", "verify", whole)...),
		c.command(v, "backup", "delete", "--removed-servers", "--before-restore", "--unencrypted", "--yes",
			"--accept-loss"))
}

// saveOutput runs a command with its standard output redirected to a new file.
func (c *machines) saveOutput(v *server, path string, args []string) error {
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
func (c *machines) checkLastBackups() error {
	if c.plan.backups == nil {
		return nil
	}
	after := c.faultsEnded.Add(backupEvery) // by then, each member has taken at least one other
	newest, err := c.checkSchedule(after)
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
	return c.command(v, c.withKeys("backup", "verify", own[0].Path)...)()
}

// A fault can also keep a server from getting an attachment before it is erased. The server then reports the gap in its
// continuous backup, and closes it with a full backup.
var backupComplaint = regexp.MustCompile(`the backup has failed|cannot check (or prune )?the segments|` +
	`cannot delete (an old backup|the attachments of old backups)|records that an attachment could not be copied`)

// excusesBackup accepts a failed backup until shortly after the last fault. The status must still be clean after each.
func (c *machines) excusesBackup(logged []byte) bool {
	if c.plan.damagesBackups { // the oracle judges the backups
		return strings.Contains(string(logged), "backup")
	}
	isCalm := !c.faultsEnded.IsZero() && time.Since(c.faultsEnded) > backupEvery
	return c.plan.backups != nil && !isCalm && backupComplaint.Match(logged)
}
