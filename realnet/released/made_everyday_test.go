package released

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/tier"
)

// serveWithAda starts a new cluster of one server, and signs up ada and bob.
func serveWithAda(t *testing.T, version binaries) (*servers, person) {
	s := found(t, version, 1, "init", "--auth", "open", "--send-rate", "0").serve(version)
	s.person(version, "bob").parley("signup", "bob")
	ada := s.person(version, "ada")
	ada.parley("signup", "ada")
	return s, ada
}

// rowCounts returns the summary of a new backup, which counts the rows in each table.
func (s *servers) rowCounts(version binaries) string {
	return version.operate(s.t, "backup", "create", filepath.Join(s.t.TempDir(), "backup"), "--data", s.Dirs[0])
}

// A release restores a backup in place and confirms the restore. Today's server honours that confirmation by sending
// an item from the backup, and can delete the old store that the release kept.
func TestReleasedConfirmedRestore(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Everyday, func(t *testing.T, r release) {
		old := r.commands(t)
		r.promised(t, dataOpens)
		s, ada := serveWithAda(t, old)
		due := time.Now().Add(time.Minute)
		ada.parley("send", "bob", "--at", due.Format(time.RFC3339), "from the backup")
		backup := filepath.Join(t.TempDir(), "backup")
		old.operate(t, "backup", "create", backup, "--data", s.Dirs[0])
		s.Stop(0, syscall.SIGTERM)
		old.operate(t, "recover", "--from", backup, "--data", s.Dirs[0])
		s.serve(old)
		old.operate(t, "confirm-restore", "--yes", "--data", s.Dirs[0])
		contains(t, s.rowCounts(old), " scheduled 1,", " scheduled_restore 1,")
		s.Stop(0, syscall.SIGTERM)

		s.serve(today)
		kept := awaitFile(t, s.Dirs[0], "before-*")
		contains(t, today.operate(t, "recover", "clean", "--data", s.Dirs[0]), filepath.Base(kept))
		today.operate(t, "recover", "clean", "--yes", "--data", s.Dirs[0])
		if left, _ := filepath.Glob(kept); len(left) > 0 {
			t.Errorf("recover clean left %q", left)
		}
		<-time.After(time.Until(due)) // no test can set the clock of another process
		sameObjects(t, ada.awaitText("from the backup", "history", "bob", "--json"), `{"seq":1}`)
	})
}

// A release stops after sending items late, but before notifying their author. Today's server sends that notice and
// repeats no message. The rate limit creates this state, because the notice waits while more items are due.
func TestReleasedLateItemsWithoutNotice(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Everyday, func(t *testing.T, r release) {
		const items = 35
		old := r.commands(t)
		r.promised(t, dataOpens)
		s, ada := serveWithAda(t, old)
		due := time.Now().Add(time.Minute)
		want := ""
		for i := range items {
			ada.parley("send", "bob", "--at", due.Format(time.RFC3339), fmt.Sprint("item ", i))
			want += fmt.Sprintf(`{"body":"item %d"}`, i)
		}
		first := objectsOf(t, ada.parley("later", "--json"))[0]["id"]
		old.operate(t, "set", "send-rate", "1", "--data", s.Dirs[0])
		s.Stop(0, syscall.SIGTERM)
		<-time.After(time.Until(due) + time.Minute + time.Second) // an item counts as late after a minute
		s.serve(old)
		history := []string{"history", "bob", "--limit", "100", "--json"}
		ada.awaitText("item 0", history...)
		s.Stop(0, syscall.SIGTERM)
		// the notice deletes the items that were sent
		contains(t, s.rowCounts(old), fmt.Sprintf(" scheduled %d,", items))

		s.serve(today)
		sameObjects(t, ada.awaitText(fmt.Sprint("item ", items-1), history...), want)
		contains(t, ada.awaitText("was sent late", "history", "ada"), fmt.Sprintf("Scheduled message %v to bob", first))
	})
}

// A bot from 0.4 gets legacy-api when a release upgrades its cluster, and keeps it through today's upgrade.
func TestReleasedLegacyAPIFromAnUpgrade(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Everyday, func(t *testing.T, r release) {
		earlier := named("0.4").commands(t)
		r.promised(t, programsWork, dataOpens)
		s := found(t, earlier, 1, "init").serve(earlier)
		earlier.operate(t, "bot", "create", "echo", "--data", s.Dirs[0])
		for i, version := range []binaries{r.commands(t), today} {
			s.Stop(0, syscall.SIGTERM)
			s.serve(version)
			version.operate(t, "upgrade", "--data", s.Dirs[0])
			version.operate(t, "bot", "create", fmt.Sprint("newer", i), "--data", s.Dirs[0])
			echo, newer, _ := strings.Cut(version.operate(t, "bot", "list", "--json", "--data", s.Dirs[0]), "newer0")
			if !strings.Contains(echo, `"legacy_api":true`) || strings.Contains(newer, `"legacy_api":true`) {
				t.Errorf("want legacy-api only for echo:\n%snewer0%s", echo, newer)
			}
		}
	})
}

// An upgrade from 0.5 stores the legacy settings for a bot, except those that --no-legacy turns off.
func TestUpgradeStoresNoLegacy(t *testing.T) {
	tier.Nightly(t, "promises")
	old := named("0.5").commands(t)
	s := found(t, old, 1, "init").serve(old)
	old.operate(t, "bot", "create", "echo", "--data", s.Dirs[0])
	s.Stop(0, syscall.SIGTERM)
	s.serve(today, "--no-legacy", "mentions")
	today.operate(t, "upgrade", "--data", s.Dirs[0])
	s.Stop(0, syscall.SIGTERM)
	s.serve(today)
	list := today.operate(t, "bot", "list", "--json", "--data", s.Dirs[0])
	if !strings.Contains(list, `"legacy_retries":true`) || strings.Contains(list, `"legacy_mentions":true`) {
		t.Errorf("want legacy-retries without legacy-mentions:\n%s", list)
	}
}
