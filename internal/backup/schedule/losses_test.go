package schedule

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/internal/health"
	"parley/internal/server/remembered"
	"parley/internal/testing/tier"
	"parley/realnet/serverdir"
)

// acknowledge does what parleyd backup list --acknowledge does.
func (s *scheduler) acknowledge(t *testing.T) {
	t.Helper()
	if err := Acknowledge(s.data.Path, LoadFindings(s.data.Path).Losses); err != nil {
		t.Fatal(err)
	}
	s.publishStatus()
}

// The loss of an earlier backup outlasts later backups and restarts, and ends when an operator has seen it.
func TestLossIsReportedUntilItIsAcknowledged(t *testing.T) {
	t.Parallel()
	for why, spoil := range map[string]func(n *nights, file string){
		"it no longer exists": func(n *nights, file string) { n.must(os.Remove(file)) },
		"does not match":      (*nights).flip,
	} {
		for _, isStopped := range []bool{false, true} {
			n := newNights(t)
			first := n.latest()
			n.pass(day)
			spoil(n, first)
			if isStopped {
				n.start(n.data.Path, nil)
			}
			n.pass(time.Minute)
			n.shows(time.Minute, why, "")
			n.acknowledge(t)
			n.start(n.data.Path, nil)
			n.pass(time.Minute)
			n.shows(2*time.Minute, "", "")

			second := n.latest()
			n.pass(day)
			spoil(n, second)
			n.pass(time.Minute, day, day, day, day)
			n.start(n.data.Path, nil)
			n.pass(0)
			n.shows(0, health.BackupsLost+": "+second, "")
		}
	}
}

// Acknowledging covers only what the operator was shown, and a backup that returns is no loss.
func TestLaterLossNeedsItsOwnAcknowledgement(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	n.pass(day, day)
	files := n.files()
	n.must(os.Remove(files[0]))
	n.pass(time.Second)
	shown := LoadFindings(n.data.Path).Losses
	away := filepath.Join(t.TempDir(), "away")
	n.must(os.Rename(files[1], away))
	n.pass(time.Second)
	n.must(Acknowledge(n.data.Path, shown))
	n.pass(time.Second)
	n.shows(3*time.Second, health.BackupsLost+": "+files[1], "")
	n.must(os.Rename(away, files[1]))
	n.pass(time.Second)
	n.shows(4*time.Second, "", "")
}

// What a server has pruned is no loss after its data directory is rolled back.
func TestRollbackReportsNoPrunedBackup(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	n.pass(day)
	snapshot := t.TempDir()
	n.must(os.CopyFS(snapshot, os.DirFS(n.data.Path)))
	n.pass(day, day)
	n.start(snapshot, nil)
	n.pass(time.Second)
	n.shows(0, "", "")
}

// Damage to what only earlier points need is reported within the documented time, and is no longer offered. With -v, the
// test prints those times.
func TestEarlierDamageIsReported(t *testing.T) {
	tier.Slow(t)
	for _, isMetered := range []bool{true, false} {
		for _, suffix := range []string{".backup", ".manifest", ".segment", ".attachment", ".age"} {
			for _, h := range harms {
				// In S3, only a sample or a restart finds silent decay.
				if (h.name == "archived" && !isMetered) || (h.isSilent && isMetered) {
					continue
				}
				t.Run(map[bool]string{true: "S3", false: "directory"}[isMetered]+"/"+suffix[1:]+"/"+h.name, func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) { testEarlierDamage(t, isMetered, suffix, h) })
				})
			}
		}
	}
}

func testEarlierDamage(t *testing.T, isMetered bool, suffix string, h harm) {
	m := newTeam(t, isMetered, true)
	m.plan.Every *= 7
	m.attach()
	m.pass(20*time.Second, time.Second)
	victim := m.store.named(suffix)[0]
	if suffix == ".segment" || suffix == ".attachment" {
		victim = slices.Max(m.store.named(suffix))
	}
	m.files = nil // they were erased
	m.commit()
	m.pass(20*time.Second, time.Second)
	m.request()
	m.pass(2*time.Minute, 2*time.Second)
	offered := m.offered()
	h.do(m.store, victim)
	limit := time.Minute
	switch {
	case h.isSilent:
		limit = day
	case isMetered && (suffix == ".backup" || suffix == ".manifest"):
		limit = bucketScanInterval
	case isMetered:
		limit = 6 * time.Hour
	}
	t.Logf("reported after %v", m.awaitLoss(limit))
	if suffix != ".attachment" && slices.Equal(m.offered(), offered) {
		t.Errorf("these points are still offered: %v", offered)
	}
	m.acknowledge(t)
	m.restart()
	m.plan.Every *= 7
	m.pass(time.Hour, time.Minute)
	if m.problem() != "" {
		t.Errorf("after it was acknowledged, status says %q", m.problem())
	}
}

// offered returns the log indexes of the full backups and the ends of the ranges that backup list would offer.
func (m *team) offered() (indexes []uint64) {
	findings := LoadFindings(m.data.Path)
	findings.Location = m.store.Path("")
	list, listErr := List(m.t.Context(), m.store)
	ranges, err := findings.Ranges(m.t.Context(), list)
	if err := errors.Join(listErr, err); err != nil {
		m.t.Fatal(err)
	}
	for _, b := range list {
		if findings.Problem(b) == "" {
			indexes = append(indexes, b.Index)
		}
	}
	for _, r := range ranges {
		indexes = append(indexes, r.From.Index, r.To.Index)
	}
	return indexes
}

// awaitLoss returns how long it takes until status reports a loss.
func (m *team) awaitLoss(limit time.Duration) time.Duration {
	m.t.Helper()
	began := time.Now()
	tick := max(time.Second, limit/360)
	for m.step(m.t.Context()); !strings.Contains(m.state.Status().GetError(), health.BackupsLost); m.step(m.t.Context()) {
		if time.Since(began) > limit+tick {
			m.t.Fatalf("after %v, status says %q", time.Since(began), m.problem())
		}
		synctest.Sleep(tick)
	}
	return time.Since(began)
}

// With continuous backup, an emptied bucket or the loss of the oldest backup is noticed within two minutes, whenever it
// happens and even if nobody writes.
func TestEmptiedBucketIsNoticedQuickly(t *testing.T) {
	tier.Slow(t)
	for name, spoil := range map[string]func(*faultyStore){
		"emptied": func(s *faultyStore) { clear(s.objects) },
		"oldest":  func(s *faultyStore) { delete(s.objects, s.named(".backup")[0]) },
	} {
		var slowest time.Duration
		for phase := time.Duration(0); phase < 3*time.Minute; phase += 19 * time.Second {
			synctest.Test(t, func(t *testing.T) {
				m := newTeam(t, true, true)
				m.request()
				m.pass(phase, time.Second)
				spoil(m.store)
				slowest = max(slowest, m.awaitLoss(2*time.Minute))
			})
		}
		t.Logf("%s: reported after at most %v", name, slowest)
	}
}

// What only a missing backup needs stays until an operator has seen the loss, so that the backup is complete if it returns.
func TestLostBackupKeepsWhatItNeeds(t *testing.T) {
	tier.Slow(t)
	for _, returns := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := newTeam(t, true, true)
			lost := m.plan.lastBackup
			m.attach()
			m.pass(time.Minute, time.Second)
			needed := append(m.store.named(".age"), slices.Max(m.store.named(".segment")), lost+".manifest")
			m.files = nil // they were erased
			m.commit()
			m.pass(time.Minute, time.Second)
			m.request()
			object := m.store.objects[lost]
			delete(m.store.objects, lost)
			m.pass(day+time.Hour, 10*time.Minute)
			if returns {
				m.store.objects[lost] = object
			} else {
				m.acknowledge(t)
			}
			m.pass(day, 10*time.Minute)
			for _, name := range needed {
				if (m.store.objects[name] != nil) != returns {
					t.Errorf("the backup returns: %t, but %s exists: %t", returns, name, !returns)
				}
			}
			if m.problem() != "" {
				t.Errorf("the backup returns: %t, and status says %q", returns, m.problem())
			}
		})
	}
}

// After a move to a new machine, only the removed server's backups cover the past, so the new server watches them. If
// there are several servers, status says that none does.
func TestBackupsOfARemovedServerAreWatched(t *testing.T) {
	t.Parallel()
	for _, isAlone := range []bool{true, false} {
		n := newNights(t)
		members := []serverdir.Member{{ID: 3, Address: "127.0.0.1:3"}}
		if !isAlone {
			members = append(members, serverdir.Member{ID: 4, Address: "127.0.0.1:4"})
		}
		birth, err := serverdir.NewBirth("home", members, chat.DefaultSettings())
		n.must(err)
		data := t.TempDir()
		n.must(serverdir.CreateHome(data, serverdir.Home{Birth: birth, ID: 3}, func(string, *serverdir.Home) error { return nil }))
		second := n.put(homeOf(1, 1), n.clock.Add(-day), 1)
		n.home = homeOf(1, 3)
		n.start(data, remembered.Settings{"backups": n.dir})
		n.pass(0)
		n.must(os.Remove(second))
		n.start(data, nil)
		n.pass(time.Second)
		if !isAlone {
			n.shows(time.Second, "", "no server checks them")
			continue
		}
		n.shows(time.Second, health.BackupsLost+": "+second, "")
		n.acknowledge(t)
		n.must(n.folder.DeleteLeftovers(t.Context(), func(string) {}))
		n.pass(time.Second)
		n.leftoversAre("")
		n.shows(2*time.Second, "", "")
	}
}

// A server doesn't reread a bucket's full backups, so it relies on a command to tell it about decay of any of them, once.
func TestCheckFindsDecayThatTheServerHasMissed(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	first := n.latest()
	n.pass(day)
	n.flip(first)
	for _, wantsReport := range []bool{true, false} {
		list, _, err := Check(t.Context(), n.data, n.home, n.plan)
		n.must(err)
		if list[0].IsNewDamage || list[1].IsNewDamage != wantsReport {
			t.Errorf("want a report: %t, but the results are %+v", wantsReport, list)
		}
		n.pass(time.Minute)
	}
}
