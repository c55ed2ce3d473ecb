package e2e

import (
	"bytes"
	"image"
	"image/png"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
)

// User groups and emoji survive an export and an import. What waits to be sent is in no operator's export.
func TestExportHasUserGroupsAndEmoji(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	old := newExportSite(t, 1)
	ada := signUp(t, "ada", old.Addresses())
	operate := func(cmd chat.Command) {
		_, err := operator.Operate(t.Context(), old.o.dir, cmd)
		old.must(err)
	}
	operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", Description: "Who is paged", People: "ada"})
	operate(chat.ChangeUserGroup{Op: chat.SetUserGroupManagers, Name: "oncall", MembersManage: true})
	var picture bytes.Buffer
	old.must(png.Encode(&picture, image.NewGray(image.Rect(0, 0, 1, 1))))
	im, err := realnet.OpenImport(t.Context(), old.o.dir)
	old.must(err)
	defer im.Close()
	f, err := im.UploadEmoji(t.Context(), 1, "dot", int64(picture.Len()), bytes.NewReader(picture.Bytes()))
	old.must(err)
	operate(chat.AddEmoji{Name: "dot", File: f.ID})

	inAnHour := time.Now().Add(time.Hour).UnixMilli()
	ada.does(chat.Send{To: "ada", Body: "ask @oncall :dot:"})
	ada.does(chat.Schedule{Kind: chat.ScheduledMessage, Due: inAnHour, To: "ada", Body: "not yet"})
	reminder := ada.does(chat.Schedule{Kind: chat.Reminder, Due: inAnHour, Body: "tea"}).Result.Seq
	ada.does(chat.ManageScheduled{ID: chat.ScheduledID(reminder), Op: chat.SendScheduledNow})

	file, _ := old.export("--private")
	again, result := importedFrom(t, file).export("--private")
	for _, zip := range []string{file, again} {
		zipHas(t, zip, `"handle":"oncall"`, `"description":"Who is paged"`, `"members_manage":true`, "|@oncall> :dot:",
			"__emoji/dot.png\n"+picture.String(), "Reminder: tea", "!not yet")
	}
	if result.UserGroups != 1 || result.Emoji != 1 || result.Direct != 1 {
		t.Errorf("the second export has %v", result)
	}
}
