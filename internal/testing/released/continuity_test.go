package released

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// peopleOf05 looks at the team of 0.4, as 0.5 has stored it, and at all that 0.5 has added.
func peopleOf05(t *testing.T, s *servers, dir string, who func(home string) person) {
	storedContinuity(t, s, dir, who, time.Date(2027, 1, 1, 16, 15, 0, 0, time.UTC))
}

// storedContinuity checks what releases have stored since 0.5.
func storedContinuity(t *testing.T, s *servers, dir string, who func(home string) person, codesUsedUntil time.Time) {
	ada := who("home-ada2")
	bob := who("home-bob")
	cleo := who("home-cleo")
	storedUpkeep(t, s, dir, who)
	storedCodes(t, dir, who, codesUsedUntil)
	s.hasSettings(map[string]string{"unconfirmed-max": "20d"})
	storedBot(t, s.page, dir, bob, ada)

	// This address was given when lea was offboarded.
	v := newVisitor(t, s.page)
	refusal := v.request(403, "POST", s.page+"/api/session", s.company.signInCall(v, "lp"))
	contains(t, refusal, `"E_NOT_ADMITTED"`, `"refused-address"`)

	sameObjects(t, cleo.search("--forgiving", "deplo", "is:thread", "in:#ops"), `{"conv":"#ops","seq":11} {"hits":1}`)
	sameObjects(t, cleo.search("--forgiving", "has:file", "bro"), `{"conv":"#ops","seq":14} {"hits":1}`)

	// The export has another text than ada's edit, and does not have bob as a member.
	s.knowsImport(dir, "slack-later.zip", 9, bob)
	bob.printsExpected(t, dir, "design", "history", "#design")
	bob.printsExpected(t, dir, "design-members", "room", "members", "design")
}

// storedBot goes on with the settings, the message, the uploads and the room's former id that the bot pager has.
func storedBot(t *testing.T, page, dir string, inAlerts, inBoard person) {
	pager := newBot(t, page, lineOf(t, dir, "bot-pager.txt"))
	stored := func(name string) map[string]any { return objectsOf(t, textOf(t, dir, name))[0] }
	storedFile := func(name string) map[string]any { return stored(name)["files"].([]any)[0].(map[string]any) }

	alert := stored("api-alert.json")
	pager.succeeds("chat.update", `{"channel":%q,"ts":%q,"text":"the disk is full"}`, alert["channel"], alert["ts"])
	for range 2 {
		pager.succeeds("chat.postMessage", `{"channel":%q,"text":"still full"}`, alert["channel"])
	}
	sameObjects(t, pager.call("files.info", `{"file":%q}`, storedFile("api-upload.json")["id"]),
		`{"ok":true,"file":{"name":"disks.csv","title":"All disks"}}`)
	pager.succeeds("chat.postMessage", `{"channel":%q,"text":"see %s"}`,
		alert["channel"], storedFile("api-waiting.json")["permalink"])
	sameObjects(t, inAlerts.parley("history", "#alerts", "--limit", "4", "--json"), `
		{"seq":3,"body":"the disk is full\n*db1*\n93 of 100 GB"}
		{"seq":4}
		{"seq":5,"body":"still full"}
		{"seq":6,"files":[{"name":"waiting.txt","size":13}]}`)

	pager.succeeds("chat.postMessage", `{"channel":%q,"text":"by the old id"}`, lineOf(t, dir, "old-id-of-board.txt"))
	sameObjects(t, inBoard.parley("history", "#board", "--limit", "1", "--json"),
		`{"from":"pager","body":"by the old id"}`)
}

// Once the provider answers for uma again, her doubt ends. Each stored refresh token is renewed, and
// everybody stays signed in.
func TestReleasedRefreshTokensAreRenewed(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		s.company.slowToUma.Store(true)
		s.startAll(today)
		s.level(today, 3)
		ada := s.storedPerson(dir, "home-ada2")
		linked := textOf(t, dir, "expected", "linked.json")
		sameObjects(t, linkedAccounts(t, ada), linked)

		s.company.slowToUma.Store(false)
		today.operate(t, "sso", "set", "--refresh-every", "2s", "--data", s.Dirs[0])
		for _, token := range linesOf(t, dir, "expected", "tokens.txt") {
			realnettest.Until(t, "the renewal of "+token, func() bool {
				_, renewed := s.company.renewed.Load(token)
				return renewed
			})
		}
		s.awaitEndOfDoubts(today)
		sameObjects(t, linkedAccounts(t, ada), strings.ReplaceAll(linked, `"in_doubt":true`, `"in_doubt":null`))
		for _, name := range []string{"sam", "uma", "vic"} {
			sameObjects(t, askWithStoredCookie(t, s.page, dir, name, "whoami"),
				fmt.Sprintf(`{"identity":{"name":%q}}`, name))
		}
	})
}

// linkedAccounts returns the name and the state of each account with company sign-in. A state that does
// not hold is null.
func linkedAccounts(t *testing.T, administrator person) (list string) {
	for _, account := range objectsOf(t, administrator.parley("user", "list", "--json")) {
		if account["linked"] == true {
			list += fmt.Sprintf(`{"name":%q,"in_doubt":%v,"outside_rules":%v}`,
				account["name"], account["in_doubt"], account["outside_rules"])
		}
	}
	return strings.ReplaceAll(list, "<nil>", "null")
}

// withoutPages are flags for servers whose own addresses are the only ones that the test has reserved.
var withoutPages = []string{"--web", "off", "--metrics", "off"}

// Founders that were killed when the first had saved their cluster go on, and found that very cluster.
func TestReleasedFoundersGoOn(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		dir := r.unpack(t)
		r.takePorts(t)
		r.promisedData(t)
		var dirs, addresses []string
		for n := 7; n <= 9; n++ {
			dirs = append(dirs, filepath.Join(dir, "founders", fmt.Sprint("f", n)))
			addresses = append(addresses, r.address(n))
		}
		s := newServers(t, dirs, addresses)
		for i := range dirs {
			args := []string{"found", "--team", "--founders", strings.Join(addresses, ","), "--advertise", addresses[i],
				"--secret-file", filepath.Join(dir, "founding-secret.txt"), "--data", dirs[i]}
			s.Launch(i, today.command(t, "parleyd", slices.Concat(args, withoutPages)...))
		}
		s.level(today, 3)
		for _, founder := range dirs {
			sameObjects(t, today.operate(t, "status", "--json", "--data", founder),
				fmt.Sprintf(`{"cluster_id":%q,"size":3}`, lineOf(t, dir, "expected", "founded.txt")))
		}
		s.hasSettings(map[string]string{"registration": "invite", "hide-names": "on"})
	})
}

// The token that a release has printed for the other founders of a restored cluster makes its servers today.
func TestReleasedFoundersTokenRestores(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		dir := r.unpack(t)
		r.takePorts(t)
		r.promisedData(t)
		dirs := []string{filepath.Join(t.TempDir(), "n1"), filepath.Join(t.TempDir(), "n2")}
		s := newServers(t, dirs, []string{r.address(5), r.address(6)})
		for i, data := range s.Dirs {
			today.operate(t, "backup", "restore", filepath.Join(dir, "backup.parley"),
				"--name", filepath.Base(data), "--cluster", lineOf(t, dir, "founders-token.txt"), "--data", data)
			s.start(i, today, withoutPages...)
		}
		s.level(today, 2)
		if got := s.accounts(); got != r.accounts {
			t.Errorf("the restored cluster has %d accounts, want %d", got, r.accounts)
		}
		s.hasSettings(map[string]string{"unconfirmed-max": "20d"})
	})
}

// The plans that a release's simulator has saved still pass, and the one that was played sends its text.
func TestReleasedPlans(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		dir := r.unpack(t)
		r.promisedData(t)
		plan := func(name string) string { return "--plan=" + filepath.Join(dir, "plans", name+".json") }
		names := []string{"played", "seed", "load"}
		if r.Level >= chat.Level10 {
			names = append(names, "upgrade", "outages")
		}
		if r.Level >= chat.Level11 {
			names = append(names, "email", "follower-dies", "full-disks", "leader-dies", "thin-link")
		}
		if r.Level >= chat.Level12 {
			names = append(names, "daily-limit", "held-changes", "random-seed")
		}
		if r.Level >= chat.Level13 {
			names = append(names, "automatic-upgrade", "busy-hashers", "few-feeds", "short-log")
		}
		for _, name := range names {
			contains(t, proctest.Output(t, today.command(t, "parleysim", "run", plan(name))), "no failures")
		}
		log := filepath.Join(t.TempDir(), "log")
		proctest.Output(t, today.command(t, "parleysim", "replay", plan("played"), "--log", log))
		contains(t, textOf(t, log), `send "Lunch at one?" to "u1": done`)
	})
}
