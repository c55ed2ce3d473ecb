package chat

import (
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// This file attaches files to messages and profiles. A message's text ends with one line for each attachment. Clients
// without attachment support therefore show the names, search finds them, and the conversation's hash chain covers
// them.

// MaxFiles is the maximum number of attachments per message.
const MaxFiles = 10

// Attachments are the files of a message, in the sender's order.
type Attachments struct{ List []File }

// fileNameEscaper escapes a file name so that it cannot mention a user, or close a code block that hides a mention.
var fileNameEscaper = strings.NewReplacer("@", "＠", "`", "'")

// WithFiles returns a message body that consists of text, which may be empty, and one line for each file name.
func WithFiles(text string, names ...string) string {
	for _, name := range names {
		if text != "" {
			text += "\n"
		}
		text += "[file: " + fileNameEscaper.Replace(name) + "]"
	}
	return text
}

// Names returns the file names. a may be nil.
func (a *Attachments) Names() (names []string) {
	for i := 0; a != nil && i < len(a.List); i++ {
		names = append(names, a.List[i].Name)
	}
	return names
}

// Text returns the body without the lines that name the attachments. If an edit has changed those lines, it returns the
// whole body.
func (m *Message) Text() string {
	text, _ := cutFileLines(m.Body, m.Files.Names())
	return text
}

func cutFileLines(body string, names []string) (text string, found bool) {
	lines := WithFiles("", names...)
	switch {
	case lines == "":
		return body, false
	case body == lines:
		return "", true
	}
	return strings.CutSuffix(body, "\n"+lines)
}

// Attachments returns the files of the message at a log index, or nil if it has none.
func (fs *Files) Attachments(message uint64) *Attachments {
	list := fs.byMessage[message]
	if len(list) == 0 {
		return nil
	}
	a := &Attachments{List: make([]File, len(list))}
	for i, f := range list {
		a.List[i] = f.File
	}
	return a
}

// attachable returns a stored, unattached file that belongs to a, or nil.
func (fs *Files) attachable(a *account, id FileID) *file {
	if f := fs.byID(id); f != nil && f.owner == a.uid && f.attachedTo == unattached && f.State == FileStored {
		return f
	}
	return nil
}

// sendFiles applies a Send that has attachments.
func (fs *Files) sendFiles(x execution, c Send) {
	list, code := fs.resolveSendAttachments(x.caller(), &c)
	x.out.Result.Code = code
	if code != OK {
		return
	}
	c.Files = ""
	c.apply(fs.s, x)
	if x.out.Result.Code == OK {
		fs.attach(list, x.out.Message, x.out)
	}
}

// attach attaches files to a message, and makes its author their owner.
func (fs *Files) attach(list []*file, msg *Message, out *Outcome) {
	if len(list) == 0 {
		return
	}
	for i, f := range list {
		fs.change(f, out, func() {
			if fs.s.level < levelBotFileKeys || !fs.s.bots.IsIntegration(f.owner) {
				f.uploadKey = 0
			}
			f.attachedTo = inMessage
			f.owner = msg.Author
			f.expiresAt = 0
			f.conversation = msg.Conversation
			f.seq = msg.Seq
			f.message = msg.Index
			f.position = uint64(i)
		})
	}
	msg.Files = fs.Attachments(msg.Index)
	out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: list[0].sharedFileRow()})
}

func (fs *Files) resolveSendAttachments(from *account, c *Send) ([]*file, Code) {
	return resolveAttachments(c.Body, c.Files, func(id FileID) *file { return fs.attachable(from, id) })
}

// resolveAttachments looks up a message's files by ID, and checks that the body ends with the lines that name them.
// usable returns nil for a file that may not be attached.
func resolveAttachments(body string, files FileIDs, usable func(FileID) *file) (list []*file, code Code) {
	ids := files.List()
	if len(ids) > MaxFiles || FileIDsOf(ids...) != files {
		return nil, BadFile
	}
	var names []string
	for _, id := range ids {
		f := usable(id)
		if f == nil || slices.Contains(list, f) {
			return nil, NoSuchFile
		}
		list = append(list, f)
		names = append(names, f.Name)
	}
	if _, named := cutFileLines(body, names); !named && len(names) > 0 {
		return nil, BadFile
	}
	return list, OK
}

// removeAttachments removes the attachments of a deleted or erased message, which is identified by its log index.
func (fs *Files) removeAttachments(message uint64, out *Outcome) {
	for i, f := range slices.Clone(fs.byMessage[message]) {
		if i == 0 {
			out.Effects = append(out.Effects,
				row.Effect{Op: row.Delete, Row: row.Row{Table: sharedFileTable, Values: f.sharedFileRow().Key()}})
		}
		fs.remove(f, out)
	}
}

// removeFirstAttachment removes the first attachment of a message, which must have one.
func (fs *Files) removeFirstAttachment(message uint64, out *Outcome) {
	if list := fs.byMessage[message]; len(list) > 1 {
		fs.remove(list[0], out)
	} else {
		fs.removeAttachments(message, out)
	}
}

// SetPhoto makes an image that the caller has uploaded the caller's profile photo, and deletes the previous photo. A
// File of 0 only removes the photo.
type SetPhoto struct{ File FileID }

func (SetPhoto) info() Info {
	return Info{Kind: 33, Name: "setphoto", Level: Teams, From: FromAccounts, Rate: Writing}
}

func (c SetPhoto) fields(v *codec.Visitor) Command {
	v.Number(&c.File)
	return c
}

func (c SetPhoto) apply(s *State, x execution) {
	old := s.files.photos[x.caller().uid]
	f := s.files.attachable(x.caller(), c.File)
	switch {
	case c.File != 0 && f == nil:
		x.out.Result.Code = NoSuchFile
		return
	case f != nil && !f.isPicture():
		x.out.Result.Code = BadFile
		return
	case old != nil:
		s.files.remove(old, x.out)
	}
	if f != nil {
		s.files.change(f, x.out, func() {
			f.attachedTo = isPhoto
			f.uploadKey = 0
			f.expiresAt = 0
		})
	}
}

// MaxPixels is the maximum number of pixels in a profile photo. Parley's own clients shrink a photo
// before they upload it.
const MaxPixels = 50_000_000

func (f *File) isPicture() bool {
	return strings.HasPrefix(f.Type, "image/") && f.Width != 0 && uint64(f.Width)*uint64(f.Height) <= MaxPixels
}

// photo returns the key of an account's photo, or zero.
func (fs *Files) photo(a *account) FileKey {
	if f := fs.photos[a.uid]; f != nil && f.State == FileStored {
		return f.Key()
	}
	return FileKey{}
}

// MayRead reports whether an account may read a file. An attachment is readable with its message, and by
// administrators while that message is reported. A profile photo is readable by accounts that can see its owner, and an
// emoji by everyone. An unattached or scheduled file is readable only by its uploader.
func (fs *Files) MayRead(uid UID, id FileID) bool {
	s := fs.s
	a := s.byUID(uid)
	f := fs.byID(id)
	switch {
	case a == nil || f == nil || s.erasure.isErasedFile(f):
		return false
	case f.attachedTo == isEmoji:
		return true
	case f.attachedTo == unattached, f.attachedTo == isScheduled:
		return f.owner == uid
	case f.attachedTo == isPhoto:
		return s.Sees(uid, f.owner)
	}
	v, code := s.readView(a, Where{ID: f.conversation})
	return (code == OK && f.seq >= v.firstReadableSeq()) || s.reports.find(f.conversation, f.seq).mayBeClosedBy(NewestLevel, a)
}

// FileList returns the database range of a conversation's messages that have attachments, newest first, limited to
// those that the account may read.
func FileList(in Summary) row.Range {
	return messageListRange(sharedFileTable, uint64(in.ID), in.First)
}

// Unattached returns the stored but unattached file that an account uploaded with this key, or nil.
func (fs *Files) Unattached(owner UID, key uint64) *File {
	for _, f := range fs.unattached {
		if f.owner == owner && f.uploadKey == key && f.State == FileStored {
			return new(f.File)
		}
	}
	return nil
}

// IDOfUpload returns the ID of the file that a bot uploaded with this idempotency key, or 0. Unlike Files.Unattached, it
// also finds files that are already attached to a message, which keep their key from feature level 9 on.
func (fs *Files) IDOfUpload(bot UID, key uint64) FileID {
	if sent := fs.byUpload[uploadKey{bot, key}]; len(sent) > 0 {
		return sent[0].ID
	}
	if f := fs.Unattached(bot, key); f != nil {
		return f.ID
	}
	return 0
}

// FindAttached describes a file that an account may read. It does not find profile photos, emoji or unfinished uploads.
func (fs *Files) FindAttached(uid UID, id FileID) (AttachedFile, bool) {
	f := fs.byID(id)
	if !fs.MayRead(uid, id) || f.attachedTo == isPhoto || f.attachedTo == isEmoji || f.State == FileReserved {
		return AttachedFile{}, false
	}
	return AttachedFile{f.File, f.owner, f.conversation, f.seq}, true
}
