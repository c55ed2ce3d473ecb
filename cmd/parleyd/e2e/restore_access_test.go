package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
)

// After a restore that has found a later backup key, backups wait and the status fails. Every parleyd command that the
// restore prints works, and setting a key resumes the backups.
func TestRestoreWaitsForABackupKey(t *testing.T) {
	tier.Slow(t)
	a := newAlbum(t, 1)
	data := a.s.Dirs[0]
	a.newDevice(chat.Signup{Name: "lea"})
	oldKey, oldIdentity := newBackupKey(t)
	newKey, newIdentity := newBackupKey(t)
	file := filepath.Join(t.TempDir(), "chat.backup")
	operate := func(lines ...string) {
		for _, line := range lines {
			says(t, cli.ExitOK, "", append(strings.Fields(line), "--data", data)...)
		}
	}
	operate("set backup-recipient "+oldKey, "set backup-every 1d", "user role lea admin", "backup create "+file,
		"set backup-recipient "+newKey, "set min-password 12", "set session-max 1d", "user role lea guest", "user suspend lea")
	a.s.Stop(0, syscall.SIGTERM)

	said := wantOutput(t, cli.ExitOK,
		[]string{"recover", "--from", file, "--accept-loss", "--identity", oldIdentity, "--identity", newIdentity, "--data", data},
		"backups wait", newKey, "min-password is 12", "session-max is 1d", "lea: a guest", "lea: suspended")
	a.s.start(0)
	a.until(0, "waiting for an operator", "status")
	says(t, cli.ExitNo, "waiting for an operator", "status", "--data", data)
	says(t, cli.ExitNo, "waiting for an operator", "backup", "now", "--data", data)
	wantOutput(t, cli.ExitOK, []string{"confirm-restore", "--yes", "--data", data},
		"backups wait until you choose", "with a new key, run:  parleyd backup setup LOCATION --data")
	says(t, cli.ExitNo, "waiting for an operator", "backup", "now", "--data", data)
	remedies := regexp.MustCompile(`(?m):  parleyd ((?:set|user) [a-z0-9 -]*) --data .*$`).FindAllStringSubmatch(said, -1)
	if len(remedies) != 6 {
		t.Fatalf("the restore has printed the commands %q", remedies)
	}
	for _, remedy := range remedies {
		operate(remedy[1])
	}
	a.until(0, "parley-", "backup", "now")
}

// A restored room has neither a member who was removed nor text that was deleted after the backup, unless the operator
// asks for that text.
func TestRestoredRoomIsComparedWithLaterData(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newExportSite(t, 1)
	monday := filepath.Join(t.TempDir(), "monday.backup")
	tuesday := filepath.Join(t.TempDir(), "tuesday.backup")
	board := chat.Where{Name: "#board"}
	ada := s.newMember("ada")
	s.newMember("eve")
	ada.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: board, Private: true})
	ada.does(chat.ChangeRoom{Op: chat.InviteMember, Room: board, User: "eve"})
	ada.does(chat.Send{To: board.Name, Body: "a password"})
	s.o.sees("backup create "+monday, cli.ExitOK, "")
	ada.does(chat.Unsend{In: board, Seq: 3})
	s.o.sees("backup create "+tuesday, cli.ExitOK, "")
	ada.does(chat.ChangeRoom{Op: chat.RemoveMember, Room: board, User: "eve"})
	s.o.sees("room delete board --confirm board", cli.ExitOK, "")

	restore := "room restore board --with-members --from " + monday + " --later " + tuesday
	s.o.sees(restore, cli.ExitUsage, "eve: not in #board")
	s.o.sees(restore+" --erasures undo", cli.ExitUsage, "Brought back")
	s.o.sees(restore+" --yes", cli.ExitOK, "as a private room with 1 member")
	if text := ada.reads(board.Name); strings.Contains(text, "a password") {
		t.Errorf("ada reads %q", text)
	}
}

// A restore that undoes a room's deletion reads the point just before it from the continuous backup.
func TestUndoneRoomKeepsEarlierErasures(t *testing.T) {
	tier.Slow(t)
	c := newContinuousSite(t, 1, t.TempDir())
	data := c.s.Dirs[0]
	c.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#plans"}})
	c.do(chat.Send{To: "#plans", Body: "say a plan"})
	c.do(chat.Send{To: "#plans", Body: "say a secret"})
	file := filepath.Join(t.TempDir(), "chat.backup")
	says(t, cli.ExitOK, "", "backup", "create", file, "--data", data)
	c.do(chat.Unsend{In: chat.Where{Name: "#plans"}, Seq: 3})
	says(t, cli.ExitOK, "", "room", "delete", "plans", "--confirm", "plans", "--data", data)
	c.s.Stop(0, syscall.SIGTERM)
	said := wantOutput(t, cli.ExitOK,
		[]string{"recover", "--from", file, "--accept-loss", "--undo-erasure", "#plans", "--identity", c.key, "--data", data},
		"Erased again:\n  the earlier text of 1 deleted or edited message")
	if strings.Contains(said, "may reappear") {
		t.Errorf("the restore doesn't know the room's last state:\n%s", said)
	}
}

// A restored room is owners-only and archived if it became so before its deletion, until an owner undoes that.
func TestRestoredRoomKeepsWhoCanPost(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newExportSite(t, 1)
	file := filepath.Join(t.TempDir(), "monday.backup")
	news := chat.Where{Name: "#news"}
	ada := s.newMember("ada")
	bob := s.newMember("bob")
	newestRoom := func() chat.RoomOverview {
		rooms, err := operator.ReadRooms(patient(t), s.o.dir)
		s.must(err)
		return rooms[len(rooms)-1]
	}
	ada.changes(chat.CreateRoom, news.Name)
	bob.does(chat.ChangeRoom{Op: chat.JoinRoom, Room: news})
	s.o.sees("backup create "+file, cli.ExitOK, "")
	ada.does(chat.SetRoomOption{Room: news, Option: chat.OwnersOnly, On: true})
	ada.does(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: news})
	s.o.sees(fmt.Sprintf("room delete news:%d --confirm news", newestRoom().ID), cli.ExitOK, "")
	s.o.sees("room restore news --with-members --yes --from "+file, cli.ExitOK, "Only owners can post")
	restored := newestRoom()
	if !restored.Archived {
		t.Errorf("the restored room is %+v", restored)
	}
	ada.does(chat.ConfigureRoom{Op: chat.UnarchiveRoom, Room: chat.Where{ID: restored.ID}})
	if r, err := bob.Command(patient(t), chat.Send{To: "#news", Body: "hello"}); r.Code != string(chat.NotAllowed) {
		t.Errorf("bob's message gets %q, %v", r.Code, err)
	}
}

// The commands that a restore prints bring back a private room that all members were removed from. The restore also
// lists a bot that was created later.
func TestRestoreSaysHowToGetAnEmptiedRoomBack(t *testing.T) {
	tier.Slow(t)
	c := newContinuousSite(t, 1, t.TempDir())
	data := c.s.Dirs[0]
	board := chat.Where{Name: "#board"}
	c.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: board, Private: true})
	file := filepath.Join(t.TempDir(), "chat.backup")
	says(t, cli.ExitOK, "", "backup", "create", file, "--data", data)
	c.do(chat.ChangeRoom{Op: chat.LeaveRoom, Room: board})
	says(t, cli.ExitOK, "", "bot", "create", "pager", "--data", data)
	c.s.Stop(0, syscall.SIGTERM)
	said := wantOutput(t, cli.ExitOK, []string{"recover", "--from", file, "--accept-loss", "--identity", c.key, "--data", data},
		"No member is left", "after the backup:\n  the bot pager")
	c.s.start(0)
	c.until(0, "#board", "room", "list")
	remedies := regexp.MustCompile(`(?m):  parleyd (room .*) --data .*$`).FindAllStringSubmatch(said, -1)
	if len(remedies) != 2 {
		t.Fatalf("the restore has printed the commands %q", remedies)
	}
	words := strings.NewReplacer("'", "", "BACKUP", file+" --yes --identity "+c.key)
	for _, remedy := range remedies {
		said = wantOutput(t, cli.ExitOK, append(strings.Fields(words.Replace(remedy[1])), "--data", data))
	}
	if !strings.Contains(said, "Restored #board") {
		t.Errorf("the last command has printed %q", said)
	}
}
