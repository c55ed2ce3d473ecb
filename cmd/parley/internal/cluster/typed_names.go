package cluster

// What looks like a mention reaches that person, or the writer is told. A script's text is sent as it is.

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/markup"
)

// mostListed bounds the notes about one text, and the people in one note.
const mostListed = 8

// MayMention spares most texts a look into the directory.
func MayMention(text string) bool { return strings.ContainsAny(text, "@＠") }

// Directory reads everybody's names. If no server gives all of them soon, it is empty, and ok is false: in a part of
// the directory, a name could seem to fit only one person.
func (s *Session) Directory(ctx context.Context) (d markup.Directory, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(LookUpWithin))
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

// WithAccountNames turns @João into @joao, and has a note for each name that still reaches nobody in a conversation.
// earlier is the text before an edit.
func (s *Session) WithAccountNames(ctx context.Context, to, text, earlier string) (body string, notes []string) {
	if !MayMention(text) {
		return text, nil
	}
	d, groups, ok := s.mentionable(ctx)
	body = d.WithAccountNames(text, earlier)
	return body, s.notesOn(ctx, to, d.TypedNames(body, earlier), groups, ok)
}

// MentionNotes has the same notes for a text that is sent as it is.
func (s *Session) MentionNotes(ctx context.Context, to, body string) []string {
	if !MayMention(body) {
		return nil
	}
	d, groups, ok := s.mentionable(ctx)
	return s.notesOn(ctx, to, d.TypedNames(body, ""), groups, ok)
}

// mentionable is Directory with the user groups. Without them, a group's name could be taken for a display name.
func (s *Session) mentionable(ctx context.Context) (d markup.Directory, groups UserGroups, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(LookUpWithin))
	defer cancel()
	if groups, ok = LookUpUserGroups(ctx, s.Link); ok {
		d, ok = s.Directory(ctx)
	}
	return d.WithUserGroups(groups.Names("")), groups, ok
}

func (s *Session) notesOn(
	ctx context.Context, to string, names []markup.TypedName, groups UserGroups, hasDirectory bool,
) (notes []string) {
	var members []string
	if hasDirectory && len(names) > 0 {
		ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(LookUpWithin))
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
			note = n.Typed + " reaches nobody: this user group has no members"
		case isAccountName && isGroup: // the cluster tells whom it has not reached
		case n.Account == "" && n.UserGroup() != "":
			note = fmt.Sprintf("%s counts as the user group @%s: write %s", n.Typed, n.UserGroup(), OneOf(n.Fits))
		case isAccountName && (!hasDirectory || chat.ReachOf(n.Typed) != chat.ReachesNamed):
		case len(n.Fits) == 0:
			note = n.Typed + " reaches nobody: write @ and the name of an account"
		case !isAccountName:
			note = fmt.Sprintf("%s %s: to mention somebody, write %s", n.Typed, whoIsReached(n), OneOf(n.Fits))
		case !isMember(n.Account):
			note = n.Typed + " is not in this conversation, and is not told"
		}
		if note != "" && len(notes) < mostListed && !slices.Contains(notes, safe.Text(note)) {
			notes = append(notes, safe.Text(note))
		}
	}
	return notes
}

// whoIsReached allows for "@bob please", which servers read as @bob.
func whoIsReached(n markup.TypedName) string {
	for _, span := range markup.Parse(n.Typed)[0].Spans {
		if span.Kind == markup.Name && span.Text != n.Typed {
			return "counts only as " + span.Text
		}
	}
	return "reaches nobody"
}

// OneOf offers people to choose from: "@olga (Olga Kim) or @olga2 (Olga Tsoi)".
func OneOf(people []markup.Person) string {
	var list []string
	for _, p := range people[:min(len(people), mostListed)] {
		list = append(list, strings.TrimSuffix("@"+p.Name+" ("+p.DisplayName+")", " ()"))
	}
	return strings.Join(list, " or ")
}

// MemberNames names who else is in a conversation, if a server tells in time.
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
