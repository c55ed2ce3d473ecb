package verbs

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/render"
	"parley/core/chat"
	"parley/core/replica"
)

// What a shell offers when somebody presses Tab. cobra knows the commands and flags; here are names, profiles and
// choices. Nothing here may ask a question or take long: what is not known in time is not offered.

// tabPatience is how long the servers have to name people.
const tabPatience = 700 * time.Millisecond

// completer finds what to offer.
type completer struct{ *app.App }

// completeArguments completes what stands behind a command that takes these arguments.
func (a completer) completeArguments(kinds []argument, words []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, list []string, begun string) ([]string, cobra.ShellCompDirective) {
		kind := kinds[min(len(list), len(kinds)-1)]
		switch {
		case kind == argHistories:
			return []string{"jsonl"}, cobra.ShellCompDirectiveFilterFileExt
		case kind == argConversations, kind == argPeople:
			return a.people(cmd, list, begun)
		case len(list) >= len(kinds):
		case kind == argPerson, kind == argConversation:
			return a.people(cmd, list, begun)
		case kind == argUserGroup:
			return a.userGroups(cmd, begun), cobra.ShellCompDirectiveNoFileComp
		case kind == argRoom:
			return a.rooms(cmd, list, begun)
		case kind == argScheduled:
			return a.scheduledIDs(cmd)
		case kind == argNumber:
			return []string{"last"}, cobra.ShellCompDirectiveNoFileComp
		case kind == argEmoji, kind == argCustomEmoji:
			return a.emojiOnTab(cmd, begun, kind == argEmoji), cobra.ShellCompDirectiveNoFileComp
		case kind == argWord:
			return words, cobra.ShellCompDirectiveNoFileComp
		case kind == argRole:
			return []string{"owner", "member"}, cobra.ShellCompDirectiveNoFileComp
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

// emojiOnTab completes the name of an emoji, with its colons if the first one is typed.
func (a completer) emojiOnTab(cmd *cobra.Command, begun string, withStandard bool) (names []string) {
	prefix, colons := strings.CutPrefix(begun, ":")
	if a.Configure(cmd.Flags()) == nil {
		a.connected(cmd.Context(), func(ctx context.Context, s *cluster.Session) {
			names = cluster.EmojiOnTab(ctx, s.Link, prefix)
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

// people completes names of accounts, also the last one of a group, and behind a # those of rooms.
func (a completer) people(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	if a.Configure(cmd.Flags()) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var names []string
	a.connected(cmd.Context(), func(ctx context.Context, s *cluster.Session) { names = namesOnTab(ctx, s, begun) })
	return names, cobra.ShellCompDirectiveNoFileComp
}

// connected calls ask with a session, unless nobody is logged in.
func (a completer) connected(ctx context.Context, ask func(context.Context, *cluster.Session)) {
	if _, err := os.Stat(a.Dirs.File(a.Settings.Profile, "device")); err != nil {
		return // nobody is logged in, and nothing shall be made for that
	}
	s, err := cluster.Open(a.App)
	if err != nil || !s.Profile.Device.Known() {
		return
	}
	a.Settings.Stale = true
	a.Settings.Quiet = true
	s.HoldOutbox = true // what waits in the outbox is not sent by a Tab
	if err := s.Connect(); err != nil {
		return
	}
	defer s.Close()
	ctx, cancel := context.WithTimeout(ctx, a.Settings.Scaled(tabPatience))
	defer cancel()
	ask(ctx, s)
}

func namesOnTab(ctx context.Context, s *cluster.Session, begun string) (names []string) {
	if chat.IsRoom(begun) {
		for _, room := range cluster.RoomsOnTab(ctx, s.Link, begun) {
			names = append(names, begun+room[len(format.NormalRoom(begun)):])
		}
		return names
	}
	prefix := strings.TrimPrefix(begun[strings.LastIndexByte(begun, ',')+1:], "@")
	at := begun[:len(begun)-len(prefix)]
	_ = s.Names(ctx, replica.List{Prefix: prefix}, cluster.NamesPage, func(name string) error {
		// a shell drops what does not begin as typed
		names = append(names, at+prefix+name[min(len(prefix), len(name)):])
		return nil
	})
	return names
}

// userGroups completes the name of a user group, with an @ or without. A shell that can also shows who is in it.
func (a completer) userGroups(cmd *cobra.Command, begun string) (names []string) {
	if a.Configure(cmd.Flags()) != nil {
		return nil
	}
	a.connected(cmd.Context(), func(ctx context.Context, s *cluster.Session) {
		list, _ := cluster.LookUpUserGroups(ctx, s.Link)
		prefix := strings.TrimPrefix(begun, "@")
		for _, name := range list.Names(prefix) {
			names = append(names,
				cobra.CompletionWithDesc(begun+name[min(len(prefix), len(name)):], list.About("@"+name)))
		}
	})
	return names
}

// rooms completes the name of a room, with a # or without.
func (a completer) rooms(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	names, directive := a.people(cmd, nil, format.Room(begun))
	for i := range names {
		names[i] = begun + names[i][len(format.Room(begun)):]
	}
	return names, directive
}

// profiles completes --profile.
func (a completer) profiles(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	var names []string
	if a.Configure(cmd.Flags()) == nil {
		names = a.Dirs.Profiles()
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// choices are what flags that take a word know.
var choices = map[string][]string{
	"color": {"auto", "always", "never"}, "notify": {"off", "bell", "desktop"}, "from": {"cursor", "now"},
	"wait": {"applied"},
	"at":   timesOnTab, "until": timesOnTab, "message": {"last"},
}

var timesOnTab = []string{"20m", "1h", "noon", "tomorrow", "monday"}

// completeFlags says what may stand behind the flags of a command and of those below it. Where neither a file nor
// anything else is known to be meant, nothing is offered.
func (a completer) completeFlags(cmd *cobra.Command) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		complete := cobra.FixedCompletions(choices[f.Name], cobra.ShellCompDirectiveNoFileComp)
		switch {
		case f.Name == "profile":
			complete = a.profiles
		case f.Name == "room":
			complete = a.rooms
		case f.Name == "in", f.Name == "about":
			complete = a.people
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
