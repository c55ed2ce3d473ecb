package slackimport

import (
	"fmt"
	"strings"

	"parley/cmd/internal/overview"
	"parley/core/chat"
	"parley/realnet/slack"
)

// The report is written last, from what is so by then. So it does not depend on which run has done what.

func (p *plan) describe() *Report {
	for _, who := range p.people.all {
		p.describePerson(who)
	}
	for _, t := range p.targets {
		p.describeName(t)
		p.describeMessages(t)
	}
	if r := &p.report; r.Read != r.Imported+r.Skipped {
		panic(fmt.Sprintf("slackimport: %d records were read, but %d imported and %d skipped", r.Read, r.Imported, r.Skipped))
	}
	return &p.report
}

func (p *plan) describePerson(who *person) {
	line := func(text string) string { return slack.Redact(chat.CleanLine(text, 320)) }
	p.report.Accounts = append(p.report.Accounts, Account{
		ID: line(who.id), Name: who.name, Role: roleWords[who.role], Email: line(who.email), Existing: who.existing, Admin: who.admin, Unclaimed: who.unclaimed,
	})
	switch {
	case who.existing:
		return
	case !who.listed && who.role == chat.AsDeleted:
		p.report.adapt("account", "%q is not in users.json: shown as %s (deleted)", who.id, who.name)
	case who.name == who.wanted:
	case who.name == accountName(who):
		p.report.adapt("account", "%q becomes %s: the name is not allowed here", who.wanted, who.name)
	default:
		p.report.adapt("account", "%q (%s) becomes %s: %s is another account", who.wanted, line(who.id), who.name, accountName(who))
	}
	if who.foreign {
		p.report.adapt("account", "%s is of another workspace, and becomes a guest", who.name)
	}
	if who.role.Lives() && (cleanLine(who.displayName, chat.MaxDisplayName) != cleanLine(who.displayName, len(who.displayName)) ||
		cleanLine(who.title, chat.MaxTitle) != cleanLine(who.title, len(who.title))) {
		p.report.adapt("profile", "the display name or the title of %s is cut to %d characters", who.name, chat.MaxTitle)
	}
}

func cleanLine(text string, most int) string { return chat.CleanLine(slack.Redact(text), most) }

func (p *plan) describeName(t *target) {
	switch title := t.from.title(); {
	case t.later:
		p.report.adapt("room", "%s has messages that its earlier import lacks: they get a room of their own, %s", title, t.shownName())
	case t.whyRoom != "":
		p.report.adapt("room", "%s becomes the private room %s: %s", title, t.name, t.whyRoom)
	case t.kind <= group:
	case t.name != t.wanted:
		p.report.adapt("room", "%s gets a room of its own, %s: %s is another room", title, t.name, t.wanted)
	case !strings.EqualFold(t.name[1:], t.from.wantedName()):
		p.report.adapt("room", "%s becomes %s: the name is not allowed here", title, t.name)
	}
	if t.from.record.Members == nil && len(t.members) > 0 {
		p.report.adapt("members", "%s has no list of members, so it gets those who wrote there and have not left: %s", t.from.title(), t.memberNames(", "))
	}
	if topic, whole := p.topicOf(t); topic != whole {
		p.report.adapt("topic", "the topic of %s is cut to %d bytes. In full: %q", t.name, chat.MaxTopic, whole)
	}
}

func (p *plan) describeMessages(t *target) {
	name := t.shownName()
	p.report.Conversations = append(p.report.Conversations, Conversation{
		ID: cleanLine(t.from.id, maxSource), Name: name, Kind: kindWords[t.kind], Archived: t.archived, Records: t.records, Messages: int(t.messages),
	})
	if t.split > 0 {
		p.report.adapt("split", "%s: %s split, to fit max-body=%d and %d files a message", name, overview.Count(t.split, "message"), p.site.MaxBody, chat.MaxFiles)
	}
	if missing := len(t.entries) - t.records; missing > 0 {
		p.report.adapt("thread", "%s: %s without a first message, which is shown as deleted", name, overview.Count(missing, "thread"))
	}
	if t.lostReactions > 0 {
		p.report.adapt("reaction", "%s: %s left out, because the export does not say whose, or a message has more than %d",
			name, overview.Count(t.lostReactions, "reaction"), chat.MaxImportedReactions)
	}
	if t.earlier.Done && t.messages != t.earlier.Messages {
		p.report.adapt("earlier", "%s stays as an earlier import has left it, with %s. For that time, this export has %d",
			name, overview.Count(t.earlier.Messages, "message"), t.messages)
	}
}
