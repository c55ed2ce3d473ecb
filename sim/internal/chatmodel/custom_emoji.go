package chatmodel

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models custom emoji, as specified in docs/reference/web-app.md. Each is a file that counts against no
// user's quota and outlives its uploader's account.

// ForEmoji is the media type suffix of an upload that a server has validated as an emoji.
const ForEmoji = ";use=emoji"

// isEmojiName reports whether name is valid. The only non-ASCII letter that it accepts is the one that workloads use.
func isEmojiName(name string) bool {
	return name != "" && len(name) <= 100 && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_+'-é") == ""
}

// IsEmoji reports whether the file is a custom emoji at a log position.
func (f *File) IsEmoji(pos uint64) bool { return f.emoji && f.has(pos) && !f.IsPending(pos) }

// CustomEmoji returns the custom emoji files at a log position, sorted by name.
func (m *Model) CustomEmoji(pos uint64) []*File {
	list := filter(m.files, func(f *File) bool { return f.IsEmoji(pos) })
	slices.SortFunc(list, func(a, b *File) int { return strings.Compare(a.file.Name, b.file.Name) })
	return list
}

func (m *Model) emojiNamed(name string, pos uint64) *File {
	return firstMatch(m.files, func(f *File) bool { return f.IsEmoji(pos) && f.file.Name == name })
}

// isCustomReaction reports whether a reaction is the :name: of a custom emoji.
func (m *Model) isCustomReaction(emoji string) bool {
	return slices.ContainsFunc(m.CustomEmoji(Now), func(f *File) bool { return ":"+f.file.Name+":" == emoji })
}

// emojiDeniedReason returns the error label if an account may not add emoji, and otherwise "". a is nil for an
// operator.
func (m *Model) emojiDeniedReason(a *Account, pos uint64) string {
	if a == nil || a.admin.at(pos) {
		return ""
	}
	return cmp.Or(valueIf(a.guest.at(pos), "guest"),
		valueIf(m.settings.displayValues["add-emoji"].at(pos) == "admins", "add-emoji=admins"))
}

// MayAddEmoji reports whether an account may add emoji and the cluster is below its limit.
func (m *Model) MayAddEmoji(a *Account) bool {
	return m.emojiDeniedReason(a, Now) == "" && len(m.CustomEmoji(Now)) < m.sizes.CustomEmoji
}

// MayBeRemovedBy reports whether an account may remove the emoji f. a is nil for an operator.
func (f *File) MayBeRemovedBy(a *Account, pos uint64) bool {
	return a == nil || a.admin.at(pos) || (f.Owner == a && !a.guest.at(pos))
}

func (m *Model) addEmoji(by *Account, c chat.AddEmoji) chat.Result {
	f := m.File(c.File)
	switch why := m.emojiDeniedReason(by, Now); {
	case why != "":
		m.observer.RecordMark(coverage.EmojiForbidden)
		return chat.Result{Code: chat.NotAllowed, Label: why}
	case !isEmojiName(c.Name):
		return errorResult(chat.BadEmojiName)
	case m.emojiNamed(c.Name, Now) != nil:
		m.observer.RecordMark(coverage.EmojiNameTaken)
		return errorResult(chat.EmojiTaken)
	case !f.UsableBy(by):
		return errorResult(chat.NoSuchFile)
	case f.file.Name != c.Name || !strings.HasSuffix(f.file.Type, ForEmoji) || f.file.Width > 1024:
		// The 256 KiB limit is not checked, because no simulated file is that large.
		return errorResult(chat.BadFile)
	case len(m.CustomEmoji(Now)) >= m.sizes.CustomEmoji:
		return chat.Result{Code: chat.Quota, Label: "cluster-emoji=" + strconv.Itoa(m.sizes.CustomEmoji)}
	}
	f.emoji = true
	f.attachedAt = m.stamp.Index
	m.expectFileRowChange(f)
	m.expected.auditPrefix = "added the emoji :" + c.Name + ":"
	m.observer.RecordMark(coverage.EmojiAdded)
	return chat.Result{}
}

func (m *Model) removeEmoji(by *Account, c chat.RemoveEmoji) chat.Result {
	f := m.emojiNamed(c.Name, Now)
	switch {
	case f == nil:
		return errorResult(chat.NoSuchEmoji)
	case !f.MayBeRemovedBy(by, Now):
		m.observer.RecordMark(coverage.EmojiKept)
		return errorResult(chat.NotAllowed)
	}
	m.removeFiles(func(other *File) bool { return other == f })
	m.expected.auditPrefix = "removed the emoji :" + c.Name + ":"
	m.observer.RecordMark(coverage.EmojiRemoved)
	return chat.Result{}
}

func (m *Model) listEmoji(a *Account, q replica.ListEmoji, pos uint64) *replica.EmojiList {
	files := filter(m.CustomEmoji(pos), func(f *File) bool { return q.Only == "" && f.file.Name > q.After })
	for name := range strings.SplitSeq(q.Only, ",") {
		if f := m.emojiNamed(name, pos); f != nil {
			files = append(files, f)
		}
	}
	files, more := pageOf(files, q.Limit, 500, 500)
	want := &replica.EmojiList{More: more && q.Only == "", MayAdd: m.emojiDeniedReason(a, pos) == ""}
	for _, f := range files {
		e := chat.CustomEmoji{Name: f.file.Name, File: f.At(pos), MayRemove: f.MayBeRemovedBy(a, pos)}
		e.File.Type = strings.TrimSuffix(e.File.Type, ForEmoji)
		isErased := f.Owner != nil && f.Owner.erasedAt != 0 && f.Owner.erasedAt <= pos
		if f.Owner != nil && !isErased && !a.guest.at(pos) {
			e.By = f.Owner.displayedName(pos)
		}
		m.markIf(f.Owner != nil && !f.Owner.has(pos), coverage.EmojiOutlivedAdder)
		want.List = append(want.List, e)
	}
	return want
}

func emojiDifference(got, want *replica.EmojiList) *difference {
	mayAdd := func(may *bool) string { return "it may add emoji: " + strconv.FormatBool(*may) }
	return cmp.Or(listsDiffer(got.List, want.List, formatFields), valueDifference(got.More, want.More, describeMore),
		valueDifference(got.MayAdd, want.MayAdd, mayAdd))
}
