package e2e

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// member is a person whose commands must succeed.
type member struct {
	*realnettest.Person
	t *testing.T
}

func signUp(t *testing.T, name string, servers []string) member {
	t.Helper()
	m := member{realnettest.NewPerson(name, "password of "+name, servers), t}
	t.Cleanup(m.Close)
	m.Signup(t)
	return m
}

func (m member) does(cmd chat.Command) replica.Reply {
	m.t.Helper()
	r, err := m.Command(patient(m.t), cmd)
	if err != nil || r.Code != "" {
		m.t.Fatalf("%+v: %q, %v", cmd, r.Code, err)
	}
	return r
}

func (m member) changes(op chat.RoomOp, room string) replica.Reply {
	m.t.Helper()
	return m.does(chat.ChangeRoom{Op: op, Room: chat.Where{Name: room}})
}

// reads gives the texts of a conversation's last messages, or the code of a refusal.
func (m member) reads(with string) string {
	m.t.Helper()
	r, err := m.Query(patient(m.t), replica.History{With: with, Limit: 500})
	if err != nil {
		m.t.Fatal(err)
	}
	text := r.Code
	for i := 0; r.Thread != nil && i < len(r.Thread.Messages); i++ {
		text += r.Thread.Messages[i].Body + "|"
	}
	return text
}

func (m member) finds(with, text string, want bool) {
	m.t.Helper()
	if got := m.reads(with); strings.Contains(got, text) != want {
		m.t.Fatalf("%q in %s: want %v, got %q", text, with, want, got)
	}
}

// An operator sets retentions, deletes rooms and erases accounts. Bad input changes nothing, and neither log has what
// people wrote.
func TestErasingThroughAnOperator(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	log := &proctest.Log{}
	c := realnettest.Start(t,
		realnettest.Options{Size: 1, NoSearch: true, Logger: slog.New(slog.NewTextHandler(log, nil))})
	c.Upgraded()
	o := operatorCLI{t: t, dir: c.Dir(0), stdin: "yes\nops\n"}
	ada := signUp(t, "ada", c.Addresses())
	eve := signUp(t, "eve", c.Addresses())
	ada.changes(chat.CreateRoom, "#ops")
	old := ada.changes(chat.ArchiveRoom, "#ops").Result.Conversation
	ada.changes(chat.CreateRoom, "#ops")
	ada.Say(t, "#ops", "private plan")
	seq := eve.Say(t, chat.General, "private insult").Result.Seq
	ada.does(chat.ReportMessage{In: chat.Where{Name: chat.General}, Seq: seq, Reason: "private reason"})

	o.sees("retention 0 --yes", cli.ExitUsage, "or off to keep everything")
	o.sees("retention ops 30s --yes", cli.ExitUsage, "is not a valid retention")
	o.sees("retention ops --yes", cli.ExitUsage, "requires a retention")
	o.sees("retention nowhere 30 --yes", cli.ExitNo, `no room named "#nowhere"`)
	o.sees(fmt.Sprintf("retention general:%d 30 --yes", old), cli.ExitNo, "no room")
	o.sees("retention 30", cli.ExitUsage, "add --yes")
	o.sees("set retention 30", cli.ExitUsage, "parleyd retention DAYS")
	o.sees("retention --json", cli.ExitOK, `{"retention_sec":0,"rooms":[],"v":1}`)
	o.sees("retention 30 --yes", cli.ExitUsage, "add --all-rooms")
	o.sees("retention ops 30 --yes --all-rooms", cli.ExitUsage, "cannot be combined")
	o.sees("retention 30 --yes --all-rooms", cli.ExitOK, "No messages are that old yet")
	o.sees("retention 60", cli.ExitOK, "Messages and files are erased after 60 days")
	o.sees("retention ops off", cli.ExitOK, "in #ops are kept forever")
	o.sees("retention ops cluster", cli.ExitUsage, "erased after 60 days")
	o.sees("retention #OPS 7d --yes --json", cli.ExitOK, `"retention_sec":604800,"room":"#ops"`)
	o.sees("retention", cli.ExitOK, "after 60 days. Messages and files in #ops are erased after 7 days")
	o.sees("retention general", cli.ExitOK, "#general follows the cluster's retention, which is 60 days")
	o.sees("room list", cli.ExitOK, "owners: ada retention: 7 days")
	o.sees("set take-back always", cli.ExitOK, "take-back is always")

	o.sees("room delete ops", cli.ExitUsage, "erases 2 messages")
	o.sees("room delete ops --confirm op", cli.ExitUsage, "doesn't match the name")
	o.sees("room delete nowhere --confirm nowhere", cli.ExitNo, "no room")
	o.sees("room delete general --confirm general", cli.ExitNo, "cannot be deleted")
	ada.finds("#ops", "private plan", true)
	o.sees("room delete ops --confirm #Ops", cli.ExitOK, "Deleted #ops, including 2 messages")
	ada.finds("#ops", "private plan", false)
	o.sees("room delete ops --confirm ops", cli.ExitNo, "#ops is archived")
	o.sees(fmt.Sprintf("room delete ops:%d --confirm ops --json", old), cli.ExitOK,
		fmt.Sprintf(`"id":%d,"room":"#ops"`, old))

	begun, err := cli.SubmitOperatorCommandResult(patient(t), o.dir, chat.BeginImport{Source: "C1", Name: "#plans"})
	if err != nil {
		t.Fatal(err)
	}
	o.sees("room delete plans --confirm plans", cli.ExitNo, "#plans is still being imported")
	o.sees("room archive plans", cli.ExitNo, "#plans is still being imported")
	o.sees(fmt.Sprintf("room delete plans:%d --confirm plans", begun.Conversation), cli.ExitOK, "Deleted #plans")

	o.sees("user delete eve --erase --yes", cli.ExitUsage, "--confirm eve")
	o.sees("user delete eve --erase --confirm ada", cli.ExitUsage, "doesn't match the name")
	o.sees("user delete eve --confirm eve", cli.ExitUsage, "require --erase")
	o.sees("user delete nobody --erase --confirm nobody", cli.ExitNo, "no account named")
	whoami, err := eve.Query(t.Context(), replica.Whoami{})
	if err != nil {
		t.Fatal(err)
	}
	firstEve := fmt.Sprint("eve:", whoami.Identity.UID)
	o.sees("user delete eve --yes", cli.ExitOK, "eve has been deleted")
	namesake := signUp(t, "eve", c.Addresses())
	namesake.Say(t, chat.General, "a namesake")
	o.sees("user delete eve --erase --confirm eve", cli.ExitUsage, "To erase the deleted one, pass --deleted")
	if whoami, err = namesake.Query(t.Context(), replica.Whoami{}); err != nil {
		t.Fatal(err)
	}
	o.sees(fmt.Sprint("user delete eve --erase --confirm eve:", whoami.Identity.UID), cli.ExitOK, "their messages have been erased.")
	ada.finds(chat.General, "a namesake", false)
	// a repeated command spares the first eve
	o.sees("user delete eve --erase --confirm eve", cli.ExitNo, "already have been erased")
	ada.finds(chat.General, "private insult", true)
	o.sees("user delete eve --erase --deleted --confirm eve", cli.ExitUsage, "--confirm "+firstEve)
	o.sees("user delete eve --erase --deleted --confirm "+firstEve, cli.ExitOK, "is already deleted")
	ada.finds(chat.General, "private insult", false)
	o.sees("user delete eve --erase --deleted --confirm "+firstEve, cli.ExitNo, "already have been erased")
	o.sees("status", cli.ExitOK, "may still hold erased data: n1 ")

	file := filepath.Join(t.TempDir(), "backup")
	o.sees("backup create "+file, cli.ExitOK, "Verified")
	next := operatorCLI{t: t, dir: filepath.Join(t.TempDir(), "n1")}
	next.sees("backup restore --name n1 "+file, cli.ExitOK,
		"and erasures once the server is running warning: the backup's retention periods apply")
	c.Stop(0)
	o.sees("backup create --damaged "+file+"2", cli.ExitOK,
		"the retention of some rooms: the cluster's own is turned off")
	var listed strings.Builder
	code := run([]string{"log", "inspect", "--limit", "0", "--data", o.dir},
		cli.Stdio{In: nil, Out: &listed, Err: &listed})
	if both := listed.String() + log.String(); code != cli.ExitOK || strings.Contains(both, "private ") ||
		!strings.Contains(listed.String(), "reportmessage") ||
		!strings.Contains(log.String(), "erased the account eve") {
		t.Errorf("exit %d:\n%s", code, both)
	}
}
