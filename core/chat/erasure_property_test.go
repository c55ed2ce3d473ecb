package chat

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
	"parley/internal/tier"
)

// erasingTeam is a team in which people, operators and the leader also erase.
type erasingTeam struct {
	*alertTwin
	leader testLeader
	before store // the cold rows before the last step of a sweep
}

func newErasingTeam(t *testing.T, seed uint64, met map[string]bool) *erasingTeam {
	p := &erasingTeam{alertTwin: newAlertTwin(t, seed, met)}
	p.leader, p.marksTexts = testLeader{w: p.world, draw: p.draw}, true
	return p
}

func (p *erasingTeam) step() {
	who := p.twin.named(pick(p.team, teamNames...))
	switch kind := p.draw(200); {
	case kind < 128:
		p.alertTwin.step()
		return
	case kind < 150:
		p.moderate(who)
	case kind < 160:
		p.administer(pick(p.team, who, p.twin.named("eve"), p.twin.named("eve"), nil))
	case kind < 161 && !who.Admin:
		p.both(who, DeleteAccount{Erase: true})
	case kind < 163:
		p.talk(who)
	case kind < 164 && p.draw(3) == 0:
		p.passADay()
	case kind < 165:
		p.setRole(SetRole{Name: "cy", Guest: p.draw(2) == 0})
	case kind < 167:
		p.s = pick(p.team, (*world).reload, func(w *world) *State { return w.s.Clone() })(p.world)
	case kind < 172:
		p.findExpired()
	case kind < 185 && p.leader.isDue():
		p.leader.prepare(uint64(1 + p.draw(24)))
	default:
		p.applyWaiting()
	}
	p.settle()
}

// settle follows an entry that alertTwin has not made.
func (p *erasingTeam) settle() {
	maps.DeleteFunc(p.waiting, func(who *teamPerson, _ []twinAlert) bool { return who.gone })
	maps.DeleteFunc(p.levels, func(s twinSeat, _ NotifyLevel) bool { return s.in.members[s.who] == nil })
	p.follow(nil, nil)
	p.compareAlerts()
	for _, name := range teamNames {
		if p.twin.named(name) == nil {
			p.arrive(name, false)
		}
	}
}

// talk makes a conversation long enough for several rows of places.
func (p *erasingTeam) talk(who *teamPerson) {
	to := p.target(who).Name
	for range 20 {
		p.both(who, Send{To: to, Body: p.text()})
		p.settle()
	}
}

// passADay makes all messages too old to be edited. No step waits for that long.
func (p *erasingTeam) passADay() {
	p.at.Time, p.leader.waiting = p.at.Time+EditWindowNs, nil
	p.twin.unsendAlways = p.draw(2) == 0
	p.operate(Set{"take-back", map[bool]string{true: "always", false: "day"}[p.twin.unsendAlways]})
}

func (p *erasingTeam) moderate(who *teamPerson) {
	in := p.target(who)
	c, _ := p.twin.find(who, in)
	seq := p.number(c)
	if reports := p.twin.reports; len(reports) > 0 && p.draw(3) == 0 {
		msg := pick(p.team, reports...).msg
		who, in, seq = pick(p.team, who, p.twin.named("eve"), p.twin.named("eve")), Where{ID: msg.in.id}, msg.seq
	}
	reason := pick(p.team, "", "rude", "rude", "rude", "rude", "a\nb", strings.Repeat("x", 501))
	cmd := pick[Command](p.team, RemoveMessage{in, seq}, RemoveMessage{in, seq}, ReportMessage{in, seq, reason}, ReportMessage{in, seq, reason}, DismissReport{in, seq})
	if p.both(who, cmd); p.out.Result.Code == OK && p.draw(2) == 0 {
		p.settle()
		p.both(who, pick[Command](p.team, cmd, cmd, React{in, seq, "👍", false}))
	}
}

// administer gives a command of an account, or with nil of an operator.
func (p *erasingTeam) administer(who *teamPerson) {
	c, other := pick(p.team, p.twin.convs...), pick(p.team, p.twin.people...)
	if rooms := slices.DeleteFunc(slices.Clone(p.twin.convs[1:]), func(c *teamConv) bool { return c.pair != nil || c.group }); len(rooms) > 0 && p.draw(2) == 0 {
		c = pick(p.team, rooms...)
	}
	seconds := pick(p.team, 0, 0, 40, 90, 200, KeepForever, MaxRetentionSec, MaxRetentionSec+1)
	cmd := pick[Command](p.team, DeleteRoom{c.id, c.name}, DeleteRoom{c.id, pick(p.team, teamRooms...)},
		SetRetention{Cluster: true, Seconds: seconds}, SetRetention{Cluster: p.draw(9) == 0, Room: c.id, Seconds: seconds},
		EraseUser{pick(p.team, other.Name, other.Name, "bob"), other.UID})
	if _, erases := cmd.(EraseUser); erases && other.Admin {
		who = other // the team keeps its administrator
	}
	if who != nil {
		p.both(who, cmd)
		return
	}
	p.internal(ByOperator{Seq: p.s.OperatorSeq() + 1, Command: cmd})
	p.twin.at = p.at
	p.want(fmt.Sprintf("the operator's %T%+[1]v", cmd), p.out.Result.Code, p.twin.administer(nil, cmd))
}

// findExpired demands that the leader finds what is too old. Now and then its step names one message too many.
func (p *erasingTeam) findExpired() {
	step, want := p.leader.expiries(), map[ConversationID]uint64{}
	p.twin.at = p.at
	for _, c := range p.twin.convs {
		if through := p.twin.overdue(c); through > c.erased {
			want[c.id] = through
		}
	}
	p.want("conversations with old messages", len(step.Items), len(want))
	for i, item := range step.Items {
		p.want("the last old message", item.Through, want[item.Conversation])
		if c := p.twin.conv(item.Conversation); item.Through < c.last() && p.draw(4) == 0 {
			step.Items[i] = Expiry{c.id, item.Through + 1, c.messages[item.Through].time}
		}
	}
	p.leader.waiting = append(p.leader.waiting, step)
}

func (p *erasingTeam) applyWaiting() {
	step := p.leader.take()
	if step == nil {
		return
	}
	p.before = maps.Clone(p.store)
	p.internal(step)
	p.twin.at = p.at
	if c, expires := step.(ExpireMessages); expires {
		p.twin.expire(c)
		p.met[fmt.Sprint("expiremessages ", p.out.ErasedChanged)] = true
		for _, item := range c.Items {
			p.wantSummaries(p.twin.conv(item.Conversation))
		}
	}
	p.checkStep()
}

// checkStep demands that a step of a sweep tells nobody, and deletes only rows about what is erased.
func (p *erasingTeam) checkStep() {
	p.want("events", len(p.out.Events), 0)
	messages := p.byPosition()
	for _, e := range p.out.Effects {
		if old, there := p.before[storeKey(e.Row)]; there && e.Op == row.Delete {
			msg := p.subjectOf(old, messages)
			blanks := msg.author.erasedAt != 0 && slices.Contains([]*row.Table{editTable, editedTable, pinTable}, old.Table)
			p.want(storeKey(old)+" is deleted by right", msg.gone() || blanks, true)
			p.met["deleted "+old.Table.Name] = true
		}
	}
}

func (p *team) byPosition() map[uint64]*teamMessage {
	messages := map[uint64]*teamMessage{}
	for _, c := range p.twin.convs {
		for _, msg := range c.messages {
			messages[msg.index] = msg
		}
	}
	return messages
}

// subjectOf gives the message that a cold row is about, or the last of them. nil: it outlives all messages.
func (p *erasingTeam) subjectOf(r row.Row, messages map[uint64]*teamMessage) *teamMessage {
	n := func(column int) uint64 { return uint64(r.Values[column].Int) }
	numbered := func(seq uint64) *teamMessage { return p.twin.conv(ConversationID(n(0))).messages[seq-1] }
	switch r.Table {
	case messageTable:
		return messages[n(0)>>placeBits]
	case editLogTable, mentionTable:
		return messages[n(1)]
	case referenceTable, followedTable:
		return messages[n(2)]
	case editTable, editedTable, removalTable, activityTable, activityKeyTable, pinTable:
		return numbered(n(1))
	case replyTable:
		return messages[n(3)]
	case runTable:
		return numbered(n(2))
	case threadTable:
		return numbered((n(1) + 1) * threadBlock)
	case feedTable, actionTable:
		return nil
	}
	p.t.Fatalf("the twin does not know whether a row of %s goes with a message", r.Table.Name)
	return nil
}

// compare adds what only erasure changes. It holds however far the sweeps are.
func (p *erasingTeam) compare() {
	p.team.compare()
	rows, tw := p.store.sorted(), p.twin
	for _, c := range tw.convs {
		p.compareTexts(rows, c)
	}
	var reports []Report
	for _, r := range tw.reports {
		r.By = r.by.shown()
		reports = append(reports, r.Report)
	}
	got, _ := p.s.Reports(0, 999)
	p.want("reports", got, reports)
	for _, who := range tw.living() {
		after := uint64(p.draw(int(p.at.Index)))
		p.want("erasures for "+who.Name, p.s.Erasures(who.UID, after), tw.erasures(who, after))
	}
	var actions []string
	for _, r := range rows[actionTable] {
		if a := ActionOf(r); slices.Contains([]string{"removemessage", "dismissreport", "deleteroom", "eraseuser", "setretention"}, a.Kind) {
			actions = append(actions, a.By+" "+a.Kind)
		}
	}
	p.want("the record of actions", actions, tw.actions)
}

// compareTexts reads the messages of a conversation as a replica does.
func (p *erasingTeam) compareTexts(rows sortedRows, c *teamConv) {
	edits := EditRange(c.id, c.erased+1, c.last())
	revisions, err := RevisionsOf(rows.read(edits, EditedRange(edits), RemovalRange(edits)))
	p.want("revisions", []any{err, len(revisions) > 0 && !p.s.HasEdits(c.id)}, []any{nil, false})
	for _, got := range storedMessages(p.t, p.s, rows, c.id, c.erased+1, c.last()) {
		msg, removedBy := c.messages[got.Seq-1], UID(0)
		for _, r := range p.s.WithErasedAuthors([]row.Row{MessageRow(got)}, revisions) {
			if r.Message == got.Index {
				got.Body, got.Edited, got.AuthorErased, removedBy = r.Body, r.Index, r.AuthorErased, r.RemovedBy
			}
		}
		if msg.notice && got.Body != "" { // the twin does not know its words
			got.Body = "notice"
		}
		p.want(fmt.Sprintf("message %d of %s", msg.seq, c.name), []any{got.Author, got.Body, got.Edited, got.AuthorErased, removedBy},
			[]any{msg.author.UID, cmp.Or(msg.text, map[bool]string{true: "notice"}[msg.hasText()]), msg.edited, msg.author.erasedAt != 0, cmp.Or(msg.removedBy, twinSystem).UID})
	}
}

// finishSweeps demands that afterwards no row is about a message that is gone, or holds what was erased.
func (p *erasingTeam) finishSweeps() {
	p.leader.waiting = slices.DeleteFunc(p.leader.waiting, func(step Command) bool { return InfoOf(step).Name == "expiremessages" })
	p.before = maps.Clone(p.store)
	p.leader.finish(p.checkStep)
	p.flush()
	p.wantNoErasedText(p.store)
	messages := p.byPosition()
	for key, r := range p.store {
		if r.Table.Hot {
			continue
		}
		if msg := p.subjectOf(r, messages); msg != nil {
			p.want(key+" is about a message that is gone", msg.gone(), false)
			p.want(key+" pins a message without text", !msg.hasText() && r.Table == pinTable, false)
			if a, err := activityOf(r); err == nil {
				p.want("the stored reactions of "+key, p.s.showReactions(0, a.activity.reactions), msg.activity(twinSystem).Reactions)
			}
		}
	}
}

// textMark finds the word that makes each text of an erasingTeam one of its own.
var textMark = regexp.MustCompile(`<\d+>`)

func (p *erasingTeam) wantNoErasedText(rows store) {
	erased := map[string]bool{}
	for _, text := range p.twin.erasedTexts {
		erased[textMark.FindString(text)] = true
	}
	for key, r := range rows {
		for i, v := range r.Values {
			if mark := textMark.FindString(v.Str); mark != "" && r.Table.Columns[i].Kind == row.Text && erased[mark] {
				p.t.Fatalf("after entry %d, %s has the erased text %q", p.at.Index, key, v.Str)
			}
		}
	}
}

// salvage gives a world of what Sound makes of the rows that are left, with the whole log.
func (p *erasingTeam) salvage(left []row.Row) (*world, []Lost) {
	rows, lost := Sound(Remains{Settings: p.s.Settings(), Applied: p.at.Index, Level: Teams, Rows: left, Said: p.said})
	w := &world{t: p.t, s: New(Settings{}), at: p.at, store: store{}, every: 64}
	for _, r := range stands(p.t, rows) {
		w.put(row.Effect{Op: row.Insert, Row: r})
	}
	p.want("load", w.s.Load(w.store.hot()), nil)
	return w, lost
}

// compareSalvaged goes on with what Sound makes of the whole store. That has lost the cluster's retention, and counts the replies
// without those that are swept. All other rows are as they were.
func (p *erasingTeam) compareSalvaged() {
	p.flush()
	all := p.store.all()
	whole, lost := p.salvage(all)
	p.want("lost", lost, none([]Lost{{What: LostRetention}}[:bit(p.twin.retention != 0)]))
	for key, r := range whole.store {
		p.want(key+" is new", p.store[key].Table == nil && r.Table != runTable, false)
	}
	for key, r := range p.store {
		if !slices.Contains([]*row.Table{retentionTable, replyTable, runTable, activeTable}, r.Table) {
			p.want(key, whole.store[key].Values, r.Values)
		}
	}
	p.compareDamaged(all)
	p.s, p.store, p.hot, p.twin.retention = whole.s, whole.store, whole.hot, 0
	p.leader = testLeader{w: p.world, draw: p.draw}
	p.compare()
}

// compareDamaged demands that the sweeps of a damaged store end, and that nothing erased comes back while the rows stand that say
// what is erased.
func (p *erasingTeam) compareDamaged(all []row.Row) {
	percent, spares := pick(p.team, 2, 10, 50), p.draw(3) > 0
	w, _ := p.salvage(slices.DeleteFunc(all, func(r row.Row) bool {
		return p.draw(100) < percent && !(spares && slices.Contains([]*row.Table{erasedTable, erasedAccountTable, editTable}, r.Table))
	}))
	for _, r := range w.store.rows(messageTable) {
		msg, _ := MessageOf(r)
		p.want(storeKey(r)+" is back", spares && msg.Seq <= p.s.threadOf(msg.Conversation).erasedPart().swept, false)
	}
	(&testLeader{w: w, draw: p.draw}).finish(func() {})
	if w.flush(); spares {
		p.wantNoErasedText(w.store)
	}
}

// Random commands, erasures and steps of sweeps leave what the twin has, however far the sweeps are, and whatever restarts, clones
// and salvages come between. In the end no row holds what was erased. Every refusal is met, and rows of every kind are swept.
func TestErasureAgreesWithTwin(t *testing.T) {
	tier.Again(t, "sweeps")
	met := map[string]bool{}
	for seed := range cmp.Or(*teamSeeds, tier.Size[uint64](4, 60)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := newErasingTeam(t, seed, met)
			for round := range 6 {
				for range 100 {
					p.step()
				}
				if p.compare(); round%3 == 1 {
					p.compareSalvaged()
				} else if round%3 == 2 {
					p.finishSweeps()
					p.s = p.reload()
					p.compare()
				}
			}
		})
	}
	wanted := map[string][]Code{
		"removemessage":  {OK, NoSuchRoom, NoSuchMessage, NotAllowed, Retry, Unsent},
		"reportmessage":  {OK, NoSuchMessage, Yourself, Unsent, BadText, TooLarge},
		"dismissreport":  {OK, NotAdmin, NoSuchReport},
		"deleteroom":     {OK, NotAdmin, NoSuchRoom, NotConfirmed},
		"eraseuser":      {OK, NotAdmin, NoSuchUser, Yourself},
		"setretention":   {OK, NotAdmin, NoSuchRoom, BadRetention},
		"react":          {Unsent},
		"expiremessages": {"true", "false"},
	}
	for _, table := range append(slices.Clone(sweptTables), threadTable) {
		wanted["deleted"] = append(wanted["deleted"], Code(table.Name))
	}
	wantMet(t, met, wanted)
}
