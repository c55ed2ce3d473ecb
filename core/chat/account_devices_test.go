package chat

import (
	"fmt"
	"testing"
)

// The lists of devices and accounts say who is online, idle and suspended. The simulator's model leaves
// these fields out.
func TestListsShowPresenceAndSuspension(t *testing.T) {
	w := withFiles(t)
	for _, c := range []struct {
		after   string
		happens func()
		want    string
	}{
		{"the signup", func() {}, "suspended false; online true, idle 0 s"},
		{"a command in the same hour", func() { w.must(dev("cy"), Void{}) }, "suspended false; online true, idle 1 s"},
		{"the lease", func() { w.at.Time += seenNs; w.internal(Expire{w.s.Lapsed(w.at.Time)}) },
			"suspended false; online false, idle 3602 s"},
		{"a later command", func() { w.must(dev("cy"), Void{}) }, "suspended false; online true, idle 0 s"},
		{"a suspension", func() { w.operated(Suspend{"cy"}, OK) }, "suspended true"},
		{"its end", func() { w.operated(Resume{"cy"}, OK) }, "suspended false"},
	} {
		c.happens()
		got := fmt.Sprint("suspended ", w.s.admin.Accounts("cy", 1)[0].Suspended)
		_, list, _ := w.s.Devices(nil, "cy", w.at.Time)
		for _, d := range list {
			got += fmt.Sprintf("; online %t, idle %d s", d.Online, d.IdleNs/second)
		}
		equal(t, "after "+c.after, got, c.want)
	}
}

// For a week, a device that was away learns who has ended it. The note goes with the account.
func TestEndedDeviceIsToldByWhom(t *testing.T) {
	for from, want := range map[string]string{
		"ada": "the administrator ada", "phone": `your device "phone"`, "": "an operator",
	} {
		w := withFiles(t)
		end := EndDevices{Name: "cy", Device: dev("cy")}
		w.operated(SetRole{Name: "ada", Admin: true}, OK)
		w.login(dev("phone"), "cy")
		if from == "" {
			w.operated(end, OK)
		} else {
			w.must(dev(from), end)
		}
		equal(t, "the server's log tells of it", Audit(end, &w.out) != "", from != "phone")
		ended := w.at.Time
		w.operated(EndDevices{Name: "bob", All: true}, OK)
		w.s = w.reload()
		equal(t, "within the week", w.s.SignedOutBy(dev("cy"), ended+7*dayNs-1), want)
		equal(t, "after it", w.s.SignedOutBy(dev("cy"), ended+7*dayNs), "")
		w.must(dev("phone"), DeleteAccount{})
		equal(t, "without the account", w.s.SignedOutBy(dev("cy"), w.at.Time), "")
		equal(t, "of another account", w.s.SignedOutBy(dev("bob"), w.at.Time), "an operator")
	}
}
