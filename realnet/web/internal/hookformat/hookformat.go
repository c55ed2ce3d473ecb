// Package hookformat converts the webhook payloads of GitHub, GitLab, Sentry and Grafana to short messages.
// docs/programming/webhooks.md lists the events.
//
// Each service has one file, which declares only the fields that it uses. Every string in a payload may have been
// written by a stranger, so it enters a message only through the functions in text.go.
package hookformat

import (
	"encoding/json"
	"errors"
	"net/http"

	"parley/realnet/slack"
)

// The reasons why a payload does not become a message.
var (
	ErrUnknownFormat = errors.New("the payload is not from a supported service")
	ErrIgnored       = errors.New("this kind of event is not posted")
	ErrIncomplete    = errors.New("the event does not name its repository or alert")
)

// Message is a converted event.
type Message struct {
	slack.Post
	// Details is the text of a file to attach. It is empty unless the message omits something that no link leads to.
	Details string
	// Change is set for a service that retries without a delivery ID.
	Change Change
}

// Change says that something has entered a state. A request is a retry if the previous message about the same subject
// had the same state.
type Change struct {
	Subject string // empty if the event has no ID
	State   string
	States  []string // all the states that the subject can have
}

// Convert returns the message for a request with these headers and this body, which must be a valid JSON object.
func Convert(header http.Header, body []byte) (Message, error) {
	m, err := describe(header, body)
	if err != nil {
		return Message{}, err
	}
	// Every @ is in code or in a link, but a small max-body can cut off the end of either.
	for i, c := range m.Text {
		if c == '@' {
			m.Literals = append(m.Literals, i)
		}
	}
	return m, nil
}

func describe(header http.Header, body []byte) (m Message, err error) {
	if event := header.Get("X-GitHub-Event"); event != "" {
		m.Text, err = decode[githubEvent](body).describe(event)
		return m, err
	}
	if header.Get("X-Gitlab-Event") != "" {
		m.Text, err = decode[gitlabEvent](body).describe()
		return m, err
	}
	if resource := header.Get("Sentry-Hook-Resource"); resource != "" {
		event := decode[sentryEvent](body)
		m.Text, err = event.describe(resource)
		m.Change = event.change(resource)
		return m, err
	}
	if alert := decode[sentryLegacyAlert](body); alert.isValid() {
		m.Text, err = alert.describe()
		m.Change = triggered(alert.Event.ID, alert.Rules...)
		return m, err
	}
	if group := decode[grafanaGroup](body); group.isValid() {
		return group.describe(), nil
	}
	return m, ErrUnknownFormat
}

// decode skips fields of an unexpected type, because a service may use one name differently in different events.
func decode[T any](body []byte) (event T) {
	_ = json.Unmarshal(body, &event)
	return event
}
