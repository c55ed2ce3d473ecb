package webapi

// Incoming webhooks, as Slack and Mattermost take them. The token in the path is the only credential, so no cookie and
// no origin counts, and the path must reach no log and no answer. docs/programming/webhooks.md is the manual.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/slack"
	"parley/realnet/trust"
	"parley/realnet/web/internal/httpbase"
)

const (
	// HooksPath is where webhooks take posts. The token follows.
	HooksPath = "/hooks/"

	// MaxPayload is how many bytes the body of a post or a call may have.
	MaxPayload = 2 << 20
	// LargePayload is the size above which payloads are converted one at a time: decoded JSON takes many
	// times its bytes.
	LargePayload = 64 << 10

	// postWithin is how long a post waits for a leader, or for its turn under send-rate. The server repeats it with one
	// key, so it is stored once. A sender's own repeat may have no key. Many senders give up after ten seconds.
	postWithin = 8 * time.Second
)

// hookAnswer is a status with its body. The words are Slack's, where it has one.
type hookAnswer struct {
	status int
	text   string
	after  time.Duration // with 503: when to repeat the request
	to     string        // the conversation that the post has named

	warning string // goes into a header, because senders compare the body with "ok"
}

var (
	noService      = hookAnswer{status: http.StatusNotFound, text: "no_service"}
	noText         = hookAnswer{status: http.StatusBadRequest, text: "no_text"}
	invalidPayload = hookAnswer{status: http.StatusBadRequest, text: "invalid_payload"}
	tooLarge       = hookAnswer{status: http.StatusRequestEntityTooLarge,
		text: fmt.Sprintf("payload_too_large: at most %d MiB", MaxPayload>>20)}
)

// tryAgain is never 429, because Alertmanager drops an alert after that.
func tryAgain(why string, after time.Duration) hookAnswer {
	return hookAnswer{status: http.StatusServiceUnavailable, text: "try_again: " + why, after: max(after, time.Second)}
}

func (a hookAnswer) write(w http.ResponseWriter, r *http.Request, bodyRead bool) {
	if a.after > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int((a.after+time.Second-1)/time.Second)))
	}
	if a.warning != "" {
		w.Header().Set("Parley-Warning", a.warning)
	}
	if bodyRead {
		httpbase.WriteWhole(w, a.status, httpbase.PlainText, a.text)
	} else {
		httpbase.AnswerEarly(w, r, a.status, httpbase.PlainText, a.text)
	}
}

// ExplainHook answers somebody who has opened a webhook's URL in a browser. It does not tell whether the
// webhook exists.
func ExplainHook(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Allow", http.MethodPost)
	httpbase.WriteWhole(w, http.StatusMethodNotAllowed, httpbase.PlainText,
		`A webhook takes POST. Try: curl -d '{"text": "Hello"}' URL`+"\n")
}

// ServeHook takes a post for the webhook or bot whose token is the path value "token".
func (a *API) ServeHook(w http.ResponseWriter, r *http.Request) {
	held := &httpbase.HeldBytes{Conn: httpbase.ConnOf(r)}
	defer held.Release()
	switch data, fits, err := readBoundedBody(r, held); {
	case !fits:
		a.noted(r, tooLarge).write(w, r, false)
	case err != nil:
		tryAgain(fmt.Sprintf("the request has not arrived whole within %v", httpbase.RequestWithin), 0).write(w,
			r, false)
	default:
		a.noted(r, a.post(r, data)).write(w, r, true)
	}
}

// readBoundedBody reads the request of a webhook or a bot, if that fits into MaxPayload.
func readBoundedBody(r *http.Request, held *httpbase.HeldBytes) (body []byte, fits bool, err error) {
	if r.ContentLength > MaxPayload {
		return nil, false, nil
	}
	body, err = io.ReadAll(io.TeeReader(io.LimitReader(r.Body, MaxPayload+1), held))
	return body, len(body) <= MaxPayload, err
}

func hookToken(r *http.Request) string { return strings.TrimSuffix(r.PathValue("token"), "/") }

// post returns when the message is committed or refused, or has waited for a leader or for its turn for postWithin.
func (a *API) post(r *http.Request, body []byte) hookAnswer {
	token := hookToken(r)
	if token == "" || strings.Contains(token, "/") {
		return noService
	}
	ctx, cancel := a.cfg.Gateway.WithClusterTimeout(r.Context(), postWithin)
	defer cancel()
	var postedIn chat.ConversationID
	send := func(q replica.Post) hookAnswer {
		q.Hash = trust.TokenHash(token)
		reply, err := a.cfg.Gateway.Post(ctx, httpbase.ConnOf(r), a.cfg.ClientAddr(r), q)
		if err != nil {
			return undecided(reply)
		}
		postedIn = reply.Result.Conversation
		return answerOf(reply, q.To)
	}
	if len(body) > LargePayload { // a stranger must not take the turn of those who have a token
		if checked := send(replica.Post{CheckOnly: true}); checked.status != http.StatusOK {
			return checked
		}
	}
	ids := newSlackIDs()
	var sender chat.BotOptions
	read := func() (hookMessage, error) {
		return readPayload(r.Header.Get("Content-Type"), body, ids.names(), sender)
	}
	m, err := a.convert(ctx, len(body), read)
	dependsOnSender := m.mentionsOff && len(m.text.Literals) > 0
	if err == nil && (dependsOnSender || !ids.isEmpty()) {
		if checked := send(replica.Post{CheckOnly: true}); checked.status != http.StatusOK {
			return checked
		}
		sender, err = a.cfg.Gateway.OptionsOf(ctx, trust.TokenHash(token))
		if err != nil || a.lookUpForHook(ctx, &ids) != nil {
			return tryAgain("the server reaches no majority", 0)
		}
		m, err = a.convert(ctx, len(body), read)
	}
	to := m.to
	text := m.text
	switch {
	case errors.Is(err, errInvalidPayload):
		return invalidPayload
	case err != nil:
		return tryAgain("the server is reading other large payloads", 0)
	case text.Text == "":
		return noText
	}
	post := replica.Post{Hash: trust.TokenHash(token), Key: postKey(r.Header, text.Text), To: to, Body: text.Text}
	if len(text.Literals) > 0 {
		if checked := send(replica.Post{CheckOnly: true}); checked.status != http.StatusOK {
			return checked
		}
		if post.Body, err = a.cfg.Gateway.Disarm(ctx, post, text.Literals); err != nil {
			return tryAgain("the server reaches no majority", 0)
		}
	}
	if post.Key == (chat.PostKey{}) {
		post.Key = derivedKey(token, chat.Send{To: to, Body: post.Body})
	}
	post.AttachmentsLine = uint64(text.AttachmentsLine)
	answer := send(post)
	answer.to = to
	if answer.status == http.StatusOK {
		answer.warning = a.warningFor(text, post.Body, ids)
		if a.cfg.Gateway.MissedByPost(ctx, post.Hash, postedIn, post.Body) != "" {
			answer.warning = strings.TrimPrefix(answer.warning+","+mentionMissed, ",")
		}
	}
	return answer
}

// lookUpForHook fills ids.known.
func (a *API) lookUpForHook(ctx context.Context, ids *slackIDs) error {
	return a.cfg.Gateway.Look(ctx, func(s *chat.State) {
		ids.known = s.ImportedNames(ids.wanted)
		a.addUserGroups(s, 0, ids)
	})
}

// warningFor says what the message of a post lacks, in the words of the Web API. body is the text after Disarm,
// which may cut one that did fit, because ＠ is longer than @.
func (a *API) warningFor(text slack.Post, body string, ids slackIDs) string {
	var words []string
	wasCut := strings.ReplaceAll(body, "＠", "@") != strings.ReplaceAll(text.Text, "＠", "@")
	if wasCut || uint64(len(body)) > a.cfg.Gateway.Hello().GetPolicy().GetMaxBody() {
		words = append(words, messageTruncated)
	}
	if ids.unreached() != "" {
		words = append(words, noSuchSubteam)
	}
	if len(text.LeftOut) > 0 {
		words = append(words, partsLeftOut)
	}
	return strings.Join(words, ",")
}

func (a *API) convert(ctx context.Context, size int, read func() (hookMessage, error)) (hookMessage, error) {
	if size > LargePayload {
		select {
		case a.converting <- struct{}{}:
			defer func() { <-a.converting }()
		case <-ctx.Done():
			return hookMessage{}, ctx.Err()
		}
	}
	return read()
}

func undecided(r replica.Reply) hookAnswer {
	return tryAgain(describePassing(r), time.Duration(r.AfterMs)*time.Millisecond)
}

func describePassing(r replica.Reply) string {
	if replica.Code(r.Code) == replica.Rate {
		return r.Code + ": this sender is above the setting send-rate"
	}
	if replica.Code(r.Code) == replica.NoSpace {
		return r.Code + ": " + cmp.Or(r.Why, "the server's disk is full") +
			". An operator must free space or erase something; parleyd status says how"
	}
	return strings.TrimSuffix(r.Code+": "+cmp.Or(r.Why, r.Result.Label), ": ")
}

// answerOf translates what the chat has decided.
func answerOf(r replica.Reply, to string) hookAnswer {
	switch chat.Code(r.Code) {
	case chat.OK:
		return hookAnswer{status: http.StatusOK, text: "ok"} // Alertmanager takes "ok\n" for an error
	case chat.NoSuchHook:
		return noService
	case chat.Empty:
		return noText
	case chat.BadText:
		return invalidPayload
	case chat.DailyLimit, chat.QueueFull:
		return tryAgain(describePassing(r), time.Minute)
	case chat.NotMember:
		return hookAnswer{status: http.StatusForbidden, text: "not_in_channel"}
	case chat.NoSuchRoom, chat.NoSuchUser:
		if r.Result.Label == "archived" {
			return hookAnswer{status: http.StatusGone, text: "channel_is_archived"}
		}
		if chat.Code(r.Code) == chat.NoSuchUser && to != "" {
			return hookAnswer{status: http.StatusNotFound, text: "user_not_found"}
		}
		return hookAnswer{status: http.StatusNotFound, text: "channel_not_found"}
	}
	return hookAnswer{status: http.StatusForbidden, text: "action_prohibited"}
}

// deliveryHeaders name a request, and are the same in its repeats. The first that a request has counts.
var deliveryHeaders = []string{"Idempotency-Key", "X-Gitea-Delivery", "X-GitHub-Delivery",
	"X-Gogs-Delivery", "Webhook-Id"}

// postKey is zero if the sender has given no id. Equal texts may then be two true alerts, unless a bot is
// set otherwise.
func postKey(header http.Header, text string) chat.PostKey {
	id := ""
	for _, name := range deliveryHeaders {
		id = cmp.Or(id, strings.Trim(header.Get(name), `"`))
	}
	if event := header.Get("X-Gitlab-Event-UUID"); id == "" && event != "" {
		id = event + "\n" + text // GitLab gives the same id to the events that a webhook has caused
	}
	if id == "" {
		return chat.PostKey{}
	}
	sum := sha256.Sum256([]byte(id))
	return chat.PostKey(sum[:len(chat.PostKey{})])
}
