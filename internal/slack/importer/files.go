package importer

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

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/realnet/slack"
)

// importFile is an attachment of a message, either from the export or already stored.
type importFile struct {
	name, mediaType string
	size            int64 // according to the export
	target          *target
	key             uint64 // idempotency key; lets a run reuse an earlier run's upload

	// At most one of upload and link is set, and is the source of the contents.
	upload *archive.File
	link   *url.URL

	notDownloaded  bool   // only available at Slack, and downloads are disabled
	failure        string // why the import failed, if the operator could fix it
	downloadFailed bool   // failure is about a download that the operator asked for
	id             chat.FileID
	lost           bool // the cluster has lost the contents
	// sentByEarlierRun means that an earlier run sent the message, but it is unknown whether it included this
	// attachment.
	sentByEarlierRun bool
	hiddenByFreePlan bool // hidden by the limit of Slack's free plan

	// The remaining fields let isFailedCopyOf detect an attachment that an earlier import stored incorrectly.
	// sizeIsExact is true if the file in the export has the size that Slack reports for it.
	sizeIsExact bool
	pageSize    int64      // size of the sign-in page exported in its place, or 0
	origin      fileOrigin // set only for a stored attachment
}

func (f *importFile) hasSource() bool { return f.upload != nil || f.link != nil }

// needsUpload reports whether the attachment has a source and isn't stored yet.
func (f *importFile) needsUpload() bool { return f.id == 0 && f.hasSource() }

func (f *importFile) fail(why string) {
	f.upload = nil
	f.link = nil
	f.notDownloaded = false
	f.failure = why
}

// withFiles returns a record's text and attachments. Files hosted by other services are appended to the text as links.
func (b *batchBuilder) withFiles(t *target, e *entry, m *archive.Message, text string) (string, []*importFile) {
	var files []*importFile
	for i, shared := range filesOf(m) {
		f := &importFile{name: fileName(shared, b.site.MaxBody), mediaType: string(shared.Type), target: t,
			upload: b.archive.UploadOf(shared)}
		sum := sha256.Sum256(fmt.Append(nil, t.source, " ", e.ts, " ", i))
		f.key = binary.BigEndian.Uint64(sum[:])
		if link := externalLink(shared); link != "" && f.upload == nil {
			text = strings.TrimPrefix(text+"\n["+linkLabelEscaper.Replace(f.name)+"]("+link+")", "\n")
			continue
		}
		b.findSource(f, shared)
		if b.downloadFailures[f.key] != "" {
			f.fail(b.downloadFailures[f.key])
			f.downloadFailed = true
		}
		files = append(files, f)
	}
	return text, files
}

var (
	linkLabelEscaper = strings.NewReplacer("[", "(", "]", ")")
	linkURLEscaper   = strings.NewReplacer("(", "%28", ")", "%29", " ", "%20")
)

func fileName(shared *archive.Attachment, maxBody int) string {
	name := cmp.Or(string(shared.Name),
		strings.NewReplacer("/", "-", `\`, "-").Replace(slack.Redact(string(shared.Title))))
	switch {
	case name == "" && shared.Mode == "tombstone":
		name = "deleted in Slack"
	case name == "" && shared.Mode == "hidden_by_limit":
		name = "hidden by the limit of Slack's free plan"
	}
	letters := []rune(chat.SanitizeFileName(slack.Redact(name)))
	for len(letters) > 1 && len(chat.WithFiles("", string(letters))) > maxBody {
		letters = letters[1:] // trim from the front to keep the extension
	}
	return chat.SanitizeFileName(string(letters))
}

// externalLink returns the URL of a file hosted by another service, such as Google Drive, or "" for other files.
func externalLink(shared *archive.Attachment) string {
	link, err := url.Parse(slack.Redact(string(shared.Link)))
	isExternal := bool(shared.External) || shared.Mode == "external"
	isHTTP := err == nil && (link.Scheme == "https" || link.Scheme == "http")
	if !isExternal || !isHTTP || isSlackURL(link) {
		return ""
	}
	query := link.Query()
	if query.Has("t") { // Slack's token parameter; remove it whatever its format
		query.Del("t")
		link.RawQuery = query.Encode()
	}
	return linkURLEscaper.Replace(link.String())
}

func (b *batchBuilder) findSource(f *importFile, shared *archive.Attachment) {
	f.size = shared.Size.Number()
	f.hiddenByFreePlan = shared.Mode == "hidden_by_limit"
	link, err := url.Parse(string(cmp.Or(shared.Download, shared.Link)))
	isPage := f.upload != nil && isSavedPage(f.upload, shared)
	if isPage {
		f.pageSize = f.upload.Size
	}
	f.sizeIsExact = f.upload != nil && f.upload.Size == f.size
	failedCopy := isPage || (f.upload != nil && f.upload.Size == 0 && f.size > 0)
	switch {
	case failedCopy && b.Download != nil && err == nil && isSlackURL(link):
		f.upload = nil
		f.link = link
	case isPage:
		f.failure = savedPageReason
	case f.upload != nil:
		f.size = f.upload.Size
	case b.converted != nil:
		f.failure = "it is not in the export"
	case err != nil || link.Host == "":
		return
	case b.Download == nil:
		f.notDownloaded = true
		return
	case !isSlackURL(link):
		f.failure = "its link is not an HTTPS link to Slack"
		return
	default:
		f.link = link
	}
	if f.size > b.site.MaxFile {
		f.failure = fmt.Sprintf("its size is %s, but max-file is %s",
			humanize.IBytes(uint64(f.size)), humanize.IBytes(uint64(b.site.MaxFile)))
	} else if f.size == 0 && f.upload != nil {
		f.failure = "it is empty"
	}
	if f.failure != "" {
		f.downloadFailed = f.link != nil
		f.upload = nil
		f.link = nil
	}
}

// cachedErasedLookup returns a function that reports whether a user's account has been erased, and caches the results.
func (o Options) cachedErasedLookup(ctx context.Context) func(*person) (bool, error) {
	known := map[chat.UID]bool{}
	return func(who *person) (bool, error) {
		if who.erased {
			return true, nil
		}
		if erased, asked := known[who.uid]; asked || o.Erased == nil || !who.alreadyImported || who.role.IsRealAccount() {
			return erased, nil
		}
		erased, err := o.Erased(ctx, who.name)
		if err != nil {
			return false, fmt.Errorf("check whether %s was erased: %w", who.name, err)
		}
		known[who.uid] = erased
		return erased, nil
	}
}

// dropErasedFiles prevents an erased author's attachments from being fetched, uploaded or named in the report. The
// cluster blanks the message, but the upload would come first and stay on disk until it expires. The parts are kept
// because they determine the sequence numbers.
func (b *batchBuilder) dropErasedFiles(e *entry, parts []messagePart) error {
	if e.author == noAuthor || len(parts[len(parts)-1].files) == 0 {
		return nil
	}
	if erased, err := b.isErased(b.people.all[e.author]); !erased {
		return err
	}
	for _, part := range parts {
		for _, f := range part.files {
			*f = importFile{name: f.name, target: f.target}
		}
	}
	return nil
}

// count adds a record to its target's statistics. Except in check-only mode, it assumes that every upload will succeed.
func (b *batchBuilder) count(t *target, want *convertedMessage) {
	if len(want.parts) > 1 {
		t.stats.split++
	}
	t.stats.lostReactions += want.lostReactions
	t.stats.files.External += want.external
	for _, f := range want.files() {
		switch counts := &t.stats.files; {
		case f.lost:
			f.fail("the cluster has lost its contents")
			t.stats.countSkippedFile(f)
		case f.needsUpload() && f.sentByEarlierRun:
			counts.Earlier++
		case f.needsUpload() && b.checkOnly:
			counts.Missing++
		case f.needsUpload() || f.id != 0:
			counts.Imported++
		case f.notDownloaded:
			counts.AtSlack++
		default:
			t.stats.countSkippedFile(f)
		}
	}
}

func (t *targetStats) countSkippedFile(f *importFile) {
	t.files.Unavailable++
	if f.downloadFailed {
		t.files.FailedDownloads++
	}
	if f.failure != "" {
		t.skippedFiles = append(t.skippedFiles, f)
	} else if f.hiddenByFreePlan {
		t.hiddenFiles++
	}
}

// withFileLines appends a "[file: NAME]" line for each attachment. The lines of stored attachments must come last,
// because clients hide them.
func withFileLines(text string, files []*importFile, isStored func(*importFile) bool) string {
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
type fileUploader struct {
	cluster   Cluster
	transport http.RoundTripper
	maxFile   int64
	failed    []*importFile // in message order
}

const parallelUploads = 4

// attach uploads a batch's attachments, and adds their IDs and "[file: NAME]" lines to its messages.
func (s *fileUploader) attach(ctx context.Context, b batch) error {
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.SetLimit(parallelUploads)
	for i := range b.list {
		for _, f := range b.files[i] {
			if f.needsUpload() {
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
			b.list[i].Body = withFileLines(b.list[i].Body, b.files[i], func(f *importFile) bool { return f.id != 0 })
		}
	}
	return nil
}

// store uploads one attachment, downloading it first if necessary. A permanent download failure is recorded in f. Any
// other error is returned and aborts the import.
func (s *fileUploader) store(ctx context.Context, f *importFile) (err error) {
	var body io.ReadCloser
	var size int64
	if f.upload != nil {
		size = f.upload.Size
		if body, err = f.upload.Open(); err != nil {
			return err
		}
	} else if body, size, err = download(ctx, s.transport, f, s.maxFile); err != nil {
		if why, isFinal := errors.AsType[permanentError](err); isFinal {
			f.failure = string(why)
			return nil
		}
		return newImportError("run the same command again to continue. To import only the names of the remaining files, pass --skip-files instead of --download-files",
			"download the file %q: %v", f.name, err)
	}
	defer body.Close()
	ctx, stop := context.WithTimeout(ctx, downloadTimeout)
	defer stop()
	stored, err := s.cluster.Upload(ctx, f.key, f.name, size, body)
	f.id = stored.ID
	if err != nil {
		return fmt.Errorf("store the file %q: %w", f.name, err)
	}
	return nil
}
