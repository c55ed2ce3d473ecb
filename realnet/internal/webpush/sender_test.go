package webpush

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/core/replica"
	"parley/internal/testing/pushtest"
)

// No test here sends to anything but its own servers on loopback.

var clusterKey = NewKey()

func newSender(t testing.TB) *Sender {
	s := NewSender()
	s.unrestricted.Proxy = func(*http.Request) (*url.URL, error) { return nil, nil } // whatever the environment says
	t.Cleanup(s.Close)
	return s
}

func mention(d *pushtest.Device) replica.Notification {
	return replica.Notification{
		ID: 9, Account: 3, Endpoint: d.Endpoint, PublicKey: d.PublicKey, Auth: d.Auth, Page: "https://chat.example.org",
		Key: clusterKey, Trusted: true,
		Content: replica.Content{Kind: replica.MessageContent, Conversation: 7, Seq: 42, Date: 1700000000000, Room: "#ops",
			Author: "Ada", Text: "@bob look", Messages: 1, Conversations: 1, Badge: 5},
	}
}

// mentionAt is for servers that do not decrypt.
func mentionAt(endpoint string) replica.Notification {
	return mention(&pushtest.Device{Endpoint: endpoint, PublicKey: string(decode(rfcBrowserPublic)),
		Auth: string(decode(rfcAuth))})
}

// startTLS runs a service that speaks HTTP/2, and makes s trust its certificate.
func startTLS(t testing.TB, s *Sender, handler http.HandlerFunc) (server *httptest.Server, connections *atomic.Int64) {
	server = httptest.NewUnstartedServer(handler)
	connections = new(atomic.Int64)
	server.EnableHTTP2 = true
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	trust := server.Client().Transport.(*http.Transport).TLSClientConfig
	s.publicOnly.TLSClientConfig = trust.Clone()
	s.unrestricted.TLSClientConfig = trust.Clone()
	return server, connections
}

func created(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(http.StatusCreated)
}

func wantFailure(t *testing.T, done replica.NotificationDone, why string) {
	t.Helper()
	if done.Outcome != replica.Failed || !strings.Contains(done.Why, why) || strings.Contains(done.Why, "secret") {
		t.Errorf("got %+v, want a failure that says %q, and no secret", done, why)
	}
}

// A strict service accepts a notification, and the device can read it.
func TestSend(t *testing.T) {
	d := pushtest.Start(t).NewDevice(clusterKey.Public)
	if done := newSender(t).Send(t.Context(), mention(d)); done != (replica.NotificationDone{
		ID: 9, Outcome: replica.Accepted,
	}) {
		t.Fatalf("got %+v", done)
	}
	push := d.Next(t)
	want := `{"web_push":8030,"app_badge":5,"notification":{"title":"Ada in #ops","body":"@bob look","navigate":"https://chat.example.org/?account=3#/c/7/42",` +
		`"tag":"c7","renotify":true,"timestamp":1700000000000,"app_badge":5,"data":{"account":3,"conversation":7,"seq":42,"root":0}}}`
	if push.Payload != want {
		t.Errorf("the payload is\n%s, want\n%s", push.Payload, want)
	}
	if h := push.Header; h.Get("TTL") != "259200" || h.Get("Urgency") != "high" || len(h.Get("Topic")) != 32 ||
		push.Subject != "https://chat.example.org" {
		t.Errorf("the headers are %v, and the subject is %q", h, push.Subject)
	}
}

// A topic is the same within a conversation of one device, and differs for every other pair.
func TestTopic(t *testing.T) {
	service := pushtest.Start(t)
	s := newSender(t)
	phone := service.NewDevice(clusterKey.Public)
	laptop := service.NewDevice(clusterKey.Public)
	topicOf := func(d *pushtest.Device, c replica.Content) string {
		n := mention(d)
		n.Content = c
		s.Send(t.Context(), n)
		return d.Next(t).Header.Get("Topic")
	}
	first := mention(phone).Content
	second := mention(phone).Content
	elsewhere := mention(phone).Content
	second.Seq++
	elsewhere.Conversation++
	if topic := topicOf(phone, first); topic != topicOf(phone, second) || topic == topicOf(phone, elsewhere) ||
		topic == topicOf(laptop, first) {
		t.Error("the topic does not depend on just the conversation and the device")
	}
}

// Google gets no topic. These requests are only made, and not sent.
func TestNoTopicForGoogle(t *testing.T) {
	for host, want := range map[string]bool{
		"fcm.googleapis.com": false, "jmt17.google.com:443": false, "web.push.apple.com": true,
	} {
		req, err := newSender(t).buildRequest(t.Context(), mentionAt("https://"+host+"/x"))
		if err != nil || (req.Header.Get("Topic") != "") != want {
			t.Errorf("%s: %v, %v", host, req, err)
		}
	}
}

// Each status has its outcome. Why has the service's error code, and never the endpoint's path.
func TestStatuses(t *testing.T) {
	service := pushtest.Start(t)
	s := newSender(t)
	d := service.NewDevice(clusterKey.Public)
	path := strings.TrimPrefix(d.Endpoint, service.Origin+"/push/")
	wait := http.Header{"Retry-After": {"120"}}
	for _, c := range []struct {
		answer pushtest.Response
		want   replica.NotificationDone
	}{
		{pushtest.Response{Status: 200}, replica.NotificationDone{Outcome: replica.Accepted}},
		{pushtest.Response{Status: 202}, replica.NotificationDone{Outcome: replica.Accepted}},
		{pushtest.Response{Header: http.Header{"X-Wns-Status": {"received"}}},
			replica.NotificationDone{Outcome: replica.Accepted}},
		{pushtest.Response{Header: http.Header{"X-Wns-Status": {"dropped"}}},
			replica.NotificationDone{Outcome: replica.Dropped, Why: "dropped the notification"}},
		{pushtest.Response{Header: http.Header{"X-Wns-Status": {"channelthrottled"}, "X-Wns-Continue-After": {"120"}}},
			replica.NotificationDone{Outcome: replica.Failed, RetryAfter: 2 * time.Minute, Why: "throttling"}},
		{pushtest.Response{Header: http.Header{"X-Wns-Notificationstatus": {"channelThrottled"}}}, failedOutcome("throttling")},
		{pushtest.Response{Status: 400, Body: `{"reason":"no such ` + path + `"}`}, failedOutcome("400 Bad Request")},
		{pushtest.Response{Status: 403, Body: `{"reason":"BadJwtToken"}`},
			failedOutcome("403 Forbidden (BadJwtToken); check the server's clock")},
		{pushtest.Response{Status: 404, Body: d.Endpoint},
			replica.NotificationDone{Outcome: replica.Gone, Why: "404 Not Found"}},
		{pushtest.Response{Status: 406, Header: wait},
			replica.NotificationDone{Outcome: replica.Failed, RetryAfter: 2 * time.Minute, Why: "406"}},
		{pushtest.Response{Status: 410, Body: `{"errno":106}`},
			replica.NotificationDone{Outcome: replica.Gone, Why: "410 Gone (errno 106)"}},
		{pushtest.Response{Status: 413}, replica.NotificationDone{Outcome: replica.TooLong, Why: "413"}},
		{pushtest.Response{Status: 429, Header: wait},
			replica.NotificationDone{Outcome: replica.Failed, RetryAfter: 2 * time.Minute, Why: "429"}},
		{pushtest.Response{Status: 429}, failedOutcome("429")},
		{pushtest.Response{Status: 500}, failedOutcome("500")},
		{pushtest.Response{Status: 503, Header: wait},
			replica.NotificationDone{Outcome: replica.Failed, RetryAfter: 2 * time.Minute, Why: "503"}},
	} {
		d.QueueResponses(c.answer)
		got := s.Send(t.Context(), mention(d))
		reasonFits := strings.Contains(got.Why, c.want.Why) && !strings.Contains(got.Why, path)
		if got.ID != 9 || got.Outcome != c.want.Outcome || got.RetryAfter != c.want.RetryAfter || !reasonFits {
			t.Errorf("status %d: got %+v, want %+v", c.answer.Status, got, c.want)
		}
	}
	if n := service.Connections(); n != 1 {
		t.Errorf("requests in a row took %d connections", n)
	}
}

// A redirect is a failure, and its target gets no request.
func TestRedirectIsNotFollowed(t *testing.T) {
	d := pushtest.Start(t).NewDevice(clusterKey.Public)
	target := pushtest.Start(t)
	for _, status := range []int{301, 302, 303, 307, 308} {
		d.QueueResponses(pushtest.Response{Status: status, Header: http.Header{"Location": {target.Origin + "/secret"}}})
		wantFailure(t, newSender(t).Send(t.Context(), mention(d)), "redirects are not followed")
	}
	if target.Connections() > 0 {
		t.Error("the redirect was followed")
	}
}

// Only a host that the operator has added may be at a private address. Its open connection does not help others.
func TestPrivateAddressIsNotDialled(t *testing.T) {
	s := newSender(t)
	server, connections := startTLS(t, s, created)
	if done := s.Send(t.Context(), mentionAt(server.URL+"/secret")); done.Outcome != replica.Accepted {
		t.Fatalf("a trusted host: %+v", done)
	}
	dial := s.publicOnly.DialContext // over IPv6, localhost would not be this test's server
	s.publicOnly.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
		return dial(ctx, "tcp4", address)
	}
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	for origin, why := range map[string]string{
		"https://127.0.0.1":          "not public",
		"https://[::ffff:127.0.0.1]": "not public",
		"https://localhost":          "not public",
		"http://127.0.0.1":           "does not use HTTPS",
	} {
		n := mentionAt(origin + ":" + port + "/secret")
		n.Trusted = false
		wantFailure(t, s.Send(t.Context(), n), why)
	}
	if n := connections.Load(); n != 1 {
		t.Errorf("the service has got %d connections, want only the trusted one", n)
	}
}

// A proxy gets the requests for names. It is no way around the check of an address.
func TestProxy(t *testing.T) {
	asked := make(chan string, 2)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.Method + " " + r.Host
		w.WriteHeader(http.StatusForbidden)
	}))
	defer proxy.Close()
	s := newSender(t)
	s.unrestricted.Proxy = http.ProxyURL(must(url.Parse(proxy.URL)))

	n := mentionAt("https://" + proxy.Listener.Addr().String() + "/secret")
	n.Trusted = false
	wantFailure(t, s.Send(t.Context(), n), "not public")

	// so a mistake looks up no name
	s.publicOnly.DialContext = func(context.Context, string, string) (net.Conn, error) { return nil, io.EOF }
	n.Endpoint = "https://push.example.org/secret"
	wantFailure(t, s.Send(t.Context(), n), "a proxy rejected")
	if len(asked) != 1 || <-asked != "CONNECT push.example.org:443" {
		t.Error("the proxy was not asked for just the named service")
	}
}

// Keys and endpoints that no browser can have end the subscription. Other bad input fails. Nothing is sent for either.
func TestBadInput(t *testing.T) {
	service := pushtest.Start(t)
	s := newSender(t)
	good := mention(service.NewDevice(clusterKey.Public))
	with := func(change func(*replica.Notification)) replica.NotificationDone {
		n := good
		change(&n)
		return s.Send(t.Context(), n)
	}
	for _, key := range []string{
		"", "\x00", good.PublicKey[:33], "\x04" + strings.Repeat("\x01", 64), good.PublicKey + "x",
	} {
		if done := with(func(n *replica.Notification) { n.PublicKey = key }); done.Outcome != replica.Gone ||
			ValidKey(key) {
			t.Errorf("key %x: %+v", key, done)
		}
	}
	if done := with(func(n *replica.Notification) { n.Auth = "short" }); done.Outcome != replica.Gone ||
		!ValidKey(good.PublicKey) {
		t.Errorf("a short secret: %+v", done)
	}
	host := strings.TrimPrefix(service.Origin, "http://")
	for _, endpoint := range []string{
		"", "/secret", "ftp://" + host + "/secret", "http://user:secret@" + host, service.Origin + "/secret%zz",
	} {
		if done := with(func(n *replica.Notification) { n.Endpoint = endpoint }); done.Outcome != replica.Gone ||
			strings.Contains(done.Why, "secret") {
			t.Errorf("endpoint %q: %+v", endpoint, done)
		}
	}
	wantFailure(t, with(func(n *replica.Notification) { n.Key.Private = "secret" }), "the cluster's key")
	wantFailure(t, with(func(n *replica.Notification) { n.Page += strings.Repeat("a", maxPayload) }), "too long")
	if service.Connections() > 0 {
		t.Error("something was sent")
	}
}

// Send returns from an answer without an end, and from one that is not HTTP.
func TestBadAnswers(t *testing.T) {
	for _, c := range []struct{ start, endless, why string }{
		{"HTTP/1.1 500 secret\r\n\r\n", "secret ", "answered 500 Internal Server Error"},
		{"HTTP/1.1 201 Created\r\n", "Secret: secret\r\n", "sent no valid response"},
		{"POST /secret\r\n", "", "sent no valid response"},
		{"", "", "sent no valid response"},
	} {
		written := make(chan int, 1)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			conn, _, _ := w.(http.Hijacker).Hijack()
			defer conn.Close()
			total, err := io.WriteString(conn, c.start)
			for n := 0; err == nil && c.endless != "" && total < 64<<20; total += n {
				n, err = io.WriteString(conn, strings.Repeat(c.endless, 1000))
			}
			written <- total
		}))
		wantFailure(t, newSender(t).Send(t.Context(), mentionAt(server.URL+"/secret")), c.why)
		if n := <-written; n >= 64<<20 { // the kernel's buffers hold less
			t.Errorf("%q: the sender has read %d bytes", c.start, n)
		}
		server.Close()
	}
}

// A service must have a certificate that the server trusts.
func TestUnknownCertificate(t *testing.T) {
	server, _ := startTLS(t, newSender(t), created)
	wantFailure(t, newSender(t).Send(t.Context(), mentionAt(server.URL+"/secret")), "has a certificate that")
}

// Requests that get no answer hold a bounded number of connections, delay no other service, and end with their context.
func TestServiceThatNeverAnswers(t *testing.T) {
	dead := pushtest.Start(t)
	s := newSender(t)
	dead.SetDefaultResponse(pushtest.NoResponse)
	d := dead.NewDevice(clusterKey.Public)
	ctx, cancel := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	for range maxConnections {
		sending.Go(func() { wantFailure(t, s.Send(ctx, mention(d)), "had not responded") })
	}
	for range maxConnections {
		d.Next(t)
	}
	brief, stop := context.WithTimeout(ctx, 20*time.Millisecond)
	defer stop()
	wantFailure(t, s.Send(brief, mention(d)), "did not respond in time")
	if done := s.Send(ctx, mention(pushtest.Start(t).NewDevice(clusterKey.Public))); done.Outcome != replica.Accepted {
		t.Errorf("another service: %+v", done)
	}
	if n := dead.Connections(); n != maxConnections {
		t.Errorf("the service has got %d connections, want %d", n, maxConnections)
	}
	cancel()
	sending.Wait()
}

// Send has its own deadline, which is shorter for a test notification.
func TestDeadlines(t *testing.T) {
	s := newSender(t)
	n := mentionAt(pushtest.Start(t).Origin + "/secret")
	var deadline time.Time
	s.unrestricted.Proxy = func(r *http.Request) (*url.URL, error) {
		deadline, _ = r.Context().Deadline()
		return nil, nil
	}
	for _, c := range []struct {
		content replica.Content
		want    time.Duration
	}{{n.Content, 10 * time.Second}, {replica.Content{Kind: replica.TrialContent}, 3 * time.Second}} {
		n.Content = c.content
		before := time.Now()
		s.Send(t.Context(), n)
		if deadline.Before(before.Add(c.want)) || deadline.After(time.Now().Add(c.want)) {
			t.Errorf("the deadline is after %v, want %v", deadline.Sub(before), c.want)
		}
	}
}

// One operation is a burst of 2,000 notifications over HTTP/2 from a new Sender, with as many under way
// as the replica allows.
func BenchmarkBurst(b *testing.B) {
	for b.Loop() {
		s := newSender(b)
		server, connections := startTLS(b, s, created)
		var next atomic.Int64
		var sending sync.WaitGroup
		for range maxConnections {
			sending.Go(func() {
				for i := next.Add(1); i <= 2000; i = next.Add(1) {
					if done := s.Send(
						b.Context(), mentionAt(fmt.Sprint(server.URL, "/", i)),
					); done.Outcome != replica.Accepted {
						b.Error(done.Why)
					}
				}
			})
		}
		sending.Wait()
		b.ReportMetric(float64(connections.Load()), "connections")
	}
}
