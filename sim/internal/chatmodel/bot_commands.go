package chatmodel

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
)

// This file models the commands and queries of a bot that authenticates with only its token. No simulation run uses the
// same idempotency key for both a command and a plain post.

// TokenOf returns the hash of an account's token, or zero.
func (m *Model) TokenOf(a *Account) chat.InviteHash {
	if a == nil || !a.IsIntegration() {
		return chat.InviteHash{}
	}
	return a.integration.token.now()
}

// EmbeddedCommand returns the command embedded in a post, whether or not a bot may run it, or nil if there is none.
func EmbeddedCommand(c chat.Post) chat.Command {
	cmd, _ := chat.DecodeCommand([]byte(c.Command))
	return cmd
}

// RepeatedResult returns the result of a retried post whose key first took effect at index.
func (m *Model) RepeatedResult(p *Integration, index uint64) chat.Result {
	first := m.entry(index).result
	return m.PostResult(&Message{
		Message: chat.Message{Author: p.Account.UID, Conversation: first.Conversation, Seq: max(first.Seq, 1)},
	})
}

func allowedInPost(cmd chat.Command) bool {
	switch c := cmd.(type) {
	case chat.Send, chat.Edit, chat.Unsend, chat.React, chat.Pin, chat.ChangeUserGroup, chat.HandleInteraction:
		return true
	case chat.Respond, chat.RespondPublicly, chat.ChangeForm:
		return true
	case chat.Schedule:
		return c.Kind == chat.ScheduledMessage
	case chat.ChangeScheduled, chat.ManageScheduled:
		return true
	case chat.ChangeRoom:
		return slices.Contains([]chat.RoomOp{
			chat.JoinRoom, chat.CreateRoom, chat.SetTopic, chat.ArchiveRoom, chat.LeaveRoom, chat.InviteMember,
		}, c.Op)
	}
	return false
}

// runBotCommand runs a post's embedded command the first time its key is used. The rules for devices apply, except that
// there is no lease.
func (m *Model) runBotCommand(e *Entry, p *Integration, c chat.Post, got *chat.Outcome) chat.Result {
	cmd := EmbeddedCommand(c)
	d := &Device{Account: p.Account}
	switch {
	case m.checkNotStopped(p) != chat.OK:
		return errorResult(m.checkNotStopped(p))
	case p.Room != nil || !allowedInPost(cmd):
		return errorResult(chat.NotAllowed)
	}
	e.Evidence, _ = chat.DecodeEvidence([]byte(c.Evidence))
	m.expected.caller = p.Account
	m.expected.actor = p.Account
	r := m.withDailyLimit(d, cmd, func() chat.Result { return m.execute(e, d, cmd, got) })
	if r.Code != chat.OK {
		return r
	}
	if _, sends := cmd.(chat.Send); sends {
		r.Label = m.suspendedRecipients(m.Conversation(r.Conversation))
	}
	p.posts = append(p.posts, storedPost{c.Key, m.stamp.Index})
	p.lastUsedDate.set(m.stamp.Index, c.Date)
	m.checkPost(p, got)
	m.recordAttachmentsLine(c, r)
	m.observer.RecordMark(coverage.BotCommanded)
	return r
}

// checkTokenQuery checks that a token reads exactly what a device of its bot would. No simulation run requests files
// with a token.
func (s *Server) checkTokenQuery(c Call, r *replica.Reply) {
	m := s.model
	pos := uint64(r.Pos.Index)
	token := chat.InviteHash(c.Token)
	want := chat.Code(session.NoSession)
	switch c.Query.(type) {
	case replica.History, replica.ListConversations, replica.ListRooms, replica.ListMembers, replica.ListPeople,
		replica.FindAttachments, replica.ListUserGroups, replica.ListEmoji, replica.ListScheduled, replica.Search:
		switch p := m.TokenOwner(token, pos); {
		case p == nil || p.Room != nil:
			want = chat.NoSuchHook
		case p.Account.suspended.at(pos):
			want = chat.Suspended
		case p.pausedAt(pos) != 0:
			m.observer.RecordMark(coverage.PausedReadRefused)
			want = chat.Paused
		case isQuery[replica.FindAttachments](c):
			s.checkAttachments(p.Account, c, r)
			return
		default:
			m.observer.RecordMark(coverage.BotRead)
			s.checkQuery(&Device{Account: p.Account, token: token}, c, r)
			s.checkFilesIn(r)
			return
		}
	}
	if r.Code != string(want) {
		m.mismatch(ofAnswers, s.name+" did not reject an invalid token with the expected error",
			textDifference(cmp.Or(r.Code, "an answer"), string(want)),
			"query", m.queryText(nil, c.Query, pos))
	}
}
