package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

func (s *exportSite) newMember(name string) member {
	m := member{realnettest.NewPerson(name, "", s.Addresses()), s.t}
	s.t.Cleanup(m.Close)
	m.does(chat.Signup{Name: name})
	return m
}

// A deleted room comes back from an encrypted backup for its new owner alone, with its thread, its file and the age of
// its messages. What an erased account wrote does not, and nothing else is set back.
func TestRestoreOneRoom(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newExportSite(t, 1)
	file := filepath.Join(t.TempDir(), "monday.backup")
	plans := chat.Where{Name: "#plans"}
	ada := s.newMember("ada")
	eve := s.newMember("eve")
	ada.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: plans})
	eve.does(chat.ChangeRoom{Op: chat.JoinRoom, Room: plans})
	root, _ := s.attach(ada, chat.Send{To: plans.Name, Body: "the plan"}, "plan.txt", "a second shop")
	s.attach(eve, chat.Send{To: plans.Name, Body: "secret", ReplyTo: root, Placement: chat.InThread},
		"secret.txt", "secret")
	history := func() []chat.Message {
		r, err := ada.Query(patient(t), replica.History{With: plans.Name})
		s.must(err)
		return r.Thread.Messages
	}
	before := history()
	restore := "room restore plans --owner ada --from " + file
	recipient, key := newBackupKey(t)
	s.o.sees("backup create "+file+" --recipient "+recipient, cli.ExitOK, "")
	s.o.sees(restore+" --yes", cli.ExitNo, "needs --identity FILE")
	restore += " --identity " + key
	s.o.sees(restore+" --yes", cli.ExitNo, "has not been deleted")
	ada.does(chat.Send{To: chat.General, Body: "since the backup"})
	s.o.sees("room delete plans --confirm plans", cli.ExitOK, "")
	s.o.sees("user delete eve --erase --confirm eve", cli.ExitOK, "")
	s.o.sees(restore, cli.ExitUsage, "may reappear")
	s.o.sees(restore+" --yes", cli.ExitOK, "Restored #plans with 3 messages")
	s.o.sees(restore+" --yes", cli.ExitOK, "already")
	s.o.sees("room list", cli.ExitOK, "private")
	if m := history()[root-1]; m.Time != before[root-1].Time || m.Date != before[root-1].Date ||
		m.Text() != "the plan" {
		t.Errorf("%+v was %+v", m, before[root-1])
	}
	if a := history()[root-1].Activity; a.LastReply != root+1 || a.Replies != 0 {
		t.Errorf("the thread is %+v, want only the erased reply, which does not count", a)
	}
	zip, _ := s.export("--private")
	all, _ := rewriteZip(t, zip, func(text string) string { return text })
	if !strings.Contains(all, "a second shop") || !strings.Contains(all, "since the backup") ||
		strings.Contains(all, "secret") {
		t.Errorf("the cluster has\n%s", all)
	}
}

// A restored room follows the cluster's present retention, unless it had its own. The command says which, before it
// asks and afterwards. Its review also names the webhooks that are lost.
func TestRestoredRoomNamesItsRetention(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newExportSite(t, 1)
	file := filepath.Join(t.TempDir(), "monday.backup")
	ada := s.newMember("ada")
	for _, room := range []string{"#plans", "#contracts"} {
		ada.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: room}})
		ada.does(chat.Send{To: room, Body: "a text"})
		ada.does(chat.CreateHook{Room: chat.Where{Name: room}, Name: "alerts", Hash: chat.InviteHash{room[1]}})
	}
	s.o.sees("retention contracts off --yes", cli.ExitOK, "")
	s.o.sees("retention 90 --yes --all-rooms", cli.ExitOK, "")
	s.o.sees("backup create "+file, cli.ExitOK, "")
	s.o.sees("retention 30 --yes --all-rooms", cli.ExitOK, "")
	for _, c := range []struct{ room, says, has string }{
		{"plans", "uses the cluster's current retention period (30 days)", "30 days"},
		{"contracts", "from the backup (off). To use the cluster's (30 days)", "kept forever"},
	} {
		restore := "room restore " + c.room + " --owner ada --from " + file
		s.o.sees("room delete "+c.room+" --confirm "+c.room, cli.ExitOK, "")
		s.o.sees(restore, cli.ExitUsage, c.says)
		s.o.sees(restore, cli.ExitUsage, "These webhooks are not restored, and their URLs no longer work: alerts.")
		s.o.sees(restore+" --yes", cli.ExitOK, c.says)
		s.o.sees("retention "+c.room, cli.ExitOK, c.has)
	}
}

// With --with-members, a public room is public again, and each member of a private one reads what it did. Suspended and
// erased people stay out.
func TestRestoreRoomWithMembers(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newExportSite(t, 1)
	file := filepath.Join(t.TempDir(), "monday.backup")
	plans := chat.Where{Name: "#plans"}
	ada := s.newMember("ada")
	people := map[string]member{}
	ada.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#open"}})
	ada.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: plans, Private: true})
	for _, name := range []string{"bob", "cy", "eve", "sue"} {
		people[name] = s.newMember(name)
		ada.does(chat.Send{To: plans.Name, Body: "before " + name})
		ada.does(chat.ChangeRoom{Op: chat.InviteMember, Room: plans, User: name})
	}
	bob := people["bob"]
	dan := s.newMember("dan")
	before := [3]string{ada.reads("#plans"), bob.reads("#plans"), bob.reads("#open")}
	for _, command := range []string{"backup create " + file, "room delete plans --confirm plans",
		"room delete open --confirm open",
		"user delete eve --erase --confirm eve", "user suspend sue"} {
		s.o.sees(command, cli.ExitOK, "")
	}
	s.newMember("eve")
	restore := "room restore plans --with-members --owner dan --without cy --from " + file
	s.o.sees(restore+" --without bbo --yes", cli.ExitUsage, "must name a member")
	s.o.sees(restore, cli.ExitUsage,
		"private room with 3 members: ada, owner bob, reads from message 3 dan, owner, new, reads only new messages "+
			"Not restored: cy (--without), sue (suspended), 1 deleted or erased account.")
	s.o.sees(restore+" --yes", cli.ExitOK, "as a private room with 3 members")
	s.o.sees("room restore open --with-members --yes --from "+file, cli.ExitOK, "as a public room with 1 member")
	after := [3]string{ada.reads("#plans"), bob.reads("#plans"), bob.reads("#open")}
	if after != before || strings.Contains(after[1], "before bob") || dan.reads("#plans") != "" {
		t.Errorf("people read %q, and dan %q. Before, they read %q", after, dan.reads("#plans"), before)
	}
}

// Later exports continue a restored room, also after a second restore. What people have done there stays.
func TestLaterExportContinuesARestoredRoom(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newExportSite(t, 1)
	dir := t.TempDir()
	plans := chat.Where{Name: "#plans"}
	put := func(name, records string) {
		s.must(os.WriteFile(filepath.Join(dir, name), []byte("["+records+"]"), 0o600))
	}
	export := func(texts ...string) {
		for i, text := range texts { // each export has edited all
			texts[i] = fmt.Sprintf(`{"user":"U1","ts":"170000000%d.000100","text":%q,"edited":{"ts":"170000001%d.0"},
				"reactions":[{"name":"r%[3]d","users":["U1"],"count":1}]}`, i, text, len(texts))
		}
		put("plans/2023-11-14.json", strings.Join(texts, ","))
		s.o.sees("import slack --yes "+dir, cli.ExitOK, "Nothing in this export would be lost")
	}
	s.must(os.Mkdir(filepath.Join(dir, "plans"), 0o700))
	put("users.json", `{"id":"U1","team_id":"T1","name":"ida"}`)
	put("groups.json", `{"id":"G1","name":"plans","members":["U1"]}`)
	export("a", "b")
	ada := s.newMember("ada")
	ida := s.logIn("ida", "")
	ida.does(chat.Edit{In: plans, Seq: 1, Body: "edited here"})
	ida.does(chat.Send{To: plans.Name, Body: "written here"})
	export("a", "b", "c")
	for i, texts := range [][]string{{"A", "B", "c", "d"}, {"AA", "B", "C", "d", "e"}} {
		file := filepath.Join(t.TempDir(), "monday.backup")
		restore := "room restore plans --yes --from " + file + cli.Either(i == 0, " --owner ada", " --with-members")
		s.o.sees("backup create "+file, cli.ExitOK, "")
		s.o.sees("room delete plans --confirm plans", cli.ExitOK, "")
		s.o.sees(restore, cli.ExitOK, "Restored #plans")
		s.o.sees(restore, cli.ExitOK, "already")
		export(texts...)
	}
	s.o.sees("import slack --with-deleted-rooms --yes "+dir, cli.ExitOK, "New: 0 messages")
	if got, want := ada.reads("#plans"), "edited here|B|written here|C|d|e|"; got != want {
		t.Errorf("ada reads %q, want %q", got, want)
	}
}
