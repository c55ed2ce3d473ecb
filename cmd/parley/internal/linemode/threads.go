package linemode

import (
	"context"
	"fmt"
	"slices"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
)

// The prompt can stand in a thread of its conversation. Plain lines are then replies there.

// thread is where replies go. The zero value is the conversation itself.
type thread struct {
	in    string // the conversation
	root  uint64
	quote *event.Quote // of the root

	replyTo uint64 // outside a thread: see Command.ReplyTo
}

// place makes a message a reply in the thread, if there is one.
func (t thread) place(l pendingSend, placement chat.Placement) pendingSend {
	if t.root != 0 {
		l.replyTo = t.root
		l.quote = t.quote
		l.placement = placement
	}
	return l
}

// followRoot keeps a text that was edited, taken back or erased from being printed again with each reply.
func (d *Dialogue) followRoot(e *event.Event) {
	t := &d.thread
	switch {
	case t.root == 0 || e.Former || !format.SameName(e.Peer(), t.in):
	case e.Kind == event.KindEdit && e.Seq == t.root:
		t.quote = e.AsQuote()
	case e.Erased && (e.Kind == event.KindMembership || (e.Seq <= t.root && t.root <= e.To)):
		t.quote = nil
	}
}

// shownReplies is how many replies somebody gets who enters a thread.
const shownReplies = 20

// Thread is the root of the thread that plain lines go to; 0: they go to the conversation itself.
func (d *Dialogue) Thread() uint64 { return d.thread.root }

// LeaveThread has plain lines go to the conversation again.
func (d *Dialogue) LeaveThread() []Action {
	d.thread = thread{}
	return nil
}

// OpenThread looks up the thread of the message that find gives. It sends a text there once. Without a text it shows
// the thread, and plain lines go there from then on.
func (d *Dialogue) OpenThread(
	name, text string, placement chat.Placement, find func(context.Context, *cluster.Session) (uint64, error),
) []Action {
	var t cluster.Thread
	return d.work(runJob{
		func(ctx context.Context, s *cluster.Session) (_ cluster.JobResult, err error) {
			q := replica.History{With: name, Latest: true}
			if q.Root, err = find(ctx, s); err == nil {
				t, err = s.Thread(ctx, q, shownReplies)
			}
			if err == nil && t.Erased && text != "" {
				err = &problem.Error{Exit: exit.Data, Code: string(chat.NoSuchMessage), Text: t.RootErased()}
			}
			if err == nil && t.Messages[0].Seq != t.Root && !t.Erased { // it was said before the account joined
				err = problem.Refusal(0, "E_NO_SUCH_MESSAGE", problem.Details{Name: name, Seq: t.Root}).Local()
			}
			return cluster.JobResult{}, err
		},
		func(d *Dialogue) []Action {
			if t.Erased {
				return append([]Action{note{t.RootErased()}}, d.pastLines(t.Messages)...)
			}
			root := &t.Messages[0]
			to := root.Peer()
			uid := recipient(root)
			if format.IsClosedGroup(to) {
				return d.closedThread(t, text)
			}
			if format.SameName(to, d.to) && d.toUID != 0 {
				uid = d.toUID
			}
			found := thread{in: to, root: t.Root, quote: root.AsQuote()}
			if text != "" {
				return d.submit(found.place(pendingSend{to: to, uid: uid, body: text}, placement))
			}
			d.to = to
			d.toUID = uid
			d.gone = ""
			d.thread = found
			return d.showThread(t)
		},
	})
}

// closedThread refuses a text for a thread of a closed group. Without a text it shows the thread, and the
// prompt stays out of it.
func (d *Dialogue) closedThread(t cluster.Thread, text string) []Action {
	address := t.Messages[0].Peer()
	closed := problem.ClosedGroup(address).Local()
	if text != "" {
		return append(d.failure(closed, ""), d.unsaid(address, text)...)
	}
	return append(d.pastLines(t.Messages), d.hint("%s", safe.Text(closed.Text))...)
}

// recipient is Send.ToUID for the conversation of a message.
func recipient(e *event.Event) chat.UID {
	if e.Members[1] == e.Me && !e.InRoom() {
		return chat.UID(e.Members[0])
	}
	return chat.UID(e.Members[1])
}

func (d *Dialogue) showThread(t cluster.Thread) []Action {
	d.paint.Thread = t.Root
	defer func() { d.paint.Thread = 0 }()
	root := &t.Messages[0]
	replies := t.Messages[1:]
	acts := d.pastLines(t.Messages[:1])
	if root.Activity != nil && root.Activity.Replies > uint64(len(replies)) {
		acts = append(acts, d.shellHint(fmt.Sprintf("earlier replies: parley history '%s' --thread %d --limit 0",
			root.Peer(), t.Root))...)
	}
	whole := hasAllUnread(root.Activity, replies)
	if whole || d.terminal { // a script's mark would pass those that are left out
		d.reading.ShowInThread(replies...)
	}
	if !whole {
		acts = append(acts, d.hint(`some of those are unread; \mark read marks the thread as read`)...)
	}
	return slices.Concat(acts, d.pastLines(replies), d.hint(`what you type is a reply; \thread leaves the thread`))
}

// hasAllUnread reports whether these replies include each that is unread in their thread. a is the
// root's, and may be nil.
func hasAllUnread(a *chat.Activity, replies []event.Event) bool {
	if a == nil {
		return true
	}
	var unread uint64
	for _, e := range replies {
		if e.Seq > a.Read && !e.Own() {
			unread++
		}
	}
	return unread >= a.Unread
}

// threadLost says that the cluster went back in time while the prompt stood in a thread.
type threadLost struct{}

func (threadLost) isInput() {}

// threadLost has a line that is half typed go nowhere: it was meant neither for the conversation nor for
// another thread.
func (d *Dialogue) threadLost() []Action {
	d.toUID = 0
	d.gone = d.to
	d.to = ""
	return []Action{note{"the thread is left, because messages may have other numbers now"}}
}
