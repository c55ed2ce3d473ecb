package backup_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/store"
	"parley/realnet/backup"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

// After a restart, and after a restore from a backup, a cluster shows the same threads, reactions, pins, lists, groups,
// profiles, keywords and names of rooms. Keywords still match, and an invite still leads to its rooms.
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
	launch := chat.Where{Name: "#launch"}
	bob := people["bob"]
	const invite = "an invite's code"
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
		chat.SetProfile{Parts: chat.ProfileName | chat.ProfileZone, DisplayName: "Adá", Zone: "Asia/Tokyo"},
		chat.ChangeRoom{Op: chat.CreateRoom, Room: launch, Private: true},
		chat.ChangeRoom{Op: chat.InviteMember, Room: launch, User: "bob"},
		chat.ChangeRoom{Op: chat.InviteMember, Room: launch, User: "gil"})
	do(bob, chat.MarkThread{In: ops, Root: 2, Seq: 6},
		chat.SetNotify{Parts: chat.NotifyKeywords, Settings: chat.NotifySettings{Keywords: "outage"}})
	for _, role := range []chat.SetRole{{Name: "gil", Guest: true}, {Name: "ada", Admin: true}} {
		if _, err := operator.Operate(ctx, c.Dir(0), role); err != nil {
			t.Fatal(err)
		}
	}
	do(people["ada"],
		chat.CreateInvite{Hash: sha256.Sum256([]byte(invite)), Uses: 1, LifeNs: int64(time.Hour), Rooms: launch.Name})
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
		{replica.ListPeople{Only: "ada"}, `"Zone":"Asia/Tokyo"`},
		{replica.ListPeople{Only: "gil"}, `"Guest":true`},
		{replica.ListConversations{Only: launch}, `"Added":true`},
		{replica.ShowNotify{}, `"Keywords":"outage"`},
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
		text, _ := json.Marshal([]any{r.Thread, r.Found, r.Listing, r.People, r.Notify})
		return string(text)
	}
	var before []string
	for _, r := range reads {
		before = append(before, ask(r.query))
	}
	compare := func(after string) {
		t.Helper()
		for i, r := range reads {
			if got := ask(r.query); got != before[i] || !strings.Contains(got, r.shows) {
				t.Errorf("after %s, %+v gives\n%s, and gave\n%s; want the same, with %s",
					after, r.query, got, before[i], r.shows)
			}
		}
	}
	c.Stop(0)
	c.Restart(0)
	compare("a restart")

	var text bytes.Buffer
	if err := operator.TakeBackup(ctx, c.Dir(0), func(s store.Snapshot, from io.Reader) error {
		return backup.Write(&text, &serverdir.Home{Birth: c.Birth, ID: 1}, s, from, time.Now())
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
	compare("a restore")
	do(bob, chat.React{In: ops, Seq: 2, Emoji: "👍"})
	if got := ask(reads[0].query); !strings.Contains(got, `"Count":2,"Names":["ada","bob"]`) {
		t.Errorf("after a second reaction: %s", got)
	}

	ivy := realnettest.NewPerson("ivy", "a password", c.Addresses())
	defer ivy.Close()
	ivy.Secrets.Invite = invite
	ivy.Signup(t)
	ivy.Say(t, launch.Name, "an outage")
	if got := ask(replica.ListMessages{Kind: replica.Mentions}); !strings.Contains(got, "an outage") {
		t.Errorf("the mentions after a message with a keyword: %s", got)
	}
}

// restore replaces the directory of a cluster's only server with that of a new cluster, which begins with the backup.
func restore(t *testing.T, b *backup.Backup, c *realnettest.Cluster) {
	birth, err := b.Birth("restored", c.Birth.Members)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(
		os.RemoveAll(c.Dir(0)), b.Restore(c.Dir(0), serverdir.Home{Birth: birth, ID: 1, Listen: c.Addresses()[0]}),
	); err != nil {
		t.Fatal(err)
	}
}
