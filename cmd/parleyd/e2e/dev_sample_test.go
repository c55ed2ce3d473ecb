package e2e

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// The sample has its people and rooms, and a morning's messages wait for ada. It is made once, and only
// in a new cluster.
func TestDevSample(t *testing.T) {
	tier.Nightly(t, "servers")
	tier.Again(t, "race")
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	addresses := realnettest.FreeAddresses(t, 1)
	const ready = `sign in as ada, with the password "passwordpassword"`
	d := startDev(t, data, addresses, "--sample", "--team")
	d.AwaitText("the password of yusuf") // a wait of its own, because 50 hashes take long under the race detector
	d.AwaitText(ready)
	d.end(syscall.SIGINT)
	d = startDev(t, data, addresses, "--sample", "--team")
	d.AwaitText(ready)
	ada := realnettest.NewPerson("ada", "passwordpassword", addresses)
	defer ada.Close()
	must := func(r replica.Reply, err error) replica.Reply {
		t.Helper()
		if err != nil || r.Code != "" {
			t.Fatal(r.Code, err)
		}
		return r
	}
	must(ada.Command(t.Context(), chat.Login{Name: "ada"}))
	lastName := must(ada.Query(t.Context(), replica.List{})).Page.Names[49]
	// everybody has the password, so nobody is "not here yet"
	last := realnettest.NewPerson(lastName, "passwordpassword", addresses)
	defer last.Close()
	must(last.Command(t.Context(), chat.Login{Name: lastName}))
	var unread, mentions uint64
	for _, c := range must(ada.Query(t.Context(), replica.ListConversations{Groups: true})).Listing.Conversations {
		unread = unread + c.Unread
		mentions = mentions + c.Mentions
	}
	people := len(must(ada.Query(t.Context(), replica.List{})).Page.Names)
	rooms := len(must(ada.Query(t.Context(), replica.ListRooms{})).Listing.Conversations)
	hasAbout200Unread := 180 <= unread && unread <= 220
	if people != 50 || rooms != 40 || !hasAbout200Unread || mentions != 4 {
		t.Errorf("%d people, %d rooms, %d unread, %d mentions; want 50, 40, about 200, and 4",
			people, rooms, unread, mentions)
	}
	d.end(syscall.SIGINT)
	if err := os.Remove(filepath.Join(data, "sample.txt")); err != nil {
		t.Fatal(err)
	}
	says(t, cli.ExitConfig, "requires a new one", "dev", "--sample", "--data", data, "--peers", d.peers)
}
