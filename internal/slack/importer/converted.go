package importer

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/internal/text/textformat"
	"parley/realnet/slack"
)

// This file has what differs for an export that was converted from another product's format. See also identities.go.

// adoptConverted takes over the description of a converted export.
func (x *Export) adoptConverted() {
	if x.converted = x.archive.Converted; x.converted == nil {
		return
	}
	x.report.Product = x.converted.Product
	x.latestTime = zeroIfFuture(x.converted.Created)
	x.notImported = slices.Clone(x.converted.Lost)
	for _, text := range x.converted.Adapted {
		x.report.addAdaptation("converted", "%s", text)
	}
	for _, text := range x.converted.Omitted {
		x.report.addAdaptation(Omitted, "%s", text)
	}
}

// product returns the name of the product that the export comes from.
func (x *Export) product() string { return x.report.Product }

// nameSuffix is added to names that are reserved or taken.
func (x *Export) nameSuffix() string { return "-" + strings.ToLower(x.product()) }

// textIn returns the text of a message in a conversation, without attachments.
func (x *Export) textIn(c *exportedConversation, m *archive.Message, names slack.Names, fromProgram bool) string {
	if x.converted != nil {
		return x.converted.Text(m, c.id, names)
	}
	return textOf(m, names, fromProgram)
}

// referenceMarks returns the characters without which a text can't refer to a user or channel.
func (x *Export) referenceMarks() string {
	if x.converted != nil {
		return "@~"
	}
	return "<&"
}

// conversionWarnings returns the warnings about a converted export that need the operator's consent.
func (p *plan) conversionWarnings() (warnings []string) {
	if p.converted == nil {
		return nil
	}
	warn := func(names []string, what, advice string) {
		if shown := min(len(names), 20); shown > 0 {
			text := fmt.Sprintf("Users who may have no access to %s in %s would get access here: %s%s. %s",
				what, p.product(), strings.Join(names[:shown], ", "), textformat.AndMore(len(names)-shown), advice)
			warnings = append(warnings, text)
			p.report.addAdaptation("readers", "%s", text)
		}
	}
	for _, team := range p.converted.PublicTeams {
		advice := "To make its rooms private, pass --private-team " + team.Name
		if team.IsOpen {
			advice = "The team is open, but the export doesn't say whether it admits only certain email domains or groups. " + advice
		}
		warn(p.outsidersOf(team), "the public channels of the team "+team.Name, advice)
	}
	warn(p.newReadersOfGeneral(), "the earlier posts in #general",
		"That room is always public, so to prevent this, create guest accounts for them and pass --match")
	return warnings
}

// willBeMember reports whether a user can read all public rooms after the import.
func (p *plan) willBeMember(who *person) bool {
	if who.matchedExisting { // the import doesn't change such an account
		return isActiveMember(p.livingAccounts[who.uid])
	}
	return who.exportRole == chat.AsMember && who.role.IsRealAccount()
}

func isActiveMember(a chat.Account) bool {
	return a.UID != 0 && roleOf(a) == chat.AsMember && !a.Suspended
}

// outsidersOf returns the users who could read a team's public rooms without being its members. Administrators are
// exempt. So are the accounts that a whole export doesn't list, if the team is open.
func (p *plan) outsidersOf(team archive.Team) (names []string) {
	if !slices.ContainsFunc(p.targets, func(t *target) bool {
		return t.kind == public && t.exported.kind == public && strings.HasPrefix(t.exported.id, team.Name+"/")
	}) {
		return nil
	}
	isExported := map[chat.UID]bool{}
	for _, who := range p.people.all {
		isExported[who.uid] = true
		isAdmin := p.livingAccounts[who.uid].Admin || (who.admin && who.exportRole == chat.AsMember)
		if p.willBeMember(who) && !team.Members[who.id] && !isAdmin {
			names = append(names, who.name)
		}
	}
	asksAboutOthers := !team.IsOpen || p.converted.Partial
	for _, a := range p.site.Living {
		if asksAboutOthers && !isExported[a.UID] && isActiveMember(a) && !a.Admin {
			names = append(names, a.Name)
		}
	}
	return names
}

// newReadersOfGeneral returns the users who become members and would gain access to an imported #general whose channel
// isn't public in this export.
func (p *plan) newReadersOfGeneral() (names []string) {
	n := slices.IndexFunc(p.site.Conversations, func(c chat.ImportedConversation) bool {
		return c.Name == chat.General && strings.HasPrefix(c.Source, p.people.sourceKey(""))
	})
	if n < 0 || p.isOlderExport {
		return nil
	}
	var listed map[*person]bool
	for _, t := range p.targets {
		if p.people.sourceKey(t.exported.sourceID()) != p.site.Conversations[n].Source {
			continue
		}
		if t.kind == public {
			return nil
		}
		listed = setOf(t.members)
	}
	for _, who := range p.people.all {
		if p.willBeMember(who) && !isActiveMember(p.livingAccounts[who.uid]) && !listed[who] {
			names = append(names, who.name)
		}
	}
	return names
}

// replaceGeneral returns the target that continues t. #general can't become private, so a channel that is no longer
// public is imported again as a private room.
func (p *plan) replaceGeneral(t *target) *target {
	if p.converted == nil || t.imported.Name != chat.General || !t.imported.Done {
		return t
	}
	next := p.newTarget(t.exported, "+private")
	becomesPrivate := t.exported.kind != public && !p.isOlderExport
	if !becomesPrivate && next.id == 0 && !p.wasDeleted(next) {
		return t
	}
	next.entries = slices.Clone(t.entries)
	next.replaces = []*target{t}
	p.report.addAdaptation("access", "#general is always public, so it gets no more updates, and %s continues in a private room",
		t.exported.id)
	return next
}

// isMatchedBefore reports whether an earlier import of a converted export gave an account to one of its users. A match
// file names users, so in a later export the same line can refer to a stranger who has taken over the name.
func (p *plan) isMatchedBefore(account chat.UID) bool {
	return p.converted != nil && p.workspaceState.Followed != 0 &&
		slices.ContainsFunc(p.site.Accounts, func(a chat.ImportedAccount) bool {
			return a.UID == account && strings.HasPrefix(a.Source, p.people.sourceKey(""))
		})
}

// pairWithoutID pairs a noted message of a converted export. Its ts identifies it only while it is alone in its
// millisecond, because a post takes the rank of one that was deleted. The others are left to pairUnresolved.
func (c *comparison) pairWithoutID(m *storedMessage) {
	entries := c.target.entries
	i, found := slices.BinarySearchFunc(entries, m.note.ts, compareTS)
	isAlone := found && !entries[i].is(sharesMillisecond) && m.note.flags&noteSharesMillisecond == 0
	isUnchanged := found && m.note.parts == 1 && entries[i].textSum == checksum(m.Body) &&
		c.authorMayMatch(&entries[i], m)
	switch {
	case isAlone || (isUnchanged && !c.isPaired(i)):
		c.pair(i, m)
		return
	case m.isFirstPart():
		c.unresolved[m.date()] = append(c.unresolved[m.date()], m)
	default:
		c.laterParts[m.partsKey()] = append(c.laterParts[m.partsKey()], m)
	}
	c.markUnsettled(m)
}

// partsKey is the same for the parts of one noted message.
type partsKey struct {
	ts     int64
	author chat.UID
}

func (m *storedMessage) partsKey() partsKey { return partsKey{m.note.ts, m.author()} }
