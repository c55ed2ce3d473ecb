package slackimport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"parley/realnet/slack"
)

// Downloads from Slack. Whoever made the export chose the links, and they carry a token. So only Slack's hosts are asked, and
// no error has a link.

const (
	downloadAttempts = 4
	downloadTime     = 15 * time.Minute
	maxRedirects     = 5
)

// atSlack says whether a link may be fetched.
func atSlack(link *url.URL) bool {
	if link.Scheme != "https" || link.User != nil || link.Port() != "" && link.Port() != "443" {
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
func download(ctx context.Context, transport http.RoundTripper, f *file, limit int64) (body io.ReadCloser, size int64, err error) {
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
	isDownload := strings.HasPrefix(answer.Header.Get("Content-Disposition"), "attachment")
	switch status := answer.StatusCode; {
	case status == http.StatusTooManyRequests || status == http.StatusRequestTimeout || status >= 500:
		seconds, err := strconv.ParseUint(answer.Header.Get("Retry-After"), 10, 8)
		if err != nil {
			return 0, busy{status, -1}
		}
		return 0, busy{status, time.Duration(seconds) * time.Second}
	case status != http.StatusOK:
		return 0, unavailable(busy{status: status}.Error())
	case mediaType == "text/html" && !isDownload && f.mediaType != "text/html":
		return 0, unavailable("Slack answered with its page for signing in: the export's token may have been revoked")
	}
	size, err := io.Copy(to, io.LimitReader(answer.Body, limit+1))
	switch {
	case err != nil:
		return 0, withoutLink(err, f.link)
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
