package importer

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

	"parley/internal/slack/archive"
	"parley/realnet/slack"
)

// Limits for downloading attachments from Slack. The URLs come from an untrusted export and contain an access token, so
// only Slack's hosts are contacted and errors never include a URL.

const (
	downloadAttempts = 4
	downloadTimeout  = 15 * time.Minute
	maxRedirects     = 5
	maxRetryAfter    = 10 * time.Minute

	canvasType = "application/vnd.slack-docs" // downloaded as HTML, with a different size
)

// isSlackURL reports whether link is an HTTPS URL on one of Slack's hosts, and may therefore be fetched.
func isSlackURL(link *url.URL) bool {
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

// permanentError is a download failure that a retry won't fix. The message then keeps only the attachment's name.
type permanentError string

func (u permanentError) Error() string { return string(u) }

const (
	errSignIn    permanentError = "Slack returned its sign-in page; the export's token may have been revoked"
	errForbidden permanentError = "Slack denied access; the export's token may have been revoked"
)

// sampleLink keeps the first and last few attachments that must be downloaded from Slack, for checkDownloadToken.
func (x *Export) sampleLink(shared *archive.Attachment) {
	const most = 8
	if link, err := url.Parse(string(cmp.Or(shared.Download, shared.Link))); err == nil && isSlackURL(link) {
		x.filesAtSlack++
		if x.sampleLinks = append(
			x.sampleLinks, &importFile{link: link, mediaType: string(shared.Type), size: shared.Size.Number()},
		); len(x.sampleLinks) > most {
			x.sampleLinks = slices.Delete(x.sampleLinks, most/2, most/2+1)
		}
	}
}

// FilesAtSlack returns the number of attachments for which the export contains only a link to Slack.
func (x *Export) FilesAtSlack() int { return x.filesAtSlack }

// checkDownloadToken tries the sampled URLs before anything is changed, and fails if Slack rejects the token for all of
// them. A 404 is ignored, because it says nothing about the token.
func (r *importRun) checkDownloadToken() error {
	var refused error
	for i := 0; r.Download != nil && i < len(r.sampleLinks); i++ {
		switch _, err := fetch(r.ctx, r.Download, r.sampleLinks[i], io.Discard, 1<<20); {
		case errors.Is(err, errSignIn) || errors.Is(err, errForbidden):
			refused = err
		case !errors.Is(err, permanentError(httpStatusError{status: http.StatusNotFound}.Error())):
			return r.ctx.Err()
		}
	}
	if refused == nil {
		return nil
	}
	return newImportError("create a new export and don't revoke its token, or pass --skip-files instead of --download-files",
		"no file could be downloaded (%d tried): %v. Nothing was imported", len(r.sampleLinks), refused)
}

// retryAfter parses a Retry-After header, which holds seconds or a date. It returns a negative value if the header is
// invalid.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 31); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if date, err := http.ParseTime(header); err == nil {
		return min(max(time.Until(date), 0), maxRetryAfter)
	}
	return -1
}

// httpStatusError is an HTTP error status. fetch returns it only for statuses that are worth retrying.
type httpStatusError struct {
	status int
	wait   time.Duration // from Retry-After; negative if absent
}

func (b httpStatusError) Error() string {
	return fmt.Sprintf("Slack returned status %d", b.status)
}

// scratchFile is a temporary file for a download. It is unlinked early where the OS allows, so a killed process leaves
// nothing behind.
type scratchFile struct{ *os.File }

func (f scratchFile) Close() error {
	defer os.Remove(f.Name())
	return f.File.Close()
}

// download fetches an attachment of at most limit bytes into a temporary file, with retries. The file is needed because
// the upload requires the size in advance, and the response may not include it.
func download(
	ctx context.Context, transport http.RoundTripper, f *importFile, limit int64,
) (body io.ReadCloser, size int64, err error) {
	temp, err := os.CreateTemp("", ".parley-download-")
	if err != nil {
		return nil, 0, fmt.Errorf("create a temporary file (set TMPDIR to choose the folder): %w", err)
	}
	_ = os.Remove(temp.Name()) // if this fails, Close removes the file
	for attempt := 1; ; attempt++ {
		if size, err = fetch(ctx, transport, f, io.NewOffsetWriter(temp, 0), limit); err == nil {
			return struct {
				io.Reader
				io.Closer
			}{io.NewSectionReader(temp, 0, size), scratchFile{temp}}, size, nil
		}
		if attempt == downloadAttempts || errors.As(err, new(permanentError)) || ctx.Err() != nil {
			return nil, 0, errors.Join(err, scratchFile{temp}.Close())
		}
		wait := time.Duration(attempt) * time.Second
		if asked, ok := errors.AsType[httpStatusError](err); ok && asked.wait >= 0 {
			wait = asked.wait
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

func fetch(ctx context.Context, transport http.RoundTripper, f *importFile, to io.Writer, limit int64) (int64, error) {
	ctx, stop := context.WithTimeout(ctx, downloadTimeout)
	defer stop()
	answer, err := getWithRedirects(ctx, transport, f.link)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	mediaType, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	isPage := mediaType == "text/html" && !strings.HasPrefix(answer.Header.Get("Content-Disposition"), "attachment")
	switch status := answer.StatusCode; {
	case status == http.StatusTooManyRequests || status == http.StatusRequestTimeout || status >= 500:
		return 0, httpStatusError{status, retryAfter(answer.Header.Get("Retry-After"))}
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return 0, errForbidden
	case status != http.StatusOK:
		return 0, permanentError(httpStatusError{status: status}.Error())
	case isPage && f.mediaType != "text/html" && f.mediaType != canvasType:
		return 0, errSignIn
	}
	size, err := io.Copy(to, io.LimitReader(answer.Body, limit+1))
	switch {
	case err != nil:
		return 0, redactURL(err, f.link)
	case isPage && f.mediaType != canvasType && f.size > 0 && size != min(f.size, limit+1):
		return 0, errSignIn
	case size > limit:
		return 0, permanentError("it is larger than max-file")
	case size == 0:
		return 0, permanentError("it is empty")
	}
	return size, nil
}

// getWithRedirects sends a GET request and follows redirects within Slack. It avoids http.Client, which would leak the
// URL in its errors and in the next request's Referer header.
func getWithRedirects(ctx context.Context, transport http.RoundTripper, link *url.URL) (*http.Response, error) {
	for range maxRedirects + 1 {
		request := &http.Request{Method: http.MethodGet, URL: link, Header: http.Header{"User-Agent": {"parleyd"}}}
		answer, err := transport.RoundTrip(request.WithContext(ctx))
		if err != nil {
			return nil, redactURL(err, link)
		}
		if answer.StatusCode/100 != 3 {
			return answer, nil
		}
		_ = answer.Body.Close() // a redirect's body isn't needed
		if link, err = link.Parse(answer.Header.Get("Location")); err != nil || !isSlackURL(link) {
			return nil, permanentError("Slack redirects to another host")
		}
		if link.Query().Has("redir") || slices.Contains([]string{"", "/", "/signin", "/workspace-signin"}, link.Path) {
			return nil, errSignIn
		}
	}
	return nil, permanentError(fmt.Sprintf("Slack redirects more than %d times", maxRedirects))
}

func redactURL(err error, link *url.URL) error {
	text := err.Error()
	if link.RawQuery != "" {
		text = strings.ReplaceAll(text, link.RawQuery, "")
	}
	return errors.New(slack.Redact(text))
}
