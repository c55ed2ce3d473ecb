package e2e

import (
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// This file gives each command under "Restore from a backup" in docs/operating/recovery.md to a shell. This differs
// from the page:
//
//   - A machine is a directory and a port on loopback. There is one user, and the test does what systemctl would do.
//   - There is no terminal, so flags answer the questions.
//   - The servers run no page, so they look up no DNS record and order no certificate.

var (
	restoreSection = regexp.MustCompile(`(?s)\n## Restore from a backup\n(.*?)\n#`)
	stepNumber     = regexp.MustCompile(`\n\d+\. `)
	stepBlock      = regexp.MustCompile("(?s)```\\w*\n(.*?)\n *```")

	errBeforeSignOuts = errors.New("the page confirms while devices that were signed out would be notified")
)

// The manual's steps bring back a cluster and its backups, from a directory or from a bucket. Revoked access stays
// revoked.
func TestManualRestore(t *testing.T) {
	tier.Nightly(t, "servers")
	tier.Again(t, "race")
	t.Parallel()
	page, err := os.ReadFile("../../../docs/operating/recovery.md")
	steps := stepNumber.Split(restoreSection.FindString(string(page)), -1)
	stepWith := func(command string) int {
		i := slices.IndexFunc(steps, func(step string) bool { return strings.Contains(step, command) })
		if i < 0 {
			t.Fatalf("the page has no step with %s: %v", command, err)
		}
		return i
	}
	confirm := steps[stepWith("parleyd confirm-restore")]
	bin := t.TempDir()
	proctest.Build(t, bin, "cmd/parley")
	self, err := os.Executable()
	if err := errors.Join(err, os.Symlink(self, filepath.Join(bin, "parleyd"))); err != nil {
		t.Fatal(err)
	}

	for from, backups := range map[string]string{
		"a folder": t.TempDir(), "a bucket": buckettest.NewFakeS3(t).URL + "/backups",
	} {
		t.Run("from "+from, func(t *testing.T) {
			t.Parallel()
			r := newRestorer(t, bin, backups)
			if err := r.follow(steps); err != nil {
				t.Fatal(err)
			}
			r.checkRestored()
		})
	}
	planted := slices.Insert(slices.Clone(steps), stepWith("user logout"), confirm)
	t.Run("planted: confirm before the sign-outs", func(t *testing.T) {
		t.Parallel()
		if err := newRestorer(t, bin, t.TempDir()).follow(planted); !errors.Is(err, errBeforeSignOuts) {
			t.Errorf("got %v, want %v", err, errBeforeSignOuts)
		}
	})
}

const (
	oldMachine      = 0
	restoredMachine = 1
)

// restorer is an operator who follows the page.
type restorer struct {
	*servers
	bin, home string
	backups   string // the old server's --backups
	printed   string // by the page's commands so far
}

// newRestorer makes the old cluster, and its backup. That has a domain, a file of ada, a message of cy, and devices of
// bob and eve that get notifications.
func newRestorer(t *testing.T, bin, backups string) *restorer {
	unused := realnettest.FreeAddresses(t, 1)[0] // stands for the CA and the push service
	s := found(t, 1, "--auth", "open", "--domain", "chat.example.test", "--acme-directory", "https://"+unused+"/dir")
	r := &restorer{servers: s, bin: bin, home: t.TempDir(), backups: backups}
	r.serve(oldMachine)
	r.await(oldMachine, "parleyd domain", "Domain: chat.example.test")
	r.on(oldMachine, "set", "push-hosts", "http://"+unused)
	r.subscribe("bob", "http://"+unused)
	r.subscribe("eve", "http://"+unused)
	buckettest.WriteCredentials(t, r.Dirs[oldMachine], buckettest.BucketSecret)
	recipient, key := newBackupKey(t)
	r.on(oldMachine, "set", "backup-recipient", recipient)
	r.sees(oldMachine, "cp "+key+" parley-backups.key", "")
	r.sees(oldMachine, `cp "$PARLEYD_DATA/bucket-credentials" key.txt
		for name in ada cy; do parleyd invite --no-code | parley --profile $name join --name $name; done
		echo the plan | parley --profile ada send '#general' --file - --name plan.txt
		parley --profile cy send '#general' forget me`, "")
	r.Kill(oldMachine)
	r.serve(oldMachine, "--backups", backups)
	r.await(oldMachine, "parleyd status", "The latest backup of n1")
	r.Kill(oldMachine)
	r.machine()
	if err := os.Mkdir(r.Dirs[restoredMachine], 0o700); err != nil { // as the package does
		t.Fatal(err)
	}
	return r
}

func (r *restorer) subscribe(name, service string) {
	p := realnettest.NewPerson(name, "", r.Addresses)
	defer p.Close()
	p.Signup(r.t)
	browser, _ := ecdh.P256().GenerateKey(rand.Reader)
	reply, err := p.Command(patient(r.t), chat.AskPushKey{})
	if err == nil {
		reply, err = p.Command(patient(r.t),
			chat.Subscribe{Endpoint: service + "/" + name, Page: "https://chat.example.test",
				PublicKey: string(browser.PublicKey().Bytes()), Auth: "0123456789abcdef",
				ServerKey: reply.Result.Label})
	}
	if err != nil || reply.Code != "" {
		r.t.Fatalf("subscribe %s: %q, %v", name, reply.Code, err)
	}
}

// follow runs the steps in their order.
func (r *restorer) follow(steps []string) error {
	for _, step := range steps {
		for _, block := range stepBlock.FindAllStringSubmatch(step, -1) {
			for line := range strings.Lines(block[1]) {
				if err := r.followLine(restoredMachine, strings.TrimSpace(line)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (r *restorer) followLine(machine int, line string) error {
	filled := strings.NewReplacer(
		cli.ServiceData, r.Dirs[machine], "LOCATION", r.backups+" --credentials key.txt --advertise "+r.Addresses[machine],
		"confirm-restore", "confirm-restore --yes", "cy --erase", "cy --erase --confirm cy",
	).Replace(line)
	switch {
	case line == "sudo systemctl enable --now parleyd":
		r.serve(machine)
		return nil
	case strings.HasSuffix(line, "confirm-restore"):
		if status := r.await(
			machine, "parleyd status --json", `"unconfirmed":true`,
		); !strings.Contains(status, `"unconfirmed":true,"subscriptions":0`) {
			return errBeforeSignOuts
		}
	}
	out, code := r.shell(machine, filled)
	r.t.Logf("$ %s\n%s", line, out)
	r.printed += out
	if code != cli.ExitOK {
		return fmt.Errorf("%s: exit code %d", line, code)
	}
	return nil
}

func (r *restorer) checkRestored() {
	r.sees(restoredMachine, "parleyd backup now", r.backups)
	for range 2 {
		token, _ := r.shell(restoredMachine, "parleyd invite server 2>/dev/null")
		added := r.machine()
		r.sees(added, fmt.Sprintf(`parleyd join --no-serve --listen %s --data "$PARLEYD_DATA" <<<%q`,
			r.Addresses[added], strings.TrimSpace(token)), "")
		r.serve(added)
	}
	r.vote(restoredMachine, restoredMachine+1, restoredMachine+2)
	r.sees(restoredMachine, "parleyd confirm-restore", "no restore to confirm")
	r.sees(restoredMachine, "parleyd user list | grep ^eve", "suspended")
	r.sees(restoredMachine, fmt.Sprintf("parley --profile ada join <<<%q", r.lastPrinted(`parley://\S+`)), "")
	r.sees(restoredMachine, "parley --profile ada download '#general' last --output -", "the plan")
	r.sees(restoredMachine, "parley --profile ada history '#general' --json", `"author_erased":true`)
	r.sees(restoredMachine, "parley --profile ada send '#general' we are back", "")
}

func (r *restorer) serve(machine int, flags ...string) {
	r.Launch(machine,
		parleyd(append([]string{"serve", "--data", r.Dirs[machine], "--web", "off", "--metrics", "off"}, flags...)...))
	r.AwaitText(machine, "server started")
	if machine <= restoredMachine { // the only server of its cluster
		r.vote(machine)
	}
}

func (r *restorer) shell(machine int, script string) (output string, code int) {
	const sudo = `sudo() { if [ "$1 $2" = "-u parley" ]; then shift 2; fi; "$@"; }` + "\n"
	cmd := exec.CommandContext(patient(r.t), "bash", "-ec", sudo+script)
	cmd.Dir = r.home
	cmd.Env = []string{"PATH=" + r.bin + ":" + os.Getenv("PATH"), "HOME=" + r.home, "PARLEYD_TEST=1",
		cli.DataVariable + "=" + r.Dirs[machine]}
	out, _ := cmd.CombinedOutput() // the code says it
	return string(out), cmd.ProcessState.ExitCode()
}

// sees runs a script that is not on the page. It must succeed, and print want.
func (r *restorer) sees(machine int, script, want string) {
	r.t.Helper()
	if out, code := r.shell(machine, script); code != cli.ExitOK || !strings.Contains(out, want) {
		r.t.Fatalf("%s: exit code %d, want %q in:\n%s", script, code, want, out)
	}
}

// await repeats a command until it prints want, and returns that output.
func (r *restorer) await(machine int, command, want string) (out string) {
	r.t.Helper()
	realnettest.Until(r.t, command+" to print "+want, func() bool {
		out, _ = r.shell(machine, command)
		return strings.Contains(out, want)
	})
	return out
}

// lastPrinted returns the last match in the output of the page's commands, or "".
func (r *restorer) lastPrinted(pattern string) string {
	all := append([]string{""}, regexp.MustCompile(pattern).FindAllString(r.printed, -1)...)
	return all[len(all)-1]
}
