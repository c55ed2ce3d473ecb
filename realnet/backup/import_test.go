package backup_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/store"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/offline"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// An import that is backed up inside a thread goes on in the restored cluster. Half done and done, the rows are what
// the log makes of its beginning, as parleyd verify --deep demands. Tokens outlast a restore.
func TestRestoreDuringAnImport(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true})
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	im, err := realnet.OpenImport(ctx, c.Dir(0))
	check(err)
	defer func() { _ = im.Close() }()
	operate := func(cmd chat.Command) chat.Result {
		t.Helper()
		r, err := im.Operate(ctx, cmd)
		check(err)
		return r
	}
	origin := offline.Origin{Scratch: t.TempDir()}
	verifyAndRestore := func() {
		t.Helper()
		before, err := im.Site(ctx)
		check(err)
		var text bytes.Buffer
		check(operator.TakeBackup(ctx, c.Dir(0), func(s store.Snapshot, from io.Reader) error {
			h, err := serverdir.LoadHome(c.Dir(0))
			check(err)
			return backup.Write(&text, h, s, from, time.Now())
		}))
		check(im.Close())
		c.Stop(0)
		h, rec, err := offline.Recover(c.Dir(0))
		check(err)
		if digest, err := offline.Retrace(h, rec, origin); err != nil || digest != rec.Digest {
			t.Fatalf("the log comes to %v, %v; the rows have %v", digest, err, rec.Digest)
		}
		b, err := read(text.Bytes())
		check(err)
		restore(t, b, c)
		origin.Snapshot = b.Snapshot
		origin.Load = b.Load
		origin.Anew = true
		c.Restart(0)
		im, err = realnet.OpenImport(ctx, c.Dir(0))
		check(err)
		if after, err := im.Site(ctx); err != nil || !reflect.DeepEqual(after, before) {
			t.Fatalf("after the restore an import finds\n%+v, %v; it found\n%+v", after, err, before)
		}
	}

	token, hash := trust.NewToken()
	bot := operate(chat.CreateBot{Name: "robot", Hash: hash}).UID
	ada := operate(chat.ImportAccount{Source: "U1", Name: "ada", Role: chat.AsMember}).UID
	label := operate(chat.ImportAccount{Source: "B1", Name: "ci", Role: chat.AsLabel}).UID
	room := operate(chat.BeginImport{Source: "C1", Name: "#ops", Private: true}).Conversation
	list := []chat.ImportMessage{
		{Conversation: room, Seq: 1, Mark: "1.0", Author: label, Date: 1000, Body: "root", Edited: true,
			OpensThread: true, PinnedBy: ada,
			Reactions: []chat.ImportedReaction{{Emoji: ":party:", By: []chat.UID{ada}}}},
		{Conversation: room, Seq: 2, Mark: "2.0", Author: ada, Date: 2000, Body: "one", Root: 1,
			Placement: chat.InThread},
		{Conversation: room, Seq: 3, Mark: "3.0", Author: ada, Date: 3000, Body: "two", Root: 1,
			Placement: chat.InThread, EndsThread: true},
	}
	_, err = im.Messages(ctx, list[:2])
	check(err)
	verifyAndRestore()
	_, err = im.Messages(ctx, list)
	check(err)
	operate(chat.FinishImport{Conversation: room, Name: "#ops", Members: []chat.UID{ada, bot}})
	verifyAndRestore()

	robot := realnettest.NewPerson("robot", token, c.Addresses())
	defer robot.Close()
	if r, err := robot.Command(ctx, chat.Login{Name: "robot"}); err != nil || r.Code != "" {
		t.Fatal(r.Code, err)
	}
	r, err := robot.Query(ctx, replica.History{With: "#ops"})
	check(err)
	got, _ := json.Marshal(r.Thread)
	for _, want := range []string{`"Last":3`, `"Authors":["ci (bot)","ada","ada"]`, `"Emoji":":party:"`,
		`"PinnedBy":"ada","Replies":2,"LastReply":3,"LastReplyDate":3000`, `"Program":true`} {
		if !strings.Contains(string(got), want) {
			t.Errorf("the room lacks %s: %s", want, got)
		}
	}
}
