package main

import (
	"testing"

	"parley/core/chat"
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// An operator sets limits and cleans up after a deleted account. What an account has written counts under the next leader, too.
func TestLimitsAndCleaningThroughAnOperator(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{})
	leader := c.Leader()
	o := operator{t: t, dir: c.Dir((leader + 1) % 3)}
	o.sees("upgrade", exitOK, "is in force")
	o.sees("set", exitOK, "daily-bytes 67108864")
	o.sees("set max-rooms 0", exitUsage, "want 1 to")
	o.sees("set daily-bytes 200", exitOK, "off while send-rate is 0")
	o.sees("set send-rate 5", exitOK, "send-rate is 5")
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

	o.sees("user delete eve --yes", exitOK, "is deleted")
	o.sees("room clean --yes", exitUsage, "NAME|--abandoned")
	o.sees("room clean eve", exitUsage, "add --yes")
	o.sees("room clean nobody --yes", exitNo, `no account has had the name "nobody"`)
	o.sees("room clean eve --yes", exitOK, "rooms archived: 1,")
	o.sees("room clean eve --yes", exitOK, "rooms archived: 0,")
}
