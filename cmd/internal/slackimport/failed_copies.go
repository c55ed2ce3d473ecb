package slackimport

import (
	"io"
	"net/http"
	"regexp"
	"strings"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
)

// If an exporting program may not read a file, Slack answers with its page for signing in. slackdump then saves that
// page under the file's name. Such a copy must not count as the file, in an export or in the cluster.

const savedPage = "the export has a web page in its place, as Slack sends to a program that may not read files. Make a new export, or try --download-files"

// isSavedPage says whether an export has a web page in place of a file.
func isSavedPage(upload *slackarchive.File, shared *slackarchive.Shared) bool {
	if upload.Size == shared.Size.Number() {
		return false
	}
	r, err := upload.Open()
	if err != nil {
		return false // storing it reports the error
	}
	defer r.Close()
	start, _ := io.ReadAll(io.LimitReader(r, 512)) // the same
	switch mediaType := string(shared.Type); {
	case !strings.HasPrefix(http.DetectContentType(start), "text/html"):
		return false
	case strings.Contains(string(start), `data-cdn="https://a.slack-edge.com`):
		return true
	case shared.Size.Number() == 0: // only the type can tell, and many programs write HTML into .xls or .doc files
		return neverHTML.MatchString(mediaType) && !mayBeHTML(mediaType)
	default:
		return !mayBeHTML(mediaType)
	}
}

var neverHTML = regexp.MustCompile(`^(image/|audio/|video/|application/(pdf|zip)$)`)

// origin says how a stored file came into its message.
type origin uint8

const (
	belowLevel8 origin = iota + 1 // with the message, and perhaps by 0.3, which stores saved pages
	fromLevel8                    // with the message
	addedLater                    // by an amendment
)

func (t *target) originOf(id chat.FileID, m *stored) origin {
	switch {
	case uint64(id) > m.Basis.Message.Index: // both are log indexes
		return addedLater
	case m.Ordinal <= t.note.Unnoted:
		return belowLevel8
	}
	return fromLevel8
}

// isFailedCopyOf says whether a stored file only has the name of the one wanted, as when 0.3 has imported a saved page.
// The cluster knows the types of pictures, sounds and videos only. Another size alone proves nothing, because Slack may
// change a file that it sends. It must never hold for the file that replaces a failed copy, or each run would attach
// that again.
func (f *file) isFailedCopyOf(wanted *file) bool {
	distance := func(size int64) int64 { return max(size-f.size, f.size-size) }
	switch {
	case f.mediaType != "application/octet-stream" || f.size == wanted.size || wanted.mediaType == canvasType:
		return false
	case wanted.needsSize && wanted.size > 0, f.size == wanted.pageSize && f.origin != addedLater:
		return true
	case f.origin != belowLevel8 || wanted.size == 0:
		return false
	case wanted.pageSize > 0: // the pages of two exports may differ a little
		return distance(wanted.pageSize) < min(distance(wanted.size), wanted.pageSize/4)
	}
	return wanted.mediaType == "image/png" || wanted.mediaType == "image/jpeg"
}

// mayBeHTML takes a type as Slack tells it. All snippets of code are text/plain there.
func mayBeHTML(mediaType string) bool {
	return mediaType == "" || mediaType == canvasType || strings.HasPrefix(mediaType, "text/") ||
		strings.HasSuffix(mediaType, "xml")
}
