package backup_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/realnettest"
)

// A cluster that is restored from a backup shows the same threads, reactions, pins, lists, groups,
// profiles and names of rooms.
func TestRestoreKeepsConversations(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true})
	people := map[string]*realnettest.Person{}
	for _, name := range []string{"ada", "bob", "gil"} {
		people[name] = realnettest.NewPerson(name, "a password", c.Addresses())
		defer people[name].Close()
		people[name].Signup(t)
	}
	ops := chat.Where{Name: "#ops"}
	bob := people["bob"]
	do := func(p *realnettest.Person, commands ...chat.Command) {
		t.Helper()
		for _, cmd := range commands {
			if r, err := p.Command(ctx, cmd); err != nil || r.Code != "" {
				t.Fatalf("%+v: %q, %v", cmd, r.Code, err)
			}
		}
	}
	reply := chat.Send{To: "#ops", Body: "@bob", ReplyTo: 2, Placement: chat.InThread}
	do(people["ada"], chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true},
		chat.Send{To: "#ops", Body: "root"},
		chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"},
		chat.ConfigureRoom{Op: chat.ShareHistory, Room: ops},
		chat.ConfigureRoom{Op: chat.RenameRoom, Room: ops, Name: "#Ärger"}, reply, reply, chat.Pin{In: ops, Seq: 2},
		chat.React{In: ops, Seq: 2, Emoji: "👍"}, chat.Send{To: "bob,gil", Body: "hi"},
		chat.SetProfile{Parts: chat.ProfileName, DisplayName: "Adá"})
	do(bob, chat.MarkThread{In: ops, Root: 2, Seq: 6})
	if _, err := realnet.Operate(ctx, c.Dir(0), chat.SetRole{Name: "gil", Guest: true}); err != nil {
		t.Fatal(err)
	}
	reads := []struct {
		query replica.Query
		shows string
	}{
		{replica.History{With: "#ops", WithoutReplies: true}, `"PinnedBy":"ada","Replies":2`},
		{replica.History{With: "#ärger", Root: 2}, `"Following":true,"Read":6,"Unread":1`},
		{replica.ListMessages{Kind: replica.Pins, In: ops}, `"Emoji":"👍"`},
		{replica.ListMessages{Kind: replica.Mentions}, `"Body":"@bob"`},
		{replica.ListMessages{Kind: replica.FollowedThreads}, `"Body":"root"`},
		{replica.ListConversations{Groups: true}, `"Name":"ada,bob,gil"`},
		{replica.ListConversations{Only: ops}, `"UnreadReplies":2,"Group":false,"SharedHistory":true`},
		{replica.ListMembers{Room: ops}, `"OldNames":["#ops"]`},
		{replica.ListPeople{Only: "ada"}, `"DisplayName":"Adá"`},
		{replica.ListPeople{Only: "gil"}, `"Guest":true`},
	}
	ask := func(q replica.Query) string {
		r, err := bob.Query(ctx, q)
		if err != nil || r.Code != "" {
			t.Fatalf("%+v: %q, %v", q, r.Code, err)
		}
		if r.Found != nil {
			r.Found.Indexed = 0
		}
		if r.People != nil {
			r.People.List[0].Online = false
		}
		text, _ := json.Marshal([]any{r.Thread, r.Found, r.Listing, r.People})
		return string(text)
	}
	var before []string
	for _, r := range reads {
		before = append(before, ask(r.query))
	}

	var text bytes.Buffer
	if err := realnet.TakeBackup(ctx, c.Dir(0), func(s replica.Snapshot, from io.Reader) error {
		return backup.Write(&text, &realnet.Home{Birth: c.Birth, ID: 1}, s, from, time.Now())
	}); err != nil {
		t.Fatal(err)
	}
	b, err := read(text.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	bob.Close()
	c.Abort(0)
	restore(t, b, c)
	c.Restart(0)
	bob.Pos = replica.Pos{}
	for i, r := range reads {
		if got := ask(r.query); got != before[i] || !strings.Contains(got, r.shows) {
			t.Errorf("%+v gives\n%s, and gave\n%s; want the same, with %s", r.query, got, before[i], r.shows)
		}
	}
	do(bob, chat.React{In: ops, Seq: 2, Emoji: "👍"})
	if got := ask(reads[0].query); !strings.Contains(got, `"Count":2,"Names":["ada","bob"]`) {
		t.Errorf("after a second reaction: %s", got)
	}
}

// restore replaces the directory of a cluster's only server with that of a new cluster, which begins with the backup.
func restore(t *testing.T, b *backup.Backup, c *realnettest.Cluster) {
	birth, err := b.Birth("restored", c.Birth.Members)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(
		os.RemoveAll(c.Dir(0)), b.Restore(c.Dir(0), realnet.Home{Birth: birth, ID: 1, Listen: c.Addresses()[0]}),
	); err != nil {
		t.Fatal(err)
	}
}
