//go:build linux

package storm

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

// Users schedule messages and reminders. The linearizability checker verifies that each is delivered at most once and
// with the right text, but it does not model time. The test therefore records every acknowledged command, and at the
// end checks that each item was delivered once and not early, is still pending, or failed for a reason that the users'
// actions explain. It does not check how late an item was.

const (
	maxPlannerThinking = 400 * time.Millisecond
	// Most items are due within nearAhead. The others are due after farAhead, which is longer than any run.
	nearAhead = 5 * time.Second
	farAhead  = 300 * 24 * time.Hour
)

// plannerWorkload runs concurrently with each user's chat workload.
var plannerWorkload = slices.Concat([]operation{
	{"schedule", 12, func(p *person) bool {
		return p.schedule(chat.Schedule{Kind: chat.ScheduledMessage, To: p.randomConversation().Name})
	}},
	{"remind", 2, func(p *person) bool {
		return p.schedule(chat.Schedule{Kind: chat.Reminder, To: p.randomConversation().Name})
	}},
	{"remind-me", 4, func(p *person) bool { return p.schedule(chat.Schedule{Kind: chat.Reminder}) }},
	{"change-scheduled", 5, (*person).changeScheduled},
	{"cancel", 3, func(p *person) bool { return p.manageScheduled(chat.CancelScheduled) }},
	{"send-now", 3, func(p *person) bool { return p.manageScheduled(chat.SendScheduledNow) }},
	{"put-off", 2, func(p *person) bool { return p.manageScheduled(chat.PutOffReminder) }},
	{"done", 1, func(p *person) bool { return p.manageScheduled(chat.ReminderDone) }},
	{"cancel-secret", 1, func(p *person) bool {
		secret := p.newSecretWord()
		due := time.Now().Add(farAhead).UnixMilli()
		r := p.request(
			client.Request{Command: chat.Schedule{Kind: chat.ScheduledMessage, To: p.name, Body: secret, Due: due}},
		)
		return r.Code == "" &&
			p.expectErased(secret, p.do(chat.ManageScheduled{ID: chat.ScheduledID(r.Result.Seq), Op: chat.CancelScheduled}))
	}},
}, mentionWorkload, emojiWorkload)

// scheduleChecker records all scheduled items and the messages that users have seen for them.
type scheduleChecker struct {
	mu              sync.Mutex
	items           []*scheduledItem
	deliveries      map[string]map[uint64]delivery // keyed by text, then log position
	notices         map[string][]chat.Message      // notices from the servers, keyed by recipient
	overdue         map[string]string              // what each author is still waiting for at the end
	wereClocksAhead bool                           // a majority of clocks ran ahead at some point, so items may be early
	restores        []restoreRecord
}

// restoreRecord describes a restore or recovery. The new cluster puts inherited scheduled items on hold (chat.Held) if
// they are due before the restore is confirmed.
type restoreRecord struct {
	forkIndex               uint64 // the last log position that survived
	confirmFrom, confirmEnd int64  // when parleyd confirm-restore ran, in Unix milliseconds
}

// scheduledItem is a scheduled message or reminder. Only its author modifies it.
type scheduledItem struct {
	id               chat.ScheduledID
	to               string        // empty for a reminder to the author
	versions         []itemVersion // in log order
	endPosition      uint64        // log position at which it was cancelled or marked as done
	sendNowPositions []uint64
	listed           chat.Scheduled // its entry in the author's final list; zero if absent
}

// itemVersion is an item's text and due time, starting at a log position.
type itemVersion struct {
	position, dueSetPosition uint64 // positions of this command and of the last one that set the due time
	text                     string
	dueMs                    int64
}

// delivery is a delivered item that a user has seen.
type delivery struct {
	position            uint64
	text                string
	dateMs, firstSeenMs int64 // the servers' timestamp and when a user first saw it, in Unix ms
}

// startPlanner starts a user's plannerWorkload on the same device: scheduling, user group mentions and custom emoji.
func (p *person) startPlanner(seed, stream uint64) {
	p.startConcurrentWorkload(seed, stream, func(twin *person) {
		// Users edit the first message in #general, so make sure that it is not one whose text the test checks.
		twin.do(chat.Send{To: chat.General, Body: twin.uniqueText()})
		twin.work(plannerWorkload, maxPlannerThinking)
		for !twin.hasNothingDue() && twin.sleep(10*pollEvery) {
		}
	})
}

func (p *person) randomDueTime() int64 {
	ahead := time.Duration(p.random.Int64N(int64(nearAhead))) >> p.random.IntN(4)
	if p.random.IntN(8) == 0 {
		ahead = farAhead
	}
	return time.Now().Add(ahead).UnixMilli()
}

func (p *person) schedule(c chat.Schedule) bool {
	c.Body = "later" + p.uniqueText()
	c.Due = p.randomDueTime()
	r := p.request(client.Request{Command: c})
	if r.Code != "" {
		return false
	}
	at := uint64(r.Pos.Index)
	it := &scheduledItem{id: chat.ScheduledID(r.Result.Seq), to: c.To, versions: []itemVersion{{at, at, c.Body, c.Due}}}
	p.scheduledItems = append(p.scheduledItems, it)
	p.scheduled.mu.Lock()
	defer p.scheduled.mu.Unlock()
	p.scheduled.items = append(p.scheduled.items, it)
	return true
}

// recentItem returns one of the user's most recent items, or nil. The item may be due at this very moment.
func (p *person) recentItem(mustBeOwn bool) *scheduledItem {
	list := slices.DeleteFunc(slices.Clone(p.scheduledItems), func(it *scheduledItem) bool { return mustBeOwn && it.to != "" })
	if len(list) == 0 {
		return nil
	}
	return list[len(list)-1-p.random.IntN(min(len(list), 3))]
}

func (it *scheduledItem) newest() itemVersion { return it.versions[len(it.versions)-1] }

// versionAt returns the version in effect at a log position, or the first version if the item was created later.
func (it *scheduledItem) versionAt(position uint64) itemVersion {
	for _, v := range slices.Backward(it.versions) {
		if v.position <= position {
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
		c.Body = "later" + p.uniqueText()
	}
	if c.Parts&chat.ScheduledTime != 0 {
		c.Due = p.randomDueTime()
	}
	r := p.request(client.Request{Command: c})
	if r.Code == "" {
		it.change(uint64(r.Pos.Index), c.Body, c.Due)
	}
	return r.Code == ""
}

// change records a new version. An empty text or a due time of 0 leaves that field unchanged.
func (it *scheduledItem) change(at uint64, text string, due int64) {
	v := it.newest()
	v.position = at
	if text != "" {
		v.text = text
	}
	if due != 0 {
		v.dueMs = due
		v.dueSetPosition = at
	}
	it.versions = append(it.versions, v)
}

func (p *person) manageScheduled(op chat.ScheduledOp) bool {
	it := p.recentItem(op == chat.PutOffReminder || op == chat.ReminderDone)
	if it == nil {
		return false
	}
	c := chat.ManageScheduled{ID: it.id, Op: op, Due: p.randomDueTime()}
	r := p.request(client.Request{Command: c})
	switch at := uint64(r.Pos.Index); {
	case r.Code != "":
		return false
	case op == chat.PutOffReminder:
		it.change(at, "", c.Due)
	case op == chat.SendScheduledNow:
		it.sendNowPositions = append(it.sendNowPositions, at)
	default:
		it.endPosition = at
	}
	return true
}

// hasNothingDue fetches the user's scheduled items. It reports whether all of them are finished or due far in the
// future, and the user has been notified of every failure.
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
	a := &p.scheduled
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.overdue, p.name)
	for _, it := range p.scheduledItems {
		it.listed = listed[it.id]
		v := it.newest()
		isNear := it.listed.State == chat.Pending && v.dueMs < time.Now().Add(nearAhead).UnixMilli()
		mayBeDropped := v.position != v.dueSetPosition // editing the text cancels a pending failure notice
		if isNear || it.listed.State == chat.SentLate {
			a.overdue[p.name] = fmt.Sprintf("item %d of %s is lost: it was due at %s, and still waits",
				it.id, p.name, formatTime(v.dueMs))
		} else if it.listed.State == chat.Failed && !mayBeDropped && !a.wasNotified(p.name, it) {
			a.overdue[p.name] = fmt.Sprintf("item %d of %s has failed, and nobody has said so", it.id, p.name)
		} else if it.isDeliveredToAuthor(p.name) && !a.wasNotified(p.name, it) {
			a.overdue[p.name] = fmt.Sprintf("item %d of %s is a note to self, and has arrived unnoticed", it.id, p.name)
		}
	}
	return a.overdue[p.name] == ""
}

// isDeliveredToAuthor reports whether the servers have delivered the item to its own author. The final read must then
// wait for the accompanying notice.
func (it *scheduledItem) isDeliveredToAuthor(writer string) bool {
	return it.to == writer && it.listed.ID == 0 && it.endPosition == 0 && len(it.sendNowPositions) == 0
}

func formatTime(date int64) string { return time.UnixMilli(date).Format("15:04:05.000") }

// wasNotified reports whether the author has received a notice about an item. A notice lists only its first few items
// by ID.
func (a *scheduleChecker) wasNotified(writer string, it *scheduledItem) bool {
	names := regexp.MustCompile(fmt.Sprintf(`Scheduled [a-z]+ %d\b|And [0-9]+ more`, it.id))
	return slices.ContainsFunc(a.notices[writer], func(m chat.Message) bool {
		return m.Index > it.newest().position && names.MatchString(m.Body)
	})
}

// overdueError returns an error that lists the items that their authors are still waiting for, or nil.
func (a *scheduleChecker) overdueError() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.overdue) == 0 {
		return nil
	}
	return errors.New(strings.Join(slices.Sorted(maps.Values(a.overdue)), "; "))
}

// observe records a message from a feed or a page of history.
func (a *scheduleChecker) observe(reader string, m *chat.Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if m.Author == 0 && strings.HasPrefix(m.Body, "Scheduled ") {
		a.notices[reader] = append(a.notices[reader], *m)
	}
	text := strings.TrimPrefix(m.Body, "Reminder: ")
	if !strings.HasPrefix(text, "later") {
		return
	}
	if a.deliveries[text] == nil {
		a.deliveries[text] = map[uint64]delivery{}
	}
	if _, known := a.deliveries[text][m.Index]; !known {
		a.deliveries[text][m.Index] = delivery{m.Index, text, m.Date, time.Now().UnixMilli()}
	}
}

// allowEarlyDelivery records that a majority of the clocks are ahead.
func (a *scheduleChecker) allowEarlyDelivery() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wereClocksAhead = true
}

func (a *scheduleChecker) recordRestore(r restoreRecord) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.restores = append(a.restores, r)
}

// checkItemHold requires that an item is held if a restored cluster has inherited it and it was due before the restore
// was confirmed, and that no other item is held.
func (a *scheduleChecker) checkItemHold(it *scheduledItem, messages map[uint64]delivery) error {
	mayBeHeld := false
	for _, r := range a.restores {
		v := it.newest()
		mayBeHeld = mayBeHeld || (v.dueSetPosition <= r.forkIndex && (v.dueMs <= r.confirmEnd || a.wereClocksAhead))
		for at := range messages {
			v := it.versionAt(at)
			isInherited := v.position <= r.forkIndex && at > r.forkIndex
			if isInherited && v.dueMs < r.confirmFrom && !slices.Contains(it.sendNowPositions, at) {
				return fmt.Errorf("is sent at position %d, although it was due before the restore of position %d was confirmed",
					at, r.forkIndex)
			}
		}
	}
	if it.listed.State == chat.Held && !mayBeHeld {
		return errors.New("is held, although no restored cluster has inherited it when it was due")
	}
	return nil
}

// check compares all items with the delivered messages. Every user must have finished the final read. sent counts the
// messages that the servers sent when due, excluding those sent with "send now".
func (a *scheduleChecker) check() (sent, failed int, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, it := range a.items {
		messages := map[uint64]delivery{}
		for _, v := range it.versions {
			maps.Copy(messages, a.deliveries[v.text])
		}
		if err := errors.Join(a.checkItemHold(it, messages), it.check(messages, a.wereClocksAhead)); err != nil {
			return 0, 0, fmt.Errorf("scheduled item %d %w", it.id, err)
		}
		for at := range messages {
			if !slices.Contains(it.sendNowPositions, at) {
				sent++
			}
		}
		if it.listed.State == chat.Failed {
			failed++
		}
	}
	if sent == 0 && failed > 0 { // an item that came due is either sent or failed
		return 0, 0, fmt.Errorf("the servers have sent no scheduled item at its time, and %d have failed", failed)
	}
	return sent, failed, nil
}

// check verifies one item against its delivered messages, which are keyed by log position.
func (it *scheduledItem) check(messages map[uint64]delivery, wrongClocks bool) error {
	used := map[uint64]uint64{} // maps the position that set a due time to that of its delivery
	for _, at := range slices.Sorted(maps.Keys(messages)) {
		m := messages[at]
		v := it.versionAt(at)
		isEarly := m.dateMs < v.dueMs || (m.firstSeenMs < v.dueMs && !wrongClocks)
		switch {
		case used[v.dueSetPosition] != 0:
			return fmt.Errorf("is sent twice, at positions %d and %d", used[v.dueSetPosition], at)
		case it.endPosition != 0 && at > it.endPosition:
			return fmt.Errorf("is sent at position %d, after its writer has ended it at %d", at, it.endPosition)
		case m.text != v.text:
			return fmt.Errorf("is sent as %q, and its text was %q by then", m.text, v.text)
		case isEarly && !slices.Contains(it.sendNowPositions, at):
			return fmt.Errorf("is early: it was due at %s, was seen at %s, and has the date %s",
				formatTime(v.dueMs), formatTime(m.firstSeenMs), formatTime(m.dateMs))
		}
		used[v.dueSetPosition] = at
	}
	v := it.newest()
	isKept := slices.Contains([]chat.ScheduledState{chat.Pending, chat.Failed, chat.Held}, it.listed.State)
	switch wasSent := used[v.dueSetPosition] != 0; {
	case it.endPosition != 0 && it.listed.ID != 0, wasSent && isKept:
		return fmt.Errorf("is over, and its writer's list has %+v", it.listed)
	case it.endPosition == 0 && !wasSent && !isKept:
		return fmt.Errorf("is lost: it was due at %s, and is neither sent nor waiting", formatTime(v.dueMs))
	case isKept && it.listed.Body != v.text:
		return fmt.Errorf("has the text %q in its writer's list, and not %q", it.listed.Body, v.text)
	case it.listed.State == chat.Failed && !it.mayFailWith(it.listed.Cause, it.listed.Label):
		return fmt.Errorf("has failed with %s %q, which nobody has caused: it was for %q",
			it.listed.Cause, it.listed.Label, it.to)
	}
	return nil
}

// mayFailWith reports whether the users' actions can explain an item failing with this error. Users archive and leave
// rooms, remove members and restrict rooms to owners. Nobody blocks, suspends or deletes an author or recipient, and
// the test never reaches a limit.
func (it *scheduledItem) mayFailWith(cause chat.Code, label string) bool {
	isOwnersOnly := cause == chat.NotAllowed && label == chat.OwnersOnlyLabel
	return chat.IsRoom(it.to) && (cause == chat.NoSuchRoom || cause == chat.NotMember || isOwnersOnly)
}
