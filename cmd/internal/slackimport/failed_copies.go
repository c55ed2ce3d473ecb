package slackimport

import (
	"io"
	"net/http"
	"strings"

	"parley/cmd/internal/slackarchive"
)

// If an exporting program may not read a file, Slack answers with its page for signing in. slackdump then saves that page under the
// file's name. Such a copy must not count as the file, in an export or in the cluster.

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
	isHTML := strings.HasPrefix(http.DetectContentType(start), "text/html")
	return isHTML && (!mayBeHTML(string(shared.Type)) || strings.Contains(string(start), `data-cdn="https://a.slack-edge.com`))
}

// isFailedCopyOf says whether a stored file only has the name of the one wanted, as when 0.3 has imported a saved page. The cluster
// knows the types of pictures, sounds and videos only. Another size alone proves nothing, because Slack may change a file that it sends.
func (f *file) isFailedCopyOf(wanted *file) bool {
	if f.mediaType != "application/octet-stream" || f.size == wanted.size || wanted.size == 0 || wanted.mediaType == canvasType {
		return false
	}
	return wanted.needsSize || wanted.mediaType == "image/png" || wanted.mediaType == "image/jpeg"
}

// mayBeHTML takes a type as Slack tells it. All snippets of code are text/plain there.
func mayBeHTML(mediaType string) bool {
	return mediaType == "" || mediaType == canvasType || strings.HasPrefix(mediaType, "text/") || strings.HasSuffix(mediaType, "xml")
}
