package httpbase

import (
	"io"
	"net/http"
	"strconv"
	"time"
)

// These are the timeouts for an HTTP request. Uploads and downloads replace RequestTimeout and ResponseTimeout with
// deadlines that are extended as data is transferred.
const (
	RequestTimeout  = 10 * time.Second // for reading the whole request
	CallTimeout     = 30 * time.Second // for the cluster to complete the call
	ResponseTimeout = 3 * CallTimeout  // for the client to read the response
	DrainTimeout    = 2 * time.Second  // for draining the body of a rejected request
)

// PlainText is the content type of a plain text response.
const PlainText = "text/plain; charset=utf-8"

// BeginResponse sets the write deadline to ResponseTimeout from now.
func BeginResponse(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(ResponseTimeout))
}

// RespondEarly responds to a request whose body may still be arriving, and then drains the body for up to DrainTimeout.
// Otherwise net/http would close the connection immediately, and a client that is still sending would get a TCP reset
// and lose the response.
func RespondEarly(w http.ResponseWriter, r *http.Request, status int, contentType, text string) {
	if r.ContentLength != 0 {
		w.Header().Set("Connection", "close") // otherwise net/http reads the body before responding
	}
	WriteWithLength(w, status, contentType, text)
	if r.ContentLength == 0 {
		return
	}
	c := http.NewResponseController(w)
	if err := c.Flush(); err != nil {
		return
	}
	if err := c.SetReadDeadline(time.Now().Add(DrainTimeout)); err != nil {
		return
	}
	_, _ = io.Copy(io.Discard, r.Body) // stops at EOF, disconnection or the deadline
}

// WriteWithLength writes a response with a Content-Length, so that the client can read all of it before the handler returns.
func WriteWithLength(w http.ResponseWriter, status int, contentType, text string) {
	BeginResponse(w)
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text) // fails only if the client has disconnected
}
