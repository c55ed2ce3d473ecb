package importer

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"parley/core/chat"
)

const signInPage = `<!DOCTYPE html><html data-cdn="https://a.slack-edge.com/">`

// withCopy is an export that has some content for a file, of which Slack tells a type and a size.
func withCopy(mediaType string, size int, content string, more ...string) export {
	files := fmt.Sprintf(
		`"files":[{"id":"F1","name":"f","mimetype":%q,"size":%d,"url_private":"https://files.slack.com/f"}]`,
		mediaType, size,
	)
	x := team(record(1, "U1", "a", append(more, files)...))
	x["attachments/F1-f"] = content
	return x
}

// fixedAnswer answers each request with its text, without a network.
type fixedAnswer string

func (a fixedAnswer) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(string(a)))}, nil
}

// What a failed download has left in an export counts as a loss. A better export, or a download, brings the file.
func TestFailedCopyIsNotTheFile(t *testing.T) {
	for mediaType, content := range map[string]string{
		"image/png": "<html>Forbidden", "text/plain": signInPage, "text/html": signInPage, "video/webm": "",
	} {
		for second, o := range map[string]Options{"real": {}, content: {Download: fixedAnswer("real")}} {
			c := newCluster(t)
			wantAll(t, c.imports(withCopy(mediaType, 4, content), Options{}).Verdict(), "would lose 1 file.")
			wantAll(t, c.imports(withCopy(mediaType, 4, second), o).Verdict()+c.shown(), "Nothing",
				`"a\n[file: f]", bytes real`+"\n")
		}
	}
}

// Web pages that people have shared are files like others.
func TestSharedPageIsImported(t *testing.T) {
	for _, x := range []export{withCopy("text/html", len(signInPage), signInPage),
		withCopy("text/plain", 4, "<html>mine"), withCopy(canvasType, 4, "<div>mine")} {
		c := newCluster(t)
		wantAll(t, c.imports(x, Options{}).Verdict()+c.shown(), "Nothing", "bytes <")
	}
}

// If the cluster has a page in place of a file, the report counts a loss, and a better export adds the file, once.
func TestStoredPageIsNotTheFile(t *testing.T) {
	bad := withCopy("image/png", 4, signInPage)
	good := withCopy("image/png", 4, "real")
	afterTrial(t, withCopy("image/png", len(signInPage), signInPage), asAda, func(t *testing.T, c *cluster) {
		for _, x := range []export{bad, good} {
			wantAll(t, c.runs((*Export).Verify, x, asAda).Verdict(), "1 file.")
		}
		for _, x := range []export{good, good, bad} {
			wantAll(t, c.imports(x, asAda).Verdict()+c.shown(), "Nothing", `"a\n[file: f]\n[file: f]"`, "bytes real")
		}
	})
}

// Slack may send another size than it tells, or a picture that the cluster cannot decode. Such a download
// is attached once.
func TestDownloadOfAnotherSizeIsAttachedOnce(t *testing.T) {
	pdf := withCopy("application/pdf", 4, signInPage)
	png := withCopy("image/png", 4, "")
	download := Options{Matches: asAda.Matches, Download: fixedAnswer("longer")}
	for _, x := range []export{pdf, png} {
		importTwice := func(t *testing.T, c *cluster) {
			for range 2 {
				wantAll(t, c.imports(x, download).Verdict()+c.shown(), "Nothing", `"a\n[file: f]", bytes longer`+"\n")
			}
		}
		c := newCluster(t)
		c.does(1, chat.Signup{Name: "ada"})
		importTwice(t, c)
		afterTrial(t, x, asAda, importTwice)
	}
	afterTrial(t, pdf, download, func(t *testing.T, c *cluster) {
		wantAll(t, c.imports(pdf, download).Verdict()+c.shown(), "Nothing", `"a\n[file: f]", bytes longer`+"\n")
	})
}

// A page that 0.3 has stored counts as a loss until the file is there, also if its message changes or the
// next page is longer.
func TestStoredPageStaysALossUntilTheDownload(t *testing.T) {
	for mediaType, content := range map[string]string{"application/pdf": signInPage + "\n", "image/png": ""} {
		c := newClusterAt(t, chat.Teams)
		x := withCopy(mediaType, 4, content, `"reactions":[{"name":"+1","users":["U1"]}]`)
		c.imports(withCopy(mediaType, len(signInPage), signInPage), Options{})
		c.apply(0, chat.Raise{Level: chat.NewestLevel})
		if content == "" {
			delete(x, "attachments/F1-f")
		}
		wantAll(t, c.imports(x, Options{}).Verdict()+c.shown(), "would lose 1 file", "👍")
		for range 2 {
			wantAll(t, c.imports(x, Options{Download: fixedAnswer("longer")}).Verdict()+c.shown(), "Nothing",
				`"a\n[file: f]\n[file: f]"`, "bytes longer")
		}
	}
}

// Many programs write HTML into .xls and .doc files. If Slack tells no size, only its own page is refused for those.
func TestHTMLWithoutASize(t *testing.T) {
	for _, row := range []struct{ mediaType, content, want string }{
		{"application/vnd.ms-excel", "<table>", "bytes <table>"},
		{"application/msword", "<html>mine", "bytes <html>mine"},
		{"application/octet-stream", "<html>mine", "bytes <html>mine"},
		{"application/vnd.ms-excel", signInPage, "would lose 1 file."},
		{"application/pdf", "<html>Forbidden", "would lose 1 file."},
		{"image/png", "<html>Forbidden", "would lose 1 file."},
	} {
		c := newCluster(t)
		wantAll(t, c.imports(withCopy(row.mediaType, 0, row.content), Options{}).Verdict()+c.shown(), row.want)
	}
}
