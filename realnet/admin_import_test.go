package realnet_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// importing is an import at one server, with an author and a hidden room.
type importing struct {
	*realnet.Import
	t      testing.TB
	ctx    context.Context
	author chat.UID
	room   chat.ConversationID
}

func beginImport(ctx context.Context, t testing.TB, dir string) *importing {
	t.Helper()
	opened, err := realnet.OpenImport(ctx, dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = opened.Close() })
	im := &importing{Import: opened, t: t, ctx: ctx}
	im.author = im.operate(chat.ImportAccount{Source: "U1", Name: "gone", Role: chat.AsDeleted}).UID
	im.room = im.operate(chat.BeginImport{Source: "C1", Name: "#old"}).Conversation
	return im
}

func (im *importing) operate(cmd chat.Command) chat.Result {
	im.t.Helper()
	r, err := im.Operate(im.ctx, cmd)
	if err != nil {
		im.t.Fatalf("%+v: %v", cmd, err)
	}
	return r
}

// batch gives n messages, from the number first on.
func (im *importing) batch(first, n int) (list []chat.ImportMessage) {
	for seq := first; seq < first+n; seq++ {
		list = append(list, chat.ImportMessage{Conversation: im.room, Seq: uint64(seq), Mark: fmt.Sprint(seq),
			Author: im.author, Date: int64(seq),
			Body: fmt.Sprint("this is the text of message ", seq, ", which is about as long as most are")})
	}
	return list
}

func refusalOf(err error) chat.Code {
	if refused, ok := errors.AsType[*operator.RejectedError](err); ok {
		return refused.Code
	}
	return ""
}

// An import at a follower goes on when the leader dies under a batch and an upload. Each message is stored once, and a
// refusal names its message. An import at the dead server is told that it has ended.
func TestImportOutlastsTheLeader(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	c := realnettest.Start(t, memory(realnettest.Options{NoSearch: true})).Upgraded()
	leader := c.Leader()
	im := beginImport(ctx, t, c.Dir((leader+1)%3))
	orphan := beginImport(ctx, t, c.Dir(leader))
	var calls sync.WaitGroup
	var file chat.File
	var batchErr, uploadErr error
	calls.Go(func() { _, batchErr = im.Messages(ctx, im.batch(1, 100)) })
	calls.Go(func() { file, uploadErr = im.Upload(ctx, 1, "a.txt", 5, strings.NewReader("hello")) })
	c.Abort(leader)
	calls.Wait()
	if batchErr != nil || uploadErr != nil {
		t.Fatal(batchErr, uploadErr)
	}
	list := im.batch(91, 20)
	list[15].Author = 1 << 40
	if r, err := im.Messages(ctx, list); refusalOf(err) != chat.NoSuchUser ||
		r.Conversation != im.room || r.Seq != 106 {
		t.Errorf("a batch with an unknown author at 106: %+v, %v", r, err)
	}
	if site, err := im.Site(ctx); err != nil || len(site.Conversations) != 1 || site.Conversations[0].Messages != 105 {
		t.Errorf("%+v, %v; want 105 messages", site.Conversations, err)
	}
	if data, err := downloadAll(ctx, c.Dir((leader+2)%3), file); err != nil || string(data) != "hello" {
		t.Errorf("the third server gives %q, %v", data, err)
	}
	if _, err := orphan.Messages(ctx, list); !errors.Is(err, operator.ErrNotRunning) {
		t.Errorf("at the dead server: %v", err)
	}
}

func downloadAll(ctx context.Context, dir string, f chat.File) ([]byte, error) {
	r, err := operator.DownloadFile(ctx, dir, f)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// An operator's file is nobody's until its imported room is shown. A second upload finds the first, and a bad one says
// what is wrong. No device makes a client an operator.
func TestImportOfAFile(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	c := realnettest.Start(t, memory(realnettest.Options{Size: 1, NoSearch: true}))
	im := beginImport(ctx, t, c.Dir(0))
	ada := realnettest.NewPerson("ada", "password", c.Addresses())
	defer ada.Close()
	ada.Signup(t)
	data := bytes.Repeat([]byte("0123456789"), 20_000)
	size := int64(len(data))
	file, err := im.Upload(ctx, 7, "../digits.txt", size, bytes.NewReader(data))
	again, errAgain := im.Upload(ctx, 7, "../digits.txt", size, iotest.HalfReader(bytes.NewReader(data)))
	if err != nil || errAgain != nil || file.Name != "digits.txt" || again.ID != file.ID {
		t.Fatalf("%+v, %v; again: %+v, %v", file, err, again, errAgain)
	}
	for claimed, want := range map[int64]chat.Code{
		0: chat.Empty, 1 << 50: chat.TooLarge, size + 1: chat.BadFile, size - 1: chat.BadFile,
	} {
		if _, err := im.Upload(ctx, 8, "bad", claimed, bytes.NewReader(data)); refusalOf(err) != want ||
			(want == chat.TooLarge && !strings.Contains(err.Error(), "max-file=")) {
			t.Errorf("%d bytes given as %d: %v, want %s", size, claimed, err, want)
		}
	}
	if _, err := im.Upload(
		ctx, 8, "bad", size, iotest.TimeoutReader(bytes.NewReader(data)),
	); !errors.Is(err, iotest.ErrTimeout) {
		t.Errorf("a source that fails: %v", err)
	}

	list := im.batch(1, 1)
	list[0].Body = chat.WithFiles("look", file.Name)
	list[0].Files = chat.FileIDsOf(file.ID)
	if _, err := im.Messages(ctx, list); err != nil {
		t.Fatal(err)
	}
	for _, p := range []*realnettest.Person{ada, {}} {
		if got, err := p.Download(ctx, c.Addresses()[0], file.Key(), 0); !errors.As(err, new(realnettest.TransferError)) ||
			len(got) > 0 {
			t.Errorf("%q gets %d bytes of a hidden room's file, %v", p.Name, len(got), err)
		}
	}
	im.operate(chat.FinishImport{Conversation: im.room, Name: "#old"})
	got, err := ada.Download(ctx, c.Addresses()[0], file.Key(), 0)
	exported, errExport := downloadAll(ctx, c.Dir(0), file)
	if err != nil || errExport != nil || !bytes.Equal(got, data) || !bytes.Equal(exported, data) {
		t.Errorf("ada gets %d bytes, %v; an operator %d, %v", len(got), err, len(exported), errExport)
	}
	im.operate(chat.DeleteRoom{Room: im.room, Name: "#old"})
	if _, err := downloadAll(ctx, c.Dir(0), file); refusalOf(err) != chat.NoSuchFile {
		t.Errorf("the file of a deleted room: %v", err)
	}
}

// BenchmarkImport gives full batches to a follower among three servers with real stores, while somebody chats.
func BenchmarkImport(b *testing.B) {
	c := realnettest.Start(b, realnettest.Options{Tuning: realnettest.Patient}).Upgraded()
	im := beginImport(b.Context(), b, c.Dir(2))
	ada := realnettest.NewPerson("ada", "password", c.Addresses())
	defer ada.Close()
	ada.Signup(b)
	chatting, stop := context.WithCancel(b.Context())
	var chatter sync.WaitGroup
	var slowest time.Duration
	chatter.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); chatting.Err() == nil; <-tick {
			begin := time.Now()
			if r, err := ada.Command(b.Context(), chat.Send{To: chat.General, Body: "hi"}); err != nil || r.Code != "" {
				b.Error(r.Code, err)
			}
			slowest = max(slowest, time.Since(begin))
		}
	})
	defer chatter.Wait()
	defer stop()
	n := 0
	for ; b.Loop(); n += replica.MaxImportMessages {
		if _, err := im.Messages(b.Context(), im.batch(n+1, replica.MaxImportMessages)); err != nil {
			b.Fatal(err)
		}
	}
	stop()
	chatter.Wait()
	b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "messages/s")
	b.ReportMetric(slowest.Seconds()*1000, "slowest-send-ms")
}
