package importer

import (
	"net/http"
	"regexp"
	"strings"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/internal/sys/bounded"
)

// savedPageReason is reported for a failed copy. If an export tool isn't allowed to read an attachment, Slack responds
// with its sign-in page, which slackdump saves under the attachment's name. Such a copy must not be treated as the
// attachment, whether it is in an export or already in the cluster.

const savedPageReason = "the export contains a web page instead, which Slack sends to programs that may not read files. Create a new export, or try --download-files"

// isSavedPage reports whether the export contains a web page in place of an attachment.
func isSavedPage(upload *archive.File, shared *archive.Attachment) bool {
	if upload.Size == shared.Size.Number() {
		return false
	}
	r, err := upload.Open()
	if err != nil {
		return false // the upload reports this error later
	}
	defer r.Close()
	start, _ := bounded.Head(r, 512) // the upload also reports a read error
	switch mediaType := string(shared.Type); {
	case !strings.HasPrefix(http.DetectContentType(start), "text/html"):
		return false
	case strings.Contains(string(start), `data-cdn="https://a.slack-edge.com`):
		return true
	case shared.Size.Number() == 0:
		// Without a size, only the type is evidence, and many programs write HTML into .xls or .doc files.
		return neverHTML.MatchString(mediaType) && !mayBeHTML(mediaType)
	default:
		return !mayBeHTML(mediaType)
	}
}

var neverHTML = regexp.MustCompile(`^(image/|audio/|video/|application/(pdf|zip)$)`)

// fileOrigin records how a stored attachment was added to its message.
type fileOrigin uint8

const (
	importedBelowLevel8 fileOrigin = iota + 1 // with the message, possibly by 0.3, which stores sign-in pages
	importedFromLevel8                        // with the message
	addedByAmendment
)

func (t *target) originOf(id chat.FileID, m *storedMessage) fileOrigin {
	switch {
	case uint64(id) > m.Basis.Message.Index: // both are log indexes
		return addedByAmendment
	case m.Ordinal <= t.note.Unnoted:
		return importedBelowLevel8
	}
	return importedFromLevel8
}

// isFailedCopyOf reports whether the stored attachment f has the name of wanted but not its contents, as when 0.3
// imported a sign-in page. The cluster detects only image, audio and video types. A different size alone proves
// nothing, because Slack may alter a file that it serves. The result must be false for the attachment that replaces a
// failed copy, or every run would attach it again.
func (f *importFile) isFailedCopyOf(wanted *importFile) bool {
	distance := func(size int64) int64 { return max(size-f.size, f.size-size) }
	switch {
	case f.mediaType != "application/octet-stream" || f.size == wanted.size || wanted.mediaType == canvasType:
		return false
	case wanted.sizeIsExact && wanted.size > 0, f.size == wanted.pageSize && f.origin != addedByAmendment:
		return true
	case f.origin != importedBelowLevel8 || wanted.size == 0:
		return false
	case wanted.pageSize > 0: // the sign-in pages in two exports may differ slightly
		return distance(wanted.pageSize) < min(distance(wanted.size), wanted.pageSize/4)
	}
	return wanted.mediaType == "image/png" || wanted.mediaType == "image/jpeg"
}

// mayBeHTML reports whether an attachment with this Slack media type could legitimately contain HTML. Slack labels all
// code snippets text/plain.
func mayBeHTML(mediaType string) bool {
	return mediaType == "" || mediaType == canvasType || strings.HasPrefix(mediaType, "text/") ||
		strings.HasSuffix(mediaType, "xml")
}
