package redelivery

import (
	"testing"
	"time"

	"parley/core/chat"
)

// A stuck bot gets its command after an hour, even from another server.
func TestStuckLegacyBotKeepsItsCommand(t *testing.T) {
	for _, takesNotes := range []bool{false, true} {
		w := newWorld(t, Stored{TakesNotes: takesNotes, LegacyRetries: true})
		w.say(1, false)
		w.connected(time.Hour)
		w.m = nil // the server dies
		w.open()
		if len(w.waiting()) != 1 {
			t.Errorf("with notes %v, the command is %+v", takesNotes, w.fates[0])
		}
	}
}

// Without notes, a bot that skips an event gets it again after a reconnect, but not the command that it acknowledged.
func TestLegacyBotThatSkipsObeysOnce(t *testing.T) {
	w := newWorld(t, Stored{LegacyRetries: true})
	w.say(1, false)
	w.connected(5 * time.Minute)
	w.say(1, false)
	w.ack(w.fates[1])
	w.store(true)
	w.open()
	if waiting := w.waiting(); len(waiting) != 1 || waiting[0] != w.fates[0] {
		t.Errorf("the skipped event is %+v, and the command %+v", w.fates[0], w.fates[1])
	}
}

// Without notes, a silent bot in a busy room neither fills its feed nor loses events.
func TestSilentLegacyBotKeepsItsFeedOpen(t *testing.T) {
	w := newWorld(t, Stored{LegacyRetries: true})
	for range chat.RoomQueue {
		w.say(1, false)
	}
	w.connected(10 * time.Minute)
	w.open()
	if w.events-w.stored.Cursor > maxCursorLag || len(w.waiting()) != chat.RoomQueue {
		t.Errorf("the cursor is at %d of %d, and %d envelopes are open", w.stored.Cursor, w.events, len(w.waiting()))
	}
}

// Without notes, a bot that handles a message but ignores its app_mention does not get the message again.
func TestLegacyBotThatIgnoresMentionsObeysOnce(t *testing.T) {
	w := newWorld(t, Stored{LegacyRetries: true})
	w.say(1, true)
	w.ack(w.fates[0])
	w.connected(5 * time.Minute)
	w.store(true)
	if w.stored.Cursor != w.events {
		t.Errorf("the cursor is at %d of %d, so the next socket repeats the message", w.stored.Cursor, w.events)
	}
	w.open()
	if waiting := w.waiting(); len(waiting) != 1 || waiting[0] != w.fates[1] {
		t.Errorf("the message is %+v, and the mention %+v", w.fates[0], w.fates[1])
	}
}
