package replica_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// pushServices are all of them, and the wall clock. Requests take no time.
type pushServices struct {
	got    []replica.Notification
	answer func(replica.Notification) replica.NotificationOutcome // nil: all are accepted. 0: no answer comes
}

// do gives the answers to an Output. The wall clock has begun at midnight UTC, with the replicas.
func (p *pushServices) do(now time.Duration, out *replica.Output) (answers []replica.Input) {
	for _, n := range out.Notifications {
		done := replica.NotificationDone{ID: n.ID, Outcome: replica.Accepted, Why: "it said so"}
		p.got = append(p.got, n)
		if p.answer != nil {
			done.Outcome = p.answer(n)
		}
		if done.Outcome != 0 {
			answers = append(answers, done)
		}
	}
	if out.Clock != nil {
		answers = append(answers, replica.ClockRead{Date: now.Milliseconds(),
			Offsets: []replica.ZoneOffset{{Zone: "Europe/Berlin", Minutes: 60}}})
	}
	return answers
}

func always(outcome replica.NotificationOutcome) func(replica.Notification) replica.NotificationOutcome {
	return func(replica.Notification) replica.NotificationOutcome { return outcome }
}

var spareKey = replica.SpareKey{Key: chat.PushKey{Private: "private", Public: "public"}}

func subscription(endpoint string) chat.Subscribe {
	return chat.Subscribe{Endpoint: endpoint, PublicKey: strings.Repeat("k", 65), Auth: strings.Repeat("a", 16),
		ServerKey: "public", Page: "https://chat.test"}
}

// notified is a trio with the people u0, u1 and so on. u1 has subscribed.
type notified struct {
	*trio
	t *testing.T
	*crowd
}

func newNotified(t *testing.T, people int, alter ...func(*replica.Config)) *notified {
	c := &notified{trio: newTrio(t, 0, alter...), t: t}
	c.stored = true
	for i := range c.machines {
		c.tell(raft.ID(i+1), chat.NewestLevel)
		c.step(i, spareKey)
	}
	c.crowd = c.signup(people)
	c.step(c.leader,
		replica.Calls{List: []replica.Call{{Conn: 1, ID: 1000, Query: replica.Require{Level: chat.NewestLevel}}}})
	c.pass(time.Second)
	c.do(1, chat.AskPushKey{})
	c.do(1, subscription("https://web.push.apple.com/u1"))
	return c
}

func (c *notified) do(who int, cmd chat.Command) chat.Result {
	c.t.Helper()
	k := &c.calls[who]
	k.ID++
	k.Through = k.DSeq
	k.DSeq++
	k.Command = cmd
	c.step(c.leader, replica.Calls{List: []replica.Call{*k}})
	if len(c.replies) != 1 || c.replies[0].Code != "" {
		c.t.Fatalf("%T: %+v", cmd, c.replies)
	}
	return c.replies[0].Result
}

// sends lets time pass, and compares what was sent meanwhile.
func (c *notified) sends(d time.Duration, want ...string) {
	c.t.Helper()
	c.push.got = nil
	c.pass(d)
	var got []string
	for _, n := range c.push.got {
		if k := n.Content; k.Kind == replica.SummaryContent {
			got = append(got, fmt.Sprintf("%d in %d", k.Messages, k.Conversations))
		} else {
			got = append(got, k.Author+k.Room+": "+k.Text+map[bool]string{true: " (short)"}[n.Short])
		}
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("sent %q, want %q", got, want)
	}
}

// cutOff parts the leader from the others, and waits for the next one.
func (c *notified) cutOff() {
	old := c.leader
	c.loses = func(m *replica.PeerMessage) bool { return int(m.From) == old+1 || int(m.To) == old+1 }
	for c.leader == old {
		c.pass(100 * time.Millisecond)
		c.leader = c.lead()
	}
}

// After the delay, a device gets the newest unread text of each conversation once. Nothing waits afterwards.
func TestUnreadMessagesAreSent(t *testing.T) {
	c := newNotified(t, 3)
	c.do(0, chat.Send{To: "u1", Body: "one"})
	c.do(0, chat.Send{To: chat.General, Body: "@u1 look"})
	c.do(0, chat.Send{To: chat.General, Body: "for nobody"})
	c.do(0, chat.Send{To: "u1", Body: "tow"})
	c.do(0, chat.Send{To: "u1", Body: "taken back"})
	c.do(2, chat.Send{To: "u1", Body: "read"})
	c.sends(9 * time.Second)
	c.do(0, chat.Edit{In: chat.Where{Name: "u1"}, Seq: 2, Body: "two"})
	c.do(0, chat.Unsend{In: chat.Where{Name: "u1"}, Seq: 3})
	c.do(1, chat.MarkRead{In: chat.Where{Name: "u2"}, Seq: 1})
	c.sends(5*time.Second, "u0: two", "u0#general: @u1 look")
	c.cutOff()
	c.sends(15 * time.Second)
	if waiting := c.machines[c.leader].Status().WebPush.Waiting; waiting != 0 {
		t.Errorf("%d alerts wait", waiting)
	}
}

// The next leader sends what the service has not accepted from the last one.
func TestNextLeaderSends(t *testing.T) {
	c := newNotified(t, 2)
	c.push.answer = always(0)
	c.do(0, chat.Send{To: "u1", Body: "hi"})
	c.sends(12*time.Second, "u0: hi")
	c.push.answer = nil
	c.push.got = nil
	c.cutOff()
	c.pass(12 * time.Second)
	if len(c.push.got) != 1 {
		t.Errorf("the next leader has sent %d notifications, want 1", len(c.push.got))
	}
}

// A failing service is tried less and less often, with the text as it is then. After the outage it gets one summary.
func TestOutageEndsWithOneSummary(t *testing.T) {
	c := newNotified(t, 3)
	c.push.answer = always(replica.Failed)
	c.do(0, chat.Send{To: "u1", Body: "a"})
	c.sends(15*time.Second, "u0: a", "u0: a", "u0: a")
	c.do(0, chat.Edit{In: chat.Where{Name: "u1"}, Seq: 1, Body: "b"})
	c.sends(5*time.Second, "u0: b")
	if s := c.machines[c.leader].Status().WebPush.Services; len(s) != 1 || s[0].Name != "Apple" || s[0].Failed != 4 ||
		s[0].Failure != "it said so" {
		t.Errorf("status: %+v", s)
	}
	for i := range 4 {
		c.do(i%2*2, chat.Send{To: "u1", Body: "more"})
	}
	c.pass(300 * time.Second)
	c.push.answer = nil
	c.sends(300*time.Second, "5 in 2")
}

// A notification that the service drops counts as failed. It is not retried, and the service is not reported as failing.
func TestDroppedNotificationIsCounted(t *testing.T) {
	c := newNotified(t, 2)
	c.push.answer = always(replica.Dropped)
	c.do(0, chat.Send{To: "u1", Body: "a"})
	c.sends(60*time.Second, "u0: a")
	if s := c.machines[c.leader].Status().WebPush.Services; len(s) != 1 || s[0].Accepted != 0 || s[0].Failed != 1 ||
		s[0].Failure != "" {
		t.Errorf("status: %+v", s)
	}
}

// A text that is too long is sent again shorter. A subscription that the service no longer knows ends.
func TestAnswersOfAService(t *testing.T) {
	c := newNotified(t, 2)
	c.push.answer = func(n replica.Notification) replica.NotificationOutcome {
		return map[bool]replica.NotificationOutcome{false: replica.TooLong, true: replica.Gone}[n.Short]
	}
	c.do(0, chat.Send{To: "u1", Body: "a" + strings.Repeat("é", 3000)})
	text := "u0: a" + strings.Repeat("é", 1999)
	c.sends(15*time.Second, text, text+" (short)")
	if _, subscribed := c.machines[c.leader].Chat().Notifications().SubscriptionOf(chat.DeviceID(c.calls[1].Device)); subscribed {
		t.Error("the subscription has stayed")
	}
}

// A service that never answers holds a bounded number of requests, and keeps nobody else waiting.
func TestDeadServiceDelaysNoOther(t *testing.T) {
	c := newNotified(t, 140)
	for i := 2; i < 140; i++ {
		c.do(i, subscription(fmt.Sprint("https://fcm.googleapis.com/", i)))
	}
	sent := map[string]int{}
	c.push.answer = func(n replica.Notification) replica.NotificationOutcome {
		sent[n.Service]++
		return map[string]replica.NotificationOutcome{"Apple": replica.Accepted}[n.Service]
	}
	for range 2 {
		c.do(0, chat.Send{To: chat.General, Body: "@channel"})
		c.pass(11 * time.Second)
	}
	if sent["Apple"] != 2 || sent["Google"] != 128 {
		t.Errorf("requests: %v", sent)
	}
}

// What is still unread at the end of a pause or of quiet hours is sent then. A hidden text is not sent.
func TestQuietHoursHoldNotifications(t *testing.T) {
	for _, settings := range []chat.NotifySettings{
		{PausedUntil: 60_000},
		{QuietFrom: 60, QuietTo: 61, Zone: "Europe/Berlin"},
		{QuietFrom: 120, QuietTo: 121, Zone: "Europe/Unknown", OffsetMin: 120},
	} {
		c := newNotified(t, 2)
		settings.HideText = true
		c.do(1, chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet | chat.NotifyText, Settings: settings})
		c.do(0, chat.Send{To: "u1", Body: "secret"})
		c.sends(59*time.Second - c.now)
		c.sends(2*time.Second, "u0: ")
	}
}

// A service counts as failing for long only if that is not one account's matter.
func TestOneBadEndpointIsNoOutage(t *testing.T) {
	c := newNotified(t, 3)
	c.do(2, subscription("https://web.push.apple.com/u2"))
	c.push.answer = always(replica.Failed)
	for i, outage := range []bool{false, true} {
		c.do(0, chat.Send{To: fmt.Sprint("u", i+1), Body: "hi"})
		c.pass(20 * time.Second)
		if s := c.machines[c.leader].Status().WebPush.Services[0]; s.FailingFor > 0 != outage || s.Failure == "" {
			t.Errorf("%d accounts fail: %+v", i+1, s)
		}
	}
}

// A pause keeps no alert that is not to be sent any more.
func TestAlertsEndDuringAPause(t *testing.T) {
	c := newNotified(t, 2)
	c.do(1, chat.SetNotify{Parts: chat.NotifyPause, Settings: chat.NotifySettings{PausedUntil: chat.PausedForEver}})
	c.do(0, chat.Send{To: "u1", Body: "hi"})
	c.do(1, chat.Block{Name: "u0"})
	c.sends(15 * time.Second)
	if waiting := c.machines[c.leader].Status().WebPush.Waiting; waiting != 0 {
		t.Errorf("%d alerts wait", waiting)
	}
}
