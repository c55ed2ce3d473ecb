package released

import (
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// A server of 0.2, and today's before the upgrade, refuse webhooks and imports in plain words. After it, a device of
// 0.2 shows what a webhook posts, and reads imported conversations with their authors and dates. The data pass verify
// --deep, during the import and after it.
func TestWebhooksAndImportsAndReleasedPrograms(t *testing.T) {
	tier.Nightly(t, "promises")
	t.Parallel()
	old := named("0.2").commands(t)
	ctx := t.Context()
	named("0.2").promised(t, programsWork)
	s := found(t, old, 1, "init", "--auth", "open", "--send-rate", "0")
	page := realnettest.FreeAddresses(t, 1)[0]
	s.startAll(old)
	s.leader(old)
	ada := person{t: t, version: old, home: filepath.Join(t.TempDir(), "ada"), servers: s.Addresses}
	bob, err := client.New(client.Config{Servers: s.Addresses, Device: [16]byte{1}, Secret: [32]byte{1},
		Timeout: realnettest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	defer bob.Close()
	must := func(r replica.Reply, err error) chat.Result {
		t.Helper()
		if err != nil || r.Code != "" {
			t.Fatalf("%q, %v", r.Code, err)
		}
		return r.Result
	}
	ops := chat.Where{Name: "#ops"}
	ada.parley("signup", "ada")
	must(bob.Do(ctx, chat.Signup{Name: "bob"}))
	must(bob.Do(ctx, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops}))
	must(bob.Do(ctx, chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "ada"}))
	open := func() *realnet.Import {
		im, err := realnet.OpenImport(ctx, s.Dirs[0])
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = im.Close() })
		return im
	}
	refuses := func(words string) {
		t.Helper()
		im := open()
		_, _, create := bob.CreateHook(ctx, ops, "alerts")
		_, list := bob.Ask(ctx, replica.ListHooks{Room: ops}, false)
		_, begin := im.Operate(ctx, chat.BeginImport{Source: "C1", Name: "#old"})
		_, batch := im.Messages(ctx, []chat.ImportMessage{{Conversation: 1, Seq: 1}})
		_, upload := im.Upload(ctx, 1, "a", 1, strings.NewReader("a"))
		for i, err := range []error{create, list, begin, batch, upload} {
			if err == nil || !strings.Contains(err.Error(), words) ||
				(i < 2 && !errors.As(err, new(*client.NotAppliedError))) {
				t.Errorf("call %d: %v, want %q", i, err, words)
			}
		}
	}
	refuses("older version")
	s.Stop(0, syscall.SIGTERM)
	s.start(0, today, "--web", page)
	s.leader(today)
	refuses("parleyd upgrade")
	if _, err := realnet.UpgradeCluster(ctx, s.Dirs[0]); err != nil {
		t.Fatal(err)
	}

	token, made, err := bob.CreateHook(ctx, ops, "alerts")
	must(made, err)
	realnettest.Until(t, "the post", func() bool {
		answer, err := http.Post("http://"+page+"/hooks/"+token, "application/json",
			strings.NewReader(`{"text":"disk full"}`))
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		body, _ := io.ReadAll(answer.Body)
		return string(body) == "ok"
	})
	im := open()
	operate := func(cmd chat.Command) chat.Result {
		t.Helper()
		r, err := im.Operate(ctx, cmd)
		return must(replica.Reply{Result: r}, err)
	}
	people := must(bob.Do(ctx, chat.Send{To: "ada", Body: "hello"})).Members
	adaUID := min(people[0], people[1])
	cy := operate(chat.ImportAccount{Source: "U1", Name: "cy", Role: chat.AsMember}).UID
	gone := operate(chat.ImportAccount{Source: "U2", Name: "gone", Role: chat.AsDeleted}).UID
	room := operate(chat.BeginImport{Source: "C1", Name: "#old"}).Conversation
	direct := operate(chat.BeginImport{Source: "D1", Name: "#direct", Pair: [2]chat.UID{adaUID, cy}}).Conversation
	const date = 1551441600000 // 1 March 2019
	_, err = im.Messages(ctx, []chat.ImportMessage{
		{Conversation: room, Seq: 1, Author: gone, Date: date, Body: "the root", Edited: true, OpensThread: true},
		{Conversation: room, Seq: 2, Author: cy, Date: date, Body: "a reply", Root: 1, Placement: chat.InThread,
			EndsThread: true},
		{Conversation: room, Seq: 3, Author: cy, Date: date},
		{Conversation: direct, Seq: 1, Author: cy, Date: date, Body: "long ago"},
	})
	must(replica.Reply{}, err)
	verify := func() {
		t.Helper()
		s.Stop(0, syscall.SIGTERM)
		if out := today.operate(
			t, "verify", "--deep", "--data", s.Dirs[0],
		); !strings.Contains(out, "an empty cluster") {
			t.Errorf("the log was not replayed:\n%s", out)
		}
		s.start(0, today)
		s.leader(today)
		im = open()
	}
	verify()
	operate(chat.FinishImport{Conversation: room, Name: "#old", Members: []chat.UID{adaUID, cy}})
	operate(chat.FinishImport{Conversation: direct})
	verify()
	ada.parley("send", "cy", "and now")
	for command, words := range map[string][]string{
		"read":         {"alerts (bot)", "disk full"},
		"history #old": {"2019", "gone (deleted)", "the root", "edited", "a reply", "taken back"},
		"history cy":   {"2019", "long ago", "and now"},
	} {
		out := ada.parley(strings.Fields(command)...)
		for _, want := range words {
			if !strings.Contains(out, want) {
				t.Errorf("parley %s does not show %q:\n%s", command, want, out)
			}
		}
	}
}
