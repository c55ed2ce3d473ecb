//go:build slow || nightly

package search

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// A word finds its longer forms, unless it is short, a number or in quotes. A minus leaves out what the word would find.
func TestForgivingWords(t *testing.T) {
	f := newFixture(t, "ada")
	f.forgiving = true
	for _, c := range []struct{ body, found, missed string }{
		{"invoices deployed 4040", `invoice|inv deploy,|"invoices"|"inv*"|404*`, `"invoice"|„invoice“|in|404|voices`},
		{"Rechnungen договора evlerde किताबें ספרים", "rechnung|ДОГОВОР|evler|किताब|ספר", "ev"},
		{"e-mails on C++ and .NET 회의에서", "e-mail|C++|.net|회의|mail -C#", "mail -C++|mail -회의"},
		{"plan drafts", `plan -final|plan -"draft"|plan -"drafts plan"|-final|plan -dr`,
			`plan -draft|-draft|plan －draft|-final -draft plan|plan -"plan drafts"`},
		{"rm -rf --force a->b Raft-based", `--force|"-rf"|rm - rf|rm - "rf"|->b|"Raft"-based`, "rm -rf"},
	} {
		m := f.say("ada", "ada", c.body)
		for query := range strings.SplitSeq(c.found, "|") {
			f.finds("ada", query, m)
		}
		for query := range strings.SplitSeq(c.missed, "|") {
			f.finds("ada", query)
		}
		f.do("ada", chat.Unsend{In: chat.Where{Name: "ada"}, Seq: m.Seq}, m)
	}
}

// Traits follow edits and replies, and open no conversation of others. A new index comes to the same.
func TestTraits(t *testing.T) {
	f := newFixture(t, "ada", "eve")
	in := chat.Where{Name: "ada"}
	f.at.Index = f.at.Index + 1
	f.at.Level = chat.Teams
	f.chat.ApplyInternal(f.at, chat.Raise{Level: chat.Teams}, new(chat.Outcome))
	finds := func(with, without replica.Traits, want ...*chat.Message) {
		t.Helper()
		f.filter = replica.Filter{With: with, Without: without}
		f.finds("ada", "", want...)
		f.finds("ada", "plan", want...)
		f.finds("eve", "")
	}
	root := f.say("ada", "ada", "plan https://a.example")
	code := f.say("ada", "ada", "plan `https://a.example`")
	file := f.say("ada", "ada", chat.WithFiles("www.a.example", "plan.pdf"))
	finds(replica.HasLink, 0, file, root)
	finds(replica.IsThread, 0)
	reply := f.do("ada", chat.Send{To: "ada", Body: "plan", ReplyTo: root.Seq, Placement: chat.InThread}, root)
	finds(replica.IsThread, 0, reply, root)
	f.do("ada", chat.Edit{In: in, Seq: root.Seq, Body: "plan"}, root)
	f.do("ada", chat.Edit{In: in, Seq: reply.Seq, Body: "[plan](https://a.example)"}, reply)
	for range 2 {
		finds(replica.IsThread, 0, reply, root)
		finds(replica.HasLink, 0, reply, file)
		finds(replica.HasLink|replica.HasFile, 0, file)
		finds(replica.IsThread, replica.HasLink, root)
		finds(0, replica.IsThread|replica.HasFile, code)
		_ = f.discard(errBroken)
	}
	if _, err := queryOf(&replica.Match{Filter: replica.Filter{Without: knownTraits + 1}}); err == nil {
		t.Error("an unknown trait is ignored")
	}
}

// A reply does not bring back the earlier text of its root.
func TestRootKeepsItsPresentText(t *testing.T) {
	f := newFixture(t, "ada")
	in := chat.Where{Name: "ada"}
	f.at.Index = f.at.Index + 1
	f.at.Level = chat.Teams
	f.chat.ApplyInternal(f.at, chat.Raise{Level: chat.Teams}, new(chat.Outcome))
	edited := f.say("ada", "ada", "first")
	unsent := f.say("ada", "ada", "first")
	f.finds("ada", "first", unsent, edited)
	for _, root := range []*chat.Message{edited, unsent} {
		f.do("ada", chat.Send{To: "ada", Body: "reply", ReplyTo: root.Seq, Placement: chat.InThread}, root)
	}
	f.do("ada", chat.Edit{In: in, Seq: edited.Seq, Body: "second"}, edited)
	f.do("ada", chat.Unsend{In: in, Seq: unsent.Seq}, unsent)
	f.finds("ada", "first")
	f.filter.With = replica.IsThread
	f.finds("ada", "second", edited)
}
