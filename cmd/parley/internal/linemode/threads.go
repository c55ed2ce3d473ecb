package linemode

import (
	"context"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// The user can enter a thread of the current conversation. Lines of text are then sent as replies in that thread.

// thread identifies the current thread. The zero value means the conversation itself.
type thread struct {
	in    string // conversation name
	root  uint64
	quote *event.Quote // quote of the root message

	// replyTo is the message that an upload or scheduled message quotes. It is used only outside a thread.
	replyTo uint64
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

// refreshRootQuote updates the cached quote of the thread's root, so that edited, deleted or erased text isn't printed
// again with each reply.
func (d *Dialogue) refreshRootQuote(e *event.Event) {
	t := &d.thread
	switch {
	case t.root == 0 || e.Former || !format.SameName(e.Peer(), t.in):
	case e.Kind == event.KindEdit && e.Seq == t.root:
		t.quote = e.AsQuote()
	case e.Erased && (e.Kind == event.KindMembership || (e.Seq <= t.root && t.root <= e.To)):
		t.quote = nil
	}
}

// threadReplyLimit is the number of replies shown on entering a thread.
const threadReplyLimit = 20

// Thread returns the root of the current thread, or 0 if the user is not in a thread.
func (d *Dialogue) Thread() uint64 { return d.thread.root }

// LeaveThread returns from the current thread to its conversation.
func (d *Dialogue) LeaveThread() []Action {
	d.thread = thread{}
	return nil
}

// OpenThread fetches the thread of the message that find returns. If text is set, it sends a single reply there.
// Otherwise, it prints the thread and makes it the current thread.
func (d *Dialogue) OpenThread(
	name, text string, placement chat.Placement, find func(context.Context, *cluster.Session) (uint64, error),
) []Action {
	var t cluster.Thread
	current := Place{Name: d.to, UID: d.toUID}
	if text == "" {
		d.Deselect(name)
	}
	return d.work(runJob{
		func(ctx context.Context, s *cluster.Session) (_ cluster.JobResult, err error) {
			q := replica.History{With: name, Latest: true}
			if q.Root, err = find(ctx, s); err == nil {
				t, err = s.Thread(ctx, q, threadReplyLimit)
			}
			if err == nil && t.Erased && text != "" {
				err = &problem.Error{Exit: exit.Data, Code: string(chat.NoSuchMessage), Text: t.RootErased()}
			}
			if err == nil && t.Messages[0].Seq != t.Root && !t.Erased { // the root predates the user's membership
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
			if format.SameName(to, current.Name) && current.UID != 0 {
				uid = current.UID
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

// closedThread handles a thread in a closed group DM. It rejects any text, or else prints the thread without entering
// it.
func (d *Dialogue) closedThread(t cluster.Thread, text string) []Action {
	address := t.Messages[0].Peer()
	closed := problem.ClosedGroup(address).Local()
	if text != "" {
		return append(d.failure(closed, ""), d.unsaid(address, text)...)
	}
	return append(d.pastLines(t.Messages), d.hint("%s", safe.Text(closed.Text))...)
}

// recipient returns the ID of the DM partner or room that a reply to this message must be addressed to.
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
	counted := slices.DeleteFunc(slices.Clone(replies), func(e event.Event) bool { return e.Unsent() })
	if len(replies) >= threadReplyLimit && root.Activity != nil && root.Activity.Replies > uint64(len(counted)) {
		acts = append(acts, d.shellHint(fmt.Sprintf("earlier replies: parley history '%s' --thread %d --limit 0",
			root.Peer(), t.Root))...)
	}
	whole := hasAllUnread(root.Activity, replies)
	// A script marks the replies as read only if every unread one is printed, because its read mark would skip the
	// others.
	if whole || d.terminal {
		d.reading.ShowInThread(replies...)
	}
	if !whole {
		acts = append(acts, d.hint(`some of those are unread; \mark read marks the thread as read`)...)
	}
	return slices.Concat(acts, d.pastLines(replies), d.hint(`you are replying in the thread; type \thread to leave it`))
}

// hasAllUnread reports whether replies includes all of the thread's unread replies, according to the root message's
// thread summary, which may be nil.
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

// threadLost is the input that reports a restore or rollback while the user was in a thread.
type threadLost struct{}

func (threadLost) isInput() {}

// threadLost deselects the conversation, so that a half-typed reply isn't sent to the conversation or to a different
// thread.
func (d *Dialogue) threadLost() []Action {
	d.toUID = 0
	d.gone = d.to
	d.to = ""
	return []Action{note{"left the thread, because message numbers may have changed"}}
}
