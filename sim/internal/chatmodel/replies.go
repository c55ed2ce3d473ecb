package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
)

// Call is a call as a server received it.
type Call struct {
	*replica.Call
	Applied    uint64 // the server's applied index when the call arrived
	KnownIndex uint64 // the highest log index that any client had learned of by then
	// IsOnlyAttempt is true if no other attempt to send this command can have put it in the log.
	IsOnlyAttempt bool

	TimeAt func(pos uint64) int64 // returns an entry's cluster time
	// Elapsed is the time, on the server's clock, since the server reached the applied index Applied.
	Elapsed time.Duration
}

// Replied checks a reply in the current step.
func (s *Server) Replied(c Call, r *replica.Reply) {
	switch {
	case r.Class != session.Applied && r.Class != session.Rejected:
	case c.Command != nil:
		s.checkResult(c, r)
	case c.Bot:
		s.checkTokenQuery(c, r)
	case s.checkFileQuery(c, r):
	case isQuery[replica.PreviewForOperator](c):
		s.checkPreview(nil, c.Query.(replica.PreviewForOperator).PreviewErasure, c, r)
	case isQuery[replica.ReportsForOperator](c):
		s.checkOperatorReports(c.Query.(replica.ReportsForOperator), r)
	case c.Device != session.DeviceID{}:
		s.checkQuery(s.model.devices[chat.DeviceID(c.Device)], c, r)
		s.checkFilesIn(r)
	}
}

// checkResult checks that a reply has the result of the entry that it names. Package check verifies that it names the
// right entry.
func (s *Server) checkResult(c Call, r *replica.Reply) {
	m := s.model
	index := uint64(r.Pos.Index)
	e := m.entry(index)
	if e == nil || r.Code == string(session.Window) || r.Code == string(session.SeqReused) {
		return
	}
	wrong := func(rule string, diff *difference) {
		m.mismatch(ofAnswers, s.name+" "+rule, diff, "entry", m.entryText(index))
	}
	// The result of a first message warns if the recipient's name was reused. Only a server that no longer knows
	// the device may return a recorded warning about the sender instead.
	want := e.result
	hasWarning := want.Recreated != 0 && want.Seq != 0
	if v, d := m.Conversation(want.Conversation), m.devices[chat.DeviceID(c.Device)]; hasWarning &&
		(d.has(s.applied) || r.Result != want) {
		want.Recreated = nameReuseDate(v, e.caller)
	}
	name := func(pos uint64) string {
		if login, ok := c.Command.(chat.Login); ok && strings.Contains(login.Name, "@") {
			return valueIf(r.Code == "", m.ownerOfAddress(login.Name)) // a failure must not reveal whose address it is
		}
		return valueIf(r.Code == "" || r.Name != "", m.canonicalName(c, pos))
	}
	switch {
	case r.Result != want:
		wrong("responded to a command with a result that differs from its entry's result",
			m.resultDifference(r.Result, want))
	case e.evidenceAvailableAt != 0 && e.evidenceAvailableAt <= max(c.KnownIndex, c.Applied) && c.IsOnlyAttempt &&
		!r.Replayed:
		wrong("proposed a command without evidence (the stored rows that Apply needs), although it had them when the request arrived",
			textDifference(cmp.Or(r.Code, "no mention"), "the evidence"))
	case !s.isTrueDuringStep(0, func(pos uint64) bool { return r.Name == name(pos) }):
		wrong("returned the wrong spelling of a name",
			textDifference(fmt.Sprintf("%q", r.Name), fmt.Sprintf("%q", name(s.applied))))
	}
}

// nameReuseDate returns the date for the name reuse warning that a gets with the first message of a direct conversation.
func nameReuseDate(v *Conversation, a *Account) int64 {
	return valueIf(v.Partner(a) != a, v.Partner(a).previousHolderDeletedOn)
}

// canonicalName returns the name of the account that a command refers to, if the command spells it differently and the
// caller can see the account. Otherwise it returns "".
func (m *Model) canonicalName(call Call, pos uint64) string {
	asked := ""
	switch c := call.Command.(type) {
	case chat.Send:
		asked = c.To
	case chat.Schedule:
		asked = c.To
	case chat.Login:
		asked = c.Name
	case chat.UseReset:
		asked = c.Name
	}
	d := m.devices[chat.DeviceID(call.Device)]
	a := m.AccountNamed(asked, pos)
	spelledOtherwise := a != nil && a.Name != asked
	if spelledOtherwise && (d == nil || !d.has(pos) || m.canSee(d.Account, a, pos)) {
		return a.Name
	}
	return ""
}

// checkQuery checks that a reply contains exactly what the device may see at the reply's log position.
func (s *Server) checkQuery(d *Device, c Call, r *replica.Reply) {
	m := s.model
	pos := uint64(r.Pos.Index)
	wrong := func(rule string, diff *difference) {
		m.mismatch(ofAnswers, s.name+" "+rule, diff, "query", m.queryText(d, c.Query, pos))
	}
	switch c.Query.(type) {
	case replica.Barrier, replica.Require, replica.Operate, replica.Change:
		// These queries need no device.
		return
	case replica.TryNotify:
		// The response comes after the permission check, so the "notifications" checker verifies it instead.
		return
	}
	// A preview is sent only when counting has finished, so the device may have lost access in between.
	if q, ok := c.Query.(replica.PreviewErasure); ok && r.Preview != nil && (d.MayRead(pos) || d.MayRead(c.Applied)) {
		s.checkPreview(d.Account, q, c, r)
		return
	}
	if !d.MayRead(pos) {
		if d == nil || !d.has(pos) || r.Code != d.errorCodeAt(pos) {
			wrong("served a device that is closed or fenced",
				textDifference(cmp.Or(r.Code, "an answer"),
					"an error for the closed or fenced device"))
		}
		return
	}
	want, known := m.expectedResponse(d, c.Query, pos)
	switch q := c.Query.(type) {
	case replica.Typing:
		s.checkTyping(typingRequest{q, d.ID}, pos)
	case replica.Search:
		_, _, want.code = m.searchScope(d.Account, q, pos)
	case replica.ListDevices, replica.ListAccounts, replica.ListAllRooms, replica.ListSettings, replica.ListReports,
		replica.ListActions:
		want.code = m.validateListQuery(d, q, pos)
	case replica.PreviewErasure:
		s.checkPreview(d.Account, q, c, r)
		return
	case replica.ShowNotify, replica.ShowEmail, replica.ListErased: // never rejected
	case replica.ListInvites, replica.ListMailFailures:
		want.code = valueIf(!d.Account.admin.at(pos), chat.NotAdmin)
	default:
		if !known {
			m.observer.Fail(ofAnswers,
				fmt.Sprintf("the model has no rule for %T: add one in sim/internal/chatmodel/query_responses.go", q))
		}
	}
	if r.Code != string(want.code) {
		wrong("responded to a query with a result code that differs from the chat model",
			textDifference(cmp.Or(r.Code, "an answer"), cmp.Or(string(want.code), "an answer")))
	} else if diff := s.responseDifference(d, c, r, &want); diff != nil {
		wrong("responded to a query with data that differs from the chat model", diff)
	}
	s.checkMentionsIn(d.Account, r)
}

func describeMore(more *bool) string { return fmt.Sprint("more follows: ", *more) }

func isQuery[Q replica.Query](c Call) bool {
	_, ok := c.Query.(Q)
	return ok
}

func (s *Server) responseDifference(d *Device, c Call, r *replica.Reply, want *response) *difference {
	m := s.model
	switch granted := want.code == chat.OK; {
	case (r.Class == session.Applied) != granted,
		(r.Found != nil) != (granted && (isQuery[replica.Search](c) || isQuery[replica.ListMessages](c))),
		(r.People == nil) != (want.people == nil), (r.Choices == nil) != (want.choices == nil),
		(r.Invites != nil) != (granted && isQuery[replica.ListInvites](c)),
		(r.Devices != nil) != (granted && isQuery[replica.ListDevices](c)),
		(r.Accounts != nil) != (granted && isQuery[replica.ListAccounts](c)),
		(r.Rooms != nil) != (granted && isQuery[replica.ListAllRooms](c)),
		(r.Settings != nil) != (granted && isQuery[replica.ListSettings](c)),
		(r.Notify != nil) != (granted && isQuery[replica.ShowNotify](c)), (r.Page == nil) != (want.page == nil),
		(r.Thread == nil) != (want.thread == nil),
		(r.Erased != nil) != (granted && isQuery[replica.ListErased](c)),
		(r.Reports != nil) != (granted && isQuery[replica.ListReports](c)),
		(r.Actions != nil) != (granted && isQuery[replica.ListActions](c)), r.Preview != nil,
		(r.MailFailures != nil) != (granted && isQuery[replica.ListMailFailures](c)),
		(r.Email != nil) != (granted && isQuery[replica.ShowEmail](c)),
		(r.Hooks == nil) != (want.hooks == nil), (r.SlashCommands == nil) != (want.commands == nil),
		(r.PrivateItems == nil) != (want.private == nil),
		(r.Factors == nil) != (want.factors == nil), (r.UserGroups == nil) != (want.userGroups == nil),
		(r.Emoji == nil) != (want.emoji == nil), (r.Scheduled == nil) != (want.scheduled == nil),
		(r.Listing == nil) != (want.listing == nil), (r.Belongings == nil) != (want.belongings == nil),
		(r.Identity == nil) != (want.identity == nil):
		return textDifference("a response of a different type", "the response type of this query")
	case r.Page != nil:
		return cmp.Or(listsDiffer(r.Page.Names, want.page.Names, formatFields),
			valueDifference(r.Page.More, want.page.More, describeMore))
	case r.Identity != nil:
		i := r.Identity
		return valueDifference(identity{i.UID, i.Name, i.Label, i.Epoch, i.Cursor, i.Queued, i.Admin, i.Guest, i.Bot,
			i.Linked, i.MustLink, i.NoPassword, i.MustEnrol}, *want.identity, formatFields)
	case r.Listing != nil:
		return cmp.Or(listsDiffer(r.Listing.Conversations, want.listing.Conversations, m.summaryText),
			listsDiffer(r.Listing.Members, want.listing.Members, formatFields),
			valueDifference(r.Listing.More, want.listing.More, describeMore),
			listsDiffer(r.Listing.OldNames, want.listing.OldNames, func(name *string) string {
				return "the old name " + *name
			}))
	case r.Factors != nil:
		return contentsDiffer(r.Factors, want.factors)
	case r.UserGroups != nil:
		return userGroupsDifference(r.UserGroups, want.userGroups)
	case r.Email != nil:
		return m.emailDifference(d.Account, r.Email, uint64(r.Pos.Index))
	case r.MailFailures != nil:
		return m.mailFailuresDifference(r.MailFailures, uint64(r.Pos.Index))
	case r.Emoji != nil:
		return emojiDifference(r.Emoji, want.emoji)
	case r.Scheduled != nil:
		return m.scheduledDifference(r.Scheduled, want.scheduled)
	case r.SlashCommands != nil:
		return listsDiffer(r.SlashCommands.Commands, want.commands.Commands, formatFields)
	case r.PrivateItems != nil:
		return privateItemsDiffer(r.PrivateItems.Items, want.private.Items)
	case r.Hooks != nil:
		return listsDiffer(r.Hooks.Hooks, want.hooks.Hooks, formatFields)
	case r.Choices != nil:
		return cmp.Or(listsDiffer(r.Choices.List, want.choices.List, formatFields),
			sectionsDiffer(r.Choices.Sections, want.choices.Sections))
	case r.Belongings != nil:
		return belongingsDifference(r.Belongings, want.belongings)
	case r.People != nil:
		return cmp.Or(listsDiffer(r.People.List, want.people.List, formatFields),
			valueDifference(r.People.More, want.people.More, describeMore))
	case r.Thread != nil:
		return compareAllowingLostRows(s.rowsLostDuring(c, "reply", uint64(r.Thread.Conversation)),
			func(lost []uint64) *difference {
				if lost == nil {
					return s.threadDifference(d, c, r, want.thread)
				}
				return s.threadDifference(d, c, r,
					m.historyPage(d.Account, c.Query.(replica.History), uint64(r.Pos.Index), lost).thread)
			})
	case r.Found != nil && isQuery[replica.ListMessages](c):
		return s.listDifference(d, c, r)
	case r.Found != nil:
		return s.searchDifference(d, c.Query.(replica.Search), r)
	case r.Devices != nil:
		return m.devicesDifference(d, c.Query.(replica.ListDevices), r.Devices, uint64(r.Pos.Index))
	case r.Accounts != nil:
		return m.accountsDifference(c.Query.(replica.ListAccounts), r.Accounts, uint64(r.Pos.Index))
	case r.Rooms != nil:
		return m.roomsDifference(c.Query.(replica.ListAllRooms), r.Rooms, uint64(r.Pos.Index))
	case r.Settings != nil:
		return m.settings.difference(r.Settings.Settings, uint64(r.Pos.Index))
	case r.Erased != nil:
		return m.erasedDifference(d.Account, c.Query.(replica.ListErased), r.Erased, uint64(r.Pos.Index))
	case r.Reports != nil:
		return s.reportsDifference(d.Account, c.Query.(replica.ListReports), r.Reports, uint64(r.Pos.Index))
	case r.Actions != nil:
		return m.auditLogDifference(c.Query.(replica.ListActions), r.Actions, uint64(r.Pos.Index))
	case r.Notify != nil:
		return m.notifyDifference(d, r)
	case r.Invites != nil:
		return cmp.Or(m.invitesDifference(r.Invites.Open, uint64(r.Pos.Index), c),
			m.personalInvitesDifference(r.Invites.Personal, uint64(r.Pos.Index)))
	}
	return nil
}

func (s *Server) threadDifference(d *Device, c Call, r *replica.Reply, want *replica.Thread) *difference {
	type head struct {
		Conversation chat.ConversationID
		Members      [2]chat.UID
		Names        [2]string
		Room         string
		First, Last  uint64
	}
	headOf := func(t *replica.Thread) head { return head{t.Conversation, t.Members, t.Names, t.Room, t.First, t.Last} }
	m := s.model
	a := d.Account
	t := r.Thread
	pos := uint64(r.Pos.Index)
	sameText := func(x, y chat.Message) bool {
		x.Activity = nil
		x.Files = nil
		x.RemovedBy = y.RemovedBy
		return withoutMention(x) == withoutLayout(y)
	}
	if diff := cmp.Or(
		listsDifferBy(sameText, t.Messages, want.Messages, m.messageText),
		valueDifference(headOf(t), headOf(want), formatFields),
	); diff != nil {
		return diff
	}
	// The loss of the row that indexes a run of replies is detectable only if one of those replies would be on the
	// page. If they lie beyond the page, the server mistakes them for further messages.
	if t.More != want.More && (!t.More || s.rowsLostDuring(c, "reply_run", uint64(t.Conversation)) == nil) {
		return valueDifference(t.More, want.More, describeMore)
	}
	// Servers add names and activities after reading the messages, so these may come from a later position.
	diff := s.differenceInStep(pos, func(pos uint64) *difference {
		if diff := s.activitiesDifference(d, r, want.Messages, pos); diff != nil {
			return diff
		}
		for _, msg := range t.Messages {
			if by := valueIf(
				!msg.AuthorErased && msg.Body == "", m.MessageOf(msg.Index).removedBy(pos),
			); msg.RemovedBy != by {
				return textDifference(m.messageText(&msg), fmt.Sprintf("removed by %q", by))
			}
		}
		var authors []string
		for _, msg := range valueIf(t.Room != "", t.Messages) {
			authors = append(authors, m.authorName(msg.Author, pos))
		}
		return listsDiffer(t.Authors, authors, func(name *string) string { return "the author " + *name })
	})
	for i, msg := range valueIf(diff == nil && t.Room == "", t.Messages) {
		if name := m.authorName(msg.Author, pos); msg.Author != 0 && t.Author(i) != name {
			return textDifference("the author "+t.Author(i), "the author "+name)
		}
	}
	// If an edit commits while a page is being read, the page moves to a later position but keeps its name reuse
	// warning.
	overtaken := slices.ContainsFunc(t.Messages, func(msg chat.Message) bool { return msg.Edited > c.Applied })
	for at := pos; !m.isCorrectNameReuseWarning(t.Namesake, a, m.Account(t.Members[1]), at); at-- {
		if !overtaken || at <= c.Applied {
			return textDifference(cmp.Or(unlessZero("a warning about a reused name, deleted at %d", t.Namesake),
				"no warning about a reused name"),
				"a warning with the deletion date, if and only if the reader is older than the name's new account and has not written to it")
		}
	}
	return diff
}

// activitiesDifference checks that the messages on a history page have the reactions, pins and thread summaries of the
// given log position, and that the reader may still see them there. A page may have none if its messages had none at
// the response's own position.
func (s *Server) activitiesDifference(d *Device, r *replica.Reply, texts []chat.Message, pos uint64) *difference {
	m := s.model
	got := r.Thread.Messages
	v := m.Conversation(r.Thread.Conversation)
	if !slices.ContainsFunc(got, func(msg chat.Message) bool { return msg.Activity != nil }) {
		pos = uint64(r.Pos.Index)
	}
	for i := range got {
		switch want := m.withActivity(d.Account, texts[i], pos); {
		case !sameActivity(got[i].Activity, want.Activity):
			return knownDifference(got[i], want, m.messageText(&got[i]), m.messageText(&want))
		case want.Activity == nil || want.Activity.Changed <= uint64(r.Pos.Index):
		case !d.MayRead(pos) || !v.showsMessagesTo(d.Account, pos) || want.Seq < v.FirstReadableSeq(d.Account, pos):
			return textDifference(m.messageText(&got[i]), "no activity from after the reader lost access to the message")
		default:
			m.observer.RecordMark(coverage.ActivityNewerThanPage)
		}
	}
	return nil
}

// invitesDifference infers the server's cluster time from the list, because time advances after the last entry. An
// empty list can be compared only with the invites that outlast the latest time that the server's clock allows.
func (m *Model) invitesDifference(got []chat.OpenInvite, pos uint64, c Call) *difference {
	earliest := c.TimeAt(pos) - int64(time.Millisecond) // a drifting clock may step back a little
	time := c.TimeAt(pos) + int64(c.Elapsed)
	for _, v := range m.invites {
		if len(got) > 0 && v.hash == got[0].Hash && v.uses.at(pos) > 0 {
			time = max(v.expires-got[0].LeftNs, earliest)
		}
	}
	return listsDiffer(got, m.openInvites(pos, time), formatFields)
}

// pendingSearch is a search that has queried the index. Searches are identified by their words.
type pendingSearch struct {
	replica.Match
	replica.Matched
	// lost holds the matching entries whose messages a fault had removed from disk while the search was running.
	lost []uint64
}

// RecordMissingMessages records which messages a fault has removed from the server's disk, as of the current step. A
// search may omit them, because a server can't distinguish them from wrong index entries. Every other read must detect
// the loss.
func (s *Server) RecordMissingMessages(lost func(entry uint64) bool) {
	for _, x := range s.searches {
		for _, entry := range x.Entries {
			if !slices.Contains(x.lost, entry) && lost(entry) {
				x.lost = append(x.lost, entry)
			}
		}
	}
}

// searchDifference compares the hits with the messages that the index returned and that the account may see when the
// reply is sent.
func (s *Server) searchDifference(d *Device, q replica.Search, r *replica.Reply) *difference {
	m := s.model
	pos := uint64(r.Pos.Index)
	i := slices.IndexFunc(s.searches, func(x *pendingSearch) bool { return x.Words == q.Words })
	if i < 0 {
		return textDifference("hits", "an index lookup first")
	}
	x := s.searches[i]
	s.searches = slices.Delete(s.searches, i, i+1)
	type scope struct {
		Account                chat.UID
		Before, Next, UpToDate uint64
	}
	everywhere, spans, _ := m.searchScope(d.Account, q, pos)
	entries, more := pageOf(x.Entries, q.Limit, 20, 100)
	want := scope{Account: valueIf(everywhere, d.Account.UID), Before: min(cmp.Or(q.Before, Now), pos+1),
		Next: x.StoppedAt, UpToDate: valueIf(!x.Building, min(uint64(x.Indexed), pos))}
	if more {
		want.Next = entries[len(entries)-1]
	}
	entries = slices.DeleteFunc(slices.Clone(entries), func(entry uint64) bool {
		return slices.Contains(x.lost, entry) && !slices.ContainsFunc(r.Found.Hits, func(h replica.Hit) bool {
			return h.Message.Index == entry
		})
	})
	authors := m.resolveAuthors(d.Account, q.From, pos)
	notFrom, notIn, _ := m.searchExclusions(d.Account, q, pos)
	isLeftOut := func(h replica.Hit) bool {
		return slices.Contains(notFrom, h.Message.Author) || slices.Contains(notIn, h.Message.Conversation)
	}
	wantFilter := replica.Filter{Author: cmp.Or(authors...), Since: q.Since, Until: q.Until,
		With: q.With, Without: q.Without}
	var hidden []chat.ConversationID
	for _, v := range filter(m.rooms, func(v *Conversation) bool {
		wasPublic := v.madePrivate != 0 && v.privateAt(pos) && !v.Deleted(pos) && v.Member(d.Account, pos) == nil
		willBePublic := v.Importing(pos) && !v.privateAt(pos)
		return everywhere && v.exists(pos) && (willBePublic || wasPublic)
	}) {
		hidden = append(hidden, v.ID)
	}
	if len(r.Found.Hits) > 0 {
		m.observer.RecordMark(coverage.SearchHit)
	}
	return cmp.Or(listsDiffer(x.Spans, spans, m.spanText),
		valueDifference(scope{x.Account, x.Before, r.Found.Next, uint64(r.Found.Indexed)}, want, formatFields),
		valueDifference(x.Limit, pageSize(q.Limit, 20, 100)+1, formatFields).inField("Limit"),
		valueDifference(x.Filter, wantFilter, formatFields),
		valueDifference(x.Forgiving, q.Forgiving, formatFields).inField("Forgiving"),
		valueDifference(x.Partial, q.Partial, formatFields).inField("Partial"),
		valueDifference(r.Found.Building, x.Building, formatFields).inField("Building"),
		valueDifference(r.Found.Stopped, x.StoppedAt != 0 && !more, formatFields).inField("Stopped"),
		listsDiffer(x.Namesakes, authors[min(1, len(authors)):], formatFields).inField("Namesakes"),
		listsDiffer(x.Hidden, hidden, formatFields).inField("Hidden"),
		listsDiffer(x.NotFrom, notFrom, formatFields).inField("NotFrom"),
		listsDiffer(x.NotIn, notIn, formatFields).inField("NotIn"),
		valueDifference(x.Aliases, q.Aliases, formatFields).inField("Aliases"),
		valueDifference(x.ExcludeForms, q.ExcludeForms, formatFields).inField("ExcludeForms"),
		s.differenceAtAnyReadPosition(pos, func(at readPositions) *difference {
			if !d.MayRead(at.pos) {
				return textDifference("hits", "an error, because the device was closed or fenced in the meantime")
			}
			hits := m.visibleSearchHits(d.Account, q, authors, entries, uint64(x.Indexed), at)
			return listsDifferBy(sameHit, r.Found.Hits, slices.DeleteFunc(hits, isLeftOut), m.hitText)
		}))
}
