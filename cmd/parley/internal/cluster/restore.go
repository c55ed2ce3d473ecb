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

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/profile"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// AuditHint says what can be done about lost messages.
const AuditHint = "parley audit --resend sends them again, parley audit --dismiss forgets them"

// Audit is what a comparison of receipts with the cluster shows.
type Audit struct {
	Epoch     uint64
	standing  int
	unchecked int // in rooms that the account cannot read, erased just now, or on torn lines
	Missing   []profile.Receipt
}

func (f Audit) String() string {
	text := fmt.Sprintf("messages sent from this profile: %d there, %d missing", f.standing, len(f.Missing))
	if f.unchecked > 0 {
		text += fmt.Sprintf(", %d cannot be checked", f.unchecked)
	}
	return text
}

// CompareReceipts looks for the chain of each receipt under its number. The receipts of erased messages
// are dropped first.
func (s *Session) CompareReceipts(ctx context.Context, link app.Link) (f Audit, err error) {
	me, err := askFresh(ctx, link, replica.Whoami{})
	if err != nil {
		return f, err
	}
	erased, err := s.askErased(ctx, link, me.Identity.UID, true)
	if err != nil {
		return f, err
	}
	s.heardErased.Store(true)
	s.Warn(copiesStay, s.dropCopies(link, me.Identity.UID, erased, nil))
	list, torn, err := s.Profile.Receipts(me.Identity.UID)
	if err != nil {
		return f, fmt.Errorf("read the receipts: %w", err)
	}
	f.Epoch = me.Pos.Epoch
	f.unchecked = torn
	pages := auditPages{}
	stands := inHistory(link, f.Epoch)
	var edited []event.Event
	for _, r := range list {
		t, err := pages.of(ctx, link, r)
		if err != nil {
			return f, err
		}
		i := slices.IndexFunc(t.Messages, func(m chat.Message) bool {
			return m.Seq == r.Seq && hex.EncodeToString(m.Chain[:]) == r.Chain
		})
		switch {
		case i >= 0:
			if m := t.Messages[i]; m.Edited != 0 && m.Body != r.Body { // a long queue gets no event of that
				edited = append(edited,
					event.Event{Conversation: m.Conversation, Seq: m.Seq, Date: m.Date, Body: m.Body})
			}
			f.standing++
		case ((r.InRoom() && t.Room == "") || r.Seq < t.First) && stands(r.Epoch, r.Pos):
			f.unchecked++
		default:
			if i := slices.Index(t.Members[:], me.Identity.UID); i >= 0 {
				r.To = cmp.Or(r.To, t.Names[1-i])
			}
			f.Missing = append(f.Missing, r)
		}
	}
	s.Warn("a receipt keeps an older text", s.Profile.FollowEdits(edited))
	return f, nil
}

// auditPages has the page that was read last of each conversation.
type auditPages map[replica.History]*replica.Thread

// of gives the page on which a receipt's message must be. It is empty if the account has no such conversation.
func (pages auditPages) of(ctx context.Context, link app.Link, r profile.Receipt) (*replica.Thread, error) {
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
	q.Limit = HistoryPage
	reply, err := askFresh(ctx, link, q)
	if err != nil && !strings.HasPrefix(reply.Code, "E_NO_SUCH_") && reply.Code != string(chat.NotMember) &&
		reply.Code != string(replica.OlderServer) {
		return nil, err
	}
	pages[conv] = cmp.Or(reply.Thread, &replica.Thread{})
	return pages[conv], nil
}

// askFresh reads what the cluster has now, whatever --stale says: a server that is behind lacks messages, too.
func askFresh(ctx context.Context, link app.Link, q replica.Query) (replica.Reply, error) {
	reply, err := link.Ask(ctx, q, false)
	if errors.As(err, new(*client.UnknownError)) {
		return reply, context.DeadlineExceeded
	}
	return reply, problem.OfOutcome(client.Outcome{Reply: reply, Err: err}, problem.Details{})
}

// mostLost is how many missing messages are shown unasked.
const mostLost = 10

// WentBack says that the cluster went back in time, and has the receipts compared. The outbox and the
// feed may both notice.
func (s *Session) WentBack() {
	if now := time.Now().Unix(); now-s.toldOfRollback.Swap(now) < 60 {
		return
	}
	s.Warn("the cluster went back in time",
		errors.New("its servers were put back to an older copy, and recent messages may be gone"))
	s.Note("parley audit lists those that this profile has sent; tell whoever runs the servers")
	s.Warn("the receipts will not be compared unasked", s.Profile.SetAudited(profile.AuditIsDue))
	s.Warn("erasures may be missed", s.Profile.SetErasedMark(profile.ErasedMark{})) // positions are used again
}

// SameHistory returns a check that fails once the device has gone on with another history. The numbers that were looked
// up or typed before may then belong to other messages, rooms and accounts.
func (s *Session) SameHistory() (check func() error) {
	before := s.Link.Crossings()
	return func() error {
		if s.Link.Crossings() != before {
			return problem.Refusal(session.NotApplied, string(session.Outdated), problem.Details{})
		}
		return nil
	}
}

// TellOutdated says so if a note is about a pending command that a restore or a rollback has ended.
func (s *Session) TellOutdated(n client.Note) (told bool) {
	if n.Kind != client.Settled || n.Reply == nil || n.Reply.Code != string(session.Outdated) {
		return false
	}
	s.Warn("an earlier command ("+safe.Text(render.Describe(n.Command))+")",
		problem.Refusal(n.Reply.Class, n.Reply.Code, problem.Details{}))
	return true
}

// RestoreNews says what was lost in a restore or a rollback, once. If that cannot be found out now, the
// next command tries.
func (s *Session) RestoreNews(link app.Link) (lines []string) {
	s.auditing.Lock()
	defer s.auditing.Unlock()
	epoch := link.Pos().Epoch
	audited := s.Profile.Audited()
	if (audited != profile.AuditIsDue && (epoch <= 1 || epoch == audited)) || s.ComparesReceipts.Load() {
		return nil
	}
	f, err := s.CompareReceipts(context.Background(), link)
	if err != nil {
		return nil
	}
	s.Warn("the receipts will be compared again", s.Profile.SetAudited(f.Epoch))
	if len(f.Missing) == 0 {
		return nil
	}
	lines = []string{f.String()}
	if audited != profile.AuditIsDue {
		lines[0] = "the cluster was restored to an earlier time; " + lines[0]
	}
	for _, r := range f.Missing[:min(len(f.Missing), mostLost)] {
		lines = append(lines, r.String())
	}
	if len(f.Missing) > mostLost {
		lines = append(lines, s.Complete("parley audit shows all"))
	}
	return append(lines, s.Complete(AuditHint))
}

func (s *Session) tellOfRestore() {
	for _, line := range s.RestoreNews(s.Link) {
		s.Note("%s", line)
	}
}
