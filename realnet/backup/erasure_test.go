package backup_test

import (
	"bytes"
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// heldReads is a store whose reads wait for a context's end while one is set. That holds up a sweep, and no backup.
type heldReads struct {
	*sqlite.Store
	until *atomic.Pointer[context.Context]
}

func (s heldReads) Rows(ranges []row.Range) (store.Rows, error) {
	if until := s.until.Load(); until != nil && len(ranges) > 0 {
		<-(*until).Done()
	}
	return s.Store.Rows(ranges)
}

// A backup from after an erasure and its sweep holds nothing of it. One from before the sweep does, but a restored
// cluster shows none of it, and sweeps it. One from before the erasure brings it back.
func TestBackupsAroundAnErasure(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	var hold atomic.Pointer[context.Context]
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true, Tuning: replica.Config{EffectDelay: 1},
		OpenStore: func(dir string, h *serverdir.Home) (store.Store, error) {
			id := sqlite.Identity{Cluster: h.Cluster, Node: h.ID, Store: sqlite.FounderStore(h.Cluster, h.ID),
				Chain: h.Chain()}
			s, err := sqlite.Open(dir, id, store.Catalogue())
			return heldReads{s, &hold}, err
		}})
	ada := realnettest.NewPerson("ada", "a password", c.Addresses())
	eve := realnettest.NewPerson("eve", "a password", c.Addresses())
	for _, p := range []*realnettest.Person{ada, eve} {
		defer p.Close()
		p.Signup(t)
	}
	do := func(p *realnettest.Person, cmd chat.Command) chat.Result {
		t.Helper()
		r, err := p.Command(ctx, cmd)
		if err != nil || r.Code != "" {
			t.Fatalf("%+v: %q, %v", cmd, r.Code, err)
		}
		return r.Result
	}
	const (
		takenBack = "TAKEN-BACK"
		edited    = "EDITED-AWAY"
		inRoom    = "IN-THE-ROOM"
		ofEve     = "OF-EVE"
		reason    = "A-REASON"
		title     = "A-TITLE"
		kept      = "KEPT-TEXT"
	)
	all := []string{takenBack, edited, inRoom, ofEve, reason, title, kept}
	take := func(want ...string) *backup.Backup {
		t.Helper()
		var text bytes.Buffer
		err := operator.TakeBackup(ctx, c.Dir(0), func(s store.Snapshot, from io.Reader) error {
			return backup.Write(&text, &serverdir.Home{Birth: c.Birth, ID: 1}, s, from, time.Now())
		})
		b, bad := read(text.Bytes())
		if err != nil || bad != nil {
			t.Fatal(err, bad)
		}
		for _, mark := range all {
			if has := bytes.Contains(text.Bytes(), []byte(mark)); has !=
				strings.Contains(strings.Join(want, " "), mark) {
				t.Errorf("the backup has %s: %t", mark, has)
			}
		}
		return b
	}
	awaitSweep := func() {
		keys, err := realnet.ReadKeys(c.Dir(0)) // a restored cluster has another secret
		if err != nil {
			t.Fatal(err)
		}
		c.Until("the sweep", func() bool {
			st, _ := keys.AskStatus(ctx, c.Addresses()[0]) // without an answer it is asked again
			e := st.GetErasure()
			return e.GetLast() != 0 && e.GetToDelete() == 0 && !e.GetBlanking()
		})
	}
	shows := func(want string) {
		t.Helper()
		var texts []string
		for _, with := range []string{chat.General, "#ops"} {
			r, err := ada.Query(ctx, replica.History{With: with})
			if err != nil {
				t.Fatal(err)
			}
			for i := 0; r.Thread != nil && i < len(r.Thread.Messages); i++ {
				if m := r.Thread.Messages[i]; !m.Notice && !m.Unsent() {
					texts = append(texts, m.Body)
				}
			}
		}
		if got := strings.Join(texts, " "); got != want {
			t.Errorf("ada reads %q, want %q", got, want)
		}
	}
	goBackTo := func(b *backup.Backup) {
		ada.Close()
		c.Abort(0)
		restore(t, b, c)
		c.Restart(0)
		ada.Pos = replica.Pos{}
	}

	general := chat.Where{Name: chat.General}
	room := do(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#ops"}}).Conversation
	ada.Say(t, "#ops", inRoom)
	ada.Say(t, chat.General, takenBack)
	ada.Say(t, chat.General, edited)
	eve.Say(t, chat.General, ofEve)
	do(eve, chat.SetProfile{Parts: chat.ProfileTitle, Title: title})
	do(ada, chat.ReportMessage{In: general, Seq: 3, Reason: reason})
	before := take(takenBack, edited, inRoom, ofEve, reason, title)

	do(ada, chat.Unsend{In: general, Seq: 1})
	do(ada, chat.Edit{In: general, Seq: 2, Body: kept})
	held, release := context.WithCancel(ctx)
	defer release()
	hold.Store(&held)
	do(eve, chat.DeleteAccount{Erase: true})
	if _, err := operator.Operate(ctx, c.Dir(0), chat.DeleteRoom{Room: room, Name: "#ops"}); err != nil {
		t.Fatal(err)
	}
	unswept := take(inRoom, ofEve, kept)
	release()
	awaitSweep()
	take(kept)

	goBackTo(unswept)
	shows(kept)
	awaitSweep()
	take(kept)

	goBackTo(before)
	shows(strings.Join([]string{takenBack, edited, ofEve, inRoom}, " "))
}
