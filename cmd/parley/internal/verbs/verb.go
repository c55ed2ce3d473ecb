package verbs

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/linemode"
)

// verb is a row of the table: a single command, a verb of line mode, or both.
// TestEveryVerbIsComplete says what a row lacks.
type verb struct {
	// what follows "parley": the command's words in lower case, then its arguments
	use       string
	short     string     // its line in --help
	group     group      // where that line stands; a subcommand has none
	arguments []argument // for Tab and --room; nothing is offered behind the last one
	words     []string   // what Tab offers for argWord, and in line mode
	// makes the rest: flags, long help, the check of the arguments, and what it does
	command func(*app.App) *cobra.Command

	// as \help shows it. A row that does not begin with \ is only shown
	line      string
	help      string                                                    // what stands beside it there
	section   linemode.Section                                          // where it stands there
	typed     func(*linemode.Dialogue, linemode.Call) []linemode.Action // what it does in line mode
	multiline bool                                                      // the typed line may hold pasted line ends

	namesFollow bool // in line mode, Tab offers user groups and people behind the first of words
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
	groupOther          group = "Additional Commands:" // cobra prints it above those without a group
)

// argument is what a command expects in one place.
type argument uint8

const (
	argText argument = iota + 1 // any number of words
	argPerson
	argConversation  // alice, @alice, #ops or ada,bob
	argConversations // any number of them
	argRoom
	argNewRoom
	argRole   // in a room
	argNumber // of a message
	argEmoji
	argCustomEmoji
	argWord      // one of the row's words
	argPaths     // any number of files to send
	argHistories // any number of files
	argScheduled // the ID of a scheduled message or a reminder
	argUserGroup
	argPeople // any number of them
)

// commandWords matches a verb's use up to its arguments.
var commandWords = regexp.MustCompile(`^([a-z-]+( |$))*`)

// path is the words that name the single command, as in "room join". It is empty if there is none.
func (v verb) path() string { return strings.TrimSpace(commandWords.FindString(v.use)) }

// parent is the path of the command above; empty: parley itself.
func (v verb) parent() string {
	path := v.path()
	return path[:max(0, strings.LastIndexByte(path, ' '))]
}

// addCommands puts the single commands of the table below root.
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
	if lines := exampleUsage[v.path()]; len(lines) > 0 {
		cmd.Example = "  " + strings.Join(lines, "\n  ")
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

// LineMode returns the rows of the table that line mode has.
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

// offline marks the commands that do not talk to servers as a client: there is nothing to record.
const offline = "offline"

func isOffline(cmd *cobra.Command) bool { return cmd.Annotations[offline] != "" }

// ownServers marks the commands that find their servers themselves, and start --record when they have.
const ownServers = "own servers"

// runSingle does a job as a single command.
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
