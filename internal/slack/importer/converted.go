package importer

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/slack/archive"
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
	if x.converted.Warning != "" {
		x.report.addAdaptation(Omitted, "%s", x.converted.Warning)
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
	if p.converted.Warning != "" {
		warnings = append(warnings, p.converted.Warning)
	}
	warn := func(format string, names []string) {
		if len(names) > 0 {
			text := fmt.Sprintf(format, strings.Join(names, ", "), p.product())
			warnings = append(warnings, text)
			p.report.addAdaptation("readers", "%s", text)
		}
	}
	warn("%s would be able to read public rooms here that they can't read in %s", p.outsiders())
	warn("%s would be able to read #general, which is always public, but may not be able to read it in %s",
		p.newReadersOfGeneral())
	return warnings
}

// outsiders returns the cluster's members who are guests in the export, or who were never invited to its invite-only
// team. Administrators are exempt, because they can join any team.
func (p *plan) outsiders() (names []string) {
	if p.resumed || !slices.ContainsFunc(p.targets, func(t *target) bool { return t.kind == public }) {
		return nil
	}
	roles := map[chat.UID]chat.ImportRole{}
	for _, who := range p.people.all {
		roles[who.uid] = who.exportRole
	}
	for _, a := range p.site.Living {
		role, isExported := roles[a.UID]
		isOutsider := (isExported && role != chat.AsMember) || (!isExported && p.converted.InviteOnly)
		isOrdinaryMember := roleOf(a) == chat.AsMember && !a.Admin && !a.Suspended
		if isOutsider && isOrdinaryMember {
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
		if t.id != p.site.Conversations[n].ID {
			continue
		}
		if t.exported.kind == public {
			return nil
		}
		listed = setOf(t.members)
	}
	for _, who := range p.people.all {
		account, lives := p.livingAccounts[who.uid]
		readsAlready := lives && !account.Guest && !account.Suspended
		if who.exportRole == chat.AsMember && who.role.IsRealAccount() && !readsAlready && !listed[who] {
			names = append(names, who.name)
		}
	}
	return names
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
