package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/tier"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// An administrator hears once that a server is dead, also if the leader changes meanwhile, and once that it is back.
func TestAdministratorsHearOfADeadServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 3, "--auth", "open")
	start := func(i int) { s.launch(i, parleyd("serve", "--data", s.dirs[i], "--warn-after", "2s")) }
	for i := range 3 {
		start(i)
	}
	ada := newWriter(t, "ada", s.addresses)
	s.on(0, "user", "role", "ada", "admin")
	s.kill(2)
	heard := func(word string) (n int) {
		r, _ := ada.client.Ask(patient(t), replica.History{With: chat.WarningRoom}, false)
		for i := 0; r.Thread != nil && i < len(r.Thread.Messages); i++ {
			if r.Thread.Messages[i].Body == word+": n3 does not answer at "+s.addresses[2] {
				n++
			}
		}
		return n
	}
	realnettest.Until(t, "the warning", func() bool { return heard("Warning") > 0 })
	s.kill(0)
	start(0)
	s.leader()
	start(2)
	realnettest.Until(t, "its end", func() bool { return heard("Resolved") > 0 })
	if began, ended := heard("Warning"), heard("Resolved"); began != 1 || ended != 1 {
		t.Errorf("ada heard %d times of the warning, and %d times of its end", began, ended)
	}
}

// A problem keeps its topic while its numbers and reasons change, and while it gets worse.
func TestProblemsKeepTheirTopics(t *testing.T) {
	topics := func(r *wire.StatusReply, between ...string) (list []string) {
		r.Id, r.Members, r.WarningTopics = 1, []*wire.MemberStatus{{Id: 1}}, []string{"certificate"}
		l, _ := judge(map[uint64]*wire.StatusReply{1: r}, between...).warningLook("n1")
		for _, w := range l.Seen {
			if list = append(list, w.Topic); len(w.Text) > chat.MaxWarning {
				t.Errorf("%s has %d bytes", w.Topic, len(w.Text))
			}
		}
		return list
	}
	early := topics(&wire.StatusReply{ShortOfSpace: true, Warnings: []string{"it ends in 9 days"}, Backups: &wire.BackupStatus{Error: "no space"}},
		"the clock of n1 is 12s behind that of n2, so messages can get wrong dates: synchronize them", "n1 has no link to n2: refused")
	late := topics(&wire.StatusReply{Full: true, Warnings: []string{"it has ended"}, Backups: &wire.BackupStatus{Error: strings.Repeat("ü", 900)}},
		"the clock of n1 is 1m3s behind that of n2, so messages can get wrong dates: synchronize them", "n1 has no link to n2: timeout")
	if !slices.Equal(early, late) || len(slices.Compact(slices.Sorted(slices.Values(late)))) != 5 {
		t.Errorf("topics %q, later %q", early, late)
	}
}

// A server that is alone behind NAT does not reach its advertised address, and still notices that its backups fail.
func TestWarningsOfAServerBehindNAT(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1)
	s.launch(0, parleyd("serve", "--data", s.dirs[0], "--listen", realnettest.FreeAddresses(t, 1)[0], "--ballast", "0",
		"--warn-after", "1s", "--backups", filepath.Join(s.dirs[0], "key.pem", "backups")))
	s.logs(0, `topic="n1 backups"`)
}

// A warning about the shared name stays the same when another server takes over reporting it.
func TestWarningsOfTheClusterNameNoServer(t *testing.T) {
	for id := range uint64(2) {
		r := &wire.StatusReply{Id: id + 1, Members: []*wire.MemberStatus{{Id: id + 1}},
			Warnings: []string{"it is not renewed"}, WarningTopics: []string{"cluster certificate of chat.test"}}
		l, _ := judge(map[uint64]*wire.StatusReply{r.Id: r}).warningLook("n1")
		if len(l.Seen) != 1 || l.Seen[0].Topic != r.WarningTopics[0] {
			t.Errorf("n%d reports %+v", r.Id, l.Seen)
		}
	}
}
