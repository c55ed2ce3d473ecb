//go:build slow || nightly

package browser

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/geotagtest"
	"parley/internal/testing/tier"
)

// diskFile is a file that a user has.
type diskFile struct {
	path  string
	bytes []byte
}

func onDisk(t testing.TB, name string, bytes []byte) diskFile {
	f := diskFile{filepath.Join(t.TempDir(), name), bytes}
	check(t, os.WriteFile(f.path, bytes, 0o600))
	return f
}

func noise(size int) []byte {
	b := make([]byte, size)
	rand.Read(b)
	return b
}

// String is how hasSent names a file.
func (f diskFile) String() string {
	return fmt.Sprintf("%s=%x", filepath.Base(f.path), sha256.Sum256(f.bytes))
}

func pathsAsJSON(files []diskFile) []byte {
	var paths []string
	for _, f := range files {
		paths = append(paths, f.path)
	}
	text, _ := json.Marshal(paths)
	return text
}

// choose gives files to the pane's picker, as the system's dialog does.
func (p pane) choose(files ...diskFile) {
	p.t.Helper()
	p.until("all($[0] + ' .attach').length", p.css)
	p.chooseInForm(files...)
}

// chooseInForm is choose for a pane that is no composer.
func (p pane) chooseInForm(files ...diskFile) {
	p.t.Helper()
	picker := devtools(p.tab, runtime.Evaluate, `{"expression":"document.querySelector('%s [type=file]')"}`,
		p.css).Result.ObjectID
	devtools(p.tab, dom.SetFileInputFiles, `{"objectId":%q,"files":%s}`, picker, pathsAsJSON(files))
}

// drag moves files from the desktop to the middle of the pane. The steps are dragEnter, dragOver and drop.
func (p pane) drag(files []diskFile, steps ...string) {
	p.t.Helper()
	p.until("all($[0] + ' .attach').length", p.css)
	at := p.middleOfLast(p.css)
	for _, step := range steps {
		devtools(p.tab, input.DispatchDragEvent,
			`{"type":%q,"x":%f,"y":%f,"data":{"items":[],"files":%s,"dragOperationsMask":1}}`,
			step, at[0], at[1], pathsAsJSON(files))
	}
}

func (p pane) drop(files ...diskFile) {
	p.t.Helper()
	p.drag(files, "dragEnter", "dragOver", "drop")
}

// pasteFiles pastes files whose content is their name.
func (p *tab) pasteFiles(names ...string) {
	p.t.Helper()
	p.until("document.querySelector('.attach')")
	p.is(`((clipboardData) => {
		for (const name of $[0]) clipboardData.items.add(new File([name], name));
		return !document.activeElement.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }));
	})(new DataTransfer())`, names)
}

// pasteScreenshot goes through the browser's clipboard.
func (p *tab) pasteScreenshot() {
	p.t.Helper()
	p.until("all('.attach').length")
	profile := chromedp.FromContext(p.ctx).BrowserContextID
	devtools(p, cdpbrowser.SetPermission,
		`{"permission":{"name":"clipboard-write"},"setting":"granted","browserContextId":%q}`, profile)
	const copyPicture = `(async () => {
		const canvas = new OffscreenCanvas(300, 200);
		Object.assign(canvas.getContext('2d'), { fillStyle: '#47a' }).fillRect(0, 0, 300, 200);
		await navigator.clipboard.write([new ClipboardItem({ 'image/png': await canvas.convertToBlob() })]);
	})()`
	if thrown := devtools(
		p, runtime.Evaluate, `{"expression":%q,"userGesture":true,"awaitPromise":true}`, copyPicture,
	).ExceptionDetails; thrown != nil {
		p.t.Fatal(thrown.Exception.Description)
	}
	devtools(p, input.DispatchKeyEvent, `{"type":"rawKeyDown","key":"v","modifiers":2,"commands":["paste"]}`)
}

// limitUploads slows the bytes of files, and nothing else. -1 ends that.
func (p *tab) limitUploads(bytesPerSecond int) {
	p.t.Helper()
	devtools(p, network.EmulateNetworkConditionsByRule,
		`{"matchedNetworkConditions":[{"urlPattern":"*://*:*/api/files?*","latency":0,"downloadThroughput":-1,"uploadThroughput":%d}]}`,
		bytesPerSecond)
}

func (p *tab) isUploading() {
	p.t.Helper()
	p.until("all('.tile progress').some((bar) => bar.value > 0 && bar.value < 1)")
}

func (p *tab) hasStored(tiles int) {
	p.t.Helper()
	p.until("all('.tile').length === $[0] && all('.tile[data-phase=stored]').length === $[0]", tiles)
}

// latestMessages asks a server for the open conversation, with its threads.
const latestMessages = `(await (await importFile('net/connection.js')).ask({ history: { conversation: (await importFile('lib/state.js')).state.open.id, latest: true, limit: 50 } })).thread.messages`

// hasSent waits until nothing is pending. Then the conversation must have exactly these messages, each as
// its text and its files.
func (p *tab) hasSent(messages ...string) {
	p.t.Helper()
	p.until("(await (await importFile('net/sender.js')).unsentTexts()).length === 0 && "+latestMessages+
		".length >= $[0]", len(messages))
	got := value[[]string](p, `await importFile('chat/attachments.js').then(async ({ textOf }) => `+latestMessages+`
		.map((m) => [textOf(m), ...m.files.map((f) => f.name + '=' + f.key.split('-')[1])].join(' ').trim()))`)
	if a, b := strings.Join(got, "\n"), strings.Join(messages, "\n"); a != b {
		p.t.Fatalf("the conversation has\n%s\nwant\n%s", a, b)
	}
}

// keptFiles counts what the browser has stored of attached files.
const keptFiles = `(await (await importFile('parts/upload/store.js')).keptIDs()).length`

// lastUpload is what the cluster has answered for the one file that the browser keeps.
const lastUpload = `await importFile('parts/upload/store.js').then(async (s) => (await s.read('stored', (await s.keptIDs())[0])).file)`

// Files are pasted, chosen and dropped, in a room and in a thread. They stay with their draft, and an
// edit changes only the text.
func TestSendFiles(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	room, thread := ada.roomAndThread()
	plan := onDisk(t, "plan.pdf", noise(3000))
	odd := onDisk(t, "@bob's `a&b` 100%.txt", noise(10))
	log := onDisk(t, "log.txt", noise(70000))
	c.person(chat.Signup{Name: "bob"}).say("ada", "hello")

	ada.pasteScreenshot()
	ada.until("/Pasted [-\\d]+ [.\\d]+png/.test(texts('.tile')[0]) && all('.tile canvas')[0].getContext('2d').getImageData(9, 9, 1, 1).data[2] === 0xaa")
	ada.hasStored(1)
	removed := value[struct{ Key string }](ada, lastUpload)
	ada.until("(await fetch('/api/files/' + $[0])).ok", removed.Key)
	ada.until("all('.tile button')[0].focus(), true")
	ada.keys("\r")
	ada.hasFocusOn("textarea")
	ada.until("(await fetch('/api/files/' + $[0], { cache: 'no-store' })).status === 404 && "+keptFiles+" === 0",
		removed.Key)

	room.choose(plan, odd)
	ada.keys("two files")
	ada.hasStored(2)
	ada.openConversation("bob")
	ada.seesNo(".tile")
	ada.openConversation("general")
	ada.reloadAnew()
	ada.hasStored(2)
	ada.keys("\r\r")
	ada.hasSent(fmt.Sprint("two files ", plan, " ", odd))
	ada.until(keptFiles + " === 0")

	ada.act("two files", "Edit")
	room.composes("two files", "Editing")
	ada.pasteFiles("late.txt")
	ada.sees("#toast", "cannot attach files while editing")
	ada.say("both files")
	ada.sees(".body", "both files")

	// The cluster no longer has the upload when the message is sent, as after a day.
	ada.act("both files", "Reply in thread")
	thread.drop(log)
	ada.hasStored(1)
	ada.is("all('#thread .tile').length === 1")
	value[any](ada, "(await import('/net/sender.js')).run({ dropFile: { file: parseInt(("+lastUpload+").key) } })")
	thread.press("Send")
	ada.hasSent(fmt.Sprint("both files ", plan, " ", odd), log.String())
	ada.sees("#thread article", "log.txt")
}

// Each refusal names its files and says what to do. A message whose upload is refused keeps its text and its other
// files. Signing out deletes what the browser has kept.
func TestRefusedFiles(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	set := func(name, to string) { run(t, program(t, "parleyd"), "set", name, to, "--data", c.dir(1)) }
	set("max-file", "1MiB")
	ada := open(t, c.pageOf(1)).signUp("ada")
	room, _ := ada.roomAndThread()
	large := onDisk(t, "large.bin", noise(1<<20+200<<10))
	small := onDisk(t, "small.txt", noise(10))

	ada.until("window.requests = 0, ((send) => XMLHttpRequest.prototype.send = function (body) { requests++; send.call(this, body); })(XMLHttpRequest.prototype.send)")
	room.drop(onDisk(t, "empty.txt", nil), large, diskFile{path: t.TempDir()})
	for _, text := range []string{
		"The file is empty", "It is 1.2 MiB. Files can be up to 1 MiB", "Folders cannot be attached",
	} {
		ada.sees(".problems", text)
	}
	ada.is("requests === 0 && all('.tile').length === 0")
	ada.pasteFiles(strings.Split("a b c d e f g h i j k", " ")...)
	ada.until("/^.k. was not attached. A message can have up to 10 files/.test(texts('.problems').join())")
	ada.hasStored(10)
	ada.until("all('.tile button')[0]?.click(), all('.tile').length === 0")

	set("max-file", "2MiB") // the page has not heard of this
	set("file-quota", "1MiB")
	room.choose(large)
	ada.sees(".problems", "your storage limit of 1 MiB")
	ada.say("too much")
	ada.sees("#toast", "could not be uploaded")
	ada.click("Remove \u2068large.bin")

	// The message is sent before a server has refused: the two before it take their time.
	ada.limitUploads(1)
	first := onDisk(t, "first.bin", noise(200<<10))
	second := onDisk(t, "second.bin", noise(200<<10))
	room.choose(first, second, large, small)
	ada.until("all('.tile').length === 4")
	room.press("Send")
	ada.sees("#pending", "too much")
	ada.limitUploads(-1)
	ada.sees(".failed", "your storage limit of 1 MiB")
	ada.click("Remove \u2068large.bin")
	ada.sees(".failed", "You can send the rest")
	ada.click("Resend")
	ada.hasSent(fmt.Sprint("too much ", first, " ", second, " ", small))

	// A stand-in gives the answers of a server with a full disk, of one without its bucket, and of a proxy.
	standIn := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
		w.Header().Set("Access-Control-Allow-Credentials", "true")
		if r.Method == http.MethodOptions {
			return
		}
		status, _ := strconv.Atoi(r.FormValue("status"))
		w.WriteHeader(status)
		_, _ = io.WriteString(w, r.FormValue("body"))
	}))
	defer standIn.Close()
	ada.until("((open) => XMLHttpRequest.prototype.open = function (method, url) { open.call(this, method, answers.shift() ?? url); })(XMLHttpRequest.prototype.open)")
	answer := func(status int, body string) []string {
		return []string{fmt.Sprintf("%s?status=%d&body=%s", standIn.URL, status, url.QueryEscape(body))}
	}
	answers := func(lists ...[]string) { ada.until("window.answers = $[0]", slices.Concat(lists...)) }
	full := answer(http.StatusInsufficientStorage, `{"code":"E_NO_SPACE"}`)
	answers(full, full)
	room.choose(small)
	ada.sees(".problems", "Ask an administrator to free disk space")
	answers(slices.Repeat(answer(http.StatusFailedDependency, `{"code":"E_BUCKET","why":"access denied"}`), 2))
	ada.click("Try again")
	ada.sees(".problems", "is unavailable (access denied)")
	answers(answer(http.StatusRequestEntityTooLarge, "<html>"))
	ada.click("Try again")
	ada.sees(".problems", "A proxy in front of Parley")
	busy := answer(http.StatusServiceUnavailable, `{"code":"E_BUSY","why":"n2 is slow"}`)
	answers(slices.Repeat(slices.Concat(answer(http.StatusNoContent, ""), busy), 4)) // each after the whole file
	ada.click("Try again")
	ada.sees(".tile", "Trying again: n2 is slow")
	ada.sees(".problems", "could not store the file (n2 is slow)")
	answers(busy, full) // the page tries again by itself, also at a server that may have room
	ada.click("Try again")
	ada.hasStored(1)

	const hasDatabase = "(await indexedDB.databases()).some((d) => d.name.endsWith(':ada'))"
	ada.is("window.isOld = " + hasDatabase)
	ada.clicks("Settings", "Sign out")
	ada.sees("h1", "Sign in")
	ada.until(hasReloaded)
	ada.is("!" + hasDatabase)
}

// A message is sent while its file is on its way. It outlasts a reload, and the death of the page's server in the
// middle of the upload, and is there once although two tabs are open. A later text does not wait for it, and a
// cancelled one leaves nothing behind.
func TestUploadWhileTheServerIsKilled(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 3)
	leader := c.leader()
	ada := open(t, c.pageOf(leader)).signUp("ada")
	room, _ := ada.roomAndThread()
	video := onDisk(t, "video.bin", noise(8<<20))
	ada.limitUploads(100 << 10)

	room.choose(onDisk(t, "wrong.bin", noise(8<<20)))
	ada.say("cancelled")
	ada.sees("#pending .tile", "wrong.bin")
	ada.isUploading()
	ada.clicks("Delete", "Delete")
	ada.until(keptFiles + " === 0 && !document.querySelector('.uploading')")

	room.choose(video)
	ada.isUploading()
	ada.say("the video")
	ada.sees("#pending .tile", "video.bin")
	ada.say("meanwhile")
	ada.sees(".body", "meanwhile")
	check(t, os.Remove(video.path))
	ada.reloadAnew()
	ada.isUploading()
	other := ada.another(c.pageOf(leader))
	other.isUploading()

	c.kill(leader)
	ada.limitUploads(-1)
	ada.hasSent("meanwhile", fmt.Sprint("the video ", video))
	other.hasSent("meanwhile", fmt.Sprint("the video ", video))
	ada.until(keptFiles + " === 0")
}

// The tray, its refusals, the place for a drop and pending messages fit a phone, have enough contrast,
// and name their controls.
func TestLooksOfUploads(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	room, thread := ada.roomAndThread()
	c.person(chat.Signup{Name: "bob"}).say("#general", "Who has the photos from the launch?")
	photo := onDisk(t, "IMG_2041.jpg", geotagtest.JPEG())
	room.choose(photo, onDisk(t, "Launch plan, final version of Thursday.pdf", noise(300<<10)))
	ada.hasStored(2)
	ada.limitUploads(200 << 10)
	room.choose(onDisk(t, "keynote.mov", noise(16<<20)), onDisk(t, "notes.txt", nil))
	ada.isUploading()
	room.draft("Here they are")
	ada.look("upload-tray")

	ada.keys("\r")
	ada.sees("#pending", "Here they are")
	ada.act("Who has the photos from the launch?", "Reply in thread")
	run(t, program(t, "parleyd"), "set", "file-quota", "1MiB", "--data", c.dir(1))
	thread.choose(photo, onDisk(t, "slides.key", noise(2<<20)))
	ada.sees("#thread .problems", "file-quota")
	ada.look("upload-thread")

	thread.press("Close thread")
	ada.seesNo("#thread")
	ada.until(`window.dragging = setInterval(() => all('#talk')[0].dispatchEvent(
		((dataTransfer) => (dataTransfer.items.add(new File([], 'a')), new DragEvent('dragover', { dataTransfer, bubbles: true })))(new DataTransfer())), 100)`)
	ada.sees(".drop-zone", "#general")
	ada.look("upload-drop")
}
