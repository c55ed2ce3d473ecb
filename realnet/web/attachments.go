package web

// This file serves attachment uploads, downloads and previews. The server checks permissions, sizes and rate limits.
// This file translates its responses to HTTP and prevents browsers from executing downloaded content.
// docs/operating/security.md lists the guarantees.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/internal/media"
	"parley/realnet/internal/transfer"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/wire"
)

const (
	// codeNoPreview means that the file cannot be previewed because it is too large or is not a supported
	// image.
	// Rejected: download the file instead.
	codeNoPreview = "E_NO_PREVIEW"

	// previewTimeout is how long a preview request waits for its turn to decode the image.
	previewTimeout = 20 * time.Second
)

// These Content Security Policies stop a file that is opened in its own tab from running scripts or loading other
// resources. Browsers wrap an image in a document with inline styles. Their media players fetch the file again, and
// need the same origin to send the cookie.
const (
	filePolicy     = "default-src 'none'; frame-ancestors 'none'; "
	downloadPolicy = filePolicy + "sandbox allow-downloads"
	picturePolicy  = filePolicy + "style-src 'unsafe-inline'; img-src 'self'; sandbox"
	playerPolicy   = filePolicy +
		"style-src 'unsafe-inline'; media-src 'self'; sandbox allow-same-origin allow-downloads"
)

// fileHandler handles a file request from a device. If it returns an error, it has not written a response.
type fileHandler func(http.ResponseWriter, *http.Request, transfer.Caller) error

// withTransfer wraps a fileHandler: it identifies the device and writes any error as the response. It disables the
// httpbase.ResponseTimeout deadline, because a transfer extends its own deadlines as it makes progress.
func (h *handler) withTransfer(next fileHandler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		// If the connection is closed, the next write reports the error.
		_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
		var err error = &transfer.Rejection{Code: string(session.NoSession)}
		if d := h.deviceOf(r); d != nil {
			err = next(w, r, transfer.Caller{Device: session.DeviceID(d.id()),
				Token: wire.TokenOf([wire.SecretLen]byte(d.secret()))})
		}
		if err != nil {
			writeFileError(w, r, err)
		}
	}
}

func writeFileError(w http.ResponseWriter, r *http.Request, err error) {
	refusal, ok := errors.AsType[*transfer.Rejection](err)
	if !ok {
		refusal = &transfer.Rejection{Code: string(replica.Unavailable), Reason: err.Error(), Retryable: true}
	}
	// Marshalling strings cannot fail.
	text, _ := json.Marshal(object{"code": refusal.Code, "label": refusal.ExceededLimit, "why": refusal.Reason})
	httpbase.RespondEarly(w, r, refusalStatus(refusal), "application/json", string(text)+"\n")
}

func refusalStatus(r *transfer.Rejection) int {
	if r.Retryable {
		return http.StatusServiceUnavailable
	}
	switch chat.Code(r.Code) {
	case codeBadRequest, chat.Empty, chat.BadFile, chat.BadEmojiName:
		return http.StatusBadRequest
	case chat.NoSuchFile:
		return http.StatusNotFound
	case transfer.Stalled:
		return http.StatusRequestTimeout
	case chat.Code(replica.OlderServer), chat.EmojiTaken:
		return http.StatusConflict
	case chat.LostFile:
		return http.StatusGone
	case chat.TooLarge, chat.Quota:
		return http.StatusRequestEntityTooLarge
	case codeNoPreview:
		return http.StatusUnsupportedMediaType
	case chat.Code(replica.BucketFailed):
		return http.StatusFailedDependency
	case chat.Code(replica.NoSpace):
		return http.StatusInsufficientStorage
	}
	return http.StatusForbidden
}

func queryNumber(r *http.Request, name string, bits int) (uint64, error) {
	n, err := strconv.ParseUint(r.URL.Query().Get(name), 10, bits)
	if err != nil {
		return 0, &transfer.Rejection{Code: codeBadRequest, Reason: fmt.Sprintf("the URL must contain %s=NUMBER", name)}
	}
	return n, nil
}

// checkUpload tells the web app in advance whether an upload would be accepted. Browsers send the whole body before
// they read the response, and most don't support 100 Continue.
func (h *handler) checkUpload(w http.ResponseWriter, r *http.Request, who transfer.Caller) error {
	key, err := queryNumber(r, "key", 64)
	if err != nil {
		return err
	}
	size, err := queryNumber(r, "size", 63)
	if err != nil {
		return err
	}
	if err := h.gateway.MayUpload(r.Context(), httpbase.ConnOf(r), who, key, int64(size)); err != nil {
		return err
	}
	httpbase.BeginResponse(w)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (h *handler) serveUpload(w http.ResponseWriter, r *http.Request, who transfer.Caller) error {
	key, err := queryNumber(r, "key", 64)
	if err != nil {
		return err
	}
	if r.ContentLength < 0 {
		return &transfer.Rejection{Code: codeBadRequest,
			Reason: "an upload requires a Content-Length header, which any proxy must forward"}
	}
	file, err := h.gateway.Upload(r.Context(), httpbase.ConnOf(r), who, transfer.Upload{Key: key, Size: r.ContentLength,
		Name: r.URL.Query().Get("name"), Body: r.Body, SetDeadline: http.NewResponseController(w).SetReadDeadline,
		ForEmoji: r.URL.Query().Has("emoji")})
	if err != nil {
		return err
	}
	httpbase.BeginResponse(w)
	writeJSON(w, http.StatusOK, json.RawMessage(appendFileJSON(nil, wire.EncodeFile(&file))))
	return nil
}

// openFile checks access to the requested file and opens it. A key whose hash doesn't match refers to a file from
// before a restore, and is treated as missing.
func (h *handler) openFile(r *http.Request, who transfer.Caller) (*transfer.Download, error) {
	none := &transfer.Rejection{Code: string(chat.NoSuchFile)}
	key, ok := chat.ParseFileKey(r.PathValue("key"))
	if !ok {
		return nil, none
	}
	d, err := h.gateway.OpenFile(r.Context(), httpbase.ConnOf(r), who, key.ID)
	if err == nil && d.File.Sum != key.Sum {
		_ = d.Close() // the error is ignored: nothing was read
		return nil, none
	}
	return d, err
}

func mediaInfo(f chat.File) media.Info {
	mediaType, _ := f.EmojiMediaType()
	return media.Info{Type: mediaType, Width: f.Width, Height: f.Height}
}

func (h *handler) serveDownload(w http.ResponseWriter, r *http.Request, who transfer.Caller) error {
	d, err := h.openFile(r, who)
	if err != nil {
		return err
	}
	defer d.Close()
	etag := fmt.Sprintf(`"%x"`, d.File.Sum)
	if r.Header.Get("If-None-Match") != etag {
		// Read one byte to detect a corrupt copy before the status line is sent.
		if _, err := d.ReadAt(make([]byte, 1), 0); err != nil {
			return err
		}
	}
	kind := mediaInfo(d.File).Type
	if !mediaInfo(d.File).CanDisplayInline() {
		kind = media.BinaryType
	}
	setFileHeaders(w.Header(), d.File.Name, kind, etag, kind != media.BinaryType && !r.URL.Query().Has("download"))
	cacheIfEmoji(w.Header(), d.File)
	// Ignore requests for multiple ranges. Browsers don't send them, and each range would require verifying a block.
	if strings.Contains(r.Header.Get("Range"), ",") {
		r.Header.Del("Range")
	}
	httpbase.BeginResponse(w)
	d.SetDeadline = http.NewResponseController(w).SetWriteDeadline
	http.ServeContent(w, r, "", time.Time{}, d)
	return nil
}

func (h *handler) servePreview(w http.ResponseWriter, r *http.Request, who transfer.Caller) error {
	d, err := h.openFile(r, who)
	if err != nil {
		return err
	}
	shape := media.ShapeFit
	if r.URL.Query().Has("square") {
		shape = media.ShapeSquare
	}
	// The ETag is weak, because other server versions may encode the preview differently.
	etag := fmt.Sprintf(`W/"%x-%s"`, d.File.Sum, shape)
	if r.Header.Get("If-None-Match") == etag {
		_ = d.Close() // the error is ignored: nothing was read
		setFileHeaders(w.Header(), "", "image/png", etag, true)
		cacheIfEmoji(w.Header(), d.File)
		// The browser keeps its cached Content-Disposition, as it does the content type.
		w.Header().Del("Content-Disposition")
		httpbase.BeginResponse(w)
		w.WriteHeader(http.StatusNotModified)
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), previewTimeout)
	defer cancel()
	preview, err := h.previewers.files.Preview(ctx, d, d.File.Size, shape)
	_ = d.Close() // the error is ignored: the file was only read
	switch {
	case errors.Is(err, media.ErrNoPreview):
		return &transfer.Rejection{Code: codeNoPreview, Reason: err.Error()}
	case errors.Is(err, context.DeadlineExceeded):
		return &transfer.Rejection{Code: string(replica.Busy), Reason: "the server is busy creating other previews", Retryable: true}
	case err != nil:
		return err
	}
	// The download slot has been released, so charge the preview's memory to the connection instead.
	held := &httpbase.HeldBytes{Conn: httpbase.ConnOf(r)}
	defer held.Release()
	held.Add(len(preview))
	kind := http.DetectContentType(preview)
	setFileHeaders(w.Header(), "preview."+strings.TrimPrefix(kind, "image/"), kind, etag, true)
	cacheIfEmoji(w.Header(), d.File)
	httpbase.BeginResponse(w)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(preview))
	return nil
}

// setFileHeaders sets the response headers for a file. A browser may cache the file but must revalidate it on every
// use, so a user who loses access also loses the cached copy.
func setFileHeaders(header http.Header, name, kind, etag string, inline bool) {
	disposition := "inline"
	policy := playerPolicy
	if !inline {
		disposition = "attachment"
		policy = downloadPolicy
	} else if strings.HasPrefix(kind, "image/") {
		policy = picturePolicy
	}
	header.Set("Content-Type", kind)
	header.Set("Content-Disposition", disposition+"; "+fileNameParameters(name))
	header.Set("Content-Security-Policy", policy)
	header.Set("Cache-Control", "private, no-cache, no-transform")
	header.Set("ETag", etag)
}

// cacheIfEmoji lets browsers cache a custom emoji without revalidation. Every user may read it, and its URL includes
// its content hash.
func cacheIfEmoji(header http.Header, f chat.File) {
	if _, forEmoji := f.EmojiMediaType(); forEmoji {
		header.Set("Cache-Control", "private, max-age=31536000, immutable, no-transform")
	}
}

// fileNameParameters formats the Content-Disposition file name as RFC 6266 advises: an ASCII fallback for old clients,
// followed by the full UTF-8 name.
func fileNameParameters(name string) string {
	isPlain := func(r rune) bool {
		isLetter := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z')
		isDigit := '0' <= r && r <= '9'
		return isLetter || isDigit || strings.ContainsRune(".-_", r)
	}
	var plain, whole strings.Builder
	for _, r := range name {
		if !isPlain(r) && r != ' ' {
			r = '_'
		}
		plain.WriteRune(r)
	}
	for _, b := range []byte(name) {
		if isPlain(rune(b)) {
			whole.WriteByte(b)
		} else {
			fmt.Fprintf(&whole, "%%%02X", b)
		}
	}
	return fmt.Sprintf(`filename="%s"; filename*=UTF-8''%s`, &plain, &whole)
}
