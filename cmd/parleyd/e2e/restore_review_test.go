package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/schedule"
	"parley/internal/server/remembered"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// newDevice connects another device to the cluster.
func (a *album) newDevice(enter chat.Command) *client.Client {
	a.t.Helper()
	own := a.ada
	defer func() { a.ada = own }()
	a.use(a.s, enter)
	return a.ada
}

// wantOutput runs parleyd, and checks its exit code and that it prints all the parts.
func wantOutput(t *testing.T, wantCode int, args []string, parts ...string) string {
	t.Helper()
	code, stdout, stderr := outcome(t, args...)
	said := stdout + stderr
	if code != wantCode || slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(said, p) }) {
		t.Fatalf("parleyd %q exits with %d, want %d and %q:\n%s", args, code, wantCode, parts, said)
	}
	return said
}

// A restore in place reads the old database. It stops for newer messages and for later erasures, and then starts with
// the later revocations already applied.
func TestRestoreInPlaceKeepsRevocationsAndErasures(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	c := &continuousSite{album: a}
	data := a.s.Dirs[0]
	a.newDevice(chat.Signup{Name: "lea"})
	_, err := a.newDevice(chat.Signup{Name: "cy"}).Do(patient(t), chat.Send{To: chat.General, Body: "say a diagnosis"})
	a.must(err)
	a.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#plans"}})
	a.do(chat.Send{To: "#plans", Body: "say a plan"})
	c.say("say one")
	secret, err := a.ada.Do(patient(t), chat.Send{To: chat.General, Body: "say a secret"})
	a.must(err)
	file := filepath.Join(t.TempDir(), "chat.backup")
	says(t, cli.ExitOK, "", "backup", "create", file, "--data", data)

	a.do(chat.Unsend{In: chat.Where{Name: chat.General}, Seq: secret.Result.Seq})
	c.say("say two")
	says(t, cli.ExitOK, "", "user", "suspend", "lea", "--data", data)
	says(t, cli.ExitOK, "", "user", "delete", "cy", "--erase", "--confirm", "cy", "--data", data)
	says(t, cli.ExitOK, "", "room", "delete", "plans", "--confirm", "plans", "--data", data)
	a.s.Stop(0, syscall.SIGTERM)

	restore := []string{"recover", "--from", file, "--data", data}
	wantOutput(t, cli.ExitNo, restore, "1 newer message", "--accept-loss", "--erasures keep")
	restore = append(restore, "--accept-loss")
	wantOutput(t, cli.ExitUsage, restore, "the account cy", "the room #plans", "1 deleted or edited message")
	wantOutput(t, cli.ExitUsage, append(restore, "--undo-erasure", "bob"), "no such account or room")
	wantOutput(t, cli.ExitOK, append(restore, "--undo-erasure", "#plans"), "lea: suspended", "parleyd user resume lea")
	a.s.start(0)
	var list struct{ Accounts []chat.Account }
	a.must(json.Unmarshal([]byte(a.until(0, `"lea"`, "user", "list", "--json")), &list))
	var accounts []string
	for _, account := range list.Accounts {
		accounts = append(accounts, fmt.Sprint(account.Name, " ", account.Suspended, " ", account.Devices))
	}
	if want := []string{"ada false 1", "lea true 0"}; !slices.Equal(accounts, want) {
		t.Errorf("the accounts, their suspensions and their devices are %q, want %q", accounts, want)
	}
	a.moveTo(a.s)
	c.wantMessages(chat.General, "say one")
	c.wantMessages("#plans", "say a plan")
	_, rows, _ := outcome(t, "backup", "create", "-", "--data", data)
	if !strings.Contains(rows, "keeping 1 later revocation, keeping 2 later erasures, undoing 1 later erasure") {
		t.Error("the audit log doesn't have the restore")
	}
	a.s.Stop(0, syscall.SIGTERM)
	says(t, cli.ExitOK, "", "verify", "--data", data)
}

// Three founders that restore the same point agree on its revocations. The only administrator's password was changed,
// so the first founder prints a reset link. A founder that finds other changes creates nothing.
func TestFoundersAgreeOnLaterRevocations(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	old := cluster(t, 1, "--auth", "password")
	a := &album{t: t, s: old}
	enter := func(s *servers, invite []byte, cmd chat.Command) {
		t.Helper()
		p := realnettest.NewPerson("ada", "the password of ada", s.Addresses)
		defer p.Close()
		p.Secrets.Invite = string(invite)
		if r, err := p.Command(patient(t), cmd); err != nil || r.Code != "" {
			t.Fatalf("%T: %q, %v", cmd, r.Code, err)
		}
	}
	enter(old, nil, chat.Signup{Name: "ada"})
	a.until(0, "ada", "user", "role", "ada", "admin")
	early := filepath.Join(t.TempDir(), "early.backup")
	late := filepath.Join(t.TempDir(), "late.backup")
	says(t, cli.ExitOK, "", "backup", "create", early, "--data", old.Dirs[0])
	a.must(cli.SubmitOperatorCommand(patient(t), old.Dirs[0], chat.SetPassword{Name: "ada", Hash: "an attacker's"}))
	says(t, cli.ExitOK, "", "backup", "create", late, "--data", old.Dirs[0])
	old.Stop(0, syscall.SIGTERM)

	s := serversIn(t, t.TempDir(), t.TempDir(), t.TempDir())
	restore := func(i int, flags ...string) []string {
		return append([]string{"backup", "restore", early, "--name", name(i), "--data", s.Dirs[i]}, flags...)
	}
	peers := "n1=" + s.Addresses[0] + ",n2=" + s.Addresses[1] + ",n3=" + s.Addresses[2]
	said := wantOutput(t, cli.ExitOK, restore(0, "--later", late, "--peers", peers),
		"ada: the password was changed", "No administrator can sign in")
	token := regexp.MustCompile(`(?m)^parley\d+-\S+$`).FindString(said)
	wantOutput(t, cli.ExitNo, restore(1, "--cluster", token), "revocations and erasures on this server differ")
	for _, i := range []int{1, 2} {
		wantOutput(t, cli.ExitOK, restore(i, "--cluster", token, "--later", late))
	}
	s.startAll()
	s.digest()
	link, err := trust.ResolveResetLink(t.Context(), regexp.MustCompile(`parley://\S+/reset#\S+`).FindString(said))
	a.must(err)
	enter(s, link.Invitation.Code, chat.UseReset{Name: link.Name})
}

// After a failover, the standby's own backup location has messages that the standby missed.
func TestRecoverUsesANewerBackup(t *testing.T) {
	tier.Slow(t)
	c := newContinuousSite(t, 1, t.TempDir())
	data := c.s.Dirs[0]
	c.say("say one")
	c.s.Stop(0, syscall.SIGTERM)
	behind := c.copyOf(data)
	c.s.start(0)
	c.send(1000)
	c.say("say two")
	c.until(0, "1 file", "backup", "verify", "--at", "latest", "--identity", c.key)
	c.s.Stop(0, syscall.SIGTERM)
	newest := c.copyOf(behind)
	local := c.copyOf(behind)
	// This standby takes no backups itself, so it knows the location only as the cluster's.
	c.must(remembered.Update(newest, remembered.Settings{"backups": remembered.Off, schedule.LocationKey: c.location}))

	wantOutput(t, cli.ExitNo, []string{"recover", "--data", newest}, "newer than this server", "--identity", "--accept-loss")
	attachments, _ := filepath.Glob(filepath.Join(c.location, "parley-log", "*", "*", "*.attachment"))
	c.must(os.Rename(attachments[0], attachments[0]+".away"))
	wantOutput(t, cli.ExitNo, []string{"recover", "--data", newest, "--identity", c.key},
		"cannot restore 1 file", "--at latest --accept-loss")
	c.must(os.Rename(attachments[0]+".away", attachments[0]))
	wantOutput(t, cli.ExitOK, []string{"recover", "--data", behind, "--trial", "--advertise", "127.0.0.1:9"})
	wantOutput(t, cli.ExitOK, []string{"recover", "--data", newest, "--identity", c.key}, "so they were used")
	c.s.Dirs[0] = newest
	c.s.Launch(0, parleyd("serve", "--data", newest, "--ballast", "0", "--backups", "off"))
	c.moveTo(c.s)
	c.wantMessages(chat.General, "say one", "say two")
	c.compare()
	c.s.Stop(0, syscall.SIGTERM)

	wantOutput(t, cli.ExitOK, []string{"recover", "--data", local, "--accept-loss"}, "Left out:")
	c.s.Dirs[0] = local
	c.s.Launch(0, parleyd("serve", "--data", local, "--ballast", "0", "--backups", c.location))
	c.until(0, "parley-", "backup", "now")
	c.until(0, "Confirmed", "confirm-restore", "--yes")
	remove := []string{"backup", "delete", "--before-restore", "--yes", "--data", local}
	wantOutput(t, cli.ExitNo, remove, "may include messages", "--accept-loss")
	wantOutput(t, cli.ExitNo, append(remove, "--identity", c.key), "2 newer messages")
	wantOutput(t, cli.ExitOK, append(remove, "--accept-loss"), "deleted")
}

// A backup whose log index can't be read may be newer than the data in use, if the time in its name is later.
func TestUnreadableBackupMayBeNewer(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	location := t.TempDir()
	a.restartWith("--backups", location)
	a.until(0, "parley-", "backup", "now")
	a.s.Stop(0, syscall.SIGTERM)
	backups, _ := filepath.Glob(filepath.Join(location, "*.backup"))
	newest := backups[len(backups)-1]
	addUnreadable := func(age time.Duration) string {
		name := newest[:strings.LastIndex(newest, "-n1-")] + time.Now().Add(-age).UTC().Format("-n2-20060102T150405Z.backup")
		a.must(os.WriteFile(name, []byte("corrupt"), 0o600))
		return filepath.Base(name)
	}
	restore := func() []string { return []string{"backup", "restore", newest, "--name", "n1", "--data", t.TempDir()} }
	addUnreadable(time.Hour)
	wantOutput(t, cli.ExitOK, restore())
	wantOutput(t, cli.ExitOK, []string{"recover", "--data", a.copyOf(data)})

	later := addUnreadable(-time.Hour)
	wantOutput(t, cli.ExitNo, restore(), later, "--accept-loss")
	wantOutput(t, cli.ExitNo, []string{"recover", "--data", data}, later, "--accept-loss")
	wantOutput(t, cli.ExitOK, []string{"recover", "--data", data, "--accept-loss"}, "Left out:", later)
	a.s.start(0)
	a.until(0, "parley-", "backup", "now")
	a.until(0, "Confirmed", "confirm-restore", "--yes")
	wantOutput(t, cli.ExitNo, []string{"backup", "delete", "--before-restore", "--yes", "--data", data}, later)
}

// The latest point needs no --branch because of a test restore, or of a cluster that was confirmed as replaced.
func TestLatestPointFindsTheClusterInUse(t *testing.T) {
	tier.Slow(t)
	c := newContinuousSite(t, 1, t.TempDir())
	c.say("say one")
	c.s.Stop(0, syscall.SIGTERM)
	replaced := c.s.Dirs[0]
	verify := []string{"backup", "verify", c.location, "--at", "latest", "--identity", c.key}
	c.restore("--at", "latest")
	c.until(0, "parley-", "backup", "now")
	wantOutput(t, cli.ExitOK, verify, "it is an unconfirmed restore")

	// The original has stopped, so this may be a real restore whose confirmation was forgotten.
	c.say("say two")
	c.until(0, "parley-", "backup", "now")
	wantOutput(t, cli.ExitUsage, verify, "--branch")

	c.until(0, "Confirmed", "confirm-restore", "--yes")
	c.s.Stop(0, syscall.SIGTERM)
	wantOutput(t, cli.ExitOK, verify, "confirmed as its replacement")
	// A server of the replaced cluster finds its successor too.
	again := []string{"recover", "--data", replaced}
	wantOutput(t, cli.ExitNo, again, "may have replaced this one", "--identity")
	again = append(again, "--identity", c.key)
	wantOutput(t, cli.ExitNo, again, "a cluster that was restored later", "--accept-loss")
	wantOutput(t, cli.ExitNo, append(again, "--from", c.location, "--at", "latest"), "a cluster that was restored later")
	c.restore("--at", "latest")
	c.wantMessages(chat.General, "say one", "say two")
	c.until(0, "parley-", "backup", "now")
}

// A copy of a data directory leaves the original's backup location alone until it is passed --backups.
func TestCopyDoesNotUseTheOriginalsBackups(t *testing.T) {
	tier.Slow(t)
	c := newContinuousSite(t, 1, t.TempDir())
	c.s.Stop(0, syscall.SIGTERM)
	data := c.copyOf(c.s.Dirs[0])
	c.s.Dirs[0] = data
	before, _ := filepath.Glob(filepath.Join(c.location, "*"))
	segments := c.segments()
	c.s.Launch(0, parleyd("serve", "--data", data, "--ballast", "0"))
	c.say("say one")
	c.until(0, "was copied or moved", "status")
	says(t, cli.ExitNo, "was copied or moved", "backup", "now", "--data", data)
	c.s.Stop(0, syscall.SIGTERM)
	if after, _ := filepath.Glob(filepath.Join(c.location, "*")); !slices.Equal(before, after) || !slices.Equal(segments, c.segments()) {
		t.Errorf("the copy has changed the location from %q to %q, or its segments", before, after)
	}
	for _, flags := range [][]string{{"--backups", c.location}, nil} {
		c.s.Launch(0, parleyd(append([]string{"serve", "--data", data, "--ballast", "0"}, flags...)...))
		c.until(0, ".backup", "backup", "now")
		c.s.Stop(0, syscall.SIGTERM)
	}
}

// Settings that the operator chose when creating the cluster still count as chosen after a restore or a recovery.
func TestRestoreKeepsChosenSettings(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	data := filepath.Join(t.TempDir(), "n1")
	restored := filepath.Join(t.TempDir(), "n1")
	file := filepath.Join(t.TempDir(), "chat.backup")
	says(t, cli.ExitOK, "", "init", "--data", data, "--advertise", "127.0.0.1:9", "--registration", "open")
	says(t, cli.ExitOK, "", "backup", "create", file, "--data", data)
	says(t, cli.ExitOK, "nothing is known about changes after",
		"backup", "restore", file, "--name", "n1", "--peers", "n1=127.0.0.1:9", "--data", restored)
	says(t, cli.ExitOK, "", "recover", "--data", data)
	for _, dir := range []string{data, restored} {
		if home, err := serverdir.LoadHome(dir); err != nil || !slices.Contains(home.Chosen, "registration") {
			t.Errorf("%s: %+v, %v", dir, home, err)
		}
	}
}
