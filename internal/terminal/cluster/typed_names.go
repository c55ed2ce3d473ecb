package cluster

// This file ensures that text that looks like a mention either notifies the intended user or produces a warning for the
// sender. Text from a script is sent unchanged.

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/format"
	"parley/internal/terminal/safe"
	"parley/internal/text/markup"
)

// maxListed limits both the notes for one message and the users listed in one note.
const maxListed = 8

// MayMention reports whether text contains an @ sign. It lets most messages skip the directory lookup.
func MayMention(text string) bool { return strings.ContainsAny(text, "@＠") }

// Directory fetches the names of all users. If the whole list can't be fetched in time, it returns an empty directory
// and false, because an ambiguous name could look unique in a partial list.
func (s *Session) Directory(ctx context.Context) (d markup.Directory, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(LookupTimeout))
	defer cancel()
	var people []markup.Person
	for q := (replica.ListPeople{}); ; {
		reply, err := s.Link.Ask(ctx, q, true)
		if err != nil || reply.People == nil {
			return d, false
		}
		for _, p := range reply.People.List {
			people = append(people, markup.Person{Name: p.Name, DisplayName: p.DisplayName})
			q.After = p.Name
		}
		if !reply.People.More || len(reply.People.List) == 0 {
			return markup.NewDirectory(people), true
		}
	}
}

// WithAccountNames rewrites mentions of display names to account names, such as @João to @joao. It also returns a note
// for each mention that still notifies nobody in the conversation. earlier is the text before an edit.
func (s *Session) WithAccountNames(ctx context.Context, to, text, earlier string) (body string, notes []string) {
	if !MayMention(text) {
		return text, nil
	}
	d, groups, ok := s.mentionDirectory(ctx)
	body = d.WithAccountNames(text, earlier)
	return body, s.mentionWarnings(ctx, to, d.TypedNames(body, earlier), groups, ok)
}

// MentionNotes returns the same notes as WithAccountNames, for text that is sent unchanged.
func (s *Session) MentionNotes(ctx context.Context, to, body string) []string {
	if !MayMention(body) {
		return nil
	}
	d, groups, ok := s.mentionDirectory(ctx)
	return s.mentionWarnings(ctx, to, d.TypedNames(body, ""), groups, ok)
}

// mentionDirectory is like Directory, but includes user groups. Without them, a group's name could be mistaken for a
// display name.
func (s *Session) mentionDirectory(ctx context.Context) (d markup.Directory, groups UserGroups, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(LookupTimeout))
	defer cancel()
	if groups, ok = LookUpUserGroups(ctx, s.Link); ok {
		d, ok = s.Directory(ctx)
	}
	return d.WithUserGroups(groups.Names("")), groups, ok
}

func (s *Session) mentionWarnings(
	ctx context.Context, to string, names []markup.TypedName, groups UserGroups, hasDirectory bool,
) (notes []string) {
	var members []string
	if hasDirectory && len(names) > 0 {
		ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(LookupTimeout))
		defer cancel()
		members = MemberNames(ctx, s.Link, to)
	}
	isMember := func(name string) bool {
		isSame := func(other string) bool { return format.SameName(name, other) }
		return members == nil || isSame(s.Profile.Device.Account) || slices.ContainsFunc(members, isSame)
	}
	for _, n := range names {
		note := ""
		group, isGroup := groups.Find(n.Account)
		switch isAccountName := n.Typed == "@"+n.Account; {
		case isAccountName && isGroup && len(group.Members) == 0:
			note = n.Typed + " notifies nobody because the user group is empty."
		case isAccountName && isGroup: // the cluster reports the members that it did not notify
		case n.Account == "" && n.UserGroup() != "":
			note = fmt.Sprintf("%s counts as the user group @%s: write %s", n.Typed, n.UserGroup(), OneOf(n.Candidates))
		case isAccountName && (!hasDirectory || chat.MentionScopeOf(n.Typed) != chat.ScopeNamed):
		case len(n.Candidates) == 0:
			note = n.Typed + " does not notify anyone. To mention someone, use their account name."
		case !isAccountName:
			note = fmt.Sprintf("%s %s: to mention somebody, write %s", n.Typed, describeMentionEffect(n), OneOf(n.Candidates))
		case !isMember(n.Account):
			note = n.Typed + " is not in this conversation and won't be notified."
		}
		if note != "" && len(notes) < maxListed && !slices.Contains(notes, safe.Text(note)) {
			notes = append(notes, safe.Text(note))
		}
	}
	return notes
}

// describeMentionEffect describes who a mistyped mention actually notifies. For example, the servers read "@bob please"
// as @bob.
func describeMentionEffect(n markup.TypedName) string {
	for _, span := range markup.Parse(n.Typed)[0].Spans {
		if span.Kind == markup.Name && span.Text != n.Typed {
			return "counts only as " + span.Text
		}
	}
	return "reaches nobody"
}

// OneOf formats users as alternatives: "@olga (Olga Kim) or @olga2 (Olga Tsoi)".
func OneOf(people []markup.Person) string {
	var list []string
	for _, p := range people[:min(len(people), maxListed)] {
		list = append(list, strings.TrimSuffix("@"+p.Name+" ("+p.DisplayName+")", " ()"))
	}
	return strings.Join(list, " or ")
}

// MemberNames returns the names of a conversation's members. For a room, it returns nil if no server responds in time.
func MemberNames(ctx context.Context, link app.Link, conversation string) (names []string) {
	if !chat.IsRoom(conversation) {
		return strings.Split(conversation, ",")
	}
	if reply, err := link.Ask(ctx, replica.ListMembers{Room: chat.ParseWhere(conversation)}, true); err == nil &&
		reply.Listing != nil {
		for _, m := range reply.Listing.Members {
			names = append(names, m.Name)
		}
	}
	return names
}
