package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/coder/websocket"
)

// startPage starts three parleyd. A write is a message that a page sends through its WebSocket at the leader.
func startPage(ctx context.Context, o *options, c *cluster) error {
	free, err := freeAddresses(6)
	if err != nil {
		return err
	}
	pages := free[:3]
	members := free[3:]
	parleyd := filepath.Join(o.bin, "page")
	names := []string{"n1", "n2", "n3"}
	founding := []string{"--auth", "open", "--send-rate", "0", "--max-queue", "1000000",
		"--peers", fmt.Sprintf("n1=%s,n2=%s,n3=%s", members[0], members[1], members[2])}
	for i, name := range names {
		dir := filepath.Join(c.dir, name)
		token, err := exec.CommandContext(ctx, parleyd, append([]string{"init", "--data", dir, "--name", name}, founding...)...).Output()
		if err != nil {
			return fmt.Errorf("parleyd init: %w", err)
		}
		if i == 0 {
			founding = []string{"--cluster", strings.TrimSpace(string(token))}
		}
		if err := c.run(parleyd, "serve", "--data", dir, "--metrics", "off", "--web", pages[i], "--web-cert", c.cert, "--web-key", c.key); err != nil {
			return err
		}
	}
	accounts := 0
	c.connect = func() (*session, error) {
		accounts++
		return c.openPage(ctx, "https://"+pages[c.leader], accounts-1)
	}
	return until(ctx, func(ctx context.Context) error {
		var status struct{ Leader string }
		out, err := exec.CommandContext(ctx, parleyd, "status", "--json", "--data", filepath.Join(c.dir, names[0])).Output()
		if err := errors.Join(err, json.Unmarshal(out, &status)); err != nil {
			return err
		}
		if c.leader = slices.Index(names, status.Leader); c.leader < 0 {
			return errors.New("nobody leads")
		}
		return nil
	})
}

// openPage signs up an account, and opens its WebSocket. It writes to the account before it, or to itself.
func (c *cluster) openPage(ctx context.Context, site string, account int) (*session, error) {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: c.tls}}
	header := http.Header{"Origin": {site}}
	signup, err := http.NewRequestWithContext(ctx, "POST", site+"/api/session", strings.NewReader(fmt.Sprintf(`{"signup":{"name":"u%d"}}`, account)))
	if err != nil {
		return nil, err
	}
	signup.Header = header
	signup.Close = true
	answer, err := client.Do(signup)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if len(answer.Cookies()) == 0 {
		return nil, fmt.Errorf("sign up: %s", answer.Status)
	}
	cookie := answer.Cookies()[0] // begins with the device's id
	header.Set("Cookie", cookie.Name+"="+cookie.Value)
	ws, _, err := websocket.Dial(ctx, fmt.Sprintf("%s/api/socket?device=%.32s", site, cookie.Value), &websocket.DialOptions{HTTPClient: client, HTTPHeader: header})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = ws.CloseNow() }) // cheaper than a context for each call
	p := &page{ws: ws, to: fmt.Sprint("u", max(account-1, 0)), dseq: 2}
	return &session{write: p.send, close: func() { _ = ws.CloseNow() }}, nil
}

// page is one open page. Only one goroutine may use it.
type page struct {
	ws   *websocket.Conn
	to   string
	dseq int64 // of the next command; the signup had 1

	out []byte // the buffers are kept from one send to the next
	in  bytes.Buffer
}

// send does less than a browser, because the load shares the servers' cores: it keeps no outbox, and parses no answer.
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

// read gives the next frame, which is valid until the next call.
func (p *page) read() ([]byte, error) {
	_, r, err := p.ws.Reader(context.Background())
	if err != nil {
		return nil, err
	}
	p.in.Reset()
	_, err = p.in.ReadFrom(r)
	return p.in.Bytes(), err
}
