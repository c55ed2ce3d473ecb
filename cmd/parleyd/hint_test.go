package main

import (
	"strings"
	"testing"

	"parley/realnet/wire"
)

// Commands get the directory and the service's user, unless they are meant for another server.
func TestHintsAreCompleted(t *testing.T) {
	t.Parallel()
	plain, service := serverDir{path: "-a b"}, serverDir{serviceData, true}
	const another = "parleyd invite server --instead-of n3 on one of them; parleyd recover --data BEST_DIR; parleyd condemn --help; " +
		"parleyd status --server HOST:PORT asks"
	for _, c := range []struct{ got, want string }{
		{plain.complete("run parleyd members remove n4, then"), "run parleyd members remove n4 --data './-a b', then"},
		{plain.complete("parleyd backup create FILE --data DIR --damaged"), "parleyd backup create FILE --damaged --data './-a b'"},
		{plain.complete(`parleyd backup create 'it'\''s mine' --data x`), `parleyd backup create 'it'\''s mine' --data x`},
		{plain.complete(another), another},
		{service.complete("parleyd status shows"), "sudo -u parley parleyd status --data /var/lib/parley shows"},
		{service.complete(service.command("parleyd upgrade")), "sudo -u parley parleyd upgrade --data /var/lib/parley"},
		{service.complete(movedRemedy), movedRemedy + ". " + serviceFlags},
		{service.start(), "sudo systemctl enable --now parleyd"},
		{service.ownerRemedy("parley", "ada"), sudoRemedy},
		{service.ownerRemedy("root", "parley"), "have root give parley all of it:  chown -R parley /var/lib/parley"},
	} {
		if c.got != c.want {
			t.Errorf("got  %s\nwant %s", c.got, c.want)
		}
	}
}

// Without a leader, status shows each server's warnings. It names recover only if too few servers answer.
func TestStatusWithoutLeaderShowsWarnings(t *testing.T) {
	t.Parallel()
	members := []*wire.MemberStatus{{Id: 1}, {Id: 2}, {Id: 3}}
	replies := map[uint64]*wire.StatusReply{}
	for id := uint64(1); id <= 2; id++ {
		replies[id] = &wire.StatusReply{Id: id, Members: members, Warnings: []string{"it listens on loopback only"}}
		var text strings.Builder
		report(judge(replies).verdict(), &text)
		if got := text.String(); !strings.Contains(got, "n1: it listens on loopback only") || strings.Contains(got, "recover") != (id == 1) {
			t.Errorf("with %d of 3 up:\n%s", id, got)
		}
	}
}
