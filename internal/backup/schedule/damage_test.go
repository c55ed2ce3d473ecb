package schedule

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/internal/health"
	"parley/internal/testing/tier"
	"parley/realnet/wire"
)

// A harm damages one object.
type harm struct {
	name     string
	isSilent bool // a listing doesn't show it
	do       func(s *faultyStore, name string)
}

var harms = []harm{
	{"deleted", false, func(s *faultyStore, name string) { delete(s.objects, name) }},
	{"truncated", false, func(s *faultyStore, name string) { s.objects[name].data = s.objects[name].data[:100] }},
	{"archived", false, func(s *faultyStore, name string) { s.objects[name].isArchived = true }},
	{"overwritten", false, func(s *faultyStore, name string) {
		s.objects[name].data[110] ^= 1
		s.objects[name].version = strings.Repeat("0", 32)
	}},
	{"decayed", true, func(s *faultyStore, name string) { s.objects[name].data[110] ^= 1 }},
}

// isRestorable reports whether the latest point can be restored without the named object, or with its replacement.
func (m *team) isRestorable(name string) bool {
	if o := m.store.objects[name]; o != nil && !o.isDamaged {
		return true
	}
	switch path.Ext(name) {
	case ".age":
		return false
	case ".backup", ".manifest":
		return !strings.HasPrefix(name, m.plan.lastBackup)
	}
	index, _ := strconv.ParseUint(path.Base(name)[:12], 10, 64)
	last := m.folder.find(m.plan.lastBackup)
	return last != nil && last.head.Index >= index
}

// Whatever happens to an object that the latest point needs, status reports it within the documented time, and keeps
// reporting it after the server has repaired the backup. With -v, the test prints those times.
func TestDamageIsReportedAndRepaired(t *testing.T) {
	tier.Slow(t)
	for _, isMetered := range []bool{true, false} {
		for _, suffix := range []string{".segment", ".attachment", ".age", ".backup", ".manifest"} {
			for _, h := range harms {
				if h.name == "archived" && !isMetered {
					continue
				}
				name := map[bool]string{true: "S3", false: "directory"}[isMetered] + "/" + suffix[1:] + "/" + h.name
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) { testDamage(t, isMetered, suffix, h) })
				})
			}
		}
	}
}

func testDamage(t *testing.T, isMetered bool, suffix string, h harm) {
	m := newTeam(t, isMetered, true)
	m.attach()
	m.pass(20*time.Second, time.Second)
	names := m.store.named(suffix)
	victim := names[len(names)-1]
	m.commit()
	m.pass(11*time.Minute, 2*time.Second) // until the first listings of a new location are over
	if m.problem() != "" {
		t.Fatalf("before the damage: %s", m.problem())
	}
	m.store.objects[victim].isDamaged = true
	h.do(m.store, victim)
	limit := time.Minute
	if h.isSilent && (isMetered || suffix != ".segment") {
		limit = day
	} else if h.isSilent || isMetered {
		limit = time.Hour
	}
	// The next regular backup must not hide the damage, except that S3's shared copies and full backups depend on it.
	needsRegular := h.isSilent && isMetered && (suffix == ".age" || suffix == ".backup")
	if !needsRegular {
		m.plan.Every *= 7
	}
	began := time.Now()
	const never = time.Duration(-1)
	reported := never
	m.createBackup = func(ctx context.Context, o BackupSpec) error {
		if m.problem() != "" && reported == never {
			reported = time.Since(began)
		}
		time.Sleep(5 * time.Second)
		return m.backUp(ctx, o)
	}
	tick := max(time.Second, limit/1440)
	for !m.isRestorable(victim) || m.unrepaired() != "" {
		if m.unrepaired() == "" && reported != never {
			t.Fatal("status is healthy again before the repair")
		} else if time.Since(began) > limit+time.Minute+2*tick {
			t.Fatalf("after %v, status says %q", time.Since(began), m.problem())
		}
		m.pass(tick, tick)
	}
	if reported == never && !(needsRegular && suffix == ".backup") {
		t.Error("status did not report the damage")
	}
	if reported == never {
		t.Logf("not reported; superseded after %v", time.Since(began)-tick)
		return
	}
	if !strings.Contains(m.problem(), health.BackupsLost) {
		t.Error("the repair has hidden the damage")
	}
	t.Logf("reported after %v, repaired after %v", reported, time.Since(began)-tick)
}

// Checking adds less than a fifth to the price of a day's requests in version 0.8, and the spot checks add less than two
// cents a month.
func TestCheckingIsCheap(t *testing.T) {
	tier.Slow(t)
	t.Run("daily backups", func(t *testing.T) { wantCheapDay(t, false, time.Hour, 819) })
	t.Run("continuous and idle", func(t *testing.T) { wantCheapDay(t, true, day, 1604) })
	t.Run("continuous with a message every five minutes", func(t *testing.T) { wantCheapDay(t, true, 5*time.Minute, 3039) })
}

func TestCheckingIsCheapWhenNeverIdle(t *testing.T) {
	tier.Slow(t)
	wantCheapDay(t, true, 10*time.Second, 44899)
}

// wantCheapDay compares a day's cost with released, which is the cost with the scheduler and shipper of version 0.8.
func wantCheapDay(t *testing.T, isContinuous bool, messageEvery time.Duration, released float64) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newTeam(t, true, isContinuous)
		before := m.store.cost()
		m.store.heads = 0
		for range day / messageEvery {
			m.commit()
			m.pass(messageEvery, min(messageEvery, time.Minute))
		}
		cost := m.store.cost() - before
		t.Logf("%.0f millionths of a dollar a day, or %.2f times the cost in 0.8", cost, cost/released)
		if cost > 1.2*released || m.problem() != "" {
			t.Errorf("that is too much, or there is a problem: %s", m.problem())
		}
		cents := float64(m.store.heads) * 31 * 0.4 / 10_000
		t.Logf("%d spot checks a day × 31 days × $0.40 per million = %.2f cents a month", m.store.heads, cents)
		if cents > 2 || (m.store.heads > 0) != isContinuous {
			t.Error("that is too much, or continuous backup has no spot checks")
		}
	})
}

// request asks for a backup and waits for the result.
func (m *team) request() *wire.BackupResult {
	result := m.state.requests.add()
	for len(result) == 0 {
		m.pass(time.Second, time.Second)
	}
	return <-result
}

// A requested backup succeeds only with all its attachments, whatever has happened to their copies a moment ago.
func TestRequestedBackupIsComplete(t *testing.T) {
	for _, isMetered := range []bool{true, false} {
		for _, h := range harms {
			if h.isSilent && isMetered {
				continue // only the daily sample reads from a bucket
			}
			synctest.Test(t, func(t *testing.T) {
				m := newTeam(t, isMetered, false)
				victim := m.store.named(".age")[0]
				m.store.objects[victim].isDamaged = true
				h.do(m.store, victim)
				if r := m.request(); r.GetError() != "" || len(r.GetProblems()) > 0 || !m.isRestorable(victim) {
					t.Errorf("%s, metered %t: the result is %v, and the copy is good: %t", h.name, isMetered, r, m.isRestorable(victim))
				}
			})
		}
	}
}

// If a sample finds decay, the server reads everything, instead of finding the rest over months.
func TestFailedSampleWidensTheCheck(t *testing.T) {
	tier.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		m := newTeam(t, true, true)
		for range 300 {
			m.attach()
			m.pass(11*time.Second, 11*time.Second)
		}
		m.request()
		segments := m.store.named(".segment")
		for _, name := range slices.Concat(m.store.named(".age"), segments) {
			m.store.objects[name].data[110] ^= 1
			m.store.objects[name].isDamaged = true
		}
		m.pass(day, 10*time.Minute)
		for _, name := range m.store.named(".age") {
			if !m.isRestorable(name) {
				t.Fatalf("%s is still corrupt; status says %q", name, m.problem())
			}
		}
		if found := len(m.checker().DamagedObjects(0)); found != len(segments) || m.unrepaired() != "" {
			t.Errorf("%d of %d corrupt segments were found; status says %q", found, len(segments), m.problem())
		}
	})
}

// While damage can't be repaired, status says how much would be lost, also after a restart. After the repair, a note
// says that some points in time are gone.
func TestDamageIsRememberedUntilItIsRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTeam(t, false, true)
		m.commit()
		m.pass(time.Minute, time.Second)
		m.store.objects[m.store.named(".segment")[0]].data[110] ^= 1
		fail := func(context.Context, BackupSpec) error { return errors.New("the disk is full") }
		m.createBackup = fail
		m.pass(time.Hour, 10*time.Second)
		m.restart()
		m.createBackup = fail
		m.pass(3*time.Second, time.Second)
		status := m.state.Status()
		if c := status.GetContinuous(); c.GetRestorable() || c.GetLagMs() < time.Hour.Milliseconds() ||
			!strings.Contains(status.GetError(), "a restore would lose the changes of the last 1h2m") {
			t.Errorf("the status is %v", status)
		}
		m.createBackup = m.backUp
		m.pass(time.Minute, time.Second)
		m.acknowledge(t)
		if status = m.state.Status(); status.GetError() != "" || !strings.Contains(fmt.Sprint(status.GetNotes()), "is corrupt") {
			t.Errorf("after the repair, the status is %v", status)
		}
	})
}

// A server that runs only during the day still reads everything in a directory daily.
func TestDailyReadingMakesUpForDowntime(t *testing.T) {
	for _, suffix := range []string{".attachment", ".age"} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(8 * time.Hour) // the bubble's clock starts at midnight
			m := newTeam(t, false, true)
			m.attach()
			m.pass(time.Minute, time.Second)
			victim := m.store.named(suffix)[0]
			m.store.objects[victim].isDamaged = true
			m.store.objects[victim].data[110] ^= 1
			m.stop()
			time.Sleep(day - time.Hour/2)
			m.start(m.data.Path, true)
			m.createBackup = func(context.Context, BackupSpec) error { return errors.New("the disk is full") }
			m.pass(time.Hour, time.Minute)
			if !strings.Contains(m.problem(), "lack 1 file") {
				t.Errorf("after %s has decayed, status says %q", victim, m.problem())
			}
		})
	}
}

// Pruning is not mistaken for damage, and leaves no receipts behind.
func TestPruningIsNoDamage(t *testing.T) {
	tier.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		m := newTeam(t, true, true)
		m.ledger.Backups[m.plan.lastBackup].ExpiresAt -= 5 * day // as if backup-keep had always been 2
		for hour := range 5 * 24 {
			if hour%24 == 5 {
				m.restart()
			}
			m.plan.Keep = 2
			m.attach()
			m.pass(time.Hour, 10*time.Minute)
			if s := m.state.Status(); s.GetError() != "" || len(s.GetNotes()) > 0 {
				t.Fatalf("after %d hours, the status is %v", hour, s)
			}
		}
		if names, err := m.disk.Names("/srv/data/backup-spool/01000000-n1/receipts"); err != nil || len(names) > 3 {
			t.Errorf("the receipts are %q: %v", names, err)
		}
	})
}

// A location that fails to read still gets segments, but they don't count until they have been read back.
func TestUnreadSegmentsCountAsLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTeam(t, true, true)
		m.store.refusesReads = true
		before := len(m.store.named(".segment"))
		for range 3 {
			m.commit()
			m.pass(30*time.Second, time.Second)
		}
		if lag := m.state.Status().GetContinuous().GetLagMs(); lag != 90_000 || m.problem() == "" || len(m.store.named(".segment")) != before+3 {
			t.Errorf("the lag is %d ms, status says %q, and the segments are %q", lag, m.problem(), m.store.named(".segment"))
		}
		m.store.refusesReads = false
		m.pass(time.Minute, time.Second)
		if s := m.state.Status(); s.GetContinuous().GetLagMs() != 0 || s.GetError() != "" {
			t.Errorf("afterwards, the status is %v", s)
		}
	})
}

// A bucket that refuses deletions keeps getting full backups, and status says that they aren't pruned.
func TestBackupsContinueWithoutDeletions(t *testing.T) {
	tier.Slow(t)
	for _, isContinuous := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := newTeam(t, true, isContinuous)
			m.store.refusesDeletes = true
			for range 10 {
				m.attach()
				m.pass(day, time.Hour)
			}
			m.pass(time.Second, time.Second)
			if got := len(m.store.named(".backup")); got != 11 || !strings.Contains(m.problem(), "access is denied") {
				t.Errorf("there are %d backups, and status says %q", got, m.problem())
			}
		})
	}
}

// A command's complaint makes status fail until the server has found the damage and taken a new backup.
func TestComplaintLeadsToRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTeam(t, true, true)
		victim := m.store.named(".age")[0]
		m.store.objects[victim].data[110] ^= 1
		m.store.objects[victim].isDamaged = true
		if err := ReportProblem(m.data.Path, m.plan, ProblemReport{Command: "verify", Reason: "file 1", Files: []chat.FileID{1}}); err != nil {
			t.Fatal(err)
		}
		m.createBackup = func(context.Context, BackupSpec) error { return errors.New("the disk is full") }
		m.pass(time.Second, time.Second)
		if !strings.Contains(m.problem(), "verify failed") {
			t.Errorf("status says %q", m.problem())
		}
		m.restart()
		m.pass(5*time.Second, time.Second)
		if m.unrepaired() != "" || !m.isRestorable(victim) || exists(m.data.Path, complaintFile) {
			t.Errorf("status says %q, and the copy is good: %t", m.problem(), m.isRestorable(victim))
		}
	})
}
