package verbs

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// Read marks are stored in the account and apply to all its devices. They are separate from the profile's inbox, which
// tracks what one device has printed.

func unreadCommand(a *app.App) *cobra.Command {
	var show bool
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Count the messages and mentions that you have not read on any device. The most
recently active conversation is listed first.

Messages are marked as read by line mode and by the read and mark commands, but
not by watch, history or search.

The counts match the terminal UI and the web app. They exclude deleted messages
and thread replies in rooms. If you have set a conversation's notifications to
"mentions" or "nothing", only mentions are counted. A note shows how many
followed threads have unread replies.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			name := format.Bare(strings.Join(list, ""))
			if !show {
				return runSingle(cmd.Context(), a, countUnread(name, "parley threads", nil))
			}
			return runSingle(cmd.Context(), a, func(
				ctx context.Context, s *cluster.Session,
			) (cluster.JobResult, error) {
				if err := showUnread(ctx, s, name); err != nil {
					return cluster.JobResult{}, err
				}
				return cluster.JobResult{}, printUnseenPrivate(ctx, s, name, false)
			})
		},
	}
	cmd.Flags().BoolVar(&show, "show", false, "show the unread messages and mark them as read")
	return cmd
}

func handleUnreadLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	return d.Run(countUnread(format.Bare(strings.TrimSpace(c.Rest)), `\threads`, d.ShownReplies()))
}

// markCommand creates "parley mark read" or "parley mark unread".
func markCommand(mark func(string, uint64) cluster.Job) func(*app.App) *cobra.Command {
	return func(a *app.App) *cobra.Command {
		return &cobra.Command{
			Args: args(cobra.RangeArgs(1, 2)),
			RunE: func(cmd *cobra.Command, list []string) error {
				name := format.Bare(list[0])
				seq, err := parseSeq(append(list, "last")[1])
				if err := cmp.Or(cluster.CheckConversation(name), err); err != nil {
					return err
				}
				return runSingle(cmd.Context(), a, withValidAddress(name, mark(name, seq)))
			},
		}
	}
}

// markReadCommand creates "parley mark read", which can also mark a thread.
func markReadCommand(a *app.App) *cobra.Command {
	var thread messageFlag
	cmd := markCommand(func(name string, seq uint64) cluster.Job {
		if !thread.isSet() {
			return markRead(name, seq)
		}
		return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
			root, err := thread.resolve(ctx, s, name, "")
			if err != nil {
				return cluster.JobResult{}, err
			}
			return markThread(name, root, seq)(ctx, s)
		}
	})(a)
	cmd.Flags().Var(&thread, "thread", "mark the thread of message `NUMBER` (or last) instead of the conversation")
	return cmd
}

func markAllCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runSingle(cmd.Context(), a, markAll)
		},
	}
}

// markAll marks every conversation and every thread as read.
func markAll(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
	r, err := markRead("", cluster.LastMessage)(ctx, s)
	if err != nil {
		return r, err
	}
	n, err := markAllThreads(ctx, s)
	if n > 0 {
		r.Notes = []string{"Marked " + format.Count(n, "thread") + " as read."}
	}
	return r, err
}

// handleMarkLine handles \mark read|unread [CONV] [N]. Inside a thread, "\mark read" and "\mark unread [N]" apply to
// the thread.
func handleMarkLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const how = `\mark unread or \mark read, then #ROOM or @NAME, then perhaps the number of a message`
	words := strings.Fields(c.Rest)
	if len(words) == 0 {
		return d.Invalid(c.Line, how)
	}
	if slices.Equal(words, []string{"read"}) && d.Thread() != 0 {
		return d.Run(markThread(d.Conversation(), d.Thread(), cluster.LastMessage))
	}
	verb := words[0]
	move := map[string]func(string, uint64) cluster.Job{"read": markRead, "unread": markUnread}[verb]
	name, words := cutConversation(words[1:])
	seq, err := parseSeq(cmp.Or(strings.Join(words, " "), "last"))
	inThread := name == "" && d.Thread() != 0
	if name = cmp.Or(name, d.Conversation()); move == nil || name == "" || err != nil {
		return d.Invalid(c.Line, how)
	}
	if inThread && verb == "unread" {
		return d.Run(markThreadUnread(name, d.Thread(), seq))
	}
	return d.Run(move(name, seq))
}

// listUnread returns the named conversation, or all conversations with unread messages if name is empty.
func listUnread(ctx context.Context, s *cluster.Session, name string) ([]chat.Summary, error) {
	list, err := listNamedOrAll(ctx, s, name)
	return slices.DeleteFunc(list, func(c chat.Summary) bool { return name == "" && c.Unread == 0 }), err
}

// listNamedOrAll returns the named conversation, or all conversations if name is empty, most recently active first.
func listNamedOrAll(ctx context.Context, s *cluster.Session, name string) ([]chat.Summary, error) {
	if name != "" {
		c, err := s.Summary(ctx, name)
		if err == nil && chat.IsRoom(name) && !c.Member {
			err = problem.Refusal(0, "E_NOT_MEMBER", problem.Details{Name: name}).Local()
		}
		return []chat.Summary{c}, err
	}
	list, err := s.Conversations(ctx)
	slices.SortFunc(list, func(a, b chat.Summary) int { return cmp.Compare(b.LastIndex, a.LastIndex) })
	return list, err
}

const nothingUnread = "You have no unread messages."

// unreadFor returns a conversation's unread count without thread replies, which are counted in their threads.
func unreadFor(c chat.Summary) uint64 { return c.Unread - c.UnreadReplies }

// countUnread returns a job that counts the unread messages in one conversation, or in all if name is empty. threads is
// the command to suggest for listing unread threads.
func countUnread(name, threads string, seen attention.Replies) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, signs, err := listWithBadges(ctx, s, name, seen)
		if err != nil {
			return r, err
		}
		p := s.Painter()
		isListed := func(sign attention.Badge) bool { return name != "" || sign.IsUnread() }
		width := 0
		news := 0
		for i, c := range list {
			news += signs[i].Threads
			if isListed(signs[i]) {
				width = max(width, overview.Width(p.Address(c.FullName())))
			}
		}
		for i, c := range list {
			if isListed(signs[i]) {
				object := render.UnreadJSON{V: 1, T: "unread", Conv: format.Address(c.FullName()),
					Unread: uint64(signs[i].Unread), Mentions: uint64(signs[i].Mentions),
					Read: c.Read, Last: c.Last, UnreadReplies: c.UnreadReplies}
				r.Add(object, overview.Pad(p.Address(c.FullName()), width)+"  "+countsText(signs[i]))
			}
		}
		if news > 0 {
			r.Notes = []string{fmt.Sprintf("new replies in %s that you follow; run %s",
				format.Count(news, "thread"), s.Complete(threads))}
		} else if len(r.Lines) == 0 {
			r.Notes = []string{nothingUnread}
		}
		return r, nil
	}
}

func countsText(sign attention.Badge) string {
	text := fmt.Sprintf("%d unread", sign.Unread)
	if sign.Mentions > 0 {
		text += ", " + format.Count(sign.Mentions, "mention")
	}
	if sign.Mentions >= chat.MaxRememberedSeqs {
		text += " or more"
	}
	if sign.Added {
		text += " (you were added)"
	}
	if sign.Muted {
		text += " (muted)"
	}
	return text
}

// listWithBadges is like listNamedOrAll, but also returns each conversation's unread badge.
func listWithBadges(
	ctx context.Context, s *cluster.Session, name string, seen attention.Replies,
) ([]chat.Summary, []attention.Badge, error) {
	list, err := listNamedOrAll(ctx, s, name)
	if err != nil {
		return nil, nil, err
	}
	signs, err := s.Badges(ctx, list, seen)
	return list, signs, err
}

// conversationFilter returns the ID of the named conversation in list, or 0 (all conversations) if name is empty.
func conversationFilter(name string, list []chat.Summary) chat.ConversationID {
	if name == "" {
		return 0
	}
	return cmp.Or(list[0].ID, math.MaxInt64) // no messages yet: match nothing
}

// showUnread prints the messages after the read marks. A mark moves only after its messages have been printed.
func showUnread(ctx context.Context, s *cluster.Session, name string) error {
	list, signs, err := listWithBadges(ctx, s, name, nil)
	if err != nil {
		return err
	}
	roots, err := s.UnreadThreadRoots(ctx, conversationFilter(name, list))
	if err != nil {
		return err
	}
	threads := event.MarksOf(roots)
	for i, c := range slices.Backward(list) {
		if c.Unread == 0 || (name == "" && !signs[i].IsUnread()) {
			continue
		}
		shown, err := s.Messages(ctx, replica.History{Conversation: c.ID, After: c.Read,
			WithoutReplies: c.Mentions == 0}, int(c.Last-c.Read))
		// Omit thread replies, except for mentions that showUnreadThreads won't print. Moving the conversation's read
		// mark also clears those mentions.
		shown = slices.DeleteFunc(shown, func(e event.Event) bool {
			return e.Placement == chat.InThread && (!e.IsMention() || threads.Unread(&e))
		})
		if err := cmp.Or(err, printMessages(s, s.Painter(), shown)); err != nil {
			return err
		}
		s.Warn(notMarked, cluster.MoveMarks(ctx, s.Link, event.ReadMarks{c.ID: c.Last}.With(shown...)))
	}
	return showUnreadThreads(ctx, s, roots)
}

// markRead returns a job that marks a conversation as read up to seq, or all conversations if name is empty.
func markRead(name string, seq uint64) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := listNamedOrAll(ctx, s, name)
		if err != nil {
			return r, err
		}
		s.AcceptRooms(ctx, list...)
		list = slices.DeleteFunc(list, func(c chat.Summary) bool { return c.Unread == 0 })
		moved := make([]cluster.JobResult, len(list))
		if err := cluster.RunConcurrently(len(list), func(i int) (err error) {
			moved[i], err = moveMark(ctx, s, list[i], chat.MarkRead{Seq: cmp.Or(seq, list[i].Last)})
			return err
		}); err != nil {
			return r, err
		}
		for _, one := range moved {
			r.Lines = append(r.Lines, one.Lines...)
			r.Pos = max(r.Pos, one.Pos)
		}
		if r.Pos == 0 {
			r.Notes = []string{nothingUnread}
		}
		return r, nil
	}
}

// markUnread returns a job that marks a conversation as unread starting at seq.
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
		r, err := moveMark(ctx, s, c, chat.MarkRead{Seq: seq - 1, Back: true})
		if err == nil {
			// The read marker has moved, so the command has succeeded even if a muted conversation gets no indicator.
			_ = s.ShowAsUnread(ctx, c.ID, min(seq-1, c.Read))
		}
		r.UnreadFrom = event.MessageID{Conversation: c.ID, Seq: seq}
		return r, err
	}
}

// moveMark moves a conversation's read marker and describes its new position.
func moveMark(ctx context.Context, s *cluster.Session, c chat.Summary, cmd chat.MarkRead) (cluster.JobResult, error) {
	state := "read"
	words := "read up to"
	behind := uint64(0)
	if cmd.Back {
		state = "unread"
		words = "unread from"
		behind = 1
	}
	d := problem.Details{Name: c.FullName(), Seq: cmd.Seq + behind}
	if d.Seq > c.Last {
		return cluster.JobResult{}, problem.Refusal(0, "E_NO_SUCH_MESSAGE", d).Local()
	}
	cmd.In = chat.Where{ID: c.ID}
	reply, err := s.SubmitAndWait(ctx, cmd, d)
	out := render.ReceiptJSON{V: 1, T: "receipt", State: state, Pos: uint64(reply.Pos.Index),
		Conv: format.Address(d.Name), Seq: reply.Result.Seq + behind}
	return cluster.CommittedResult(reply, out,
		fmt.Sprintf("Marked %s as %s message %d.", s.Painter().Address(d.Name), words, out.Seq)), err
}

const notMarked = "your other devices may still count these messages as unread"
