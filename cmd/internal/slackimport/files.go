package slackimport

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/dustin/go-humanize"
	"golang.org/x/sync/errgroup"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
	"parley/realnet/slack"
)

// importFile is an attachment of a message, either from the export or already stored.
type file struct {
	name, mediaType string
	size            int64 // according to the export
	in              *target
	key             uint64 // idempotency key; lets a run reuse an earlier run's upload

	// At most one of upload and link is set, and is the source of the contents.
	upload *slackarchive.File
	link   *url.URL

	atSlack bool   // only available at Slack, and downloads are disabled
	failure string // why the import failed, if the operator could fix it
	id      chat.FileID
	lost    bool // the cluster has lost the contents
	// sentByEarlierRun means that an earlier run sent the message, but it is unknown whether it included this
	// attachment.
	earlier bool
	hidden  bool // hidden by the limit of Slack's free plan

	// The remaining fields are for isFailedCopyOf. sizeIsExact means that the export's copy has the size that Slack
	// reports, so a stored attachment of another size can't be this one.
	needsSize bool
	pageSize  int64  // size of the sign-in page exported in its place, or 0
	origin    origin // set only for a stored attachment
}

func (f *file) hasSource() bool { return f.upload != nil || f.link != nil }

// needsUpload reports whether the attachment has a source and isn't stored yet.
func (f *file) isDue() bool { return f.id == 0 && f.hasSource() }

func (f *file) fail(why string) {
	f.upload = nil
	f.link = nil
	f.atSlack = false
	f.failure = why
}

// withFiles returns a record's text and attachments. Files hosted by other services are appended to the text as links.
func (b *builder) withFiles(t *target, e *entry, m *slackarchive.Message, text string) (string, []*file) {
	var files []*file
	for i, shared := range filesOf(m) {
		f := &file{name: fileName(shared, b.site.MaxBody), mediaType: string(shared.Type), in: t,
			upload: b.archive.UploadOf(shared)}
		sum := sha256.Sum256(fmt.Append(nil, t.source, " ", e.ts, " ", i))
		f.key = binary.BigEndian.Uint64(sum[:])
		if link := externalLink(shared); link != "" && f.upload == nil {
			text = strings.TrimPrefix(text+"\n["+inLabel.Replace(f.name)+"]("+link+")", "\n")
			continue
		}
		b.findSource(f, shared)
		if b.failures[f.key] != "" {
			f.fail(b.failures[f.key])
		}
		files = append(files, f)
	}
	return text, files
}

var (
	inLabel = strings.NewReplacer("[", "(", "]", ")")
	inLink  = strings.NewReplacer("(", "%28", ")", "%29", " ", "%20")
)

func fileName(shared *slackarchive.Shared, maxBody int) string {
	name := cmp.Or(string(shared.Name),
		strings.NewReplacer("/", "-", `\`, "-").Replace(slack.Redact(string(shared.Title))))
	switch {
	case name == "" && shared.Mode == "tombstone":
		name = "deleted in Slack"
	case name == "" && shared.Mode == "hidden_by_limit":
		name = "hidden by the limit of Slack's free plan"
	}
	letters := []rune(chat.FileName(slack.Redact(name)))
	for len(letters) > 1 && len(chat.WithFiles("", string(letters))) > maxBody {
		letters = letters[1:] // trim from the front to keep the extension
	}
	return chat.FileName(string(letters))
}

// externalLink returns the URL of a file hosted by another service, such as Google Drive, or "" for other files.
func externalLink(shared *slackarchive.Shared) string {
	link, err := url.Parse(slack.Redact(string(shared.Link)))
	isExternal := bool(shared.External) || shared.Mode == "external"
	isHTTP := err == nil && (link.Scheme == "https" || link.Scheme == "http")
	if !isExternal || !isHTTP || atSlack(link) {
		return ""
	}
	query := link.Query()
	if query.Has("t") { // Slack's token parameter; remove it whatever its format
		query.Del("t")
		link.RawQuery = query.Encode()
	}
	return inLink.Replace(link.String())
}

func (b *builder) findSource(f *file, shared *slackarchive.Shared) {
	f.size = shared.Size.Number()
	f.hidden = shared.Mode == "hidden_by_limit"
	link, err := url.Parse(string(cmp.Or(shared.Download, shared.Link)))
	isPage := f.upload != nil && isSavedPage(f.upload, shared)
	if isPage {
		f.pageSize = f.upload.Size
	}
	f.needsSize = f.upload != nil && f.upload.Size == f.size
	failedCopy := isPage || (f.upload != nil && f.upload.Size == 0 && f.size > 0)
	switch {
	case failedCopy && b.Download != nil && err == nil && atSlack(link):
		f.upload = nil
		f.link = link
	case isPage:
		f.failure = savedPage
	case f.upload != nil:
		f.size = f.upload.Size
	case err != nil || link.Host == "":
		return
	case b.Download == nil:
		f.atSlack = true
		return
	case !atSlack(link):
		f.failure = "its link is not one to Slack's hosts over HTTPS"
		return
	default:
		f.link = link
	}
	if f.size > b.site.MaxFile {
		f.failure = fmt.Sprintf("it has %s, and max-file is %s",
			humanize.IBytes(uint64(f.size)), humanize.IBytes(uint64(b.site.MaxFile)))
	} else if f.size == 0 && f.upload != nil {
		f.failure = "it is empty"
	}
	if f.failure != "" {
		f.upload = nil
		f.link = nil
	}
}

// cachedErasedLookup returns a function that reports whether a user's account has been erased, and caches the results.
func (o Options) erasures(ctx context.Context) func(*person) (bool, error) {
	known := map[chat.UID]bool{}
	return func(who *person) (bool, error) {
		if who.erased {
			return true, nil
		}
		if erased, asked := known[who.uid]; asked || o.Erased == nil || !who.made || who.role.Lives() {
			return erased, nil
		}
		erased, err := o.Erased(ctx, who.name)
		if err != nil {
			return false, fmt.Errorf("ask whether %s is erased: %w", who.name, err)
		}
		known[who.uid] = erased
		return erased, nil
	}
}

// dropErasedFiles prevents an erased author's attachments from being fetched, uploaded or named in the report. The
// cluster blanks the message, but the upload would come first and stay on disk until it expires. The parts are kept
// because they determine the sequence numbers.
func (b *builder) dropErasedFiles(e *entry, parts []part) error {
	if e.author == nobody || len(parts[len(parts)-1].files) == 0 {
		return nil
	}
	if erased, err := b.isErased(b.people.all[e.author]); !erased {
		return err
	}
	for _, part := range parts {
		for _, f := range part.files {
			*f = file{name: f.name, in: f.in}
		}
	}
	return nil
}

// count adds a record to its target's statistics. Except in check-only mode, it assumes that every upload will succeed.
func (b *builder) count(t *target, want *converted) {
	if len(want.parts) > 1 {
		t.tally.split++
	}
	t.tally.lostReactions += want.lostReactions
	t.tally.files.External += want.external
	for _, f := range want.files() {
		switch counts := &t.tally.files; {
		case f.lost:
			f.fail("the cluster has lost its bytes")
			t.tally.leaveOut(f)
		case f.isDue() && f.earlier:
			counts.Earlier++
		case f.isDue() && b.checks:
			counts.Missing++
		case f.isDue() || f.id != 0:
			counts.Imported++
		case f.atSlack:
			counts.AtSlack++
		default:
			t.tally.leaveOut(f)
		}
	}
}

func (t *tally) leaveOut(f *file) {
	t.files.Unavailable++
	if f.failure != "" {
		t.leftOut = append(t.leftOut, f)
	} else if f.hidden {
		t.hiddenFiles++
	}
}

// withFileLines appends a "[file: NAME]" line for each attachment. The lines of stored attachments must come last,
// because clients hide them.
func withLines(text string, files []*file, isStored func(*file) bool) string {
	for _, last := range []bool{false, true} {
		for _, f := range files {
			if isStored(f) == last {
				text = chat.WithFiles(text, f.name)
			}
		}
	}
	return text
}

// fileUploader uploads attachments to the cluster.
type fileStore struct {
	to        Cluster
	transport http.RoundTripper
	maxFile   int64
	failed    []*file // in message order
}

const parallelFiles = 4

// attach uploads a batch's attachments, and adds their IDs and "[file: NAME]" lines to its messages.
func (s *fileStore) attach(ctx context.Context, b batch) error {
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.SetLimit(parallelFiles)
	for i := range b.list {
		for _, f := range b.files[i] {
			if f.isDue() {
				tasks.Go(func() error { return s.store(ctx, f) })
			}
		}
	}
	if err := tasks.Wait(); err != nil {
		return err
	}
	for i := range b.list {
		var ids []chat.FileID
		for _, f := range b.files[i] {
			if f.id != 0 {
				ids = append(ids, f.id)
			} else if f.hasSource() {
				s.failed = append(s.failed, f)
			}
		}
		b.list[i].Files = chat.FileIDsOf(ids...)
		if !b.list[i].Late.Amends {
			b.list[i].Body = withLines(b.list[i].Body, b.files[i], func(f *file) bool { return f.id != 0 })
		}
	}
	return nil
}

// store uploads one attachment, downloading it first if necessary. A permanent download failure is recorded in f. Any
// other error is returned and aborts the import.
func (s *fileStore) store(ctx context.Context, f *file) (err error) {
	var body io.ReadCloser
	var size int64
	if f.upload != nil {
		size = f.upload.Size
		if body, err = f.upload.Open(); err != nil {
			return err
		}
	} else if body, size, err = download(ctx, s.transport, f, s.maxFile); err != nil {
		if why, isFinal := errors.AsType[unavailable](err); isFinal {
			f.failure = string(why)
			return nil
		}
		return refusal("the same command goes on from here. Without --download-files, the remaining files leave only their names",
			"download the file %q: %v", f.name, err)
	}
	defer body.Close()
	ctx, stop := context.WithTimeout(ctx, downloadTime)
	defer stop()
	stored, err := s.to.Upload(ctx, f.key, f.name, size, body)
	f.id = stored.ID
	if err != nil {
		return fmt.Errorf("store the file %q: %w", f.name, err)
	}
	return nil
}
