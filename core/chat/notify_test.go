package chat

import (
	"fmt"
	"testing"
)

// An @channel has one row for all its alerts, which follows each of them. Below level Upkeep each has its own.
func TestAlertsOfOneMessageShareARow(t *testing.T) {
	for level, rows := range map[uint8][]string{
		Teams: {"3+0", "3+0", "2+0", "1+0", "0+0"}, Upkeep: {"0+1", "0+1", "0+1", "0+1", "0+0"},
	} {
		w := withFiles(t)
		general := Where{Name: General}
		w.at.Level = level
		w.internal(Raise{Level: level})
		w.internal(SetPushKey{Key: testPushKey, Epoch: 1})
		for _, name := range []string{"p0", "p1", "p2"} {
			w.must(dev(name), Signup{Name: name})
			w.must(dev(name), subscription(name))
		}
		seq := w.send("bob", General, "@channel").Seq
		for i, step := range []struct {
			who       string
			does      Command
			mentioned string // for each alert that is left
		}{
			{"bob", MarkRead{In: general, Seq: seq}, "[true true true]"},
			{"bob", Edit{In: general, Seq: seq, Body: "@p1"}, "[false true false]"},
			{"p0", MarkRead{In: general, Seq: seq}, "[true false]"},
			{"p2", DeleteAccount{}, "[true]"},
			{"bob", Unsend{In: general, Seq: seq}, "[]"},
		} {
			w.must(dev(step.who), step.does)
			w.s = w.reload()
			var mentioned []bool
			for _, uid := range w.s.notifications.Subscribers() {
				for _, alert := range w.s.notifications.Alerts(uid) {
					mentioned = append(mentioned, alert.Reasons.Mentioned)
				}
			}
			got := fmt.Sprintf("%d+%d %v", len(w.store.rows(alertTable)),
				len(w.store.rows(sharedAlertTable)), mentioned)
			equal(t, fmt.Sprintf("level %d, after %T", level, step.does), got, rows[i]+" "+step.mentioned)
		}
	}
}
