package verbs

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/render"
)

// This file implements shell completion of names, profiles and flag values. Cobra completes commands and flags.
// Completion must never prompt or be slow, so results that don't arrive in time are omitted.

// completionTimeout is how long completion waits for the servers.
const completionTimeout = 700 * time.Millisecond

// completer computes shell completion candidates.
type completer struct{ *app.App }

// completeArguments returns the completion function for a command that takes the given kinds of arguments.
func (a completer) completeArguments(kinds []argument, words []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, list []string, begun string) ([]string, cobra.ShellCompDirective) {
		kind := kinds[min(len(list), len(kinds)-1)]
		switch {
		case kind == argHistories:
			return []string{"jsonl"}, cobra.ShellCompDirectiveFilterFileExt
		case kind == argConversations, kind == argPeople:
			return a.completePeople(cmd, list, begun)
		case len(list) >= len(kinds):
		case kind == argPerson, kind == argConversation:
			return a.completePeople(cmd, list, begun)
		case kind == argUserGroup:
			return a.completeUserGroups(cmd, begun), cobra.ShellCompDirectiveNoFileComp
		case kind == argRoom:
			return a.completeRooms(cmd, list, begun)
		case kind == argScheduled:
			return a.scheduledIDs(cmd)
		case kind == argNumber:
			return []string{"last"}, cobra.ShellCompDirectiveNoFileComp
		case kind == argEmoji, kind == argCustomEmoji:
			return a.completeEmoji(cmd, begun, kind == argEmoji), cobra.ShellCompDirectiveNoFileComp
		case kind == argWord:
			return words, cobra.ShellCompDirectiveNoFileComp
		case kind == argRole:
			return []string{"owner", "member"}, cobra.ShellCompDirectiveNoFileComp
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeEmoji completes an emoji name, adding both colons if the user typed the first.
func (a completer) completeEmoji(cmd *cobra.Command, begun string, withStandard bool) (names []string) {
	prefix, colons := strings.CutPrefix(begun, ":")
	if a.Configure(cmd.Flags()) == nil {
		a.withSession(cmd.Context(), func(ctx context.Context, s *cluster.Session) {
			names = cluster.CompleteEmoji(ctx, s.Link, prefix)
		})
	}
	if withStandard {
		names = append(names, render.EmojiNames(prefix)...)
	}
	for i := 0; colons && i < len(names); i++ {
		names[i] = ":" + names[i] + ":"
	}
	return names
}

// completePeople completes an account name, the last name in a group DM address, or a room name after a #.
func (a completer) completePeople(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	if a.Configure(cmd.Flags()) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var names []string
	a.withSession(cmd.Context(), func(ctx context.Context, s *cluster.Session) { names = completeNames(ctx, s, begun) })
	return names, cobra.ShellCompDirectiveNoFileComp
}

// withSession calls ask with a connected session. It does nothing if the profile is not signed in or can't connect.
func (a completer) withSession(ctx context.Context, ask func(context.Context, *cluster.Session)) {
	if _, err := os.Stat(a.Dirs.File(a.Settings.Profile, "device")); err != nil {
		return // not signed in: avoid creating a profile
	}
	s, err := cluster.Open(a.App)
	if err != nil || !s.Profile.Device.Known() {
		return
	}
	a.Settings.Stale = true
	a.Settings.Quiet = true
	s.HoldOutbox = true // completion must not flush the outbox
	if err := s.Connect(); err != nil {
		return
	}
	defer s.Close()
	ctx, cancel := context.WithTimeout(ctx, a.Settings.Scaled(completionTimeout))
	defer cancel()
	ask(ctx, s)
}

func completeNames(ctx context.Context, s *cluster.Session, begun string) (names []string) {
	if chat.IsRoom(begun) {
		for _, room := range cluster.CompleteRooms(ctx, s.Link, begun) {
			names = append(names, begun+room[len(format.NormalRoom(begun)):])
		}
		return names
	}
	prefix := strings.TrimPrefix(begun[strings.LastIndexByte(begun, ',')+1:], "@")
	at := begun[:len(begun)-len(prefix)]
	_ = s.Names(ctx, replica.List{Prefix: prefix}, cluster.NamesPageSize, func(name string) error {
		// Keep the typed prefix exactly, because shells discard candidates that don't start with it.
		names = append(names, at+prefix+name[min(len(prefix), len(name)):])
		return nil
	})
	return names
}

// completeUserGroups completes a user group name, with or without the @. Shells that support descriptions also show its
// members.
func (a completer) completeUserGroups(cmd *cobra.Command, begun string) (names []string) {
	if a.Configure(cmd.Flags()) != nil {
		return nil
	}
	a.withSession(cmd.Context(), func(ctx context.Context, s *cluster.Session) {
		list, _ := cluster.LookUpUserGroups(ctx, s.Link)
		prefix := strings.TrimPrefix(begun, "@")
		for _, name := range list.Names(prefix) {
			names = append(names,
				cobra.CompletionWithDesc(begun+name[min(len(prefix), len(name)):], list.DescribeMention("@"+name)))
		}
	})
	return names
}

// completeRooms completes a room name, with or without the #.
func (a completer) completeRooms(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	names, directive := a.completePeople(cmd, nil, format.Room(begun))
	for i := range names {
		names[i] = begun + names[i][len(format.Room(begun)):]
	}
	return names, directive
}

// completeProfiles completes the name of a terminal profile for --profile.
func (a completer) completeProfiles(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	var names []string
	if a.Configure(cmd.Flags()) == nil {
		names = a.Dirs.Profiles()
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// flagValues maps flag names to their completion candidates.
var flagValues = map[string][]string{
	"color": {"auto", "always", "never"}, "notify": {"off", "bell", "desktop"}, "from": {"cursor", "now"},
	"wait": {"applied"},
	"at":   timeCompletions, "until": timeCompletions, "message": {"last"},
}

var timeCompletions = []string{"20m", "1h", "noon", "tomorrow", "monday"}

// completeFlags registers completion for the flags of cmd and its subcommands. A flag that takes neither a file nor a
// known kind of value gets no candidates.
func (a completer) completeFlags(cmd *cobra.Command) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		complete := cobra.FixedCompletions(flagValues[f.Name], cobra.ShellCompDirectiveNoFileComp)
		switch {
		case f.Name == "profile":
			complete = a.completeProfiles
		case f.Name == "room":
			complete = a.completeRooms
		case f.Name == "in", f.Name == "about":
			complete = a.completePeople
		case strings.Contains(f.Usage, "`FILE`"), strings.Contains(f.Usage, "`OUT`"):
			complete = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
		}
		if err := cmd.RegisterFlagCompletionFunc(f.Name, complete); err != nil {
			panic(err)
		}
	})
	for _, c := range cmd.Commands() {
		a.completeFlags(c)
	}
}
