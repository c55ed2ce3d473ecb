package released

import (
	"errors"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// Today's client says in plain words that a server of 0.1 has no rooms, and goes on. After the upgrade a device of 0.1
// shows all events of a room, is told to upgrade, and still gets its direct messages.
func TestRoomsAndReleasedPrograms(t *testing.T) {
	tier.Nightly(t, "promises")
	t.Parallel()
	old := named("0.1").commands(t)
	named("0.1").promised(t, programsWork)
	s := found(t, old, 1, "init", "--auth", "open", "--send-rate", "0")
	s.startAll(old)
	s.leader(old)
	ada := person{t: t, version: old, home: filepath.Join(t.TempDir(), "ada"), servers: s.Addresses}
	ada.parley("signup", "ada")
	bob, err := client.New(client.Config{Servers: s.Addresses, Device: [16]byte{1}, Secret: [32]byte{1},
		Timeout: realnettest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	defer bob.Close()
	must := func(commands ...chat.Command) {
		t.Helper()
		for _, cmd := range commands {
			if r, err := bob.Do(t.Context(), cmd); err != nil || r.Code != "" {
				t.Fatalf("%+v: %q, %v", cmd, r.Code, err)
			}
		}
	}
	tooOld := func(_ replica.Reply, err error) {
		t.Helper()
		if !errors.As(err, new(*client.NotAppliedError)) ||
			!strings.Contains(err.Error(), "n1 runs an older version") {
			t.Fatalf("rooms on a released server: %v", err)
		}
	}
	ops := chat.Where{Name: "#ops"}
	create := chat.ChangeRoom{Op: chat.CreateRoom, Room: ops}
	tooOld(bob.Ask(t.Context(), replica.ListRooms{}, false))
	must(chat.Signup{Name: "bob"})
	tooOld(bob.Do(t.Context(), create))
	must(chat.Send{To: "ada", Body: "before"})

	s.Stop(0, syscall.SIGTERM)
	s.start(0, today)
	must(create, chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "ada"}, chat.Send{To: "#ops", Body: "hello"},
		chat.Unsend{In: chat.Where{Name: "ada"}, Seq: 1}, chat.Send{To: "ada", Body: "after"})
	got := ada.parley("read")
	for _, want := range []string{"[taken back]", "#ops", "you are a member now", "bob: hello [upgrade parley",
		"bob took back a message", "after"} {
		if !strings.Contains(got, want) {
			t.Errorf("the released device does not show %q:\n%s", want, got)
		}
	}
}
