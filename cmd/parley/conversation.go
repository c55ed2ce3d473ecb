package main

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
)

// How conversations are named and asked about. A name is alice, #ops, or #ops:ID for an archived room, whose own name is free.

// roomName adds the # that may be left out where only a room can be meant.
func roomName(name string) string { return "#" + strings.TrimPrefix(name, "#") }

// address is a conversation as prompts and JSON name it: @alice or #ops.
func address(name string) string {
	if chat.IsRoom(name) {
		return name
	}
	return "@" + name
}

// checkConversation refuses what can name neither an account nor a room.
func checkConversation(name string) error {
	if !goodName(strings.TrimPrefix(chat.ParseWhere(name).Name, "#")) {
		return refusal(0, "E_BAD_NAME", details{name: name}).local()
	}
	return nil
}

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

// A job is what a command of the shell and its short form in line mode have in common.
type job func(context.Context, *seat) (jobResult, error)

// jobResult is what a job has to tell.
type jobResult struct {
	lines []jobLine
	notes []string // what is not data
	pos   uint64   // of the command that the cluster decided; 0: the job only read
}

// jobLine is one line of a result.
type jobLine struct {
	object any    // for --json
	text   string // for people; empty: nothing
}

// add appends a line.
func (r *jobResult) add(object any, text string) {
	r.lines = append(r.lines, jobLine{object, text})
}

// addMessages appends messages with their numbers.
func (r *jobResult) addMessages(p painter, list []event) {
	for i := range list {
		r.add(eventShape(&list[i]), p.historyLine(&list[i]))
	}
}

// decidedAs is the result of a command that the cluster has applied.
func decidedAs(reply replica.Reply, object any, text string) jobResult {
	return jobResult{lines: []jobLine{{object, text}}, pos: uint64(reply.Pos.Index)}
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

// query is ask, with the details that a refusal may name.
func (s *seat) query(ctx context.Context, q replica.Query, d details) (replica.Reply, error) {
	reply, err := s.ask(ctx, q)
	if err != nil && reply.Code != "" {
		if reply.Why != "" {
			d.why = errors.New(reply.Why)
		}
		err = refusal(reply.Class, reply.Code, d)
	}
	return reply, err
}

// listing asks about conversations, or about the one that is named.
func (s *seat) listing(ctx context.Context, q replica.Query, name string) (*replica.Listing, error) {
	reply, err := s.query(ctx, q, details{name: name})
	if err == nil && (reply.Listing == nil || len(reply.Listing.Conversations) == 0 && (name != "" || reply.Listing.More)) {
		err = &problem{exit: exitProtocol, text: "the server's answer lists no conversation"}
	}
	return reply.Listing, err
}

// summary says how one conversation stands.
func (s *seat) summary(ctx context.Context, name string) (chat.Summary, error) {
	if err := checkConversation(name); err != nil {
		return chat.Summary{}, err
	}
	l, err := s.listing(ctx, replica.ListConversations{Only: chat.ParseWhere(name)}, name)
	switch {
	case hasCode(err, "E_NO_SUCH_MESSAGE"): // nothing was said yet
		return chat.Summary{Name: name, Member: true}, nil
	case err != nil:
		return chat.Summary{}, err
	}
	return l.Conversations[0], nil
}

// conversations lists the account's direct conversations and the rooms that it is a member of.
func (s *seat) conversations(ctx context.Context) ([]chat.Summary, error) {
	return s.allPages(ctx, func(last chat.Summary) replica.Query { return replica.ListConversations{After: last.ID} })
}

func (s *seat) allPages(ctx context.Context, after func(chat.Summary) replica.Query) (all []chat.Summary, _ error) {
	for last := (chat.Summary{}); ; last = all[len(all)-1] {
		l, err := s.listing(ctx, after(last), "")
		if err != nil {
			return nil, err
		}
		if all = append(all, l.Conversations...); !l.More {
			return all, nil
		}
	}
}

// cutConversation splits off a first word that is #ROOM or @NAME.
func cutConversation(words []string) (name string, rest []string) {
	if len(words) == 0 || words[0][0] != '#' && words[0][0] != '@' {
		return "", words
	}
	return strings.TrimPrefix(words[0], "@"), words[1:]
}
