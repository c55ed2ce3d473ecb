package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/event"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/realnet/client"
)

// This file removes erased messages from the profile's local files. The feed has an event for the deletion of a single
// message, but the client must query for erasures caused by retention, room deletion and account erasure. A Reader
// queries when it attaches to the feed and whenever the feed announces an erasure. Any other command queries once,
// after it has finished its work.

// erasureQueryTimeout limits the query for erasures. If it times out, the next command queries again.
const erasureQueryTimeout = time.Second

// copiesRemainWarning is printed if the profile's files cannot be rewritten.
const copiesRemainWarning = "this profile still has copies of erased messages"

// erasureList holds the erasures that a server reported, and the log position at which it read them.
type erasureList struct {
	chat.Erasures
	pos replica.Pos
}

// fetchErasures fetches the erasures that the profile has not applied yet, using a stale read from the connected
// server. If all is true, it fetches every erasure with a linearizable read.
func (s *Session) fetchErasures(ctx context.Context, link app.Link, uid chat.UID, all bool) (erasureList, error) {
	var mark profile.ErasureCheckpoint
	if !all {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.Settings.Scaled(erasureQueryTimeout))
		defer cancel()
		mark = s.Profile.ErasureCheckpoint(uid)
	}
	q := replica.ListErased{After: raft.Index(min(mark.Receipts, mark.Inbox))}
	reply, err := link.Ask(ctx, q, !all)
	if reply.Erased != nil && q.After != 0 && reply.Pos.Epoch != mark.Epoch {
		reply, err = link.Ask(ctx, replica.ListErased{}, !all)
	}
	if reply.Erased != nil {
		return erasureList{reply.Erased.Erasures, reply.Pos}, nil
	}
	if errors.As(err, new(*client.UnknownError)) { // a query has no side effects, so report a plain timeout
		return erasureList{}, context.DeadlineExceeded
	}
	return erasureList{}, problem.OfOutcome(client.Outcome{Reply: reply, Err: err}, problem.Details{})
}

// removeErasedCopies removes erased messages from the terminal profile's files. inbox is nil unless the caller has it
// open.
func (s *Session) removeErasedCopies(link app.Link, uid chat.UID, news erasureList, inbox *profile.Inbox) error {
	x := &event.Erased{InHistory: survivedRestores(link, news.pos.Epoch)}
	x.Add(news.Erasures)
	if x.IsEmpty() {
		return nil
	}
	mark := s.Profile.ErasureCheckpoint(uid)
	pos := uint64(news.pos.Index)
	if mark.Epoch != news.pos.Epoch {
		mark = profile.ErasureCheckpoint{UID: uid, Epoch: news.pos.Epoch}
	}
	sent := s.Profile.DropSent(x)
	if sent == nil {
		mark.Receipts = pos
	}
	done, received := s.removeErasedFromInbox(x, inbox)
	if done {
		mark.Inbox = pos
	}
	return errors.Join(sent, received, s.Profile.SetErasureCheckpoint(mark))
}

func (s *Session) removeErasedFromInbox(x *event.Erased, inbox *profile.Inbox) (done bool, err error) {
	if inbox == nil {
		return s.Profile.ChangeInbox(func(in *profile.Inbox) error { return in.Drop(x) })
	}
	err = inbox.Drop(x)
	return err == nil, err
}

// survivedRestores returns a function that reports whether a log position from some epoch is still part of the
// cluster's history. Each restore from a backup starts a new epoch, and present is the current one.
func survivedRestores(link app.Link, present uint64) func(epoch, pos uint64) bool {
	// Cache the last surviving position of each epoch, because link.Kept has to wait for the link's goroutine.
	kept := map[uint64]uint64{}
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

// DropErased fetches new erasures and removes the erased messages from the profile's files.
func (s *Session) DropErased(ctx context.Context) {
	s.erasuresHandled.Store(true)
	if d := s.Profile.Device; d.Known() && s.Profile.HasCopies() {
		news, _ := s.fetchErasures(ctx, s.Link, d.UID, false)
		s.Warn(copiesRemainWarning, s.removeErasedCopies(s.Link, d.UID, news, nil))
	}
}

// DropReplaced removes the previous text of a message that this device has just edited or deleted. If a Reader holds
// the inbox, it learns of the change from its feed instead. was is the original message, or the zero Event if it was
// not fetched.
func (s *Session) DropReplaced(ctx context.Context, reply replica.Reply, was event.Event, body, removedBy string) {
	id := event.MessageID{Conversation: reply.Result.Conversation, Seq: reply.Result.Seq}
	if was.Date == 0 && s.Profile.HasCopies() {
		was.Date = s.fetchMessageDate(ctx, id)
	}
	_, err := s.Profile.ChangeInbox(func(in *profile.Inbox) error {
		return in.Replace(reply.Pos.Epoch, id, body, removedBy)
	})
	s.Warn("could not update this profile's copy of the message", errors.Join(err, s.Profile.ReviseReceipt(reply, was.Date, body)))
}

// fetchMessageDate returns a message's timestamp, or 0 if no server responds in time.
func (s *Session) fetchMessageDate(ctx context.Context, id event.MessageID) int64 {
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(erasureQueryTimeout))
	defer cancel()
	reply, _ := s.Link.Ask(ctx, replica.History{Conversation: id.Conversation, After: id.Seq - 1, Limit: 1}, false)
	if t := reply.Thread; t != nil && len(t.Messages) > 0 && t.Messages[0].Seq == id.Seq {
		return t.Messages[0].Date
	}
	return 0
}

// DropAccount removes the local copies of all messages written by an account. It is called when the profile's own
// account is erased from this device, because the device can't query for erasures afterwards. A device that merely
// finds its account missing removes nothing, because an ordinary deletion or a restore looks the same. inbox is nil
// unless the caller has it open.
func (s *Session) DropAccount(uid chat.UID, inbox *profile.Inbox) {
	var x event.Erased
	x.Add(chat.Erasures{Accounts: []chat.UID{uid}})
	_, err := s.removeErasedFromInbox(&x, inbox)
	s.Warn(copiesRemainWarning, errors.Join(err, s.Profile.DropSent(&x), s.Profile.DropKeys(uid)))
}

// dropErased removes the given erasures from the profile's files. It also remembers them, because events that the
// server read before the erasure may still be in flight.
func (r *Reader) dropErased(news erasureList) {
	s := r.session
	if news.pos.Epoch != 0 {
		r.erased.InHistory = survivedRestores(s.Link, news.pos.Epoch)
	}
	r.erased.Add(news.Erasures)
	s.Warn(copiesRemainWarning, s.removeErasedCopies(s.Link, s.Profile.Device.UID, news, r.Inbox))
}

// applyErasures fetches new erasures if the feed has announced any, and blanks erased messages in events before they
// are stored.
func (r *Reader) applyErasures(ctx context.Context, events []event.Event) {
	if s := r.session; r.erasuresPending {
		news, err := s.fetchErasures(ctx, s.Link, s.Profile.Device.UID, false)
		r.erasuresPending = err != nil
		r.dropErased(news)
	}
	for i := range events {
		r.erased.Blank(&events[i])
	}
}

// wasRoomDeleted reports whether an event that removed the user from a room was caused by the deletion of that room.
func (r *Reader) wasRoomDeleted(ctx context.Context, e chat.Event) bool {
	ctx, cancel := context.WithTimeout(ctx, r.session.Settings.Scaled(erasureQueryTimeout))
	defer cancel()
	reply, _ := r.session.Link.Ask(ctx, replica.ListErased{After: raft.Index(e.Index - 1)}, true)
	return reply.Erased != nil && slices.Contains(reply.Erased.Rooms, e.Conversation)
}

// describeErasedPrefix returns a description of the erased start of a conversation's history, and the last erased
// sequence number. It returns zero values if nothing is erased or no server responds.
func (s *Session) describeErasedPrefix(ctx context.Context, in chat.Where) (words string, through uint64) {
	reply, _ := s.askOptional(ctx, replica.ListConversations{Only: in})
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
