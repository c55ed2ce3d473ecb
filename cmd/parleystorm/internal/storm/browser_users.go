//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/cmd/parleystorm/internal/webclient"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// Two additional users chat in an emulated browser. Their commands, reads and files go through a webclient.Page. They
// have the same operations, recorded history, latency bounds and final read as the other users.

// pagePush is the name under which the browsers' feed events are counted.
const pagePush = "page-push"

// pageNames are the users of the visible browser tab and of the hidden one.
var pageNames = []string{"pam", "pete"}

const (
	maxPageThinking  = 80 * time.Millisecond
	maxFetchThinking = 200 * time.Millisecond
)

// pageWorkload has the operations that a browser sends over its WebSocket. It has no bursts, because the web app has
// only one command in flight at a time.
var pageWorkload = withPagePrefix(slices.Concat(
	operationsNamed(slices.Concat(chatWorkload(), erasingWorkload), `direct room long edit unsend mark-read history unread
		members search join reply react pin thread without-replies group choice unsend-secret`),
	[]operation{
		{"to-page", 20, func(p *person) bool { return p.send(pageNames[p.random.IntN(len(pageNames))], p.uniqueText()) }},
		{"open", 8, (*person).openConversation},
	},
))

// fetchWorkload has the operations that a browser sends over HTTP, concurrently with pageWorkload.
var fetchWorkload = withPagePrefix(slices.Concat(
	operationsNamed(fileWorkload, "share download take-back"),
	[]operation{
		{"picture", 4, (*person).previewPicture},
		{"highlight", 4, (*person).checkSearchHighlighting},
		{"load", 3, (*person).loadPage},
		{"cancel", 3, (*person).cancelTransfer},
	},
))

func operationsNamed(all []operation, names string) (chosen []operation) {
	for name := range strings.FieldsSeq(names) {
		chosen = append(chosen, all[slices.IndexFunc(all, func(op operation) bool { return op.name == name })])
	}
	return chosen
}

// withPagePrefix prefixes the operations' names, so that they are counted separately from those of the Go client.
func withPagePrefix(list []operation) []operation {
	for i := range list {
		list[i].name = "page-" + list[i].name
	}
	return list
}

// browserUsers is the client group of the two browser users. They finish together with the other users, because a feed
// can be drained only when nobody writes. The team therefore owns their goroutines and waits for them.
type browserUsers struct{ users []*browserUser }

// browserUser is a user who chats in an emulated browser.
type browserUser struct {
	*person
	fetchCount atomic.Int64 // operations of fetchWorkload that have succeeded
}

func (*browserUsers) finish() error { return nil }
func (*browserUsers) close()        {}

func (all *browserUsers) join(c *virtualCluster) error {
	t := c.team
	for i, name := range pageNames {
		u := &browserUser{person: &person{team: t, name: name, random: rand.New(rand.NewPCG(c.Seed, uint64(100+i)))}}
		browser, err := u.signIn(c, i == 0)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		u.page = browser
		all.users = append(all.users, u)
		t.pageUsers = append(t.pageUsers, u.person)
		t.writers.Add(2)
		t.done.Go(func() { u.failf("%w", browser.Run()) })
		t.done.Go(u.runWorkloads)
	}
	return c.await("progress of the pages before any fault", all.progress())
}

// signIn creates the account and returns its browser. For the hidden tab, a second browser then takes over the account.
func (u *browserUser) signIn(c *virtualCluster, visible bool) (*webclient.Page, error) {
	first := u.newBrowser(c, 1, visible)
	if err := first.SignIn(chat.Signup{Name: u.name}); err != nil || visible {
		return first, err
	}
	second := u.newBrowser(c, 2, visible)
	return second, second.SignIn(chat.Login{Name: u.name, Takeover: true})
}

func (u *browserUser) newBrowser(c *virtualCluster, number int, visible bool) *webclient.Page {
	cfg := webclient.Config{URL: "https://" + domain, Transport: c.transport(u.name), Visible: visible,
		Seed: u.random.Uint64()}
	cfg.Transport.TLSHandshakeTimeout = 30 * time.Second // as in Chromium; a handshake outlives its request
	copy(cfg.Alias[:], fmt.Sprint(u.name, number))
	record := c.ledger.observer(u.name, u.record)
	cfg.Record = func(o client.Observation) {
		record(o)
		if o.Kind == client.Pushed {
			u.lastEvent.Store(o.N)
			u.count(u.events, pagePush)
		}
	}
	cfg.Suspend = func() {
		for u.availability.exempts(u.name) && u.think(10*time.Millisecond) { // hang while its machine does
		}
	}
	return webclient.New(u.ctx, cfg)
}

func (all *browserUsers) progress() func() error {
	var checks []func() error
	for _, u := range all.users {
		checks = append(checks, u.progress())
	}
	return func() error {
		for _, check := range checks {
			if err := check(); err != nil {
				return err
			}
		}
		return nil
	}
}

func (u *browserUser) progress() func() error {
	acked := u.ackedCommands.Load()
	event := u.lastEvent.Load()
	fetched := u.fetchCount.Load()
	return func() error {
		switch {
		case u.availability.exempts(u.name):
		case u.ackedCommands.Load() < acked+3:
			return fmt.Errorf("the page of %s gets no answers", u.name)
		case u.lastEvent.Load() < event+3:
			return fmt.Errorf("the feed of the page of %s stands at event %d", u.name, u.lastEvent.Load())
		case u.fetchCount.Load() == fetched:
			return fmt.Errorf("the page of %s gets no answers over HTTP", u.name)
		}
		return nil
	}
}

func (u *browserUser) runWorkloads() {
	twin := &person{team: u.team, name: u.name, page: u.page,
		random: rand.New(rand.NewPCG(u.random.Uint64(), 0)), textCount: 1e8}
	u.done.Go(func() {
		defer u.writers.Add(-1)
		twin.work(u.countedFetchWorkload(), maxFetchThinking)
	})
	u.work(pageWorkload, maxPageThinking)
	u.stopWriting()
	u.readEverything()
	for !u.isDrained() && u.sleep(500*time.Millisecond) { // the web app delays its acknowledgements
	}
	u.finished.Store(true)
}

func (u *browserUser) countedFetchWorkload() (list []operation) {
	for _, op := range fetchWorkload {
		list = append(list, operation{op.name, op.weight, func(p *person) bool {
			succeeded := op.do(p)
			if succeeded {
				u.fetchCount.Add(1)
			}
			return succeeded
		}})
	}
	return list
}

func (u *browserUser) isDrained() bool {
	me := u.request(client.Request{Query: replica.Whoami{}}).Identity
	return me != nil && me.Queued == 0
}

// browser returns the user's emulated browser. It panics for a user of the Go client.
func (p *person) browser() *webclient.Page { return p.page.(*webclient.Page) }

// openConversation reads the newest messages, and puts them on the screen.
func (p *person) openConversation() bool {
	t := p.request(
		client.Request{Query: replica.History{With: p.randomConversation().Name, Latest: true, WithoutReplies: true, Limit: 20}},
	).Thread
	if t == nil || t.Conversation == 0 {
		return false
	}
	p.browser().Show(t.Conversation)
	return true
}

// fetch retries an HTTP request until a server gives a definite response, which must have the given status. ok is false
// if the test has failed or ended.
func (p *person) fetch(r webclient.Request, status int) (a webclient.Answer, ok bool) {
	err := p.retryTransfer(func() (err error) {
		a, err = p.browser().Fetch(p.ctx, r)
		return err
	})
	if err != nil || a.Status != status {
		p.failf("%s %s is answered with %v and the error %v, want %d", r.Method, r.Path, a, err, status)
		return a, false
	}
	return a, true
}

// wantJSON posts to a stateless API route, and compares the response with want.
func (p *person) wantJSON(path string, body map[string]any, want string) bool {
	text, _ := json.Marshal(body) // strings and numbers cannot fail
	a, ok := p.fetch(webclient.Request{Method: http.MethodPost, Path: path, Body: text}, http.StatusOK)
	if got := strings.TrimSpace(string(a.Body)); ok && got != want {
		p.failf("%s answers %s with %s, want %s", path, text, got, want)
	}
	return ok
}

// checkSearchHighlighting calls the routes with which the web app parses search filters and highlights matches, and
// checks the responses.
func (p *person) checkSearchHighlighting() bool {
	word := p.uniqueText()
	const dayMs = 24 * 3600 * 1000
	filters := fmt.Sprintf(`{"search":{"from":%q,"in":"#general","since":0,"until":%d,"words":%q}}`,
		p.name, dayMs, word)
	matches := fmt.Sprintf(`{"matches":[[[3,%d]],[]]}`, 3+len(word)) // the emoji is two UTF-16 code units
	return p.wantJSON("/api/filters",
		map[string]any{"words": word + " from:me in:#general before:today", "now": dayMs + 1}, filters) &&
		p.wantJSON("/api/matches", map[string]any{"words": word, "texts": []string{"👍 " + word, "none"}}, matches)
}

// previewPicture uploads a PNG, downloads it whole, as a range and as a preview, and then deletes it.
func (p *person) previewPicture() bool {
	const longestPreview = 800
	scale := 1 + p.random.IntN(2)
	preview := image.Pt(longestPreview, 1+p.random.IntN(8))
	picture := image.NewGray(image.Rectangle{Max: preview.Mul(scale)})
	copy(picture.Pix, contentOf(p.random.Uint64(), int64(len(picture.Pix))))
	var content bytes.Buffer
	_ = png.Encode(&content, picture) // writing to a Buffer can't fail
	f, ok := p.uploadPicture(content.Bytes(), picture.Rect.Max)
	path := "/api/files/" + f.Key().String()
	downloaded := ok && p.wantBytes(path, nil, http.StatusOK, content.Bytes()) &&
		p.wantBytes(path, http.Header{"Range": {"bytes=8-39"}}, http.StatusPartialContent, content.Bytes()[8:40])
	return downloaded && p.wantPreview(path+"/preview", preview) && p.do(chat.DropFile{File: f.ID})
}

func (p *person) uploadPicture(content []byte, size image.Point) (f chat.File, ok bool) {
	u := client.Upload{Name: p.uniqueText() + " ö.png", Size: int64(len(content)), Content: bytes.NewReader(content)}
	u.Key = p.random.Uint64() | 1
	err := p.retryTransfer(func() (err error) {
		f, err = p.page.Upload(p.ctx, u)
		return err
	})
	want := chat.File{ID: f.ID, Sum: sha256.Sum256(content), Size: u.Size, Name: u.Name, Type: "image/png",
		Width: uint32(size.X), Height: uint32(size.Y), State: chat.FileStored}
	if err != nil || f != want {
		p.failf("the upload of a picture gives %+v and the error %v, want %+v", f, err, want)
		return f, false
	}
	return f, true
}

func (p *person) wantBytes(path string, header http.Header, status int, want []byte) bool {
	a, ok := p.fetch(webclient.Request{Method: http.MethodGet, Path: path, Header: header}, status)
	if ok && !bytes.Equal(a.Body, want) {
		p.failf("%s with the header %v has other bytes than were uploaded", path, header)
	}
	return ok
}

func (p *person) wantPreview(path string, size image.Point) bool {
	a, ok := p.fetch(webclient.Request{Method: http.MethodGet, Path: path}, http.StatusOK)
	if !ok {
		return false
	}
	if got, _, err := image.DecodeConfig(bytes.NewReader(a.Body)); err != nil ||
		image.Pt(got.Width, got.Height) != size {
		p.failf("%s has %d×%d pixels and the error %v, want %v", path, got.Width, got.Height, err, size)
	}
	return p.wantBytes(path, http.Header{"If-None-Match": {a.Header.Get("ETag")}}, http.StatusNotModified, nil)
}

var linkWithHash = regexp.MustCompile(`"(/v/[^"]+)" integrity="sha256-([^"]+)"`)

// loadPage fetches index.html and one of the files that it links to by hash. It doesn't retry, because the shared host
// name may lead to a hung server, in which case a browser loads the app from its service worker.
func (p *person) loadPage() bool {
	index, err := p.browser().Load(p.ctx, "/", nil)
	if err != nil {
		return false
	}
	links := linkWithHash.FindAllStringSubmatch(string(index.Body), -1)
	if index.Status != http.StatusOK || len(links) == 0 || index.Header.Get("Content-Security-Policy") == "" {
		p.failf("the page is answered with %v and the header %v", index, index.Header)
		return false
	}
	link := links[p.random.IntN(len(links))]
	file, err := p.browser().Load(p.ctx, link[1], nil)
	if err != nil {
		return false
	}
	if sum := sha256.Sum256(file.Body); base64.StdEncoding.EncodeToString(sum[:]) != link[2] {
		p.failf("%s does not have the hash that the page names: %v", link[1], file)
	}
	again, err := p.browser().Load(p.ctx, "/", http.Header{"If-None-Match": {index.Header.Get("ETag")}})
	if err == nil && again.Status != http.StatusNotModified {
		p.failf("the page that the browser has is answered with %v", again)
	}
	return err == nil
}
