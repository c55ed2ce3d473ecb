package released

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/coder/websocket"

	"parley/internal/testing/proctest"
	"parley/realnet/realnettest"
)

// request returns two lines of JSON: the headers that programs read, and the body. Its code is the status.
func (s *storyRun) request(r reading) proctest.Result {
	who, method, body, _ := r.split()
	body = s.expand(body)
	if method == "Socket" {
		return s.readFrames(body)
	}
	url := "http://" + s.variables["PAGE"] + "/api/" + method
	if r.callsMethod() {
		method = http.MethodPost
	} else {
		url, body, _ = strings.Cut(body, " ")
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), realnettest.Patience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	check(s.t, err)
	if request.URL.Host != s.variables["PAGE"] {
		s.t.Fatalf("%s: %s is not at the server's page", r, url)
	}
	request.Close = true
	request.Header = s.header
	s.header = http.Header{}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if strings.HasPrefix(body, "{") {
		request.Header.Set("Content-Type", "application/json")
	}
	if token := s.expand("$" + who); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultTransport.RoundTrip(request) // which follows no redirect
	check(s.t, err)
	defer response.Body.Close()
	return proctest.Result{Code: response.StatusCode, Stdout: s.linesOfResponse(response)}
}

var comparedHeaders = []string{"Allow", "Content-Disposition", "Content-Type", "Parley-Warning",
	"Retry-After", "X-Oauth-Scopes"}

func (s *storyRun) linesOfResponse(response *http.Response) string {
	headers := map[string]string{}
	for _, name := range comparedHeaders {
		if value := response.Header.Get(name); value != "" {
			headers[name] = value
		}
	}
	head, err := json.Marshal(headers)
	check(s.t, err)
	body, err := io.ReadAll(response.Body)
	check(s.t, err)
	if !strings.HasPrefix(headers["Content-Type"], "application/json") {
		body, err = json.Marshal(string(body))
		check(s.t, err)
	}
	return fmt.Sprintf("%s\n%s\n", head, strings.TrimSpace(string(body)))
}

func (s *storyRun) connect(url string) {
	if !strings.HasPrefix(url, "ws://"+s.variables["PAGE"]+"/") {
		s.t.Fatalf("%s is not at the server's page", url)
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), realnettest.Patience)
	defer cancel()
	socket, _, err := websocket.Dial(ctx, url, nil)
	check(s.t, err)
	frames := make(chan string, 100) // more than a chapter has
	s.frames = frames
	go receiveFrames(socket, frames)
	s.t.Cleanup(func() {
		_ = socket.CloseNow() // the server may have closed it
		for range frames {    // until receiveFrames has ended
		}
	})
}

// receiveFrames reads all the time, as libraries do, because the server's pings need an answer. It
// acknowledges each envelope.
func receiveFrames(socket *websocket.Conn, frames chan<- string) {
	defer close(frames)
	for ctx := context.Background(); ; {
		_, frame, err := socket.Read(ctx)
		if err != nil {
			return
		}
		var envelope struct {
			ID string `json:"envelope_id"`
		}
		if json.Unmarshal(frame, &envelope) == nil && envelope.ID != "" {
			// Read tells of an end
			_ = socket.Write(ctx, websocket.MessageText, fmt.Appendf(nil, `{"envelope_id":%q}`, envelope.ID))
		}
		frames <- string(frame)
	}
}

// readFrames returns all frames up to one with a text. So an event that the release did not send is found too.
func (s *storyRun) readFrames(last string) proctest.Result {
	ctx, cancel := context.WithTimeout(s.t.Context(), realnettest.Patience)
	defer cancel()
	var lines strings.Builder
	for {
		select {
		case frame, open := <-s.frames:
			if !open {
				s.t.Fatalf("the socket has ended without %s, after\n%s", last, &lines)
			}
			fmt.Fprintln(&lines, frame)
			if strings.Contains(frame, last) {
				return proctest.Result{Code: http.StatusOK, Stdout: lines.String()}
			}
		case <-ctx.Done():
			s.t.Fatalf("waited in vain for a frame with %s, after\n%s", last, &lines)
		}
	}
}
