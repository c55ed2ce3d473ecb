package realnet_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// soon schedules something for as soon as the server takes it.
func (c *pushCluster) soon(p *realnettest.Person, cmd chat.Schedule) {
	c.t.Helper()
	for ahead := 300 * time.Millisecond; ; ahead *= 2 {
		cmd.Due = time.Now().Add(ahead).UnixMilli()
		if r, err := p.Command(c.ctx, cmd); err != nil || r.Result.Label != "past" {
			if err != nil || r.Code != "" {
				c.t.Fatalf("%+v: %s, %v", cmd, r.Code, err)
			}
			return
		}
	}
}

// A repeating reminder is pushed once its time has come, although its leader has died. The next time is in its zone.
func TestReminderSurvivesItsLeader(t *testing.T) {
	tier.Slow(t)
	c := startPush(t, realnettest.Options{})
	d := c.subscribe(c.bob)
	c.release(0)
	berlin, _ := time.LoadLocation("Europe/Berlin")
	minute := (time.Now().In(berlin).Hour() + 12) % 24 * 60
	daily := chat.Schedule{Kind: chat.Reminder, Body: "tea"}
	daily.Repeat = chat.Repeat{Zone: "Europe/Berlln", Minute: minute, Days: chat.EveryDay}
	if r := c.do(c.bob, daily, chat.BadTime); r.Label != "zone" {
		t.Errorf("a misspelt zone is refused as %q", r.Label)
	}
	daily.Repeat.Zone = berlin.String()
	c.soon(c.bob, daily)
	c.Abort(c.Leader())
	if got := d.Next(t); got.Body != "Reminder: tea" {
		t.Errorf("pushed is %+v", got)
	}
	it := c.ask(c.bob, replica.ListScheduled{}, "").Scheduled.List[0]
	want := it.Repeat.Next(it.LastDue, func(date int64) int {
		_, seconds := time.UnixMilli(date).In(berlin).Zone()
		return seconds
	})
	if it.State != chat.Reminded || it.SentSeq != 1 || it.Due != want {
		t.Errorf("the list has %+v, want it due at %d", it, want)
	}
}

// A restored cluster warns of the scheduled messages of its backup until it is confirmed. New ones are sent meanwhile.
func TestScheduledAfterARestore(t *testing.T) {
	tier.Slow(t)
	c := startPush(t, realnettest.Options{Size: 1})
	c.do(c.ada, chat.Schedule{Kind: chat.ScheduledMessage, Due: time.Now().Add(time.Hour).UnixMilli(), To: "bob",
		Body: "hi"}, chat.OK)
	epoch := c.restore()
	c.ada.Pos = replica.Pos{}
	c.Leader()
	outside, err := operator.ReadExternalServices(c.ctx, c.Dir(0))
	if st := c.Status(0); err != nil || !outside.ScheduledInherited ||
		!slices.Contains(st.GetWarningTopics(), "cluster scheduled messages unconfirmed") {
		t.Errorf("unconfirmed: the warnings %q, %+v, %v", st.GetWarnings(), outside, err)
	}
	c.soon(c.ada, chat.Schedule{Kind: chat.ScheduledMessage, To: "bob", Body: "new"})
	c.Until("what is new is sent", func() bool { return c.Status(0).GetScheduled().GetWaiting() == 1 })
	if got := c.ask(c.ada, replica.History{With: "bob"}, "").Thread.Messages; len(got) != 1 || got[0].Body != "new" {
		t.Errorf("sent is %+v", got)
	}
	c.operate(0, chat.ConfirmRestore{Epoch: epoch})
	if warnings := strings.Join(c.Status(0).GetWarnings(), "; "); warnings != "" {
		t.Errorf("confirmed, it warns: %s", warnings)
	}
}
