package web

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/web/internal/webapi"
)

// hookedRoom is #ops, with its owner and a webhook.
type hookedRoom struct {
	t     testing.TB
	c     *realnettest.Cluster
	owner *realnettest.Person
	id    chat.UID
	path  string
}

var ops = chat.Where{Name: "#ops"}

func hookRoom(t testing.TB, c *realnettest.Cluster) *hookedRoom {
	c.Upgraded()
	return hookRoomAtAnyLevel(t, c)
}

func hookRoomAtAnyLevel(t testing.TB, c *realnettest.Cluster) *hookedRoom {
	r := &hookedRoom{t: t, c: c, owner: realnettest.NewPerson("ada", "right", c.Addresses())}
	t.Cleanup(r.owner.Close)
	r.owner.Signup(t)
	r.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: ops})
	token, hash := trust.NewToken()
	r.id = r.do(chat.CreateHook{Room: ops, Name: "alerts", Hash: hash}).UID
	r.path = webapi.HooksPath + token
	return r
}

func (r *hookedRoom) patient() context.Context {
	ctx, cancel := context.WithTimeout(r.t.Context(), realnettest.Patience)
	r.t.Cleanup(cancel)
	return ctx
}

func (r *hookedRoom) do(cmd chat.Command) chat.Result {
	r.t.Helper()
	reply, err := r.owner.Command(r.patient(), cmd)
	if err != nil || reply.Code != "" {
		r.t.Fatalf("%+v: %q, %v", cmd, reply.Code, err)
	}
	return reply.Result
}

// posted gives the texts that programs have written into a conversation.
func (r *hookedRoom) posted(with string) (texts []string) {
	r.t.Helper()
	reply, err := r.owner.Query(r.patient(), replica.History{With: with, Limit: 100})
	if err != nil || reply.Code != "" {
		r.t.Fatalf("history of %s: %q, %v", with, reply.Code, err)
	}
	for _, m := range reply.Thread.Messages {
		if m.Program {
			texts = append(texts, m.Body)
		}
	}
	return texts
}

func (r *hookedRoom) has(with string, want ...string) {
	r.t.Helper()
	if got := r.posted(with); !slices.Equal(got, want) {
		r.t.Errorf("%s has %.200q, want %.200q", with, got, want)
	}
}

// sender is a program: it has no origin and no cookie.
func sender(t testing.TB, c *realnettest.Cluster, server int) *visitor {
	v := visit(t, c, server)
	v.header = http.Header{}
	return v
}

// posts repeats a post after 503, as senders do, and wants the answer's status and whole body.
func (v *visitor) posts(path, body, want string) {
	v.t.Helper()
	got := ""
	realnettest.Until(v.t, "a decision", func() bool {
		answer, said := v.request("POST", path, body)
		got = fmt.Sprint(answer.StatusCode, " ", said)
		return answer.StatusCode != http.StatusServiceUnavailable
	})
	if got != want {
		v.t.Errorf("%.60s: got %q, want %q", body, got, want)
	}
}

// A post is stored once for each id, on whichever server it arrives. Equal posts without an id are two.
func TestHookAtEveryServer(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Size: 3, NoSearch: true})
	room := hookRoom(t, c)
	for server := range 3 {
		sender(t, c, server).with("Idempotency-Key", "a").posts(room.path, `{"text": "once"}`, "200 ok")
		sender(t, c, server).with("X-Gitea-Delivery", "b").posts(room.path+"/", `{"text": "also once"}`, "200 ok")
	}
	room.has("#ops", "once", "also once")
	for range 2 {
		sender(t, c, 0).posts(room.path, `{"text": "twice"}`, "200 ok")
	}
	// more, if a slow machine has made a post be repeated
	if got := room.posted("#ops"); len(got) < 4 || got[3] != "twice" {
		t.Errorf("#ops has %q", got)
	}
}

type lockedBuffer struct {
	sync.Mutex
	text bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.Lock()
	defer b.Unlock()
	return b.text.Write(p)
}

// Lasting refusals have Slack's status and word, and no log has the token.
func TestHookAnswers(t *testing.T) {
	t.Parallel()
	var log lockedBuffer
	c := start(t, Config{}, realnettest.Options{NoSearch: true,
		Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	room := hookRoom(t, c)
	v := sender(t, c, 0)
	hello := `{"text": "hello", "channel": "#general", "username": "ada"}`
	v.posts(room.path, "hello", "400 invalid_payload")
	v.posts(room.path, `{"text": " "}`, "400 no_text")
	for _, path := range []string{webapi.HooksPath, room.path + "a", room.path + "/a"} {
		v.posts(path, hello, "404 no_service")
	}
	contains(t, v.want(http.StatusMethodNotAllowed, "GET", room.path, ""), "POST")
	contains(t, v.with("Host", "chat.test").want(http.StatusForbidden, "POST", room.path, hello), "use HTTPS")
	v.with("Idempotency-Key", "1").with("Origin", "https://other.test").posts(room.path, hello, "200 ok")
	v.with("Idempotency-Key", "2").posts(room.path,
		`{"text": "`+strings.Repeat("ä", webapi.LargePayload)+`"}`, "200 ok")
	// it is not even read
	v.posts(webapi.HooksPath+"unknown", strings.Repeat("no JSON", webapi.LargePayload), "404 no_service")
	const attached = "\n[file: message.txt]"
	room.has("#ops", "hello",
		chat.TruncateText(strings.Repeat("ä", webapi.LargePayload), chat.DefaultSettings().MaxBody-len(attached))+attached)

	room.do(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: ops})
	v.posts(room.path, hello, "410 channel_is_archived")
	room.do(chat.RevokeHook{ID: room.id})
	v.posts(room.path, hello, "404 no_service")

	log.Lock()
	defer log.Unlock()
	if said := log.text.String(); said == "" || strings.Contains(said, room.path[len(webapi.HooksPath):]) {
		t.Errorf("the log is empty or has the token: %s", said)
	}
}

// A bot's token posts to the room or person that the payload names, with the bot's rights.
func TestBotPostsToChannel(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{NoSearch: true})
	room := hookRoom(t, c)
	v := sender(t, c, 0)
	token, hash := trust.NewToken()
	_, err := operator.Operate(room.patient(), c.Dir(0), chat.CreateBot{Name: "deploy", Hash: hash})
	check(t, err)
	posts := func(channel, want string) {
		t.Helper()
		v.with("Idempotency-Key", channel).posts(webapi.HooksPath+token,
			fmt.Sprintf(`{"channel": %q, "text": "to %s"}`, channel, channel), want)
	}
	posts("#ops", "403 not_in_channel")
	room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "deploy"})
	for _, channel := range []string{"#ops", "ops", "@ada"} {
		posts(channel, "200 ok")
	}
	posts("", "404 channel_not_found")
	posts("ada", "404 channel_not_found")
	posts("@nobody", "404 user_not_found")
	room.has("#ops", "to #ops", "to ops")
	room.has("deploy", "to @ada")
	_, err = operator.Operate(room.patient(), c.Dir(0), chat.Suspend{Name: "deploy"})
	check(t, err)
	posts("#OPS", "403 action_prohibited")
}

// A payload that is too large is refused with the limit, also while its sender goes on, and whether or
// not it says its length.
func TestHookPayloadTooLarge(t *testing.T) {
	t.Parallel()
	v := sender(t, start(t, Config{}, realnettest.Options{NoSearch: true}), 0)
	for _, begin := range []string{"Content-Length: 1073741824\r\n\r\n",
		"Transfer-Encoding: chunked\r\n\r\n40000000\r\n" + strings.Repeat("a", webapi.MaxPayload+1<<16)} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(v.url, "http://"))
		check(t, err)
		began := time.Now()
		check(t, conn.SetDeadline(began.Add(realnettest.Patience)))
		_, err = io.WriteString(conn, "POST /hooks/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"+begin)
		check(t, err)
		contains(t, firstAnswer(t, conn), "413", "at most 2 MiB")
		takesMore(t, conn, began)
	}
}
