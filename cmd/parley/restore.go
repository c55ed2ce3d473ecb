package main

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
)

const auditHint = "parley audit --resend sends them again, parley audit --dismiss forgets them"

// findings are what a comparison of receipts with the cluster shows.
type findings struct {
	epoch     uint64
	standing  int
	unchecked int // in rooms that the account cannot read, or on torn lines
	missing   []receipt
}

func (f findings) String() string {
	text := fmt.Sprintf("messages sent from this profile: %d there, %d missing", f.standing, len(f.missing))
	if f.unchecked > 0 {
		text += fmt.Sprintf(", %d cannot be checked", f.unchecked)
	}
	return text
}

// compareReceipts looks for the chain of each receipt under its number.
func (s *seat) compareReceipts(ctx context.Context, link cluster) (f findings, err error) {
	me, err := askFresh(ctx, link, replica.Whoami{})
	if err != nil {
		return f, err
	}
	list, torn, err := s.profile.receipts(me.Identity.UID)
	if err != nil {
		return f, fmt.Errorf("read the receipts: %w", err)
	}
	f.epoch, f.unchecked = me.Pos.Epoch, torn
	pages := auditPages{}
	for _, r := range list {
		t, err := pages.of(ctx, link, r)
		if err != nil {
			return f, err
		}
		switch {
		case slices.ContainsFunc(t.Messages, func(m chat.Message) bool { return m.Seq == r.Seq && hex.EncodeToString(m.Chain[:]) == r.Chain }):
			f.standing++
		case r.inRoom() && (t.Last == 0 || r.Seq < t.First) && (r.Epoch == f.epoch || r.Pos <= link.Kept(r.Epoch)):
			f.unchecked++
		default:
			if i := slices.Index(t.Members[:], me.Identity.UID); i >= 0 {
				r.To = cmp.Or(r.To, t.Names[1-i])
			}
			f.missing = append(f.missing, r)
		}
	}
	return f, nil
}

// auditPages has the page that was read last of each conversation.
type auditPages map[replica.History]*replica.Thread

// of gives the page on which a receipt's message must be. It is empty if the account has no such conversation.
func (pages auditPages) of(ctx context.Context, link cluster, r receipt) (*replica.Thread, error) {
	conv := replica.History{Members: [2]chat.UID{chat.UID(r.Members[0]), chat.UID(r.Members[1])}}
	if r.inRoom() {
		conv = replica.History{Conversation: chat.ConversationID(r.Conversation)}
	}
	if t := pages[conv]; t != nil && (r.Seq > t.Last || slices.ContainsFunc(t.Messages, func(m chat.Message) bool { return m.Seq == r.Seq })) {
		return t, nil
	}
	q := conv
	q.After, q.Limit = r.Seq-1, historyPage
	reply, err := askFresh(ctx, link, q)
	if err != nil && !strings.HasPrefix(reply.Code, "E_NO_SUCH_") && reply.Code != string(chat.NotMember) && reply.Code != string(replica.OlderServer) {
		return nil, err
	}
	pages[conv] = cmp.Or(reply.Thread, &replica.Thread{})
	return pages[conv], nil
}

// askFresh reads what the cluster has now, whatever --stale says: a server that is behind lacks messages, too.
func askFresh(ctx context.Context, link cluster, q replica.Query) (replica.Reply, error) {
	reply, err := link.Ask(ctx, q, false)
	if errors.As(err, new(*realnet.UnknownError)) {
		return reply, context.DeadlineExceeded
	}
	return reply, judge(realnet.Outcome{Reply: reply, Err: err}, details{})
}

// mostLost is how many missing messages are shown unasked.
const mostLost = 10

// restoreNews says what was lost in a restore, once for each epoch. If that cannot be found out now, the next command tries.
func (s *seat) restoreNews(link cluster) (lines []string) {
	s.auditing.Lock()
	defer s.auditing.Unlock()
	if epoch := link.Pos().Epoch; epoch <= 1 || epoch == s.profile.audited() || s.audits.Load() {
		return nil
	}
	f, err := s.compareReceipts(context.Background(), link)
	if err != nil {
		return nil
	}
	s.warn("the receipts will be compared again", s.profile.setAudited(f.epoch))
	if len(f.missing) == 0 {
		return nil
	}
	lines = []string{fmt.Sprintf("the cluster was restored to an earlier time; %v", f)}
	for _, r := range f.missing[:min(len(f.missing), mostLost)] {
		lines = append(lines, r.String())
	}
	if len(f.missing) > mostLost {
		lines = append(lines, "parley audit shows all")
	}
	return append(lines, auditHint)
}

func (s *seat) tellOfRestore() {
	for _, line := range s.restoreNews(s.link) {
		s.note("%s", line)
	}
}
