package e2e

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// A server is killed under load and its disk is deleted. A restore from a real S3 service has exactly the messages up to
// some point, and another has the room that was deleted before then. The test only prints how many seconds were lost,
// because that depends on the machine. The chaos test in virtual time checks the bound.
func TestLosingAServerWithContinuousBackup(t *testing.T) {
	tier.Nightly(t, "buckets")
	tier.Tool(t, "weed")
	s3 := newSeaweed(t)
	c := newContinuousSite(t, 1, s3.url+"/backups")
	data := c.s.Dirs[0]
	c.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#plans"}})
	load := startSteadyLoad(t, c.ada)
	c.do(chat.Send{To: "#plans", Body: "say the first plan"})
	c.send(300_000)
	c.do(chat.Send{To: "#plans", Body: "say the last plan"})
	says(t, cli.ExitOK, "", "room", "delete", "plans", "--confirm", "plans", "--data", data)
	for range 2 { // the second segment was sealed after the deletion
		before := s3.countSegments()
		c.send(300_000)
		realnettest.Until(t, "another segment", func() bool {
			time.Sleep(200 * time.Millisecond) // listing is costly
			return s3.countSegments() > before
		})
	}
	time.Sleep(rand.N(10 * time.Second)) // the crash comes at any moment between two segments
	c.s.Kill(0)
	killed := time.Now()
	acknowledged := load.stop()
	c.must(os.RemoveAll(data))

	c.restore("--at", "latest")
	back := time.Since(killed)
	restored := c.loadMessages()
	kept := load.wantPrefix(t, restored)
	lost := time.Duration(0)
	if kept < len(acknowledged) {
		lost = killed.Sub(acknowledged[kept].at)
	}
	t.Logf("lost %.1f seconds: the last %d of %d acknowledged messages. The new server was up %.1f seconds after the kill",
		lost.Seconds(), len(acknowledged)-kept, len(acknowledged), back.Seconds())
	c.compare()
	if r, _ := c.ada.Ask(patient(t), replica.History{With: "#plans"}, false); r.Code == "" {
		t.Error("#plans has returned although the latest state is after its deletion")
	}

	c.s.Kill(0)
	branches := slices.DeleteFunc(c.history(), func(b listedBranch) bool { return len(b.Erasures) == 0 })
	if len(branches) != 1 || len(branches[0].Erasures) != 1 {
		t.Fatalf("the branches with a deletion are %+v", branches)
	}
	deletion := branches[0].Erasures[0]
	c.restore("--at", fmt.Sprint(deletion.RestoreAt), "--branch", branches[0].ID, "--erasures", "undo")
	c.wantMessages("#plans", "say the first plan", "say the last plan")
	kept = load.wantPrefix(t, c.loadMessages())
	want := slices.IndexFunc(acknowledged, func(m loadMessage) bool { return m.index > deletion.RestoreAt })
	if kept != want {
		t.Errorf("index %d has %d of the load's messages, want %d", deletion.RestoreAt, kept, want)
	}
	t.Logf("restored index %d, just before %q, with the room and %d other messages", deletion.RestoreAt, deletion.What, kept)
}

func (s *seaweed) countSegments() int {
	return strings.Count(strings.Join(s.objects("backups"), " "), ".segment")
}

// steadyLoad sends about 200 messages a second to #general.
type steadyLoad struct {
	cancel  context.CancelFunc
	senders sync.WaitGroup

	mu           sync.Mutex
	acknowledged []loadMessage
	inFlight     []string // when the load stopped
}

type loadMessage struct {
	text  string
	index uint64
	at    time.Time
}

const loadPrefix = "load "

func startSteadyLoad(t *testing.T, c *client.Client) *steadyLoad {
	ctx, cancel := context.WithCancel(t.Context())
	l := &steadyLoad{cancel: cancel}
	t.Cleanup(func() { l.stop() })
	for sender := range 4 {
		l.senders.Go(func() {
			pace := time.NewTicker(20 * time.Millisecond)
			defer pace.Stop()
			for n := 0; l.send(ctx, c, fmt.Sprint(loadPrefix, sender, "-", n)); n++ {
				<-pace.C
			}
		})
	}
	return l
}

func (l *steadyLoad) send(ctx context.Context, c *client.Client, text string) bool {
	r, err := c.Do(ctx, chat.Send{To: chat.General, Body: text})
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil || r.Code != "" {
		l.inFlight = append(l.inFlight, text)
		return false
	}
	l.acknowledged = append(l.acknowledged, loadMessage{text, uint64(r.Pos.Index), time.Now()})
	return true
}

// stop returns the acknowledged messages in log order.
func (l *steadyLoad) stop() []loadMessage {
	l.cancel()
	l.senders.Wait()
	slices.SortFunc(l.acknowledged, func(a, b loadMessage) int { return cmp.Compare(a.index, b.index) })
	return l.acknowledged
}

// wantPrefix requires that texts are the first acknowledged messages, and returns how many those are.
func (l *steadyLoad) wantPrefix(t *testing.T, texts []string) int {
	t.Helper()
	texts = slices.DeleteFunc(texts, func(text string) bool { return slices.Contains(l.inFlight, text) })
	for i, text := range texts {
		if i >= len(l.acknowledged) || text != l.acknowledged[i].text {
			t.Fatalf("message %d of the restored cluster is %q, which was not acknowledged in that place", i+1, text)
		}
	}
	return len(texts)
}

// loadMessages reads all messages of a steadyLoad.
func (c *continuousSite) loadMessages() (texts []string) {
	c.t.Helper()
	for after := uint64(0); ; {
		r, err := c.ada.Ask(patient(c.t), replica.History{With: chat.General, After: after, Limit: 100}, false)
		c.must(err)
		if len(r.Thread.Messages) == 0 {
			return texts
		}
		for _, m := range r.Thread.Messages {
			after = m.Seq
			if strings.HasPrefix(m.Text(), loadPrefix) {
				texts = append(texts, m.Text())
			}
		}
	}
}
