package chat

import (
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/textscan"
)

// A link preview is part of its message's body, so it is replicated, erased, exported and restored with the message.
// The sender's composer adds one line between the text and the lines that name attachments:
//
//	See https://example.com/plan
//	[preview] https://example.com/plan `The title` `The description`
//	[file: link-preview.jpg]
//
// The title and description are code spans. They therefore mention nobody at any feature level, and a client that doesn't
// know previews shows them unformatted. The optional image is the message's first attachment. The web app parses the
// same format in chat/attachments.js.

// LinkPreview describes the page behind a link. A sender can forge everything except the URL.
type LinkPreview struct {
	URL         string
	Title       string
	Description string // may be empty
	HasImage    bool
}

// PreviewImageName is the file name of a preview's image.
const PreviewImageName = "link-preview.jpg"

const (
	linkPreviewsName = "link-previews"

	previewLead      = "\n[preview] "
	previewImageLine = "[file: " + PreviewImageName + "]"

	maxPreviewURLBytes  = 2000
	maxPreviewTextBytes = 300

	// hadPreviewImage is the Evidence.Text of an Edit whose message has a preview with an image. It tells that image
	// from a user's own file with the same name. Such a message is not a poll, so this is also its pollChecksums.
	hadPreviewImage = "p"
)

// MayFetchPreviews reports whether servers fetch link previews for an account.
func MayFetchPreviews(s *State, uid UID) bool {
	a := s.byUID(uid)
	isMember := a != nil && !a.isGuest() && !a.program
	return isMember && s.settings.LinkPreviews && s.level >= levelLinkPreviews
}

// IsPreviewURL reports whether a preview can have this URL. Its host must be in ASCII and have no user name or port,
// so that every client and browser finds the same host.
func IsPreviewURL(url string) bool {
	host := LinkPreview{URL: url}.Host()
	for i := range len(host) {
		if !chars.IsAlphanumeric(host[i]) && !chars.OneOf(host[i], ".-") {
			return false
		}
	}
	return host != "" && textscan.URLLength(url) == len(url)
}

// Host returns the host that the link leads to, or "" if the URL is not an HTTP or HTTPS URL.
func (p LinkPreview) Host() string {
	scheme, rest, _ := strings.Cut(p.URL, "://")
	if scheme != "http" && scheme != "https" {
		return ""
	}
	return rest[:strings.IndexAny(rest+"/", "/?#")]
}

// Line returns the line that carries the preview in a body, with its texts cleaned and shortened. It returns "" if the
// preview has no title or its URL is unsuitable.
func (p LinkPreview) Line() string {
	title := previewSpan(p.Title)
	if title == "" || len(p.URL) > maxPreviewURLBytes || !validText(p.URL) || !IsPreviewURL(p.URL) {
		return ""
	}
	return previewLead[1:] + p.URL + title + previewSpan(p.Description)
}

// previewSpan returns a space and a code span with the visible characters of text, or "" if it has none.
func previewSpan(text string) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case r == '`':
			return '\''
		case chars.IsControl(r):
			return ' '
		case chars.IsHidden(r):
			return -1
		}
		return r
	}, text)
	text = collapseSpaces(text)
	if len(text) > maxPreviewTextBytes {
		text = strings.ToValidUTF8(text[:maxPreviewTextBytes-len("…")], "") + "…"
	}
	if !strings.ContainsFunc(text, chars.IsVisible) {
		return ""
	}
	return " `" + text + "`"
}

// CutPreview returns a body without the lines of its preview, and that preview.
func CutPreview(body string) (rest string, p LinkPreview, found bool) {
	text, p, fileLines, found := splitPreview(body)
	return text + fileLines, p, found
}

// WithoutPreview returns a body without the lines of its preview.
func WithoutPreview(body string) string {
	rest, _, _ := CutPreview(body)
	return rest
}

// WithoutPreview returns the message as its author wrote it, without a preview's lines and image.
func (m Message) WithoutPreview() Message {
	body, p, _ := CutPreview(m.Body)
	m.Body = body
	if p.HasImage && slices.Index(m.Files.Names(), PreviewImageName) == 0 {
		m.Files = &Attachments{List: m.Files.List[1:]}
		if len(m.Files.List) == 0 {
			m.Files = nil
		}
	}
	return m
}

// splitPreview returns the text before a body's preview, the preview, and the lines of the other attachments. A poll has
// no preview, because an extra line would hide its options from ParsePoll.
func splitPreview(body string) (text string, p LinkPreview, fileLines string, found bool) {
	start := strings.LastIndex(body, previewLead)
	if start < 0 || strings.HasPrefix(body, "Poll: ") {
		return body, LinkPreview{}, "", false
	}
	lines := strings.Split(body[start+len(previewLead):], "\n")
	p, found = parsePreviewLine(lines[0])
	if !found || slices.ContainsFunc(lines[1:], func(line string) bool { return !strings.HasPrefix(line, "[file: ") }) {
		return body, LinkPreview{}, "", false
	}
	fileLines = body[start+len(previewLead)+len(lines[0]):]
	if len(lines) > 1 && lines[1] == previewImageLine {
		p.HasImage = true
		fileLines = fileLines[1+len(previewImageLine):]
	}
	return body[:start], p, fileLines, true
}

// parsePreviewLine parses what follows previewLead on its line.
func parsePreviewLine(line string) (LinkPreview, bool) {
	url, spans, _ := strings.Cut(line, " `")
	spans, isClosed := strings.CutSuffix(spans, "`")
	title, description, hasDescription := strings.Cut(spans, "` `")
	hasTexts := title != "" && hasDescription == (description != "") && !strings.Contains(title+description, "`")
	return LinkPreview{URL: url, Title: title, Description: description}, isClosed && hasTexts && IsPreviewURL(url)
}

// keywordText returns the part of a body in which keywords count.
func keywordText(at Stamp, body string) string {
	if at.Level < levelLinkPreviews {
		return body
	}
	return WithoutPreview(body)
}

// IsLinkedIn reports whether text contains the preview's URL other than as the start of a longer URL. Clients read
// "www.example.com" as an HTTPS URL.
func (p LinkPreview) IsLinkedIn(text string) bool {
	url := p.URL
	if strings.HasPrefix(url, "https://www.") {
		url = strings.TrimPrefix(url, "https://")
	}
	return url != "" && slices.ContainsFunc(strings.Split(text, url)[1:], func(after string) bool {
		after = strings.TrimLeft(after, ".,;:!?'*|~_")
		return after == "" || (!chars.IsAlphanumeric(after[0]) && !chars.OneOf(after[0], "/#&=%+-"))
	})
}

// withoutStalePreview returns the body that an edit stores. It drops a preview whose link is gone, and the line of an
// image whose preview is gone, because clients that don't know previews leave both behind.
func withoutStalePreview(x execution, body string) string {
	if x.at.Level < levelLinkPreviews {
		return body
	}
	text, p, fileLines, found := splitPreview(body)
	switch {
	case found && !p.IsLinkedIn(text):
		return strings.TrimPrefix(text+fileLines, "\n")
	case !found && x.evidence.Text == hadPreviewImage:
		lines := strings.Split(body, "\n")
		if i := slices.Index(lines, previewImageLine); i >= 0 {
			return strings.Join(slices.Delete(lines, i, i+1), "\n")
		}
	}
	return body
}

// dropStalePreviewImage deletes the image of a message's former preview, unless the new text still names it.
func dropStalePreviewImage(s *State, x execution, msg *Message) {
	hasImage := slices.Index(s.files.Attachments(msg.Index).Names(), PreviewImageName) == 0
	if x.at.Level >= levelLinkPreviews && hasImage && !strings.Contains(msg.Body, previewImageLine) {
		s.files.removeFirstAttachment(msg.Index, x.out)
	}
}

// editEvidence returns what Apply must know about the text that an Edit replaces.
func editEvidence(s *State, body string) string {
	if _, p, _ := CutPreview(body); p.HasImage && s.level >= levelLinkPreviews {
		return hadPreviewImage
	}
	return string(pollChecksumsOf(body))
}
