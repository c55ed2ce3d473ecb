package verbs

import (
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/textinput"
)

// A command can identify a thread by the sequence number of its root message or of any reply.

// handleThreadLine handles \thread [#ROOM|@NAME] N [TEXT] and \also. Without arguments, both list recent messages with
// their numbers, except that \thread leaves the current thread if there is one.
func handleThreadLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	how := `\thread N shows a thread, and plain lines then go there; \thread N TEXT replies once`
	placement := chat.InThread
	if c.Verb == "also" {
		how = `\also N TEXT replies in the thread of message N, and shows the reply in the conversation too`
		placement = chat.InBoth
	}
	first, text := linemode.CutWord(strings.TrimLeft(c.Rest, " "))
	words := strings.Fields(first)
	if name, _ := cutConversation(words); name != "" {
		first, text = linemode.CutWord(strings.TrimLeft(text, " "))
		words = append(words, first)
	}
	m, _, ok := parseTypedMessage(d, words, 0)
	if !ok && placement == chat.InThread && !format.SameName(m.name, d.Conversation()) {
		d.Deselect(m.name)
	}
	switch {
	case m.name == "":
		return d.Invalid(c.Line, noConversationHint)
	case len(words) == 0 && d.Thread() != 0 && placement == chat.InThread:
		return d.LeaveThread()
	case len(words) == 0:
		return d.Run(listNumberedMessages(d, how))
	case !ok, text == "" && placement == chat.InBoth:
		return d.Invalid(c.Line, how)
	case text != "" && textinput.CheckBody(text) != nil:
		return d.Refuse(textinput.CheckBody(text))
	case m.seq == cluster.LastMessage && m.root == 0 && d.HasPendingSends():
		// While a send is pending, "last" would select the message before it. That matters only outside a thread,
		// because inside one, any message resolves to the same thread.
		return d.Refuse(errLastMessagePending)
	default:
		return d.OpenThread(m.name, text, placement, func(ctx context.Context, s *cluster.Session) (uint64, error) {
			_, seq, err := m.find(ctx, s)
			return seq, err
		})
	}
}

func follow(m messageRef) cluster.Job   { return setFollowing(m, false) }
func unfollow(m messageRef) cluster.Job { return setFollowing(m, true) }

// handleFollowLine handles \follow and \unfollow. Without arguments, they apply to the current thread.
func handleFollowLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	stop := c.Verb == "unfollow"
	if strings.TrimSpace(c.Rest) == "" && d.Thread() != 0 {
		return d.Run(setFollowing(messageRef{name: d.Conversation(), seq: d.Thread()}, stop))
	}
	return runOnMessage(d, c, "", func(m messageRef, _ []string) cluster.Job { return setFollowing(m, stop) })
}

func setFollowing(m messageRef, stop bool) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		in, seq, err := m.find(ctx, s)
		if err != nil {
			return cluster.JobResult{}, err
		}
		root, reply, err := cluster.InThread(seq, func(root uint64) (replica.Reply, error) {
			return s.SubmitAndWait(ctx, chat.Follow{In: in, Seq: root, Stop: stop}, problem.Details{Name: in.Name, Seq: root})
		})
		state := "followed"
		text := "You are following thread %d in %s."
		if stop {
			state = "unfollowed"
			text = "You are no longer following thread %d in %s."
		}
		receipt := render.ReceiptJSON{V: 1, T: "receipt", State: state, Pos: uint64(reply.Pos.Index),
			Conv: format.Address(in.Name), Thread: root}
		return cluster.CommittedResult(reply, receipt, fmt.Sprintf(text, root, s.Painter().Address(in.Name))), err
	}
}

// markThread returns a job that marks a thread as read up to reply seq, or entirely if seq is cluster.LastMessage.
func markThread(name string, root, seq uint64) cluster.Job {
	if seq == cluster.LastMessage {
		seq = math.MaxInt64
	}
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		in := chat.ParseWhere(s.WholeName(name))
		root, reply, err := cluster.InThread(root, func(root uint64) (replica.Reply, error) {
			return s.SubmitAndWait(ctx, chat.MarkThread{In: in, Root: root, Seq: seq},
				problem.Details{Name: in.Name, Seq: root})
		})
		if reply.Result.Seq == 0 {
			return cluster.JobResult{Notes: []string{fmt.Sprintf(
				"you do not follow thread %d, so nothing in it is unread", root,
			)}}, err
		}
		receipt := render.ReceiptJSON{V: 1, T: "receipt", State: "read", Pos: uint64(reply.Pos.Index),
			Conv: format.Address(in.Name),
			Seq:  reply.Result.Seq, Thread: root}
		return cluster.CommittedResult(reply, receipt, fmt.Sprintf("Marked thread %d in %s as read up to message %d.",
			root, s.Painter().Address(in.Name), receipt.Seq)), err
	}
}

// markThreadUnread returns a job that marks a thread as unread from reply seq, or from the last message by another
// user. If the message is not a thread reply, it marks the conversation instead.
func markThreadUnread(name string, root, seq uint64) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		var e event.Event
		if seq == cluster.LastMessage {
			e, err = s.LastOf(ctx, name, root, "from others", func(e *event.Event) bool {
				return !e.Own() && !e.Unsent()
			})
		} else {
			e, err = s.MessageToAnswer(ctx, name, seq)
		}
		// A reply that also appears in the conversation counts as read once the conversation's read mark passes it, so
		// move that mark too.
		if err == nil && e.Placement != chat.InThread {
			r, err = markUnread(name, e.Seq)(ctx, s)
		}
		if err != nil || e.Root() == 0 {
			return r, err
		}
		back := chat.MarkThread{In: chat.Where{ID: e.Conversation}, Root: e.Root(), Seq: e.Seq - 1, Back: true}
		reply, err := s.SubmitAndWait(ctx, back, problem.Details{Name: name, Seq: e.Root()})
		text := fmt.Sprintf("Marked thread %d in %s as unread from message %d.", e.Root(), s.Painter().Address(name), e.Seq)
		receipt := render.ReceiptJSON{V: 1, T: "receipt", State: "unread", Pos: uint64(reply.Pos.Index),
			Conv: format.Address(name), Seq: e.Seq, Thread: e.Root()}
		both := cluster.CommittedResult(reply, receipt, text)
		both.UnreadFrom = r.UnreadFrom
		return both, err
	}
}

// markAllThreads marks all threads with unread replies as read, and returns how many there were.
func markAllThreads(ctx context.Context, s *cluster.Session) (int, error) {
	roots, err := s.UnreadThreadRoots(ctx, 0)
	if err != nil {
		return 0, err
	}
	marks := event.ThreadMarks{}
	for _, e := range roots {
		marks[event.MessageID{Conversation: e.Conversation, Seq: e.Seq}] = e.Activity.LastReply
	}
	return len(marks), cluster.MoveThreadMarks(ctx, s.Link, marks)
}

// showUnreadThreads prints the unread replies to the given root messages and marks them as read.
func showUnreadThreads(ctx context.Context, s *cluster.Session, roots []event.Event) error {
	for _, e := range roots {
		shown, err := printHistory(ctx, s,
			replica.History{Conversation: e.Conversation, Root: e.Seq, After: e.Activity.Read}, 0)
		if err != nil {
			return err
		}
		s.Warn(notMarked, cluster.MoveThreadMarks(ctx, s.Link, event.ThreadMarks{}.With(shown...)))
	}
	return nil
}

func threadsCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `List the first message of each followed thread that has unread replies, most
recently active first. You automatically follow threads that you start, reply to
or are mentioned in.

To read a thread, run parley history CONV --thread NUMBER. To mark it as read,
run parley mark read CONV --thread NUMBER.`,
	}
	all := cmd.Flags().Bool("all", false, "include threads with no unread replies")
	return withLimit(defaultThreadLimit, cmd, func(cmd *cobra.Command, _ []string, limit int) error {
		return runSingle(cmd.Context(), a, listThreads(*all, limit))
	})
}

// defaultThreadLimit is the default number of threads listed.
const defaultThreadLimit = 50

func handleThreadsLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	word := strings.TrimSpace(c.Rest)
	if word != "" && word != "all" {
		return d.Invalid(c.Line, `\threads lists the threads with new replies, and \threads all lists every thread you follow`)
	}
	return d.Run(listThreads(word == "all", defaultThreadLimit))
}

func listThreads(all bool, limit int) cluster.Job {
	fits := cluster.HasUnreadReplies
	none := "There are no new replies in the threads you follow."
	if all {
		fits = nil
		none = "You are not following any threads."
	}
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := s.ListMessages(ctx, replica.ListMessages{Kind: replica.FollowedThreads, Unread: !all}, limit, fits)
		p := s.Painter()
		r.AddMessages(p, list)
		for i := range list {
			// Human-readable output already shows this on its own line.
			if text := render.ActivityText(&list[i]); text != "" && !p.HumanReadable {
				r.Lines[i].Text += "  [" + text + "]"
			}
		}
		if len(list) == 0 {
			r.Notes = []string{none}
		}
		return r, err
	}
}
