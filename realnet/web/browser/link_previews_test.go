//go:build slow || nightly

package browser

import (
	"fmt"
	"image"
	"image/color"
	"image/png"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

const newsSite = "http://news.example.test"

// startNewsSite serves newsSite at an address that counts as public, inside the test's own network. It returns a
// function that lists the pages that were requested since its last call. The page /slow never responds.
func startNewsSite(t *testing.T) (requested func() string) {
	onlyIsolated(t)
	const address = "11.22.33.44"
	run(t, "ip", "address", "replace", address+"/32", "dev", "lo")
	hosts := filepath.Join(t.TempDir(), "hosts")
	check(t, os.WriteFile(hosts, []byte("127.0.0.1 localhost\n"+address+" news.example.test\n"), 0o644))
	// Only the mount namespace of .ci/isolate sees this file, which replaces its own.
	run(t, "umount", "/etc/hosts")
	run(t, "mount", "--bind", hosts, "/etc/hosts")
	picture := image.NewRGBA(image.Rect(0, 0, 600, 315))
	for i := range 600 * 315 {
		picture.Set(i%600, i/600, color.RGBA{uint8(i % 600 / 3), uint8(90 + i/600/3), 170, 255})
	}
	var mu sync.Mutex
	var paths []string
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/picture" {
			_ = png.Encode(w, picture) // the test notices a missing image
			return
		}
		mu.Lock()
		paths = append(paths, r.URL.Path)
		mu.Unlock()
		if r.URL.Path == "/slow" {
			<-r.Context().Done()
		}
		fmt.Fprint(w, `<html><title>Harbour bridge reopens after two years</title><meta property=og:image content=/picture>
			<meta name=description content="Trams return on Monday, says @bob. <b>Cyclists</b> get a *wider* lane.">`)
	})}
	l, err := net.Listen("tcp", address+":80")
	check(t, err)
	go func() { _ = server.Serve(l) }() // ends with Close
	t.Cleanup(func() { _ = server.Close() })
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		list := strings.Join(paths, " ")
		paths = nil
		return list
	}
}

// seesDraftPreview waits until the composer's card has been on the screen for long enough to be sent.
func (p *tab) seesDraftPreview() {
	p.t.Helper()
	p.until("all('.link-draft img')[0]?.naturalWidth === 320 && !all('.link-draft')[0].getAnimations().length")
}

// lookOnLaptop is look, with one more screenshot in a short window.
func (p *tab) lookOnLaptop(scene string) {
	p.t.Helper()
	p.look(scene)
	if *shots != "" {
		p.do(chromedp.EmulateViewport(1366, 650))
		shot, err := p.window.screenshot()
		check(p.t, err)
		check(p.t, os.WriteFile(filepath.Join(*shots, scene+"-1366x650.png"), shot, 0o644))
	}
}

// The composer previews a finished link once the setting is on. The card travels with the message, mentions nobody, is
// not searched, and stays through an edit only if its link does.
func TestLinkPreviews(t *testing.T) {
	tier.Nightly(t, "previews")
	requested := startNewsSite(t)
	wantRequests := func(want string) {
		t.Helper()
		if got := requested(); got != want {
			t.Fatalf("the site was asked for %q, want %q", got, want)
		}
	}
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	bob.do(chat.SetNotify{Parts: chat.NotifyKeywords, Settings: chat.NotifySettings{Keywords: "trams"}})
	bob.say(chat.General, "Any news about the commute?")
	lastIs := func(body string, files int) {
		t.Helper()
		realnettest.Until(t, body, func() bool {
			history, err := bob.Ask(t.Context(), replica.History{With: chat.General, Latest: true, Limit: 1}, false)
			check(t, err)
			m := history.Thread.Messages[0]
			return m.Body == body && len(m.Files.Names()) == files && m.Mention != chat.Mentioned
		})
		ada.seesNo(".pending li")
	}
	editLast := func() {
		ada.until("all('#text')[0].focus(), true")
		ada.keys(kb.ArrowUp)
		ada.sees(".context", "Editing")
	}
	ada.until("all('#composer .toolbar, #composer .formats').length")
	ada.is("(await (await fetch('/api/preview', {method: 'POST', body: JSON.stringify({url: $[0]})})).text()) === '{}\\n'", newsSite)
	wantRequests("")

	c.give(chat.Set{Name: "link-previews", Value: "on"})
	const link = newsSite + "/bridge"
	const preview = "\n[preview] " + link + " `Harbour bridge reopens after two years` " +
		"`Trams return on Monday, says @bob. <b>Cyclists</b> get a *wider* lane.`\n[file: link-preview.jpg]"
	ada.write("#text", "Finally: "+newsSite+"/bri")
	ada.keys("dge ")
	ada.seesDraftPreview()
	wantRequests("/bridge")
	ada.lookOnLaptop("preview-composed")
	ada.keys("\r")
	lastIs("Finally: "+link+preview, 1)
	ada.until("all('article .link-card img')[0]?.naturalWidth === 320")
	ada.sees("article .link-card", "news.example.testHarbour bridge reopens after two yearsTrams return on Monday, says @bob. <b>Cyclists</b> get a *wider*")
	ada.shows("Any news about the commute?", "Finally: "+link)
	ada.seesNo(".link-draft *, .files")
	ada.lookOnLaptop("preview-read")
	ada.until("all('article').at(-1).focus(), true")
	ada.tabTo("Harbour")
	hits := func(q replica.Search) int {
		reply, err := bob.Ask(t.Context(), q, false)
		check(t, err)
		return len(reply.Found.Hits)
	}
	realnettest.Until(t, "the search index", func() bool { return hits(replica.Search{Words: "finally"}) == 1 })
	if n := hits(replica.Search{Words: "harbour"}) + hits(replica.Search{Words: "finally", With: replica.HasFile}); n != 0 {
		t.Errorf("search has %d hits in the preview", n)
	}

	editLast()
	ada.hasDraft("Finally: " + link)
	ada.write("#text", "At last: "+link)
	ada.keys("\r")
	lastIs("At last: "+link+preview, 1)
	ada.sees(".body", "At last")
	editLast()
	ada.write("#text", "Never mind")
	ada.keys("\r")
	lastIs("Never mind", 0)
	ada.seesNo(".link-card, .files")

	// A pasted link needs no space. A removed card is not fetched again.
	ada.write("#text", link)
	ada.is("!("+pasteEvent+")", link, "") // no handler cancels the event, so the browser would insert the text
	ada.seesDraftPreview()
	ada.tabTo("Remove link preview")
	ada.keys("\r")
	ada.seesNo(".link-card")
	ada.keys(" ok\r")
	lastIs(link+" ok", 0)
	wantRequests("/bridge")

	// Sending does not wait for a card.
	ada.write("#text", newsSite+"/slow")
	ada.keys(" ")
	realnettest.Until(t, "the request", func() bool { return requested() == "/slow" })
	ada.keys("\r")
	lastIs(newsSite+"/slow", 0)
}

// A card that arrives behind the scheduling dialog has not been seen, so it is not sent. The tab's fetch is replaced, and
// no site is contacted.
func TestPreviewBehindADialogIsNotSent(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	ada.until("await (await importFile('chat/on_demand.js')).writing()")
	ada.is(`((real) => window.fetch = (url, ...rest) => !String(url).endsWith('/api/preview') ? real(url, ...rest)
		: new Promise((done) => window.respond = () => (done(Response.json({line: $[0]})), true)))(fetch.bind(window))`,
		"[preview] "+newsSite+" `News`")
	ada.write("#text", newsSite)
	ada.keys(" ")
	ada.until("window.respond")
	ada.click("Schedule for later")
	ada.until("all('[name=when]').length")
	ada.is("respond()")
	ada.until("document.querySelector('.link-draft .link-card')")
	ada.until("document.querySelector('.link-draft').getAnimations().every((a) => a.playState !== 'running')")
	ada.submit("when", "tomorrow 9:00")
	ada.hasScheduled(newsSite)
}
