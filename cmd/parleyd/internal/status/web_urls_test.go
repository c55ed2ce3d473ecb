package status

import (
	"strings"
	"testing"

	"parley/realnet/wire"
)

// Status names each server's page, its own name, and a port that was in use.
func TestStatusShowsPages(t *testing.T) {
	t.Parallel()
	members := []*wire.MemberStatus{{Id: 1}, {Id: 2}, {Id: 3}}
	var out strings.Builder
	if err := judgeReplies(map[uint64]*wire.StatusReply{
		1: {Id: 1, Members: members, Page: "http://127.0.0.1:12001", PageAddress: "http://127.0.0.1:12001",
			PageTaken: "127.0.0.1:12000"},
		2: {Id: 2, Members: members, Page: "https://chat.example", PageAddress: "https://n2.chat.example"},
	}).print(&out, false); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"Web app on n1: http://127.0.0.1:12001\n  The port changed because 127.0.0.1:12000 was in use.",
		"Web app on n2: https://chat.example, direct address https://n2.chat.example\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in:\n%s", want, &out)
		}
	}
}

// At a terminal, status names the servers without HTTPS if the others have it.
func TestStatusNamesServersWithoutHTTPS(t *testing.T) {
	t.Parallel()
	for first, wantsNote := range map[string]bool{"https://chat.example": true, "http://127.0.0.1:12001": false} {
		members := []*wire.MemberStatus{{Id: 1}, {Id: 2}}
		screen, _ := printed(judgeReplies(map[uint64]*wire.StatusReply{
			1: {Id: 1, Members: members, Page: first},
			2: {Id: 2, Members: members, Page: "http://127.0.0.1:12002"},
		}), true)
		if strings.Contains(screen, "HTTPS is not set up on n2.") != wantsNote {
			t.Errorf("n1 serves %s:\n%s", first, screen)
		}
	}
}
