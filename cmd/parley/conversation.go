package main

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"
)

// How commands name a conversation: alice, #ops, or #ops:ID for an archived room, whose own name is free.

const shellComment = "a shell takes #ops for a comment: write '#ops' or --room ops"

// withRoomFlag lets --room NAME stand for a first argument '#NAME', which a shell takes for a comment unless it is quoted.
func withRoomFlag(cmd *cobra.Command) *cobra.Command {
	room := cmd.Flags().String("room", "", "the room `NAME`, in place of the argument '#NAME'")
	all := func(list []string) []string {
		if !cmd.Flags().Changed("room") {
			return list
		}
		return append([]string{roomName(*room)}, list...)
	}
	check, run, complete := cmd.Args, cmd.RunE, cmd.ValidArgsFunction
	cmd.Args = func(cmd *cobra.Command, list []string) error {
		err := check(cmd, all(list))
		if p := (*problem)(nil); len(all(list)) == 0 && errors.As(err, &p) {
			p.hint += "; " + shellComment
		}
		return err
	}
	cmd.RunE = func(cmd *cobra.Command, list []string) error { return run(cmd, all(list)) }
	cmd.ValidArgsFunction = func(cmd *cobra.Command, list []string, begun string) ([]string, cobra.ShellCompDirective) {
		return complete(cmd, all(list), begun)
	}
	return cmd
}

// runSingle does a job as a command of the shell.
func runSingle(ctx context.Context, a *app, do job) error {
	s, err := openLoggedIn(a, nil)
	if err != nil {
		return err
	}
	defer s.close()
	result, err := do(ctx, s)
	if err != nil {
		return err
	}
	for _, line := range result.lines {
		if result.pos == 0 {
			if err := s.show(line.object, line.text); err != nil {
				return err
			}
		} else if s.settings.json || !s.settings.quiet {
			s.told(line.object, line.text)
		}
	}
	for _, text := range result.notes {
		s.note("%s", text)
	}
	return nil
}

// cutConversation splits off a first word that is #ROOM or @NAME.
func cutConversation(words []string) (name string, rest []string) {
	if len(words) == 0 || words[0][0] != '#' && words[0][0] != '@' {
		return "", words
	}
	return strings.TrimPrefix(words[0], "@"), words[1:]
}
