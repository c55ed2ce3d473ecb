package main

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/realnettest"
)

// A deleted room comes back from an encrypted backup for its new owner alone, with its thread, its file and the age of its messages. What an erased
// account wrote does not, and nothing else is set back.
func TestRestoreOneRoom(t *testing.T) {
	t.Parallel()
	s, file, plans := newExportSite(t, 1), filepath.Join(t.TempDir(), "monday.backup"), chat.Where{Name: "#plans"}
	signUp := func(name string) member {
		m := member{realnettest.NewPerson(name, "", s.Addresses()), t}
		t.Cleanup(m.Close)
		m.does(chat.Signup{Name: name})
		return m
	}
	ada, eve := signUp("ada"), signUp("eve")
	ada.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: plans})
	eve.does(chat.ChangeRoom{Op: chat.JoinRoom, Room: plans})
	root, _ := s.attach(ada, chat.Send{To: plans.Name, Body: "the plan"}, "plan.txt", "a second shop")
	s.attach(eve, chat.Send{To: plans.Name, Body: "secret", ReplyTo: root, Placement: chat.InThread}, "secret.txt", "secret")
	history := func() []chat.Message {
		r, err := ada.Query(patient(t), replica.History{With: plans.Name})
		s.must(err)
		return r.Thread.Messages
	}
	before, restore := history(), "room restore plans --owner ada --from "+file
	recipient, key := newBackupKey(t)
	s.o.sees("backup create "+file+" --recipient "+recipient, cli.ExitOK, "")
	s.o.sees(restore+" --yes", cli.ExitNo, "needs --identity FILE")
	restore += " --identity " + key
	s.o.sees(restore+" --yes", cli.ExitNo, "is not deleted")
	s.o.sees("room delete plans --confirm plans", cli.ExitOK, "")
	s.o.sees("user delete eve --erase --confirm eve", cli.ExitOK, "")
	ada.does(chat.Send{To: chat.General, Body: "since the backup"})
	s.o.sees(restore, cli.ExitUsage, "taken back")
	s.o.sees(restore+" --yes", cli.ExitOK, "restored #plans with 3 messages")
	s.o.sees(restore+" --yes", cli.ExitOK, "already")
	s.o.sees("room list", cli.ExitOK, "private")
	if m := history()[root-1]; m.Time != before[root-1].Time || m.Date != before[root-1].Date || m.Text() != "the plan" || m.Activity.Replies != 1 {
		t.Errorf("%+v was %+v", m, before[root-1])
	}
	zip, _ := s.export("--private")
	all, _ := rewriteZip(t, zip, func(text string) string { return text })
	if !strings.Contains(all, "a second shop") || !strings.Contains(all, "since the backup") || strings.Contains(all, "secret") {
		t.Errorf("the cluster has\n%s", all)
	}
}

// A restored room follows the cluster's present retention, unless it had its own. The command says which, before it asks and afterwards.
func TestRestoredRoomNamesItsRetention(t *testing.T) {
	t.Parallel()
	s, file := newExportSite(t, 1), filepath.Join(t.TempDir(), "monday.backup")
	ada := member{realnettest.NewPerson("ada", "", s.Addresses()), t}
	t.Cleanup(ada.Close)
	ada.does(chat.Signup{Name: "ada"})
	for _, room := range []string{"#plans", "#contracts"} {
		ada.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: room}})
		ada.does(chat.Send{To: room, Body: "a text"})
	}
	s.o.sees("retention contracts off --yes", cli.ExitOK, "")
	s.o.sees("retention 90 --yes", cli.ExitOK, "")
	s.o.sees("backup create "+file, cli.ExitOK, "")
	s.o.sees("retention 30 --yes", cli.ExitOK, "")
	for _, c := range []struct{ room, says, has string }{
		{"plans", "follows the cluster's present retention (30 days)", "30 days"},
		{"contracts", "from the backup (off), instead of the cluster's (30 days)", "keeps everything"},
	} {
		restore := "room restore " + c.room + " --owner ada --from " + file
		s.o.sees("room delete "+c.room+" --confirm "+c.room, cli.ExitOK, "")
		s.o.sees(restore, cli.ExitUsage, c.says)
		s.o.sees(restore+" --yes", cli.ExitOK, c.says)
		s.o.sees("retention "+c.room, cli.ExitOK, c.has)
	}
}
