package web

// The core of Slack's Web API, for bots: docs/programming/api.md is the manual. The token is the only credential, so no cookie and no
// origin counts. A call has no device: it reads with the token, and its command travels in a chat.Post, whose key makes it take effect once.
//
//	api_arguments.go  reading a request           api_chat.go       methods that write
//	api_errors.go     refusals in Slack's words   api_history.go    messages, and their ts
//	api_names.go      ids and names               api_directory.go  conversations and people
//	api_tickets.go    credentials in URLs         api_files.go, api_socket.go

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/slackid"
	"parley/realnet/trust"
)

var apiMethods = map[string]func(*apiCall) (object, error){
	"auth.test":                    (*apiCall).authTest,
	"apps.connections.open":        (*apiCall).openConnection,
	"chat.postMessage":             (*apiCall).postMessage,
	"chat.update":                  (*apiCall).updateMessage,
	"chat.delete":                  (*apiCall).deleteMessage,
	"chat.getPermalink":            (*apiCall).permalink,
	"reactions.add":                func(c *apiCall) (object, error) { return c.react(false) },
	"reactions.remove":             func(c *apiCall) (object, error) { return c.react(true) },
	"conversations.list":           (*apiCall).listConversations,
	"conversations.info":           (*apiCall).conversationInfo,
	"conversations.history":        (*apiCall).history,
	"conversations.replies":        (*apiCall).replies,
	"conversations.members":        (*apiCall).members,
	"conversations.join":           (*apiCall).join,
	"conversations.open":           (*apiCall).openConversation,
	"users.list":                   (*apiCall).listUsers,
	"users.info":                   (*apiCall).userInfo,
	"files.getUploadURLExternal":   (*apiCall).beginUpload,
	"files.completeUploadExternal": (*apiCall).completeUpload,
}

// botAPI is what all calls at one server share.
type botAPI struct {
	h *handler
	// ids are those of the cluster before any restore, so that configurations stay valid. Exports have those of the present one.
	ids, exportIDs slackid.Cluster
	// Large requests are parsed one at a time. Those without a token in their header have their own queue, so strangers delay no bot that sends one.
	parsing, parsingUnchecked chan struct{}
}

func newBotAPI(h *handler) *botAPI {
	hello := h.gateway.Hello()
	cluster := hex.EncodeToString(hello.GetCluster())
	a := &botAPI{h, slackid.Of(cmp.Or(hex.EncodeToString(hello.GetOrigin()), cluster)), slackid.Of(cluster),
		make(chan struct{}, 1), make(chan struct{}, 1)}
	h.routes.HandleFunc("GET "+botSocketPath, a.socket)
	h.routes.HandleFunc("GET "+botFilesPath+"{key}", a.download)
	return a
}

// callsMethod says whether a request is for the Web API. No route of the page has a dot there.
func callsMethod(r *http.Request) bool {
	name, ok := strings.CutPrefix(r.URL.Path, "/api/")
	return ok && strings.Contains(name, ".") && !strings.Contains(name, "/") && (r.Method == http.MethodGet || r.Method == http.MethodPost)
}

// apiCall is one request of a bot.
type apiCall struct {
	*botAPI
	r      *http.Request
	ctx    context.Context
	held   heldBytes
	method string
	args   apiArguments
	token  string
	hash   chat.InviteHash

	// look sets these.
	bot     chat.UID
	botName string
	maxBody int
	current bool // this server has applied all that was acknowledged before the request
}

// newCall begins a call, which waits for the cluster as long as a webhook does.
func (a *botAPI) newCall(r *http.Request, hash chat.InviteHash) (c *apiCall, end func()) {
	ctx, cancel := context.WithTimeout(r.Context(), postWithin)
	c = &apiCall{botAPI: a, r: r, ctx: ctx, held: heldBytes{conn: connOf(r)}, hash: hash}
	return c, func() { cancel(); c.held.release() }
}

func (a *botAPI) serveMethod(w http.ResponseWriter, r *http.Request) {
	held := &heldBytes{conn: connOf(r)}
	defer held.release()
	method := strings.TrimPrefix(r.URL.Path, "/api/")
	body, err := readCall(r, method, held)
	if err != nil {
		status, text := encodeAnswer(w.Header(), nil, err)
		answerEarly(w, r, status, "application/json", text)
		return
	}
	c, end := a.newCall(r, chat.InviteHash{})
	defer end()
	answer, err := c.run(method, body)
	status, text := encodeAnswer(w.Header(), answer, err)
	held.add(len(text))
	writeWhole(w, status, "application/json", text)
}

func readCall(r *http.Request, method string, held *heldBytes) (body []byte, err error) {
	if apiMethods[method] == nil {
		return nil, refusedAs("unknown_method", "Parley has only the core of Slack's Web API")
	}
	body, fits, err := readBoundedBody(r, held)
	switch {
	case !fits:
		return nil, refusedAs("msg_too_long", fmt.Sprintf("a request has at most %d MiB", maxPayload>>20))
	case err != nil:
		return nil, refusedAs("request_timeout", fmt.Sprintf("the request has not arrived whole within %v", requestWithin))
	}
	return body, nil
}

func (c *apiCall) run(method string, body []byte) (object, error) {
	turns := c.parsingUnchecked
	if token := botToken(c.r, ""); token != "" && len(body) > largePayload {
		c.hash, turns = trust.TokenHash(token), c.parsing
		if err := c.look(func(botView) {}); err != nil {
			return nil, err
		}
	}
	err := c.inTurn(turns, len(body), func() (err error) {
		c.args, err = readArguments(c.r.URL.RawQuery, c.r.Header.Get("Content-Type"), body)
		return err
	})
	if err != nil {
		return nil, err
	}
	if c.token = botToken(c.r, c.args["token"]); c.token == "" {
		return nil, refusedAs("not_authed", "send the header Authorization: Bearer TOKEN")
	}
	c.method, c.hash = method, trust.TokenHash(c.token)
	if method != "chat.postMessage" { // a post usually needs no current state, because Apply checks it
		if err := c.catchUp(); err != nil {
			return nil, err
		}
	}
	return apiMethods[method](c)
}

// inTurn does work on so many bytes. If they are many, it first waits for room in turns.
func (c *apiCall) inTurn(turns chan struct{}, bytes int, work func() error) error {
	if bytes > largePayload {
		select {
		case turns <- struct{}{}:
			defer func() { <-turns }()
		case <-c.ctx.Done():
			return errorOfReply(replica.Reply{Code: string(replica.Busy), Why: "the server is reading other large requests"})
		}
	}
	return work()
}

func encodeAnswer(header http.Header, answer object, err error) (status int, text string) {
	status = http.StatusOK
	if e, failed := errors.AsType[*apiError](err); failed {
		status, answer = e.status, (object{"error": e.word})
		if e.detail != "" {
			answer["response_metadata"] = object{"messages": []string{"[ERROR] " + e.detail}}
		}
		if status != http.StatusOK {
			header.Set("Retry-After", strconv.FormatInt(max((e.afterMs+999)/1000, 1), 10))
		}
	}
	answer["ok"] = err == nil
	encoded, _ := json.Marshal(answer) // texts, numbers and lists cannot fail
	return status, string(encoded) + "\n"
}

// catchUp waits until this server has applied all that was acknowledged before the request, and checks the token.
func (c *apiCall) catchUp() error {
	if c.current {
		return nil
	}
	return c.lookAt(true, func(botView) {})
}

// look checks the token, and has the server's loop call read.
func (c *apiCall) look(read func(botView)) error { return c.lookAt(false, read) }

func (c *apiCall) lookAt(current bool, read func(botView)) error {
	code := c.h.gateway.LookAsBot(c.ctx, connOf(c.r), c.hash, current, func(m *replica.Machine, bot chat.UID) {
		c.bot, c.botName, c.maxBody, c.current = bot, m.Chat().ShownName(bot), m.Settings().MaxBody, c.current || current
		read(botView{m.Chat(), m.Sessions(), c.botAPI, bot})
	})
	return errorOfReply(replica.Reply{Code: code})
}

func (c *apiCall) ask(q replica.Query) (replica.Reply, error) {
	r := c.h.gateway.AskAsBot(c.ctx, c.hash, q)
	return r, errorOfReply(r)
}

// baseURL is where the caller reaches the cluster.
func (c *apiCall) baseURL() string {
	if len(c.h.proxies) > 0 && c.h.cfg.URL != "" { // a proxy need not pass Host on
		return c.h.cfg.URL
	}
	return c.h.origin(c.r)
}

// pageURL is where people reach it.
func (c *apiCall) pageURL() string { return cmp.Or(c.h.cfg.URL, c.baseURL()) + "/" }

func (c *apiCall) authTest() (object, error) {
	hello, id := c.h.gateway.Hello(), c.userID(c.bot)
	return object{"url": c.pageURL(), "team": cmp.Or(hello.GetPolicy().GetTeamName(), hello.GetClusterName()), "team_id": c.teamID(),
		"user": c.botName, "user_id": id, "bot_id": id, "is_enterprise_install": false}, nil
}
