package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// backup verify fails if the last uploaded segment is gone, although an earlier point can be restored. It tells the
// server, even a stopped one, which then repairs the backup.
func TestVerifyTellsTheServer(t *testing.T) {
	tier.Slow(t)
	c := newContinuousSite(t, 1, t.TempDir())
	data := c.s.Dirs[0]
	c.say("say one")
	c.s.Stop(0, syscall.SIGTERM)
	segments := c.segments()
	c.must(os.Remove(segments[len(segments)-1]))
	verify := []string{"backup", "verify", "--at", "latest", "--identity", c.key, "--data", data}
	says(t, cli.ExitNo, "a restore would end at index", verify...)
	c.s.start(0)
	c.s.AwaitText(0, "parleyd backup verify failed")
	c.until(0, "up to date", "status")
	says(t, cli.ExitOK, "Verified", verify...)
}

// backup create encrypts for the cluster's keys, whether or not the server is running, unless it is told not to.
func TestCreateUsesTheClustersKeys(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	recipient, key := newBackupKey(t)
	says(t, cli.ExitOK, "", "set", "backup-recipient", recipient, "--data", data)
	for _, isRunning := range []bool{true, false} {
		if !isRunning {
			a.s.Stop(0, syscall.SIGTERM)
		}
		file := filepath.Join(t.TempDir(), "chat.backup")
		says(t, cli.ExitOK, "encrypted for "+recipient, "backup", "create", file, "--data", data)
		says(t, cli.ExitNo, "needs --identity", "backup", "verify", file)
		says(t, cli.ExitOK, "Verified", "backup", "verify", file, "--identity", key)
		says(t, cli.ExitOK, "", "backup", "create", file+".plain", "--unencrypted", "--data", data)
		says(t, cli.ExitOK, "Verified", "backup", "verify", file+".plain")
	}
}

// A cluster whose off-site backup has stopped is unhealthy until an operator accepts that. So is an unconfirmed
// restore of it, but not a test recovery.
func TestLostOffSiteBackupIsAProblem(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	awaitStatus := func(code int, text string) {
		realnettest.Until(t, "status to say "+text, func() bool {
			got, out, stderr := outcome(t, "status", "--data", data)
			return got == code && strings.Contains(out+stderr, text)
		})
	}
	buckettest.WriteCredentials(t, data, buckettest.BucketSecret)
	a.restartWith("--backups", buckettest.NewFakeS3(t).URL+"/backups?unencrypted=yes")
	awaitStatus(cli.ExitOK, "latest backup")
	file := filepath.Join(t.TempDir(), "chat.backup")
	says(t, cli.ExitOK, "", "backup", "create", file, "--data", data)
	a.restartWith("--backups", "default")
	awaitStatus(cli.ExitNo, "no server writes one now")
	a.s.Stop(0, syscall.SIGTERM)

	s := serversIn(t, a.copyOf(data), t.TempDir())
	data = s.Dirs[0]
	says(t, cli.ExitOK, "", "recover", "--trial", "--advertise", s.Addresses[0], "--data", data)
	s.start(0)
	awaitStatus(cli.ExitOK, "")
	says(t, cli.ExitOK, "", "set", "backup-every", "1d", "--data", data)
	awaitStatus(cli.ExitOK, "latest backup")
	data = s.Dirs[1]
	says(t, cli.ExitOK, "parleyd confirm-restore",
		"backup", "restore", file, "--name", "n1", "--peers", "n1="+s.Addresses[1], "--data", data)
	s.start(1)
	awaitStatus(cli.ExitNo, "first run parleyd confirm-restore")
	says(t, cli.ExitUsage, "add --yes", "confirm-restore", "--data", data)
	says(t, cli.ExitOK, "", "set", "backup-every", "off", "--data", data)
	awaitStatus(cli.ExitOK, "Backups are off")
}
