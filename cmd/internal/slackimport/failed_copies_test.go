package slackimport

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

const signInPage = `<!DOCTYPE html><html data-cdn="https://a.slack-edge.com/">`

// withCopy is an export that has some content for a file, of which Slack tells a type and a size.
func withCopy(mediaType string, size int, content string) export {
	x := team(record(1, "U1", "a", fmt.Sprintf(`"files":[{"id":"F1","name":"f","mimetype":%q,"size":%d,"url_private":"https://files.slack.com/f"}]`, mediaType, size)))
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
	for mediaType, content := range map[string]string{"image/png": "<html>Forbidden", "text/plain": signInPage, "text/html": signInPage, "video/webm": ""} {
		for second, o := range map[string]Options{"real": {}, content: {Download: fixedAnswer("real")}} {
			c := newCluster(t)
			wantAll(t, c.imports(withCopy(mediaType, 4, content), Options{}).Verdict(), "would lose 1 file.")
			wantAll(t, c.imports(withCopy(mediaType, 4, second), o).Verdict()+c.shown(), "Nothing", `"a\n[file: f]", bytes real`+"\n")
		}
	}
}

// Web pages that people have shared are files like others.
func TestSharedPageIsImported(t *testing.T) {
	for _, x := range []export{withCopy("text/html", len(signInPage), signInPage), withCopy("text/plain", 4, "<html>mine"), withCopy(canvasType, 4, "<div>mine")} {
		c := newCluster(t)
		wantAll(t, c.imports(x, Options{}).Verdict()+c.shown(), "Nothing", "bytes <")
	}
}

// If the cluster has a page in place of a file, the report counts a loss, and a better export adds the file, once.
func TestStoredPageIsNotTheFile(t *testing.T) {
	bad, good := withCopy("image/png", 4, signInPage), withCopy("image/png", 4, "real")
	afterTrial(t, withCopy("image/png", len(signInPage), signInPage), asAda, func(t *testing.T, c *cluster) {
		for _, x := range []export{bad, good} {
			wantAll(t, c.runs((*Export).Verify, x, asAda).Verdict(), "1 file.")
		}
		for _, x := range []export{good, good, bad} {
			wantAll(t, c.imports(x, asAda).Verdict()+c.shown(), "Nothing", `"a\n[file: f]\n[file: f]"`, "bytes real")
		}
	})
}
