//go:build linux

package main

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// People schedule messages and reminders. The judge decides that each comes at most once and with the right text, but
// it has no dates. So the storm notes every acknowledged command, and in the end checks that each item came once, not
// early, or else still waits, or has failed for a cause that people's moves can explain. It does not check how late one
// came.

const (
	maxPlannerThinking = 400 * time.Millisecond
	// Most items are due within nearAhead. The others are due after farAhead, which no storm lasts.
	nearAhead = 5 * time.Second
	farAhead  = 300 * 24 * time.Hour
)

// plannerWorkload is what people do beside their chat, from feature level chat.Everyday on.
var plannerWorkload = slices.Concat([]operation{
	{"schedule", 12, func(p *person) bool {
		return p.schedule(chat.Schedule{Kind: chat.ScheduledMessage, To: p.anywhere().Name})
	}},
	{"remind", 2, func(p *person) bool {
		return p.schedule(chat.Schedule{Kind: chat.Reminder, To: p.anywhere().Name})
	}},
	{"remind-me", 4, func(p *person) bool { return p.schedule(chat.Schedule{Kind: chat.Reminder}) }},
	{"change-scheduled", 5, (*person).changeScheduled},
	{"cancel", 3, func(p *person) bool { return p.manageScheduled(chat.CancelScheduled) }},
	{"send-now", 3, func(p *person) bool { return p.manageScheduled(chat.SendScheduledNow) }},
	{"put-off", 2, func(p *person) bool { return p.manageScheduled(chat.PutOffReminder) }},
	{"done", 1, func(p *person) bool { return p.manageScheduled(chat.ReminderDone) }},
	{"cancel-secret", 1, func(p *person) bool {
		secret := p.secret()
		due := time.Now().Add(farAhead).UnixMilli()
		r := p.request(
			client.Request{Command: chat.Schedule{Kind: chat.ScheduledMessage, To: p.name, Body: secret, Due: due}},
		)
		return r.Code == "" &&
			p.forget(secret, p.do(chat.ManageScheduled{ID: chat.ScheduledID(r.Result.Seq), Op: chat.CancelScheduled}))
	}},
}, mentionWorkload, emojiWorkload)

// agenda is all items of a team, and the messages that people have seen of them.
type agenda struct {
	mu          sync.Mutex
	items       []*item
	seen        map[string]map[uint64]delivery // by text and position
	notices     map[string][]chat.Message      // by reader
	overdue     map[string]string              // by writer: what it still waits for at the end
	wrongClocks bool                           // most clocks were ahead at some time, so an item may have come early
	restores    []restoration

	announcesNotes bool // the cluster is at level chat.Safeguards
}

// restoration is a restore or a recovery, after which the cluster holds back the items that it has inherited.
type restoration struct {
	fork                    uint64 // the last position that was kept
	confirmFrom, confirmEnd int64  // when parleyd confirm-restore ran, in Unix milliseconds
}

// item is a scheduled message or a reminder. Only its writer changes it.
type item struct {
	id       chat.ScheduledID
	to       string    // empty: it is a reminder for its writer
	versions []version // in the order of the log
	ended    uint64    // the position of its cancellation, or of the command that marked it as done
	sentNow  []uint64
	listed   chat.Scheduled // at the end; zero: it is not in its writer's list
}

// version is an item from a position on.
type version struct {
	at, timedAt uint64 // the positions of this command, and of the last one that gave it a time
	text        string
	due         int64
}

// delivery is a message that somebody has seen.
type delivery struct {
	at         uint64
	text       string
	date, seen int64 // in Unix milliseconds: the date that the servers gave it, and when the first person saw it
}

// startPlanner lets a person schedule, mention user groups and add emoji, on the same device.
func (p *person) startPlanner(seed, stream uint64) {
	p.startTwin(seed, stream, func(twin *person) {
		// People edit the first message of #general, so that must not be one whose text the storm checks.
		twin.do(chat.Send{To: chat.General, Body: twin.text()})
		twin.work(plannerWorkload, maxPlannerThinking)
		for !twin.hasNothingDue() && twin.sleep(10*pollEvery) {
		}
	})
}

func (p *person) due() int64 {
	ahead := time.Duration(p.random.Int64N(int64(nearAhead))) >> p.random.IntN(4)
	if p.random.IntN(8) == 0 {
		ahead = farAhead
	}
	return time.Now().Add(ahead).UnixMilli()
}

func (p *person) schedule(c chat.Schedule) bool {
	c.Body = "later" + p.text()
	c.Due = p.due()
	r := p.request(client.Request{Command: c})
	if r.Code != "" {
		return false
	}
	at := uint64(r.Pos.Index)
	it := &item{id: chat.ScheduledID(r.Result.Seq), to: c.To, versions: []version{{at, at, c.Body, c.Due}}}
	p.items = append(p.items, it)
	p.agenda.mu.Lock()
	defer p.agenda.mu.Unlock()
	p.agenda.items = append(p.agenda.items, it)
	return true
}

// recentItem returns one of the person's last items, or nil. It may be due at this moment.
func (p *person) recentItem(mustBeOwn bool) *item {
	list := slices.DeleteFunc(slices.Clone(p.items), func(it *item) bool { return mustBeOwn && it.to != "" })
	if len(list) == 0 {
		return nil
	}
	return list[len(list)-1-p.random.IntN(min(len(list), 3))]
}

func (it *item) newest() version { return it.versions[len(it.versions)-1] }

// versionAt returns the version that holds at a position, or the first if the item was made later.
func (it *item) versionAt(position uint64) version {
	for _, v := range slices.Backward(it.versions) {
		if v.at <= position {
			return v
		}
	}
	return it.versions[0]
}

func (p *person) changeScheduled() bool {
	it := p.recentItem(false)
	if it == nil {
		return false
	}
	c := chat.ChangeScheduled{ID: it.id, Parts: chat.ScheduledParts(1 + p.random.IntN(3))}
	if c.Parts&chat.ScheduledText != 0 {
		c.Body = "later" + p.text()
	}
	if c.Parts&chat.ScheduledTime != 0 {
		c.Due = p.due()
	}
	r := p.request(client.Request{Command: c})
	if r.Code == "" {
		it.change(uint64(r.Pos.Index), c.Body, c.Due)
	}
	return r.Code == ""
}

// change notes a new text or time. An empty text and the time 0 are none.
func (it *item) change(at uint64, text string, due int64) {
	v := it.newest()
	v.at = at
	if text != "" {
		v.text = text
	}
	if due != 0 {
		v.due = due
		v.timedAt = at
	}
	it.versions = append(it.versions, v)
}

func (p *person) manageScheduled(op chat.ScheduledOp) bool {
	it := p.recentItem(op == chat.PutOffReminder || op == chat.ReminderDone)
	if it == nil {
		return false
	}
	c := chat.ManageScheduled{ID: it.id, Op: op, Due: p.due()}
	r := p.request(client.Request{Command: c})
	switch at := uint64(r.Pos.Index); {
	case r.Code != "":
		return false
	case op == chat.PutOffReminder:
		it.change(at, "", c.Due)
	case op == chat.SendScheduledNow:
		it.sentNow = append(it.sentNow, at)
	default:
		it.ended = at
	}
	return true
}

// hasNothingDue reads the person's list. It says that all items there are far ahead or over, and that
// each failure was told.
func (p *person) hasNothingDue() bool {
	listed := map[chat.ScheduledID]chat.Scheduled{}
	for q, more := (replica.ListScheduled{}), true; more; {
		page := p.request(client.Request{Query: q}).Scheduled
		if page == nil {
			p.failf("the list of scheduled messages is refused")
			return true
		}
		for _, line := range page.List {
			listed[line.ID] = line
			q.After = line.ID
		}
		more = page.More
	}
	a := &p.agenda
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.overdue, p.name)
	for _, it := range p.items {
		it.listed = listed[it.id]
		v := it.newest()
		isNear := it.listed.State == chat.Pending && v.due < time.Now().Add(nearAhead).UnixMilli()
		mayBeDropped := v.at != v.timedAt // a change of the text cancels a notice that is still due
		if isNear || it.listed.State == chat.SentLate {
			a.overdue[p.name] = fmt.Sprintf("item %d of %s is lost: it was due at %s, and still waits",
				it.id, p.name, dateText(v.due))
		} else if it.listed.State == chat.Failed && !mayBeDropped && !a.isTold(p.name, it) {
			a.overdue[p.name] = fmt.Sprintf("item %d of %s has failed, and nobody has said so", it.id, p.name)
		} else if a.announcesNotes && it.isDeliveredNote(p.name) && !a.isTold(p.name, it) {
			a.overdue[p.name] = fmt.Sprintf("item %d of %s is a note to self, and has arrived unnoticed", it.id, p.name)
		}
	}
	return a.overdue[p.name] == ""
}

// isDeliveredNote says that the servers have sent the item to its own writer. The final read must wait for the notice.
func (it *item) isDeliveredNote(writer string) bool {
	return it.to == writer && it.listed.ID == 0 && it.ended == 0 && len(it.sentNow) == 0
}

func dateText(date int64) string { return time.UnixMilli(date).Format("15:04:05.000") }

// isTold says that the writer has had a notice about an item. A notice names only its first few.
func (a *agenda) isTold(writer string, it *item) bool {
	names := regexp.MustCompile(fmt.Sprintf(`Scheduled [a-z]+ %d\b|And [0-9]+ more`, it.id))
	return slices.ContainsFunc(a.notices[writer], func(m chat.Message) bool {
		return m.Index > it.newest().at && names.MatchString(m.Body)
	})
}

// waitsFor names the items that keep their writers from finishing.
func (a *agenda) waitsFor() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.overdue) == 0 {
		return nil
	}
	return errors.New(strings.Join(slices.Sorted(maps.Values(a.overdue)), "; "))
}

// note takes a message from a feed or a page.
func (a *agenda) note(reader string, m *chat.Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if m.Author == 0 && strings.HasPrefix(m.Body, "Scheduled ") {
		a.notices[reader] = append(a.notices[reader], *m)
	}
	text := strings.TrimPrefix(m.Body, "Reminder: ")
	if !strings.HasPrefix(text, "later") {
		return
	}
	if a.seen[text] == nil {
		a.seen[text] = map[uint64]delivery{}
	}
	if _, known := a.seen[text][m.Index]; !known {
		a.seen[text][m.Index] = delivery{m.Index, text, m.Date, time.Now().UnixMilli()}
	}
}

// excuseClocks notes that most clocks are ahead.
func (a *agenda) excuseClocks() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wrongClocks = true
}

func (a *agenda) noteRestore(r restoration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.restores = append(a.restores, r)
}

// checkHolding requires that an item is held if a restored cluster has inherited it and it was due before the restore
// was confirmed, and that no other item is held.
func (a *agenda) checkHolding(it *item, messages map[uint64]delivery) error {
	mayBeHeld := false
	for _, r := range a.restores {
		v := it.newest()
		mayBeHeld = mayBeHeld || (v.timedAt <= r.fork && (v.due <= r.confirmEnd || a.wrongClocks))
		for at := range messages {
			v := it.versionAt(at)
			isInherited := v.at <= r.fork && at > r.fork
			if isInherited && v.due < r.confirmFrom && !slices.Contains(it.sentNow, at) {
				return fmt.Errorf("is sent at position %d, although it was due before the restore of position %d was confirmed",
					at, r.fork)
			}
		}
	}
	if it.listed.State == chat.Held && !mayBeHeld {
		return errors.New("is held, although no restored cluster has inherited it when it was due")
	}
	return nil
}

// check compares all items with the messages. Everybody must have read everything.
// sent counts the messages that the servers have sent at their time, and not those that a writer has sent at once.
func (a *agenda) check() (sent, failed int, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, it := range a.items {
		messages := map[uint64]delivery{}
		for _, v := range it.versions {
			maps.Copy(messages, a.seen[v.text])
		}
		if err := errors.Join(a.checkHolding(it, messages), it.check(messages, a.wrongClocks)); err != nil {
			return 0, 0, fmt.Errorf("scheduled item %d %w", it.id, err)
		}
		for at := range messages {
			if !slices.Contains(it.sentNow, at) {
				sent++
			}
		}
		if it.listed.State == chat.Failed {
			failed++
		}
	}
	if sent == 0 && failed > 0 { // an item that was left to its time is one or the other
		return 0, 0, fmt.Errorf("the servers have sent no scheduled item at its time, and %d have failed", failed)
	}
	return sent, failed, nil
}

// check takes the item's messages by position.
func (it *item) check(messages map[uint64]delivery, wrongClocks bool) error {
	used := map[uint64]uint64{} // the position of each message, by that of the command that gave the item its time
	for _, at := range slices.Sorted(maps.Keys(messages)) {
		m := messages[at]
		v := it.versionAt(at)
		isEarly := m.date < v.due || (m.seen < v.due && !wrongClocks)
		switch {
		case used[v.timedAt] != 0:
			return fmt.Errorf("is sent twice, at positions %d and %d", used[v.timedAt], at)
		case it.ended != 0 && at > it.ended:
			return fmt.Errorf("is sent at position %d, after its writer has ended it at %d", at, it.ended)
		case m.text != v.text:
			return fmt.Errorf("is sent as %q, and its text was %q by then", m.text, v.text)
		case isEarly && !slices.Contains(it.sentNow, at):
			return fmt.Errorf("is early: it was due at %s, was seen at %s, and has the date %s",
				dateText(v.due), dateText(m.seen), dateText(m.date))
		}
		used[v.timedAt] = at
	}
	v := it.newest()
	isKept := slices.Contains([]chat.ScheduledState{chat.Pending, chat.Failed, chat.Held}, it.listed.State)
	switch wasSent := used[v.timedAt] != 0; {
	case it.ended != 0 && it.listed.ID != 0, wasSent && isKept:
		return fmt.Errorf("is over, and its writer's list has %+v", it.listed)
	case it.ended == 0 && !wasSent && !isKept:
		return fmt.Errorf("is lost: it was due at %s, and is neither sent nor waiting", dateText(v.due))
	case isKept && it.listed.Body != v.text:
		return fmt.Errorf("has the text %q in its writer's list, and not %q", it.listed.Body, v.text)
	case it.listed.State == chat.Failed && !it.mayFailWith(it.listed.Cause, it.listed.Label):
		return fmt.Errorf("has failed with %s %q, which nobody has caused: it was for %q",
			it.listed.Cause, it.listed.Label, it.to)
	}
	return nil
}

// mayFailWith says whether people's moves can cause a refusal. They archive rooms, leave them, remove members, and let
// only owners write. Nobody blocks, suspends or deletes a writer or a recipient, and the storm's limits are out of
// reach.
func (it *item) mayFailWith(cause chat.Code, label string) bool {
	isOwnersOnly := cause == chat.NotAllowed && label == chat.OwnersOnlyLabel
	return chat.IsRoom(it.to) && (cause == chat.NoSuchRoom || cause == chat.NotMember || isOwnersOnly)
}
