package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// Without credentials, every way of reading a bucket names the file to create, even before its directory exists.
func TestMissingCredentialsHintHasThePath(t *testing.T) {
	t.Parallel()
	url := buckettest.NewFakeS3(t).URL + "/backups"
	_, key := newBackupKey(t)
	data := filepath.Join(t.TempDir(), "new")
	o := operator{t: t, dir: data}
	for _, command := range []string{
		"backup restore " + url + " --at latest --name n1 --peers n1=127.0.0.1:1",
		"backup restore " + url + "/x.backup --name n1 --peers n1=127.0.0.1:1",
		"backup verify " + url,
		"backup history " + url,
	} {
		o.sees(command+" --identity "+key, cli.ExitNo,
			"save the access key in "+filepath.Join(data, "bucket-credentials")+", after creating its directory")
	}
}

// After a restore from a bucket, the commands that a terminal shows keep the backups there and confirm the restore.
// Pipes get the released output.
func TestRestoreAdviceWorks(t *testing.T) {
	tier.Slow(t)
	c := newContinuousSite(t, 1, buckettest.NewFakeS3(t).URL+"/backups")
	says(t, cli.ExitOK, "after the last restorable point", "backup", "history", "--identity", c.key,
		"--data", c.s.Dirs[0])
	c.s.Kill(0)
	s := serversIn(t, t.TempDir())
	data := s.Dirs[0]
	restoreInto := func(data string) []string {
		buckettest.WriteCredentials(t, data, buckettest.BucketSecret)
		return []string{"backup", "restore", c.location, "--at", "latest", "--identity", c.key,
			"--name", "n1", "--peers", "n1=" + s.Addresses[0], "--data", data}
	}

	piped := t.TempDir()
	_, token, told := outcome(t, restoreInto(piped)...)
	hasWarning := strings.Contains(told, "Omit that flag for a test restore")
	if !hasWarning || !strings.HasSuffix(told, "serve --data "+piped+" --backups "+c.location+"\n") {
		t.Errorf("a pipe gets %q and:\n%s", token, told)
	}

	shown := screenOf(t, restoreInto(data)...)
	start := lastCommand(shown)
	if want := "serve --data " + data + " --backups " + c.location; strings.Join(start, " ") != want {
		t.Fatalf("the output doesn't end with %q:\n%s", want, shown)
	}
	for text, want := range map[string]bool{
		"Omit that flag for a test restore": true, "Repeat any later suspensions": true, "Cluster token": false,
		"-eyJ": false,
	} {
		if strings.Contains(shown, text) != want {
			t.Errorf("%q is shown: %v, want %v:\n%s", text, !want, want, shown)
		}
	}
	s.Launch(0, parleyd(append(start, "--ballast", "0", "--web", "off", "--metrics", "off")...))
	c.moveTo(s)
	c.until(0, "parley-", "backup", "now")

	o := operator{t: t, dir: data}
	o.sees("confirm-restore", cli.ExitUsage, "add --yes")
	o.sees("backup delete --before-restore --yes", cli.ExitNo, "parleyd confirm-restore")
	o.sees("confirm-restore --yes", cli.ExitOK, "Confirmed")
	o.sees("backup delete --before-restore --yes", cli.ExitOK, "deleted "+c.location)
}

// screenOf runs parleyd with a terminal as its standard output and standard error, and returns what it shows.
func screenOf(t *testing.T, args ...string) string {
	t.Helper()
	screen, terminal := proctest.OpenPTY(t)
	cmd := parleyd(args...)
	cmd.Stdout = terminal
	cmd.Stderr = terminal
	err := cmd.Run()
	shown := readScreen(screen, terminal)
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, shown)
	}
	return shown
}

// lastCommand returns the arguments of the parleyd command that ends the output.
func lastCommand(output string) []string {
	return strings.Fields(output[strings.LastIndex(output, "parleyd ")+len("parleyd "):])
}
