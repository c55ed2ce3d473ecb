package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// Conversations are indexed while their import hides them. Nobody finds them then, and they take no place on a page.
// Afterwards their readers find them by words, authors and dates, in that index as in one that is built anew.
func TestSearchInImportedConversations(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	c := realnettest.Start(t, realnettest.Options{Size: 1, Tuning: replica.Config{Share: 100}})
	people := map[string]*realnettest.Person{}
	uid := map[string]chat.UID{}
	for _, name := range []string{"ada", "bob", "cy", "eve", "gil"} {
		people[name] = realnettest.NewPerson(name, "password", c.Addresses())
		defer people[name].Close()
		r, err := people[name].Command(ctx, chat.Signup{Name: name})
		uid[name] = r.Result.UID
		if err != nil || r.Code != "" {
			t.Fatal(r.Code, err)
		}
	}
	im, err := realnet.OpenImport(ctx, c.Dir(0))
	if err != nil {
		t.Fatal(err)
	}
	defer im.Close()
	operate := func(cmd chat.Command) chat.Result {
		t.Helper()
		r, err := im.Operate(ctx, cmd)
		if err != nil {
			t.Fatalf("%+v: %v", cmd, err)
		}
		return r
	}
	finds := func(who string, q replica.Search, want string) *replica.Found {
		t.Helper()
		r := whole(t, func() (replica.Reply, error) { return people[who].Query(ctx, q) })
		if shown(r) != want {
			t.Fatalf("%s searches %+v:\n%q, want\n%q", who, q, shown(r), want)
		}
		return r.Found
	}
	operate(chat.SetRole{Name: "gil", Guest: true, Rooms: chat.General})
	people["ada"].Say(t, chat.General, "word before")
	gone := operate(chat.ImportAccount{Source: "U1", Name: "gone", Role: chat.AsDeleted}).UID
	label := operate(chat.ImportAccount{Source: "B1", Name: "ci", Role: chat.AsLabel}).UID
	namesake := operate(chat.ImportAccount{Source: "B2", Name: "ci", Role: chat.AsLabel}).UID
	begin := func(name string, private bool, pair [2]chat.UID) chat.ConversationID {
		return operate(chat.BeginImport{Source: name, Name: "#" + name, Private: private, Pair: pair}).Conversation
	}
	public := begin("public", false, [2]chat.UID{})
	private := begin("private", true, [2]chat.UID{})
	group := begin("group", true, [2]chat.UID{})
	direct := begin("direct", true, [2]chat.UID{uid["ada"], uid["bob"]})
	never := begin("never", false, [2]chat.UID{})
	day := func(n int) int64 { return time.Date(2019, 3, n, 12, 0, 0, 0, time.UTC).UnixMilli() }
	list := []chat.ImportMessage{
		{Conversation: public, Seq: 1, Author: gone, Date: day(1), Body: "word edited", Edited: true},
		{Conversation: public, Seq: 2, Author: gone, Date: day(1)}, // deleted
		{Conversation: public, Seq: 3, Author: label, Date: day(2), Body: "word one"},
		{Conversation: public, Seq: 4, Author: namesake, Date: day(3), Body: "word two"},
		{Conversation: private, Seq: 1, Author: uid["ada"], Date: day(2), Body: "word"},
		{Conversation: group, Seq: 1, Author: uid["cy"], Date: day(1), Body: "word"},
		{Conversation: direct, Seq: 1, Author: uid["bob"], Date: day(3), Body: "word"},
	}
	for seq := range uint64(30) {
		list = append(list, chat.ImportMessage{Conversation: never, Seq: seq + 1, Author: gone,
			Date: day(2), Body: "word"})
	}
	if _, err := im.Messages(ctx, list); err != nil {
		t.Fatal(err)
	}

	const before = "#general ada: word before"
	for name := range people {
		if found := finds(name, replica.Search{Words: "word", Limit: 1}, before); found.Next != 0 {
			t.Errorf("%s is offered another page, which tells of hidden messages", name)
		}
	}
	finds("ada", replica.Search{From: "gone"}, "")
	finds("ada", replica.Search{Words: "word", In: "#public"}, "E_NO_SUCH_ROOM")
	finds("ada", replica.Search{Words: "word", In: fmt.Sprint("#public:", public)}, "E_NO_SUCH_ROOM")
	finds("ada", replica.Search{Words: "word", In: "bob"}, "")

	operate(chat.FinishImport{Conversation: public, Name: "#public", Members: []chat.UID{uid["ada"]}})
	operate(chat.FinishImport{Conversation: private, Name: "#private", Members: []chat.UID{uid["ada"], uid["gil"]}})
	operate(chat.FinishImport{Conversation: group, Members: []chat.UID{uid["ada"], uid["bob"], uid["cy"]}})
	operate(chat.FinishImport{Conversation: direct})
	const (
		ofGone    = "#public gone (deleted): word edited"
		ofLabels  = "#public ci (bot): word two; #public ci (bot): word one"
		inPrivate = "#private ada: word; "
		inGroup   = "ada,bob,cy cy: word; "
		forAll    = ofLabels + "; " + ofGone + "; " + before
	)
	check := func() {
		t.Helper()
		word := replica.Search{Words: "word"}
		finds("ada", word, "bob bob: word; "+inGroup+inPrivate+forAll)
		finds("bob", word, "ada bob: word; "+inGroup+forAll)
		finds("cy", word, inGroup+forAll)
		finds("eve", word, forAll)
		finds("gil", word, inPrivate+before)
		finds("ada", replica.Search{Words: "word", In: "bob"}, "bob bob: word")
		finds("eve", replica.Search{From: "gone"}, ofGone)
		finds("eve", replica.Search{From: "ci"}, ofLabels)
		finds("eve", replica.Search{Words: "one", From: "ci"}, "#public ci (bot): word one")
		finds("ada", replica.Search{Since: day(2), Until: day(3)}, inPrivate+"#public ci (bot): word one")
		finds("cy", replica.Search{Words: "word", Until: day(2)}, inGroup+ofGone)
		if found := finds("eve", replica.Search{Words: "edited"}, ofGone); found.Hits[0].Message.Edited == 0 {
			t.Error("the hit has lost the mark of its edit")
		}
	}
	check()
	c.Stop(0)
	if err := os.RemoveAll(filepath.Join(c.Dir(0), "search")); err != nil {
		t.Fatal(err)
	}
	c.Restart(0)
	check()
}
