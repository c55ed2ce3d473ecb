package chat

import "testing"

// At the limit of devices, a takeover ends the one that was idle longest, and that one is told why. Level
// Teams refuses it.
func TestTakeoverEndsIdlestDevice(t *testing.T) {
	w := atNewest(t, multi, devices(3))
	takeover := Login{Name: "ada", Takeover: true}
	w.signup("ada")
	for _, name := range []string{"window", "tablet", "ada"} {
		w.at.Time += second
		w.must(dev(name), takeover)
		equal(t, "closed within the limit", w.closed(), "")
	}
	w.refused(dev("phone"), Login{Name: "ada"}, TooManyDevices)
	w.at.Level = Teams
	w.refused(dev("phone"), takeover, TooManyDevices)
	w.s = w.reload()
	w.at.Level = Upkeep
	w.must(dev("phone"), takeover)
	equal(t, "closed", w.closed(), "window")
	equal(t, "told", w.s.SignedOutBy(dev("window"), w.at.Time) != "", true)

	w.at.Time += 60 * second
	w.internal(Expire{Leases: []Lapse{{Device: dev("phone"), Epoch: 1}}})
	w.must(dev("laptop"), takeover)
	equal(t, "closed before those with a lease", w.closed(), "phone")
}

// A room counts its guests. A plain member can remove only a guest, only one that it has added, and only
// from level Upkeep on.
func TestInviterRemovesGuest(t *testing.T) {
	w := atNewest(t)
	ops := Where{Name: "#ops"}
	w.signup("ada", "bob", "cy", "gil")
	w.operate(SetRole{Name: "gil", Guest: true})
	change := func(op RoomOp, user string) Command { return ChangeRoom{Op: op, Room: ops, User: user} }
	w.must(dev("ada"), change(CreateRoom, ""))
	w.must(dev("bob"), change(JoinRoom, ""))
	w.must(dev("bob"), change(InviteMember, "cy"))
	w.must(dev("bob"), change(InviteMember, "gil"))
	equal(t, "members who are told", len(w.out.Joined), 3)
	w.s = w.reload()
	equal(t, "guests", w.summary("ada", ops).Guests, 1)
	equal(t, "messages", w.summary("ada", ops).Last, 1)
	w.refused(dev("cy"), change(RemoveMember, "gil"), NotAllowed)
	w.refused(dev("bob"), change(RemoveMember, "cy"), NotAllowed)
	w.at.Level = Teams
	w.refused(dev("bob"), change(RemoveMember, "gil"), NotAllowed)
	w.at.Level = Upkeep
	w.must(dev("bob"), change(RemoveMember, "gil"))
	equal(t, "the record of actions", Audit(change(RemoveMember, "gil"), &w.out), "")
	equal(t, "guests afterwards", w.summary("ada", ops).Guests, 0)
	w.operated(SetRole{Name: "cy", Guest: true, Rooms: General}, OK)
	equal(t, "guests by a change of role", w.summary("ada", Where{Name: General}).Guests, 1)
}

// A guest's day counts files that are gone and tiny ones, survives a restart, and ends. Members have no such limit.
func TestGuestDailyFiles(t *testing.T) {
	w := atNewest(t, func(s *Settings) { s.GuestDailyFiles = 10_000 })
	w.signup("ada", "gil")
	w.operate(SetRole{Name: "gil", Guest: true})
	gil := w.uid("gil")
	refusal := Result{Code: Quota, Label: "guest-daily-files=10kB"}
	w.upload("ada", "large", 20_000)
	equal(t, "ada's use", w.s.admin.Accounts("ada", 1)[0].FileBytes, 20_000)
	w.must(dev("gil"), DropFile{w.upload("gil", "a", 9_990)})
	key := w.at.Index
	w.upload("gil", "tiny", 1)
	w.s = w.reload()
	equal(t, "a retry", w.s.files.CheckUploadAt(w.at.Time, gil, key, 1), Result{})
	equal(t, "before the upload", w.s.files.CheckUploadAt(w.at.Time, gil, 0, 1), refusal)
	w.internal(w.reservation("gil", "b", 1))
	equal(t, "after it", w.out.Result, refusal)
	w.at.Time += dayNs
	equal(t, "the next day", w.s.files.CheckUploadAt(w.at.Time, gil, 0, 10_000), Result{})
	w.upload("gil", "c", 10_000)
	w.operate(DeleteUser{Name: "gil", UID: gil})
	equal(t, "days of a deleted guest", len(w.reload().dailyLimit.usage), 0)
}
