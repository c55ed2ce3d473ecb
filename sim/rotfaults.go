package sim

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
)

// Damage at the moments at which it matters. Damage at a random time is nearly always found by the scrubber, while nothing else
// goes on.
const (
	RotRead    FaultKind = "rot-read"    // an old message, or the row that leads to it, is lost or changed, and somebody reads it at once
	RotExport  FaultKind = "rot-export"  // a row is lost while a snapshot is written, and that is found before the snapshot is done
	RotInstall FaultKind = "rot-install" // the same while one is installed; then the receiver restarts
	RotStage   FaultKind = "rot-stage"   // what has arrived of a snapshot changes on the disk; then the receiver restarts
)

// scrubEvery is the pause of the scrubber.
func (w *world) scrubEvery() time.Duration {
	return cmp.Or(time.Duration(w.plan.Knobs.Scrub), 2*time.Second)
}

func rotFaults() []family {
	return []family{
		{kind: RotRead, aim: aServer, times: 3, chance: 250_000, strike: (*world).rotAndRead},
		{kind: RotExport, aim: at(SnapshotWritten, 2), chance: 250_000, strike: func(w *world, f Fault) { w.rotMeanwhile(f) }},
		{kind: RotInstall, aim: at(SnapshotInstalling, 2), chance: 250_000, strike: func(w *world, f Fault) {
			if s := w.serverOf(f); w.rotMeanwhile(f) {
				s.afterScrub(func() {
					s.later(time.Duration(f.For)/10, "rot-restart", func() {
						if !w.healed {
							w.kill(s, 50*time.Millisecond)
						}
					})
				})
			}
		}},
		{kind: RotStage, aim: at(SnapshotStaged, 4), chance: 250_000, longest: 200 * time.Millisecond, strike: func(w *world, f Fault) {
			s := w.serverOf(f)
			w.kill(s, time.Duration(f.For))
			if data := s.disk.stage.Data; len(data) > 0 {
				data[len(data)/2] ^= 1
			}
		}},
	}
}

// rotAndRead damages a row that a client's conversation or feed needs, and has the client read just there.
func (w *world) rotAndRead(f Fault) {
	s, r, l := w.serverOf(f), w.dice.roll(diceDisk, 1<<63|f.ID), &w.checks.ledger
	readers := slices.DeleteFunc(slices.Clone(w.clients), func(c *client) bool {
		_, code := l.chat.Access(chat.DeviceID(c.dev.id))
		return !c.up || !c.member || c.cursor == 0 || code != chat.OK
	})
	if !s.up || len(readers) == 0 || !w.mayDamage(s) {
		return
	}
	c, there := readers[r.upTo(len(readers))], int(s.id)-1
	uid, n := l.devices[c.dev.id].uid, 1+r.next()%c.cursor
	event, byFeed := w.checks.feed.events[place{uid, n}], r.upTo(2) == 0
	where := []row.Range{chat.MessageAt(event.index), chat.ThreadRange(event.conversation, event.from, event.from)}
	if byFeed {
		where[1] = chat.FeedRange(uid, n, n)
	}
	rows, err := s.disk.scan(where[r.upTo(3)/2])
	if err != nil || len(rows) == 0 || event.kind != chat.MessageEvent {
		return
	}
	how := []func(*disk, row.Row) scar{removeRow, removeRow, changeRow}[r.upTo(3)]
	s.disk.scarred(how(s.disk, rows[0]))
	w.say(node(s.id), "a row of table %s is damaged", rows[0].Table.Name)
	w.mark(DamagedRowRead, s.name)
	if byFeed {
		c.endSecond()
		c.beginSecond(there, n-1)
		return
	}
	members, direct := l.chat.Members(event.conversation)
	page := replica.History{Members: members, Before: event.from + 1 + r.next()%2, Limit: w.plan.Knobs.Page}
	if !direct {
		page.Conversation = event.conversation
	}
	c.aside(there, replica.Call{Device: c.dev.id, Token: c.dev.token, Stale: true, Query: page})
}

// rotMeanwhile loses a row, and has the snapshot that the disk is busy with take until the scrubber comes by.
func (w *world) rotMeanwhile(f Fault) bool {
	s := w.serverOf(f)
	if !s.up || s.status.Quarantine != "" || s.status.Mending != "" || !w.mayDamage(s) || !loseRow(s.disk, w.dice.roll(diceDisk, 1<<63|f.ID)) {
		return false
	}
	w.say(node(s.id), "a row is gone")
	s.unscrubbed = []func(){}
	s.later(2*w.scrubEvery(), "relief", s.scrubbed)
	return true
}

// afterScrub does something now or, after rotMeanwhile, when the scrubber has come by.
func (s *server) afterScrub(do func()) {
	if s.unscrubbed == nil {
		do()
		return
	}
	s.unscrubbed = append(s.unscrubbed, do)
}

// scrubbed lets go what has waited. It races with what the scrubber has to say.
func (s *server) scrubbed() {
	for _, do := range s.unscrubbed {
		s.later(2*s.shellDelay(), "snapshot-done", do)
	}
	s.unscrubbed = nil
}
