// Rooms invites two people to the server that runs in DIR. They talk in a room over TLS, and what they saw is judged: rooms DIR.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log"
	"os"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/linearizability"
	"parley/realnet"
	"parley/realnet/recording"
)

var ctx, cancel = context.WithTimeout(context.Background(), time.Minute)

type history struct{ bytes.Buffer }

func (*history) Close() error { return nil }

func main() {
	defer cancel()
	dir := os.Args[1]
	until(func() bool { return realnet.Runs(dir) })
	code := must(realnet.CreateInvite(ctx, dir, 2, time.Hour, false))
	keys := must(realnet.ReadKeys(dir))
	invite := must(realnet.ParseInvitation(keys.Invitation(code).String()))
	fmt.Println("invite:", len(invite.Servers), len(invite.Keys), bytes.Equal(invite.Code, code))

	var recorded history
	recorder := recording.New(&recorded, "exclusive", "embedded")
	saved := make(chan realnet.ClusterKeys, 16)
	ring := realnet.NewKeyring(invite.ClusterKeys(), func(k realnet.ClusterKeys) { saved <- k })
	pool := realnet.NewClientPool(1, 8)
	defer pool.Close()
	cfg := realnet.ClientConfig{Servers: invite.Servers, Keys: ring, Pool: pool, Timeout: time.Minute, FollowRestore: true,
		Record: func(o realnet.Observation) { recorder.Observe(o) }}
	ada, bob := signUp(cfg, "ada", invite), signUp(cfg, "bob", invite)
	fmt.Println("keyring:", (<-saved).Has(invite.Keys[0]), ring.Keys().Cluster == keys.Cluster, ring.Unknown(invite.Servers[0]), pool.Connections())

	var feed *realnet.Feed = must(bob.Watch(ctx, realnet.WatchFrom{Cursor: true, Rooms: true}))
	ops := chat.Where{Name: "#ops"}
	do(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Topic: "deploys", Private: true})
	do(bob, chat.Send{To: "#ops", Body: "from outside"})
	for _, cmd := range []chat.Command{
		chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"}, chat.Send{To: "#ops", Body: "frist"},
		chat.Edit{In: ops, Seq: 2, Body: "first, @bob"}, chat.Send{To: "#ops", Body: "a mistake", ReplyTo: 2}, chat.Unsend{In: ops, Seq: 3},
	} {
		do(ada, cmd)
		push := must(feed.Next(ctx))
		feed.Ack(push.Event.N)
		if fmt.Print("  event ", push.Event.Kind, " in ", push.Room); push.Message != nil {
			fmt.Printf(" by %s: %d %q", push.Author, push.Message.Seq, push.Message.Body)
		}
		fmt.Println()
	}
	feed.Close()

	thread := ask(bob, replica.History{With: "#ops", Limit: 10}).Thread
	for _, m := range thread.Messages {
		fmt.Printf("history: %d %q edited %t, unsent %t\n", m.Seq, m.Body, m.Edited != 0, m.Unsent())
	}
	quoted, author, err := bob.Quote(ctx, thread.Conversation, 2)
	fmt.Println("quote:", author, must(quoted, err).Body)
	do(bob, chat.MarkRead{In: ops, Seq: 2})
	summary := ask(bob, replica.ListConversations{Only: ops}).Listing.Conversations[0]
	fmt.Println("summary:", summary.FullName(), summary.Topic, summary.Private, summary.Read, summary.Last)
	for _, m := range ask(bob, replica.ListMembers{Room: ops}).Listing.Members {
		fmt.Println("member:", m.Name, m.Owner)
	}
	var hits []replica.Hit
	until(func() bool {
		hits = ask(bob, replica.Search{Words: "first", Limit: 10}).Found.Hits
		return len(hits) > 0
	})
	fmt.Println("found:", hits[0].In, hits[0].Author, hits[0].Message.Body)
	must(0, recorder.Close())
	fmt.Println("verdict:", linearizability.Check(must(linearizability.Read(&recorded)), linearizability.Options{}).Verdict)
	do(bob, chat.Block{Name: "ada"})
	do(bob, chat.Send{To: "ada", Body: "hello"})
	do(ada, chat.Suspend{Name: "bob"})

	var status realnet.ServerStatus = must(ada.AnyStatus(ctx))
	var policy realnet.ServerPolicy = status.Policy
	fmt.Println("status:", status.Cluster, realnet.NodeName(1), status.Role, status.Level >= chat.Rooms, policy.InviteOnly, policy.MinPassword)
	fmt.Println("link:", must(realnet.ResolveInvitation(ctx, invite.Link(status.Page))).String() == invite.String())
	ada.Close()
	bob.Close()

	must(realnet.Operate(ctx, dir, chat.SetRole{Name: "ada", Admin: true}))
	for account, err := range realnet.ReadAccounts(ctx, dir, "") {
		fmt.Println("account:", must(account, err).Name, account.Admin)
	}
}

func signUp(cfg realnet.ClientConfig, name string, invite realnet.Invitation) *realnet.Client {
	rand.Read(cfg.Device[:])
	rand.Read(cfg.Secret[:])
	client, done := must(realnet.NewClient(cfg)), make(chan realnet.Outcome, 1)
	client.Start(realnet.Request{Command: chat.Signup{Name: name, Token: sha256.Sum256(cfg.Secret[:])}, Password: "right", Invite: invite.Code,
		Timeout: time.Minute, Done: func(o realnet.Outcome) { done <- o }})
	o := <-done
	fmt.Printf("%s signs up: %q\n", name, must(o.Reply, o.Err).Code)
	return client
}

func do(c *realnet.Client, cmd chat.Command) { fmt.Printf("%T %q\n", cmd, must(c.Do(ctx, cmd)).Code) }

func ask(c *realnet.Client, q replica.Query) replica.Reply { return must(c.Ask(ctx, q, false)) }

func until(fact func() bool) {
	for tick := time.Tick(10 * time.Millisecond); !fact(); <-tick {
		must(0, ctx.Err())
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}
