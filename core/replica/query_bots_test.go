package replica_test

import (
	"reflect"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

func (a *alone) askByToken(hash chat.InviteHash, q replica.Query) replica.Reply {
	a.t.Helper()
	return a.call(replica.Call{Token: session.Token(hash), Bot: true, Query: q})
}

// botWithDevice is a team with the bot ci, whose token has hookHash. reads has each kind of query that a token may ask,
// but for Upload.
func botWithDevice(t *testing.T) (a *alone, ada, bot *person, reads []replica.Query) {
	a, people := inTeam(t, "ada", "bob")
	ada = people[0]
	bot = device(9)
	a.operator(chat.CreateBot{Name: "ci", Hash: hookHash})
	a.apply(bot, chat.Login{Name: "ci", Token: chat.Token(bot.tok)})
	a.apply(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true})
	for _, to := range []string{ops.Name, chat.General, "ci", "bob"} {
		sent := a.apply(ada, chat.Send{To: to, Body: "early"})
		id := sent.Conversation
		a.apply(ada, chat.React{In: chat.Where{ID: id}, Seq: sent.Seq, Emoji: "👍"})
		reads = append(reads, replica.History{With: to}, replica.History{Conversation: id},
			replica.History{Conversation: id, Root: sent.Seq},
			replica.History{Conversation: id, Latest: true, WithoutReplies: true},
			replica.ListMembers{Room: chat.Where{ID: id}})
	}
	a.step(replica.FilesFound{})
	for _, owner := range []*person{ada, bot} {
		r := a.ask(owner, uploadOf("a"))
		if r.File == nil {
			t.Fatalf("upload: %s %s", r.Code, r.Why)
		}
		reads = append(reads, replica.OpenFile{ID: r.File.ID})
	}
	return a, ada, bot, append(reads, replica.ListConversations{Groups: true}, replica.ListRooms{},
		replica.ListPeople{}, replica.MayUpload{Key: 2, Size: 1})
}

// A bot reads with its token exactly what it reads with a device, as its rights change.
func TestTokenReadsLikeADevice(t *testing.T) {
	a, ada, bot, reads := botWithDevice(t)
	for _, c := range []struct {
		as      string
		change  func()
		seesOps bool
	}{
		{"an outsider", func() {}, false},
		{"a member", func() {
			a.apply(ada, chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "ci"}, toOps("late"))
		}, true},
		{"a guest", func() { a.operator(chat.SetRole{Name: "ci", Guest: true, Rooms: ops.Name}) }, true},
		{"a former member", func() { a.apply(bot, chat.ChangeRoom{Op: chat.LeaveRoom, Room: ops}) }, false},
	} {
		c.change()
		a.settle()
		for _, q := range reads {
			byDevice := a.ask(bot, q)
			byToken := a.askByToken(hookHash, q)
			byToken.ID = byDevice.ID
			if !reflect.DeepEqual(byToken, byDevice) {
				t.Errorf("%s, %#v:\n by token %+v\nby device %+v", c.as, q, byToken, byDevice)
			}
		}
		want(t, c.as+" reads #ops", a.askByToken(hookHash, replica.History{With: ops.Name}).Code == "", c.seesOps)
	}
}

// Only the present token of a bot that is not suspended reads, only if the shell sets Bot, and only what
// the Web API needs. A webhook can only upload.
func TestOtherTokensReadNothing(t *testing.T) {
	a, ada, _, reads := botWithDevice(t)
	refused := func(what string, call replica.Call, code string, queries ...replica.Query) {
		t.Helper()
		for _, call.Query = range queries {
			want(t, what+", "+reflect.TypeOf(call.Query).Name(), a.call(call).Code, code)
		}
	}
	token := replica.Call{Token: session.Token(hookHash), Bot: true}
	webhook := chat.InviteHash{8}
	byWebhook := replica.Call{Token: session.Token(webhook), Bot: true}
	hook := a.apply(ada, chat.CreateHook{Room: ops, Name: "alerts", Hash: webhook}).UID
	isUpload := func(q replica.Query) bool {
		_, is := q.(replica.MayUpload)
		return is
	}
	refused("a webhook", byWebhook, string(chat.NoSuchHook), slices.DeleteFunc(slices.Clone(reads), isUpload)...)
	want(t, "a webhook uploads", a.askByToken(webhook, uploadOf("b")).Code, "")
	reads = append(reads, uploadOf("b"))
	a.apply(ada, chat.RevokeHook{ID: hook})
	refused("a revoked webhook", byWebhook, string(chat.NoSuchHook), reads...)
	refused("the hash from a client", replica.Call{Token: token.Token}, string(session.NoSession), reads...)
	refused("another query", token, string(session.NoSession), replica.Whoami{}, replica.ListDevices{},
		replica.ListAccounts{}, replica.ListHooks{})
	a.operator(chat.Suspend{Name: "ci"})
	refused("suspended", token, string(chat.Suspended), reads...)
	a.operator(chat.SetBotToken{Name: "ci"})
	refused("revoked", token, string(chat.NoSuchHook), reads...)
	refused("no token", replica.Call{Bot: true}, string(chat.NoSuchHook), reads...)
}
