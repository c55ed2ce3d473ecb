package linearizability

import "slices"

// Some messages have no call in a history: the servers post notices by themselves, and integrations post and edit over
// HTTP. The model must not call those illegal, and must not need a rule for each new feature that posts. It therefore
// accepts such a message under its sequence number if anything in the history may have caused it, and checks all other
// messages as usual. The text of a user's recorded send is never taken for a notice.

// unrecordedFilter reports whether a message may have been posted or edited without a call. m is nil if no page shows
// it.
type unrecordedFilter func(m *message) bool

func anyMessage(*message) bool { return true }

// mayHaveUnknownEffects reports whether a command is outside the model, and may therefore make the servers post
// something, now or later.
func (c *call) mayHaveUnknownEffects() bool {
	isModelled := c.isAdminOp(AdminDelete, AdminErase, AdminSet, AdminCreateUserGroup, AdminRenameUserGroup,
		AdminDeleteUserGroup, AdminImportMessage, AdminImportFinish)
	return c.Op == OpAdmin && !c.isRejected() && !isModelled
}

// mayEraseTexts reports whether a command may remove the texts of messages that it does not name.
func (c *call) mayEraseTexts() bool {
	return !c.isRejected() && (c.setsRetention || c.isAdminOp(AdminDeleteRoom, AdminImportBegin, AdminImportPrivate))
}

// sentTexts returns a function that reports whether a message's author ever tried to send its text, to any conversation
// and with any outcome. Such a message is not a notice.
func (v *conversations) sentTexts(r *recording) func(*message) bool {
	type sent struct {
		author uint64
		text   string
	}
	var texts map[sent]bool // built when first needed, because most histories have no unexplained message
	return func(m *message) bool {
		if texts == nil {
			texts = map[sent]bool{}
			for _, c := range slices.Concat(r.calls, r.failed) {
				if uid := v.uidByDevice[c.Dev]; c.isSend() && uid != 0 {
					texts[sent{uid, c.Body}] = true
				}
			}
		}
		return texts[sent{m.author, m.text}]
	}
}

// unrecordedFilterFor returns the filter for a conversation's messages in a history that has every client.
func (v *conversations) unrecordedFilterFor(o object) unrecordedFilter {
	return func(m *message) bool {
		switch {
		case m == nil && o.isSelfDM():
			return v.hasUnknownEffects || len(v.scheduledItems) > 0
		case m == nil && o.isDirect():
			return v.integrations[o.lowUID] || v.integrations[o.highUID]
		case m == nil:
			return v.hasUnknownEffects || len(v.integrations) > 0
		case v.integrations[m.author]:
			return true
		case m.edited:
			return v.mayEraseTexts && m.text == ""
		case o.isDirect():
			return o.isSelfDM() && m.author == 0
		}
		return v.hasUnknownEffects && (m.anyText || !v.wasSent(m))
	}
}

// addUnrecorded makes a conversation accept the messages and edits that have no call but pass the filter. It reports
// whether there are any.
func (p *partition) addUnrecorded(isExcused unrecordedFilter) bool {
	before := p.unrecordedCount
	if p.hasGaps() {
		p.addFillOperations(isExcused)
	}
	isRecorded := map[editedRow]bool{}
	for _, e := range p.entries {
		if e.kind == edit {
			isRecorded[editedRowOf(e)] = true
		}
	}
	trusted := map[uint64]bool{}
	p.acceptAnyEditedText(func(_ *entry, m *message) bool {
		trust := !isRecorded[editedRow{m.seq, m.text}] && !p.importedAs(m) && isExcused(m)
		if trust {
			trusted[m.seq] = true
		}
		return trust
	})
	p.unrecordedCount += uint64(len(trusted))
	return p.unrecordedCount > before
}

// importedAs reports whether a message was already edited when it was imported.
func (p *partition) importedAs(m *message) bool {
	e := p.ackedBySeq[m.seq]
	return e != nil && e.kind == send && m.matches(e.messages[len(e.messages)-1-int(e.seq-m.seq)])
}

// addFillOperations adds a fill operation for each run of consecutive unrecorded messages that the filter accepts. A
// run is split wherever a page read ends.
func (p *partition) addFillOperations(isExcused unrecordedFilter) {
	shown := p.unexplainedMessages()
	hasSource := p.recordedTexts(shown)
	isPageEnd := map[uint64]bool{}
	fillEnds := map[uint64]uint64{}
	stops := slices.Concat(sortedKeys(p.ackedBySeq), sortedKeys(shown), []uint64{p.highestSeq})
	for _, e := range p.entries {
		switch e.kind {
		case read:
			isPageEnd[e.seq] = true
			stops = append(stops, e.seq)
		case fill:
			fillEnds[e.after+1] = e.seq
			stops = append(stops, e.after, e.seq)
		}
	}
	slices.Sort(stops)
	var run *entry // the fill that the next messages can join
	done := uint64(0)
	extend := func(last uint64, m *message) {
		if (m != nil && hasSource(m)) || !isExcused(m.original()) {
			run = nil
			return
		}
		if run == nil {
			run = &entry{kind: fill, after: done, call: serverCall(0, 0, endOfTime), to: endOfTime}
			p.entries = append(p.entries, run)
		}
		run.seq = last
		if m != nil {
			run.messages = append(run.messages, m.original())
		}
		p.filledSeqCount += last - done
		p.unrecordedCount += last - done
	}
	for _, stop := range stops {
		if end, isFilled := fillEnds[done+1]; isFilled {
			done = end
			run = nil
		}
		if stop > done+1 {
			extend(stop-1, nil)
			done = stop - 1
		}
		if stop == done+1 && p.ackedBySeq[stop] == nil {
			extend(stop, shown[stop])
		}
		if stop > done && (p.ackedBySeq[stop] != nil || isPageEnd[stop]) {
			run = nil
		}
		done = max(done, stop)
	}
}

// original returns what a message in a page reveals about that message before any edit. m may be nil.
func (m *message) original() *message {
	if m == nil || !m.edited {
		return m
	}
	return &message{seq: m.seq, author: m.author, anyText: true}
}

// recordedTexts returns a function that reports whether a recorded call sent or scheduled the text of one of the given
// messages. The model must explain such a message, so that it notices duplicates.
func (p *partition) recordedTexts(shown map[uint64]*message) func(*message) bool {
	byText := map[string][]*message{}
	for _, m := range shown {
		byText[m.text] = nil
	}
	for _, e := range p.entries {
		if sent, isShown := byText[e.call.Body]; isShown && e.kind == send && e.call.isSend() {
			byText[e.call.Body] = append(sent, e.messages[0])
		}
	}
	return func(m *message) bool {
		mustBeExplained := !m.edited && !p.mayRepeat[m.author]
		return mustBeExplained && (slices.ContainsFunc(byText[m.text], m.matches) || p.mayBeScheduled(m))
	}
}

// editedRow is a message with an edited text.
type editedRow struct {
	seq  uint64
	text string
}

func editedRowOf(e *entry) editedRow { return editedRow{e.seq, e.messages[0].text} }

// editedRows returns the edited messages that pages show.
func (p *partition) editedRows() map[editedRow]bool {
	rows := map[editedRow]bool{}
	for _, e := range p.entries {
		for _, m := range e.page() {
			if m.edited {
				rows[editedRow{m.seq, m.text}] = true
			}
		}
	}
	return rows
}

// acceptAnyEditedText makes pages accept any text for the edited messages that trust selects. It replaces the entries
// of those pages instead of changing them.
func (p *partition) acceptAnyEditedText(trust func(page *entry, m *message) bool) {
	trusted := map[*message]*message{}
	for i, e := range p.entries {
		for j, m := range e.page() {
			if !m.edited || m.anyText || !trust(e, m) {
				continue
			}
			if p.entries[i] == e {
				p.entries[i] = new(*e)
				p.entries[i].messages = slices.Clone(e.messages)
			}
			if trusted[m] == nil {
				trusted[m] = &message{seq: m.seq, author: m.author, text: m.text, edited: true, anyText: true}
			}
			p.entries[i].messages[j] = trusted[m]
		}
	}
}
