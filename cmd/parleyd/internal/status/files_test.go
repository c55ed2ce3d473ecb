package status

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/wire"
)

// Files that are on their way are shown, and are no problem. Those that stay lacking are, as are lost ones, no room and
// a failing bucket.
func TestStatusOfFiles(t *testing.T) {
	two := &wire.FileCount{Files: 2, Bytes: 2048}
	for _, c := range []struct {
		files        *wire.FileStatus
		shown, wrong string
	}{
		{&wire.FileStatus{Scanned: true, All: &wire.FileCount{Files: 3, Bytes: 2050}, Reserved: two},
			"Attachments: 1 file (2 B)\n", ""},
		{&wire.FileStatus{All: two}, "n1 is still scanning its attachments.", ""},
		{&wire.FileStatus{Scanned: true, All: two, Lacking: two, Damaged: 1, LackingForMs: 5000},
			"is missing 2 files (2.0 KiB), 1 with a corrupt copy", ""},
		{&wire.FileStatus{Scanned: true, All: two, Lacking: two, LackingForMs: 61_000}, "",
			"n1 is missing 2 files (2.0 KiB) and has made no progress for 1m"},
		{&wire.FileStatus{Scanned: true, All: two, Lost: two}, "lost: 2", "no server has a copy of 2 files"},
		{&wire.FileStatus{Scanned: true, All: two, Lost: two, GivenUp: &wire.FileCount{Files: 1, Bytes: 2040}},
			"(1 acknowledged)", "no server has a copy of 1 file (8 B)"},
		{&wire.FileStatus{Scanned: true, All: two, Lost: two, GivenUp: two}, "lost: 2 (2 acknowledged)", ""},
		{&wire.FileStatus{Scanned: true, NoRoom: true}, "", "n1 has no space for attachments"},
		{&wire.FileStatus{Scanned: true, Bucket: "https://s3/b", BucketError: "no\nway"},
			"in the bucket https://s3/b: 0 files", "the bucket for files: no way"},
		{&wire.FileStatus{Scanned: true, Bucket: "https://s3/b", Unconfirmed: true}, "is read-only", ""},
		{&wire.FileStatus{Scanned: true, All: two, ChangeWaits: "n4 lacks 2"},
			"A membership change is waiting: n4 lacks 2", ""},
	} {
		v := judgeReplies(map[uint64]*wire.StatusReply{1: {
			Id: 1, Leader: 1, Role: wire.Role_ROLE_LEADER, Level: uint32(chat.Teams),
			Members: []*wire.MemberStatus{{Id: 1}}, Files: c.files,
		}})
		var out strings.Builder
		v.printFiles(&out)
		if wrong := strings.Join(v.Wrong, "; "); !strings.Contains(out.String(), c.shown) ||
			!strings.Contains(wrong, c.wrong) || (wrong == "") != (c.wrong == "") {
			t.Errorf("%v: shown is %q, and wrong %q", c.files, &out, wrong)
		}
	}
}
