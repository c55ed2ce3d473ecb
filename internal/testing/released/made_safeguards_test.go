package released

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// serveAhead runs the server from the release's packages, with a clock that is ahead.
func (r release) serveAhead(s site, lead time.Duration) {
	s.Launch(0, exec.Command(r.program(s.t, "ahead"), s.Dirs[0], lead.String()))
	s.leader(r.commands(s.t))
}

// A release stops before it delivers a notice, and today's server delivers that notice once. The rate limit creates
// this state, because notices wait while the author has more items that are due.
func TestReleasedUndeliveredNotice(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		s := r.made(t, "undelivered-notice", 26390, func(t *testing.T, s site, old binaries) {
			ada := s.serveWithAda(old)
			ada.parley("send", "bob", "--at", "1h", "@ada check this")
			for i := range lateItems {
				ada.parley("send", "bob", "--at", "2h", fmt.Sprint("item ", i))
			}
			s.operate(old, "set", "send-rate", "1")
			s.Stop(0, syscall.SIGTERM)
			r.serveAhead(s, 72*time.Hour)
			ada.awaitText("check this", "history", "bob", "--limit", "100")
			s.Stop(0, syscall.SIGTERM)
			contains(t, s.rowCounts(old), " scheduled_news 1")
		})
		s.serve(today)
		const notice = "was sent and mentions you"
		if notices := s.user(today, "ada").awaitText(notice, "history", "ada"); strings.Count(notices, notice) != 1 {
			t.Errorf("want the notice once:\n%s", notices)
		}
		s.Stop(0, syscall.SIGTERM)
		if rows := s.rowCounts(today); strings.Contains(rows, " scheduled_news 1") {
			t.Errorf("the delivered notice is still stored:\n%s", rows)
		}
	})
}

// A release sends a daily reminder while its clock is years ahead. Today's server has the correct time, and returns the
// reminder to its next real occurrence.
func TestReleasedReminderAfterClockJump(t *testing.T) {
	tier.Nightly(t, "promises")
	const day = 24 * time.Hour
	nextDue := func(ada person) time.Time {
		due, err := time.Parse(time.RFC3339, objectsOf(ada.t, ada.parley("later", "--json"))[0]["due"].(string))
		check(ada.t, err)
		return due
	}
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		s := r.made(t, "clock-jump", 26400, func(t *testing.T, s site, old binaries) {
			ada := s.serveWithAda(old)
			ada.parley("remind", "#general", "every day "+time.Now().UTC().Add(6*time.Hour).Format("15:04"), "stand-up")
			s.save("due", nextDue(ada))
			s.Stop(0, syscall.SIGTERM)
			r.serveAhead(s, 10*365*day)
			ada.awaitText("stand-up", "history", "#general")
			s.Stop(0, syscall.SIGTERM)
			contains(t, s.rowCounts(old), " scheduled_leap 1")
		})
		s.serve(today)
		realnettest.Until(t, "the reminder to be due at its time of day, within a day", func() bool {
			due := nextDue(s.user(today, "ada"))
			return time.Until(due).Abs() <= day && due.Sub(saved[time.Time](s, "due"))%day == 0
		})
	})
}

// A release is killed after its search index has read a reply, but before the index has reached the thread's root.
// Today's server finishes the index, and finds the root as part of a thread.
func TestReleasedThreadRootInIndexGap(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		s := r.made(t, "index-gap", 26410, createIndexGap)
		s.serve(today)
		found := s.user(today, "ada").awaitText(`"seq":1,`, "search", "--forgiving", "question is:thread", "--json")
		sameObjects(t, found, `{"conv":"#general","seq":1} {"hits":1}`)
	})
}

func createIndexGap(t *testing.T, s site, old binaries) {
	const messages = 21_000 // enough for the index to start with the newest
	ada := s.serveWithAda(old)
	ada.parley("send", "#general", "a question")
	lines := ada.command("send", "#general", "--lines", "--quiet", "--timeout", "1m")
	lines.Stdin = strings.NewReader(strings.Repeat("more\n", messages))
	proctest.Output(t, lines)
	ada.parley("send", "#general", "--thread", "1", "a late reply")
	s.Stop(0, syscall.SIGTERM)

	index := s.path("n1", "search")
	const rootInGap = "EXISTS (SELECT 1 FROM gap_root)"
	realnettest.Until(t, "a kill that leaves a row in gap_root", func() bool {
		check(t, os.RemoveAll(index))
		earlier := len(s.Log(0))
		s.start(0, old)
		realnettest.Until(t, "a gap", func() bool {
			return strings.Contains(s.Log(0)[earlier:], "newest messages first")
		})
		realnettest.Until(t, "a row in gap_root, or a complete index", func() bool {
			return isTrueOfIndex(t, index, rootInGap+" OR NOT EXISTS (SELECT 1 FROM gap)")
		})
		s.Stop(0, syscall.SIGKILL)
		return isTrueOfIndex(t, index, rootInGap)
	})
}

// isTrueOfIndex evaluates an SQL condition in a search index.
func isTrueOfIndex(t *testing.T, dir, condition string) (isTrue bool) {
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "index.db")+"?mode=ro&_pragma=busy_timeout(10000)")
	check(t, err)
	defer db.Close()
	check(t, db.QueryRowContext(t.Context(), "SELECT "+condition).Scan(&isTrue))
	return isTrue
}

// With legacy-retries, a release before 0.9 kept an envelope beyond the usual three retries. Today's server sends it
// once more, with that count.
func TestReleasedEnvelopeWithLegacyRetries(t *testing.T) {
	tier.Nightly(t, "promises")
	t.Parallel()
	for _, name := range []string{"0.7", "0.8"} {
		t.Run(name, func(t *testing.T) {
			s := named(name).made(t, "retried-envelope", 26420, nil)
			ws := dialSocketMode(t, newBot(t, s.servePage(today), saved[string](s, "token")))
			frames := readUntil(t, ws, "ignore this")
			sameObjects(t, frames[strings.LastIndex(frames, "\n"):], `{"retry_attempt":4}`)
		})
	}
}

func dialSocketMode(t *testing.T, bot *visitor) *websocket.Conn {
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, bot.succeeds("apps.connections.open", `{}`)["url"].(string), nil)
	check(t, err)
	t.Cleanup(func() { _ = ws.CloseNow() }) // it may be closed already
	return ws
}

// readUntil reads frames until each text has occurred. It returns the frames, each after a newline.
func readUntil(t *testing.T, ws *websocket.Conn, texts ...string) (frames string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute+realnettest.Patience) // retries are a minute apart
	defer cancel()
	for slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(frames, text) }) {
		_, frame, err := ws.Read(ctx)
		if err != nil {
			t.Fatalf("wait for %q: %v, after%s", texts, err, frames)
		}
		frames += "\n" + strings.TrimSpace(string(frame))
	}
	return frames
}

// A Go program that was built against a release withdraws one of two pending messages. A client of today opens the
// program's outbox, and sends only the other message.
func TestReleasedWithdrawalByGoProgram(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		s := r.made(t, "withdrawal", 26430, func(t *testing.T, s site, old binaries) {
			s.serveWithAda(old)
			contains(t, proctest.Output(t, exec.Command(r.program(t, "withdraw"), s.path("outbox"), s.Addresses[0])),
				"regretted: withdrawn true\nkept: withdrawn false\n")
		})
		s.serve(today)
		cfg := client.Config{Servers: s.Addresses, Device: [16]byte{1}, Secret: [32]byte{2}, // as in the program
			Timeout: realnettest.Patience}
		outbox, err := client.OpenOutbox(s.path("outbox"), s.path("outbox.lock"), cfg.Device)
		check(t, err)
		cfg.Store = outbox
		kim, err := client.New(cfg)
		check(t, err)
		defer kim.Close()
		_, err = kim.Do(t.Context(), chat.Send{To: "ada", Body: "last"})
		check(t, err)
		realnettest.Until(t, "an empty outbox", func() bool { return len(kim.Pending()) == 0 })
		sameObjects(t, s.user(today, "ada").parley("history", "kim", "--json"), `{"body":"kept"} {"body":"last"}`)
	})
}

// A reaction that a release's parley left in its outbox is sent once by today's.
func TestReleasedPendingReaction(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		s := r.made(t, "pending-reaction", 26560, func(t *testing.T, s site, old binaries) {
			ada := s.serveWithAda(old)
			ada.parley("send", "#general", "it works")
			s.Stop(0, syscall.SIGTERM)
			react := proctest.Start(t, ada.command("react", "#general", "1", "tada", "--timeout", "5m"))
			awaitOutbox(t, ada.home, "🎉")
			react.Kill()
		})
		s.serve(today)
		ada := s.user(today, "ada")
		ada.parley("outbox", "retry")
		sameObjects(t, ada.parley("history", "#general", "--json"), `{"reactions":[{"emoji":"🎉","count":1}]}`)
	})
}

// Today's server counts the crashes that a release has recorded in starts.json, and reports a crash loop.
func TestReleasedCrashesCount(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		const crashes = 3
		s := r.made(t, "crashes", 26440, func(_ *testing.T, s site, old binaries) {
			s.create(old)
			for range crashes {
				s.serve(old)
				s.Stop(0, syscall.SIGKILL)
			}
		})
		today.command(t, "parleyd") // crashes count for only ten minutes, so build it first and then move them to now
		startsMs := saved[[]int64](s, "n1/starts")
		if len(startsMs) != crashes {
			t.Fatalf("the release has recorded the starts %v, want %d", startsMs, crashes)
		}
		ageMs := time.Since(time.UnixMilli(startsMs[crashes-1])).Milliseconds()
		for i := range startsMs {
			startsMs[i] += ageMs
		}
		s.save("n1/starts", startsMs)

		s.serve(today)
		status := proctest.Run(t, today.command(t, "parleyd", "status", "--json", "--data", s.Dirs[0]))
		contains(t, status.Stdout, `"crash-loop"`)
	})
}
