package verbs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// Commands address a conversation as alice, #ops, ada,bob (a group DM) or #ops:ID (an archived room whose name has been
// released). shellCommentHint is shown when the shell may have dropped an unquoted #ops as a comment.

const shellCommentHint = "for a room, write '#ops' in quotes or --room ops, because the shell treats #ops as a comment"

// withRoomFlag adds --room NAME as an alternative to a first argument of '#NAME', which a shell treats as a comment
// unless it is quoted.
func withRoomFlag(cmd *cobra.Command) *cobra.Command {
	room := cmd.Flags().String("room", "", "room `NAME`, as an alternative to the '#NAME' argument")
	all := func(list []string) []string {
		if !cmd.Flags().Changed("room") {
			return list
		}
		return append([]string{format.Room(*room)}, list...)
	}
	check := cmd.Args
	run := cmd.RunE
	complete := cmd.ValidArgsFunction
	cmd.Args = func(cmd *cobra.Command, list []string) error {
		err := check(cmd, all(list))
		if p := (*problem.Error)(nil); len(all(list)) == 0 && errors.As(err, &p) {
			p.Hint = shellCommentHint
		}
		return err
	}
	cmd.RunE = func(cmd *cobra.Command, list []string) error { return run(cmd, all(list)) }
	cmd.ValidArgsFunction = func(cmd *cobra.Command, list []string, begun string) ([]string, cobra.ShellCompDirective) {
		return complete(cmd, all(list), begun)
	}
	return cmd
}

// cutConversation splits off a first word that is #ROOM or @NAME.
func cutConversation(words []string) (name string, rest []string) {
	if len(words) == 0 || words[0] == "" || (words[0][0] != '#' && words[0][0] != '@') {
		return "", words
	}
	return format.Bare(words[0]), words[1:]
}

// checkRecipientArguments returns an error if a command's first arguments don't identify one conversation beyond doubt.
func checkRecipientArguments(list []string) error {
	return problem.OfRecipients(strings.Join(unquotedPrefix(list), " "), "")
}

// spellings returns the names that identify a conversation's events. For a room, these include a name with its ID,
// which survives a rename. An error explains why the room may produce no events.
func spellings(ctx context.Context, s *cluster.Session, name string) ([]string, error) {
	names := []string{s.WholeName(name)}
	if !chat.IsRoom(name) {
		return names, nil
	}
	list, err := listUnread(ctx, s, name)
	if room := list[0]; room.ID != 0 {
		names = append(names, fmt.Sprintf("%s:%d", room.Name, room.ID))
	}
	return names, err
}
