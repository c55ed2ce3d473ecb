package released

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"parley/realnet/realnettest"
)

// visitor makes the HTTP requests of a browser, a bot or a monitoring system.
type visitor struct {
	t      *testing.T
	page   string
	header http.Header
}

func newVisitor(t *testing.T, page string) *visitor {
	return &visitor{t: t, page: page, header: http.Header{"Origin": {page}}}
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
	return string(text)
}

func newBot(t *testing.T, page, token string) *visitor {
	header := http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	return &visitor{t: t, page: page, header: header}
}

// call returns the answer to a method of the Web API.
func (v *visitor) call(method, format string, args ...any) string {
	v.t.Helper()
	return v.request(200, "POST", v.page+"/api/"+method, fmt.Sprintf(format, args...))
}

// succeeds is call for a method that must not be refused.
func (v *visitor) succeeds(method, format string, args ...any) map[string]any {
	v.t.Helper()
	result := objectsOf(v.t, v.call(method, format, args...))[0]
	if result["ok"] != true {
		v.t.Fatalf("%s: %v", method, result)
	}
	return result
}

// ask returns the reply to a query without arguments, which it sends on the web app's WebSocket.
func (v *visitor) ask(device any, query string) string {
	ctx, cancel := context.WithTimeout(v.t.Context(), realnettest.Patience)
	defer cancel()
	url := fmt.Sprint(v.page, "/api/socket?device=", device)
	ws, _, err := websocket.Dial(ctx, url, &websocket.DialOptions{HTTPHeader: v.header})
	check(v.t, err)
	defer ws.CloseNow()
	check(v.t, ws.Write(ctx, websocket.MessageText, fmt.Appendf(nil, `{"calls":[{"id":1,%q:{}}]}`, query)))
	for {
		_, text, err := ws.Read(ctx)
		check(v.t, err)
		var frame struct{ Replies []json.RawMessage }
		check(v.t, json.Unmarshal(text, &frame))
		if len(frame.Replies) > 0 {
			return string(frame.Replies[0])
		}
	}
}
