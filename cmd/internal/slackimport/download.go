package slackimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/cmd/internal/slackarchive"
	"parley/realnet/slack"
)

// Downloads from Slack. Whoever made the export chose the links, and they carry a token. So only Slack's hosts are
// asked, and no error has a link.

const (
	downloadAttempts = 4
	downloadTime     = 15 * time.Minute
	maxRedirects     = 5
	longestWait      = 10 * time.Minute

	canvasType = "application/vnd.slack-docs" // it comes as HTML, of another size
)

// atSlack says whether a link may be fetched.
func atSlack(link *url.URL) bool {
	if link.Scheme != "https" || link.User != nil || (link.Port() != "" && link.Port() != "443") {
		return false
	}
	host := "." + strings.ToLower(link.Hostname())
	for _, domain := range []string{".slack.com", ".slack-files.com", ".slack-edge.com", ".slack-gov.com"} {
		if strings.HasSuffix(host, domain) {
			return true
		}
	}
	return false
}

// unavailable is a failure that another attempt would not mend. The message then keeps only the file's name.
type unavailable string

func (u unavailable) Error() string { return string(u) }

const (
	errSignIn    unavailable = "Slack answered with its page for signing in: the export's token may have been revoked"
	errForbidden unavailable = "Slack refuses access: the export's token may have been revoked"
)

// sampleLink keeps the first and the last few files that only Slack has.
func (x *Export) sampleLink(shared *slackarchive.Shared) {
	const most = 8
	if link, err := url.Parse(string(cmp.Or(shared.Download, shared.Link))); err == nil && atSlack(link) {
		if x.samples = append(
			x.samples, &file{link: link, mediaType: string(shared.Type), size: shared.Size.Number()},
		); len(x.samples) > most {
			x.samples = slices.Delete(x.samples, most/2, most/2+1)
		}
	}
}

// tryLinks stops before anything is changed if the token opens none of them. Files that are gone say nothing about it.
func (r *run) tryLinks() error {
	var refused error
	for i := 0; r.Download != nil && i < len(r.samples); i++ {
		switch _, err := fetch(r.ctx, r.Download, r.samples[i], io.Discard, 1<<20); {
		case errors.Is(err, errSignIn) || errors.Is(err, errForbidden):
			refused = err
		case !errors.Is(err, unavailable(busy{status: http.StatusNotFound}.Error())):
			return r.ctx.Err()
		}
	}
	if refused == nil {
		return nil
	}
	return refusal("make a new export, and do not revoke its token. Or leave out --download-files",
		"no file can be downloaded (%d tried): %v. Nothing was imported", len(r.samples), refused)
}

// retryAfter reads seconds or a date. It is negative if the header is neither.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 31); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, longestWait)
	}
	if date, err := http.ParseTime(header); err == nil {
		return min(max(time.Until(date), 0), longestWait)
	}
	return -1
}

// busy is an answer that asks for another attempt.
type busy struct {
	status int
	wait   time.Duration // negative: Slack did not say
}

func (b busy) Error() string { return fmt.Sprintf("Slack answered with status %d", b.status) }

// scratchFile holds a download. It has no name where the system allows that, so a kill leaves nothing behind.
type scratchFile struct{ *os.File }

func (f scratchFile) Close() error {
	defer os.Remove(f.Name())
	return f.File.Close()
}

// download fetches a file of at most limit bytes. The upload needs its size first, which an answer need not tell.
func download(
	ctx context.Context, transport http.RoundTripper, f *file, limit int64,
) (body io.ReadCloser, size int64, err error) {
	temp, err := os.CreateTemp("", ".parley-download-")
	if err != nil {
		return nil, 0, fmt.Errorf("make a temporary file (TMPDIR chooses the place): %w", err)
	}
	_ = os.Remove(temp.Name()) // or else Close does it
	for attempt := 1; ; attempt++ {
		if size, err = fetch(ctx, transport, f, io.NewOffsetWriter(temp, 0), limit); err == nil {
			return struct {
				io.Reader
				io.Closer
			}{io.NewSectionReader(temp, 0, size), scratchFile{temp}}, size, nil
		}
		if attempt == downloadAttempts || errors.As(err, new(unavailable)) || ctx.Err() != nil {
			return nil, 0, errors.Join(err, scratchFile{temp}.Close())
		}
		wait := time.Duration(attempt) * time.Second
		if asked, ok := errors.AsType[busy](err); ok && asked.wait >= 0 {
			wait = asked.wait
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

func fetch(ctx context.Context, transport http.RoundTripper, f *file, to io.Writer, limit int64) (int64, error) {
	ctx, stop := context.WithTimeout(ctx, downloadTime)
	defer stop()
	answer, err := follow(ctx, transport, f.link)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	mediaType, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	isPage := mediaType == "text/html" && !strings.HasPrefix(answer.Header.Get("Content-Disposition"), "attachment")
	switch status := answer.StatusCode; {
	case status == http.StatusTooManyRequests || status == http.StatusRequestTimeout || status >= 500:
		return 0, busy{status, retryAfter(answer.Header.Get("Retry-After"))}
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return 0, errForbidden
	case status != http.StatusOK:
		return 0, unavailable(busy{status: status}.Error())
	case isPage && f.mediaType != "text/html" && f.mediaType != canvasType:
		return 0, errSignIn
	}
	size, err := io.Copy(to, io.LimitReader(answer.Body, limit+1))
	switch {
	case err != nil:
		return 0, withoutLink(err, f.link)
	case isPage && f.mediaType != canvasType && f.size > 0 && size != min(f.size, limit+1):
		return 0, errSignIn
	case size > limit:
		return 0, unavailable("it is larger than max-file")
	case size == 0:
		return 0, unavailable("it is empty")
	}
	return size, nil
}

// follow follows redirects itself: http.Client would name the link in its errors, and in the next request's Referer.
func follow(ctx context.Context, transport http.RoundTripper, link *url.URL) (*http.Response, error) {
	for range maxRedirects + 1 {
		request := &http.Request{Method: http.MethodGet, URL: link, Header: http.Header{"User-Agent": {"parleyd"}}}
		answer, err := transport.RoundTrip(request.WithContext(ctx))
		if err != nil {
			return nil, withoutLink(err, link)
		}
		if answer.StatusCode/100 != 3 {
			return answer, nil
		}
		_ = answer.Body.Close() // it says nothing
		if link, err = link.Parse(answer.Header.Get("Location")); err != nil || !atSlack(link) {
			return nil, unavailable("Slack redirects to another host")
		}
		if link.Query().Has("redir") || slices.Contains([]string{"", "/", "/signin", "/workspace-signin"}, link.Path) {
			return nil, errSignIn
		}
	}
	return nil, unavailable(fmt.Sprintf("Slack redirects more than %d times", maxRedirects))
}

func withoutLink(err error, link *url.URL) error {
	text := err.Error()
	if link.RawQuery != "" {
		text = strings.ReplaceAll(text, link.RawQuery, "")
	}
	return errors.New(slack.Redact(text))
}
