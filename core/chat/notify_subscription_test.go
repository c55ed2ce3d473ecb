package chat

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"
)

var testPushKey = PushKey{Private: "private", Public: "public"}

func subscription(path string) Subscribe {
	return Subscribe{
		Endpoint: "https://web.push.apple.com/" + path, PublicKey: strings.Repeat("k", 65),
		Auth:      strings.Repeat("a", 16),
		ServerKey: testPushKey.Public, Page: "https://chat.example.com",
	}
}

// withWebPush is a world with ada, bob and cy, in which bob has subscribed.
func withWebPush(t failer) *world {
	w := withFiles(t)
	w.internal(SetPushKey{Key: testPushKey, Epoch: 1})
	w.must(dev("bob"), subscription("bob"))
	return w
}

// alerts shows the numbers of the messages that wait for bob.
func (w *world) alerts() string {
	var list []uint64
	for _, alert := range w.reload().notifications.Alerts(w.uid("bob")) {
		list = append(list, alert.Seq)
	}
	return fmt.Sprint(list)
}

// Servers send only to the browsers' push services and to the operator's hosts, however an endpoint is spelt.
func TestEndpoints(t *testing.T) {
	w := withWebPush(t)
	equal(t, "set",
		w.operate(Set{"push-hosts", "https://Push.Example.org/, *.push.test push.test:8443,http://127.0.0.1:9"}).Code,
		OK)
	for code, endpoints := range map[Code][]string{
		OK: {
			"https://fcm.googleapis.com/fcm/send/a:b", "https://updates.push.services.mozilla.com:443/wpush/v2/a",
			"https://wns2-am3p.notify.windows.com/w/?token=a%2b",
			"https://push.example.org/a", "https://a.b.push.test/", "https://push.test:8443/a", "http://127.0.0.1:9/a",
		},
		PushHost: {
			"https://example.org/a", "https://10.0.0.1/a", "https://127.0.0.1:9/a", "http://127.0.0.1:90/a",
			"https://localhost/a", "https://push.test/a",
			"https://fcm.googleapis.com.example.org/a", "https://evilpush.apple.com/a",
			"https://fcm.googleapis.com:8443/a", "https://a.push.test:8443/a",
		},
		BadSubscription: {
			"", "fcm.googleapis.com/a", "http://fcm.googleapis.com/a", "ftp://fcm.googleapis.com/a",
			"https://fcm.googleapis.com", "https://[::1]/a",
			"https://fcm.googleapis.com@example.org/a", "https://example.org?.push.apple.com/a",
			"https://example.org#.push.apple.com/a",
			`https://example.org\.push.apple.com/a`, "https://fcm.googleapis.com/a b",
			"https://fcm.googleapis.com/a\r\n", "https://.push.apple.com/a",
			"http://127.0.0.1:9@example.org/a", "https://fcm.googleapis.com/" + strings.Repeat("a", maxEndpointBytes),
		},
	} {
		for _, endpoint := range endpoints {
			c := subscription("")
			c.Endpoint = endpoint
			equal(t, endpoint, w.do(dev("ada"), c).Code, code)
		}
	}
}

// Whatever endpoint is taken, Go's HTTP client reads the same host from it, or none.
func FuzzPushHost(f *testing.F) {
	f.Add("https://a.push.apple.com:443/a?b")
	f.Add("http://127.0.0.1:80/@b")
	f.Fuzz(func(t *testing.T, endpoint string) {
		host, ok := pushHostOf(endpoint)
		if u, err := url.Parse(endpoint); ok && err == nil {
			equal(t, endpoint, strings.TrimSuffix(strings.TrimPrefix(u.Scheme+"://"+u.Host, "https://"), ":443"), host)
		}
	})
}

// A refused subscription names its bad part, and leaves the earlier one.
func TestBadSubscriptions(t *testing.T) {
	w := withWebPush(t)
	for _, c := range []struct {
		label string
		spoil func(*Subscribe)
	}{
		{"keys", func(c *Subscribe) { c.PublicKey = "" }},
		{"keys", func(c *Subscribe) { c.Auth += "a" }},
		{"server-key", func(c *Subscribe) { c.ServerKey = "of another cluster" }},
		{"page", func(c *Subscribe) { c.Page = "javascript://a" }},
		{"page", func(c *Subscribe) { c.Page += "/path" }},
	} {
		cmd := subscription("new")
		c.spoil(&cmd)
		equal(t, "part", w.refused(dev("bob"), cmd, BadSubscription).Label, c.label)
	}
	sub, _ := w.reload().notifications.SubscriptionOf(dev("bob"))
	equal(t, "endpoint", sub.Endpoint, subscription("bob").Endpoint)
}

// A subscription ends with its device, and in the other ways that the manual names. What waited for it goes too.
func TestSubscriptionEnds(t *testing.T) {
	for name, end := range map[string]func(*world){
		"unsubscribe":     func(w *world) { w.must(dev("bob"), Unsubscribe{}) },
		"logout":          func(w *world) { w.must(dev("bob"), Logout{}) },
		"deletion":        func(w *world) { w.must(dev("bob"), DeleteAccount{}) },
		"suspension":      func(w *world) { w.operate(Suspend{"bob"}) },
		"ended devices":   func(w *world) { w.operate(EndDevices{Name: "bob", All: true}) },
		"host is removed": func(w *world) { w.operate(Set{"push-hosts", "none"}) },
		"gone": func(w *world) {
			sub, _ := w.s.notifications.SubscriptionOf(dev("bob"))
			w.internal(Notified{[]NotifiedItem{{Account: w.uid("bob"), Subscription: sub.ID, Gone: true}}})
		},
		"another account in the browser": func(w *world) {
			c := subscription("")
			c.Endpoint = "https://push.test/bob"
			w.must(dev("cy"), c)
		},
	} {
		w := withWebPush(t)
		c := subscription("")
		w.send("ada", "bob", "hi")
		w.operate(Set{"push-hosts", "push.test"})
		c.Endpoint = "https://push.test/bob"
		w.must(dev("bob"), c)
		equal(t, "a new endpoint gets what waits", w.alerts(), "[1]")
		end(w)
		_, subscribed := w.reload().notifications.SubscriptionOf(dev("bob"))
		equal(t, name+": subscribed", subscribed, false)
		equal(t, name+": alerts", w.s.notifications.AlertCount(), 0)
	}
}

// The first key stays. Only operators choose whom servers contact, and while push is off nothing is taken or kept.
func TestWebPushSettings(t *testing.T) {
	w := withWebPush(t)
	w.internal(SetPushKey{Key: PushKey{"other", "other"}, Epoch: 2})
	equal(t, "key", w.must(dev("ada"), AskPushKey{}).Label, testPushKey.Public)
	w.operate(SetRole{Name: "ada", Admin: true})
	w.refused(dev("ada"), Set{"push-hosts", "10.0.0.1"}, NotAllowed)
	for _, c := range []Set{{"push", "no"}, {"push-delay", "off"}, {"push-delay", "2h"}, {"push-hosts", "*.com"},
		{"push-hosts", "http://10.0.0.1:80"}, {"push-hosts", "a.test/b"}} {
		equal(t, c.Value, w.operate(c).Code, BadSetting)
		equal(t, c.Value+" is explained", c.Check() != nil, true)
	}
	w.send("ada", "bob", "before")
	w.operate(Set{"push", "off"})
	w.send("ada", "bob", "while it is off")
	w.refused(dev("ada"), AskPushKey{}, PushOff)
	w.refused(dev("ada"), subscription("ada"), PushOff)
	w.refused(dev("ada"), Set{"push", "on"}, NotAllowed)
	w.operate(Set{"push", "on"})
	w.send("ada", "bob", "after")
	equal(t, "alerts", w.alerts(), "[3]")
}

// A flood keeps its oldest alert, which is due first, and the newest ones. The servers' warnings notify as mentions do.
func TestAlertsAreBounded(t *testing.T) {
	w := withWebPush(t)
	for range 20 {
		w.send("ada", "bob", "hi")
	}
	equal(t, "of a conversation", w.alerts(), "[1 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20]")
	w.every = 1000
	only := w.send("cy", "bob", "the only one of its conversation").Conversation
	for seq := range uint64(20) {
		for range 16 {
			w.must(dev("ada"), inThread("bob", seq+1))
		}
	}
	equal(t, "of an account", w.reload().notifications.AlertCount(), MaxAlerts)
	equal(t, "the other conversation", w.s.notifications.Alerts(w.uid("bob"))[1].Conversation, only)
	w.operate(SetRole{Name: "bob", Admin: true})
	w.operate(Warn{Topic: "disk", Text: "the disk is full"})
	equal(t, "the newest", w.s.RoomName(w.s.notifications.Alerts(w.uid("bob"))[MaxAlerts-1].Conversation), WarningRoom)
}

// A device whose service fails keeps the oldest alert. In a flood, the next alert of a healthy device stays too.
func TestFailingDeviceStarvesNoOther(t *testing.T) {
	w := withWebPush(t)
	w.operate(Set{"login-policy", "multi"})
	w.login(dev("phone"), "bob")
	w.must(dev("phone"), subscription("phone"))
	phone, _ := w.s.notifications.SubscriptionOf(dev("phone"))
	w.send("ada", "bob", "the phone has got this")
	w.internal(Notified{[]NotifiedItem{{Account: w.uid("bob"), Subscription: phone.ID, Through: w.at.Index}}})
	for range 19 {
		w.send("ada", "bob", "hi")
	}
	equal(t, "alerts", w.alerts(), "[1 2 7 8 9 10 11 12 13 14 15 16 17 18 19 20]")
}

// What has changed since a message counts when it is sent.
func TestAlertIsCheckedAgain(t *testing.T) {
	for name, change := range map[string]func(*world){
		"block":    func(w *world) { w.must(dev("bob"), Block{"ada"}) },
		"mute":     func(w *world) { w.must(dev("bob"), SetNotifyLevel{Where{Name: General}, NotifyNothing}) },
		"edit":     func(w *world) { w.must(dev("ada"), Edit{In: Where{Name: General}, Seq: w.out.Result.Seq, Body: "@cy"}) },
		"takeover": func(w *world) { w.must(dev("laptop"), Login{Name: "bob", Takeover: true}) },
		"age":      func(w *world) { w.at.Time += AlertLifeNs },
	} {
		w := withWebPush(t)
		w.send("ada", General, "@bob")
		notifies := func() bool {
			return w.reload().notifications.ShouldPush(dev("bob"), &w.s.notifications.Alerts(w.uid("bob"))[0], w.at.Time)
		}
		equal(t, "before the "+name, notifies(), true)
		change(w)
		equal(t, "after the "+name, notifies(), false)
	}
}

// Quiet hours may span midnight, and count in the account's zone.
func TestSilent(t *testing.T) {
	night := NotifySettings{QuietFrom: 22 * 60, QuietTo: 7 * 60}
	noon := NotifySettings{QuietFrom: 12 * 60, QuietTo: 13 * 60}
	at := func(hour, minute int) int64 { return time.Date(2027, 1, 1, hour, minute, 0, 0, time.UTC).UnixMilli() }
	for i, c := range []struct {
		settings NotifySettings
		date     int64
		offset   int
		silent   bool
	}{
		{night, at(21, 59), 0, false}, {night, at(22, 0), 0, true}, {night, at(6, 59), 0, true},
		{night, at(7, 0), 0, false},
		{night, at(16, 30), 330, true}, {night, at(2, 0), -300, false}, {noon, at(12, 30), 0, true},
		{noon, at(0, 30), 0, false},
		{NotifySettings{}, at(0, 0), 0, false}, {NotifySettings{PausedUntil: at(9, 0)}, at(8, 59), 0, true},
		{NotifySettings{PausedUntil: at(9, 0)}, at(9, 0), 0, false},
	} {
		equal(t, fmt.Sprint("case ", i), c.settings.Silent(c.date, c.offset), c.silent)
	}
}

// SetNotify changes only the parts that it names, and none if one is bad.
func TestSetNotify(t *testing.T) {
	w := withWebPush(t)
	quiet := NotifySettings{QuietFrom: 1, QuietTo: 2, Zone: "America/Port-au-Prince", OffsetMin: -300}
	w.must(dev("bob"), SetNotify{NotifyQuiet, quiet})
	w.must(dev("bob"), SetNotify{NotifyText, NotifySettings{PausedUntil: 5, HideText: true}})
	for _, bad := range []NotifySettings{
		{PausedUntil: -1}, {QuietTo: 1440}, {QuietFrom: -1}, {Zone: "../etc"}, {OffsetMin: 2000},
	} {
		w.refused(dev("bob"), SetNotify{NotifyPause | NotifyQuiet, bad}, BadNotifySetting)
	}
	quiet.HideText = true
	equal(t, "settings", w.reload().notifications.Settings(w.uid("bob")), quiet)
	w.must(dev("bob"), DeleteAccount{})
	w.flush()
	equal(t, "rows after the deletion", len(w.store.rows(notifySettingTable)), 0)
}

// The badge counts what would notify.
func TestBadge(t *testing.T) {
	w := withWebPush(t)
	w.send("ada", "bob", "hi")
	w.send("ada", General, "hello")
	w.send("ada", General, "@bob")
	for level, want := range []uint64{NotifyDefault: 2, NotifyEverything: 3, NotifyMentions: 2, NotifyNothing: 1} {
		w.must(dev("bob"), SetNotifyLevel{Where{Name: General}, NotifyLevel(level)})
		equal(t, fmt.Sprint("at level ", level), w.s.notifications.Badge(w.uid("bob")), want)
	}
}

// A level ends with the membership, and the account's devices hear of that.
func TestLevelEndsWithMembership(t *testing.T) {
	w := withWebPush(t)
	w.must(dev("bob"), SetNotifyLevel{Where{Name: General}, NotifyNothing})
	w.must(dev("bob"), ChangeRoom{Op: LeaveRoom, Room: Where{Name: General}})
	equal(t, "told", fmt.Sprint(w.out.NotifyChanged), fmt.Sprint([]UID{w.uid("bob")}))
	equal(t, "levels", len(w.reload().notifications.Levels(w.uid("bob"))), 0)
}

// A display name cannot pass for another account on a lock screen.
func TestAuthorLabel(t *testing.T) {
	w := withWebPush(t)
	for displayName, want := range map[string]string{"": "bob", "Bob": "Bob", "Ada": "Ada (@bob)"} {
		w.must(dev("bob"), SetProfile{Parts: ProfileName, DisplayName: displayName})
		equal(t, "label", w.s.AuthorLabel(w.uid("bob")), want)
	}
}
