// Package linkpreview fetches the title, description and image of the page behind a link.
//
// Any member can choose the link, and the site can choose redirects and DNS records. The fetcher therefore connects only
// to public addresses, and limits the time, memory and requests that one user can cause. It stores nothing.
package linkpreview

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"parley/realnet/internal/media"
)

// docs/reference/limits.md states these limits.
const (
	fetchTimeout   = 10 * time.Second // for the page and its image together
	maxRedirects   = 5
	maxHeaderBytes = 64 << 10
	maxPageBytes   = 1 << 20 // the rest of a page is ignored
	maxImageBytes  = 5 << 20

	maxConcurrentFetches = 8
	maxFetchesPerMinute  = 10 // per user
)

var errRate = errors.New("too many previews in one minute")

// Page is what a page says about itself. The site controls all of it.
type Page struct {
	Title, Description string
	Image              []byte // a small JPEG, or nil
}

// Fetcher fetches the previews of one server. It is safe for concurrent use.
type Fetcher struct {
	transport *http.Transport
	images    *media.Previewer
	slots     chan struct{} // a semaphore for running fetches

	mu          sync.Mutex
	minuteStart time.Time
	fetches     map[uint64]int // by user, since minuteStart
}

// NewFetcher returns a Fetcher that re-encodes images with the given Previewer.
func NewFetcher(images *media.Previewer) *Fetcher {
	// The transport has no proxy, because the dialer would check only the proxy's address. Dialing and the TLS handshake
	// need their own timeouts, because they continue after their request has been cancelled.
	dialer := &net.Dialer{Control: addressRule.Safe, Timeout: fetchTimeout}
	return &Fetcher{images: images, slots: make(chan struct{}, maxConcurrentFetches),
		transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true,
			TLSHandshakeTimeout: fetchTimeout, MaxResponseHeaderBytes: maxHeaderBytes}}
}

// Fetch describes the page at link for a user. ownHosts are the cluster's host names, which it never contacts. If only
// the image fails, the Page has none.
func (f *Fetcher) Fetch(ctx context.Context, user uint64, link string, ownHosts []string) (Page, error) {
	if !f.admit(user, time.Now()) {
		return Page{}, errRate
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	select {
	case f.slots <- struct{}{}:
		defer func() { <-f.slots }()
	case <-ctx.Done():
		return Page{}, ctx.Err()
	}
	page, err := f.get(ctx, link, ownHosts, "text/html", maxPageBytes)
	if err != nil {
		return Page{}, err
	}
	if kind, _, _ := mime.ParseMediaType(page.contentType); kind != "text/html" && kind != "application/xhtml+xml" {
		return Page{}, fmt.Errorf("the content type is %q, not HTML", kind)
	}
	meta := readMetadata(page.body, page.contentType)
	result := Page{Title: meta.title, Description: meta.description}
	if imageURL, err := page.url.Parse(meta.image); err == nil && meta.image != "" && meta.title != "" {
		result.Image = f.fetchImage(ctx, imageURL.String(), ownHosts)
	}
	return result, nil
}

// admit counts a fetch against a user's rate limit, and reports whether it is allowed.
func (f *Fetcher) admit(user uint64, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.minuteStart) >= time.Minute {
		f.minuteStart = now
		f.fetches = map[uint64]int{}
	}
	f.fetches[user]++
	return f.fetches[user] <= maxFetchesPerMinute
}

// fetchImage returns a thumbnail of the image at link, or nil.
func (f *Fetcher) fetchImage(ctx context.Context, link string, ownHosts []string) []byte {
	image, err := f.get(ctx, link, ownHosts, "image/jpeg, image/png, image/webp, image/gif", maxImageBytes+1)
	if err != nil || len(image.body) > maxImageBytes {
		return nil
	}
	thumbnail, _ := f.images.Thumbnail(ctx, image.body) // nil after an error
	return thumbnail
}

type response struct {
	url         *url.URL // after redirects
	contentType string
	body        []byte
}

// get returns the first maxBytes of a resource, after decompression. It sends no cookies and no referrer.
func (f *Fetcher) get(
	ctx context.Context, link string, ownHosts []string, accept string, maxBytes int64,
) (response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, link, nil)
	if err != nil {
		return response{}, err
	}
	if err := checkURL(request.URL, ownHosts); err != nil {
		return response{}, err
	}
	request.Header.Set("Accept", accept)
	request.Header.Set("User-Agent", "Parley-LinkPreview")
	client := http.Client{Transport: f.transport, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if len(via) > maxRedirects {
			return errors.New("too many redirects")
		}
		next.Header.Del("Referer")
		return checkURL(next.URL, ownHosts)
	}}
	r, err := client.Do(request)
	if err != nil {
		return response{}, err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return response{}, fmt.Errorf("the status is %d", r.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBytes))
	return response{r.Request.URL, r.Header.Get("Content-Type"), body}, err
}
