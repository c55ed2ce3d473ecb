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

	"parley/realnet/realnettest"
)

// Today's server answers each HTTP route of a release as that did: with the same status and content type, and with JSON that has
// at least the same fields. So does the WebSocket. Each metric keeps its name, its type and its labels.
func TestReleasedRoutes(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		if !r.routes {
			t.Skip("it has no routes")
		}
		old := r.commands(t)
		r.promised(t, programsWork)
		want, got := visitRoutes(t, old), visitRoutes(t, today)
		for i := range want.answers {
			got.answers[i].compare(t, want.answers[i], slices.Concat(varying, strings.Fields("why cluster origin date time level author account edited said lastIndex")))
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

// visitor makes the requests of a page and of a monitoring system, and keeps the answers.
type visitor struct {
	t       *testing.T
	header  http.Header
	answers []answer
	metrics map[string]bool // lines with a type, and series without their values
}

var labelValue = regexp.MustCompile(`="(?:[^"\\]|\\.)*"`)

func visitRoutes(t *testing.T, version binaries) *visitor {
	s, addresses := found(t, version, 1, "init"), realnettest.FreeAddresses(t, 2)
	s.start(0, version, "--web", addresses[0], "--metrics", addresses[1])
	s.leader(version)
	realnettest.Until(t, "the page", func() bool { return strings.Contains(s.log(0), "chat in a browser") })
	page, monitor := "http://"+addresses[0], "http://"+addresses[1]
	v := &visitor{t: t, header: http.Header{"Origin": {page}}, metrics: map[string]bool{}}

	for _, path := range []string{"/", "/join", "/icon.svg", "/api/session"} {
		v.request(200, "GET", page+path, "")
	}
	if text := v.request(200, "GET", page+"/api/servers", ""); !strings.HasPrefix(text, "parley://"+s.addresses[0]+"/#") {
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
	version.operate(t, "user", "role", "ada", "admin", "--data", s.dirs[0])
	v.request(200, "GET", page+"/api/cluster", "")
	v.socket(fmt.Sprint(page, "/api/socket?device=", session["device"]))
	v.request(200, "DELETE", page+"/api/session", "")
	v.request(200, "GET", page+"/api/session", "")

	for _, path := range []string{"/healthz", "/readyz", "/debug/pprof/", "/debug/pprof/heap"} {
		v.request(200, "GET", monitor+path, "")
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

// request demands a status, takes over the cookie, and returns the body.
func (v *visitor) request(status int, method, url, body string) string {
	v.t.Helper()
	request, err := http.NewRequestWithContext(v.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		v.t.Fatal(err)
	}
	request.Header, request.Close = v.header, true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		v.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status {
		v.t.Fatalf("%s %s: status %d, want %d: %v\n%s", method, request.URL.Path, response.StatusCode, status, err, text)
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

// socket sends the frames of a page, each when the one before has its answers. Bodies are in base64.
func (v *visitor) socket(url string) {
	ctx, cancel := context.WithTimeout(v.t.Context(), realnettest.Patience)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, url, &websocket.DialOptions{HTTPHeader: v.header})
	if err != nil {
		v.t.Fatal(err)
	}
	defer ws.CloseNow()
	for _, step := range []struct{ frame, awaited string }{
		{`{"calls":[{"id":1,"whoami":{}}]}`, "hello replies"},
		{`{"attaches":[{"sub":1,"fromCursor":true,"rooms":true}]}`, "attached"},
		{`{"calls":[{"id":2,"dseq":2,"through":1,"send":{"to":"#general","body":"ZnJpc3Q="}}]}`, "replies pushes"},
		{`{"calls":[{"id":3,"dseq":3,"through":2,"edit":{"in":{"name":"#general"},"seq":1,"body":"Zmlyc3Q="}}]}`, "replies pushes"},
		{`{"calls":[{"id":4,"dseq":4,"through":3,"send":{"to":"nobody","body":"ZnJpc3Q="}}]}`, "replies"},
		{`{"calls":[{"id":5,"history":{"with":"#general","limit":10}}]}`, "replies"},
		{`{"calls":[{"id":6,"listConversations":{"limit":10}}]}`, "replies"},
		{`{"calls":[{"id":7,"signup":{"name":"bob"}}]}`, "replies"},
		{`{"calls":[{"id":8,"dseq":5,"through":4,"logout":{}}]}`, "replies closings"},
	} {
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
