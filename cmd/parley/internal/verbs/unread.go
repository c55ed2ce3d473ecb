package verbs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
)

// Read marks belong to the account, and count on all its devices. What one device has printed is another matter: see inbox.

func unreadCommand(a *app.App) *cobra.Command {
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
			return runSingle(cmd.Context(), a, func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
				return cluster.JobResult{}, showUnread(ctx, s, name)
			})
		},
	}
	cmd.Flags().BoolVar(&show, "show", false, "print these messages, and mark them as read")
	return cmd
}

func typedUnread(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	return d.Run(countUnread(strings.TrimPrefix(strings.TrimSpace(c.Rest), "@")))
}

// markCommand makes parley mark read and parley mark unread.
func markCommand(mark func(string, uint64) cluster.Job) func(*app.App) *cobra.Command {
	return func(a *app.App) *cobra.Command {
		return &cobra.Command{
			Args: args(cobra.RangeArgs(1, 2)),
			RunE: func(cmd *cobra.Command, list []string) error {
				name := strings.TrimPrefix(list[0], "@")
				seq, err := parseSeq(append(list, "last")[1])
				if err := cmp.Or(cluster.CheckConversation(name), err); err != nil {
					return err
				}
				return runSingle(cmd.Context(), a, mark(name, seq))
			},
		}
	}
}

func markAllCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runSingle(cmd.Context(), a, markRead("", cluster.LastMessage))
		},
	}
}

// typedMark is \mark read|unread [CONV] [N].
func typedMark(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const how = `\mark unread or \mark read, then #ROOM or @NAME, then perhaps the number of a message`
	words := strings.Fields(c.Rest)
	if len(words) == 0 {
		return d.Invalid(c.Line, how)
	}
	move := map[string]func(string, uint64) cluster.Job{"read": markRead, "unread": markUnread}[words[0]]
	name, words := cutConversation(words[1:])
	seq, err := parseSeq(cmp.Or(strings.Join(words, " "), "last"))
	if name = cmp.Or(name, d.Conversation()); move == nil || name == "" || err != nil {
		return d.Invalid(c.Line, how)
	}
	return d.Run(move(name, seq))
}

// listUnread lists the conversation that is named, or else all with unread messages.
func listUnread(ctx context.Context, s *cluster.Session, name string) ([]chat.Summary, error) {
	if name != "" {
		c, err := s.Summary(ctx, name)
		if err == nil && chat.IsRoom(name) && !c.Member {
			err = problem.Refusal(0, "E_NOT_MEMBER", problem.Details{Name: name}).Local()
		}
		return []chat.Summary{c}, err
	}
	list, err := s.Conversations(ctx)
	list = slices.DeleteFunc(list, func(c chat.Summary) bool { return c.Unread == 0 })
	slices.SortFunc(list, func(a, b chat.Summary) int { return cmp.Compare(b.LastIndex, a.LastIndex) })
	return list, err
}

const nothingUnread = "nothing is unread"

func countUnread(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := listUnread(ctx, s, name)
		width := nameColumns(list)
		for _, c := range list {
			conv := format.Address(c.FullName())
			text := fmt.Sprintf("%-*s  %d unread", width, safe.Text(conv), c.Unread)
			if c.Mentions > 0 {
				text += ", " + format.Count(c.Mentions, "mention")
			}
			if c.Mentions >= chat.KeptNumbers {
				text += " or more"
			}
			r.Add(render.UnreadJSON{V: 1, T: "unread", Conv: conv, Unread: c.Unread, Mentions: c.Mentions, Read: c.Read, Last: c.Last}, text)
		}
		if len(list) == 0 {
			r.Notes = []string{nothingUnread}
		}
		return r, err
	}
}

// showUnread prints what is behind the read marks. A mark moves only when its messages are printed.
func showUnread(ctx context.Context, s *cluster.Session, name string) error {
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
		s.Warn(notMarked, cluster.MoveMarks(ctx, s.Link, event.ReadMarks{c.ID: c.Last}))
	}
	return nil
}

// markRead marks a conversation as read up to seq, or without a name all of them.
func markRead(name string, seq uint64) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := listUnread(ctx, s, name)
		if err != nil {
			return r, err
		}
		list = slices.DeleteFunc(list, func(c chat.Summary) bool { return c.Unread == 0 })
		moved := make([]cluster.JobResult, len(list))
		if err := cluster.Together(len(list), func(i int) (err error) {
			moved[i], err = moveMark(ctx, s, list[i], chat.MarkRead{Seq: cmp.Or(seq, list[i].Last)})
			return err
		}); err != nil {
			return r, err
		}
		for _, one := range moved {
			r.Lines, r.Pos = append(r.Lines, one.Lines...), max(r.Pos, one.Pos)
		}
		if r.Pos == 0 {
			r.Notes = []string{nothingUnread}
		}
		return r, nil
	}
}

// markUnread marks a conversation as unread from seq on.
func markUnread(name string, seq uint64) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		c, err := s.Summary(ctx, name)
		if err == nil && seq == cluster.LastMessage {
			var e event.Event
			e, err = s.LastReceived(ctx, name)
			seq = e.Seq
		}
		if err != nil {
			return cluster.JobResult{}, err
		}
		return moveMark(ctx, s, c, chat.MarkRead{Seq: seq - 1, Back: true})
	}
}

// moveMark moves the read mark of c, and says where it stands.
func moveMark(ctx context.Context, s *cluster.Session, c chat.Summary, cmd chat.MarkRead) (cluster.JobResult, error) {
	state, words, behind := "read", "read up to", uint64(0)
	if cmd.Back {
		state, words, behind = "unread", "unread from", 1
	}
	d := problem.Details{Name: c.FullName(), Seq: cmd.Seq + behind}
	if d.Seq > c.Last {
		return cluster.JobResult{}, problem.Refusal(0, "E_NO_SUCH_MESSAGE", d).Local()
	}
	cmd.In = chat.Where{ID: c.ID}
	reply, err := s.Decide(ctx, cmd, d)
	out := render.ReceiptJSON{V: 1, T: "receipt", State: state, Pos: uint64(reply.Pos.Index), Conv: format.Address(d.Name), Seq: reply.Result.Seq + behind}
	return cluster.Decided(reply, out, fmt.Sprintf("%s is %s message %d.", safe.Text(out.Conv), words, out.Seq)), err
}

const notMarked = "your other devices may still count these messages as unread"
