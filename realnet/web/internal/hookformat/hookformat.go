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

// Convert returns the message for a request with these headers and this body, which must be a valid JSON object.
func Convert(header http.Header, body []byte) (slack.Post, error) {
	text, err := describe(header, body)
	if err != nil {
		return slack.Post{}, err
	}
	// Every @ is in code or in a link, but a small max-body can cut off the end of either.
	post := slack.Post{Text: text}
	for i, c := range text {
		if c == '@' {
			post.Literals = append(post.Literals, i)
		}
	}
	return post, nil
}

func describe(header http.Header, body []byte) (string, error) {
	if event := header.Get("X-GitHub-Event"); event != "" {
		return decode[githubEvent](body).describe(event)
	}
	if header.Get("X-Gitlab-Event") != "" {
		return decode[gitlabEvent](body).describe()
	}
	if resource := header.Get("Sentry-Hook-Resource"); resource != "" {
		return decode[sentryEvent](body).describe(resource)
	}
	if alert := decode[sentryLegacyAlert](body); alert.isValid() {
		return alert.describe()
	}
	if group := decode[grafanaGroup](body); group.isValid() {
		return group.describe(), nil
	}
	return "", ErrUnknownFormat
}

// decode skips fields of an unexpected type, because a service may use one name differently in different events.
func decode[T any](body []byte) (event T) {
	_ = json.Unmarshal(body, &event)
	return event
}
