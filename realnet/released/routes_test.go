package released

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"parley/core/chat"
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// Today's server answers each HTTP route of a release as that did: with the same status and content type, and with JSON
// that has at least the same fields. So does the WebSocket. Each metric keeps its name, its type and its labels.
func TestReleasedRoutes(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Rooms, func(t *testing.T, r release) {
		old := r.commands(t)
		r.promised(t, programsWork)
		want := r.visitRoutes(t, old)
		got := r.visitRoutes(t, today)
		for i := range want.answers {
			got.answers[i].compare(t, want.answers[i], varyingInRoutes)
		}
		for _, metric := range slices.Sorted(maps.Keys(want.metrics)) {
			if !got.metrics[metric] {
				t.Errorf("/metrics has no %s", metric)
			}
		}
		if !want.metrics["# TYPE parley_is_leader gauge"] {
			t.Errorf("the metrics of the release are not read rightly: %v", want.metrics)
		}
	})
}

var varyingInRoutes = slices.Concat(varying, strings.Fields(`why cluster origin date time level author account edited said lastIndex
	levelInForce servers check changed lastReplyDate challenge seed uri qr conversation`))

// visitor makes the requests of a page and of a monitoring system, and keeps the answers.
type visitor struct {
	t       *testing.T
	page    string
	header  http.Header
	answers []answer
	metrics map[string]bool // lines with a type, and series without their values
}

func newVisitor(t *testing.T, page string) *visitor {
	return &visitor{t: t, page: page, header: http.Header{"Origin": {page}}, metrics: map[string]bool{}}
}

var labelValue = regexp.MustCompile(`="(?:[^"\\]|\\.)*"`)

func (r release) visitRoutes(t *testing.T, version binaries) *visitor {
	s := found(t, version, 1, "init")
	metrics := realnettest.FreeAddresses(t, 1)[0]
	flags := []string{"--metrics", metrics}
	hasVerdict := r.Level >= chat.Safeguards
	if hasVerdict {
		flags = append(flags, "--warn-after", "2m") // checks the cluster's health every 3 s
	}
	page := s.servePage(version, flags...)
	monitor := "http://" + metrics
	v := newVisitor(t, page)

	for _, path := range []string{"/", "/join", "/icon.svg", "/api/session"} {
		v.request(200, "GET", page+path, "")
	}
	if text := v.request(200, "GET", page+"/api/servers", ""); !strings.HasPrefix(text,
		"parley://"+s.Addresses[0]+"/#") {
		t.Errorf("/api/servers says %s", text)
	}
	v.request(404, "GET", page+"/nothing", "")
	v.request(403, "GET", page+"/api/socket", "")
	v.request(403, "GET", page+"/api/cluster", "")
	v.request(400, "POST", page+"/api/session", `{}`)
	v.request(403, "POST", page+"/api/session", `{"login":{"name":"ada"},"password":"right"}`)
	v.request(200, "POST", page+"/api/session", `{"signup":{"name":"ada"},"password":"right"}`)
	session := objectsOf(t, v.request(200, "GET", page+"/api/session", ""))[0]
	v.request(403, "GET", page+"/api/cluster", "")
	version.operate(t, "user", "role", "ada", "admin", "--data", s.Dirs[0])
	v.request(200, "GET", page+"/api/cluster", "")
	socket := fmt.Sprint(page, "/api/socket?device=", session["device"])
	steps := roomsFrames
	if r.Level >= chat.Teams {
		bob := s.person(version, "bob")
		bob.parley("signup", "bob", "--password-file", passwordFile(t))
		bob.parley("room", "create", "ops")
		hook := objectsOf(t, bob.parley("hook", "create", "ops", "alerts", "--json"))[0]["url"].(string)
		v.teamsRoutes(page, hook, session["device"].(string), textOf(t, r.unpack(t), "sent", "graph.png"))
		steps = slices.Concat(steps, teamsFrames)
	}
	if r.Level >= chat.Upkeep {
		v.upkeepRoutes()
		steps = slices.Concat(steps, upkeepFrames)
	}
	if r.Level >= chat.Continuity {
		v.request(200, "POST", page+"/api/signout", "")
		v.request(200, "POST", page+"/api/filters",
			`{"words":"plan -draft has:file is:thread during:2020","forgiving":true}`)
		version.operate(t, "bot", "create", "echo", "--data", s.Dirs[0])
		steps = slices.Concat(steps, continuityFrames)
	}
	v.socket(socket, withLogout(steps))
	v.request(200, "DELETE", page+"/api/session", "")
	v.request(200, "GET", page+"/api/session", "")

	for _, path := range []string{"/healthz", "/readyz", "/debug/pprof/", "/debug/pprof/heap"} {
		v.request(200, "GET", monitor+path, "")
	}
	if hasVerdict { // its metrics are absent until the first check
		realnettest.Until(t, "the first health check", func() bool {
			return strings.Contains(newVisitor(t, page).request(200, "GET", monitor+"/metrics", ""), "parley_cluster_available")
		})
	}
	for line := range strings.Lines(v.request(200, "GET", monitor+"/metrics", "")) {
		if strings.HasPrefix(line, "# TYPE parley") {
			v.metrics[strings.TrimSpace(line)] = true
		} else if strings.HasPrefix(line, "parley") {
			v.metrics[strings.Fields(labelValue.ReplaceAllString(line, ""))[0]] = true
		}
	}
	return v
}

// teamsRoutes visits what came with 0.3: the files of an installed page, failover, search, files and webhooks.
func (v *visitor) teamsRoutes(page, hook, device, picture string) {
	for _, path := range strings.Fields(`/reset /readyz /worker.js /manifest.json /emoji.json
		/icons/192.png /icons/512.png /icons/apple.png /icons/badge.png /icons/maskable.png`) {
		v.request(200, "GET", page+path, "")
	}
	v.request(204, "OPTIONS", page+"/api/session", "")
	v.request(200, "POST", page+"/api/tickets?device="+device, "")
	v.request(403, "POST", page+"/api/cookie", `{"tickets":[]}`)
	v.request(200, "POST", page+"/api/filters", `{"words":"plan from:@bob in:#ops after:2020-01-01"}`)
	v.request(200, "POST", page+"/api/matches", `{"words":"plan","texts":["the plan"]}`)

	v.request(204, "POST", page+"/api/files/check?key=1&size=1", "")
	v.request(413, "POST", page+"/api/files/check?key=1&size=100000000000", "")
	file := fmt.Sprint(page, "/api/files/",
		objectsOf(v.t, v.request(200, "POST", page+"/api/files?key=1&name=graph.png", picture))[0]["key"])
	if uploaded := v.answers[len(v.answers)-1].objects[1]; uploaded["id"] != nil { // a position in the log
		uploaded["id"] = fmt.Sprintf("%T", uploaded["id"])
	}
	if v.request(200, "GET", file, "") != picture {
		v.t.Error("the download has other bytes than the upload")
	}
	v.request(200, "GET", file+"/preview", "")
	v.request(404, "GET", page+"/api/files/1-"+strings.Repeat("0", 64), "")

	contains(v.t, v.request(200, "POST", hook, `{"text":"disk full"}`), "ok")
	contains(v.t, v.request(400, "POST", hook, `{}`), "no_text")
	contains(v.t, v.request(404, "POST", page+"/hooks/"+strings.Repeat("a", 32), `{"text":"disk full"}`), "no_service")
	v.request(405, "GET", hook, "")
}

// upkeepRoutes visits what came with 0.4 for signing in. The Web API has a test of its own.
func (v *visitor) upkeepRoutes() {
	for _, path := range []string{"/signin", "/approve", "/rescue"} {
		v.request(200, "GET", v.page+path, "")
	}
	v.request(200, "POST", v.page+"/api/authenticator", `{"name":"ada"}`)
	v.request(400, "POST", v.page+"/api/provider", `{}`)
	v.request(403, "POST", v.page+"/api/provider",
		fmt.Sprintf(`{"state":%q,"challenge":%[1]q}`, strings.Repeat("A", 43)))
	v.request(400, "POST", v.page+"/api/sso/logout", "")
	v.request(400, "POST", v.page+"/api/challenge", "") // passkeys need a name
	byName := newVisitor(v.t, strings.Replace(v.page, "127.0.0.1", "localhost", 1))
	byName.request(200, "POST", byName.page+"/api/challenge", "")
	v.answers = append(v.answers, byName.answers...)
}

// request demands a status, takes over the cookie, and returns the body.
func (v *visitor) request(status int, method, url, body string) string {
	v.t.Helper()
	request, err := http.NewRequestWithContext(v.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		v.t.Fatal(err)
	}
	request.Header = v.header
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		v.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status {
		v.t.Fatalf("%s %s: status %d, want %d: %v\n%s",
			method, request.URL.Path, response.StatusCode, status, err, text)
	}
	for _, c := range response.Cookies() {
		v.header.Set("Cookie", c.Name+"="+c.Value)
	}
	kind, _, _ := strings.Cut(response.Header.Get("Content-Type"), ";")
	objects := []map[string]any{{"Content-Type": kind}}
	if kind == "application/json" {
		objects = append(objects, objectsOf(v.t, string(text))...)
	}
	v.answers = append(v.answers, answer{method + " " + request.URL.Path, status, objects})
	return string(text)
}

// step is a frame of a page, with the parts of the answer that it waits for. Bodies are in base64.
type step struct{ frame, awaited string }

var roomsFrames = []step{
	{`{"calls":[{"id":1,"whoami":{}}]}`, "hello replies"},
	{`{"attaches":[{"sub":1,"fromCursor":true,"rooms":true}]}`, "attached"},
	{`{"calls":[{"id":2,"dseq":2,"through":1,"send":{"to":"#general","body":"ZnJpc3Q="}}]}`, "replies pushes"},
	{`{"calls":[{"id":3,"dseq":3,"through":2,"edit":{"in":{"name":"#general"},"seq":1,"body":"Zmlyc3Q="}}]}`,
		"replies pushes"},
	{`{"calls":[{"id":4,"dseq":4,"through":3,"send":{"to":"nobody","body":"ZnJpc3Q="}}]}`, "replies"},
	{`{"calls":[{"id":5,"history":{"with":"#general","limit":10}}]}`, "replies"},
	{`{"calls":[{"id":6,"listConversations":{"limit":10}}]}`, "replies"},
	{`{"calls":[{"id":7,"signup":{"name":"bob"}}]}`, "replies"},
}

// teamsFrames follow roomsFrames.
var teamsFrames = []step{
	{`{"calls":[{"id":8,"dseq":5,"through":4,"send":{"to":"#general","body":"c2Vlbg==","replyTo":1,"placement":1}}]}`,
		"replies pushes"},
	{`{"calls":[{"id":9,"dseq":6,"through":5,"react":{"in":{"name":"#general"},"seq":1,"emoji":"🎉"}}]}`, "replies"},
	{`{"calls":[{"id":10,"history":{"with":"#general","root":1,"limit":10}}]}`, "replies"},
	{`{"calls":[{"id":11,"dseq":7,"through":6,"setNotifyLevel":{"in":{"name":"#general"},"level":1}}]}`, "replies"},
	{`{"calls":[{"id":12,"showNotify":{}}]}`, "replies"},
	{`{"calls":[{"id":13,"dseq":8,"through":7,"subscribe":{"endpoint":"none"}}]}`, "replies"},
	{`{"calls":[{"id":14,"dseq":9,"through":8,"unsubscribe":{}}]}`, "replies"},
	{`{"calls":[{"id":15,"tryNotify":{}}]}`, "replies"},
}

// upkeepFrames follow teamsFrames.
var upkeepFrames = []step{
	{`{"calls":[{"id":16,"dseq":10,"through":9,"setChoice":{"key":"only-unread","value":"1"}}]}`, "replies"},
	{`{"calls":[{"id":17,"listChoices":{}}]}`, "replies"},
	{`{"calls":[{"id":18,"dseq":11,"through":10,"prove":{},"password":"right"}]}`, "replies"},
	{`{"calls":[{"id":19,"listFactors":{}}]}`, "replies"},
	{`{"calls":[{"id":20,"dseq":12,"through":11,"setRoomOption":{"room":{"name":"#ops"},"option":2,"on":true}}]}`,
		"replies"},
}

// continuityFrames follow upkeepFrames.
var continuityFrames = []step{
	{`{"calls":[{"id":21,"dseq":13,"through":12,"markThread":{"in":{"name":"#general"},"root":1,"seq":1,"back":true}}]}`,
		"replies"},
	{`{"calls":[{"id":22,"dseq":14,"through":13,"setBotOption":{"name":"echo","option":1,"value":60}}]}`, "replies"},
	{`{"beats":{"everyMs":700}}`, "beat"},
}

// withLogout adds a last step, which has the next numbers. The sign-up was the device's first command.
func withLogout(steps []step) []step {
	through := 1
	for _, s := range steps {
		through += strings.Count(s.frame, `"dseq"`)
	}
	frame := fmt.Sprintf(`{"calls":[{"id":%d,"dseq":%d,"through":%d,"logout":{}}]}`, len(steps), through+1, through)
	return slices.Concat(steps, []step{{frame, "replies closings"}})
}

// socket sends each frame when the one before has its answers.
func (v *visitor) socket(url string, steps []step) {
	ctx, cancel := context.WithTimeout(v.t.Context(), realnettest.Patience)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, url, &websocket.DialOptions{HTTPHeader: v.header})
	if err != nil {
		v.t.Fatal(err)
	}
	defer ws.CloseNow()
	for _, step := range steps {
		if err := ws.Write(ctx, websocket.MessageText, []byte(step.frame)); err != nil {
			v.t.Fatal(err)
		}
		parts := map[string]any{} // they may come in one frame or in several
		for awaited := strings.Fields(step.awaited); len(parts) < len(awaited); {
			_, text, err := ws.Read(ctx)
			if err != nil {
				v.t.Fatalf("%s: %v, after %v; want %s", step.frame, err, parts, step.awaited)
			}
			for name, part := range objectsOf(v.t, string(text))[0] {
				if list, isList := part.([]any); slices.Contains(awaited, name) && (!isList || len(list) > 0) {
					parts[name] = part
				}
			}
		}
		v.answers = append(v.answers, answer{command: step.frame, objects: []map[string]any{parts}})
	}
}
