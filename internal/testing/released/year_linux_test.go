package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"parley/core/chat"
	"parley/internal/auth/totp"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// A team follows the manual for a year, on one cluster's data. Each step checks what people are told. At the end, each
// message that was acknowledged is there once. No clock is moved: three weeks away are more messages than a feed takes.
func TestAYearOfATeam(t *testing.T) {
	tier.Nightly(t, "year")
	y := newYear(t)
	for _, step := range []struct {
		name string
		live func()
	}{
		{"one machine with the data of 0.3, and a trial import", y.begin},
		{"the upgrade", y.upgrade},
		{"three machines", y.grow},
		{"the second import", y.importAgain},
		{"company sign-in", y.turnOnCompanySignIn},
		{"alerts and a bot", y.connectPrograms},
		{"a guest comes and goes", y.hostGuest},
		{"three weeks away", y.returnFromHoliday},
		{"a lost phone", y.losePhone},
		{"the only administrator leaves", y.loseAdministrator},
		{"a disk fills", y.fillDisk},
		{"a machine dies", y.loseMachine},
		{"an encrypted backup is restored", y.restore},
	} {
		t.Log(step.name)
		step.live()
		y.say(y.bob, "#ops", "after: "+step.name)
		y.say(y.cy, "bob", "after: "+step.name)
	}
	y.checkMessages()
}

const (
	trialRecord = `{"ts":"1700000001.000100","user":"U1","text":"from the trial"}`
	laterRecord = `{"ts":"1700000002.000100","user":"U2","text":"from the day of the move"}`
)

// begin opens the archive "year" of 0.3. It has one server with the --team settings and no rate limit, the trial import,
// and the terminal profiles of the administrator ada, bob and cy. Ada and bob are in #alarms, and all three in #ops.
func (y *year) begin() {
	homes := y.t.TempDir()
	named("0.3").ExtractMade(y.t, "year", homes)
	named("0.3").ExtractMade(y.t, "year", filepath.Dir(y.Dirs[0]))
	device := func(name string) person { return person{t: y.t, version: today, home: filepath.Join(homes, name)} }
	y.ada = device("ada")
	y.bob = device("bob")
	y.cy = device("cy")
	y.acknowledged("#ops", "from the trial")
	y.acknowledged("ada", "from the trial")
	y.acknowledged("#alarms", "our plan\n[file: plan.txt]")
	y.startServer(0)
	y.await("1 of 1 up   leader", "status")
}

func (y *year) laterExport() string {
	return slackFolder(y.t, trialRecord+","+laterRecord, laterRecord)
}

// The first start has raised the data to the floor. The operator doesn't wait a day for the newest level.
func (y *year) upgrade() {
	y.await(fmt.Sprint("Feature level: ", chat.FloorLevel), "status")
	contains(y.t, y.operator(0, "import", "slack", y.laterExport(), "--dry-run"), "#ops")
	want := fmt.Sprintf("Feature level %d is active.\n", chat.NewestLevel)
	if told := y.operator(0, "upgrade"); told != want {
		y.t.Errorf("the upgrade says %q", told)
	}
	y.terminal = proctest.Start(y.t, y.bob.command("watch"))
	y.say(y.ada, "bob", "is your terminal open?")
	y.bobSees("is your terminal open?")
}

func (y *year) grow() {
	y.addServer(1)
	y.await("becomes a voter when a second new server is ready", "members")
	y.addServer(2)
	y.await("can lose 1 more", "status")
}

func (y *year) importAgain() {
	contains(y.t, y.operator(0, "import", "slack", y.laterExport()), "New: 2 messages",
		"Nothing in this export would be lost")
	y.acknowledged("#ops", "from the day of the move")
	y.acknowledged("ada", "from the day of the move")
}

func (y *year) turnOnCompanySignIn() {
	y.provider.Add("ada", nil)
	contains(y.t, y.operator(0, "sso", "set", "--issuer", y.provider.Issuer, "--client-id", oidctest.ClientID,
		"--client-secret-file", y.secret,
		"--url", "http://localhost", "--allow-everybody", "--refresh-every", "2s"),
		"a second, empty account: ada, bob, cy\n")
	y.await("parleyd: n2 doesn't have the SSO client secret", "status")
	y.giveSecret(1)
	y.giveSecret(2)
	contains(y.t, y.operator(1, "set", "company-sign-in", "required"), "Settings > Sign-in methods")

	page := y.openPage("ada")
	y.gives(page, chat.LinkProvider{}, chat.ByProvider, proofFrom(y.t, y.provider, y.data, "ada"))
	const once = "for the terminal that the link has signed out"
	y.gives(page, chat.CreateSinglePassword{Hash: trust.TokenHash(once)}, chat.ByPassword, "")
	y.user(y.ada, 0, "login", "ada", "--password-file", newFile(y.t, "once", once))
	contains(y.t, y.operator(0, "set", "company-sign-in", "required"), "until they link their account: bob, cy\n")
	contains(y.t, y.user(y.bob, 0, "whoami"), "Link your account")
	y.operator(0, "set", "company-sign-in", "optional")
}

func (y *year) connectPrograms() {
	y.hook = y.find(`/hooks/\w+`, y.user(y.ada, 0, "hook", "create", "alarms", "alerts"))
	y.alert(0, "the first alert")
	token := y.ada.parley("bot", "create", "echo")
	y.user(y.ada, 0, "room", "invite", "alarms", "echo")
	y.bot = y.newDevice("echo")
	y.user(y.bot, 0, "join", y.keys(), "--login", "--name", "echo", "--password-file", newFile(y.t, "token", token))
	y.say(y.bob, "#alarms", "@echo are you there?")
	contains(y.t, y.user(y.bot, 0, "read"), "are you there?")
	y.say(y.bot, "#alarms", "I am")
}

func (y *year) hostGuest() {
	contains(y.t, y.user(y.bob, refusedCode, "invite", "--guest"), "only administrators", "ask an administrator")
	gil := y.join("gil", y.find(invitePattern, y.user(y.ada, 0, "invite", "--guest")))
	contains(y.t, y.user(gil, 0, "room", "list"), "Ask a member to add gil")
	y.user(y.bob, 0, "room", "create", "project", "--private")
	contains(y.t, y.user(y.bob, 0, "room", "invite", "project", "gil"), "gil is a guest")
	y.say(gil, "#project", "my work is done")
	contains(y.t, y.user(gil, 67, "history", "#ops"), "no such room")
	contains(y.t, y.user(y.ada, 0, "user", "offboard", "gil", "--yes"), "at the identity provider")
	y.user(gil, refusedCode, "history", "#project")
	contains(y.t, y.say(y.bob, "gil", "thank you"), "gil is suspended")
}

func (y *year) returnFromHoliday() {
	y.user(y.cy, 0, "room", "join", "alarms")
	y.user(y.cy, 0, "read")
	const alerts = chat.RoomQueue + 50
	for i := range alerts {
		y.alert(i%3, fmt.Sprint("holiday alert ", i))
	}
	y.say(y.bob, "#alarms", "@cy please sign")
	contains(y.t, y.user(y.cy, 0, "unread"), fmt.Sprint(alerts+1, " unread, 1 mention"))
	contains(y.t, y.user(y.cy, 0, "mentions"), "please sign")
	if got := strings.Count(y.user(y.cy, 0, "read"), "holiday alert"); got != alerts {
		y.t.Errorf("cy reads %d alerts of %d", got, alerts)
	}
}

func (y *year) losePhone() {
	phone := y.openPage("cy")
	app := totp.New("Parley", "cy")
	y.gives(phone, chat.AddFactor{}, chat.ByNewFactor, app.Proof(totp.Code(app.Seed, time.Now())))
	contains(y.t, y.operator(0, "user", "reset-factors", "cy"), "signed out")
	phone.Secrets.Way = chat.ByPassword
	phone.Secrets.Proof = ""
	if reply, err := phone.Command(
		y.t.Context(), chat.Send{To: "bob", Body: "from the finder"},
	); reply.Code != "E_NO_SESSION" {
		y.t.Errorf("the lost phone gets %q, %v", reply.Code, err)
	}
	contains(y.t, y.user(y.cy, refusedCode, "unread"), "this device was signed out")
	y.user(y.cy, 0, "login", "cy", "--password-file", y.password)
}

// Ada has not dealt with a warning when the company removes her.
func (y *year) loseAdministrator() {
	y.Stop(2, syscall.SIGTERM)
	realnettest.Until(y.t, "a warning for ada", func() bool {
		return strings.Contains(y.ada.try("history", "#parley").Stdout, "Warning: n3 is not responding")
	})
	contains(y.t, y.user(y.ada, refusedCode, "user", "offboard", "ada", "--to", "bob", "--yes"),
		"appoint your successor")
	y.provider.Remove("ada")
	y.await("No administrator can sign in", "status")
	contains(y.t, y.user(y.ada, refusedCode, "whoami"), "your company's sign-in", "--browser")
	contains(y.t, y.operator(0, "user", "offboard", "ada", "--to", "bob", "--yes"), "without an administrator",
		"paused the webhook alerts", "the contact setting")
	y.operator(0, "user", "role", "bob", "admin")
	y.bobSees("Warning: n3 is not responding")
	y.startServer(2)
	y.bobSees("Resolved: n3 is not responding")

	y.user(y.bob, 0, "hook", "resume", "alarms", "alerts")
	y.alert(1, "alerts go on without ada")
	y.user(y.bot, refusedCode, "whoami")
	y.user(y.bot, 0, "login", "echo", "--password-file", newFile(y.t, "token", y.bob.parley("bot", "token", "echo")))
	y.say(y.bot, "#alarms", "I have a new token")
}

// It is the disk of n1, the only server that there was when Bob opened his terminal.
func (y *year) fillDisk() {
	var disk syscall.Statfs_t
	check(y.t, syscall.Statfs(y.Dirs[0], &disk))
	filler := filepath.Join(filepath.Dir(y.Dirs[0]), "filler")
	file, err := os.Create(filler)
	check(y.t, err)
	// with none left, the server would restart
	check(y.t, syscall.Fallocate(int(file.Fd()), 0, 0, int64(disk.Bavail)*int64(disk.Bsize)-2<<20))
	check(y.t, file.Close())
	y.await("the disk of n1 is full", "status")
	y.say(y.cy, "bob", "while the disk is full")
	y.bobSees("while the disk is full")
	y.bobSees("Warning: the disk of n1")
	check(y.t, os.Remove(filler))
	y.bobSees("Resolved: the disk of n1")
	y.await("can lose 1 more", "status")
}

func (y *year) loseMachine() {
	y.operator(0, "lead", "n2")
	y.Stop(1, syscall.SIGKILL)
	check(y.t, os.RemoveAll(y.Dirs[1]))
	y.say(y.cy, "#ops", "while the leader is dead")
	y.alert(2, "n2 is down")
	y.bobSees("Warning: n2 is not responding")
	contains(y.t, y.addServer(3, "--instead-of", "n2"), "store the SSO client secret")
	y.await("3 of 3 up", "status")
	y.giveSecret(3)
	y.bobSees("Resolved: n2 is not responding")
}

// All machines are lost. The backup lacks a message, which its author sends again, and the revocation of a token.
func (y *year) restore() {
	key, err := age.GenerateX25519Identity()
	check(y.t, err)
	contains(y.t, y.operator(0, "set", "backup-recipient", key.Recipient().String()), "if you lose the secret key")
	y.await("Backups of n1: unencrypted backups remain", "status")
	y.await("were deleted too", "backup", "delete", "--unencrypted", "--yes")
	y.say(y.bob, "#ops", "after the last backup")
	y.user(y.bob, 0, "bot", "revoke", "echo")
	y.terminal.Stop(syscall.SIGTERM)
	for _, i := range []int{0, 2, 3} {
		y.Stop(i, syscall.SIGKILL)
	}
	folder := y.t.TempDir()
	check(y.t, os.CopyFS(folder, os.DirFS(filepath.Join(y.data, "backups"))))

	y.data = y.Dirs[4]
	restore := func(code int, args ...string) string {
		return y.operator(code,
			append([]string{"backup", "restore", "--name", "n1", "--peers", "n1=" + y.Addresses[4]}, args...)...)
	}
	newest := y.find(`/\S+\.backup`, restore(1, folder))
	contains(y.t, restore(1, newest), "needs --identity FILE")
	contains(y.t, restore(0, newest, "--identity", newFile(y.t, "key", key.String())),
		"client secret", "confirm-restore")
	y.startServer(4)
	y.await(`"token_holder":"bob"`, "user", "list", "--json")
	y.operator(0, "bot", "revoke", "echo")
	y.giveSecret(4)
	y.operator(0, "confirm-restore", "--yes")
	y.user(y.bob, 0, "join", y.keys())
	y.user(y.cy, 0, "join", y.keys())
	contains(y.t, y.user(y.bob, 1, "audit"), "1 missing", "after the last backup")
	y.user(y.bob, 0, "audit", "--resend")
	y.alert(4, "the webhook has kept its URL")
	y.await(`"health":"ok"`, "status", "--json")
}
