package socketbot

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"parley/internal/sys/bounded"
)

const (
	// attemptTimeout is how long the bot waits for one server, which may hold a call for about 8 seconds.
	attemptTimeout = 15 * time.Second
	// avoidFor is how long the bot avoids a server after a failure.
	avoidFor = 30 * time.Second

	minBackoff = 100 * time.Millisecond
	maxBackoff = 5 * time.Second

	idempotencyKeyArg = "client_msg_id"
)

// arguments holds the arguments of a Web API method.
type arguments map[string]string

// reply is the decoded JSON response of a Web API method.
type reply map[string]any

// at returns the value at a path such as "messages.0.text", or nil if there is none.
func (r reply) at(path string) any {
	var value any = map[string]any(r)
	for step := range strings.SplitSeq(path, ".") {
		object, _ := value.(map[string]any)
		list, _ := value.([]any)
		value = object[step]
		if i, err := strconv.Atoi(step); err == nil && i < len(list) {
			value = list[i]
		}
	}
	return value
}

// text returns the value at a path as a string, or "" if there is none.
func (r reply) text(path string) string {
	if value := r.at(path); value != nil {
		return fmt.Sprint(value)
	}
	return ""
}

// call is like retryUntilAnswered, but returns an error if the call is rejected.
func (b *Bot) call(method string, args arguments) (reply, error) {
	r, err := b.retryUntilAnswered(method, args)
	if err == nil && r.at("ok") != true {
		err = fmt.Errorf("%s with %v is refused: %v", method, args, r)
	}
	return r, err
}

// retryUntilAnswered retries a call until a server gives a definite response, which may be a rejection.
func (b *Bot) retryUntilAnswered(method string, args arguments) (r reply, _ error) {
	if args[idempotencyKeyArg] != "" {
		b.mu.Lock()
		b.ledger.Changing()
		b.mu.Unlock()
	}
	kind, body := args.encode()
	status, text, err := b.request(http.MethodPost, "/api/"+method, kind, body)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if status != http.StatusOK || decoder.Decode(&r) != nil {
		return nil, fmt.Errorf("%s with %v is answered with %d %q", method, args, status, text)
	}
	return r, nil
}

// encode encodes the arguments as JSON if they include text, as Slack's Python library does, and otherwise as a form.
func (args arguments) encode() (contentType string, body []byte) {
	if args["text"] != "" {
		body, _ = json.Marshal(args) // cannot fail for strings
		return "application/json; charset=utf-8", body
	}
	form := url.Values{}
	for name, value := range args {
		form.Set(name, value)
	}
	return "application/x-www-form-urlencoded", []byte(form.Encode())
}

// request tries the servers in turn until one gives a definite response. It fails only if the bot is closed.
func (b *Bot) request(verb, path, contentType string, body []byte) (status int, text []byte, err error) {
	for failures := 0; b.backOff(failures); failures++ {
		server := b.chooseServer()
		status, text, err = b.attempt(verb, server+path, contentType, body)
		if err == nil && !b.isTemporary(status) {
			return status, text, nil
		}
		b.cfg.Count("retry")
		b.markServerFailed(server)
	}
	return 0, nil, b.ctx.Err()
}

// isTemporary reports whether an HTTP status indicates a transient failure. Only uploads get 408 (stalled) and 507
// (disk full).
func (b *Bot) isTemporary(status int) bool {
	switch status {
	case http.StatusServiceUnavailable, http.StatusTooManyRequests, http.StatusRequestTimeout:
		return true
	case http.StatusInsufficientStorage:
		return b.cfg.DiskIsFull()
	}
	return false
}

func (b *Bot) attempt(verb, address, contentType string, body []byte) (status int, text []byte, _ error) {
	ctx, cancel := context.WithTimeout(b.ctx, attemptTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, verb, address, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Authorization", "Bearer "+b.cfg.Token)
	request.Header.Set("Content-Type", contentType)
	response, err := b.cfg.Transport.RoundTrip(request)
	if err != nil {
		b.cfg.Transport.CloseIdleConnections() // the idle connections may be dead too
		return 0, nil, err
	}
	defer response.Body.Close()
	text, err = bounded.ReadAll(response.Body, bounded.Journal)
	return response.StatusCode, text, err
}

// backOff waits with exponential backoff. It returns false if the bot is closed.
func (b *Bot) backOff(failures int) bool {
	if failures > 0 {
		select {
		case <-time.After(min(minBackoff<<min(failures-1, 10), maxBackoff)):
		case <-b.ctx.Done():
		}
	}
	return b.ctx.Err() == nil
}

// chooseServer picks servers round-robin, so that a read rarely goes to the server that handled the last write.
func (b *Bot) chooseServer() (server string) {
	servers := b.cfg.Servers()
	b.mu.Lock()
	defer b.mu.Unlock()
	for range len(servers) + 1 { // if all have failed recently, this ends on the next in turn
		b.nextServer++
		server = servers[b.nextServer%len(servers)]
		if time.Since(b.failedAt[server]) > avoidFor {
			break
		}
	}
	return server
}

func (b *Bot) markServerFailed(server string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failedAt[server] = time.Now()
}

// pathOf returns a URL's path and query. Every server accepts the URLs issued by any other.
func pathOf(address string) string {
	parsed, err := url.Parse(address)
	if err != nil {
		return "/" // the unexpected response is then reported
	}
	return parsed.RequestURI()
}
