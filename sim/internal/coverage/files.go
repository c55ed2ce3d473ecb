package coverage

import "parley/sim/plan"

// Coverage points for attachments, photos and custom emoji.
const (
	FileSent               plan.Mark = "message with files"
	FileInThread           plan.Mark = "file in a reply in a thread"
	FileInGroup            plan.Mark = "file in a group"
	FileDeletedWithMessage plan.Mark = "file removed with its message"
	FileDropped            plan.Mark = "file dropped by its uploader"
	FileExpired            plan.Mark = "file expired"
	FileOverQuota          plan.Mark = "file refused by a quota"
	FileHidden             plan.Mark = "file hidden from somebody without the right"
	FileListed             plan.Mark = "message with files listed"
	FileRevived            plan.Mark = "lost file stored again"
	FileMovedIn            plan.Mark = "stored file moved to a bucket"
	FileMovedOut           plan.Mark = "stored file moved out of a bucket"
	PhotoShown             plan.Mark = "photo shown"
	LostFileShown          plan.Mark = "message shown with a lost file"

	EmojiAdded         plan.Mark = "custom emoji added"
	EmojiForbidden     plan.Mark = "custom emoji refused to a guest or by the setting"
	EmojiNameTaken     plan.Mark = "name of a custom emoji taken"
	EmojiGiven         plan.Mark = "reaction with a custom emoji"
	EmojiKept          plan.Mark = "removal of another's custom emoji refused"
	EmojiRemoved       plan.Mark = "custom emoji removed"
	EmojiOutlivedAdder plan.Mark = "custom emoji of a deleted account listed"
)

var fileMarks = []plan.Mark{
	FileSent, FileInThread, FileInGroup, FileDeletedWithMessage, FileDropped, FileExpired, FileOverQuota, FileHidden,
	FileListed, FileRevived,
	FileMovedIn, FileMovedOut, PhotoShown, LostFileShown,
	EmojiAdded, EmojiForbidden, EmojiNameTaken, EmojiGiven, EmojiKept, EmojiRemoved, EmojiOutlivedAdder,
}
