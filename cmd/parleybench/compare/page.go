package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/coder/websocket"
)

// startPage starts three parleyd servers. A write is a message sent over the web app's WebSocket to the leader.
func startPage(ctx context.Context, o *options, c *cluster) error {
	at, err := c.choosePorts(o)
	if err != nil {
		return err
	}
	pages := at.clients
	members := at.members
	parleyd := filepath.Join(o.bin, "page")
	names := []string{"n1", "n2", "n3"}
	founding := []string{"--auth", "open", "--send-rate", "0", "--max-queue", "1000000",
		"--peers", fmt.Sprintf("n1=%s,n2=%s,n3=%s", members[0], members[1], members[2])}
	for i, name := range names {
		dir := filepath.Join(c.dir, name)
		token, err := exec.CommandContext(ctx, parleyd,
			append([]string{"init", "--data", dir, "--name", name}, founding...)...).Output()
		if err != nil {
			return fmt.Errorf("parleyd init: %w", err)
		}
		if i == 0 {
			founding = []string{"--cluster", strings.TrimSpace(string(token))}
		}
		err = c.run(parleyd, "serve", "--data", dir, "--listen", at.listen[i], "--metrics", at.monitors[i],
			"--web", pages[i], "--web-cert", c.cert, "--web-key", c.key)
		if err != nil {
			return err
		}
	}
	c.state = func(ctx context.Context, i int) (raftState, error) { return c.parleyState(ctx, at.monitors[i]) }
	accounts := 0
	var p *page
	c.connect = func() (_ *session, err error) {
		site := "https://" + pages[c.leader]
		// With -degraded, the only client reconnects with its account, because signing up again would be an extra
		// write.
		if p == nil || !o.degraded {
			accounts++
			if p, err = c.signUp(ctx, site, accounts-1); err != nil {
				return nil, err
			}
		}
		return p.open(ctx, c.http, site)
	}
	return until(ctx, func(ctx context.Context) error {
		for i := range names {
			s, err := c.state(ctx, i)
			if err != nil {
				return err
			}
			if s.leads {
				c.leader = i
				return nil
			}
		}
		return errors.New("nobody leads")
	})
}

// signUp creates an account that sends to the previous account. The first account sends to itself.
func (c *cluster) signUp(ctx context.Context, site string, account int) (*page, error) {
	signup, err := http.NewRequestWithContext(ctx, "POST", site+"/api/session",
		strings.NewReader(fmt.Sprintf(`{"signup":{"name":"u%d"}}`, account)))
	if err != nil {
		return nil, err
	}
	signup.Header.Set("Origin", site)
	signup.Close = true
	answer, err := c.http.Do(signup)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if len(answer.Cookies()) == 0 {
		return nil, fmt.Errorf("sign up: %s", answer.Status)
	}
	return &page{cookie: answer.Cookies()[0], to: fmt.Sprint("u", max(account-1, 0)), dseq: 2}, nil
}

// open connects the tab's WebSocket.
func (p *page) open(ctx context.Context, client *http.Client, site string) (*session, error) {
	header := http.Header{"Origin": {site}, "Cookie": {p.cookie.Name + "=" + p.cookie.Value}}
	url := fmt.Sprintf("%s/api/socket?device=%.32s", site, p.cookie.Value)
	ws, _, err := websocket.Dial(ctx, url, &websocket.DialOptions{HTTPClient: client, HTTPHeader: header})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = ws.CloseNow() }) // cheaper than a context for each call
	p.ws = ws
	return &session{write: p.send, close: func() { _ = ws.CloseNow() }}, nil
}

// page simulates one browser tab. It is not safe for concurrent use.
type page struct {
	ws     *websocket.Conn
	cookie *http.Cookie // its value begins with the device ID
	to     string
	dseq   int64 // sequence number of the next command; the sign-up used 1

	out []byte // out and in are reused across sends
	in  bytes.Buffer
}

// send sends a message and waits for the response. It does less than a browser, because the load generator shares the
// servers' cores: it keeps no outbox and doesn't parse the response.
func (p *page) send(_ context.Context, _ string, body []byte) error {
	p.out = strconv.AppendInt(append(p.out[:0], `{"calls":[{"id":`...), p.dseq, 10)
	p.out = strconv.AppendInt(append(p.out, `,"dseq":`...), p.dseq, 10)
	p.out = strconv.AppendInt(append(p.out, `,"through":`...), p.dseq-1, 10)
	p.out = append(append(p.out, `,"send":{"to":"`...), p.to...)
	p.out = append(base64.StdEncoding.AppendEncode(append(p.out, `","body":"`...), body), `"}}]}`...)
	err := p.ws.Write(context.Background(), websocket.MessageText, p.out)
	for err == nil {
		var frame []byte
		frame, err = p.read()
		switch {
		case bytes.Contains(frame, []byte(`"CLASS_APPLIED"`)):
			p.dseq++
			return nil
		case bytes.Contains(frame, []byte(`"class"`)), bytes.Contains(frame, []byte(`"error"`)):
			return fmt.Errorf("the message is not sent: %s", frame)
		}
	}
	return err
}

// read returns the next frame, which is valid until the next call.
func (p *page) read() ([]byte, error) {
	_, r, err := p.ws.Reader(context.Background())
	if err != nil {
		return nil, err
	}
	p.in.Reset()
	_, err = p.in.ReadFrom(r)
	return p.in.Bytes(), err
}
