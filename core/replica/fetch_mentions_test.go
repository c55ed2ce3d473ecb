package replica_test

import (
	"fmt"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// onDuty is inRoom at the newest level, with the user group oncall, which has bob.
func onDuty(t *testing.T) (a *alone, ada, bob *person) {
	a, ada, bob = inRoom(t, nil)
	a.wait(time.Second) // a leader raises the level once a second
	a.changeOncall(chat.CreateUserGroup, "bob")
	return a, ada, bob
}

func (a *alone) changeOncall(op chat.UserGroupOp, people string) {
	cmd := chat.ChangeUserGroup{Op: op, Name: "oncall", People: people}
	a.want(a.call(replica.Call{Query: replica.Operate{Command: cmd}}), session.Applied, "")
}

func told(msg *chat.Message) string {
	return fmt.Sprintf("%s: %s %s", msg.Body, [...]string{"untold", "no", "yes"}[msg.Mention], msg.MentionedAs)
}

// A reader is told the same however it gets a message, also after it has left the group and the message was edited.
func TestEveryReadTellsOfAMention(t *testing.T) {
	a, ada, bob := onDuty(t)
	a.step(replica.Attach{Conn: 8, Sub: 1, Device: ada.dev, Token: ada.tok, Level: chat.NewestLevel})
	a.step(replica.Attach{Conn: 9, Sub: 1, Device: bob.dev, Token: bob.tok, Level: chat.NewestLevel})
	lastPushed := func(conn replica.Conn) (msg *chat.Message) {
		for _, p := range a.pushes {
			if p.Conn == conn && p.Message != nil {
				msg = p.Message
			}
		}
		return msg
	}
	seq := a.do(ada, toOps("@oncall helo")).Result.Seq
	want(t, "live", told(lastPushed(9)), "@oncall helo: yes oncall")
	want(t, "live, for its author", told(lastPushed(8)), "@oncall helo: no ")

	a.changeOncall(chat.SetUserGroupMembers, "ada")
	a.apply(ada, chat.Edit{In: ops, Seq: seq, Body: "@oncall hello"})
	a.apply(ada, chat.Pin{In: ops, Seq: seq})
	const mentioned = "@oncall hello: yes oncall"
	want(t, "live edit", told(lastPushed(9)), mentioned)
	for i, where := range []string{"from memory", "from the store"} {
		conn := replica.Conn(10 + i)
		a.step(replica.Attach{Conn: conn, Sub: 1, Device: bob.dev, Token: bob.tok, Level: chat.NewestLevel})
		want(t, "feed "+where, told(lastPushed(conn)), mentioned)
		for _, q := range []replica.History{{With: ops.Name, Latest: true, Limit: 1}, {With: ops.Name, Root: seq}} {
			want(t, "history "+where, told(&a.ask(bob, q).Thread.Messages[0]), mentioned)
		}
		for _, kind := range []replica.ListKind{replica.Mentions, replica.Pins} {
			want(t, "list "+where, told(&a.ask(bob, replica.ListMessages{Kind: kind, In: ops}).Found.Hits[0].Message),
				mentioned)
		}
		a.wait(5 * time.Second)
	}
}

// An edit comes between the steps of a read. The page tells of the text that it shows.
func TestEditOvertakesTheReadOfMentions(t *testing.T) {
	for _, c := range []struct{ other, first, step, want string }{
		{"", "@ada", "mentioned", "@oncall: yes oncall"},   // the room's first edit replaces the row
		{"edited", "plain", "edit", "@oncall: yes oncall"}, // the edit brings a row that was not asked for
	} {
		a, ada, bob := onDuty(t)
		a.apply(ada, toOps(c.first))
		a.apply(ada, toOps("other"))
		if c.other != "" {
			a.apply(ada, chat.Edit{In: ops, Seq: 3, Body: c.other})
		}
		a.wait(5 * time.Second)
		finish := a.readUpTo(bob, c.step)
		a.apply(ada, chat.Edit{In: ops, Seq: 2, Body: "@oncall"})
		page := finish()
		want(t, "after "+c.first, told(&page[len(page)-2]), c.want)
	}
}

// A device that logs out while its page is read is refused. It is not told that nothing mentions it.
func TestLogoutOvertakesTheReadOfMentions(t *testing.T) {
	for _, text := range []string{"@bob", "deploy"} {
		a, ada, bob := onDuty(t)
		a.call(replica.Call{Query: replica.Require{Level: chat.NewestLevel}})
		a.wait(time.Second)
		a.apply(bob, chat.SetNotify{Parts: chat.NotifyKeywords, Settings: chat.NotifySettings{Keywords: "deploy"}})
		a.apply(ada, toOps(text))
		a.wait(5 * time.Second)
		var held []replica.Fetch
		a.held = &held
		a.step(replica.Calls{
			List: []replica.Call{
				{Conn: 7, ID: 99, Device: bob.dev, Token: bob.tok, Query: replica.History{With: ops.Name}},
			},
		})
		a.apply(bob, chat.Logout{})
		a.answerHeld()
		want(t, "code after "+text, a.answered(7, 99).Code, string(session.NoSession))
	}
}

// Only live feeds that know user groups hear of a change. The list comes in pages.
func TestUserGroupsArePushedAndListed(t *testing.T) {
	a, _, bob := onDuty(t)
	for i, in := range []replica.Attach{
		{Level: chat.Level10, Live: true}, {Level: chat.Level9, Live: true}, {Level: chat.Level10},
	} {
		a.step(replica.Attach{Conn: replica.Conn(7 + i), Sub: 1, Device: bob.dev, Token: bob.tok,
			Level: in.Level, Live: in.Live})
	}
	a.pushes = nil
	a.changeOncall(chat.AddToUserGroup, "ada")
	a.changeOncall(chat.AddToUserGroup, "ada")
	want(t, "pushes", fmt.Sprint(len(a.pushes), a.pushes[0].Conn, a.pushes[0].UserGroupsChanged), "1 7 true")

	for i := range 200 {
		a.call(replica.Call{
			Query: replica.Operate{
				Command: chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: fmt.Sprintf("G%03d", i)},
			},
		})
	}
	first := a.ask(bob, replica.ListUserGroups{}).UserGroups
	want(t, "first page", fmt.Sprint(len(first.List), first.More), "200 true")
	rest := a.ask(bob, replica.ListUserGroups{After: first.List[199].Name}).UserGroups
	want(t, "the rest", fmt.Sprint(rest.List[0].Name, len(rest.List), rest.More), "oncall1 false")
	want(t, "one", len(a.ask(bob, replica.ListUserGroups{Only: "ONCALL"}).UserGroups.List[0].Members), 2)
}
