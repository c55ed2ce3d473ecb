package linearizability

import (
	"cmp"
	"fmt"
	"slices"
)

// A feedProof is what a finding about a feed rests on: what was pushed, and what stands against it.
type feedProof struct {
	verdict    Verdict
	rule, text string
	f          *feed
	e          *push // nil: about none, but that it never came

	rows  []*operation // of the log
	other *feed        // that shows another event under the number
	end   uint64       // position at which the session had ended, or 0
	had   uint64       // the last event that the device had when the feed began

	inRoom bool // it rests on the commands of all members, so no excerpt shows it
}

// tellsMoreThan says that q, found before, is the same fault: what is missing is found out last.
func (p *feedProof) tellsMoreThan(q *feedProof) bool {
	return p.verdict == q.verdict && p.rule == q.rule && p.f == q.f && p.e != nil && q.e != nil && p.e.T == q.e.T && p.e.N == q.e.N
}

// against adds commands that the log has.
func (p *feedProof) against(o *operation) {
	if o != nil {
		p.rows = append(p.rows, o)
	}
}

// A CorePush is an event of a feed that a core names.
type CorePush struct {
	Feed uint64 `json:"feed"`
	N    uint64 `json:"n"`
	Pos  uint64 `json:"pos,omitempty"`
	Line int    `json:"line"`
	Text string `json:"text"`

	t   uint64
	dev string
}

// feedCore makes a core of the finding about feeds: the pushes at odds, and the log's rows concerned.
func (ev *evidence) feedCore(h *History, pushes int) *Core {
	p := ev.odd
	core := &Core{Rule: p.rule, Of: ev.calls}
	if p.e != nil {
		var odds bool
		core.Pushes, odds = ev.pushesOf(h, p)
		for i, push := range slices.Backward(core.Pushes) {
			switch {
			case i == len(core.Pushes)-1:
				core.say("actual", "%s (history line %d)", push.Text, push.Line)
			case odds:
				core.say("conflict", "%s (history line %d)", push.Text, push.Line)
			default:
				core.say("after", "%s (history line %d)", push.Text, push.Line)
			}
		}
		if p.e.variant == pushMessage && len(p.rows) == 0 {
			for o := range ev.sendersOf(p.e.body) {
				p.against(o)
			}
		}
	}
	if p.e == nil {
		core.Pushes = ev.beginningOf(h, p, core)
	}
	for _, o := range ev.ops {
		if p.end != 0 && o.place() == p.end && !o.changesNothing() {
			p.against(o)
		}
	}
	lines := linesOf(h)
	for _, o := range p.rows {
		op := ev.coreOp(o, lines)
		core.Ops = append(core.Ops, op)
		more := ""
		if op.Pos > 0 {
			more = fmt.Sprintf(", at log index %d", op.Pos)
		}
		if p.rule == RuleFeedEarly {
			more += fmt.Sprintf(", sent at time %d", o.call)
		}
		core.say("log", "%s%s (history line %d)", op.Text, more, max(op.Line, op.Called))
	}
	core.say("problem", "%s", p.text)
	if p.e == nil { // what did not come is no push
		core.say("core", "narrowed down to %d of %d operations", len(core.Ops), core.Of)
	} else {
		core.say("core", "narrowed down to %d of %d pushes, %d of %d operations", len(core.Pushes), pushes, len(core.Ops), core.Of)
	}
	core.History = ev.feedExcerpt(h, p, core)
	core.Confirmed = core.History != nil
	return core
}

// beginningOf finds where a feed begins, and says what its device had been shown before, or when all had come to rest.
func (ev *evidence) beginningOf(h *History, p *feedProof, core *Core) []CorePush {
	devices, before, began := map[uint64]string{}, "", CorePush{}
	for line, e := range h.lines() {
		switch {
		case e.E == Sub && e.Sub == p.f.sub:
			began = CorePush{e.Sub, e.After, 0, line, fmt.Sprintf("feed %d of %s begins after event %d, at %d", e.Sub, shortened(e.Dev), e.After, e.T), e.T, e.Dev}
			core.say("actual", "%s (history line %d)", began.Text, line)
			if p.rule == RuleFeedGap && before != "" {
				core.say("after", "%s", before)
			}
		case e.E == Sub:
			devices[e.Sub] = e.Dev
		case e.E == Push && (devices[e.Sub] == p.f.dev && began.Line == 0 || e.Sub == p.f.sub):
			before = fmt.Sprintf("%s (history line %d)", describePush(&e, p.f.dev), line)
		case e.E == Phase && e.Name == PhaseDrained && p.rule == RuleFeedComplete && e.T == ev.drained:
			if before != "" {
				core.say("then", "%s", before)
			}
			core.say("until", "the final reads began at time %d (history line %d)", e.T, line)
		}
	}
	return []CorePush{began}
}

// pushesOf finds the push in question, last, and before it the one that it is at odds with: of the same
// message or number, or else, where there is no such one, what came right before it.
func (ev *evidence) pushesOf(h *History, p *feedProof) (list []CorePush, odds bool) {
	var before, same, it *CorePush
	for line, e := range h.lines() {
		if e.E != Push || e.Sub != p.f.sub && (p.other == nil || e.Sub != p.other.sub) {
			continue
		}
		now := CorePush{e.Sub, e.N, e.Pos, line, describePush(&e, p.f.dev), e.T, p.f.dev}
		if e.Sub != p.f.sub {
			now.Text, now.dev = describePush(&e, p.other.dev), p.other.dev
		}
		switch again := e.N == p.e.N || p.other == nil && e.Kind == PushMessage && e.Seq == p.e.Seq && convOf(e.Conv) == p.f.conv(p.e); {
		case e.Sub == p.f.sub && e.T == p.e.T && e.N == p.e.N && it == nil:
			it = &now
		case it != nil && p.other == nil: // what follows is of no interest
		case again:
			same = &now
		case it == nil && e.Sub == p.f.sub:
			before = &now
		}
	}
	for _, push := range []*CorePush{cmp.Or(same, before), it} {
		if push != nil {
			list = append(list, *push)
		}
	}
	return list, same != nil
}

func describePush(e *Event, dev string) string {
	text := fmt.Sprintf("feed %d of %s shows event %d", e.Sub, shortened(dev), e.N)
	switch e.Kind {
	case PushMessage:
		text += fmt.Sprintf(": message %d of %s, %d:%s", e.Seq, conversationName(e.Conv), e.From, quoted(e.Body))
	case PushCatchUp:
		text += fmt.Sprintf(": messages %d to %d of %s, late", e.Seq, e.ToSeq, conversationName(e.Conv))
	case PushErased:
		text += fmt.Sprintf(": message %d of %s, erased", e.Seq, conversationName(e.Conv))
	default:
		text += ", " + e.Kind
		if e.Room != 0 {
			text += fmt.Sprintf(" in conversation %d, seq %d", e.Room, e.Seq)
		}
	}
	if e.Pos > 0 {
		text += fmt.Sprintf(", from position %d", e.Pos)
	}
	return text + fmt.Sprintf(", at %d", e.T)
}

// feedExcerpt is a history of the feed's last steps and of the accounts concerned that breaks the same rule, or nil.
// To leave out what others did makes no command's answer untrue, unless it named them.
func (ev *evidence) feedExcerpt(h *History, p *feedProof, core *Core) *History {
	if len(core.Pushes) == 0 || p.inRoom {
		return nil
	}
	uids := map[uint64]bool{ev.deviceUID[p.f.device]: true}
	lines := map[int]bool{}
	first := core.Pushes[0]
	for line, e := range h.lines() {
		if slices.ContainsFunc(core.Pushes, func(c CorePush) bool { return c.Line == line }) {
			lines[line] = true
			for _, uid := range e.Conv {
				uids[uid] = true
			}
		}
	}
	for _, o := range p.rows {
		for _, uid := range ev.convs[o.ans.conv].uids() {
			uids[uid] = true
		}
	}
	until := core.Pushes[len(core.Pushes)-1].t // what was called later made no difference
	for _, o := range p.rows {
		until = max(until, o.call)
	}
	kept := ev.commandsAmong(uids, until)
	part, t := &History{Meta: h.Meta, Events: []Event{{E: Phase, Name: PhaseWhole}}}, uint64(0)
	for line, e := range h.lines() {
		in := lines[line] || kept[e.ID] && e.Sub == 0 && e.E != Entry && e.E != Phase && e.E != Fault && e.E != End ||
			p.rule == RuleFeedComplete && (e.E == Phase || e.E == Push && e.Sub == p.f.sub)
		if e.E == Sub && (e.Sub == p.f.sub || p.other != nil && e.Sub == p.other.sub) {
			in = true
			if len(core.Pushes) > 1 {
				e.After = max(e.After, min(first.N, p.e.N)-1)
			}
			if e.N = e.After; p.e == nil && p.rule == RuleFeedGap {
				e.N = p.had // else it has what is left out here
			}
		}
		if in {
			t = max(t, e.T)
			part.Events = append(part.Events, e)
		}
	}
	part.End(t + 1)
	if _, ok := wellFormed(part); !ok {
		return nil
	}
	r := verdictOf(part)
	if !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Rule == p.rule && f.Verdict == p.verdict }) {
		return nil
	}
	return part
}

// verdictOf judges without explaining.
func verdictOf(h *History) Report {
	var r Report
	ev := newEvidence(newRecord(h))
	var l *ledger
	if h.Meta.Positions == PositionsEvery {
		l = ev.certify(DefaultBudget, &r)
	}
	ev.checkFeeds(l, &r)
	return r
}

// commandsAmong are the commands of accounts, by id, that name no other account and were called by a time.
func (ev *evidence) commandsAmong(uids map[uint64]bool, until uint64) map[uint64]bool {
	names, kept := map[string]bool{}, map[uint64]bool{}
	for uid, o := range ev.signupOf {
		if uids[uid] {
			names[fold(o.userName())] = true
		}
	}
	for _, o := range ev.ops {
		if uid := ev.deviceUID[o.device]; !o.isRead() && o.call <= until && (uids[uid] || uid == 0) && (o.key == nobody || names[fold(o.userName())]) {
			kept[o.ID] = true
		}
	}
	return kept
}
