package released

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// peopleOf03 looks at the team of 0.3, and at its import.
func peopleOf03(t *testing.T, s *servers, dir string, who func(home string) person) {
	storedTeam(t, s, dir, who)
	s.knowsImport(dir, "slack.zip", 4, who("home-bob"))
}

// storedTeam looks at the conversations, files, profiles, tokens and settings that releases have stored since 0.3.
func storedTeam(t *testing.T, s *servers, dir string, who func(home string) person) {
	ada := who("home-ada")
	bob := who("home-bob")
	cleo := who("home-cleo")
	password := filepath.Join(dir, "pw")
	ada.settles("unsettled") // first, because any command of hers would do it
	for _, line := range linesOf(t, dir, "expected", "commands") {
		// The relay accepts a queued invite at once, so TestReleasedEmailedInvites checks the lists of invites.
		if words := strings.Fields(line); !strings.HasSuffix(words[0], "invites") {
			who("home-"+words[1]).printsExpected(t, dir, words[0], words[2:]...)
		}
	}
	sameObjects(t, proctest.Run(t, today.command(t, "parleyd", "status", "--json", "--data", s.Dirs[0])).Stdout,
		`{"members":[{"id":"n1","role":"voter"},{"id":"n2","role":"voter"},{"id":"n4","role":"voter"}]}`)

	// Bob gets all five files. n4 was down for the last, and fetches it.
	if n := bob.downloadsAll(filepath.Join(dir, "sent"), "#ops", "#legacy", "ada,cleo", "#secret"); n != 5 {
		t.Errorf("bob has %d files, want 5", n)
	}
	awaitFile(t, s.Dirs[2], "files", "*",
		fmt.Sprintf("*-%x", sha256.Sum256([]byte(textOf(t, dir, "sent", "late.txt")))))

	// Ada is administrator on two devices. Her last message has arrived once, and her profile knows what
	// she has sent under an id.
	fromAda := `{"from":"ada","body":"unsettled"}`
	if s.storedLevel >= chat.Level9 {
		fromAda = `{"from":"ada","body":"one moment"}` + fromAda
	}
	sameObjects(t, bob.parley("history", "ada", "--json"), fromAda)
	ada.parley("send", "bob,cleo", "--id", "plan", "--file", filepath.Join(dir, "sent", "plan.bin"))
	bob.printsExpected(t, dir, "group", "history", "ada,cleo")
	sameObjects(t, ada.parley("whoami", "--json")+who("home-ada2").parley("whoami", "--json"),
		strings.Repeat(`{"name":"ada","role":"admin"}`, 2))

	// Cleo blocks dan, who is suspended. Gil is a guest, and eve is erased.
	sameObjects(t, cleo.parley("block", "--json"), `{"name":"dan","state":"blocked"}`)
	sameObjects(t, cleo.search("typo"), `{"conv":"#ops","edited":true} {"hits":1}`)
	who("home-dan").ends(77, "whoami")
	sameObjects(t, who("home-dan").ends(77, "login", "dan", "--password-file", password, "--json").Stdout,
		`{"code":"E_SUSPENDED"}`)
	sameObjects(t, who("home-gil").parley("whoami", "--json"), `{"name":"gil","role":"guest"}`)
	sameObjects(t, who("home-gil").try("history", "#ops", "--json").Stdout, `{"code":"E_NO_SUCH_ROOM"}`)
	who("home-eve").ends(77, "whoami")
	sameObjects(t, cleo.search("xylophone"), `{"hits":0}`)

	storedTokens(t, dir, who)
	s.hasSettings(map[string]string{"registration": "invite", "login-policy": "multi", "min-password": "10",
		"backup-every": "1d", "max-body": "20000", "max-file": "5MiB", "take-back": "always",
		"contact": "Ada, ada@example.com"})
}

// knowsImport imports an export again, which must change nothing in #legacy. That replaces the invites of unclaimed
// accounts, so it comes last.
func (s *servers) knowsImport(dir, export string, records int, bob person) {
	out := today.operate(s.t, "import", "slack", filepath.Join(dir, export), "--match", filepath.Join(dir, "match.txt"),
		"--data", s.Dirs[0], "--json")
	sameObjects(s.t, out, fmt.Sprintf(`{"imported":%d,"already":%[1]d}`, records))
	sameObjects(s.t, bob.parley("history", "#legacy", "--json"), textOf(s.t, dir, "expected", "legacy.json"))
}

func (s *servers) hasSettings(wanted map[string]string) {
	t := s.t
	settings := map[any]any{}
	for _, setting := range objectsOf(
		t, today.operate(t, "set", "--json", "--data", s.Dirs[0]),
	)[0]["settings"].([]any) {
		settings[setting.(map[string]any)["name"]] = setting.(map[string]any)["value"]
	}
	for name, want := range wanted {
		if settings[name] != want {
			t.Errorf("the setting %s is %q, want %q", name, settings[name], want)
		}
	}
}

// storedTokens uses the webhooks, the bot's token, the invites and the reset link.
func storedTokens(t *testing.T, dir string, who func(home string) person) {
	token := func(file string) string { return lineOf(t, dir, file) }
	post := func(status int, file, key string) string {
		v := visitor{t: t, header: http.Header{"Idempotency-Key": {key}}}
		return v.request(status, "POST", token(file), `{"text":"the `+key+` post"}`)
	}
	post(200, "hook.txt", "first") // it has posted under this key before
	post(200, "hook.txt", "second")
	contains(t, post(404, "hook-revoked.txt", "third"), "no_service")
	sameObjects(t, who("home-bob").parley("history", "#ops", "--limit", "0", "--json"),
		textOf(t, dir, "expected", "ops.json")+`{"body":"the second post"}`)
	sameObjects(t, who("home-echo").parley("login", "echo", "--password-file", filepath.Join(dir, "bot.txt"), "--json"),
		`{"name":"echo"}`)

	password := passwordFile(t)
	use := func(home string, code int, args ...string) string {
		return who(home).ends(code, append(args, "--password-file", password, "--json")...).Stdout
	}
	sameObjects(t, use("home-joiner", 0, "join", token("invite.txt"), "--name", "joiner"),
		`{"name":"joiner","state":"signed up"}`)
	sameObjects(t, use("home-latecomer", 77, "join", token("invite.txt"), "--name", "latecomer"), `{"code":"E_NO_SUCH_INVITE"}`)
	for name, file := range map[string]string{"ines": "invite-ines.txt", "gil": "reset-gil.txt"} {
		use("reset-"+name, 0, "reset", token(file))
		sameObjects(t, use("login-"+name, 0, "login", name), fmt.Sprintf(`{"name":%q}`, name))
	}
}

// printsExpected demands all fields that the release printed for a command, except who is online, when an
// invite expires, and the wording of an action.
func (p person) printsExpected(t *testing.T, dir, name string, args ...string) {
	t.Helper()
	varying := []string{"online", "expires_in_ms", "why"}
	switch name {
	case "actions":
		varying = []string{"text"}
	case "bots":
		varying = []string{"state", "why"}
	case "unread": // the count no longer includes deleted messages and replies, but the read marks must be the same
		varying = []string{"unread"}
	}
	want := legacySettings.ReplaceAllString(textOf(t, dir, "expected", name+".json"), "")
	want = strings.NewReplacer("{,", "{", `,"settings":{}`, "").Replace(want)
	got := p.parley(append(args, "--json")...)
	if name == "unread-of-abe" { // he may have been told about his pending click already
		got = regexp.MustCompile(`(?m)^.*"conv":"@abe".*$`).ReplaceAllString(got, "")
	}
	sameObjects(t, got, want, varying...)
}

// legacySettings matches the JSON fields of the settings that were removed in 0.9.
var legacySettings = regexp.MustCompile(`,?"legacy_(api|mentions|retries)":(true|false)`)

// downloadsAll compares each file of the conversations with its namesake in the directory sent, and counts them.
func (p person) downloadsAll(sent string, conversations ...string) (n int) {
	p.t.Helper()
	for _, in := range conversations {
		for _, file := range objectsOf(p.t, p.parley("files", in, "--json")) {
			name := file["name"].(string)
			n++
			if p.parley("download", in, fmt.Sprint(file["seq"]), name, "--output", "-") != textOf(p.t, sent, name) {
				p.t.Errorf("%s in %s has other bytes than were sent", name, in)
			}
		}
	}
	return n
}

// A release's backups have their files, also the encrypted ones, and its export imports into a new cluster.
func TestReleasedBackupsWithFilesAndExport(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Teams, func(t *testing.T, r release) {
		r.NightlyUnlessLatest(t)
		r.promisedData(t)
		dir := r.unpack(t)
		backup := "backup.parley"
		key := []string{}
		if r.Level >= chat.Upkeep {
			backup = "backup.age"
			key = []string{"--identity", filepath.Join(dir, "backup.key")}
		}
		verify := append([]string{"backup", "verify", awaitFile(t, dir, "scheduled", "*.backup")}, key...)
		contains(t, today.operate(t, verify...), "Verified", fmt.Sprint(r.scheduledFiles, " files"))

		bob := found(t, today, 1, "backup restore "+filepath.Join(dir, backup), key...).serve(today).person(today,
			"bob")
		bob.parley("login", "bob", "--password-file", filepath.Join(dir, "pw"))
		bob.printsExpected(t, dir, "ops", "history", "#ops", "--limit", "0")
		if n := bob.downloadsAll(filepath.Join(dir, "sent"), "#ops"); n != 2 {
			t.Errorf("#ops has %d files, want the picture and the log", n)
		}

		s := found(t, today, 1, "init").serve(today)
		export := filepath.Join(dir, "export.zip")
		sameObjects(t, today.operate(t, "import", "slack", export, "--data", s.Dirs[0], "--json"), r.exported)
	})
}

// useTeams has two people send and download a file, and reply to it in a thread, react and pin.
func useTeams(t *testing.T, h *histories, room string, owner, guest person) {
	t.Helper()
	file := newFile(t, "plan.txt", "the plan of "+room)
	root := fmt.Sprint(objectsOf(t, h.parley(owner, "send", room, "--file", file, "--json"))[0]["seq"])
	h.parley(guest, "send", room, "--thread", root, "seen")
	h.parley(guest, "react", room, root, "tada")
	h.parley(guest, "pin", room, root)
	sameObjects(t, owner.parley("pins", room, "--json"),
		`{"files":[{"name":"plan.txt"}],"replies":1,"reactions":[{"emoji":"🎉","count":1}]}`)
	contains(t, guest.parley("download", room, root, "--output", "-"), "the plan of "+room)
}
