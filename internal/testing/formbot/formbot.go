// Package formbot is a Slack app for the tests of the clients' private replies, menus and forms. It uses Socket Mode.
//
//	/incident          opens a form, whose title must not contain "bad". Its button adds a field
//	/incident preview  replies privately, with a menu and a button
//	/incident ignore   is never acknowledged
package formbot

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
)

type object = map[string]any

// Bot is a running app.
type Bot struct {
	t          testing.TB
	url, token string
	received   chan string
}

// Start connects to the web address of a server, and serves until the test ends. The caller registers /incident.
func Start(t testing.TB, url, token string) *Bot {
	b := &Bot{t, url, token, make(chan string, 100)}
	socket, _, err := websocket.Dial(t.Context(), b.post(url+"/api/apps.connections.open", object{}), nil) //nolint:bodyclose // Dial closes it
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		defer func() { _ = socket.CloseNow() }() // the test is over
		for e := (envelope{}); wsjson.Read(t.Context(), socket, &e) == nil; e = (envelope{}) {
			b.handle(e, func(payload object) {
				_ = wsjson.Write(t.Context(), socket, object{"envelope_id": e.ID, "payload": payload}) // Read reports a failure
			})
		}
	}()
	return b
}

// Receives checks the next click or submission: the action's ID or "submit", followed by the values that aren't empty.
func (b *Bot) Receives(want string) {
	b.t.Helper()
	select {
	case got := <-b.received:
		if got != want {
			b.t.Fatalf("the bot received %q, want %q", got, want)
		}
	case <-time.After(2 * time.Minute):
		b.t.Fatalf("the bot did not receive %q", want)
	}
}

// Post posts a message with the same controls as the private reply.
func (b *Bot) Post(room string) {
	b.post(b.url+"/api/chat.postMessage", object{"channel": room, "text": "Incident", "blocks": controls("Incident 7 is open.")})
}

// post returns the response's url field.
func (b *Bot) post(url string, body object) string {
	data, _ := json.Marshal(body) // cannot fail for these values
	request, _ := http.NewRequestWithContext(b.t.Context(), http.MethodPost, url, strings.NewReader(string(data)))
	request.Header.Set("Authorization", "Bearer "+b.token)
	request.Header.Set("Content-Type", "application/json")
	var result struct{ URL, Error string }
	response, err := http.DefaultClient.Do(request)
	if err == nil {
		_ = json.NewDecoder(response.Body).Decode(&result) // a response URL may answer in plain text
		err = response.Body.Close()
	}
	if (err != nil || result.Error != "") && context.Cause(b.t.Context()) == nil {
		b.t.Errorf("POST %s: %v %s", url, err, result.Error)
	}
	return result.URL
}

type envelope struct {
	ID      string `json:"envelope_id"`
	Payload struct {
		Type, Command, Text string
		Trigger             string `json:"trigger_id"`
		ResponseURL         string `json:"response_url"`
		Actions             []struct {
			ID string `json:"action_id"`
		}
		State state
		View  struct {
			ID    string
			State state
		}
	}
}

type state struct {
	Values map[string]map[string]struct {
		Value   string
		Date    string                   `json:"selected_date"`
		Option  struct{ Value string }   `json:"selected_option"`
		Options []struct{ Value string } `json:"selected_options"`
		User    string                   `json:"selected_user"`
	}
}

func (s state) String() (text string) {
	for _, block := range slices.Sorted(maps.Keys(s.Values)) {
		for _, action := range slices.Sorted(maps.Keys(s.Values[block])) {
			v := s.Values[block][action]
			value := cmp.Or(v.Value, v.Date, v.Option.Value, v.User[:min(1, len(v.User))]) // a user's ID varies
			for _, o := range v.Options {
				value += "+" + o.Value
			}
			if value != "" {
				text += fmt.Sprintf(" %s=%s", action, value)
			}
		}
	}
	return text
}

func (b *Bot) handle(e envelope, ack func(object)) {
	switch p := e.Payload; {
	case e.ID == "", p.Text == "ignore":
	case p.Text == "preview":
		ack(nil)
		b.post(p.ResponseURL, object{"blocks": controls("Publish *incident 7*? <b>Everyone</b> will see it.")})
	case p.Command != "":
		ack(nil)
		b.post(b.url+"/api/views.open", object{"trigger_id": p.Trigger, "view": view()})
	case p.Type == "view_submission":
		b.received <- "submit" + p.View.State.String()
		if strings.Contains(p.View.State.Values["title"]["title"].Value, "bad") {
			ack(object{"response_action": "errors", "errors": object{"title": "Say what is <broken>."}})
		} else {
			ack(nil)
		}
	case len(p.Actions) == 0:
		ack(nil)
	case p.View.ID != "":
		ack(nil)
		owner := input("owner", "Owner", false, object{"type": "users_select"})
		b.post(b.url+"/api/views.update", object{"view_id": p.View.ID, "view": view(owner)})
	default:
		ack(nil)
		b.received <- p.Actions[0].ID + p.State.String()
	}
}

func plain(text string) object { return object{"type": "plain_text", "text": text} }

func section(text string) object {
	return object{"type": "section", "text": object{"type": "mrkdwn", "text": text}}
}

func menu(kind, placeholder string, labels ...string) object {
	var options []object
	for _, label := range labels {
		options = append(options, object{"text": plain(label), "value": strings.ToLower(label)})
	}
	return object{"type": kind, "action_id": strings.ToLower(placeholder), "placeholder": plain(placeholder), "options": options}
}

func button(id, label string) object {
	return object{"type": "button", "action_id": id, "text": plain(label)}
}

func controls(text string) []object {
	return []object{section(text), {"type": "actions", "block_id": "controls", "elements": []object{
		menu("static_select", "Status", "Investigating", "Mitigated", "Resolved"), button("publish", "Publish"),
	}}}
}

func input(id, label string, isOptional bool, element object) object {
	element["action_id"] = id
	return object{"type": "input", "block_id": id, "label": plain(label), "optional": isOptional, "element": element}
}

func view(more ...object) object {
	return object{"type": "modal", "title": plain("New <i>incident</i>"), "submit": plain("Create"), "blocks": append([]object{
		section("This pages the *on-call* engineer."),
		input("title", "Title", false, object{"type": "plain_text_input", "max_length": 30}),
		input("severity", "Severity", false, menu("static_select", "Choose a severity", "Low", "High")),
		input("details", "Details", true, object{"type": "plain_text_input", "multiline": true}),
		input("since", "Since", true, object{"type": "datepicker"}),
		input("tell", "Tell", true, menu("checkboxes", "Tell", "Support", "Customers")),
		{"type": "actions", "block_id": "more", "elements": []object{
			button("add", "Add an owner"), {"type": "external_select", "action_id": "service", "placeholder": plain("Service")},
		}},
	}, more...)}
}
