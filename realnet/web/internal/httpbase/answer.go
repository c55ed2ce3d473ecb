package httpbase

import (
	"io"
	"net/http"
	"strconv"
	"time"
)

// Uploads and downloads replace RequestWithin and AnswerWithin with deadlines that move with their bytes.
const (
	RequestWithin = 10 * time.Second // until a request has arrived whole
	DecideWithin  = 30 * time.Second // until the cluster has decided a request's call
	AnswerWithin  = 3 * DecideWithin // until the client has taken the answer
	DiscardWithin = 2 * time.Second  // how long the rest of a refused request is read
)

// PlainText is the content type of an answer in words.
const PlainText = "text/plain; charset=utf-8"

// BeginAnswer gives the client AnswerWithin to take what is written next.
func BeginAnswer(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(AnswerWithin))
}

// AnswerEarly answers a request whose body may still be arriving, and then reads that for DiscardWithin. net/http
// would close the connection at once. A client that is still sending would get a reset, and with it lose the
// answer.
func AnswerEarly(w http.ResponseWriter, r *http.Request, status int, contentType, text string) {
	if r.ContentLength != 0 {
		w.Header().Set("Connection", "close") // else net/http reads the body before it answers
	}
	WriteWhole(w, status, contentType, text)
	if r.ContentLength == 0 {
		return
	}
	c := http.NewResponseController(w)
	if err := c.Flush(); err != nil {
		return
	}
	if err := c.SetReadDeadline(time.Now().Add(DiscardWithin)); err != nil {
		return
	}
	_, _ = io.Copy(io.Discard, r.Body) // it ends with the body, the connection or the deadline
}

// WriteWhole writes an answer with its length, so that the client has all of it before the handler returns.
func WriteWhole(w http.ResponseWriter, status int, contentType, text string) {
	BeginAnswer(w)
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text) // or the client has gone
}
