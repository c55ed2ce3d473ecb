package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/cmd/internal/overview"
	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/profile"
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/client"
)

// An event tells of a single message that has lost its text. For retention, deleted rooms and erased accounts the
// device asks: a Reader when its feed begins and whenever the feed says so, and any other command once, after it has
// done its work.

// erasedWithin is how long that answer may take. Without one, the next command asks.
const erasedWithin = time.Second

// copiesStay is the warning if files cannot be written.
const copiesStay = "this profile still has copies of erased messages"

// erasedNews is an answer to replica.ListErased.
type erasedNews struct {
	chat.Erasures
	pos replica.Pos
}

// askErased asks what the profile has not heard of, or with all for everything. The server that is connected answers by
// itself, unless all is set. An older one has erased nothing.
func (s *Session) askErased(ctx context.Context, link app.Link, uid chat.UID, all bool) (erasedNews, error) {
	var mark profile.ErasedMark
	if !all {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.Settings.Scaled(erasedWithin))
		defer cancel()
		mark = s.Profile.ErasedMark(uid)
	}
	q := replica.ListErased{After: raft.Index(min(mark.Receipts, mark.Inbox))}
	reply, err := link.Ask(ctx, q, !all)
	if reply.Erased != nil && q.After != 0 && reply.Pos.Epoch != mark.Epoch {
		reply, err = link.Ask(ctx, replica.ListErased{}, !all)
	}
	if reply.Erased != nil {
		return erasedNews{reply.Erased.Erasures, reply.Pos}, nil
	}
	if errors.As(err, new(*client.UnknownError)) { // a read leaves no trace
		return erasedNews{}, context.DeadlineExceeded
	}
	if err = problem.OfOutcome(
		client.Outcome{Reply: reply, Err: err}, problem.Details{},
	); problem.HasCode(err, string(replica.OlderServer)) {
		err = nil
	}
	return erasedNews{}, err
}

// dropCopies takes what is erased out of the profile's files. inbox is nil unless the caller has it open.
func (s *Session) dropCopies(link app.Link, uid chat.UID, news erasedNews, inbox *profile.Inbox) error {
	x := &event.Erased{InHistory: inHistory(link, news.pos.Epoch)}
	x.Add(news.Erasures)
	if x.IsEmpty() {
		return nil
	}
	mark := s.Profile.ErasedMark(uid)
	pos := uint64(news.pos.Index)
	if mark.Epoch != news.pos.Epoch {
		mark = profile.ErasedMark{UID: uid, Epoch: news.pos.Epoch}
	}
	sent := s.Profile.DropSent(x)
	if sent == nil {
		mark.Receipts = pos
	}
	done, received := s.dropReceived(x, inbox)
	if done {
		mark.Inbox = pos
	}
	return errors.Join(sent, received, s.Profile.SetErasedMark(mark))
}

func (s *Session) dropReceived(x *event.Erased, inbox *profile.Inbox) (done bool, err error) {
	if inbox == nil {
		return s.Profile.ChangeInbox(func(in *profile.Inbox) error { return in.Drop(x) })
	}
	err = inbox.Drop(x)
	return err == nil, err
}

// inHistory makes event.Erased.InHistory for a cluster in an epoch.
func inHistory(link app.Link, present uint64) func(epoch, pos uint64) bool {
	kept := map[uint64]uint64{} // asking the link costs a turn of its goroutine
	return func(epoch, pos uint64) bool {
		if max(epoch, 1) == max(present, 1) {
			return true
		}
		if _, known := kept[epoch]; !known {
			kept[epoch] = link.Kept(max(epoch, 1))
		}
		return pos <= kept[epoch]
	}
}

// DropErased asks what was erased, and drops the profile's copies of it.
func (s *Session) DropErased(ctx context.Context) {
	s.heardErased.Store(true)
	if d := s.Profile.Device; d.Known() && s.Profile.HasCopies() {
		news, _ := s.askErased(ctx, s.Link, d.UID, false)
		s.Warn(copiesStay, s.dropCopies(s.Link, d.UID, news, nil))
	}
}

// DropReplaced drops the earlier text of a message that this device has just changed. A Reader that has the inbox is
// told by its feed. was is the message, or zero if it was not looked up.
func (s *Session) DropReplaced(ctx context.Context, reply replica.Reply, was event.Event, body, removedBy string) {
	id := event.MessageID{Conversation: reply.Result.Conversation, Seq: reply.Result.Seq}
	if was.Date == 0 && s.Profile.HasCopies() {
		was.Date = s.dateOf(ctx, id)
	}
	_, err := s.Profile.ChangeInbox(func(in *profile.Inbox) error {
		return in.Replace(reply.Pos.Epoch, id, body, removedBy)
	})
	s.Warn("this profile keeps the older text", errors.Join(err, s.Profile.ReviseReceipt(reply, was.Date, body)))
}

// dateOf gives the date of a message, or 0 if no server tells it soon.
func (s *Session) dateOf(ctx context.Context, id event.MessageID) int64 {
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(erasedWithin))
	defer cancel()
	reply, _ := s.Link.Ask(ctx, replica.History{Conversation: id.Conversation, After: id.Seq - 1, Limit: 1}, false)
	if t := reply.Thread; t != nil && len(t.Messages) > 0 && t.Messages[0].Seq == id.Seq {
		return t.Messages[0].Date
	}
	return 0
}

// DropAccount drops the copies of all that an account has written. It is for the profile's own one, when that is erased
// from here: it can ask nothing afterwards. A device that only finds its account gone drops nothing, because a plain
// deletion or a restore looks the same. inbox is nil unless the caller has it open.
func (s *Session) DropAccount(uid chat.UID, inbox *profile.Inbox) {
	var x event.Erased
	x.Add(chat.Erasures{Accounts: []chat.UID{uid}})
	_, err := s.dropReceived(&x, inbox)
	s.Warn(copiesStay, errors.Join(err, s.Profile.DropSent(&x), s.Profile.DropKeys(uid)))
}

// dropErased is DropErased for a Reader, with the answer in hand. It remembers that, because events that the server
// read before the erasure may still be on their way.
func (r *Reader) dropErased(news erasedNews) {
	s := r.session
	if news.pos.Epoch != 0 {
		r.erased.InHistory = inHistory(s.Link, news.pos.Epoch)
	}
	r.erased.Add(news.Erasures)
	s.Warn(copiesStay, s.dropCopies(s.Link, s.Profile.Device.UID, news, r.Inbox))
}

// followErasures asks if the feed has said that something was erased, and takes that out of events that
// are not stored yet.
func (r *Reader) followErasures(ctx context.Context, events []event.Event) {
	if s := r.session; r.erasedDue {
		news, err := s.askErased(ctx, s.Link, s.Profile.Device.UID, false)
		r.erasedDue = err != nil
		r.dropErased(news)
	}
	for i := range events {
		r.erased.Blank(&events[i])
	}
}

// wasDeleted reports whether the account has lost a room because that was deleted.
func (r *Reader) wasDeleted(ctx context.Context, e chat.Event) bool {
	ctx, cancel := context.WithTimeout(ctx, r.session.Settings.Scaled(erasedWithin))
	defer cancel()
	reply, _ := r.session.Link.Ask(ctx, replica.ListErased{After: raft.Index(e.Index - 1)}, true)
	return reply.Erased != nil && slices.Contains(reply.Erased.Rooms, e.Conversation)
}

// erasedPart says in words how the history of a conversation begins, and up to which number that is erased. Both are
// empty if nothing is, or no server tells.
func (s *Session) erasedPart(ctx context.Context, in chat.Where) (words string, through uint64) {
	reply, _ := s.askQuietly(ctx, replica.ListConversations{Only: in})
	if reply.Listing == nil || len(reply.Listing.Conversations) == 0 || reply.Listing.Conversations[0].Erased == 0 {
		return "", 0
	}
	c := reply.Listing.Conversations[0]
	words = fmt.Sprintf("the messages up to number %d are erased", c.Erased)
	if c.RetentionSec > 0 {
		words += "; they are kept here for " + overview.Retention(c.RetentionSec)
	}
	return words, c.Erased
}
