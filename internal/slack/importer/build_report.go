package importer

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/dustin/go-humanize/english"

	"parley/core/chat"
	"parley/realnet/slack"
)

// This file builds the report at the end of a run, from the final state. The report therefore doesn't depend on how the
// work was divided among interrupted runs.

func (p *plan) buildReport() *Report {
	for _, who := range p.people.all {
		p.describePerson(who)
	}
	for _, t := range p.targets {
		p.describeName(t)
		p.describeMessages(t)
	}
	p.describeLosses()
	if r := &p.report; r.Read != r.Imported+r.Skipped {
		panic(fmt.Sprintf("importer: %d records were read, but %d imported and %d skipped",
			r.Read, r.Imported, r.Skipped))
	}
	return &p.report
}

var numberSuffix = regexp.MustCompile(`-\d+$`)

// isNumberedVariant reports whether takeSimilar gives an account this name if the wanted one is taken.
func isNumberedVariant(name, wanted string) bool {
	return name == withSuffix(wanted, numberSuffix.FindString(name), maxAccountName)
}

// keepsEarlierName reports whether a room's name differs from its channel's because one of them was renamed after an
// earlier import, rather than because that name is taken.
func (p *plan) keepsEarlierName(t *target) bool {
	isVariant := strings.HasPrefix(t.name, t.preferredName+p.nameSuffix())
	return t.name != t.preferredName && t.imported.Done && !isVariant
}

func (p *plan) describePerson(who *person) {
	line := func(text string) string { return slack.Redact(chat.SanitizeLine(text, 320)) }
	p.report.Accounts = append(p.report.Accounts, Account{
		ID: line(who.id), Name: who.name, Role: roleWords[who.role], Email: line(who.email), Existing: who.matchedExisting,
		Admin: who.admin, Unclaimed: who.unclaimed,
	})
	switch {
	case who.matchedExisting:
		return
	case !who.inUserList && who.role == chat.AsDeleted:
		p.report.addAdaptation("account", "%q is not in the list of users: shown as %s (deleted)", who.id, who.name)
	case who.name == who.slackName:
	case who.name == p.accountName(who):
		p.report.addAdaptation("account", "%q is imported as %s, because the original name is not valid in Parley",
			who.slackName, who.name)
	case who.alreadyImported && !isNumberedVariant(who.name, p.accountName(who)):
		p.report.addAdaptation("account", "%q keeps the account name %s", who.slackName, who.name)
	case p.userGroupByName(p.accountName(who)) != 0:
		p.report.addAdaptation("account", "%q (%s) is imported as %s, because a user group is named %s",
			who.slackName, line(who.id), who.name, p.accountName(who))
	default:
		p.report.addAdaptation("account", "%q (%s) is imported as %s, because the name %s is taken",
			who.slackName, line(who.id), who.name, p.accountName(who))
	}
	if who.fromOtherWorkspace {
		p.report.addAdaptation("account", "%s belongs to another workspace and is imported as a guest", who.name)
	}
	if who.role.IsRealAccount() &&
		(cleanLine(who.displayName, chat.MaxDisplayName) != cleanLine(who.displayName, len(who.displayName)) ||
			cleanLine(who.title, chat.MaxTitle) != cleanLine(who.title, len(who.title))) {
		p.report.addAdaptation("profile", "the display name or title of %s is truncated to %d characters",
			who.name, chat.MaxTitle)
	}
}

func cleanLine(text string, most int) string { return chat.SanitizeLine(slack.Redact(text), most) }

func (p *plan) describeName(t *target) {
	switch title := t.exported.title(); {
	case t.isExtra && t.roomFallbackReason != "":
		p.report.addAdaptation("room", "%s has some of its messages in the private room %s: %s",
			title, t.name, t.roomFallbackReason)
	case t.isExtra:
		p.report.addAdaptation("room", "%s has some of its messages in %s, which an older version's import created",
			title, t.shownName())

	case t.roomFallbackReason != "":
		p.report.addAdaptation("room", "%s is imported as the private room %s, because %s", title, t.name, t.roomFallbackReason)
	case t.kind <= group:
	case p.keepsEarlierName(t):
		p.report.addAdaptation("room", "%s keeps its name in Parley, %s", title, t.name)
	case t.name != t.preferredName:
		p.report.addAdaptation("room", "%s is imported as %s, because %s already exists", title, t.name, t.preferredName)
	case !strings.EqualFold(t.name[1:], t.exported.wantedName()):
		p.report.addAdaptation("room", "%s is imported as %s, because the original name is not valid in Parley", title, t.name)
	}
	if t.exported.record.Members == nil && len(t.members) > 0 {
		p.report.addAdaptation("members",
			"%s has no member list, so its members are those who posted there and have not left: %s",
			t.exported.title(), t.memberNames(", "))
	}
	if topic, whole := p.topicOf(t); topic != whole {
		p.report.addAdaptation("topic", "the topic of %s is truncated to %d bytes. The full topic is %q",
			t.name, chat.MaxTopic, whole)
	}
}

// countEntries adds a target's entries and attachments to the report's imported and skipped totals.
func (p *plan) countEntries(t *target) (records, standIns, lacking int) {
	r := &p.report
	for i := range t.entries {
		switch e := &t.entries[i]; {
		case e.is(isMissing):
			if e.is(isNew | hasStandIn) {
				standIns++
			}
		case e.presence == erased:
			r.skip(erasedInParley)
		case e.presence == absent:
			r.skip(missingFromCluster)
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
	add := t.stats.files
	r.Files = Files{f.Imported + add.Imported, f.AtSlack + add.AtSlack, f.External + add.External,
		f.Unavailable + add.Unavailable, f.FailedDownloads + add.FailedDownloads,
		f.Earlier + add.Earlier, f.Missing + add.Missing}
	return records, standIns, lacking
}

// reimportAdvice describes the only way to change the author or thread of imported messages.
const reimportAdvice = "delete the room and import all exports again, oldest first, with --with-deleted-rooms. This discards everything that was done in the room in Parley"

func (p *plan) describeMessages(t *target) {
	name := t.shownName()
	counts := &t.stats
	added := p.report.Changes.Messages
	records, standIns, lacking := p.countEntries(t)
	added = p.report.Changes.Messages - added
	p.report.Conversations = append(p.report.Conversations, Conversation{
		ID: cleanLine(t.exported.id, maxSourceKeyBytes), Name: name, Kind: kindWords[t.kind], Archived: t.archived,
		Records: records, Messages: counts.messages,
	})
	for _, f := range counts.skippedFiles {
		p.report.addAdaptation("file", "%s: only the name of the file %q is kept: %s", name, f.name, f.failure)
	}
	tell := func(kind string, n int, noun, format string, args ...any) {
		if n > 0 {
			p.report.addAdaptation(kind, "%s: %s %s", name, english.Plural(n, noun, ""), fmt.Sprintf(format, args...))
		}
	}
	tell("split", counts.split, "message", "split to fit max-body=%d and the limit of %d files per message",
		p.site.MaxBody, chat.MaxFiles)
	tell("thread", standIns, "thread", "with a missing first message, which is shown as deleted")
	tell("thread", counts.lateRoots, "thread",
		"whose replies were imported before the first message, and stay under a deleted placeholder")
	if counts.lateRoots > 0 && chat.IsRoom(name) && name != chat.General && !t.current.Used {
		p.report.addAdaptation("thread", "%s: to merge those threads, %s", name, reimportAdvice)
	}
	tell("thread", counts.guessedRoots, "thread",
		"whose first message is not in this export and shares its millisecond with others, so replies may appear under the wrong message. To avoid this, export the whole history")
	if t.isIncremental && t.current.Used {
		tell("late", added, "message",
			"added after those written in Parley. Nobody is notified, but the unread count rises for members who have not read them")
	}
	tell("reaction", counts.lostReactions, "reaction",
		"skipped, because the export doesn't say who reacted, or a message has more than %d", chat.MaxImportedReactions)
	tell("reaction", counts.uncertainReactions, "reaction", "or pin skipped, which may have been removed in Parley")
	tell("edit", counts.editConflicts, "message", "edited in both %s and Parley; Parley's text is kept", p.product())
	tell("missing", lacking, "message", "not in the cluster")
	tell("missing", counts.files.Missing, "file", "not in the cluster")
	tell("missing", counts.outdated, "message", "without the edits, reactions or pins of this export")
	tell("missing", counts.textMismatches, "message", "whose text differs from this export, although the export shows no edit")
	if t.lastComparison != nil {
		tell("earlier", int(t.lastOrdinal-t.current.Expired)-counts.messages-counts.lateRoots, "message",
			"kept from other exports, although missing from this one")
	}
}

func (p *plan) describeLosses() {
	r := &p.report
	var changes, reactions, failed, hidden int
	for _, t := range p.targets {
		changes = changes + t.stats.outdated + t.stats.textMismatches
		reactions = reactions + t.stats.lostReactions + t.stats.uncertainReactions
		r.Outdated += t.stats.outdated - t.stats.ambiguous
		failed += len(t.stats.skippedFiles)
		hidden += t.stats.hiddenFiles
	}
	lost := appendCount([]string{}, r.Reasons[missingFromCluster], "message", "")
	lost = appendCount(lost, r.Reasons[noTS]-p.blankRecords, "record", " without a date")
	lost = appendCount(lost, r.Reasons[unsupported], "message", " that Parley can't show")
	lost = appendCount(lost, r.Reasons[unplaced], "message", " without a conversation")
	lost = appendCount(lost, changes, "changed message", "")
	lost = appendCount(lost, r.Files.AtSlack+r.Files.Missing+failed, "file", "")
	lost = appendCount(lost, hidden, "file", " that its free plan hides")
	r.Lost = append(appendCount(lost, reactions, "reaction", ""), p.notImported...)
}
