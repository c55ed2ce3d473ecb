//go:build slow || nightly

package main

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleysim/internal/challenge"
	"parley/internal/testing/tier"
)

// writeStaticFolder runs parleysim play --static.
func writeStaticFolder(t testing.TB) string {
	dir := t.TempDir()
	if r := parleysimIn(t.Context(), "", "play", "--static="+dir); r.code != exitOK {
		t.Fatalf("%+v", r)
	}
	return dir
}

// hostFolder serves a folder below a path, as a plain host does. simulator, unless nil, answers for the
// simulator's file.
func hostFolder(t testing.TB, dir string, simulator http.HandlerFunc) (url string) {
	const path = "/some/project/"
	mux := http.NewServeMux()
	mux.Handle("GET "+path, http.StripPrefix(path, http.FileServer(http.Dir(dir))))
	if simulator != nil {
		mux.Handle("GET "+path+simulatorName, simulator)
	}
	host := httptest.NewServer(mux)
	t.Cleanup(host.Close)
	return host.URL + path
}

// makeClick gives an edit through the page's controls.
func (p tab) makeClick(click challenge.Click) {
	p.t.Helper()
	e := click.Edit
	p.choose("#at", strings.TrimSuffix(e["at"], "s"))
	if e["for"] != "" {
		p.choose("#for", e["for"])
	}
	if strings.HasPrefix(e["on"], "n") {
		p.choose("#server", e["on"])
	}
	if strings.HasPrefix(e["on"], "c") {
		p.choose("#sender", e["on"])
	}
	if e["text"] != "" {
		p.choose("#text", e["text"])
	}
	button := "#" + strings.NewReplacer("isolate", "cut", "power-cut", "power").Replace(e["do"])
	before := p.await(`$('#plan').textContent`)
	p.click(button)
	p.await(`$('#plan').textContent !== %q`, before)
}

func addressOf(plan string) string {
	var packed bytes.Buffer
	w := zlib.NewWriter(&packed)
	_, _ = w.Write([]byte(plan))
	w.Close()
	return "#plan=" + base64.RawURLEncoding.EncodeToString(packed.Bytes())
}

// The static folder needs nothing of its host but its files.
func TestBrowserPlaysTheStaticFolder(t *testing.T) {
	tier.Nightly(t, "play")
	dir := writeStaticFolder(t)
	url := hostFolder(t, dir, nil)
	t.Run("challenges", func(t *testing.T) { winEachChallenge(openTab(t, url, 1280)) })
	t.Run("sharing", func(t *testing.T) { shareAWin(openTab(t, url+"#challenge=figure-8", 360)) })
	t.Run("addresses", func(t *testing.T) { refuseAddresses(openTab(t, url+"#plan=!", 1280)) })
	t.Run("hosts", func(t *testing.T) { loadFromOddHosts(t, dir) })
}

// winEachChallenge wins with the controls, sees the loss, the verdict and the line, and passes on the real code.
func winEachChallenge(p tab) {
	p.openLesson(1)
	p.click("#choose-challenge")
	p.click("#challenge-list button")
	for i, c := range challenge.All() {
		if i > 0 {
			p.click("#next-challenge")
		}
		p.shows("#challenge", c.Task)
		for _, click := range c.Clicks {
			p.shows("#verdict:not(.Pass, .Fail)", "Not won yet")
			p.makeClick(click)
		}
		p.shows("#verdict.Pass", "Challenge won")
		p.shows("#status:not(.failed)", lossOf(c))
		p.shows("#card", "bob sees")
		p.shows("#victory-losses", lossOf(c))
		p.shows("#victory-verdict", "Not linearizable. The conversation of")
		p.shows("#victory-lines", "core/raft/")
		p.await(`$('#victory-lines .wrong code').textContent.trim()`)
		p.click("#victory-real-code")
		p.shows("#challenge", "the same clicks pass")
		p.shows("#verdict.Pass", "Passed")
		p.shows("#challenge", `bob reads "Lunch`)
	}
}

// shareAWin follows all hints on a phone. The address then gives the same run in another browser.
func shareAWin(p tab) {
	all := challenge.All()
	for _, hint := range append(all[len(all)-1].Hints, "n3 crashes for 1 s") {
		p.click("#hint")
		p.shows("#hint-text", hint)
	}
	p.click("#hint")
	p.shows("#victory", "m.log.term(index) == m.hard.Term")
	p.await(`document.documentElement.scrollWidth <= 360 && $('#victory').scrollWidth <= $('#victory').clientWidth`)
	card := p.await(`$('#card').textContent`)
	p.await(`await new Response(new Blob([Uint8Array.fromBase64(location.hash.split('plan=')[1], {alphabet: 'base64url'})]).stream()
		.pipeThrough(new DecompressionStream('deflate'))).text() === $('#plan').textContent`)
	other := openTab(p.t, p.await(`location.href`), 1280)
	other.shows("#victory", "You have won")
	other.await(`$('#card').textContent === %q`, card)
}

// refuseAddresses says what is wrong with each, and leaves a page on which one can play.
func refuseAddresses(p tab) {
	p.shows("#status", "damaged or cut short")
	p.shows("#head", "A calm cluster")
	whole := addressOf(`{"chaos": "1s", "note": "<b>Shared"}`)
	for _, c := range [][2]string{
		{addressOf(strings.Repeat(" ", 100<<20)), "the limit is 1 MiB"},
		{whole[:len(whole)-8], "damaged or cut short"},
		{addressOf(`{"voters": 9}`), "9 voters, want 1 to 7"},
		{addressOf(`{"chaos": "1h"}`), "too large to play"},
		{addressOf(`<b>`), "invalid character"},
		{"#challenge=none", `there is no challenge "none"`},
		{"#plan=", "damaged or cut short"},
	} {
		p.await(`location.hash = %q`, c[0])
		p.shows("#status", c[1])
		p.shows("#status", "This address cannot be opened")
	}
	p.await(`location.hash = %q`, whole)
	p.shows("#lead", "<b>Shared")
}

// loadFromOddHosts shows progress while a host is slow, takes a file that the browser has unpacked, and tells why it
// cannot start.
func loadFromOddHosts(t *testing.T, dir string) {
	packed, err := os.ReadFile(filepath.Join(dir, simulatorName))
	if err != nil {
		t.Fatal(err)
	}
	goOn := make(chan struct{})
	p := openTab(t, hostFolder(t, dir, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		_, _ = w.Write(packed[:len(packed)/2])
		select {
		case <-goOn:
			_, _ = w.Write(packed[len(packed)/2:])
		case <-r.Context().Done():
		}
	}), 1280)
	p.await(`$('#loading').checkVisibility() && $('#loading-bar').value > 0.2 && $('#loading-bar').value < 0.9`)
	close(goOn)
	p.shows("#status", "Ready")
	p.await(`!$('#loading').checkVisibility()`)
	for url, want := range map[string]string{
		hostFolder(t, dir, http.NotFound):            "the host answers 404",
		"file://" + filepath.Join(dir, "index.html"): "only from a web server",
	} {
		openTab(t, url, 1280).shows("#lead", want)
	}
}

// From a checkout, the first challenge that is chosen shows its build. Without one, the page says so.
func TestBrowserBuildsAChallenge(t *testing.T) {
	tier.Nightly(t, "play")
	chooseFirst := func() tab {
		p := openTab(t, startPlay(t), 1280)
		p.shows("#status", "Ready")
		p.click("#choose-challenge")
		p.click("#challenge-list button")
		return p
	}
	p := chooseFirst()
	p.await(`$('#loading-text').textContent.includes('Building Parley')`)
	// it waits for that build, which can take longer than await allows
	postToPlay(t, p.await(`location.origin`)+"/build", "")
	p.shows("#challenge", "This Raft has a bug")
	p.makeClick(challenge.All()[0].Clicks[0])
	p.shows("#victory", "p.match = p.next - 1")
	t.Chdir(t.TempDir())
	chooseFirst().shows("#status", "is not in a checkout")
}

// How long the static page takes from a click to its new picture: in the calm world, and for the click that wins figure
// 8. Every other click is Undo.
func BenchmarkClickInStaticPage(b *testing.B) {
	url := hostFolder(b, writeStaticFolder(b), nil)
	measure := func(b *testing.B, p tab, click challenge.Click) {
		var slowest time.Duration
		for i := 0; b.Loop(); i++ {
			began := time.Now()
			if i%2 == 0 {
				p.makeClick(click)
			} else {
				p.await(`[$('#victory').close()]`)
				p.click("#undo")
				p.shows("#status", "Undone")
			}
			slowest = max(slowest, time.Since(began))
		}
		b.ReportMetric(slowest.Seconds(), "slowest-s")
	}
	b.Run("calm", func(b *testing.B) {
		p := openTab(b, url, 1280)
		p.shows("#status", "Ready")
		measure(b, p, challenge.Click{Edit: map[string]string{"do": "power-cut", "at": "2s"}})
	})
	b.Run("figure-8", func(b *testing.B) {
		all := challenge.All()
		clicks := all[len(all)-1].Clicks
		p := openTab(b, url+"#challenge=figure-8", 1280)
		p.shows("#status", "Ready")
		p.makeClick(clicks[0])
		measure(b, p, clicks[1])
	})
}
