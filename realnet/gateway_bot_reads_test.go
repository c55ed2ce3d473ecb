package realnet_test

import (
	"crypto/rand"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// A bot that is signed in like a user reads and searches a public room only after it has joined.
func TestSignedInBotReadsOnlyItsRooms(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	ctx := patient(t)
	signUpWith(t, c, "ada", nil, chat.OK).must(chat.Send{To: chat.General, Body: "the door code"})
	token, hash := trust.NewToken()
	if _, err := operator.Operate(ctx, c.Dir(0), chat.CreateBot{Name: "ci", Hash: hash}); err != nil {
		t.Fatal(err)
	}
	cfg := client.Config{Servers: c.Addresses(), Timeout: realnettest.Patience}
	rand.Read(cfg.Device[:])
	rand.Read(cfg.Secret[:])
	device, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer device.Close()
	if r, err := device.Do(ctx, chat.Login{Name: "ci"}, token); err != nil || r.Code != "" {
		t.Fatalf("sign in: %q, %v", r.Code, err)
	}
	bot := invitee{device, t}
	general := chat.Where{Name: chat.General}
	id := bot.ask(replica.ListConversations{Only: general}).Listing.Conversations[0].ID
	wantAccess := func(code chat.Code, messages int) {
		t.Helper()
		for _, q := range []replica.Query{
			replica.History{With: chat.General}, replica.History{With: chat.General, Root: 1},
			replica.Search{Words: "door", In: chat.General}, replica.ListMembers{Room: general},
			replica.ListMessages{Kind: replica.Pins, In: general}, replica.ListMessages{Kind: replica.Files, In: general},
		} {
			if r, err := device.Ask(ctx, q, false); err != nil || r.Code != string(code) {
				t.Errorf("%#v: %q, %v; want %q", q, r.Code, err, code)
			}
		}
		byID := bot.ask(replica.History{Conversation: id, Limit: 1}).Thread.Messages
		hits := bot.ask(replica.Search{Words: "door"}).Found.Hits
		if len(byID) != messages || len(hits) != messages {
			t.Errorf("by ID it reads %+v, and it finds %+v", byID, hits)
		}
	}
	wantAccess(chat.NotMember, 0)
	bot.must(chat.ChangeRoom{Op: chat.JoinRoom, Room: general})
	wantAccess(chat.OK, 1)
}
