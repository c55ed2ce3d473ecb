package web

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"image"
	"image/png"
	"io"
	"io/fs"
	"math/rand/v2"
	"mime"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/web/internal/httpbase"
)

// uploaded is a File as the page gets it.
type uploaded struct {
	Key, Name, Type string
	Width, Height   int
}

func (f uploaded) id() string   { return f.Key[:strings.Index(f.Key, "-")] }
func (f uploaded) path() string { return "/api/files/" + f.Key }

// uploader signs up, and waits until the cluster has the feature level of files.
func uploader(t *testing.T, c *realnettest.Cluster, server int, name string) *visitor {
	v := visit(t, c, server).signUp(name)
	c.Until("a server that takes files", func() bool {
		answer, _ := v.request("POST", "/api/files/check?key=1&size=1", "")
		return answer.StatusCode == http.StatusNoContent
	})
	return v
}

func (v *visitor) upload(name, content string) (f uploaded) {
	v.t.Helper()
	said := v.want(http.StatusOK, "POST",
		fmt.Sprintf("/api/files?key=%d&name=%s", rand.Uint64(), url.QueryEscape(name)), content)
	check(v.t, json.Unmarshal([]byte(said), &f))
	return f
}

// headers gets a path, and gives the answer's headers as text.
func (v *visitor) headers(status int, path string) string {
	v.t.Helper()
	answer, said := v.request("GET", path, "")
	if answer.StatusCode != status {
		v.t.Fatalf("GET %s: status %d, want %d: %.200s", path, answer.StatusCode, status, said)
	}
	var all strings.Builder
	check(v.t, answer.Header.Write(&all))
	return all.String()
}

func picture(w, h int) string {
	var b bytes.Buffer
	_ = png.Encode(&b, image.NewGray(image.Rect(0, 0, w, h)))
	return b.String()
}

// billionPixels is a PNG whose header lies.
func billionPixels() string {
	b := []byte(picture(1, 1))
	binary.BigEndian.PutUint64(b[16:], 40_000<<32|25_000)
	binary.BigEndian.PutUint32(b[29:], crc32.ChecksumIEEE(b[12:29]))
	return string(b)
}

// storedFiles lists all that a server has below its folder of files.
func storedFiles(dir string) (paths []string) {
	_ = filepath.WalkDir(filepath.Join(dir, "files"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

// A file that was uploaded at a follower comes from every server: whole, in parts, and as a preview. The same key gives
// the same file.
func TestUploadAndDownload(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Size: 3})
	ada := uploader(t, c, (c.Leader()+1)%3, "ada")
	content := picture(1600, 100)
	first := ada.want(http.StatusOK, "POST", "/api/files?key=18446744073709551615&name=a.png", content)
	var f uploaded
	check(t, json.Unmarshal([]byte(first), &f))
	if want := (uploaded{fmt.Sprintf("%s-%x", f.id(), sha256.Sum256([]byte(content))), "a.png", "image/png",
		1600, 100}); f != want {
		t.Fatalf("got %+v, want %+v", f, want)
	}
	for server := range 3 {
		v := *ada // the page stays where it is, and turns to this server
		v.url = visit(t, c, server).url
		contains(t, v.want(http.StatusOK, "POST", "/api/files?key=18446744073709551615&name=a.png", content), f.Key)
		if v.want(http.StatusOK, "GET", f.path(), "") != content ||
			v.with("Range", "bytes=10-19").want(http.StatusPartialContent, "GET", f.path(), "") != content[10:20] {
			t.Errorf("n%d gives other bytes", server+1)
		}
		contains(t, v.headers(http.StatusOK, f.path()), "Access-Control-Allow-Origin: "+ada.url)
	}
	etag := fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(content)))
	contains(t, ada.headers(http.StatusOK, f.path()), "Content-Type: image/png\r",
		"inline; ", "Etag: "+etag, "Accept-Ranges: bytes")
	contains(t, ada.headers(http.StatusOK, f.path()+"?download"), "attachment; ")
	contains(t, ada.with("If-None-Match", etag).headers(http.StatusNotModified, f.path()), "private, no-cache")
	ada.with("Range", "bytes=99999-").headers(http.StatusRequestedRangeNotSatisfiable, f.path())
	ada.with("Range", "bytes=0-0,2-2").headers(http.StatusOK, f.path())
	for path, want := range map[string]image.Point{"/preview": {800, 50}, "/preview?square": {192, 192}} {
		answer, preview := ada.request("GET", f.path()+path, "")
		size, err := png.DecodeConfig(strings.NewReader(preview))
		if err != nil || image.Pt(size.Width, size.Height) != want || answer.Header.Get("Content-Type") != "image/png" {
			t.Errorf("%s is %v, want %v: %v, %v", path, size, want, err, answer.Header)
		}
		ada.with("If-None-Match", answer.Header.Get("ETag")).headers(http.StatusNotModified, f.path()+path)
	}
	preflight, _ := ada.request("OPTIONS", "/api/files", "")
	contains(t, preflight.Header.Get("Access-Control-Allow-Headers"), "Content-Type", "Range")
}

// A link is no key: each request has the rights of the file's message, also for a preview, and for what
// the browser has kept.
func TestFileHasTheRightsOfItsMessage(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{})
	ada := uploader(t, c, 0, "ada")
	bob := visit(t, c, 0).signUp("bob")
	eve := visit(t, c, 0).signUp("eve")
	f := ada.upload("a.png", picture(2, 2))
	gets := func(v *visitor, status int) {
		t.Helper()
		for _, path := range []string{
			f.path(), f.path() + "?download", f.path() + "/preview", f.path() + "/preview?square",
		} {
			v.headers(status, path)
			if status != http.StatusOK {
				contains(t, v.with("If-None-Match", "*").headers(status, path), "no-store", "application/json")
			}
		}
	}
	gets(bob, http.StatusNotFound)
	socket := ada.socket()
	body := base64.StdEncoding.EncodeToString([]byte(chat.WithFiles("look", f.Name)))
	contains(t, socket.call(fmt.Sprintf(`"dseq":2,"send":{"to":"bob","body":%q,"files":[%s]}`, body, f.id())),
		"CLASS_APPLIED")
	contains(t, bob.socket().call(`"history":{"with":"ada","limit":1}`), f.Key, `"type":"image/png"`, `"width":2`)
	gets(bob, http.StatusOK)
	contains(t, bob.headers(http.StatusOK, f.path()), "Cache-Control: private, no-cache")
	gets(eve, http.StatusNotFound)
	gets(bob.with("Cookie", ""), http.StatusForbidden)
	cookie := bob.header.Get("Cookie")
	gets(bob.with("Cookie", cookie[:len(cookie)-64]+strings.Repeat("0", 64)), http.StatusForbidden)
	for _, key := range []string{f.id() + "-" + strings.Repeat("0", 64), f.id(), "..%2Fkey.pem"} {
		contains(t, bob.want(http.StatusNotFound, "GET", "/api/files/"+key, ""), "E_NO_SUCH_FILE")
	}
	contains(t, socket.call(`"dseq":3,"unsend":{"in":{"name":"bob"},"seq":1}`), "CLASS_APPLIED")
	gets(bob, http.StatusNotFound)

	f = ada.upload("me.png", picture(3, 3))
	contains(t, socket.call(`"dseq":4,"setPhoto":{"file":`+f.id()+`}`), "CLASS_APPLIED")
	gets(eve, http.StatusOK)
	contains(t, eve.socket().call(`"dseq":2,"logout":{}`), "CLASS_APPLIED")
	gets(eve, http.StatusForbidden)
}

// Pages of other origins can neither upload a file nor embed one, although the browser sends them the
// cookie of the same site.
func TestOtherPagesGetNoFiles(t *testing.T) {
	t.Parallel()
	ada := uploader(t, start(t, Config{}, realnettest.Options{}), 0, "ada")
	f := ada.upload("a.png", picture(2, 2))
	other := ada.with("Origin", "http://127.0.0.1:1")
	other.want(http.StatusForbidden, "POST", "/api/files?key=1&name=a", "a")
	other.want(http.StatusForbidden, "POST", "/api/files/check?key=1&size=1", "")
	fetch := func(site, mode string) *visitor {
		return ada.with("Origin", "").with("Sec-Fetch-Site", site).with("Sec-Fetch-Mode", mode)
	}
	for _, path := range []string{f.path(), f.path() + "/preview"} {
		other.headers(http.StatusForbidden, path)
		fetch("same-site", "no-cors").headers(http.StatusForbidden, path)
		fetch("cross-site", "no-cors").headers(http.StatusForbidden, path)
		for _, v := range []*visitor{
			fetch("same-origin", "no-cors"), fetch("same-site", "navigate"), fetch("none", "navigate"), fetch("", ""),
		} {
			contains(t, v.headers(http.StatusOK, path), "Cross-Origin-Resource-Policy: same-origin",
				"frame-ancestors 'none'")
		}
	}
}

// The bytes decide what a browser shows. Nothing may run a script, and what could, or has too many
// pixels, is a download.
func TestOnlyMediaIsInline(t *testing.T) {
	t.Parallel()
	ada := uploader(t, start(t, Config{}, realnettest.Options{}), 0, "ada").with("Content-Type", "image/png")
	const download = "Content-Disposition: attachment|Content-Type: application/octet-stream"
	for _, c := range []struct{ name, content, headers, noPreview string }{
		{"a.png", "<!doctype html><script>alert(1)</script>", download, "not a PNG"},
		{"a.svg", `<svg xmlns="http://www.w3.org/2000/svg" onload="alert(1)"/>`, download, "not a PNG"},
		{"huge.png", billionPixels(), download, "the limit is 52 million"},
		{"cut.png", picture(50, 50)[:50], "inline; |image/png", "no preview"},
		{"a.html", picture(1, 1), "inline; |image/png", ""},
		{"a.txt", "RIFF\x24\x00\x00\x00WAVEfmt ", "inline; |audio/wav|media-src 'self'", "not a PNG"},
	} {
		f := ada.upload(c.name, c.content)
		headers := ada.headers(http.StatusOK, f.path())
		contains(t, headers, append(strings.Split(c.headers, "|"), "nosniff", "default-src 'none'", "; sandbox")...)
		if strings.Contains(headers, "script") {
			t.Errorf("%s: %s", c.name, headers)
		}
		if c.noPreview != "" {
			contains(t, ada.want(http.StatusUnsupportedMediaType, "GET", f.path()+"/preview", ""),
				codeNoPreview, c.noPreview)
		}
	}
}

// A name is text: it chooses no path and no header, and a browser gets it back whole.
func TestFileNames(t *testing.T) {
	t.Parallel()
	ada := uploader(t, start(t, Config{}, realnettest.Options{}), 0, "ada")
	for given, want := range map[string]string{
		"../../key.pem": "key.pem", `..\..\a`: "a", "": "file", `a"; filename="b.exe`: `a"; filename="b.exe`,
		"it's 100%.txt":        "it's 100%.txt",
		"a\r\nSet-Cookie: b=c": "a  Set-Cookie: b=c", "photo\u202egnp.exe": "photognp.exe",
		"Grüße שלום 🎉.txt": "Grüße שלום 🎉.txt",
	} {
		f := ada.upload(given, "text")
		answer, _ := ada.request("GET", f.path(), "")
		_, got, err := mime.ParseMediaType(answer.Header.Get("Content-Disposition"))
		if err != nil || f.Name != want || got["filename"] != want || len(answer.Cookies()) > 0 {
			t.Errorf("%q became %q, want %q: %v, %v", given, f.Name, want, err, answer.Header)
		}
	}
}

// Any name gives a header in ASCII with one parameter, which is that name.
func FuzzFileNameParameters(f *testing.F) {
	f.Add("a\"\\;\r\n%41 é.txt")
	f.Fuzz(func(t *testing.T, name string) {
		header := "inline; " + fileNameParameters(name)
		_, got, err := mime.ParseMediaType(header)
		if err != nil || len(got) != 1 || got["filename"] != name ||
			strings.ContainsFunc(header, func(r rune) bool { return r < ' ' || r > '~' }) {
			t.Errorf("%q gives %s: %v", name, header, err)
		}
	})
}

// beginUpload sends the headers of an upload and the first of its bytes, on a connection that stays open.
func (v *visitor) beginUpload(length, begin string) net.Conn {
	conn, err := net.Dial("tcp", strings.TrimPrefix(v.url, "http://"))
	check(v.t, err)
	v.t.Cleanup(func() { _ = conn.Close() })
	check(v.t, conn.SetDeadline(time.Now().Add(realnettest.Patience)))
	_, err = fmt.Fprintf(conn,
		"POST /api/files?key=7&name=a HTTP/1.1\r\nHost: %s\r\nOrigin: %s\r\nCookie: %s\r\n%s\r\n\r\n%s",
		conn.RemoteAddr(), v.url, v.header.Get("Cookie"), length, begin)
	check(v.t, err)
	return conn
}

// firstAnswer may also be a 100 Continue.
func firstAnswer(t *testing.T, conn net.Conn) string {
	t.Helper()
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	check(t, err)
	said, err := io.ReadAll(answer.Body)
	check(t, err)
	return answer.Status + " " + string(said)
}

// An upload that is empty, too large, cut off or stalled gets a clear answer, and leaves nothing behind.
func TestBadUploads(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Limits: realnet.Limits{Stall: 50 * time.Millisecond}})
	ada := uploader(t, c, 0, "ada")
	contains(t, ada.want(http.StatusBadRequest, "POST", "/api/files?key=1&name=a", ""), "E_EMPTY")
	contains(t, ada.want(http.StatusBadRequest, "POST", "/api/files/check?key=1&size=0", ""), "E_EMPTY")
	contains(t, ada.want(http.StatusRequestEntityTooLarge, "POST", "/api/files/check?key=1&size=104857601", ""),
		"E_TOO_LARGE", "max-file=100MiB")
	for _, query := range []string{
		"key=1", "size=1", "key=1&size=-1", "key=x&size=1", "key=1&size=9223372036854775808",
	} {
		contains(t, ada.want(http.StatusBadRequest, "POST", "/api/files/check?"+query, ""), codeBadRequest)
	}
	contains(t, ada.with("Cookie", "").want(http.StatusForbidden, "POST", "/api/files?key=1&name=a", "a"),
		"E_NO_SESSION")

	contains(t, firstAnswer(t, ada.beginUpload("Content-Length: 104857601", "")), "413", "max-file=100MiB")
	contains(t, firstAnswer(t, ada.beginUpload("Content-Length: 104857601\r\nExpect: 100-continue", "")), "413")
	contains(t, firstAnswer(t, ada.beginUpload("Transfer-Encoding: chunked", "1\r\na\r\n0\r\n\r\n")),
		"400", "Content-Length")
	contains(t, firstAnswer(t, ada.beginUpload("Content-Length: 1000", "a part")), "408", "E_STALLED")
	check(t, ada.beginUpload("Content-Length: 1000", "a part").Close())
	c.Until("no file on the disk", func() bool { return len(storedFiles(c.Dir(0))) == 0 })
}

// A server whose only copy is damaged gives no wrong byte, and says that the file is lost.
func TestDamagedFileIsNotServed(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{})
	ada := uploader(t, c, 0, "ada")
	f := ada.upload("a.png", picture(1, 1))
	check(t, os.WriteFile(storedFiles(c.Dir(0))[0], []byte("wrong"), 0o600))
	c.Until("the file is lost", func() bool {
		answer, said := ada.request("GET", f.path(), "")
		contains(t, said, `"code":"E_`)
		return answer.StatusCode == http.StatusGone
	})
	// What a browser has in its cache needs no copy here.
	_, sum, _ := strings.Cut(f.Key, "-")
	ada.with("If-None-Match", `"`+sum+`"`).headers(http.StatusNotModified, f.path())
	contains(t, ada.with("If-None-Match", `W/"`+sum+`-square"`).headers(http.StatusNotModified,
		f.path()+"/preview?square"), picturePolicy)
	ada.headers(http.StatusGone, f.path()+"/preview")
}

// The rest of a refused upload is read for a while. A proxy that is still sending would get a reset, and
// answer 502 instead.
func TestRefusedUploadIsRead(t *testing.T) {
	t.Parallel()
	ada := uploader(t, start(t, Config{}, realnettest.Options{}), 0, "ada")
	for _, connection := range []string{"close", "keep-alive"} { // nginx sends the first
		began := time.Now()
		conn := ada.beginUpload("Content-Length: 1073741824\r\nConnection: "+connection, "a part")
		contains(t, firstAnswer(t, conn), "413", "max-file=100MiB")
		takesMore(t, conn, began)
	}
}

// takesMore sends more than sockets buffer. On a slow machine the server may rightly have given up by then.
func takesMore(t *testing.T, conn net.Conn, began time.Time) {
	t.Helper()
	if _, err := conn.Write(make([]byte, 16<<20)); err != nil && time.Since(began) < httpbase.DrainTimeout {
		t.Errorf("the server has not read on after its answer: %v", err)
	}
	check(t, conn.Close())
}
