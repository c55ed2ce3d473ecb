package slackimport

import (
	"fmt"
	"strings"

	"parley/cmd/internal/overview"
	"parley/core/chat"
	"parley/realnet/slack"
)

// This file builds the report at the end of a run, from the final state. The report therefore doesn't depend on how the
// work was divided among interrupted runs.

func (p *plan) describe() *Report {
	for _, who := range p.people.all {
		p.describePerson(who)
	}
	for _, t := range p.targets {
		p.describeName(t)
		p.describeMessages(t)
	}
	p.describeLosses()
	if r := &p.report; r.Read != r.Imported+r.Skipped {
		panic(fmt.Sprintf("slackimport: %d records were read, but %d imported and %d skipped",
			r.Read, r.Imported, r.Skipped))
	}
	return &p.report
}

func (p *plan) describePerson(who *person) {
	line := func(text string) string { return slack.Redact(chat.CleanLine(text, 320)) }
	p.report.Accounts = append(p.report.Accounts, Account{
		ID: line(who.id), Name: who.name, Role: roleWords[who.role], Email: line(who.email), Existing: who.existing,
		Admin: who.admin, Unclaimed: who.unclaimed,
	})
	switch {
	case who.existing:
		return
	case !who.listed && who.role == chat.AsDeleted:
		p.report.adapt("account", "%q is not in users.json: shown as %s (deleted)", who.id, who.name)
	case who.name == who.wanted:
	case who.name == accountName(who):
		p.report.adapt("account", "%q becomes %s: the name is not allowed here", who.wanted, who.name)
	case p.userGroupCalled(accountName(who)) != 0:
		p.report.adapt("account", "%q (%s) becomes %s: %s is a user group",
			who.wanted, line(who.id), who.name, accountName(who))
	default:
		p.report.adapt("account", "%q (%s) becomes %s: %s is another account",
			who.wanted, line(who.id), who.name, accountName(who))
	}
	if who.foreign {
		p.report.adapt("account", "%s is of another workspace, and becomes a guest", who.name)
	}
	if who.role.Lives() &&
		(cleanLine(who.displayName, chat.MaxDisplayName) != cleanLine(who.displayName, len(who.displayName)) ||
			cleanLine(who.title, chat.MaxTitle) != cleanLine(who.title, len(who.title))) {
		p.report.adapt("profile", "the display name or the title of %s is cut to %d characters",
			who.name, chat.MaxTitle)
	}
}

func cleanLine(text string, most int) string { return chat.CleanLine(slack.Redact(text), most) }

func (p *plan) describeName(t *target) {
	switch title := t.from.title(); {
	case t.later && t.whyRoom != "" && p.updates():
		p.report.adapt("room", "%s has some of its messages in the private room %s: %s", title, t.name, t.whyRoom)
	case t.later && p.updates():
		p.report.adapt("room", "%s has some of its messages in %s, which an import below feature level 8 has made",
			title, t.shownName())
	case t.later:
		p.report.adapt("room", "%s has messages that its earlier import lacks: they get a room of their own, %s",
			title, t.shownName())
	case t.whyRoom != "":
		p.report.adapt("room", "%s becomes the private room %s: %s", title, t.name, t.whyRoom)
	case t.kind <= group:
	case t.name != t.wanted && !strings.Contains(t.name, "-slack"):
		p.report.adapt("room", "%s keeps its name in Parley, %s", title, t.name)
	case t.name != t.wanted:
		p.report.adapt("room", "%s gets a room of its own, %s: %s is another room", title, t.name, t.wanted)
	case !strings.EqualFold(t.name[1:], t.from.wantedName()):
		p.report.adapt("room", "%s becomes %s: the name is not allowed here", title, t.name)
	}
	if t.from.record.Members == nil && len(t.members) > 0 {
		p.report.adapt("members", "%s has no list of members, so it gets those who wrote there and have not left: %s",
			t.from.title(), t.memberNames(", "))
	}
	if topic, whole := p.topicOf(t); topic != whole {
		p.report.adapt("topic", "the topic of %s is cut to %d bytes. In full: %q", t.name, chat.MaxTopic, whole)
	}
}

// countEntries adds a target's entries and attachments to the report's imported and skipped totals.
func (p *plan) balance(t *target) (records, standIns, lacking int) {
	r := &p.report
	for i := range t.entries {
		switch e := &t.entries[i]; {
		case e.is(isMissing):
			if e.is(isNew | hasStandIn) {
				standIns++
			}
		case e.presence == erased:
			r.skip(erasedHere)
		case e.presence == absent:
			r.skip(notThere)
			lacking++
		case e.is(isNew):
			records++
			r.Changes.Messages++
		default:
			records++
			r.Already++
		}
	}
	r.Imported += records
	f := r.Files
	add := t.tally.files
	r.Files = Files{f.Imported + add.Imported, f.AtSlack + add.AtSlack, f.External + add.External,
		f.Unavailable + add.Unavailable,
		f.Earlier + add.Earlier, f.Missing + add.Missing}
	return records, standIns, lacking
}

// reimportAdvice describes the only way to change the author or thread of imported messages.
const importAnew = "delete the room, and import all exports again, oldest first, with --with-deleted-rooms. That undoes all that people have done there in Parley"

func (p *plan) describeMessages(t *target) {
	name := t.shownName()
	counts := &t.tally
	added := p.report.Changes.Messages
	records, standIns, lacking := p.balance(t)
	added = p.report.Changes.Messages - added
	p.report.Conversations = append(p.report.Conversations, Conversation{
		ID: cleanLine(t.from.id, maxSource), Name: name, Kind: kindWords[t.kind], Archived: t.archived,
		Records: records, Messages: counts.messages,
	})
	for _, f := range counts.leftOut {
		p.report.adapt("file", "%s: only the name of the file %q is kept: %s", name, f.name, f.failure)
	}
	tell := func(kind string, n int, noun, format string, args ...any) {
		if n > 0 {
			p.report.adapt(kind, "%s: %s %s", name, overview.Count(n, noun), fmt.Sprintf(format, args...))
		}
	}
	tell("split", counts.split, "message", "split, to fit max-body=%d and %d files a message",
		p.site.MaxBody, chat.MaxFiles)
	tell("thread", standIns, "thread", "without a first message, which is shown as deleted")
	tell("thread", counts.lateRoots, "thread",
		"whose replies were imported before its first message: they stay under a deleted one")
	if counts.lateRoots > 0 && chat.IsRoom(name) && name != chat.General && !t.now.Used {
		p.report.adapt("thread", "%s: to join those threads, %s", name, importAnew)
	}
	tell("thread", counts.guessedRoots, "thread",
		"whose first message is not in this export, and is one of several in a millisecond: "+
			"the replies may stand under the wrong one. An export of the whole history avoids that")
	if t.continued && t.now.Used {
		tell("late", added, "message",
			"added behind those written in Parley. Nobody is notified, but the unread count rises for members who have not read those")
	}
	tell("reaction", counts.lostReactions, "reaction",
		"left out, because the export does not say whose, or a message has more than %d", chat.MaxImportedReactions)
	tell("reaction", counts.doubted, "reaction", "or pin left out, which somebody may have taken back in Parley")
	tell("edit", counts.editedTwice, "message", "edited in both places: the text from Parley stays")
	tell("missing", lacking, "message", "not in the cluster")
	tell("missing", counts.files.Missing, "file", "not in the cluster")
	tell("missing", counts.outdated, "message", "without the edits, reactions or pins of this export")
	tell("missing", counts.otherTexts, "message", "with another text than in this export, which marks no edit")
	if t.compared != nil {
		tell("earlier", int(t.messages-t.now.Expired)-counts.messages-counts.lateRoots, "message",
			"of other exports kept, which this one lacks")
	}
}

func (p *plan) describeLosses() {
	r := &p.report
	var changes, reactions, failed, hidden int
	for _, t := range p.targets {
		changes = changes + t.tally.outdated + t.tally.otherTexts
		reactions = reactions + t.tally.lostReactions + t.tally.doubted
		r.Outdated += t.tally.outdated - t.tally.spare
		failed += len(t.tally.leftOut)
		hidden += t.tally.hiddenFiles
	}
	lost := appendCount([]string{}, r.Reasons[notThere], "message", "")
	lost = appendCount(lost, r.Reasons[noTS]-p.blankRecords, "record", " without a date")
	lost = appendCount(lost, changes, "changed message", "")
	lost = appendCount(lost, r.Files.AtSlack+r.Files.Missing+failed, "file", "")
	lost = appendCount(lost, hidden, "file", " that its free plan hides")
	r.Lost = append(appendCount(lost, reactions, "reaction", ""), p.unread...)
}
