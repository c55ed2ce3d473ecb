package cluster

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// AuditHint tells the user what to do about lost messages.
const AuditHint = "run parley audit --resend to send them again, or parley audit --dismiss to ignore them"

// ReceiptAudit is the result of comparing the terminal profile's receipts for sent messages with the cluster's history, to
// find messages that were lost in a restore or rollback.
type ReceiptAudit struct {
	Epoch   uint64
	present int
	// unchecked counts the receipts that can't be verified: the room is unreadable, the message was just erased, or the
	// receipt's line is torn.
	unchecked int
	Missing   []profile.Receipt
}

func (f ReceiptAudit) String() string {
	switch {
	case f.unchecked > 0:
		return fmt.Sprintf("Messages sent from this profile: %d on the servers, %d missing, %d could not be checked.",
			f.present, len(f.Missing), f.unchecked)
	case len(f.Missing) > 0:
		return fmt.Sprintf("Messages sent from this profile: %d on the servers, %d missing.", f.present, len(f.Missing))
	case f.present == 0:
		return "No messages have been sent from this profile."
	case f.present == 1:
		return "The one message sent from this profile is on the servers."
	}
	return fmt.Sprintf("All %d messages sent from this profile are on the servers.", f.present)
}

// CompareReceipts checks that the cluster has a message with each receipt's sequence number and chain hash. It first
// deletes the receipts of erased messages.
func (s *Session) CompareReceipts(ctx context.Context, link app.Link) (f ReceiptAudit, err error) {
	me, err := queryLinearizable(ctx, link, replica.Whoami{})
	if err != nil {
		return f, err
	}
	erased, err := s.fetchErasures(ctx, link, me.Identity.UID, true)
	if err != nil {
		return f, err
	}
	s.erasuresHandled.Store(true)
	s.Warn(copiesRemainWarning, s.removeErasedCopies(link, me.Identity.UID, erased, nil))
	list, torn, err := s.Profile.Receipts(me.Identity.UID)
	if err != nil {
		return f, fmt.Errorf("read the receipts: %w", err)
	}
	f.Epoch = me.Pos.Epoch
	f.unchecked = torn
	pages := auditPageCache{}
	stands := survivedRestores(link, f.Epoch)
	var edited []event.Event
	for _, r := range list {
		t, err := pages.pageFor(ctx, link, r)
		if err != nil {
			return f, err
		}
		i := slices.IndexFunc(t.Messages, func(m chat.Message) bool {
			return m.Seq == r.Seq && hex.EncodeToString(m.Chain[:]) == r.Chain
		})
		switch {
		case i >= 0:
			// Pick up edits here too, because the feed omits edit events while the account's queue is long.
			if m := t.Messages[i]; m.Edited != 0 && m.Body != r.Body {
				edited = append(edited,
					event.Event{Conversation: m.Conversation, Seq: m.Seq, Date: m.Date, Body: m.Body})
			}
			f.present++
		case ((r.InRoom() && t.Room == "") || r.Seq < t.First) && stands(r.Epoch, r.Pos):
			f.unchecked++
		default:
			if i := slices.Index(t.Members[:], me.Identity.UID); i >= 0 {
				r.To = cmp.Or(r.To, t.Names[1-i])
			}
			f.Missing = append(f.Missing, r)
		}
	}
	s.Warn("could not update a receipt with the edited text", s.Profile.FollowEdits(edited))
	return f, nil
}

// auditPageCache caches the most recently fetched history page of each conversation while receipts are compared.
type auditPageCache map[replica.History]*replica.Thread

// pageFor returns the page that should contain a receipt's message. It is empty if the account has no such
// conversation.
func (pages auditPageCache) pageFor(ctx context.Context, link app.Link, r profile.Receipt) (*replica.Thread, error) {
	conv := replica.History{Members: [2]chat.UID{chat.UID(r.Members[0]), chat.UID(r.Members[1])}}
	if r.InRoom() {
		conv = replica.History{Conversation: chat.ConversationID(r.Conversation)}
	}
	if t := pages[conv]; t != nil &&
		(r.Seq > t.Last || slices.ContainsFunc(t.Messages, func(m chat.Message) bool { return m.Seq == r.Seq })) {
		return t, nil
	}
	q := conv
	q.After = r.Seq - 1
	q.Limit = HistoryPageSize
	reply, err := queryLinearizable(ctx, link, q)
	if err != nil && !strings.HasPrefix(reply.Code, "E_NO_SUCH_") && reply.Code != string(chat.NotMember) {
		return nil, err
	}
	pages[conv] = cmp.Or(reply.Thread, &replica.Thread{})
	return pages[conv], nil
}

// queryLinearizable performs a linearizable read even with --stale, because messages would also appear to be missing on
// a lagging server.
func queryLinearizable(ctx context.Context, link app.Link, q replica.Query) (replica.Reply, error) {
	reply, err := link.Ask(ctx, q, false)
	if errors.As(err, new(*client.UnknownError)) {
		return reply, context.DeadlineExceeded
	}
	return reply, problem.OfOutcome(client.Outcome{Reply: reply, Err: err}, problem.Details{})
}

// maxLostShown is how many missing messages are listed automatically after a restore.
const maxLostShown = 10

// HandleRollback warns that the cluster was rolled back, and schedules a comparison of the receipts. Calls less than a minute
// apart are ignored, because both the outbox and the feed may detect the same rollback.
func (s *Session) HandleRollback() {
	if now := time.Now().Unix(); now-s.lastRollbackWarning.Swap(now) < 60 {
		return
	}
	s.Warn("the cluster was rolled back",
		errors.New("its servers were restored from an older copy, so recent messages may be missing"))
	s.Note("Run parley audit to check your own messages, and tell the server operator.")
	s.Warn("could not schedule the check for lost messages", s.Profile.SetAudited(profile.AuditIsDue))
	s.Warn("could not reset the erasure marker, so local copies of erased messages may remain", s.Profile.SetErasureCheckpoint(profile.ErasureCheckpoint{})) // log positions will be reused
}

// SameHistory returns a check that fails once the client has seen a restore or rollback. After that, IDs and sequence
// numbers obtained earlier may refer to different messages, rooms and accounts.
func (s *Session) SameHistory() (check func() error) {
	before := s.Link.Crossings()
	return func() error {
		if s.Link.Crossings() != before {
			return problem.Refusal(session.NotApplied, string(session.Outdated), problem.Details{})
		}
		return nil
	}
}

// WarnOutdated prints a warning if the client's notification says that a restore or rollback invalidated a pending
// command. It reports whether it printed one.
func (s *Session) WarnOutdated(n client.Note) (told bool) {
	if n.Kind != client.Settled || n.Reply == nil || n.Reply.Code != string(session.Outdated) {
		return false
	}
	s.Warn("an earlier command ("+safe.Text(render.Describe(n.Command))+")",
		problem.Refusal(n.Reply.Class, n.Reply.Code, problem.Details{}))
	return true
}

// RestoreNews returns lines that describe the messages lost in a restore or rollback. Each restore is reported once. If
// the comparison fails, the next command retries it.
func (s *Session) RestoreNews(link app.Link) (lines []string) {
	s.auditMu.Lock()
	defer s.auditMu.Unlock()
	epoch := link.Pos().Epoch
	audited := s.Profile.Audited()
	if (audited != profile.AuditIsDue && (epoch <= 1 || epoch == audited)) || s.ComparesReceipts.Load() {
		return nil
	}
	f, err := s.CompareReceipts(context.Background(), link)
	if err != nil {
		return nil
	}
	s.Warn("could not record the check for lost messages, so it will run again", s.Profile.SetAudited(f.Epoch))
	if len(f.Missing) == 0 {
		return nil
	}
	lines = []string{f.String()}
	if audited != profile.AuditIsDue {
		lines[0] = "The cluster was restored from a backup. " + lines[0]
	}
	for _, r := range f.Missing[:min(len(f.Missing), maxLostShown)] {
		lines = append(lines, r.String())
	}
	if len(f.Missing) > maxLostShown {
		lines = append(lines, s.Complete("run parley audit to see them all"))
	}
	return append(lines, s.Complete(AuditHint))
}

func (s *Session) reportRestore() {
	for _, line := range s.RestoreNews(s.Link) {
		s.Note("%s", line)
	}
}
