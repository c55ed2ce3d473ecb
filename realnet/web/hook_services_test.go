package web

import (
	"net/http"
	"net/url"
	"testing"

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
