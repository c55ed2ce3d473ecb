package released

import (
	"context"
	"database/sql"
	"encoding/json"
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
	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/sim/plan"
)

// makerProgram builds a program from testdata/COMMIT/programs against the release. These programs are those of 0.7,
// and later releases must compile them too.
func (r release) makerProgram(t *testing.T, name string) string {
	return filepath.Join(r.Programs(t, os.DirFS(filepath.Join("testdata", "1b5207b", "programs"))), name)
}

// serveAhead runs the only server from the release's packages, with a clock that is three days ahead.
func (s *servers) serveAhead(t *testing.T, r release) {
	s.Launch(0, exec.Command(r.makerProgram(t, "ahead"), s.Dirs[0], "72h"))
	s.leader(r.commands(t))
}

// A release stops before it delivers a notice, and today's server delivers that notice once. The rate limit creates
// this state, because notices wait while the author has more items that are due.
func TestReleasedUndeliveredNotice(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Safeguards, func(t *testing.T, r release) {
		old := r.commands(t)
		r.promised(t, dataOpens)
		s, ada := serveWithAda(t, old)
		ada.parley("send", "bob", "--at", "1h", "@ada check this")
		for i := range 35 {
			ada.parley("send", "bob", "--at", "2h", fmt.Sprint("item ", i))
		}
		old.operate(t, "set", "send-rate", "1", "--data", s.Dirs[0])
		s.Stop(0, syscall.SIGTERM)
		s.serveAhead(t, r)
		ada.awaitText("check this", "history", "bob", "--limit", "100")
		s.Stop(0, syscall.SIGTERM)
		contains(t, s.rowCounts(old), " scheduled_news 1")

		s.serve(today)
		const notice = "was sent and mentions you"
		if notices := ada.awaitText(notice, "history", "ada"); strings.Count(notices, notice) != 1 {
			t.Errorf("want the notice once:\n%s", notices)
		}
		s.Stop(0, syscall.SIGTERM)
		if rows := s.rowCounts(today); strings.Contains(rows, " scheduled_news 1") {
			t.Errorf("the delivered notice is still stored:\n%s", rows)
		}
	})
}

// A release sends a daily reminder while its clock is days ahead. Today's server has the correct time, and returns the
// reminder to the occurrence that it was set for.
func TestReleasedReminderAfterClockJump(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Safeguards, func(t *testing.T, r release) {
		old := r.commands(t)
		r.promised(t, dataOpens)
		s, ada := serveWithAda(t, old)
		ada.parley("remind", "#general", "every day "+time.Now().UTC().Add(6*time.Hour).Format("15:04"), "stand-up")
		due := fmt.Sprintf(`"due":%q`, objectsOf(t, ada.parley("later", "--json"))[0]["due"])
		s.Stop(0, syscall.SIGTERM)
		s.serveAhead(t, r)
		ada.awaitText("stand-up", "history", "#general")
		if list := ada.parley("later", "--json"); strings.Contains(list, due) {
			t.Fatalf("the reminder has not moved to a later day:\n%s", list)
		}
		s.Stop(0, syscall.SIGTERM)
		contains(t, s.rowCounts(old), " scheduled_leap 1")

		s.serve(today)
		ada.awaitText(due, "later", "--json")
	})
}

// A release is killed after its search index has read a reply, but before the index has reached the thread's root.
// Today's server finishes the index, and finds the root as part of a thread.
func TestReleasedThreadRootInIndexGap(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Safeguards, func(t *testing.T, r release) {
		old := r.commands(t)
		dir := r.unpack(t)
		r.takePorts(t)
		r.promised(t, dataOpens)
		s := newServers(t, []string{filepath.Join(dir, "upgraded")}, []string{r.address(15)}).serve(old)
		ada := s.storedPerson(dir, "home-ada-upgraded")
		ada.version = old
		ada.parley("send", "#ops", "--thread", "3", "a late reply") // to "ops 2: …", over 21,000 messages ago
		s.Stop(0, syscall.SIGTERM)

		index := filepath.Join(s.Dirs[0], "search")
		const rootInGap = "EXISTS (SELECT 1 FROM gap_root WHERE id < 100)" // the oldest entries are indexed last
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

		s.serve(today)
		ada.version = today
		sameObjects(t, ada.awaitText(`"seq":3,`, "search", "--forgiving", "ops 2 is:thread", "--json"),
			`{"conv":"#ops","seq":3} {"hits":1}`)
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

// With legacy-retries, a release keeps an envelope beyond the usual three retries. Today's server continues to retry
// it, and continues its count. This takes five minutes, because retries are a minute apart.
func TestReleasedEnvelopeWithLegacyRetries(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Safeguards, func(t *testing.T, r release) {
		old := r.commands(t)
		r.promised(t, programsWork, dataOpens)
		s := found(t, old, 1, "init", "--auth", "open")
		page := s.servePage(old)
		bot := newBot(t, page, strings.TrimSpace(old.operate(t, "bot", "create", "deaf", "--data", s.Dirs[0])))
		old.operate(t, "bot", "set", "deaf", "legacy-retries", "on", "--data", s.Dirs[0])
		ada := s.person(old, "ada")
		ada.parley("signup", "ada")
		ws := dialSocketMode(t, bot)
		ada.parley("send", "deaf", "ignore this")
		for attempt := range 5 {
			if got := nextAttempt(t, ws); got != attempt {
				t.Fatalf("the release sends attempt %d, want %d", got, attempt)
			}
		}
		realnettest.Until(t, "the release to store the count", func() bool {
			_ = ws.CloseNow() // it may be closed already
			ws = dialSocketMode(t, bot)
			return nextAttempt(t, ws) == 4
		})
		s.Stop(0, syscall.SIGKILL)
		contains(t, s.rowCounts(old), " bot_delivery 1")

		bot.page = s.servePage(today)
		ws = dialSocketMode(t, bot)
		for _, attempt := range []int{4, 5} {
			if got := nextAttempt(t, ws); got != attempt {
				t.Fatalf("today's server sends attempt %d, want %d", got, attempt)
			}
		}
	})
}

func dialSocketMode(t *testing.T, bot *visitor) *websocket.Conn {
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, bot.succeeds("apps.connections.open", `{}`)["url"].(string), nil)
	check(t, err)
	t.Cleanup(func() { _ = ws.CloseNow() }) // it may be closed already
	return ws
}

// nextAttempt waits for the envelope of the message "ignore this", and returns its retry_attempt.
func nextAttempt(t *testing.T, ws *websocket.Conn) int {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute+realnettest.Patience)
	defer cancel()
	for {
		_, frame, err := ws.Read(ctx)
		check(t, err)
		if strings.Contains(string(frame), "ignore this") {
			var envelope struct {
				Attempt int `json:"retry_attempt"`
			}
			check(t, json.Unmarshal(frame, &envelope))
			return envelope.Attempt
		}
	}
}

// A Go program that was built against a release withdraws one of two pending messages. A client of today opens the
// program's outbox, and sends only the other message.
func TestReleasedWithdrawalByGoProgram(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Safeguards, func(t *testing.T, r release) {
		withdraw := r.makerProgram(t, "withdraw")
		r.promised(t, programsWork, dataOpens)
		s, ada := serveWithAda(t, r.commands(t))
		path := filepath.Join(t.TempDir(), "outbox")
		contains(t, proctest.Output(t, exec.Command(withdraw, path, s.Addresses[0])),
			"regretted: withdrawn true\nkept: withdrawn false\n")
		s.Stop(0, syscall.SIGTERM)

		s.serve(today)
		cfg := client.Config{Servers: s.Addresses, Device: [16]byte{1}, Secret: [32]byte{2}, // as in the program
			Timeout: realnettest.Patience}
		outbox, err := client.OpenOutbox(path, path+".lock", cfg.Device)
		check(t, err)
		cfg.Store = outbox
		kim, err := client.New(cfg)
		check(t, err)
		defer kim.Close()
		_, err = kim.Do(t.Context(), chat.Send{To: "ada", Body: "last"})
		check(t, err)
		realnettest.Until(t, "an empty outbox", func() bool { return len(kim.Pending()) == 0 })
		sameObjects(t, ada.parley("history", "kim", "--json"), `{"body":"kept"} {"body":"last"}`)
	})
}

// Today's parleysim runs a release's plans with the target "follower", and resolves that target to a server. A Go
// program prints the plans, because parleysim run --save replaces each target with the server that it hit. There are
// several, because such a fault misses while there is no leader.
func TestReleasedPlansWithFollowerTarget(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Safeguards, func(t *testing.T, r release) {
		plans := json.NewDecoder(strings.NewReader(proctest.Output(t, exec.Command(r.makerProgram(t, "follower")))))
		r.promised(t, dataOpens)
		hits := 0
		for plans.More() {
			var text json.RawMessage
			check(t, plans.Decode(&text))
			contains(t, string(text), `"on":"follower"`)
			hits += followersHit(t, text)
		}
		if hits == 0 {
			t.Error("no fault with that target hit a server")
		}
	})
}

// followersHit has today's parleysim run a plan, and counts the faults on "follower" that hit a server.
func followersHit(t *testing.T, text []byte) (hits int) {
	path := filepath.Join(t.TempDir(), "saved.json")
	entriesOfPlan(t, text, "--save", path)
	var released, saved plan.Plan
	check(t, json.Unmarshal(text, &released))
	check(t, json.Unmarshal([]byte(textOf(t, path)), &saved))
	for _, hit := range saved.Faults {
		isItsSource := func(f plan.Fault) bool { return f.ID == hit.ID && f.On == "follower" }
		if kind, _ := hit.On.Place(); kind == 'n' && slices.ContainsFunc(released.Faults, isItsSource) {
			hits++
		}
	}
	return hits
}

// Today's server counts the crashes that a release has recorded in starts.json, and reports a crash loop.
func TestReleasedCrashesCount(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Safeguards, func(t *testing.T, r release) {
		const crashes = 3
		old := r.commands(t)
		r.promised(t, dataOpens)
		s := found(t, old, 1, "init")
		today.command(t, "parleyd") // crashes count for only ten minutes, so build it first
		for range crashes {
			s.serve(old)
			s.Stop(0, syscall.SIGKILL)
		}
		var starts []int64
		check(t, json.Unmarshal([]byte(textOf(t, s.Dirs[0], "starts.json")), &starts))
		if len(starts) != crashes {
			t.Fatalf("the release has recorded the starts %v, want %d", starts, crashes)
		}

		s.serve(today)
		status := proctest.Run(t, today.command(t, "parleyd", "status", "--json", "--data", s.Dirs[0]))
		contains(t, status.Stdout, `"crash-loop"`)
	})
}
