package verbs

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
)

// verb is an entry in the command table: a one-shot command, a line-mode command, or both. TestEveryVerbIsComplete
// reports missing fields.
type verb struct {
	// use is the usage after "parley": the command's words in lower case, followed by its arguments.
	use   string
	short string // summary in --help
	group group  // heading in --help; empty for a subcommand
	// arguments drives completion and --room. Nothing is completed after the last argument, unless its kind allows any
	// number of values.
	arguments []argument
	words     []string // completions for argWord and for line mode
	// examples are the command lines in --help. TestExamples requires one if the command takes arguments, and parses each.
	examples []string
	// command creates the cobra command with its flags, long help, argument validation and handler.
	command func(*app.App) *cobra.Command

	// line is the usage shown by \help. An entry that doesn't start with \ is documentation only.
	line    string
	help    string           // description in \help
	section linemode.Section // section of \help
	// typed is the line-mode handler.
	typed     func(*linemode.Dialogue, linemode.Call) []linemode.Action
	multiline bool // the line may contain pasted newlines

	// namesFollow makes line mode complete user groups and users after the subcommand.
	namesFollow bool
}

// group is a heading of parley --help.
type group string

const (
	groupMessages       group = "Messages:"
	groupList           group = "Sidebar and saved messages:"
	groupNotifications  group = "Notifications:"
	groupAccount        group = "Account:"
	groupAdministration group = "Administration:"
	groupServers        group = "Servers and verification:"
	groupOther          group = "Additional Commands:" // cobra's heading for ungrouped commands
)

// argument is the kind of a command's positional argument.
type argument uint8

const (
	argText argument = iota + 1 // any number of words
	argPerson
	argConversation  // alice, @alice, #ops or ada,bob
	argConversations // any number of conversations
	argRoom
	argNewRoom
	argRole   // a role in a room
	argNumber // a message's sequence number
	argEmoji
	argCustomEmoji
	argWord      // one of the command's fixed keywords
	argPaths     // any number of files to send
	argHistories // any number of recorded history files
	argScheduled // the ID of a scheduled message or a reminder
	argUserGroup
	argPeople // any number of users
)

// commandWords matches a verb's use up to its arguments.
var commandWords = regexp.MustCompile(`^([a-z-]+( |$))*`)

// path returns the words that name the one-shot command, such as "room join", or "" if there is none.
func (v verb) path() string { return strings.TrimSpace(commandWords.FindString(v.use)) }

// parent returns the path of the parent command, or "" for a top-level command.
func (v verb) parent() string {
	path := v.path()
	return path[:max(0, strings.LastIndexByte(path, ' '))]
}

// addCommands adds the table's one-shot commands to root.
func addCommands(root *cobra.Command, a *app.App) {
	for _, g := range []group{
		groupMessages, groupList, groupNotifications, groupAccount, groupAdministration, groupServers,
	} {
		root.AddGroup(&cobra.Group{ID: string(g), Title: string(g)})
	}
	single := slices.DeleteFunc(slices.Clone(table), func(v verb) bool { return v.use == "" })
	byPath := map[string]*cobra.Command{"": root}
	for _, v := range single {
		byPath[v.path()] = v.singleCommand(a)
	}
	for _, v := range single {
		byPath[v.parent()].AddCommand(byPath[v.path()])
	}
}

func (v verb) singleCommand(a *app.App) *cobra.Command {
	cmd := v.command(a)
	cmd.Use = strings.TrimSpace(strings.TrimPrefix(v.use, v.parent()))
	cmd.Short = v.short
	if len(v.examples) > 0 {
		cmd.Example = "  " + strings.Join(v.examples, "\n  ")
	}
	if v.group != groupOther {
		cmd.GroupID = string(v.group)
	}
	if len(v.arguments) == 0 {
		return cmd
	}
	cmd.ValidArgsFunction = completer{a}.completeArguments(v.arguments, v.words)
	switch v.arguments[0] {
	case argConversation, argConversations, argRoom, argNewRoom:
		return withRoomFlag(cmd)
	}
	return cmd
}

// parentCommand only lists its subcommands.
func parentCommand(*app.App) *cobra.Command {
	return &cobra.Command{Args: noArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
}

// LineMode returns the table entries that are available in line mode.
func LineMode() (list linemode.Verbs) {
	for _, v := range table {
		if v.line != "" {
			list = append(list,
				linemode.Verb{Usage: v.line, Help: v.help, Section: v.section, Do: v.typed, Command: v.path(),
					Multiline: v.multiline, RoomOnly: slices.Equal(v.arguments, []argument{argRoom}),
					Emoji: slices.Contains(v.arguments, argEmoji),
					Paths: slices.Contains(v.arguments, argPaths), Words: v.words, NamesFollow: v.namesFollow})
		}
	}
	return list
}

// offline is the annotation key for commands that don't connect to servers as a client, and so have nothing to record.
const offline = "offline"

func isOffline(cmd *cobra.Command) bool { return cmd.Annotations[offline] != "" }

// ownServers is the annotation key for commands that discover their servers themselves, and start --record only then.
const ownServers = "own servers"

// runSingle runs a job as a one-shot command and prints its result.
func runSingle(ctx context.Context, a *app.App, do cluster.Job) error {
	s, err := cluster.OpenLoggedIn(a, nil)
	if err != nil {
		return err
	}
	defer s.Close()
	result, err := do(ctx, s)
	if err != nil {
		return err
	}
	for _, line := range result.Lines {
		if result.Pos == 0 {
			if err := s.Show(line.Object, line.Text); err != nil {
				return err
			}
		} else if s.Settings.JSON || !s.Settings.Quiet {
			s.ShowDone(line.Object, line.Text)
		}
	}
	noteAll(s, result.Notes)
	return result.Failed
}

func noteAll(s *cluster.Session, notes []string) {
	for _, text := range notes {
		s.Note("%s", text)
	}
}
