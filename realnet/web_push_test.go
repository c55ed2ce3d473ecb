package realnet_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/testing/pushtest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/diary"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

const pageOrigin = "https://chat.example.org"

// pushCluster is a cluster that may send to a mock push service, with the accounts ada and bob.
type pushCluster struct {
	*realnettest.Cluster
	t        *testing.T
	ctx      context.Context
	service  *pushtest.Service
	ada, bob *realnettest.Person
}

// startPush leaves push-delay at an hour, so nothing is sent before the test calls release.
func startPush(t *testing.T, o realnettest.Options) *pushCluster {
	t.Parallel()
	settings := realnettest.Settings()
	settings.MultiLogin = true
	o.Settings = &settings
	o.NoSearch = true
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	t.Cleanup(cancel)
	c := &pushCluster{t: t, ctx: ctx, service: pushtest.Start(t)}
	c.Cluster = realnettest.Start(t, o)
	c.Until("the level is in force", func() bool { return c.Status(0).GetLevel() >= uint32(chat.Teams) })
	c.operate(0, chat.Set{Name: "push-hosts", Value: c.service.Origin})
	c.operate(0, chat.Set{Name: "push-delay", Value: "1h"})
	c.ada = c.device(chat.Signup{Name: "ada"}, "ada")
	c.bob = c.device(chat.Signup{Name: "bob"}, "bob")
	return c
}

func (c *pushCluster) operate(server int, cmd chat.Command) {
	c.t.Helper()
	if _, err := operator.Operate(c.ctx, c.Dir(server), cmd); err != nil {
		c.t.Fatalf("%+v: %v", cmd, err)
	}
}

// release makes messages due after a second, also those that wait.
func (c *pushCluster) release(server int) {
	c.t.Helper()
	c.operate(server, chat.Set{Name: "push-delay", Value: "1s"})
}

func (c *pushCluster) device(first chat.Command, name string) *realnettest.Person {
	c.t.Helper()
	p := realnettest.NewPerson(name, "a password", c.Addresses())
	c.t.Cleanup(p.Close)
	c.do(p, first, chat.OK)
	return p
}

func (c *pushCluster) do(p *realnettest.Person, cmd chat.Command, want chat.Code) chat.Result {
	c.t.Helper()
	r, err := p.Command(c.ctx, cmd)
	if err != nil || r.Code != string(want) {
		c.t.Fatalf("%s: %T: %q %s, %v; want %q", p.Name, cmd, r.Code, r.Result.Label, err, want)
	}
	return r.Result
}

func (c *pushCluster) ask(p *realnettest.Person, q replica.Query, want string) replica.Reply {
	c.t.Helper()
	r, err := p.Query(c.ctx, q)
	if err != nil || r.Code != want {
		c.t.Fatalf("%s: %T: %q %s, %v; want %q", p.Name, q, r.Code, r.Why, err, want)
	}
	return r
}

// browser subscribes at a push service, and gives the command that tells the cluster.
func (c *pushCluster) browser(p *realnettest.Person, at *pushtest.Service) (*pushtest.Device, chat.Subscribe) {
	c.t.Helper()
	key := c.do(p, chat.AskPushKey{}, chat.OK).Label
	d := at.NewDevice(key)
	return d, chat.Subscribe{Endpoint: d.Endpoint, PublicKey: d.PublicKey, Auth: d.Auth,
		ServerKey: key, Page: pageOrigin}
}

func (c *pushCluster) subscribe(p *realnettest.Person) *pushtest.Device {
	c.t.Helper()
	d, cmd := c.browser(p, c.service)
	c.do(p, cmd, chat.OK)
	return d
}

// wantOnly waits until nothing is left to send, and demands that the device has got this text and no other. It may have
// got it twice. The test must not have called Next.
func (c *pushCluster) wantOnly(d *pushtest.Device, text string) {
	c.t.Helper()
	bodies := []string{d.Next(c.t).Body}
	c.settle()
	for len(bodies) < d.Requests() {
		bodies = append(bodies, d.Next(c.t).Body)
	}
	if !slices.Equal(slices.Compact(bodies), []string{text}) {
		c.t.Errorf("the device has got %q, want only %q", bodies, text)
	}
}

func (c *pushCluster) settle() {
	c.t.Helper()
	c.Until("no message waits to be sent", func() bool {
		st := c.Status(c.Leader()).GetWebPush()
		return st != nil && st.Waiting == 0
	})
}

// A room message is pushed if it contains a keyword as a whole word.
func TestKeywordIsPushed(t *testing.T) {
	tier.Slow(t)
	c := startPush(t, memory(realnettest.Options{Size: 1}))
	c.Until("keywords are available", func() bool { return c.Status(0).GetLevel() >= uint32(chat.Level13) })
	d := c.subscribe(c.bob)
	c.do(c.bob, chat.SetNotify{Parts: chat.NotifyKeywords, Settings: chat.NotifySettings{Keywords: "outage"}}, chat.OK)
	c.do(c.ada, chat.Send{To: chat.General, Body: "The OUTAGE is over"}, chat.OK)
	c.do(c.ada, chat.Send{To: chat.General, Body: "No outages today"}, chat.OK)
	c.release(0)
	c.wantOnly(d, "The OUTAGE is over")
}

// A subscription with a bad part is refused with the name of that part, and the server contacts nobody for it.
func TestBadSubscriptionsAreRefused(t *testing.T) {
	c := startPush(t, memory(realnettest.Options{Size: 1}))
	other := pushtest.Start(t)
	_, good := c.browser(c.bob, c.service)
	otherHost := strings.TrimPrefix(other.Origin, "http://")
	for _, bad := range []struct {
		spoil func(*chat.Subscribe)
		code  chat.Code
		label string
	}{
		{func(s *chat.Subscribe) { s.Endpoint = other.Origin + "/push" }, chat.PushHost, other.Origin},
		{func(s *chat.Subscribe) { s.Endpoint = "https://" + otherHost + "/push" }, chat.PushHost, otherHost},
		{func(s *chat.Subscribe) { s.Endpoint = c.service.Origin + "@" + otherHost + "/push" },
			chat.BadSubscription, "endpoint"},
		{func(s *chat.Subscribe) { s.Endpoint += strings.Repeat("x", 2000) }, chat.BadSubscription, "endpoint"},
		// not on the curve
		{func(s *chat.Subscribe) { s.PublicKey = "\x04" + strings.Repeat("\x01", 64) }, chat.BadSubscription, "keys"},
		{func(s *chat.Subscribe) { s.Auth = s.Auth[1:] }, chat.BadSubscription, "keys"},
		{func(s *chat.Subscribe) { s.ServerKey = s.ServerKey[1:] }, chat.BadSubscription, "server-key"},
		{func(s *chat.Subscribe) { s.Page = "javascript:alert(1)" }, chat.BadSubscription, "page"},
	} {
		cmd := good
		bad.spoil(&cmd)
		if label := c.do(c.bob, cmd, bad.code).Label; label != bad.label {
			t.Errorf("%.80q is refused for %q, want %q", cmd.Endpoint, label, bad.label)
		}
	}
	c.ask(c.bob, replica.TryNotify{}, string(replica.NotSubscribed))
	c.do(c.bob, good, chat.OK)
	if n := c.service.Connections() + other.Connections(); n != 0 {
		t.Errorf("%d connections were made, with nothing to send", n)
	}
}

// A test says what has failed. Status and log say so too, the log only once, and neither has a key or an endpoint.
func TestPushFailuresShowNoSecrets(t *testing.T) {
	var log bytes.Buffer
	inputs := t.TempDir()
	c := startPush(t, memory(realnettest.Options{Size: 1, Diary: func(int) realnet.Diary { return diary.New(inputs) },
		Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))}))
	d := c.subscribe(c.bob)
	other := pushtest.Start(t)
	c.service.SetDefaultResponse(pushtest.Response{Status: http.StatusTemporaryRedirect,
		Header: http.Header{"Location": {other.Origin}}, Body: d.Endpoint})
	c.ask(c.bob, replica.TryNotify{}, string(replica.PushFailed))
	why := c.ask(c.bob, replica.TryNotify{}, string(replica.PushFailed)).Why
	status := c.Status(0)
	services := status.GetWebPush().GetServices()
	listsService := len(services) == 1 && services[0].Name == c.service.Origin && services[0].Subscriptions == 1
	showsFailures := listsService && services[0].Failed >= 2 && services[0].Failure == why
	if !showsFailures || !strings.Contains(why, "307") || other.Connections() != 0 {
		t.Errorf("the test says %q, and the status %v. The redirect's target has %d connections",
			why, services, other.Connections())
	}
	c.service.SetDefaultResponse(pushtest.Response{})
	c.ask(c.bob, replica.TryNotify{}, "")
	toAda := fmt.Sprintf("%+v", *c.ask(c.ada, replica.ShowNotify{}, "").Notify)
	c.Close()

	for _, line := range []string{"did not accept a notification", "is accepting notifications again"} {
		if n := strings.Count(log.String(), line); n != 1 {
			t.Errorf("the log has %q %d times, want once", line, n)
		}
	}
	secrets := []string{filepath.Base(d.Endpoint), d.PublicKey, d.Auth,
		replayed(t, inputs).Machine.Chat().Notifications().WebPush().Key.Private}
	for place, text := range map[string]string{
		"the log": log.String(), "the status": status.String(), "the answer to another account": toAda,
	} {
		for i, secret := range secrets {
			for _, notation := range []string{
				secret, hex.EncodeToString([]byte(secret)), base64.RawURLEncoding.EncodeToString([]byte(secret)),
			} {
				if strings.Contains(text, notation) {
					t.Errorf("%s has secret %d, as %q", place, i, notation)
				}
			}
		}
	}
}

// A live feed hears that another device has changed the settings. A feed as released clients ask for it
// gets only its events.
func TestNotifyChangedReachesOnlyLiveFeeds(t *testing.T) {
	c := startPush(t, memory(realnettest.Options{Size: 1}))
	stream, err := realnettest.Dial(c.Addresses()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	const (
		live     = 1
		released = 2
	)
	err = errors.Join(stream.Send(&wire.ClientFrame{Attaches: []*wire.Attach{
		wire.EncodeAttach(&replica.Attach{Sub: live, Device: c.bob.Device, Level: chat.Teams, Live: true},
			c.bob.Secrets.Device),
		wire.EncodeAttach(&replica.Attach{Sub: released, Device: c.bob.Device, Rooms: true, Reads: true},
			c.bob.Secrets.Device),
	}}), stream.Await(c.ctx, func(a []replica.Attached, _ []replica.Push, _ []replica.Closing) bool {
		return len(a) == 2
	}))
	if err != nil {
		t.Fatal(err)
	}
	c.do(c.device(chat.Login{Name: "bob"}, "bob"),
		chat.SetNotify{Parts: chat.NotifyText, Settings: chat.NotifySettings{HideText: true}}, chat.OK)
	c.ada.Say(t, "bob", "last")
	var changed []uint64
	err = stream.Await(c.ctx, func(_ []replica.Attached, pushes []replica.Push, _ []replica.Closing) bool {
		last := 0
		changed = nil
		for _, p := range pushes {
			if p.NotifyChanged {
				changed = append(changed, p.Sub)
			} else if p.Message != nil && p.Message.Body == "last" {
				last++
			}
		}
		return last == 2
	})
	if err != nil || !slices.Equal(changed, []uint64{live}) ||
		!c.ask(c.bob, replica.ShowNotify{}, "").Notify.Settings.HideText {
		t.Errorf("the feeds %v were told, want only %d and the new setting; %v", changed, live, err)
	}
}

// A mention is sent, also after a failure, and with a text that is longer than a payload. What came before the
// subscription, and what mentions nobody, is not. The input log replays all that.
func TestPushOfAMention(t *testing.T) {
	tier.Slow(t)
	inputs := t.TempDir()
	c := startPush(t, realnettest.Options{Size: 1, Diary: func(int) realnet.Diary { return diary.New(inputs) }})
	// the clock must say that it is over
	c.do(c.bob, chat.SetNotify{Parts: chat.NotifyPause, Settings: chat.NotifySettings{PausedUntil: 1}}, chat.OK)
	c.ada.Say(t, "bob", "before the subscription")
	d := c.subscribe(c.bob)
	d.QueueResponses(pushtest.Response{Status: http.StatusInternalServerError})
	text := "@bob " + strings.Repeat("ü", 2000)
	sent := c.ada.Say(t, chat.General, text).Result
	c.ada.Say(t, chat.General, "for nobody")
	c.release(0)
	d.Next(t)
	p := d.Next(t)
	c.settle()
	link := fmt.Sprintf("%s/?account=%d#/c/%d/%d",
		pageOrigin, c.ask(c.bob, replica.Whoami{}, "").Identity.UID, sent.Conversation, sent.Seq)
	isShortenedMention := p.Title == "ada in #general" && strings.HasPrefix(p.Body, text[:105]) &&
		len(p.Body) < len(text)
	if !isShortenedMention || p.Navigate != link || p.Badge != 2 || d.Requests() != 2 {
		t.Errorf("the second of %d requests is %+v; want the mention, shortened, with %s and the badge 2",
			d.Requests(), p, link)
	}
	if s := c.Status(0).GetWebPush().GetServices(); len(s) != 1 || s[0].Accepted != 1 || s[0].Failed != 1 ||
		s[0].Failure != "" {
		t.Errorf("the status is %v", s)
	}
	c.Close()
	replayed(t, inputs)
}

// A mention arrives although one leader dies before it is due, and the next one stops while the push
// service has not answered.
func TestPushSurvivesLeaders(t *testing.T) {
	tier.Slow(t)
	c := startPush(t, realnettest.Options{})
	d := c.subscribe(c.bob)
	hold := make(chan struct{})
	c.service.SetDefaultResponse(pushtest.Response{Hold: hold})
	c.ada.Say(t, chat.General, "@bob are you there?")
	first := c.Leader()
	c.Abort(first)
	c.release(c.Leader())
	c.Until("the second leader has sent", func() bool { return d.Requests() > 0 })
	c.Restart(first)
	for _, i := range []int{(first + 1) % 3, (first + 2) % 3} { // one of them waits for the answer
		c.Stop(i)
		c.Restart(i)
	}
	close(hold)
	c.wantOnly(d, "@bob are you there?")
	c.Until("a server was told that it is accepted", func() bool {
		var services []*wire.PushServiceStatus
		for i := range 3 {
			services = append(services, c.Status(i).GetWebPush().GetServices()...)
		}
		return slices.ContainsFunc(services, func(s *wire.PushServiceStatus) bool { return s.Accepted > 0 })
	})
	c.Level()
}

// Nothing is sent of a message that was read on another device, or to a device that has ended.
func TestPushSkipsReadMessagesAndEndedDevices(t *testing.T) {
	tier.Slow(t)
	c := startPush(t, realnettest.Options{Size: 1})
	laptop := c.device(chat.Login{Name: "bob"}, "bob")
	lost := c.device(chat.Login{Name: "bob"}, "bob")
	phone := c.subscribe(c.bob)
	ended := c.subscribe(lost)
	read := c.ada.Say(t, "bob", "read on the laptop").Result
	c.ada.Say(t, chat.General, "@bob unread")
	c.do(laptop, chat.MarkRead{In: chat.Where{Name: "ada"}, Seq: read.Seq}, chat.OK)
	c.do(laptop, chat.EndDevices{Device: chat.DeviceID(lost.Device)}, chat.OK)
	c.release(0)
	c.wantOnly(phone, "@bob unread")
	if n := ended.Requests(); n != 0 {
		t.Errorf("the device that has ended got %d notifications", n)
	}
}

// While push is off nothing is sent, and what is said meanwhile is not sent later.
func TestPushOff(t *testing.T) {
	tier.Slow(t)
	c := startPush(t, realnettest.Options{Size: 1})
	d := c.subscribe(c.bob)
	c.ada.Say(t, "bob", "before")
	c.operate(0, chat.Set{Name: "push", Value: "off"})
	c.release(0)
	c.ada.Say(t, "bob", "while off")
	c.do(c.ada, chat.AskPushKey{}, chat.PushOff)
	c.ask(c.bob, replica.TryNotify{}, string(chat.PushOff))
	if n := c.service.Connections(); n != 0 || !c.Status(0).GetWebPush().GetOff() {
		t.Errorf("%d connections while push is off; the status is %v", n, c.Status(0).GetWebPush())
	}
	c.operate(0, chat.Set{Name: "push", Value: "on"})
	c.ada.Say(t, chat.General, "@bob on again")
	c.wantOnly(d, "@bob on again")
}

// Quiet hours count in the account's time zone, and not by the offset that its client has told.
func TestPushWaitsInQuietHours(t *testing.T) {
	tier.Slow(t)
	c := startPush(t, realnettest.Options{Size: 1})
	quiet := c.subscribe(c.bob)
	awake := c.subscribe(c.ada)
	there := time.Now().UTC().Add(5*time.Hour + 45*time.Minute)
	hours := chat.NotifySettings{QuietFrom: (there.Hour() + 23) % 24 * 60, QuietTo: (there.Hour() + 2) % 24 * 60,
		Zone: "Asia/Kathmandu"}
	c.do(c.bob, chat.SetNotify{Parts: chat.NotifyQuiet, Settings: hours}, chat.OK)
	hours.Zone = "UTC"
	c.do(c.ada, chat.SetNotify{Parts: chat.NotifyQuiet, Settings: hours}, chat.OK)
	c.ada.Say(t, "bob", "at night")
	c.bob.Say(t, chat.General, "@ada by day")
	c.release(0)
	awake.Next(t)
	c.Until("only bob's message waits", func() bool { return c.Status(0).GetWebPush().GetWaiting() <= 1 })
	if n := quiet.Requests(); n != 0 {
		t.Errorf("%d notifications in quiet hours", n)
	}
	c.do(c.bob, chat.SetNotify{Parts: chat.NotifyQuiet}, chat.OK)
	c.wantOnly(quiet, "at night")
}

// A backup has the key, the subscriptions, the settings and what waits. The restored cluster warns, and sends only once
// it is confirmed.
func TestPushAfterARestore(t *testing.T) {
	tier.Slow(t)
	c := startPush(t, realnettest.Options{Size: 1})
	d := c.subscribe(c.bob)
	c.do(c.bob, chat.SetNotifyLevel{In: chat.Where{Name: chat.General}, Level: chat.NotifyEverything}, chat.OK)
	c.do(c.bob, chat.SetNotify{Parts: chat.NotifyQuiet,
		Settings: chat.NotifySettings{Zone: "America/St_Johns", OffsetMin: -210}}, chat.OK)
	c.ada.Say(t, chat.General, "in the backup")
	want := *c.ask(c.bob, replica.ShowNotify{}, "").Notify
	epoch := c.restore()
	c.release(0)

	want.Unconfirmed = true
	want.DelayMs = 1000
	c.bob.Pos = replica.Pos{}
	if got := *c.ask(c.bob, replica.ShowNotify{}, "").Notify; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("restored is %+v, want %+v", got, want)
	}
	c.ask(c.bob, replica.TryNotify{}, string(chat.PushOff))
	c.Until("the message is overdue", func() bool { return c.Status(0).GetLeaderForMs() > 1500 })
	outside, err := operator.ReadExternalServices(c.ctx, c.Dir(0))
	if st := c.Status(0); err != nil || !outside.PushInherited || c.service.Connections() != 0 ||
		!slices.Contains(st.GetWarningTopics(), "cluster notifications unconfirmed") {
		t.Errorf("unconfirmed: %d connections, the warnings %q, %+v, %v",
			c.service.Connections(), st.GetWarnings(), outside, err)
	}
	c.operate(0, chat.ConfirmRestore{Epoch: epoch})
	c.wantOnly(d, "in the backup")
	if warnings := c.Status(0).GetWarnings(); len(warnings) > 0 {
		t.Errorf("confirmed, it warns: %q", warnings)
	}
}

// restore replaces the cluster's only server with that of a new cluster, which begins with a backup of it.
func (c *pushCluster) restore() (epoch uint64) {
	var file bytes.Buffer
	if err := operator.TakeBackup(c.ctx, c.Dir(0), func(s store.Snapshot, from io.Reader) error {
		return backup.Write(&file, &serverdir.Home{Birth: c.Birth, ID: 1}, s, from, time.Now())
	}); err != nil {
		c.t.Fatal(err)
	}
	b, err := backup.Read(bytes.NewReader(file.Bytes()), int64(file.Len()))
	if err != nil {
		c.t.Fatal(err)
	}
	c.Abort(0)
	if c.Birth, err = b.Birth("restored", c.Birth.Members); err != nil {
		c.t.Fatal(err)
	}
	if err := errors.Join(
		os.RemoveAll(c.Dir(0)), b.Restore(c.Dir(0), serverdir.Home{Birth: c.Birth, ID: 1, Listen: c.Addresses()[0]}),
	); err != nil {
		c.t.Fatal(err)
	}
	c.Restart(0)
	return c.Birth.Epoch
}
