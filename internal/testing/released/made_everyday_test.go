package released

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// A release restores a backup in place and confirms the restore. Today's server honours that confirmation by sending
// an item from the backup, and can delete the old store that the release kept.
func TestReleasedConfirmedRestore(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level10, func(t *testing.T, r release) {
		s := r.made(t, "confirmed-restore", 26320, createConfirmedRestore)
		s.serve(today)
		kept := awaitFile(t, s.Dirs[0], "before-*")
		contains(t, s.operate(today, "recover", "clean"), filepath.Base(kept))
		s.operate(today, "recover", "clean", "--yes")
		if left, _ := filepath.Glob(kept); len(left) > 0 {
			t.Errorf("recover clean left %q", left)
		}
		sameObjects(t, s.user(today, "ada").awaitText("from the backup", "history", "bob", "--json"), `{"seq":1}`)
	})
}

func createConfirmedRestore(t *testing.T, s site, old binaries) {
	ada := s.serveWithAda(old)
	due := time.Now().Add(3 * time.Minute)
	ada.parley("send", "bob", "--at", due.Format(time.RFC3339), "from the backup")
	backup := filepath.Join(t.TempDir(), "backup")
	s.operate(old, "backup", "create", backup)
	s.Stop(0, syscall.SIGTERM)
	s.operate(old, "recover", "--from", backup)
	s.serve(old)
	s.operate(old, "confirm-restore", "--yes")
	s.Stop(0, syscall.SIGTERM)
	contains(t, s.rowCounts(old), " scheduled 1,", " scheduled_restore 1,")
	<-time.After(time.Until(due)) // no test can set the clock of another process
}

const lateItems = 35

// A release stops after sending items late, but before notifying their author. Today's server sends that notice and
// repeats no message.
func TestReleasedLateItemsWithoutNotice(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level10, func(t *testing.T, r release) {
		s := r.made(t, "late-items", 26330, createLateItems)
		want := ""
		for i := range lateItems {
			want += fmt.Sprintf(`{"body":"item %d"}`, i)
		}
		s.serve(today)
		ada := s.user(today, "ada")
		sameObjects(t, ada.awaitText(fmt.Sprint("item ", lateItems-1), "history", "bob", "--limit", "100", "--json"), want)
		contains(t, ada.awaitText("was sent late", "history", "ada"),
			fmt.Sprintf("Scheduled message %d to bob", saved[int](s, "first-item")))
	})
}

// createLateItems uses the rate limit, because the notice waits while more items are due.
func createLateItems(t *testing.T, s site, old binaries) {
	ada := s.serveWithAda(old)
	due := time.Now().Add(3 * time.Minute)
	for i := range lateItems {
		ada.parley("send", "bob", "--at", due.Format(time.RFC3339), fmt.Sprint("item ", i))
	}
	s.save("first-item", objectsOf(t, ada.parley("later", "--json"))[0]["id"])
	s.operate(old, "set", "send-rate", "1")
	s.Stop(0, syscall.SIGTERM)
	<-time.After(time.Until(due) + time.Minute + time.Second) // an item counts as late after a minute
	s.serve(old)
	ada.awaitText("item 0", "history", "bob", "--limit", "100")
	s.Stop(0, syscall.SIGTERM)
	contains(t, s.rowCounts(old), fmt.Sprintf(" scheduled %d,", lateItems)) // the notice deletes the sent items
}

// The archives "bot" of 0.4 and 0.5 contain a new server with the bot echo.
const botPort = 26340

// A bot from 0.4 got the row of legacy-api when a release upgraded its cluster. That data still opens.
func TestReleasedLegacyAPIFromAnUpgrade(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level10, func(t *testing.T, r release) {
		s := r.made(t, "upgraded-bot", botPort, func(t *testing.T, s site, old binaries) {
			named("0.4").ExtractMade(t, "bot", s.dir)
			s.serve(old)
			s.operate(old, "upgrade")
			s.operate(old, "bot", "create", "newer")
		})
		s.serveUpgraded()
		s.operate(today, "bot", "create", "newest")
		contains(t, s.operate(today, "bot", "list", "--json"), `"echo"`, `"newer"`, `"newest"`)
	})
}

// The raise of 0.5's data writes the rows of the legacy settings, which open again after a restart.
func TestRaiseWithAnOldBot(t *testing.T) {
	tier.Nightly(t, "promises")
	t.Parallel()
	proctest.HoldPort(t, botPort)
	s := newSite(t, t.TempDir(), botPort)
	named("0.5").ExtractMade(t, "bot", s.dir)
	s.serve(today)
	s.operate(today, "upgrade")
	s.Stop(0, syscall.SIGTERM)
	s.serve(today)
	contains(t, s.operate(today, "bot", "list", "--json"), `"echo"`)
}
