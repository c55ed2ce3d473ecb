package web

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/realnettest"
	"parley/realnet/web/internal/webapi"
)

// A webhook accepts a service's own format as JSON or as a form, and posts each delivery once. Other events succeed
// without a message, and a Slack message wins over the headers.
func TestWebhookAcceptsGitHubEvents(t *testing.T) {
	t.Parallel()
	room := hookRoom(t, start(t, Config{}, realnettest.Options{Size: 1, NoSearch: true}))
	const (
		issue = `{"action": "opened", "sender": {"login": "bo"}, "repository": {"full_name": "acme/api"},
			"issue": {"number": 7, "title": "C++ & @ada", "body": "@channel <!here>", "html_url": "https://g.example/7"}}`
		posted = "bo opened an issue in acme/api\n[#7 C++ & @ada](https://g.example/7)\n> `@channel` <!here>"
	)
	v := sender(t, room.c, 0)
	deliver := func(event, id, body, want string) {
		t.Helper()
		v.header = http.Header{"X-Github-Event": {event}, "X-Github-Delivery": {id}}
		v.posts(room.path, body, want)
	}
	deliver("issues", "1", issue, "200 ok")
	deliver("issues", "1", issue, "200 ok")
	deliver("issues", "2", "payload="+url.QueryEscape(issue), "200 ok")
	deliver("issues", "3", `{"text": "From Gitea", "action": "opened"}`, "200 ok")
	deliver("push", "4", `{}`, "400 invalid_payload: the event does not name its repository or alert")
	deliver("star", "5", `{"action": "created"}`, "200 ok")
	if answer, _ := v.request("POST", room.path, `{}`); answer.Header.Get("Parley-Warning") != "event_ignored" {
		t.Errorf("an ignored event has the warning %q", answer.Header.Get("Parley-Warning"))
	}
	v.posts(webapi.HooksPath+"unknown", `{}`, "404 no_service")
	room.has("#ops", posted, posted, "From Gitea")
}

// Sentry's retries have no ID in common. Each posts nothing, but a return to an earlier state is posted again.
func TestSentryRetriesPostOnce(t *testing.T) {
	t.Parallel()
	room := hookRoom(t, start(t, Config{}, realnettest.Options{Size: 1, NoSearch: true}))
	const (
		issue    = `"issue": {"id": "1", "title": "A"}`
		incident = `"metric_alert": {"id": "1"}, "description_title": "A"`
	)
	v := sender(t, room.c, 0)
	var want []string
	for _, e := range [][4]string{
		{"event_alert", "triggered", `"event": {"event_id": "1", "title": "A"}`, "🔴 A"},
		{"event_alert", "triggered", `"event": {"event_id": "2", "title": "A"}`, "🔴 A"},
		{"event_alert", "triggered", `"event": {"event_id": "2", "title": "A"}, "triggered_rule": "B"`, "🔴 B: A"},
		{"issue", "created", issue, "🔴 New issue: A"},
		{"issue", "resolved", issue, "🟢 Resolved: A"},
		{"issue", "unresolved", issue, "🔴 Reopened: A"},
		{"issue", "resolved", issue, "🟢 Resolved: A"},
		{"metric_alert", "critical", incident, "🔴 A"},
		{"metric_alert", "warning", incident, "🟡 A"},
		{"metric_alert", "critical", incident, "🔴 A"},
	} {
		v.header = http.Header{"Sentry-Hook-Resource": {e[0]}}
		for range 2 {
			v.posts(room.path, `{"action": "`+e[1]+`", "data": {`+e[2]+`}}`, "200 ok")
		}
		want = append(want, e[3])
	}
	room.has("#ops", want...)
}

// A large group of alerts is attached in full, each time that it is sent.
func TestLargeAlertGroupIsAttached(t *testing.T) {
	room, b := botInOps(t, 1)
	group := `{"status": "firing", "alerts": [` + strings.Repeat("{},", 5) + `{"labels": {"alertname": "Sixth"}}]}`
	for range 2 {
		sender(t, room.c, 0).posts(room.path, group, "200 ok")
		file := b.ok("conversations.history", "channel", "ops").get("messages.0.files.0.url_private")
		contains(t, b.want(http.StatusOK, "GET", strings.TrimPrefix(file, b.url), ""), "firing: Sixth")
	}
	body := chat.WithFiles(strings.Repeat("🔴 Firing: Alert\n", 5)+"and 1 more", "message.txt")
	room.has("#ops", body, body)
}

// A webhook's owner can see why its last request was rejected.
func TestWebhookKeepsItsLastRejection(t *testing.T) {
	t.Parallel()
	room := hookRoom(t, start(t, Config{}, realnettest.Options{Size: 1, NoSearch: true}))
	sender(t, room.c, 0).posts(room.path, `{"unknown": "shape"}`, "400 no_text")
	realnettest.Until(t, "the rejection in the list", func() bool {
		reply, err := room.owner.Query(room.patient(), replica.ListHooks{Room: ops})
		return err == nil && reply.Hooks.Hooks[0].Refusal.Error == "no_text"
	})
}
