package realnet_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// The duty passes from bob to cy while the leader is killed. Each is mentioned by exactly the messages of their turn,
// also after an edit and a restart of all servers.
func TestUserGroupChangesWhileTheLeaderDies(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{NoSearch: true}).Upgraded()
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	ada := signUpWith(t, c, "ada", nil, chat.OK)
	bob := signUpWith(t, c, "bob", nil, chat.OK)
	cy := signUpWith(t, c, "cy", nil, chat.OK)
	if _, err := operator.Operate(ctx, c.Dir(0), chat.SetRole{Name: "ada", Admin: true}); err != nil {
		t.Fatal(err)
	}
	ada.must(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", People: "bob"})
	ada.must(chat.Send{To: chat.General, Body: "@oncall frist"})
	leader := c.Leader()
	c.Abort(leader)
	ada.must(chat.ChangeUserGroup{Op: chat.SetUserGroupMembers, Name: "oncall", People: "cy"})
	ada.must(chat.Send{To: chat.General, Body: "@oncall second"})
	ada.must(chat.Edit{In: chat.Where{Name: chat.General}, Seq: 1, Body: "@oncall first"})
	c.Restart(leader)
	c.Level()
	for i := range 3 {
		c.Abort(i)
		c.Restart(i)
	}

	show := func(m *chat.Message) string {
		return fmt.Sprint(m.Body, " ", m.Mention == chat.Mentioned, " ", m.MentionedAs)
	}
	for reader, want := range map[*invitee][]string{
		&bob: {"@oncall first true oncall", "@oncall second false "},
		&cy:  {"@oncall first false ", "@oncall second true oncall"},
	} {
		var history, fed []string
		for _, m := range reader.ask(replica.History{With: chat.General}).Thread.Messages {
			history = append(history, show(&m))
		}
		feed, err := reader.Watch(ctx, client.WatchFrom{Level: chat.NewestLevel})
		for err == nil && len(fed) < len(want) {
			var p replica.Push
			if p, err = feed.Next(ctx); p.Message != nil {
				fed = append(fed, show(p.Message))
			}
		}
		counted := reader.ask(replica.ListConversations{}).Listing.Conversations[0].Mentions
		if !slices.Equal(history, want) || !slices.Equal(fed, want) || counted != 1 {
			t.Errorf("history %q, feed %q (%v), %d counted; want %q, and one", history, fed, err, counted, want)
		}
	}
	groups := bob.ask(replica.ListUserGroups{}).UserGroups.List
	if len(groups) != 1 || groups[0].Members[0].Name != "cy" || groups[0].MayChange {
		t.Errorf("user groups: %+v", groups)
	}
	if r, err := ada.Do(ctx, chat.Send{To: "bob", Body: "@oncall"}); err != nil || r.Result.Unreached != "cy" {
		t.Errorf("not reached: %q, %v", r.Result.Unreached, err)
	}
}
