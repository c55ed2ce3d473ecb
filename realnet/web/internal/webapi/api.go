// Package webapi serves programs written for Slack. It implements the core of the Web API, Socket Mode and incoming
// webhooks, as documented in docs/reference/http-api.md and docs/programming/webhooks.md. Package web contains the routes
// and the tests that need a running server.
//
// The token is the only credential, so cookies and origins are ignored. API calls have no device: queries are
// authorized by the token, and commands are wrapped in a chat.Post whose idempotency key makes them take effect once.
// A device would not work, because servers can't share its command numbers and a bot may be limited to one device. Only
// Socket Mode signs in, to get a feed position.
//
//	api.go               handling of one call
//	methods.go           the method table, unsupported arguments and warnings
//	arguments.go         request parsing
//	errors.go            Slack's error codes
//	rejected_calls.go    a bot's last rejected call
//	names.go             IDs and names
//	slack_ids.go         IDs within message text
//	tickets.go           credentials in URLs
//	derived_key.go       idempotency keys for requests that have none
//
//	chat.go              methods that write messages
//	content.go           message content
//	long_text.go         texts that exceed max-body
//	scheduled.go         scheduled messages
//	history.go           reading messages, and their ts values
//	timeline.go          ordering messages by date
//	items.go             reading pins and reactions
//	search.go            searching messages
//	rooms.go             methods that change rooms
//	conversations.go     listing conversations and their members
//	users.go             users, bots and the team
//	user_groups.go       user groups and emoji
//	files.go             uploads and downloads
//	file_info.go         files in responses and links
//
//	socket.go            Socket Mode
//	socket_turns.go      choosing the socket that receives a bot's events
//	socket_feed.go       following the bot's feed
//	events.go            the events sent over a socket
//	socket_envelopes.go  sending, acknowledging and retrying envelopes
//	interactions.go      clicks, slash commands and submissions
//	responses.go         responses to them, and private replies
//	views.go             modals
//	hooks.go             incoming webhooks
//	hook_payload.go      webhook payloads
package webapi

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/text/slackid"
	"parley/realnet"
	"parley/realnet/internal/transfer"
	"parley/realnet/trust"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/wire"
)

// Config holds what the Web API needs from the site that serves it. All fields except PageURL are required.
type Config struct {
	Gateway *realnet.Gateway
	PageURL string // the web app's public URL; defaults to BaseURL

	// BaseURL returns the URL at which the sender of a request reaches the cluster.
	BaseURL func(*http.Request) string
	// ClientAddr returns the client IP address of a request, taking trusted proxies into account.
	ClientAddr func(*http.Request) netip.Addr
	// SendCall sends a device's call and retries until the cluster responds or a timeout expires.
	SendCall func(*http.Request, *wire.Call) *wire.Reply
	// Download serves the attachment that the path value "key" names, or returns an error without writing a response.
	Download func(http.ResponseWriter, *http.Request, transfer.Caller) error
	// WriteTransferError writes the error response for a failed upload or download.
	WriteTransferError func(http.ResponseWriter, *http.Request, error)
}

// API holds the state that all Web API calls and webhooks on one server share. Requests must come from a server that
// uses httpbase.WithConn.
type API struct {
	cfg Config
	// ids generates Slack-style IDs from the cluster's original ID, so that bot configurations stay valid after a
	// restore. exportIDs uses the current cluster ID, as exports do.
	ids, exportIDs slackid.Cluster
	// These semaphores ensure that large requests are parsed one at a time. Requests without a token in their header
	// use a separate one, so that unauthenticated clients can't delay bots that send the header.
	parseSlot, anonymousParseSlot chan struct{}
	// convertSlot admits one large payload at a time, which limits conversion to one CPU and one request's memory.
	convertSlot chan struct{}
	chunkDates  dateCache
	// pendingAcks maps a channel that is closed once an acknowledgement's response is stored to its bot's token hash.
	pendingAcks sync.Map
}

// New returns the Web API for a running server.
func New(cfg Config) *API {
	hello := cfg.Gateway.Hello()
	cluster := hex.EncodeToString(hello.GetCluster())
	return &API{
		cfg:                cfg,
		ids:                slackid.Of(cmp.Or(hex.EncodeToString(hello.GetOrigin()), cluster)),
		exportIDs:          slackid.Of(cluster),
		parseSlot:          make(chan struct{}, 1),
		anonymousParseSlot: make(chan struct{}, 1),
		convertSlot:        make(chan struct{}, 1),
	}
}

type object = map[string]any

// IsMethodCall reports whether r is a Web API call. Method names contain a dot, which none of the web app's /api/ routes
// does.
func IsMethodCall(r *http.Request) bool {
	name, ok := strings.CutPrefix(r.URL.Path, "/api/")
	namesMethod := ok && strings.Contains(name, ".") && !strings.Contains(name, "/")
	return namesMethod && (r.Method == http.MethodGet || r.Method == http.MethodPost)
}

// apiCall is the state of one Web API request from a bot.
type apiCall struct {
	*API
	r         *http.Request
	ctx       context.Context
	heldBytes httpbase.HeldBytes
	method    string
	args      apiArguments
	token     string
	tokenHash chat.InviteHash

	warnings    []warning
	isScheduled bool // the message is scheduled, so its mentions can't be resolved yet

	fullText     string      // the text of a message that is too long
	fullTextFile chat.FileID // the upload that contains fullText, or 0

	// The remaining fields are filled in from the replica's state on each call of withView.
	bot             chat.UID
	botName         string
	maxBody         int
	maxPageMessages int // the cluster's page-messages setting
	options         chat.BotOptions
	hasPrivateItems bool // the feature level allows private replies, menus and modals
	// caughtUp is set once this server has applied every write that was acknowledged before the request.
	caughtUp bool
}

// newCall starts a call with the same timeout as a webhook post. The caller must call end.
func (a *API) newCall(r *http.Request, hash chat.InviteHash) (c *apiCall, end func()) {
	ctx, cancel := a.cfg.Gateway.WithClusterTimeout(r.Context(), postTimeout)
	c = &apiCall{API: a, r: r, ctx: ctx, heldBytes: httpbase.HeldBytes{Conn: httpbase.ConnOf(r)}, tokenHash: hash}
	return c, func() { cancel(); c.heldBytes.Release() }
}

// ServeMethod handles a request for which IsMethodCall is true.
func (a *API) ServeMethod(w http.ResponseWriter, r *http.Request) {
	held := &httpbase.HeldBytes{Conn: httpbase.ConnOf(r)}
	defer held.Release()
	method := strings.TrimPrefix(r.URL.Path, "/api/")
	body, err := readCall(r, method, held)
	if err != nil {
		a.recordEarlyRejection(r, method, err)
		status, text := encodeResponse(w.Header(), nil, err)
		httpbase.RespondEarly(w, r, status, "application/json", text)
		return
	}
	c, end := a.newCall(r, chat.InviteHash{})
	defer end()
	answer, err := c.run(method, body)
	c.recordRejection(method, err)
	status, text := encodeResponse(w.Header(), answer, err)
	held.Add(len(text))
	httpbase.WriteWithLength(w, status, "application/json", text)
}

func readCall(r *http.Request, method string, held *httpbase.HeldBytes) (body []byte, err error) {
	if apiMethods[method].run == nil {
		return nil, slackError("unknown_method", fmt.Sprintf("Parley does not support the method %.80q", method))
	}
	return readCallBody(r, held)
}

func readCallBody(r *http.Request, held *httpbase.HeldBytes) ([]byte, error) {
	body, fits, err := readBoundedBody(r, held)
	switch {
	case !fits:
		return nil, slackError("msg_too_long", fmt.Sprintf("a request can be at most %d MiB", MaxPayload>>20))
	case err != nil:
		return nil, slackError("request_timeout",
			fmt.Sprintf("the complete request did not arrive within %v", httpbase.RequestTimeout))
	}
	return body, nil
}

func (c *apiCall) run(method string, body []byte) (object, error) {
	turns := c.anonymousParseSlot
	if token := botToken(c.r, ""); token != "" && len(body) > LargePayload {
		c.tokenHash = trust.TokenHash(token)
		turns = c.parseSlot
		if err := c.withView(func(botView) {}); err != nil {
			return nil, err
		}
	}
	err := c.serializeIfLarge(turns, len(body), func() (err error) {
		c.args, err = readArguments(c.r.URL.RawQuery, c.r.Header.Get("Content-Type"), body)
		return err
	})
	if err != nil {
		return nil, err
	}
	c.token = botToken(c.r, c.args["token"])
	if c.token == "" && method == "api.test" {
		return c.apiTest()
	} else if c.token == "" {
		return nil, slackError("not_authed", "send the header Authorization: Bearer TOKEN")
	}
	c.method = method
	c.tokenHash = trust.TokenHash(c.token)
	// A post usually needs no linearizable read first, because Apply validates it.
	if method != "chat.postMessage" {
		if err := c.catchUp(); err != nil {
			return nil, err
		}
	}
	c.warnOfIgnoredArguments(apiMethods[method].supportedArgs)
	answer, err := apiMethods[method].run(c)
	if err == nil {
		c.addWarnings(answer)
	}
	return answer, err
}

// apiTest implements api.test, which echoes its arguments. A requested error is returned as part of the response, so
// that it isn't recorded as a rejected call.
func (c *apiCall) apiTest() (object, error) {
	echoed := map[string]string{}
	for name, value := range c.args {
		echoed[chat.TruncateText(name, maxNameBytes)] = chat.TruncateText(value, maxNameBytes)
	}
	delete(echoed, "token")
	if echoed["error"] != "" {
		return object{"args": echoed, "error": echoed["error"]}, nil
	}
	return object{"args": echoed}, nil
}

// serializeIfLarge runs work on an input of the given size. If the input is larger than LargePayload, it first acquires
// the semaphore turns.
func (c *apiCall) serializeIfLarge(turns chan struct{}, bytes int, work func() error) error {
	if bytes > LargePayload {
		select {
		case turns <- struct{}{}:
			defer func() { <-turns }()
		case <-c.ctx.Done():
			return busyError("the server is busy with other large requests")
		}
	}
	return work()
}

func encodeResponse(header http.Header, answer object, err error) (status int, text string) {
	header["x-oauth-scopes"] = []string{scopes} // Errbot recognises this header only in lower case
	status = http.StatusOK
	if e, failed := errors.AsType[*apiError](err); failed {
		status = e.status
		answer = object{"error": e.code}
		if e.detail != "" {
			answer["response_metadata"] = object{"messages": []string{"[ERROR] " + e.detail}}
		}
		if status != http.StatusOK {
			header.Set("Retry-After", strconv.FormatInt(max((e.afterMs+999)/1000, 1), 10))
		}
	}
	answer["ok"] = err == nil && answer["error"] == nil
	encoded, _ := json.Marshal(answer) // strings, numbers and lists can't fail to marshal
	return status, string(encoded) + "\n"
}

// catchUp waits until this server has applied everything that was acknowledged before the request, and checks the
// token.
func (c *apiCall) catchUp() error {
	if c.caughtUp {
		return nil
	}
	return c.withViewAt(true, func(botView) {})
}

// withView checks the token, then runs read on the server's event loop. The state may be stale unless catchUp was
// called.
func (c *apiCall) withView(read func(botView)) error { return c.withViewAt(false, read) }

func (c *apiCall) withViewAt(current bool, read func(botView)) error {
	code := c.cfg.Gateway.ReadStateAsBot(c.ctx, httpbase.ConnOf(c.r), c.tokenHash, current, func(
		m *replica.Machine, bot chat.UID,
	) {
		c.bot = bot
		c.botName = m.Chat().ShownName(bot)
		c.maxBody = m.Settings().MaxBody
		c.caughtUp = c.caughtUp || current
		c.hasPrivateItems = m.Chat().Level() >= chat.LevelPrivateItems
		c.maxPageMessages = m.Settings().PageMessages
		c.options = m.Chat().Bots().Options(bot)
		read(botView{m.Chat(), m.Sessions(), c.API, bot, c.options})
	})
	return errorOfReply(replica.Reply{Code: code})
}

func (c *apiCall) query(q replica.Query) (replica.Reply, error) {
	r := c.cfg.Gateway.QueryAsBot(c.ctx, c.tokenHash, q)
	return r, errorOfReply(r)
}

// pageURL returns the web app's URL, with a trailing slash.
func (c *apiCall) pageURL() string { return cmp.Or(c.cfg.PageURL, c.cfg.BaseURL(c.r)) + "/" }
