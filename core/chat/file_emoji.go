package chat

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// A custom emoji is stored as a file, like a profile photo. The file's name is the emoji's name, and its
// owner is the user who added it. Messages and reactions contain only :name:, so they show the image that has that name
// when they are read.
//
// Apply cannot decode images, and does not know the names of the standard emoji, which grow with Unicode. The server
// that receives the upload checks both, and records the check in the file's type (see EmojiUploadType).

// The limits of custom emoji.
const (
	MaxEmojiName   = 100 // bytes, without the colons
	MaxEmojiBytes  = 256 << 10
	MaxEmojiSide   = 1024   // pixels
	MaxCustomEmoji = 10_000 // per cluster
)

// The errors for custom emoji.
const (
	// BadEmojiName means that the custom emoji's name is invalid.
	// Rejected: use up to 100 bytes of lowercase letters in any script, digits, `_`, `-`, `+` and `'`.
	BadEmojiName Code = "E_BAD_EMOJI_NAME"
	// EmojiTaken means that an emoji with this name already exists. `Result.Label` is `standard` if it is
	// a standard emoji.
	// Rejected: choose another name, or remove the custom emoji first.
	EmojiTaken Code = "E_EMOJI_TAKEN"
	// NoSuchEmoji means that no custom emoji has this name.
	// Rejected: check the name with `parley emoji list`.
	NoSuchEmoji Code = "E_NO_SUCH_EMOJI"
)

const (
	addEmojiName    = "add-emoji"
	emojiTypeSuffix = ";use=emoji"
)

// EmojiUploadType returns the File.Type of an upload that a server has checked for use as a custom emoji.
func EmojiUploadType(mediaType string) string { return mediaType + emojiTypeSuffix }

// EmojiMediaType is the reverse of EmojiUploadType. For any other file it returns the unchanged type and false.
func (f *File) EmojiMediaType() (mediaType string, forEmoji bool) {
	return strings.CutSuffix(f.Type, emojiTypeSuffix)
}

// ValidEmojiName reports whether a name, without its colons, is syntactically valid for a custom emoji. It accepts
// every visible non-ASCII character, because Apply does not use Unicode tables. The server that receives the upload
// restricts those characters to letters and digits.
func ValidEmojiName(name string) bool {
	isForeign := func(r rune) bool {
		if r >= utf8.RuneSelf {
			return !chars.IsVisible(r)
		}
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789_-+'", r)
	}
	return name != "" && len(name) <= MaxEmojiName && utf8.ValidString(name) && !strings.ContainsFunc(name, isForeign)
}

// isValidEmoji reports whether a file was uploaded as a custom emoji, and is within the limits.
func (f *File) isValidEmoji() bool {
	_, checked := f.EmojiMediaType()
	return checked && ValidEmojiName(f.Name) && f.Size <= MaxEmojiBytes && max(f.Width, f.Height) <= MaxEmojiSide
}

// AddEmoji creates a custom emoji from an image that the caller uploaded as an emoji with the same name.
type AddEmoji struct {
	Name string // without colons
	File FileID
}

// AddEmoji does not use the message rate limit, so a user who adds a folder of emoji can still send messages.
func (AddEmoji) info() Info {
	return Info{Kind: 241, Name: "addemoji", Level: Level10, From: FromAccounts | FromOperators, Rate: Marking}
}

func (c AddEmoji) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Number(&c.File)
	return c
}

func (c AddEmoji) apply(s *State, x execution) {
	by := x.callerUID()
	f := s.files.byID(c.File)
	isReady := f != nil && f.owner == by && f.attachedTo == unattached && f.State == FileStored
	switch refusal := s.files.refuseAddingEmoji(by); {
	case refusal.Code != OK:
		x.out.Result = refusal
	case !ValidEmojiName(c.Name):
		x.out.Result.Code = BadEmojiName
	case s.files.emoji.findByName(c.Name) != nil:
		x.out.Result.Code = EmojiTaken
	case !isReady:
		x.out.Result.Code = NoSuchFile
	case f.Name != c.Name || !f.isValidEmoji():
		x.out.Result.Code = BadFile
	case len(s.files.emoji.byName) >= s.sizes.CustomEmoji:
		x.out.Result = Result{Code: Quota, Label: fmt.Sprint("cluster-emoji=", s.sizes.CustomEmoji)}
	default:
		s.files.change(f, x.out, func() {
			f.attachedTo = isEmoji
			f.uploadKey = 0
			f.expiresAt = 0
		})
	}
}

func (c AddEmoji) audit(*Outcome) string { return "added the emoji :" + c.Name + ":" }

// RemoveEmoji removes a custom emoji and its file. Messages and reactions that use it keep its name.
type RemoveEmoji struct{ Name string }

func (RemoveEmoji) info() Info {
	return Info{Kind: 242, Name: "removeemoji", Level: Level10, From: FromAccounts | FromOperators, Rate: Marking,
		WhenDiskIsShort: true}
}

func (c RemoveEmoji) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	return c
}

func (c RemoveEmoji) apply(s *State, x execution) {
	switch f := s.files.emoji.findByName(c.Name); {
	case f == nil:
		x.out.Result.Code = NoSuchEmoji
	case !s.files.mayRemoveEmoji(x.callerUID(), f):
		x.out.Result.Code = NotAllowed
	default:
		s.files.remove(f, x.out)
	}
}

func (c RemoveEmoji) audit(*Outcome) string { return "removed the emoji :" + c.Name + ":" }

// emojiIndex indexes the custom emoji files by name. It is updated together with the other file indexes.
type emojiIndex struct {
	byName []*file
	// version is the XOR of all emoji fingerprints. Clients use it to detect a change in the set.
	version uint64
}

func compareFileName(f *file, name string) int { return strings.Compare(f.Name, name) }

func (e *emojiIndex) findByName(name string) *file { return lookup(e.byName, name, compareFileName) }

func (e *emojiIndex) add(f *file) {
	e.byName = insert(e.byName, f, f.Name, compareFileName)
	e.version ^= f.fingerprint()
}

func (e *emojiIndex) remove(f *file) {
	e.byName = without(e.byName, f.Name, compareFileName)
	e.version ^= f.fingerprint()
}

// fingerprint hashes a file's ID and checksum to 64 bits. The bits are mixed so that two files with identical content
// do not cancel out when their fingerprints are XORed.
func (f *File) fingerprint() uint64 {
	const odd = 0x9e3779b97f4a7c15
	n := (binary.BigEndian.Uint64(f.Sum[:]) + uint64(f.ID)) * odd
	n = (n ^ n>>32) * odd
	return n ^ n>>32
}

// CustomEmoji describes a custom emoji to a viewer.
type CustomEmoji struct {
	Name string // without colons
	File File   // File.Type is the media type without the suffix that EmojiUploadType adds
	// By names the user who added the emoji. It is empty if that was an operator or an erased account, or if the viewer
	// is a guest.
	By        string
	MayRemove bool // the viewer may remove the emoji
}

// EmojiVersion returns a checksum of the set, and 0 if it is empty. A client that has seen this version need not ask
// again, even after a restore.
func (fs *Files) EmojiVersion() uint64 { return fs.emoji.version }

// EmojiAfter returns up to limit emoji whose names sort after name, in name order, and whether more follow.
func (fs *Files) EmojiAfter(viewer UID, name string, limit int) (list []CustomEmoji, more bool) {
	rest := sortedAfter(fs.emoji.byName, name, compareFileName)
	for _, f := range rest[:min(limit, len(rest))] {
		list = append(list, fs.describeEmoji(viewer, f))
	}
	return list, len(rest) > limit
}

// FindEmoji looks up an emoji by its name, without colons.
func (fs *Files) FindEmoji(viewer UID, name string) (CustomEmoji, bool) {
	if f := fs.emoji.findByName(name); f != nil {
		return fs.describeEmoji(viewer, f), true
	}
	return CustomEmoji{}, false
}

// MayAddEmoji reports whether an account has the right to add emoji.
func (fs *Files) MayAddEmoji(uid UID) bool { return fs.refuseAddingEmoji(uid).Code == OK }

func (fs *Files) refuseAddingEmoji(uid UID) Result {
	switch a := fs.s.byUID(uid); {
	case uid == 0 || a.admin:
	case a.isGuest():
		return Result{Code: NotAllowed, Label: "guest"}
	case fs.s.settings.AdminsAddEmoji:
		return Result{Code: NotAllowed, Label: addEmojiName + "=admins"}
	}
	return Result{}
}

func (fs *Files) mayRemoveEmoji(uid UID, f *file) bool {
	a := fs.s.byUID(uid)
	return uid == 0 || a.admin || (f.owner == uid && !a.isGuest())
}

func (fs *Files) describeEmoji(viewer UID, f *file) CustomEmoji {
	shown := CustomEmoji{Name: f.Name, File: f.File, MayRemove: fs.mayRemoveEmoji(viewer, f)}
	shown.File.Type, _ = f.EmojiMediaType()
	isGuest := viewer != 0 && fs.s.IsGuest(viewer)
	if by := fs.s.byUID(f.owner); by != nil && !isGuest && !fs.s.erasure.IsErased(f.owner) {
		shown.By = by.shownName()
	}
	return shown
}

// isCustomReaction reports whether a reaction such as :partyparrot: names a custom emoji.
func (fs *Files) isCustomReaction(emoji string) bool {
	name := strings.Trim(emoji, ":")
	return emoji == ":"+name+":" && fs.emoji.findByName(name) != nil
}

// emojiNames returns the sorted names of the custom emoji.
func (fs *Files) emojiNames() (names []string) {
	for _, f := range fs.emoji.byName {
		names = append(names, f.Name)
	}
	return names
}
