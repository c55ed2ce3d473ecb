//go:build slow || nightly

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// A link on another site opens the playground, which runs and builds nothing until the user clicks.
func TestBrowserAsksBeforeRunningACrossSiteLink(t *testing.T) {
	tier.Nightly(t, "play")
	url := startPlay(t)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<a href="%s%s">Play</a>`, url, addressOf(`{"chaos": "1s", "note": "Shared plan"}`))
	}))
	defer site.Close()
	p := openTab(t, strings.Replace(site.URL, "127.0.0.1", "localhost", 1), 1280)
	p.click("a")
	p.awaitLoaded("#head")
	p.shows("#head", "Run the shared simulation?")
	p.await(`$('#choose-challenge')`)
	const requests = `performance.getEntriesByType('resource').filter((r) => /\/(run|build)/.test(r.name)).length`
	p.await(requests + ` === 0`)
	p.click("#lead button")
	p.shows("#lead", "Shared plan")
	p.await(requests + ` === 1`)
}

// Links that were shared from a release's playground still open the same plan, and the same challenge.
func TestBrowserOpensReleasedLinks(t *testing.T) {
	tier.Nightly(t, "play")
	url := startPlay(t)
	for _, r := range proctest.Releases(chat.Level10) {
		open := func(link, plan string) tab {
			_, fragment, _ := strings.Cut(strings.TrimSpace(link), "#")
			p := openTab(t, url+"#"+fragment, 1280)
			p.awaitLoaded("#plan")
			var got, want map[string]any
			p.must(json.Unmarshal([]byte(p.await(`$('#plan').textContent`)), &got))
			p.must(json.Unmarshal([]byte(plan), &want))
			for _, part := range []string{"seed", "voters", "clients", "faults", "ops"} {
				if !reflect.DeepEqual(got[part], want[part]) {
					t.Errorf("a link from %s has %s %v, want %v", r.Name, part, got[part], want[part])
				}
			}
			return p
		}
		data := r.Data(t)
		read := func(name string) string {
			text, err := os.ReadFile(filepath.Join(data, name))
			if err != nil {
				t.Fatal(err)
			}
			return string(text)
		}
		open(read("play-address.txt"), read("plans/played.json"))
		if r != proctest.Latest() { // the archives have no link to a challenge
			continue
		}

		cmd := exec.Command(filepath.Join(r.Commands(t), "parleysim"), "play")
		cmd.Dir = r.Source(t)
		server := proctest.Start(t, cmd)
		address := regexp.MustCompile(`http://\S+/`)
		pollUntil(t, "the released playground", func() bool { return address.MatchString(server.Log.String()) })
		old := openTab(t, address.FindString(server.Log.String())+"#challenge=figure-8", 1280)
		old.awaitLoaded("#plan")
		link := old.await(`location.hash.includes('plan=') && location.href`)
		open(link, old.await(`$('#plan').textContent`)).await(`location.hash.includes('challenge=figure-8')`)
	}
}

// awaitLoaded waits until an element has text. Unlike await, it survives a navigation and allows time to
// compile Parley.
func (p tab) awaitLoaded(selector string) {
	p.t.Helper()
	script := fmt.Sprintf("document.querySelector(%q).textContent", selector)
	pollUntil(p.t, "text in "+selector, func() bool {
		text, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](script))
		return err == nil && text != ""
	})
}

func pollUntil(t testing.TB, what string, done func() bool) {
	t.Helper()
	deadline := time.Now().Add(10 * time.Minute)
	for tick := time.Tick(200 * time.Millisecond); !done(); <-tick {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}
