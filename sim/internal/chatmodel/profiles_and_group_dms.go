package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models profiles, guests and group DMs, as specified in docs/internals/rules/conversations.md.

type profile struct{ displayName, title, status, zone string }

// The model knows only the special characters that workloads use: a direction override, a no-break space and two
// zero-width characters.
const (
	rightToLeft = '\u202e'
	blanks      = "\u00a0\u200b\u200d"
)

func isVisible(r rune) bool { return r > ' ' && r != rightToLeft && !strings.ContainsRune(blanks, r) }

func validateTextLine(part, text string, most int) chat.Result {
	first, _ := utf8.DecodeRuneInString(text)
	forbidden := func(r rune) bool { return r < ' ' || r == rightToLeft }
	bad := text != "" && (!utf8.ValidString(text) || !isVisible(first) || strings.ContainsFunc(text, forbidden))
	code := cmp.Or(valueIf(utf8.RuneCountInString(text) > most, chat.TooLarge), valueIf(bad, chat.BadText))
	return valueIf(code != chat.OK, chat.Result{Code: code, Label: fmt.Sprintf("%s=%d", part, most)})
}

func (m *Model) setProfile(by *Account, c chat.SetProfile) chat.Result {
	p := by.profile.now()
	if c.Parts&chat.ProfileName != 0 {
		p.displayName = c.DisplayName
	}
	if c.Parts&chat.ProfileTitle != 0 {
		p.title = c.Title
	}
	if c.Parts&chat.ProfileStatus != 0 {
		p.status = c.Status
	}
	if c.Parts&chat.ProfileZone != 0 {
		if c.Zone != "" && ZoneSpans(c.Zone, 0, 0) == nil {
			return chat.Result{Code: chat.BadText, Label: "zone"}
		}
		p.zone = c.Zone
	}
	r := cmp.Or(validateTextLine("display-name", p.displayName, 80), validateTextLine("title", p.title, 80),
		validateTextLine("status", p.status, 140))
	if r.Code == chat.OK {
		by.profile.set(m.stamp.Index, p)
	}
	if r.Code == chat.OK && c.Parts&chat.ProfileStatus != 0 {
		m.cancelStatusExpiry(by)
	}
	return r
}

// Guest reports whether the account is a guest.
func (a *Account) Guest() bool { return a.guest.now() }

// canSee reports whether account a may know that other exists at a log position.
func (m *Model) canSee(a, other *Account, pos uint64) bool {
	isKnown := a == other || a.inviter.at(pos) == other
	if !a.guest.at(pos) || isKnown || findDirectConversation(a, other, pos) != nil ||
		firstMatch(m.rooms, func(v *Conversation) bool {
			return v.Member(a, pos) != nil && v.Member(other, pos) != nil
		}) != nil {
		return true
	}
	m.observer.RecordMark(coverage.PersonHidden)
	return false
}

// findVisible returns the account that has a name at a log position, or nil if there is none or the viewer, as a guest,
// can't see it.
func (m *Model) findVisible(a *Account, name string, pos uint64) *Account {
	other := m.AccountNamed(name, pos)
	return valueIf(other != nil && m.canSee(a, other, pos), other)
}

func (m *Model) listPeople(a *Account, q replica.ListPeople, pos uint64) *replica.People {
	names := strings.Split(q.Only, ",")
	if q.Only == "" {
		names = m.sortedNames(func(o *Account) bool { return o.has(pos) && o.lowerName > lowerASCII(q.After) })
	}
	var list []chat.Person
	for _, name := range names {
		if o := m.findVisible(a, name, pos); o != nil {
			p := o.profile.at(pos)
			list = append(list,
				chat.Person{UID: o.UID, Name: o.Name, DisplayName: p.displayName, Title: p.title, Status: p.status,
					Online: o.online.at(pos), Admin: o.admin.at(pos), Guest: o.guest.at(pos), Photo: m.photoOf(o, pos),
					Bot: o.IsIntegration(), Suspended: o.suspended.at(pos),
					Unclaimed: m.Unclaimed(o, pos), Zone: p.zone})
			if p != (profile{}) {
				m.observer.RecordMark(coverage.ProfileShown)
			}
		}
	}
	list, more := pageOf(list, q.Limit, m.sizes.ListedItems, m.sizes.ListedItems)
	return &replica.People{List: list, More: more && q.Only == ""}
}

func isGroupName(name string) bool { return !isRoomName(name) && strings.Contains(name, ",") }

// IsGroup reports whether the conversation is a group DM.
func (v *Conversation) IsGroup() bool { return isGroupName(v.Name) }

// resolveGroupDM resolves a comma-separated list of names for an account. It returns the users, including a, sorted by name, and
// their group DM, which is nil if they have none.
func (m *Model) resolveGroupDM(a *Account, names string, pos uint64) ([]*Account, *Conversation, chat.Code) {
	people := []*Account{a}
	for name := range strings.SplitSeq(names, ",") {
		people = append(people, m.findVisible(a, name, pos))
	}
	if slices.Contains(people, nil) {
		return nil, nil, chat.NoSuchUser
	}
	slices.SortFunc(people, func(x, y *Account) int { return strings.Compare(x.lowerName, y.lowerName) })
	if people = slices.Compact(people); len(people) < 3 || len(people) > 9 {
		return nil, nil, chat.BadGroup
	}
	return people, firstMatch(m.rooms, func(v *Conversation) bool {
		return v.IsGroup() && v.Active(pos) && len(v.memberships) == len(people) &&
			count(people, v.WasMember) == len(people)
	}), chat.OK
}

func (m *Model) sendToGroup(e *Entry, by *Account, c chat.Send) chat.Result {
	people, v, code := m.resolveGroupDM(by, c.To, Now)
	switch {
	case code != chat.OK:
		return errorResult(code)
	case v == nil:
		if r := m.validateNewGroupDM(by, people, c); r.Code != chat.OK {
			return r
		}
		v = m.createGroupDM(by, people)
	case v.Messages[0].Author != by.UID && c.To != v.Name:
		m.observer.RecordMark(coverage.GroupFoundAgain)
	}
	return m.sendToRoom(e, by, v, c)
}

// validateNewGroupDM checks the first message of a group DM, which creates it.
func (m *Model) validateNewGroupDM(by *Account, people []*Account, c chat.Send) chat.Result {
	blocked := slices.ContainsFunc(people, func(a *Account) bool { return by.Blocks(a, Now) })
	unwanted := slices.ContainsFunc(people, func(a *Account) bool { return a.Blocks(by, Now) })
	r := cmp.Or(errorResult(cmp.Or(valueIf(c.ToUID != 0, chat.NoSuchRoom), valueIf(blocked, chat.Blocked),
		valueIf(unwanted, chat.NotAllowed),
		m.validateBody(c.Body), valueIf(c.ReplyTo != 0, chat.NoSuchMessage))), m.checkRoomLimits(by, by, nil))
	for _, a := range people {
		if r.Code == chat.OK && a != by {
			r = m.checkRoomLimits(by, a, &Conversation{})
		}
	}
	exceeds := func(limit string, more int) chat.Result {
		return valueIf(m.settings.limitReached(limit, m.LimitUsage(limit, by, by, nil)+more-1),
			m.settings.limitError(limit, chat.TooManyRooms))
	}
	r = cmp.Or(r, exceeds("max-added", len(people)-1), exceeds("cluster-memberships", len(people)))
	return r
}

func groupName(people []*Account) string {
	var names []string
	for _, a := range people {
		names = append(names, a.Name)
	}
	return strings.Join(names, ",")
}

func (m *Model) createGroupDM(by *Account, people []*Account) *Conversation {
	v := m.addRoom(groupName(people), true)
	v.Creator = by
	for _, a := range people {
		m.addMembership(v, a).addedBy = by
	}
	return v
}
