package e2e

import (
	"bytes"
	"io/fs"
	"os"
	"slices"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An operator finds, resends and revokes emailed invites. The address of an invite that has ended leaves the server's
// files, even if the invite expires while the server is idle.
func TestEndedInvitationsLeaveTheDisk(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	relay := mailtest.Start(t, mailtest.Options{})
	m := mailTeam{found(t, 1), relay.Next}
	m.Launch(0, parleyd("serve", "--data", m.Dirs[0], "--purge-after", "100ms", "--metrics", setup.Off, "--web", setup.Off))
	realnettest.Until(t, "the newest level", func() bool {
		return status.Ask(t.Context(), m.Addresses).Level == uint32(chat.NewestLevel)
	})
	m.on(0, append(relay.SetArgs(), "--url", "https://chat.example.test")...)
	o := m.operator(t, 0)
	awaitErasure := func(address string) {
		t.Helper()
		realnettest.Until(t, "the erasure of "+address, func() bool { return !anyFileContains(o.dir, address) })
	}
	o.sees("invite --email cy@example.test,typo", cli.ExitUsage, "--email")
	o.sees("invite --email ,", cli.ExitUsage, "at least one address")
	o.sees("invite --email typo@example.test;cy@example.test,", cli.ExitOK, "Sending an invite to cy@example.test")
	invited := []string{m.next(t).To, m.next(t).To} // in any order
	for _, address := range []string{"typo@example.test", "cy@example.test"} {
		if !slices.Contains(invited, address) {
			t.Fatalf("the invites went to %v", invited)
		}
		if !anyFileContains(o.dir, address) {
			t.Fatalf("no file contains the open invite's address %s", address)
		}
	}
	m.awaitEmptyQueue()
	o.sees("invite list --emailed", cli.ExitOK, "an operator sent typo@example.test")
	o.sees("invite revoke typo@example.test --json", cli.ExitOK, `"email":"typo@example.test","delivery":"sent"`)
	awaitErasure("typo@example.test")

	o.sees("invite resend cy@example.test", cli.ExitOK, "Sending a new invite")
	cy := m.follow(m.receive("cy@example.test", "invited"), chat.Signup{Name: "cy"})
	m.do(cy, chat.AnswerEmailOffer{})
	cy.Close()
	awaitErasure("cy@example.test")

	o.sees("invite --email twice@example.test", cli.ExitOK, "Sending an invite")
	o.sees("invite --email twice@example.test", cli.ExitOK, "warning: twice@example.test was already invited")
	o.sees("invite --email late@example.test --expires 2s", cli.ExitOK, "Sending an invite")
	awaitErasure("late@example.test")
}

// anyFileContains skips the files that a running server deletes meanwhile.
func anyFileContains(dir, text string) (found bool) {
	files := os.DirFS(dir)
	_ = fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			data, _ := fs.ReadFile(files, path)
			found = found || bytes.Contains(data, []byte(text))
		}
		return nil
	})
	return found
}
