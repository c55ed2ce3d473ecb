package search

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
)

// A word finds its longer forms, unless it is short, a number or in quotes. A minus leaves out what the
// word would find.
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

// Each form of a word finds the others, with or without accents, and is highlighted.
func TestFormsOfWords(t *testing.T) {
	f := newFixture(t, "ada")
	f.forgiving = true
	for _, forms := range []string{
		"policy policies", "release releasing released", "run runs running", "use using uses", "stopped stops",
		"copy copied copying",
		"migrate migration migrated", "deployment deploying", "e-mails e-mail",
		"Rechnung Rechnungen", "Haus Häuser Hauses", "große großen grosses", "Ergebnis Ergebnisse",
		"Buch Bücher", "kaufen kaufe",
		"journal journaux", "valider validée validés validait validee", "finir finissons finie", "nouvelle nouvelles",
		"heureux heureuse",
		"canción canciones", "hablar hablamos habló hablando", "nueva nuevos", "escribir escribiendo escribió",
		"factura facturas",
		"задача задачу задачами задач", "ошибка ошибки", "новый новая новыми", "сделать сделали", "дом домами",
		"обновился обновилась",
	} {
		for body := range strings.FieldsSeq(forms) {
			m := f.say("ada", "ada", body)
			for query := range strings.FieldsSeq(forms) {
				f.finds("ada", query, m)
				if f.parse(query).Matches(body) == nil {
					t.Errorf("%s is not highlighted in %s", query, body)
				}
			}
			f.do("ada", chat.Unsend{In: chat.Where{Name: "ada"}, Seq: m.Seq}, m)
		}
	}
}

// A German infinitive finds its verb, in a text with an address too.
func TestGermanVerbs(t *testing.T) {
	f := newFixture(t, "ada")
	f.forgiving = true
	m := f.say("ada", "ada", "Sie kauft, arbeitete und hat die Rechnung gemacht: max@firma.at")
	f.finds("ada", "kaufen arbeiten machen Rechnungen", m)
}

// Forms add no other words, and none where a search is exact. They never make a minus leave out more.
func TestFormsStayWithinTheirWord(t *testing.T) {
	f := newFixture(t, "ada")
	m := f.say("ada", "ada", "the police did not plan policies for that date")
	f.finds("ada", "policy")
	f.forgiving = true
	for _, query := range []string{`"policy"`, "policy*", "note", "data", "plane", "forest", "planet"} {
		f.finds("ada", query)
		if spans := f.parse(query).Matches(m.Body); spans != nil {
			t.Errorf("%s highlights %v", query, spans)
		}
	}
	f.finds("ada", "plans -policy", m)
}

// With ExcludeForms, a minus excludes a word and its forms, but not other words that start with it.
func TestMinusExcludesForms(t *testing.T) {
	f := newFixture(t, "ada")
	f.forgiving = true
	f.excludeForms = true
	for _, c := range []struct{ body, found, missed string }{
		{"rollout in both regions", "-bot|-reg|-\"region\"", "-bot*|-both|-region"},
		{"rollout bots", "-both", "-bot|-bots"},
		{"rollout of the policies", "-police|-pol", "-policy"},
		{"rollout is not in the plan", "-note", "-not|-planned"},
		{"rollout Rechnungen", "-Rech", "-Rechnung"},
		{"rollout .network", "-.net", "-.net*"},
	} {
		m := f.say("ada", "ada", c.body)
		for query := range strings.SplitSeq(c.found, "|") {
			f.finds("ada", "rollout "+query, m)
		}
		for query := range strings.SplitSeq(c.missed, "|") {
			f.finds("ada", "rollout "+query)
		}
		f.do("ada", chat.Unsend{In: chat.Where{Name: "ada"}, Seq: m.Seq}, m)
	}
}

// An index that is opened again finds forms at once, and learns which terms it lacks, one part in each step.
func TestVocabularyIsReadAgain(t *testing.T) {
	f := newFixture(t, "ada")
	f.forgiving = true
	f.partBytes = 1
	oldest := f.say("ada", "ada", "policies")
	for _, body := range []string{"задачу", "third"} {
		f.finds("ada", "policy", oldest)
		f.say("ada", "ada", body)
	}
	f.finds("ada", "policy", oldest)
	f.close()
	for range 4 {
		f.finds("ada", "policy", oldest)
	}
	if v := f.file.vocabulary; !v.mayHave("задачу") || v.mayHave("policied") {
		t.Errorf("the filter is complete: %v, and has a word: %v", v.isComplete(), v.mayHave("задачу"))
	}
}

// A display name finds a mention by its alias. Excluded authors and conversations take no place on a page.
func TestAliasesAndExclusions(t *testing.T) {
	f := newFixture(t, "ada", "eve")
	f.forgiving = true
	mention := f.say("ada", "ada", "@n.q the contract")
	named := f.say("eve", "ada", "Nora has the contract")
	f.finds("ada", "nora contract", named)
	f.aliases = "n.q Nora\nn.q Nora Quist\n\n\"* OR\nthe"
	f.finds("ada", "nora contract", named, mention)
	f.finds("ada", `"Nora Quist"`, mention)
	f.finds("ada", "contract -nora", mention)
	f.notFrom = []chat.UID{named.Author}
	f.finds("ada", "contract", mention)
	f.notFrom = nil
	f.notIn = []chat.ConversationID{mention.Conversation}
	f.finds("ada", "contract", named)
}

// Traits follow edits and replies, and open no conversation of others. A new index comes to the same.
func TestTraits(t *testing.T) {
	f := newFixture(t, "ada", "eve")
	in := chat.Where{Name: "ada"}
	f.at.Index = f.at.Index + 1
	f.at.Level = chat.Teams
	f.chat.ApplyInternal(f.at, chat.Raise{Level: chat.Teams}, new(chat.Outcome))
	finds := func(with, without replica.MessageTraits, want ...*chat.Message) {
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
		_ = f.discard(errIndexFailed)
	}
	if _, err := queryOf(&replica.Match{Filter: replica.Filter{Without: knownTraits + 1}}); err == nil {
		t.Error("an unknown trait is ignored")
	}
}

// A message keeps its files when an edit removes the lines that name them, so has:file still finds it.
func TestHasFileAfterEdit(t *testing.T) {
	f := newFixture(t, "ada")
	shared := f.say("ada", "ada", chat.WithFiles("plan", "plan.pdf"))
	plain := f.say("ada", "ada", "plan")
	listed := row.Row{Table: chat.FileList(chat.Summary{}).Table,
		Values: []row.Value{{Int: int64(shared.Conversation)}, {Int: int64(shared.Seq)}, {Int: int64(shared.Index)}}}
	f.store([]row.Effect{{Op: row.Put, Row: listed}})
	f.filter = replica.Filter{With: replica.HasFile}
	f.finds("ada", "plan", shared)
	for _, m := range []*chat.Message{shared, plain} {
		f.do("ada", chat.Edit{In: chat.Where{Name: "ada"}, Seq: m.Seq, Body: "new plan"}, m)
	}
	for range 2 { // incrementally, and after a rebuild
		f.finds("ada", "plan", shared)
		_ = f.discard(errIndexFailed)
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
