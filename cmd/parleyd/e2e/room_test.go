package e2e

import (
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An operator sets limits and cleans up after a deleted account. What an account has written counts under
// the next leader, too.
func TestLimitsAndCleaningThroughAnOperator(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{})
	leader := c.Leader()
	o := operatorCLI{t: t, dir: c.Dir((leader + 1) % 3)}
	o.sees("upgrade", cli.ExitOK, "is active")
	o.sees("set", cli.ExitOK, "daily-bytes 67108864")
	o.sees("set max-rooms 0", cli.ExitUsage, "expected 1 to")
	o.sees("set daily-bytes 200", cli.ExitOK, "has no effect while send-rate is 0")
	o.sees("set send-rate 5", cli.ExitOK, "send-rate is 5")
	eve := realnettest.NewPerson("eve", "password of eve", c.Addresses())
	defer eve.Close()
	eve.Signup(t)
	does := func(cmd chat.Command, want chat.Code) {
		t.Helper()
		if r, err := eve.Command(patient(t), cmd); err != nil || r.Code != string(want) {
			t.Fatalf("%+v: %q, %v; want %q", cmd, r.Code, err, want)
		}
	}
	does(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#junk"}}, chat.OK)
	does(chat.Send{To: "#junk", Body: "one"}, chat.OK)
	c.Stop(leader)
	does(chat.Send{To: "#junk", Body: "two"}, chat.DailyLimit)

	o.sees("user delete eve --yes", cli.ExitOK, "has been deleted")
	o.sees("room clean --yes", cli.ExitUsage, "NAME|--abandoned")
	o.sees("room clean eve", cli.ExitUsage, "add --yes")
	o.sees("room clean nobody --yes", cli.ExitNo, `no account named "nobody"`)
	o.sees("room clean eve --yes", cli.ExitOK, "Archived 1 room ")
	o.sees("room clean eve --yes", cli.ExitOK, "Archived 0 rooms")
}
