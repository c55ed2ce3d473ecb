package released

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// peopleOf08 checks the team of 0.7 as stored by 0.8, and the features that 0.8 added.
func peopleOf08(t *testing.T, s *servers, dir string, who func(home string) person) {
	storedOversight(t, s, dir, who, time.Date(2027, 1, 5, 18, 45, 0, 0, time.UTC))
}

// storedOversight checks what releases have stored since 0.8.
func storedOversight(t *testing.T, s *servers, dir string, who func(home string) person, codesUsedUntil time.Time) {
	storedSafeguards(t, s, dir, who, codesUsedUntil)

	// Offboarding lea held this message of her bot.
	id := objectsOf(t, textOf(t, dir, "api-offboarded.json"))[0]["scheduled_message_id"]
	digest := newBot(t, s.page, strings.TrimSpace(who("home-ada").parley("bot", "token", "digest")))
	sameObjects(t, digest.call("chat.scheduledMessages.list", `{}`),
		fmt.Sprintf(`{"scheduled_messages":[{"id":%q,"error":"held_for_review"}]}`, id))

	for _, data := range s.Dirs[:2] {
		realnettest.Until(t, "absent.json to stop listing n4", func() bool {
			absent, _ := os.ReadFile(filepath.Join(data, "absent.json")) // a missing file lists nobody
			return !strings.Contains(string(absent), "n4")
		})
	}
}

// continuousBackups are the backup locations of a release's data, with the key that decrypts them.
type continuousBackups struct {
	t   *testing.T
	dir string
}

func (b continuousBackups) identity() string {
	return "--identity=" + filepath.Join(b.dir, "backup.key")
}

func (b continuousBackups) run(command, location string, flags ...string) string {
	b.t.Helper()
	args := []string{"backup", command, filepath.Join(b.dir, location), b.identity()}
	return today.operate(b.t, append(args, flags...)...)
}

// restore starts a new cluster from a location, and signs a user in.
func (b continuousBackups) restore(location, user string, flags ...string) person {
	b.t.Helper()
	s := found(b.t, today, 1, "backup restore "+filepath.Join(b.dir, location), append(flags, b.identity())...)
	s.serve(today, withoutPages...)
	p := s.person(today, user)
	p.parley("login", user, "--password-file", filepath.Join(b.dir, "pw"))
	return p
}

// A release's continuous backups replay, verify and restore, at the latest position and at an earlier one.
func TestReleasedContinuousBackups(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Level12, func(t *testing.T, r release) {
		r.NightlyUnlessLatest(t)
		b := continuousBackups{t, r.unpack(t)}
		r.takePorts(t) // the backups name the stored provider's and relay's addresses
		r.promisedData(t)
		sameObjects(t, b.run("history", "n1/backups", "--json"), textOf(t, b.dir, "expected", "backup-history.json"), "what")
		for _, location := range []string{"n2/backups", "n4/backups"} {
			b.run("verify", location, "--at", "latest")
		}
		extra := objectsOf(t, textOf(t, b.dir, "expected", "extra.json"))[0]["name"].(string)
		contains(t, today.operate(t, "backup", "list", "--data", filepath.Join(b.dir, "n1")), extra)
		b.run("verify", "n1/backups/"+extra)

		sent := filepath.Join(b.dir, "sent")
		bob := b.restore("n1/backups", "bob", "--at", "latest")
		for _, line := range linesOf(t, b.dir, "expected", "commands") {
			if words := strings.Fields(line); words[1] == "bob" && words[0] != "notices-of-bob" { // a restore adds notices
				bob.printsExpected(t, b.dir, words[0], words[2:]...)
			}
		}
		if n := bob.downloadsAll(sent, "#ops", "#legacy", "ada,cleo", "#secret"); n != 5 {
			t.Errorf("bob has %d files at the latest position, want 5", n)
		}

		bob = b.restore("n1/backups", "bob", "--at", lineOf(t, b.dir, "index-earlier.txt"), "--erasures", "undo")
		bob.printsExpected(t, b.dir, "ops-earlier", "history", "#ops", "--limit", "0")
		if n := bob.downloadsAll(sent, "#ops"); n != 3 {
			t.Errorf("#ops has %d files before the erasure of eve, want 3", n)
		}
	})
}

// The backup location of a server that was rolled back has two branches, and each restores.
func TestReleasedBackupBranches(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level12, func(t *testing.T, r release) {
		b := continuousBackups{t, r.unpack(t)}
		r.promisedData(t)
		expected := textOf(t, b.dir, "expected", "branches.json")
		sameObjects(t, b.run("history", "rolled-back", "--json"), expected)
		for _, branch := range objectsOf(t, expected)[0]["branches"].([]any) {
			branch := branch.(map[string]any)
			has := "after the rollback"
			lacks := "lost in the rollback"
			if branch["abandoned"] == true {
				has, lacks = lacks, has
			}
			una := b.restore("rolled-back", "una", "--at", "latest", "--branch", branch["id"].(string))
			history := una.parley("history", "#general")
			if !strings.Contains(history, has) || strings.Contains(history, lacks) {
				t.Errorf("branch %s: want %q without %q in\n%s", branch["id"], has, lacks, history)
			}
		}
	})
}

// Today's server uploads the segments and attachments that a release has spooled, and restores a deleted room from the
// release's segments.
func TestReleasedBackupSpool(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level12, func(t *testing.T, r release) {
		b := continuousBackups{t, r.unpack(t)}
		s := r.storedServers(t, b.dir)
		r.promisedData(t)
		spool := func() []string {
			paths, _ := filepath.Glob(filepath.Join(s.Dirs[0], "backup-spool/*/[as]*/*")) // attachments and segments
			return paths
		}
		stored := spool()
		if len(stored) == 0 {
			t.Fatal("the release has spooled nothing")
		}
		s.startAll(today)
		s.level(today, 3)
		realnettest.Until(t, "the spool to be uploaded", func() bool { return slices.Equal(without(stored, spool()), stored) })
		sue := b.restore("n1/backups", "sue", "--at", lineOf(t, b.dir, "index-spooled.txt"))
		if n := sue.downloadsAll(filepath.Join(b.dir, "sent"), "ray"); n != 1 {
			t.Errorf("sue has %d files from ray, want the spooled one", n)
		}

		beforeDeletion := regexp.MustCompile(`"restore_at":(\d+),"what":"[^"]*#gone`).FindStringSubmatch(
			textOf(t, b.dir, "expected", "backup-history.json"))[1]
		today.operate(t, "room", "restore", "gone", "--at", beforeDeletion, b.identity(), "--with-members", "--yes",
			"--data", s.Dirs[0])
		contains(t, today.operate(t, "room", "list", "--data", s.Dirs[0]), "gone")
	})
}

// A release's email failures are listed, and its emailed invites can be resent, replaced and used to confirm an address.
func TestReleasedEmailedInvites(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Level12, func(t *testing.T, r release) {
		r.NightlyUnlessLatest(t)
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		s.defersEmail.Store(true)
		s.startAll(today)
		s.level(today, 3)
		ada := s.storedPerson(dir, "home-ada2")
		ada.printsExpected(t, dir, "emailed-invites", "invite", "list", "--emailed")
		if r.Level >= chat.Level13 {
			s.storedPerson(dir, "home-bea").printsExpected(t, dir, "invites", "invite", "list")
		}
		failures := objectsOf(t, ada.parley("email", "failures", "--json"))
		for _, want := range objectsOf(t, textOf(t, dir, "expected", "failures.json")) {
			isListed := func(got map[string]any) bool { return differences("", got, want, "age_ms") == nil }
			if !slices.ContainsFunc(failures, isListed) {
				t.Errorf("the failure %v is not in %v", want, failures)
			}
		}

		s.defersEmail.Store(false)
		join := func(name, invite string, code int, flags ...string) string {
			args := []string{"join", invite, "--name", name, "--password-file", filepath.Join(dir, "pw"), "--json"}
			return s.storedPerson(dir, "new-"+name).ends(code, append(args, flags...)...).Stdout
		}
		sameObjects(t, join("kay", lineOf(t, dir, "invite-kai-replaced.txt"), 77), `{"code":"E_NO_SUCH_INVITE"}`)
		join("kai", lineOf(t, dir, "invite-kai.txt"), 0)
		join("hugo", lineOf(t, dir, "invite-hugo.txt"), 0, "--confirm-email", "hugo@example.com")
		sameObjects(t, s.storedPerson(dir, "new-hugo").parley("email", "--json"), `{"address":"hugo@example.com"}`)
		ada.parley("invite", "resend", "jon@example.com")
		join("jon", awaitEmail(t, s.relay, "jon@example.com").Link(), 0)
	})
}
