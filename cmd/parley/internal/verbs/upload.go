package verbs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/sys/bounded"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/localfile"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
	"parley/internal/terminal/textinput"
	"parley/realnet/client"
	"parley/realnet/photo"
	"parley/realnet/progress"
)

// Attachments are uploaded first. A single message then references them all and goes through the outbox like any other
// message.

// withProgress enables transfer progress on standard error, if that is a terminal. Call it before opening a session.
func withProgress(ctx context.Context, a *app.App) context.Context {
	if a.Settings.Quiet {
		return ctx
	}
	line := progress.New(a.Stderr)
	a.Stderr = line.Above(a.Stderr)
	return progress.NewContext(ctx, line)
}

// showFileProgress shows the progress of an operation on a file until end is called.
func showFileProgress(ctx context.Context, doing, name string, size int64) (end func()) {
	return progress.From(ctx).Start(doing+" "+safe.Line(name, 20), size, progress.Bytes)
}

// progressWriter adds the number of bytes written to the progress line.
type progressWriter struct{ line *progress.Line }

func (c progressWriter) Write(b []byte) (int, error) {
	c.line.Add(int64(len(b)))
	return len(b), nil
}

// outgoingFile is a local file to be uploaded.
type outgoingFile struct {
	path string // "-" for standard input
	name string
	*localfile.Source

	keepLocation bool
}

// outgoingFiles validates the paths and determines the attachment names. name applies to standard input, or to the only
// file.
func outgoingFiles(paths []string, name string, keepLocation bool) (list []outgoingFile, _ error) {
	stdin := slices.Index(paths, "-")
	switch {
	case len(paths) > chat.MaxFiles:
		return nil, problem.Usage("too many attachments: %d, and the limit is %d", len(paths), chat.MaxFiles)
	case stdin >= 0 && slices.Contains(paths[stdin+1:], "-"):
		return nil, problem.Usage("only one --file can be read from standard input")
	case stdin >= 0 && name == "":
		return nil, problem.Usage("--file - requires --name NAME to name the attachment")
	case stdin < 0 && name != "" && len(paths) != 1:
		return nil, problem.Usage("--name requires a single --file, or --file - for standard input")
	}
	for i, path := range paths {
		f := outgoingFile{path: path, name: filepath.Base(path), keepLocation: keepLocation}
		if i == stdin || len(paths) == 1 {
			f.name = cmp.Or(name, f.name)
		}
		f.name = chat.SanitizeFileName(f.name)
		list = append(list, f)
	}
	return list, nil
}

// openFiles opens all files, spooling at most limit+1 bytes of each stream. Call closeFiles even if it fails.
func openFiles(ctx context.Context, s *cluster.Session, list []outgoingFile, limit int64) (err error) {
	spool := localfile.Spool{Dir: s.Profile.Path(""), Limit: limit, Progress: progressWriter{progress.From(ctx)}}
	for i := range list {
		f := &list[i]
		switch {
		case f.Source != nil:
		case f.path == "-" && s.StdinIsTerminal(): // no progress line while the user is typing
			f.Source, err = spool.Read(ctx, s.Stdin)
		case f.path == "-":
			end := showFileProgress(ctx, "reading", f.name, 0)
			f.Source, err = spool.Read(ctx, s.Stdin)
			end()
		default:
			f.Source, err = spool.Open(ctx, f.path)
		}
		if err != nil {
			return f.readError(err)
		}
	}
	return nil
}

func closeFiles(list []outgoingFile) {
	for _, f := range list {
		if f.Source != nil {
			_ = f.Close() // read-only, so the error doesn't matter
		}
	}
}

// readError converts an error from reading the file into a user-facing error.
func (f outgoingFile) readError(err error) error {
	what := fmt.Sprintf("%q", f.path)
	if f.path == "-" {
		what = "standard input"
	}
	p := &problem.Error{Exit: exit.NoInput, Text: "cannot read " + what + ": " + problem.Cause(err)}
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, localfile.ErrChanged):
		return problem.OfTransfer(client.ErrFileChanged, f.name)
	case errors.Is(err, localfile.ErrFolder):
		p.Hint = "send the files in it, or create an archive first: tar czf FILE.tgz " + shell.Path(f.path)
	case errors.As(err, new(*localfile.CopyError)):
		p.Text = "keep a copy of " + what + ": " + problem.Cause(err)
		p.Exit = exit.IO
		p.Hint = "standard input is copied to the profile's directory so that the upload can be retried. Free some space there, or send a file"
	}
	return p
}

// openToUpload opens the files, and fails if any is empty or exceeds the cluster's size limit.
func openToUpload(ctx context.Context, s *cluster.Session, list []outgoingFile) error {
	limit, err := s.Link.LargestFile(ctx)
	if err != nil {
		return problem.OfTransfer(err, list[0].name)
	}
	if err := openFiles(ctx, s, list, limit); err != nil {
		return err
	}
	for _, f := range list {
		d := problem.Details{File: f.name}
		switch {
		case f.Size() == 0:
			return problem.Refusal(0, string(chat.Empty), d).Local()
		case f.Size() > limit:
			d.Label = "max-file=" + format.Size(limit)
			return problem.Refusal(0, string(chat.TooLarge), d).Local()
		}
	}
	return nil
}

// checkRecipient detects most reasons for the message to be rejected, before its attachments are uploaded.
func checkRecipient(ctx context.Context, s *cluster.Session, to string) error {
	c, err := s.Summary(ctx, to)
	if err == nil && chat.IsRoom(to) && !c.Member {
		return problem.Refusal(session.Rejected, string(chat.NotMember), problem.Details{Name: to})
	}
	if c.Group && c.Archived {
		return problem.ClosedGroup(c.FullName())
	}
	return err
}

// uploadFiles uploads all files, or discards the uploads if one fails. keys holds an idempotency key per file, and may
// be nil.
func uploadFiles(
	ctx context.Context, s *cluster.Session, list []outgoingFile, keys []uint64,
) (files []event.File, _ error) {
	for i, f := range list {
		u := client.Upload{Name: f.name, Size: f.Size(), Content: f, Progress: progress.From(ctx).Set}
		if keys != nil {
			u.Key = keys[i]
		}
		end := showFileProgress(ctx, "uploading", f.name, f.Size())
		stored, err := s.Link.Upload(ctx, u)
		end()
		if errors.As(err, new(*fs.PathError)) || errors.Is(err, localfile.ErrChanged) {
			err = f.readError(err)
		}
		if err != nil {
			err = problem.OfTransfer(err, f.name)
			s.DropFiles(ctx, files, err)
			return nil, err
		}
		files = append(files, event.FilesOf(stored)...)
	}
	return files, nil
}

// prepareUpload validates a message and opens its files before they are uploaded.
func prepareUpload(ctx context.Context, s *cluster.Session, to, text string, list []outgoingFile) error {
	if err := textinput.CheckBody(text); err != nil && text != "" {
		return err
	}
	if err := openToUpload(ctx, s, list); err != nil {
		return err
	}
	if err := checkRecipient(ctx, s, to); err != nil {
		return err
	}
	return removeLocations(s, list)
}

// sendFiles implements "parley send --file".
func sendFiles(ctx context.Context, s *cluster.Session, o sending, text string, list []outgoingFile) (err error) {
	defer closeFiles(list)
	if o.id != "" {
		return sendFilesOnce(ctx, s, o, text, list)
	}
	if err := prepareUpload(ctx, s, o.to, text, list); err != nil {
		return err
	}
	if o.files, err = uploadFiles(ctx, s, list, nil); err != nil {
		return err
	}
	err = sendOne(ctx, s, o, event.WithFiles(text, o.files))
	s.DropFiles(ctx, o.files, err)
	return err
}

// sendFilesOnce is sendFiles with an idempotency key. It saves the upload record before the uploads, so that a run
// after a crash gets the same file IDs, and again before the message, so that a later run can retry the same message.
func sendFilesOnce(ctx context.Context, s *cluster.Session, o sending, text string, list []outgoingFile) error {
	record, err := s.Profile.OpenUploadRecord(ctx, o.id)
	if err != nil {
		return err
	}
	defer record.Close()
	taken, err := s.HasKey(o.id)
	if err != nil {
		return err
	}
	if taken {
		err = retryKeyedMessage(ctx, s, o, text, list, record)
	} else {
		err = uploadAndSend(ctx, s, o, text, list, record)
	}
	// The uploads of an earlier run have expired. The rejection released the key, so start again.
	if problem.HasCode(err, string(chat.NoSuchFile)) {
		record.Files = nil
		err = uploadAndSend(ctx, s, o, text, list, record)
	}
	return err
}

// retryKeyedMessage resubmits the message of an earlier run if the files are unchanged. It uploads nothing.
func retryKeyedMessage(
	ctx context.Context, s *cluster.Session, o sending, text string, list []outgoingFile, record *profile.UploadRecord,
) error {
	if len(record.Files) != len(list) {
		return keyUsed(o.id)
	}
	largest := slices.MaxFunc(record.Files, func(a, b event.File) int { return cmp.Compare(a.Size, b.Size) })
	if err := openFiles(ctx, s, list, largest.Size); err != nil {
		return err
	}
	if err := removeLocations(s, list); err != nil {
		return err
	}
	files, err := describeFiles(ctx, list)
	if err != nil {
		return err
	}
	if !record.Matches(files) {
		return keyUsed(o.id)
	}
	o.files = record.Files
	return sendOne(ctx, s, o, event.WithFiles(text, o.files))
}

func uploadAndSend(
	ctx context.Context, s *cluster.Session, o sending, text string, list []outgoingFile, record *profile.UploadRecord,
) error {
	if err := prepareUpload(ctx, s, o.to, text, list); err != nil {
		return err
	}
	files, err := describeFiles(ctx, list)
	if err != nil {
		return err
	}
	if !record.Matches(files) {
		record.Files = files
		record.Keys = nil
		for range files {
			record.Keys = append(record.Keys, rand.Uint64()|1)
		}
		if err := saveRecord(record); err != nil {
			return err
		}
	}
	if o.files, err = uploadFiles(ctx, s, list, record.Keys); err != nil {
		return err
	}
	for i := range files {
		if !sameFile(files[i], o.files[i]) {
			err = list[i].readError(localfile.ErrChanged)
			s.DropFiles(ctx, o.files, err)
			return err
		}
	}
	record.Files = o.files
	if err = saveRecord(record); err == nil {
		err = sendOne(ctx, s, o, event.WithFiles(text, o.files))
	}
	s.DropFiles(ctx, o.files, err)
	return err
}

func saveRecord(record *profile.UploadRecord) error {
	if err := record.Save(); err != nil {
		return &problem.Error{Exit: exit.IO,
			Text: "nothing was sent, because the --id key could not be saved in the profile: " + problem.Cause(err)}
	}
	return nil
}

// describeFiles returns the name, size and hash of each file.
func describeFiles(ctx context.Context, list []outgoingFile) (files []event.File, _ error) {
	for _, f := range list {
		end := showFileProgress(ctx, "reading", f.name, f.Size())
		sum, err := f.Sum(ctx, progressWriter{progress.From(ctx)})
		end()
		if err != nil {
			return nil, f.readError(err)
		}
		files = append(files, event.File{Name: f.name, Size: f.Size(), SHA256: hex.EncodeToString(sum[:])})
	}
	return files, nil
}

func sameFile(a, b event.File) bool { return a.Name == b.Name && a.SHA256 == b.SHA256 }

// handleUploadLine handles \upload. After the upload, the message is sent like any other line-mode message.
func handleUploadLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	paths, text, whole := linemode.CutPaths(c.Rest)
	paths, keepLocation := cutFlag(paths, "--keep-location")
	to := d.Conversation()
	switch {
	case to == "":
		return d.Invalid(c.Line, noConversationHint)
	case len(paths) == 0 || !whole || slices.Contains(paths, "-"):
		return d.Invalid(c.Line, `usage: \upload [--keep-location] FILE… [-- TEXT]; put a path with spaces in quotes`)
	}
	list, err := outgoingFiles(paths, "", keepLocation)
	if err != nil {
		return d.Refuse(err)
	}
	return d.SendFiles(text, func(ctx context.Context, s *cluster.Session) ([]event.File, error) {
		return uploadFromLineMode(ctx, s, `\upload`, to, text, list)
	})
}

// uploadFromLineMode uploads the files named in a line-mode command.
func uploadFromLineMode(
	ctx context.Context, s *cluster.Session, verb, to, text string, list []outgoingFile,
) ([]event.File, error) {
	if err := requireTerminal(s, verb); err != nil {
		return nil, err
	}
	defer closeFiles(list)
	for i := range list {
		list[i].path = linemode.ExpandHome(list[i].path, s.Getenv)
	}
	err := prepareUpload(ctx, s, to, text, list)
	if p, ok := err.(*problem.Error); ok && p.Exit == exit.NoInput && p.Hint == "" && len(list) > 1 {
		p.Hint = "put a path with spaces in quotes, and any message text after --: " + verb + ` "my photo.png" -- look at this`
	}
	if err != nil {
		return nil, err
	}
	return uploadFiles(ctx, s, list, nil)
}

// requireTerminal rejects a verb that reads or writes local files unless standard input is a terminal, because a script
// may pipe in untrusted lines.
func requireTerminal(s *cluster.Session, verb string) error {
	if s.StdinIsTerminal() {
		return nil
	}
	return &problem.Error{Exit: exit.Usage, Text: verb + " works only at a terminal",
		Hint: "in a script, use parley send TO --file FILE and parley download CONV NUMBER"}
}

// setPhoto uploads a picture and makes it the account's photo. An empty path removes the photo.
func setPhoto(
	ctx context.Context, s *cluster.Session, path string,
) (reply replica.Reply, none chat.FileKey, err error) {
	if path == "" {
		reply, err = s.SubmitAndWait(ctx, chat.SetPhoto{}, problem.Details{})
		return reply, none, err
	}
	list := []outgoingFile{{path: path, name: chat.SanitizeFileName(filepath.Base(path))}}
	if path == "-" {
		list[0].name = "photo"
	}
	defer closeFiles(list)
	if err := openToUpload(ctx, s, list); err != nil {
		return reply, none, err
	}
	drawn, err := reencodePhoto(list[0])
	if err != nil {
		return reply, none, err
	}
	stored, err := uploadFiles(ctx, s, []outgoingFile{drawn}, nil)
	if err != nil {
		return reply, none, err
	}
	reply, err = s.SubmitAndWait(ctx, chat.SetPhoto{File: stored[0].ID}, problem.Details{File: list[0].name})
	s.DropFiles(ctx, stored, err)
	return reply, stored[0].Key(), err
}

// maxPhotoBytes limits the picture from which a profile photo is made.
const maxPhotoBytes = 128 << 20

// reencodePhoto re-encodes an image without its metadata or file name, because every user can download a profile photo.
// The result doesn't need to be closed.
func reencodePhoto(f outgoingFile) (outgoingFile, error) {
	picture, err := bounded.ReadAll(f, maxPhotoBytes)
	if err != nil {
		return f, f.readError(err)
	}
	drawn, name, err := photo.Draw(picture)
	if err != nil {
		p := problem.Refusal(0, string(chat.BadFile), problem.Details{File: f.name}).Local()
		p.Text = fmt.Sprintf("cannot use %q as a photo: %v", f.name, err)
		p.Hint = "choose another picture, or save this one as a JPEG"
		return f, p
	}
	content := io.NewSectionReader(bytes.NewReader(drawn), 0, int64(len(drawn)))
	return outgoingFile{path: f.path, name: name, Source: &localfile.Source{SectionReader: content}}, nil
}
