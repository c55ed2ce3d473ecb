package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
)

// Read marks belong to the account, and count on all its devices. What one device has printed is another matter: see inbox.

func unreadCommand(a *app) *cobra.Command {
	var show bool
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Count the messages that you have read on none of your devices, and those of them that mention you.
The conversation with the newest message comes first.

parley read, line mode and parley mark move the read mark. parley watch, history and search do not.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			name := strings.TrimPrefix(strings.Join(list, ""), "@")
			if !show {
				return runSingle(cmd.Context(), a, countUnread(name))
			}
			return runSingle(cmd.Context(), a, func(ctx context.Context, s *seat) (jobResult, error) {
				return jobResult{}, showUnread(ctx, s, name)
			})
		},
	}
	cmd.Flags().BoolVar(&show, "show", false, "print these messages, and mark them as read")
	return cmd
}

func typedUnread(d *dialogue, c verbCall) []act {
	return d.run(countUnread(strings.TrimPrefix(strings.TrimSpace(c.rest), "@")))
}

// markCommand makes parley mark read and parley mark unread.
func markCommand(mark func(string, uint64) job) func(*app) *cobra.Command {
	return func(a *app) *cobra.Command {
		return &cobra.Command{
			Args: args(cobra.RangeArgs(1, 2)),
			RunE: func(cmd *cobra.Command, list []string) error {
				name := strings.TrimPrefix(list[0], "@")
				seq, err := parseSeq(append(list, "last")[1])
				if err := cmp.Or(checkConversation(name), err); err != nil {
					return err
				}
				return runSingle(cmd.Context(), a, mark(name, seq))
			},
		}
	}
}

func markAllCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runSingle(cmd.Context(), a, markRead("", lastMessage))
		},
	}
}

// typedMark is \mark read|unread [CONV] [N].
func typedMark(d *dialogue, c verbCall) []act {
	const how = `\mark unread or \mark read, then #ROOM or @NAME, then perhaps the number of a message`
	words := strings.Fields(c.rest)
	if len(words) == 0 {
		return d.invalid(c.line, how)
	}
	move := map[string]func(string, uint64) job{"read": markRead, "unread": markUnread}[words[0]]
	name, words := cutConversation(words[1:])
	seq, err := parseSeq(cmp.Or(strings.Join(words, " "), "last"))
	if name = cmp.Or(name, d.conversation()); move == nil || name == "" || err != nil {
		return d.invalid(c.line, how)
	}
	return d.run(move(name, seq))
}

// listUnread lists the conversation that is named, or else all with unread messages.
func listUnread(ctx context.Context, s *seat, name string) ([]chat.Summary, error) {
	if name != "" {
		c, err := s.summary(ctx, name)
		if err == nil && chat.IsRoom(name) && !c.Member {
			err = refusal(0, "E_NOT_MEMBER", details{name: name}).local()
		}
		return []chat.Summary{c}, err
	}
	list, err := s.conversations(ctx)
	list = slices.DeleteFunc(list, func(c chat.Summary) bool { return c.Unread == 0 })
	slices.SortFunc(list, func(a, b chat.Summary) int { return cmp.Compare(b.LastIndex, a.LastIndex) })
	return list, err
}

const nothingUnread = "nothing is unread"

func countUnread(name string) job {
	return func(ctx context.Context, s *seat) (r jobResult, _ error) {
		list, err := listUnread(ctx, s, name)
		width := nameColumns(list)
		for _, c := range list {
			conv := address(c.FullName())
			text := fmt.Sprintf("%-*s  %d unread", width, safe(conv), c.Unread)
			if c.Mentions > 0 {
				text += ", " + counted(c.Mentions, "mention")
			}
			if c.Mentions >= chat.KeptNumbers {
				text += " or more"
			}
			r.add(jsonUnread{1, "unread", conv, c.Unread, c.Mentions, c.Read, c.Last}, text)
		}
		if len(list) == 0 {
			r.notes = []string{nothingUnread}
		}
		return r, err
	}
}

// showUnread prints what is behind the read marks. A mark moves only when its messages are printed.
func showUnread(ctx context.Context, s *seat, name string) error {
	list, err := listUnread(ctx, s, name)
	if err != nil {
		return err
	}
	for _, c := range slices.Backward(list) {
		if c.Unread == 0 {
			continue
		}
		if err := printHistory(ctx, s, replica.History{Conversation: c.ID, After: c.Read}, int(c.Last-c.Read)); err != nil {
			return err
		}
		s.warn(notMarked, moveMarks(ctx, s.link, readMarks{c.ID: c.Last}))
	}
	return nil
}

// markRead marks a conversation as read up to seq, or without a name all of them.
func markRead(name string, seq uint64) job {
	return func(ctx context.Context, s *seat) (r jobResult, _ error) {
		list, err := listUnread(ctx, s, name)
		if err != nil {
			return r, err
		}
		for _, c := range list {
			if c.Unread == 0 {
				continue
			}
			one, err := moveMark(ctx, s, c, chat.MarkRead{Seq: cmp.Or(seq, c.Last)})
			if err != nil {
				return r, err
			}
			r.lines, r.pos = append(r.lines, one.lines...), one.pos
		}
		if r.pos == 0 {
			r.notes = []string{nothingUnread}
		}
		return r, nil
	}
}

// markUnread marks a conversation as unread from seq on.
func markUnread(name string, seq uint64) job {
	return func(ctx context.Context, s *seat) (jobResult, error) {
		c, err := s.summary(ctx, name)
		if err == nil && seq == lastMessage {
			var e event
			e, err = s.lastReceived(ctx, name)
			seq = e.Seq
		}
		if err != nil {
			return jobResult{}, err
		}
		return moveMark(ctx, s, c, chat.MarkRead{Seq: seq - 1, Back: true})
	}
}

// moveMark moves the read mark of c, and says where it stands.
func moveMark(ctx context.Context, s *seat, c chat.Summary, cmd chat.MarkRead) (jobResult, error) {
	state, words, behind := "read", "read up to", uint64(0)
	if cmd.Back {
		state, words, behind = "unread", "unread from", 1
	}
	d := details{name: c.FullName(), seq: cmd.Seq + behind}
	if d.seq > c.Last {
		return jobResult{}, refusal(0, "E_NO_SUCH_MESSAGE", d).local()
	}
	cmd.In = chat.Where{ID: c.ID}
	reply, err := s.decide(ctx, cmd, d)
	out := jsonReceipt{V: 1, T: "receipt", State: state, Pos: uint64(reply.Pos.Index), Conv: address(d.name), Seq: reply.Result.Seq + behind}
	return decidedAs(reply, out, fmt.Sprintf("%s is %s message %d.", safe(out.Conv), words, out.Seq)), err
}

const notMarked = "your other devices may still count these messages as unread"
