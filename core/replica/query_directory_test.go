package replica_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// search is ask with an index that names every entry, whatever it was asked.
func (a *alone) search(p *person, q replica.Search) (r replica.Reply, asked replica.Match) {
	call := p.query(q)
	call.Stale = true
	var out replica.Output
	a.m.Step(a.now, replica.Calls{List: []replica.Call{call}}, &out)
	for _, in := range a.perform(&out) {
		a.step(in)
	}
	for _, asked = range out.Matches {
		answer := replica.Matched{ID: asked.ID, Indexed: asked.Through}
		for entry := asked.Before - 1; entry > 0; entry-- {
			answer.Entries = append(answer.Entries, entry)
		}
		a.step(answer)
	}
	return a.replies[len(a.replies)-1], asked
}

// aimed gives a command or a query with a name in each of its texts, an id in each of its ids, and this
// number in the others.
func aimed(zero any, name string, id, number uint64) any {
	v := reflect.New(reflect.TypeOf(zero)).Elem()
	var fill func(v reflect.Value)
	fill = func(v reflect.Value) {
		switch {
		case v.Type() == reflect.TypeFor[chat.UID](), v.Type() == reflect.TypeFor[chat.ConversationID]():
			v.SetUint(id)
		case v.Type() == reflect.TypeFor[chat.Placement]():
			v.SetUint(number % 3)
		case v.Type() == reflect.TypeFor[chat.FileIDs](): // with any, a Send would be refused for these
		case v.Kind() == reflect.Uint8: // an operation or a kind
			v.SetUint(number)
		case v.Kind() == reflect.Uint64:
			v.SetUint(number % 2)
		case v.Kind() == reflect.String:
			v.SetString(name)
		case v.Kind() == reflect.Struct:
			for _, field := range v.Fields() {
				fill(field)
			}
		}
	}
	fill(v)
	return v.Interface()
}

// For a guest, other rooms and the people in them do not exist. Each command and query that names one is answered as if
// it named nothing, and no list or search shows one.
func TestGuestSeesOnlyItsRooms(t *testing.T) {
	a, people := inTeam(t, "ada", "secret")
	ada := people[0]
	secret := people[1]
	gil := device(9)
	a.call(replica.Call{Query: replica.Operate{
		Command: chat.CreateInvite{Hash: chat.InviteHash{1}, Uses: 1, LifeNs: int64(time.Hour), Guest: true},
	}})
	signup := gil.command(chat.Signup{Name: "gil", Token: chat.Token(gil.tok)})
	signup.Invite = chat.InviteHash{1}
	a.step(replica.Calls{List: []replica.Call{signup}})
	a.watch(9, gil)
	own := a.apply(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops},
		chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "gil"}, toOps("welcome")).Conversation
	hidden := chat.Where{Name: "#secret"}
	room := a.apply(secret, chat.SetProfile{Parts: chat.ProfileTitle, Title: "secret"},
		chat.Send{To: chat.General, Body: "secret @gil @channel"},
		chat.ChangeRoom{Op: chat.CreateRoom, Room: hidden}, chat.Pin{In: hidden, Seq: 1},
		replyTo("#secret", 1, "secret @gil")).Conversation
	direct := a.apply(secret, chat.Send{To: "ada", Body: "secret"})
	a.ask(secret, replica.Typing{In: hidden})

	answer := func(what any) replica.Reply {
		var r replica.Reply
		switch what := what.(type) {
		case chat.Command:
			r = a.do(gil, what)
			if _, ok := what.(chat.ChangeSidebar); ok {
				r.Result.Seq = 0 // a new section's ID is derived from Pos
			}
		case replica.Search:
			r, _ = a.search(gil, what)
		case replica.Query:
			r = a.ask(gil, what)
		}
		r.ID = 0
		r.Pos = replica.Pos{}
		r.Check = 0
		if r.Found != nil {
			r.Found.Indexed = 0
		}
		if r.Thread != nil {
			r.Thread.Conversation = 0 // it repeats the id that was asked for
		}
		return r
	}
	text := func(v any) string {
		b, _ := json.Marshal(v)
		return string(b)
	}
	var all []any
	for _, cmd := range chat.Commands() {
		if info := chat.InfoOf(cmd); info.From.Any(chat.FromClients) && !info.FirstContact &&
			!slices.Contains([]string{"logout", "deleteaccount", "setprofile"}, info.Name) {
			all = append(all, cmd)
		}
	}
	for _, q := range replica.Queries() {
		if !slices.Contains([]string{"Barrier", "Require", "Operate", "Change", "SurveyFiles",
			"PreviewForOperator", "ReportsForOperator", "Post",
			"ImportMessages", "FindAttachments"}, reflect.TypeOf(q).Name()) { // only the shell asks these
			all = append(all, q)
		}
	}
	for _, zero := range all {
		for _, c := range []struct {
			name string
			id   chat.ConversationID
		}{{"SECRET", 0}, {"#SECRET", 0}, {"ada,SECRET", 0}, {"#SECRET", room}, {"SECRET", direct.Conversation}} {
			var tried []any
			for number := uint64(1); number <= 8; number++ {
				there := aimed(zero, c.name, uint64(c.id), number)
				absent := aimed(zero, strings.Replace(c.name, "SECRET", "SECRETS", 1), 1000*uint64(c.id), number)
				cmd, _ := there.(chat.Command)
				if slices.Contains(tried, there) || (cmd != nil && chat.InfoOf(cmd).From == 0) { // no such operation
					continue
				}
				tried = append(tried, there)
				want(t, fmt.Sprintf("%T%+[1]v", there), text(answer(there)), text(answer(absent)))
			}
		}
	}
	gilUID := a.ask(gil, replica.Whoami{}).Identity.UID
	for _, pair := range [][2]any{
		{replica.History{Members: [2]chat.UID{direct.Members[1], gilUID}},
			replica.History{Members: [2]chat.UID{1, gilUID}}},
		{replica.Search{From: "secret"}, replica.Search{From: "nobody"}},
		{replica.Search{In: "#secret"}, replica.Search{In: "#nothing"}},
		{replica.ListPeople{Only: "ada,secret"}, replica.ListPeople{Only: "ada"}},
		{chat.ChangeRoom{Op: chat.RemoveMember, Room: ops, User: "secret"},
			chat.ChangeRoom{Op: chat.RemoveMember, Room: ops, User: "nobody"}},
		{chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "secret"},
			chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "nobody"}},
	} {
		want(t, fmt.Sprintf("%T%+[1]v", pair[0]), text(answer(pair[0])), text(answer(pair[1])))
	}

	shown := text(a.pushes)
	for _, q := range []any{replica.List{}, replica.ListPeople{}, replica.ListRooms{},
		replica.ListConversations{Groups: true}, replica.ListMembers{Room: ops},
		replica.ListMessages{Kind: replica.Mentions}, replica.ListMessages{Kind: replica.FollowedThreads},
		replica.Search{Words: "x", Limit: 100}} {
		shown += text(answer(q))
	}
	want(t, "the guest is shown something secret, or #general",
		strings.Contains(shown, "secret") || strings.Contains(shown, chat.General), false)
	want(t, "names", fmt.Sprint(a.ask(gil, replica.List{}).Page.Names), "[ada gil]")
	_, asked := a.search(gil, replica.Search{Words: "x"})
	welcome := a.ask(gil, replica.History{With: "gil"}).Thread.Conversation // the notice that the guest had no rooms
	want(t, "where the index looks", fmt.Sprint(asked.Account, asked.Spans),
		fmt.Sprint(0, []chat.Span{{Conversation: welcome, First: 1}, {Conversation: own, First: 1}}))
	a.wantBodies(a.ask(gil, replica.History{With: "#ops", After: 1}).Thread.Messages, "welcome")
}

// Any server takes a Typing, and members on all servers hear of it at once. No log grows, and no queue. Outsiders, the
// typist and who blocks the typist hear nothing.
func TestTypingEntersNoLog(t *testing.T) {
	c := newTeam(t, "ada", "bob", "cy", "eve")
	ada := c.people[0]
	cy := c.people[2]
	eve := c.people[3]
	id := c.call(c.leader, ada.command(chat.Send{To: "bob,cy", Body: "hi"}))[0].Result.Conversation
	c.call(c.leader, cy.command(chat.Block{Name: "ada"}))
	c.pass(time.Second)
	for at := range c.machines {
		for i, p := range c.people {
			c.step(at, p.watching(replica.Conn(10+i)))
		}
	}
	follower := (c.leader + 1) % 3
	last := c.machines[c.leader].Status().Raft.Last.Index
	heard := func(p *person, q replica.Typing) (list []string) {
		c.pushes = [3][]replica.Push{}
		want(t, "answer", c.call(follower, p.query(q))[0].Code, "")
		for at, pushes := range c.pushes {
			for _, push := range pushes {
				list = append(list,
					fmt.Sprintf("n%d/%d: %s in %d", at+1, push.Conn, push.Typist.Name, push.Typist.Root))
			}
		}
		return list
	}
	group := replica.Typing{In: chat.Where{Name: "cy,bob"}, Root: 1}
	for range 3 {
		want(t, "pushes", fmt.Sprint(heard(ada, group)), "[n1/11: ada in 1 n2/11: ada in 1 n3/11: ada in 1]")
	}
	want(t, "pushes beyond the rate", len(heard(ada, group)), 0)
	want(t, "pushes for an outsider", len(heard(eve, replica.Typing{In: chat.Where{ID: id}})), 0)
	for _, m := range c.machines {
		want(t, "the last entry", m.Status().Raft.Last.Index, last)
	}
}

// The directory comes in pages, or for the names that are asked for.
func TestDirectory(t *testing.T) {
	a, people := inTeam(t, "cy", "Bob", "ada")
	a.apply(people[1], chat.SetProfile{Parts: chat.ProfileName | chat.ProfileStatus, DisplayName: "Bób",
		Title: "not set", Status: "away"})
	for q, page := range map[replica.ListPeople]string{
		{Limit: 2}: "ada// Bob/Bób/away true", {After: "BOB", Limit: 1}: "cy// false",
		{Only: "cy,nobody,bob"}: "cy// Bob/Bób/away false",
	} {
		got := ""
		r := a.ask(people[0], q).People
		for _, p := range r.List {
			got += fmt.Sprintf("%s/%s%s/%s ", p.Name, p.DisplayName, p.Title, p.Status)
		}
		want(t, fmt.Sprintf("%+v", q), fmt.Sprint(got, r.More), page)
	}
}
