//go:build slow || nightly

package browser

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// sample is a file that a browser makes. blob is an expression that may use the functions of makers.
type sample struct{ name, blob string }

// makers draw hills or a chart, hum, and record a film.
const makers = `
	const canvas = (width, height) => Object.assign(document.createElement('canvas'), {width, height}).getContext('2d');
	const encoded = (g) => Uint8Array.from(atob(g.canvas.toDataURL().split(',')[1]), (c) => c.charCodeAt(0));
	const paint = (g, hue, sun = 0.7) => {
		const {width: w, height: h} = g.canvas;
		g.fillStyle = 'hsl(' + hue + ' 70% 82%)', g.fillRect(0, 0, w, h);
		g.fillStyle = '#fff6dc', g.beginPath(), g.arc(w * sun, h * 0.3, Math.min(w, h) / 9, 0, 7), g.fill();
		for (let i = 0; i < 3; i++) {
			g.fillStyle = 'hsl(' + (hue + 12 * i) + ' 38% ' + (60 - 15 * i) + '%)', g.beginPath(), g.moveTo(0, h);
			for (let x = 0; x <= w + 4; x += 4) g.lineTo(x, h * (0.52 + 0.14 * i + 0.08 * Math.sin(x / w * (7 - i) + 2 * i + hue)));
			g.lineTo(w, h), g.fill();
		}
		return g;
	};
	const hills = (w, h, hue) => encoded(paint(canvas(w, h), hue));
	const chart = () => {
		const g = canvas(880, 340);
		g.fillStyle = '#fff', g.fillRect(0, 0, 880, 340), g.fillStyle = '#1e2624', g.font = '600 26px sans-serif', g.fillText('Response time, ms', 36, 52);
		[190, 204, 182, 215, 198, 208, 96, 84, 90, 78, 82].forEach((v, i) => (g.fillStyle = v > 100 ? '#c9d1cd' : '#2a8f7f', g.fillRect(36 + 75 * i, 308 - v, 56, v)));
		return encoded(g);
	};
	const hum = (seconds) => {
		const n = 8000 * seconds, words = (...list) => new Uint32Array(list);
		return new Blob(['RIFF', words(36 + n), 'WAVEfmt ', words(16, 0x10001, 8000, 8000, 0x80001), 'data', words(n),
			Uint8Array.from({length: n}, (_, i) => 128 + 9 * Math.sin(i / 5))]);
	};
	const film = async () => {
		const g = canvas(320, 180), stream = g.canvas.captureStream(), parts = [];
		const recorder = new MediaRecorder(stream, {mimeType: 'video/webm;codecs=vp8'});
		const next = (event) => new Promise((done) => recorder.addEventListener(event, done, {once: true}));
		let sun = 0.2;
		const painter = setInterval(() => paint(g, 200, sun += 0.02), 30);
		recorder.ondataavailable = ({data}) => data.size && parts.push(data);
		recorder.start(100);
		while (parts.length < 5) await next('dataavailable');
		recorder.stop(), clearInterval(painter), await next('stop');
		return new Blob(parts);
	};`

// billionPixels is the beginning of a PNG of 40,000 by 25,000 pixels.
var billionPixels = sample{"huge.png", fmt.Sprintf("Uint8Array.from(%q.match(/../g), (x) => parseInt(x, 16))",
	pngHeader(40000, 25000))}

func pngHeader(width, height uint32) string {
	chunk := append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32([]byte("IHDR"), width), height),
		8, 2, 0, 0, 0)
	return fmt.Sprintf("%x",
		binary.BigEndian.AppendUint32(append([]byte("\x89PNG\r\n\x1a\n\x00\x00\x00\x0d"), chunk...),
			crc32.ChecksumIEEE(chunk)))
}

// sharer uploads in a browser, and sends from a program, so that these tests do not depend on the composer.
type sharer struct {
	*tab
	client person
}

func startSharing(t *testing.T, size int) (*cluster, sharer) {
	c, ada := startTeam(t, size)
	return c, sharer{ada, c.person(chat.Login{Name: "ada"})}
}

type uploaded struct{ Key, Name string }

func (f uploaded) id() chat.FileID {
	key, _ := chat.ParseFileKey(f.Key)
	return key.ID
}

func (s sharer) store(f sample) uploaded {
	s.t.Helper()
	return value[uploaded](s.tab, `(async () => { `+makers+`
		const answer = await fetch('/api/files?' + new URLSearchParams({name: $[0], key: $[1]}), {method: 'POST', body: await (`+f.blob+`)});
		if (!answer.ok) throw new Error(await answer.text());
		return answer.json();
	})()`, f.name, fmt.Sprint(rand.Uint64()))
}

// share sends a message to #general.
func (s sharer) share(text string, samples ...sample) (chat.Result, []uploaded) {
	s.t.Helper()
	return s.shareAs(chat.Send{To: "#general", Body: text}, samples...)
}

func (s sharer) shareAs(send chat.Send, samples ...sample) (chat.Result, []uploaded) {
	s.t.Helper()
	var files []uploaded
	var ids []chat.FileID
	var names []string
	for _, f := range samples {
		file := s.store(f)
		files = append(files, file)
		ids = append(ids, file.id())
		names = append(names, file.Name)
	}
	send.Body = chat.WithFiles(send.Body, names...)
	send.Files = chat.FileIDsOf(ids...)
	return s.client.do(send), files
}

// seesPictures waits until exactly n images that match css have arrived.
func (p *tab) seesPictures(css string, n int) {
	p.t.Helper()
	p.until("all($[0]).filter((e) => (e.loading = 'eager', e.complete && e.naturalWidth)).length === $[1]", css, n)
}

// holdFileViews keeps files.css, and with it files.js, from the page until release is called.
const holdFileViews = `{
	const released = new Promise((resolve) => { window.release = resolve; });
	const append = Node.prototype.appendChild;
	Node.prototype.appendChild = function (node) {
		return node.href?.endsWith('/parts/files/files.css') ? (released.then(() => append.call(this, node)), node) : append.call(this, node);
	};
}`

// Nothing moves when the scripts for files arrive, or the pictures. The large view works with keys, a finger and Back.
func TestPicturesKeepTheirPlaceAndOpenLarge(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startSharing(t, 1)
	root, _ := ada.share("Before and after", sample{"chart.png", "chart()"})
	ada.share("", sample{"dawn.png", "hills(1600, 1000, 20)"}, sample{"tower.png", "hills(300, 900, 200)"},
		sample{"notes.txt", "'notes'"}, sample{"hum.wav", "hum(1)"})
	last, _ := ada.share("", sample{"dot.png", "hills(16, 16, 100)"})
	ada.shareAs(chat.Send{To: "#general", ReplyTo: root.Seq, Placement: chat.InThread},
		sample{"wide.png", "hills(2000, 100, 300)"})

	devtools(ada.tab, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`, holdFileViews)
	const layout = "JSON.stringify(all('article, .files > li').map((e) => e.getBoundingClientRect()))"
	for _, width := range []int64{360, 1280} {
		check(t, ada.window.resize(width, 760))
		ada.beginReload()
		ada.until(
			hasReloaded + " && all('.files > li').length === 6 && all('a.replies').length && !all('.line.new').length",
		)
		ada.sees(".files > li", "notes.txt")
		ada.seesNo(".files img")
		ada.until("all('.attach').length && " + twoFrames) // the composer has its size
		before := value[string](ada.tab, layout)
		ada.until("release(), true")
		ada.seesPictures(".files img", 4)
		if after := value[string](ada.tab, layout); after != before {
			t.Errorf("at %d pixels the messages have moved\nfrom %s\nto   %s", width, before, after)
		}
	}
	ada.shows("Before and after")
	ada.lookIfAsked("files-pictures")

	ada.until("all('article')[1].focus(), true")
	ada.until("all('.file-picture')[1].tabIndex === 0 && all('.file-picture')[0].tabIndex === -1")
	ada.keys("\t\r")
	showsLarge := func(name, position string) {
		t.Helper()
		ada.until("texts('#dialog-title')[0] === $[0] && all('.stage img').length === 1 && all('.stage img')[0].naturalWidth", name)
		ada.sees(".position", position)
	}
	showsLarge("dawn.png", "2 of 4")
	ada.until("all('.stage img')[0].naturalWidth === 1600 && all('.stage img')[0].width < 1280")
	ada.look("files-large")
	ada.keys("z")
	ada.until("all('.stage img')[0].width === 1600 && all('.stage')[0].scrollLeft > 0")
	ada.keys("z" + kb.Home)
	showsLarge("chart.png", "1 of 4")
	ada.keys(kb.ArrowLeft + kb.ArrowRight + kb.ArrowRight)
	showsLarge("tower.png", "3 of 4")
	ada.keys(kb.Escape)
	ada.until("!document.querySelector('dialog[open]') && document.activeElement.title === 'dawn.png'")

	check(t, ada.window.resize(360, 760))
	ada.until("all('.file-picture')[2].click(), true")
	showsLarge("tower.png", "3 of 4")
	for _, touch := range []string{`"touchStart","touchPoints":[{"x":250,"y":300}]`,
		`"touchMove","touchPoints":[{"x":100,"y":300}]`, `"touchEnd","touchPoints":[]`} {
		devtools(ada.tab, input.DispatchTouchEvent, `{"type":%s}`, touch)
	}
	showsLarge("dot.png", "4 of 4")
	ada.until("history.back(), true")
	ada.until("!document.querySelector('dialog[open]') && texts('#title')[0] === '#general'")

	ada.until("all('.file-picture')[3].click(), true")
	showsLarge("dot.png", "4 of 4")
	ada.client.do(chat.Unsend{In: chat.Where{Name: "#general"}, Seq: last.Seq})
	ada.until("!document.querySelector('dialog[open]') && all('.file-picture').length === 3")

	ada.click("1 reply")
	ada.seesPictures("#thread .files img", 2)
	ada.lookIfAsked("files-thread")
}

// Players seek, and play on when their row is drawn again. One plays at a time.
func TestPlayersSeekAndPlayOn(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startSharing(t, 1)
	sent, _ := ada.share("Listen", sample{"hum.wav", "hum(300)"})
	ada.share("", sample{"sunrise.webm", "film()"})
	ada.until("all('audio')[0].duration === 300 && all('video')[0].videoWidth === 320")
	ada.lookIfAsked("files-players")

	ada.until("all('video')[0].focus(), all('video')[0].loop = true")
	ada.until("all('video')[0].currentTime = 0.2")
	ada.until("((v) => !v.seeking && v.readyState > 1 && v.currentTime === 0.2)(all('video')[0])")
	ada.keys(" ")
	ada.until("!all('video')[0].paused")

	ada.until("(window.player = all('audio')[0]).currentTime = 200")
	ada.until("player.focus(), !player.seeking && player.currentTime === 200")
	ada.keys(" ")
	ada.until("player.currentTime > 200 && all('video')[0].paused")
	ada.client.do(chat.React{In: chat.Where{Name: "#general"}, Seq: sent.Seq, Emoji: "👍"})
	ada.sees(".reactions", "1")
	ada.until("all('audio')[0] === player && document.activeElement === player && !player.paused && player.currentTime > $[0]",
		value[float64](ada.tab, "player.currentTime"))
}

// What is no picture is a card, whatever its name says. Names stay text in cards, quotes, lists and hits.
func TestFileCardsListAndSearch(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startSharing(t, 1)
	ada.click("Files")
	ada.sees(".hint", "No files have been shared in #general")
	ada.click("Close")
	const html = "<script>window.pwned = 1</script>"
	hostile := []sample{{`"><img src=x onerror=alert(1)> *a* @ada ` + "`b`.txt", "'a'"},
		{"../../evil\u202efdp\n.exe", "'b'"},
		{"דוח שנתי 2026.pdf", "'c'"}, {strings.Repeat("long", 60) + ".zip", "'d'"}}
	ada.share("", sample{"cat.png", fmt.Sprintf("%q", html)}, billionPixels,
		sample{"cut.png", "hills(300, 200, 0).slice(0, 100)"})
	_, named := ada.share("", hostile...)
	report, _ := ada.share("The *numbers*", sample{"__budget__ plan.png", "chart()"})
	ada.client.do(chat.Send{To: "#general", ReplyTo: report.Seq, Body: "Thanks"})

	ada.shows("The numbers", "Thanks")
	ada.sees(".quote", "The numbers __budget__ plan.png")
	ada.is(`((quote) => { // the names of the files give way to a short text
		quote.style.width = '260px';
		const { scrollWidth, clientWidth } = quote.querySelector(':scope > bdi');
		return quote.style.width = '', scrollWidth <= clientWidth;
	})(all('.quote')[0])`)
	ada.sees(".file", "cat.png 33 bytes · No preview available")
	ada.sees(".file", "huge.png 33 bytes · Too large to preview")
	ada.sees(".file", "cut.png 100 bytes · No preview available")
	for _, f := range named {
		ada.until("texts('.file bdi').includes($[0])", f.Name)
	}
	ada.seesPictures("article img", 1)
	ada.until("!window.pwned && !all('article').some((e) => e.textContent.includes('[file:'))")
	ada.look("files-cards")

	saved := t.TempDir()
	devtools(ada.tab, cdpbrowser.SetDownloadBehavior, `{"behavior":"allow","downloadPath":%q,"browserContextId":%q}`,
		saved, chromedp.FromContext(ada.ctx).BrowserContextID)
	ada.click("Download cat.png")
	realnettest.Until(t, "the download", func() bool {
		got, _ := os.ReadFile(filepath.Join(saved, "cat.png"))
		return string(got) == html
	})

	ada.click("Files")
	ada.until("all('.listed li').length === 8 && texts('.listed b')[0] === '__budget__ plan.png'")
	ada.seesPictures(".listed img", 1)
	ada.lookIfAsked("files-list")
	ada.client.do(chat.Unsend{In: chat.Where{Name: "#general"}, Seq: report.Seq - 1})
	ada.until("all('.listed li').length === 4")
	ada.clickAmong(".listed a", "__budget__")
	ada.until("document.activeElement.dataset.seq === $[0]", fmt.Sprint(report.Seq))

	// A server makes no preview of a picture that lacks its end, and a browser shows it.
	ada.share("", sample{"wide.png", "hills(900, 100, 0).slice(0, -12)"})
	ada.until("all('article img').some((image) => image.naturalWidth === 900)")

	ada.search("plan", "__budget__ plan.png")
	ada.until("texts('.hits mark').join() === 'plan' && !texts('.hits')[0].includes('[file:')")
	ada.lookIfAsked("files-search")
}

// A file of which no server has a copy is shown as lost, and the administration counts it. There the
// limits can be set, too.
func TestLostFileAndAdministrationOfFiles(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startSharing(t, 1)
	ada.share("", sample{"notes.txt", "'x'.repeat(1536)"})
	gone := ada.store(sample{"dawn.png", "hills(400, 300, 20)"})
	copies, _ := filepath.Glob(filepath.Join(c.dir(1), "files", "*", gone.Key))
	ada.click("Administration")
	ada.sees(".entries", "ada")
	ada.client.do(chat.Send{To: "#general", Body: chat.WithFiles("", gone.Name), Files: chat.FileIDsOf(gone.id())})
	check(t, os.Remove(copies[0]))
	ada.openConversation("#general")
	ada.sees(".missing", "dawn.png Lost")
	ada.lookIfAsked("files-lost")
	ada.click("Files")
	ada.until("texts('.listed .missing')[0].includes('Lost') && all('.listed .file-action').length === 1")
	ada.click("Close")

	ada.clicks("Administration", "Settings")
	ada.openSetting("Maximum file size")
	ada.submit("value", "2GiB")
	ada.sees(".row", "2 GiB")
	ada.click("Cluster")
	for _, text := range []string{"1 file (1.5 KiB) stored", "1 file lost", "Stores 1 file (1.5 KiB)"} {
		ada.sees(".entries", text)
	}
}

// A photo takes the place of the letter. It, a picture and a player go on at the next server when the page's own dies.
func TestPhotosAndFilesOutliveTheirServer(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startSharing(t, 3)
	check(t, ada.window.navigate(c.pageOf(1))) // behind c.url, dev would choose the server
	ada.sees("#title", "#general")
	ada.share("", sample{"hum.wav", "hum(300)"})
	ada.shareAs(chat.Send{To: "ada"}, sample{"dawn.png", "hills(400, 300, 20)"})
	ada.clickAmong("#account", "Settings")
	ada.click("Edit profile")
	ada.choosePhoto("'no picture'")
	ada.sees(".error", "image")
	ada.choosePhoto("hills(500, 300, 330)")
	ada.sees(".photo", "Photo saved")
	ada.seesPictures(".avatar img", 1)
	ada.lookIfAsked("files-photo")
	ada.click("Close")
	ada.until("all('#account .arrived, article .arrived').length === 2 && texts('article .avatar')[0] === ''")
	ada.until("(window.player = all('audio')[0]).duration && (player.currentTime = 100)")
	ada.until("player.focus(), !player.seeking")
	ada.keys(" ")
	ada.until("player.currentTime > 100")

	dead := value[string](ada.tab, "new URL(player.src).origin + '/'")
	c.kill(1 + slices.IndexFunc([]int{1, 2, 3}, func(node int) bool {
		return strings.HasPrefix(c.pageOf(node)+"/", dead)
	}))
	ada.until("!player.currentSrc.startsWith($[0]) && player.readyState > 2", dead)
	ada.until("player.currentTime > 100")
	ada.until("!player.paused")
	ada.until("location.hash = '#/to/ada'")
	ada.seesPictures(".files img, article .avatar img", 2)
	// as if it had been on its way
	ada.until("((e) => e.src = $[0] + new URL(e.src).pathname.slice(1))(all('.files img')[0])", dead)
	ada.until("all('.files img').some((e) => !e.src.startsWith($[0]) && e.complete && e.naturalWidth)", dead)

	ada.clickAmong("#account", "Settings")
	ada.clicks("Edit profile", "Remove")
	ada.sees(".photo", "Photo removed")
	ada.until("!document.querySelector('.avatar img') && texts('.avatar')[0] === 'A'")
}

// choosePhoto gives the profile's dialog a file, as the browser's own dialog would.
func (p *tab) choosePhoto(blob string) {
	p.t.Helper()
	p.sees(".photo", "photo")
	value[bool](p, `(() => { `+makers+`
		const chosen = new DataTransfer();
		chosen.items.add(new File([`+blob+`], 'me.png', {type: 'image/png'}));
		return Object.assign(document.querySelector('.photo input'), {files: chosen.files}).dispatchEvent(new Event('change'));
	})()`)
}

// With -shots, this takes the picture of docs/using/attachments.md.
func TestLooksOfFiles(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startSharing(t, 1)
	bob := sharer{open(t, c.url).signUp("bob"), c.person(chat.Login{Name: "bob"})}
	bob.client.do(chat.SetPhoto{File: bob.store(sample{"me.png", "hills(300, 300, 190)"}).id()})
	ada.share("The new cache has halved our response time.", sample{"response-time.png", "chart()"})
	bob.share("Nice! Which of these for the announcement?",
		sample{"dawn.png", "hills(900, 600, 10)"}, sample{"noon.png", "hills(900, 600, 130)"},
		sample{"dusk.png", "hills(900, 600, 250)"})
	last, _ := ada.share("The first. Here are the notes.", sample{"Release notes 2.4.pdf", "new Uint8Array(245760)"})
	ada.sees(".file", "Release notes")
	ada.client.do(chat.MarkRead{In: chat.Where{Name: "#general"}, Seq: last.Seq})
	ada.beginReload() // for bob's photo
	ada.until(hasReloaded)
	ada.seesPictures("article img", 5)
	ada.look("files")
}
