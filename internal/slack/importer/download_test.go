package importer

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

type transport func(*http.Request) (*http.Response, error)

func (do transport) RoundTrip(r *http.Request) (*http.Response, error) { return do(r) }

// withLinks is an export with a message for each link. A file is named after its place in the list.
func withLinks(links ...string) export {
	x := channel("ops")
	var records []string
	for i, link := range links {
		records = append(records,
			fmt.Sprintf(`{"ts":"%d.0","user":"U1","files":[{"id":"F%[1]d","name":"f%[1]d","url_private_download":"%s?t=secret"}]}`,
				i+1, link))
	}
	x["ops/1970-01-01.json"] = "[" + strings.Join(records, ",") + "]"
	return x
}

// Files come only from Slack's hosts, also after a redirect. Those that it refuses keep their names, and
// the token is nowhere.
func TestDownloads(t *testing.T) {
	var attempts atomic.Int32
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/moved":
			http.Redirect(w, r, "https://a.slack-edge.com/good?t=secret", http.StatusFound)
		case "/away":
			http.Redirect(w, r, "https://elsewhere.invalid/good?t=secret", http.StatusFound)
		case "/busy":
			if attempts.Add(1) == 1 {
				w.Header().Set("Retry-After", "0")
				w.WriteHeader(http.StatusTooManyRequests)
			}
			_, _ = io.WriteString(w, "later")
		case "/login":
			_, _ = io.WriteString(w, "<html>Sign in")
		case "/large":
			_, _ = io.WriteString(w, strings.Repeat("x", 101))
		case "/good":
			fmt.Fprint(w, "good:", r.FormValue("t") == "secret")
		default:
			http.NotFound(w, r)
		}
	}))
	defer mock.Close()
	toMock := transport(func(r *http.Request) (*http.Response, error) {
		if at := r.URL.Scheme + "://" + r.URL.Host; at != "https://files.slack.com" &&
			at != "https://a.slack-edge.com" {
			t.Errorf("%s is asked", at)
		}
		r = r.Clone(r.Context())
		r.URL.Scheme = "http"
		r.URL.Host = mock.Listener.Addr().String()
		return mock.Client().Transport.RoundTrip(r)
	})
	const at = "https://files.slack.com"
	c := newCluster(t)
	r := c.imports(withLinks(at+"/good", at+"/moved", at+"/busy", at+"/away", at+"/login", at+"/large", at+"/gone",
		"http://files.slack.com/good", "https://files.slack.com.invalid/good",
		"https://files.slack.com@elsewhere.invalid/good"), Options{Download: toMock})
	all := r.shown() + c.shown()
	wantAll(t, all, "{Imported:3 AtSlack:0 External:0 Unavailable:7 FailedDownloads:4", `"[file: f1]", bytes good:true`,
		`"[file: f2]", bytes good:true`, `"[file: f3]", bytes later`,
		`"[file: f4]"`+"\n", `"f4" is kept: Slack redirects to another host`,
		`"f5" is kept: Slack returned its sign-in page`,
		`"f6" is kept: it is larger than max-file`, `"f7" is kept: Slack returned status 404`,
		`"f10" is kept: its link is not an HTTPS link to Slack`)
	if strings.Contains(all, "secret") {
		t.Errorf("the token is in\n%s", all)
	}
}

// While Slack is down the import stops before the message.
func TestDownloadThatMayPassStopsTheImport(t *testing.T) {
	c := newCluster(t)
	x := withLinks("https://files.slack.com/a")
	answer := func(status int) Options {
		return Options{Download: transport(func(*http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: status, Header: http.Header{"Retry-After": {"0"}},
				Body: io.NopCloser(strings.NewReader("a"))}, nil
		})}
	}
	if _, err := c.try(x, answer(503)); err == nil ||
		err.Error() != `download the file "f1": Slack returned status 503` {
		t.Error(err)
	}
	c.imports(x, answer(200))
	wantAll(t, c.shown(), `"[file: f1]", bytes a`)
}

// A transport may name the link in its error.
func TestDownloadErrorHasNoToken(t *testing.T) {
	request := httptest.NewRequest("GET", "https://a.slack-edge.com/a?t=secret", nil)
	_, err := getWithRedirects(t.Context(), transport(func(r *http.Request) (*http.Response, error) {
		return nil, errors.New("get " + r.URL.String())
	}), request.URL)
	if err == nil || strings.Contains(err.Error(), "secret") {
		t.Error(err)
	}
}

// A revoked token stops a dry run and an import before anything is changed. The page for signing in is no HTML file.
func TestRevokedToken(t *testing.T) {
	c := newCluster(t)
	x := withLinks("https://files.slack.com/a", "https://files.slack.com/b")
	x["ops/1970-01-01.json"] = strings.Replace(x["ops/1970-01-01.json"], `"name"`,
		`"mimetype":"text/html","size":9,"name"`, 1)
	page := func(text string) Options {
		return Options{Download: transport(func(*http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: 200, Header: http.Header{"Content-Type": {"text/html"}},
				Body: io.NopCloser(strings.NewReader(text))}, nil
		})}
	}
	for _, run := range []way{(*Export).DryRun, (*Export).Import} {
		read, _ := x.read()
		if _, err := run(read, t.Context(), c, page("<html>Sign in")); err == nil ||
			!strings.Contains(err.Error(), "revoked") || c.s.Len() > 0 {
			t.Errorf("%v, with %d accounts", err, c.s.Len())
		}
	}
	wantAll(t, c.imports(x, page("<p>a page")).Verdict()+c.shown(), "would lose 1 file.",
		`"[file: f1]", bytes <p>a page`)
}

// Any wait that Slack asks for is read, and capped.
func TestRetryAfter(t *testing.T) {
	for header, want := range map[string]time.Duration{
		"300": 5 * time.Minute, "99999999999999999999": maxRetryAfter, "Sun, 06 Nov 1994 08:49:37 GMT": 0, "soon": -1,
	} {
		if got := retryAfter(header); got != want {
			t.Errorf("%q: %v, want %v", header, got, want)
		}
	}
}
