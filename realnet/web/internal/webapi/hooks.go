package webapi

// This file implements incoming webhooks that are compatible with Slack and Mattermost (see
// docs/programming/webhooks.md). The token in the path is the only credential, so cookies and origins are ignored, and
// the path must never appear in a log or a response.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/realnet/trust"
	"parley/realnet/web/internal/hookformat"
	"parley/realnet/web/internal/httpbase"
)

const (
	// HooksPath is the URL prefix of webhooks. It is followed by the token.
	HooksPath = "/hooks/"

	// MaxPayload is the maximum body size, in bytes, of a webhook post or Web API call.
	MaxPayload = 2 << 20
	// LargePayload is the size above which payloads are converted one at a time, because decoded JSON takes many times
	// its encoded size in memory.
	LargePayload = 64 << 10

	// postTimeout is how long a post waits for a leader or for the send-rate limit. The server retries with a single
	// idempotency key, so the message is stored once, whereas the sender's own retry may have no key. Many senders give
	// up after ten seconds.
	postTimeout = 8 * time.Second

	// eventIgnored is the warning for a service's event that doesn't become a message.
	eventIgnored = "event_ignored"
)

// hookResponse is the HTTP response to a webhook post. The body uses Slack's error code where there is one.
type hookResponse struct {
	status     int
	text       string
	retryAfter time.Duration // Retry-After delay for status 503
	to         string        // the conversation that the post named

	warning string // sent in a header, because senders compare the body with "ok"
}

var (
	noService      = hookResponse{status: http.StatusNotFound, text: "no_service"}
	noText         = hookResponse{status: http.StatusBadRequest, text: "no_text"}
	invalidPayload = hookResponse{status: http.StatusBadRequest, text: "invalid_payload"}
	tooLarge       = hookResponse{status: http.StatusRequestEntityTooLarge,
		text: fmt.Sprintf("payload_too_large: at most %d MiB", MaxPayload>>20)}
)

// tryAgain returns a 503 response that asks the sender to retry. It never uses 429, because Alertmanager drops an alert
// after that status.
func tryAgain(why string, after time.Duration) hookResponse {
	return hookResponse{status: http.StatusServiceUnavailable, text: "try_again: " + why, retryAfter: max(after, time.Second)}
}

func (a hookResponse) write(w http.ResponseWriter, r *http.Request, bodyRead bool) {
	if a.retryAfter > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int((a.retryAfter+time.Second-1)/time.Second)))
	}
	if a.warning != "" {
		w.Header().Set("Parley-Warning", a.warning)
	}
	if bodyRead {
		httpbase.WriteWithLength(w, a.status, httpbase.PlainText, a.text)
	} else {
		httpbase.RespondEarly(w, r, a.status, httpbase.PlainText, a.text)
	}
}

// ExplainHook responds to a user who opens a webhook's URL in a browser. It doesn't reveal whether the webhook exists.
func ExplainHook(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Allow", http.MethodPost)
	httpbase.WriteWithLength(w, http.StatusMethodNotAllowed, httpbase.PlainText,
		`A webhook takes POST. Try: curl -d '{"text": "Hello"}' URL`+"\n")
}

// ServeHook handles a post to the webhook or bot whose token is the path value "token".
func (a *API) ServeHook(w http.ResponseWriter, r *http.Request) {
	held := &httpbase.HeldBytes{Conn: httpbase.ConnOf(r)}
	defer held.Release()
	switch data, fits, err := readBoundedBody(r, held); {
	case !fits:
		a.recordHookRejection(r, tooLarge).write(w, r, false)
	case err != nil:
		tryAgain(fmt.Sprintf("the complete request did not arrive within %v", httpbase.RequestTimeout), 0).write(w,
			r, false)
	default:
		a.recordHookRejection(r, a.handleHookPost(r, data)).write(w, r, true)
	}
}

// readBoundedBody reads a request body. fits is false if the body is larger than MaxPayload.
func readBoundedBody(r *http.Request, held *httpbase.HeldBytes) (body []byte, fits bool, err error) {
	if r.ContentLength > MaxPayload {
		return nil, false, nil
	}
	body, err = bounded.Head(io.TeeReader(r.Body, held), MaxPayload+1)
	return body, len(body) <= MaxPayload, err
}

func hookToken(r *http.Request) string { return strings.TrimSuffix(r.PathValue("token"), "/") }

// handleHookPost converts and submits a webhook payload. It returns when the message is committed or rejected, or after
// postTimeout.
func (a *API) handleHookPost(r *http.Request, body []byte) hookResponse {
	token := hookToken(r)
	if token == "" || strings.Contains(token, "/") {
		return noService
	}
	ctx, cancel := a.cfg.Gateway.WithClusterTimeout(r.Context(), postTimeout)
	defer cancel()
	var postedIn chat.ConversationID
	var lastCode chat.Code
	send := func(q replica.Post) hookResponse {
		q.Hash = trust.TokenHash(token)
		reply, err := a.cfg.Gateway.Post(ctx, httpbase.ConnOf(r), a.cfg.ClientAddr(r), q)
		if err != nil {
			return retryResponse(reply)
		}
		postedIn = reply.Result.Conversation
		lastCode = chat.Code(reply.Code)
		return hookResponseFor(reply, q.To)
	}
	// Check the token first, so that unauthenticated clients can't occupy the conversion slot.
	if len(body) > LargePayload {
		if checked := send(replica.Post{CheckOnly: true}); checked.status != http.StatusOK {
			return checked
		}
	}
	ids := newSlackIDs()
	read := func() (hookMessage, error) {
		return readPayload(r.Header, body, ids.names())
	}
	m, err := a.convertPayload(ctx, len(body), read)
	if err == nil && !ids.isEmpty() {
		if checked := send(replica.Post{CheckOnly: true}); checked.status != http.StatusOK {
			return checked
		}
		if a.lookUpForHook(ctx, &ids) != nil {
			return tryAgain("the server cannot reach a majority", 0)
		}
		if ids.foundAny() {
			m, err = a.convertPayload(ctx, len(body), read)
		}
	}
	to := m.to
	text := m.text
	switch {
	case errors.Is(err, errInvalidPayload):
		return invalidPayload
	case errors.Is(err, hookformat.ErrIgnored):
		// Services disable a webhook that keeps failing, but the sender must still learn that its URL was revoked.
		checked := send(replica.Post{CheckOnly: true})
		checked.warning = eventIgnored
		return checked
	case errors.As(err, new(payloadError)), errors.Is(err, hookformat.ErrIncomplete):
		return hookResponse{status: invalidPayload.status, text: invalidPayload.text + ": " + err.Error()}
	case err != nil:
		return tryAgain("the server is busy with other large payloads", 0)
	case text.Text == "":
		return noText
	}
	post := replica.Post{Hash: trust.TokenHash(token), Key: postKey(r.Header, text.Text), To: to, Body: text.Text}
	if a.needsFitting(m) || m.change.Subject != "" {
		if checked := send(replica.Post{CheckOnly: true}); checked.status != http.StatusOK {
			return checked
		}
	}
	if post.Key == (chat.PostKey{}) && m.change.Subject != "" {
		if a.cfg.Gateway.ReadState(ctx, func(s *chat.State) { post.Key = keyOfChange(s, post.Hash, m.change) }) != nil {
			return tryAgain("the server cannot reach a majority", 0)
		}
	} else if post.Key == (chat.PostKey{}) {
		post.Key = derivedKey(token, chat.Send{To: to, Body: post.Body + m.details})
	}
	var wasLong bool
	if a.needsFitting(m) {
		if wasLong, err = a.fitPost(ctx, r, &post, m, sharedUploadKey(post.Hash, cmp.Or(m.details, text.Text))); err != nil {
			return tryAgain("the server cannot reach a majority", 0)
		}
	}
	post.AttachmentsLine = uint64(text.AttachmentsLine)
	answer := send(post)
	if lastCode == chat.NoSuchFile { // see sharedUploadKey
		if _, err = a.fitPost(ctx, r, &post, m, rand.Uint64()); err != nil {
			return tryAgain("the server cannot reach a majority", 0)
		}
		answer = send(post)
	}
	answer.to = to
	if answer.status == http.StatusOK {
		answer.warning = warningFor(m, wasLong, ids)
		if a.cfg.Gateway.ExplainMissedMentions(ctx, post.Hash, postedIn, post.Body) != "" {
			answer.warning = strings.TrimPrefix(answer.warning+","+mentionMissed, ",")
		}
	}
	return answer
}

// lookUpForHook resolves the Slack IDs in a webhook's text and stores their names in ids.known.
func (a *API) lookUpForHook(ctx context.Context, ids *slackIDs) error {
	return a.cfg.Gateway.ReadState(ctx, func(s *chat.State) {
		ids.namesByID = s.Imports().AccountNames(ids.wantedIDs)
		a.addUserGroups(s, 0, ids)
	})
}

// warningFor returns the comma-separated Web API warning codes for a post.
func warningFor(m hookMessage, wasLong bool, ids slackIDs) string {
	var words []string
	if m.hasIgnoredField {
		words = append(words, "argument_ignored")
	}
	if wasLong {
		words = append(words, messageTruncated)
	}
	if ids.unknownGroupID() != "" {
		words = append(words, noSuchSubteam)
	}
	if len(m.text.LeftOut) > 0 {
		words = append(words, partsLeftOut)
	}
	return strings.Join(words, ",")
}

func (a *API) convertPayload(ctx context.Context, size int, read func() (hookMessage, error)) (hookMessage, error) {
	if size > LargePayload {
		select {
		case a.convertSlot <- struct{}{}:
			defer func() { <-a.convertSlot }()
		case <-ctx.Done():
			return hookMessage{}, ctx.Err()
		}
	}
	return read()
}

func retryResponse(r replica.Reply) hookResponse {
	return tryAgain(describeReplyError(r), time.Duration(r.AfterMs)*time.Millisecond)
}

func describeReplyError(r replica.Reply) string {
	if replica.Code(r.Code) == replica.Rate {
		return r.Code + ": this sender has exceeded the send-rate setting"
	}
	if replica.Code(r.Code) == replica.NoSpace {
		return r.Code + ": " + cmp.Or(r.Why, "the server's disk is full") +
			". An operator must free disk space or erase data: see parleyd status"
	}
	return strings.TrimSuffix(r.Code+": "+cmp.Or(r.Why, r.Result.Label), ": ")
}

// hookResponseFor translates the cluster's result for a post into an HTTP response.
func hookResponseFor(r replica.Reply, to string) hookResponse {
	switch chat.Code(r.Code) {
	case chat.OK:
		return hookResponse{status: http.StatusOK, text: "ok"} // no newline: Alertmanager treats "ok\n" as an error
	case chat.NoSuchHook:
		return noService
	case chat.Empty:
		return noText
	case chat.BadText:
		return invalidPayload
	case chat.DailyLimit, chat.QueueFull:
		return tryAgain(describeReplyError(r), time.Minute)
	case chat.NotMember:
		return hookResponse{status: http.StatusForbidden, text: "not_in_channel"}
	case chat.NoSuchRoom, chat.NoSuchUser:
		if r.Result.Label == "archived" {
			return hookResponse{status: http.StatusGone, text: "channel_is_archived"}
		}
		if chat.Code(r.Code) == chat.NoSuchUser && to != "" {
			return hookResponse{status: http.StatusNotFound, text: "user_not_found"}
		}
		return hookResponse{status: http.StatusNotFound, text: "channel_not_found"}
	}
	return hookResponse{status: http.StatusForbidden, text: "action_prohibited"}
}

// deliveryHeaders lists the headers that carry a delivery ID, which stays the same across retries. The first one
// present is used.
var deliveryHeaders = []string{"Idempotency-Key", "X-Gitea-Delivery", "X-GitHub-Delivery",
	"X-Gogs-Delivery", "Webhook-Id"}

// postKey returns the idempotency key for a post, or zero if the sender supplied no delivery ID. In that case,
// identical texts may be two distinct alerts, so both are stored unless the bot is configured otherwise.
func postKey(header http.Header, text string) chat.PostKey {
	id := ""
	for _, name := range deliveryHeaders {
		id = cmp.Or(id, strings.Trim(header.Get(name), `"`))
	}
	if event := header.Get("X-Gitlab-Event-UUID"); id == "" && event != "" {
		// Include the text, because GitLab reuses the ID for further events that a webhook triggers.
		id = event + "\n" + text
	}
	if id == "" {
		return chat.PostKey{}
	}
	sum := sha256.Sum256([]byte(id))
	return chat.PostKey(sum[:len(chat.PostKey{})])
}
