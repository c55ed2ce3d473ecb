package chat

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
	"parley/internal/testing/tier"
)

// backUp returns an independent copy of the world.
func (w *world) backUp() *world {
	state := w.reload()
	return &world{t: w.t, s: state, at: w.at, store: maps.Clone(w.store), hot: w.hot, every: 1}
}

func (w *world) history() History {
	return History{w.reload(), w.at.Index, w.at.Time, func(visit func(row.Row) error) error {
		for _, t := range Tables() {
			for _, r := range w.store.rows(t) {
				if err := visit(r); err != nil {
					return err
				}
			}
		}
		return nil
	}}
}

func (w *world) compareWith(later *world, shared uint64) []PostBackupChange {
	w.t.Helper()
	diff := NewHistoryDiff(w.history())
	if _, err := diff.Add(later.history(), shared, 0); err != nil {
		w.t.Fatalf("compare: %v", err)
	}
	return diff.Changes()
}

// repeat applies the changes that keeps selects as a restore does, through their encoding.
func (w *world) repeat(changes []PostBackupChange, keeps func(PostBackupKind) bool) {
	w.t.Helper()
	plan := NewRestorePlan(w.reload(), w.at.Index, w.at.Time, w.at.Date)
	plan.DropPendingWork()
	for _, c := range changes {
		if keeps(c.Kind) && !plan.Reapply(c) {
			w.t.Fatalf("cannot repeat %+v", c)
		}
	}
	for _, cmd := range plan.Commands {
		decoded, err := DecodeCommand(EncodeCommand(cmd))
		if err != nil {
			w.t.Fatalf("%+v: %v", cmd, err)
		}
		w.at.Level = RestoreEntryLevel(w.s.Level(), decoded)
		w.internal(decoded)
	}
	w.s = w.reload()
}

func everyKind(PostBackupKind) bool { return true }

func describeChanges(changes []PostBackupChange) string {
	erasures := strings.Fields("revisions expiry room deletion erasure")
	var list []string
	for _, c := range changes {
		if c.Kind.IsErasure() {
			list = append(list, strings.TrimSpace(erasures[c.Kind-PostBackupRevisions]+" "+c.Name))
		} else if c.Text != "" {
			list = append(list, c.Text)
		}
	}
	return strings.Join(list, "; ")
}

// A restore ends exactly what was revoked after the backup, and raises the feature level no further than a server would.
func TestRestoreKeepsWhatWasRevoked(t *testing.T) {
	tier.Slow(t)
	const paused = "the webhook alerts of #board: paused"
	for _, c := range []struct {
		name             string
		level            uint8
		later            func(w *leaver)
		changes, working string
	}{
		{"nothing", NewestLevel, func(w *leaver) { w.send("bob", General, "hi") },
			"", "webhook bot scheduled invite address"},
		{"sign-out", Level13, func(w *leaver) { w.must(dev("lea"), Logout{}) },
			"lea: signed out on 1 device", "webhook bot scheduled invite address"},
		{"suspension that was lifted", Level13, func(w *leaver) { w.operateAll(Suspend{"cy"}, Resume{"cy"}) },
			"cy: signed out on 1 device", "webhook bot scheduled invite address"},
		{"token", NewestLevel, func(w *leaver) { w.operateAll(SetBotToken{Name: "digest", Hash: InviteHash{9}}) },
			"the bot digest: its token is revoked", "webhook scheduled invite address"},
		{"webhook", NewestLevel, func(w *leaver) { w.must(dev("lea"), RevokeHook{w.hook}) },
			paused, "bot scheduled invite address"},
		{"webhook before the upgrade", Level12, func(w *leaver) { w.must(dev("lea"), RevokeHook{w.hook}) },
			paused, "bot scheduled invite address"},
		{"invite", NewestLevel, func(w *leaver) { w.operateAll(RevokeInvite{InviteHash{4}}) },
			"the invite 04000000 is revoked", "webhook bot scheduled address"},
		{"forced password after the upgrade", Level12, func(w *leaver) {
			w.internal(Raise{Level: Level13})
			w.at.Level = Level13
			w.operateAll(SetPassword{Name: "lea", Hash: "new"})
		}, paused + "; the bot digest: paused; lea: signed out on 1 device; " +
			"lea: the password was changed, so neither the old nor the new one works; lea: the email address is removed; " +
			"lea: 1 scheduled message held", ""},
	} {
		w := withLeaver(t, c.level)
		restored := *w
		restored.world = w.backUp()
		c.later(w)
		changes := restored.compareWith(w.world, restored.at.Index)
		equal(t, c.name, describeChanges(changes), c.changes)
		restored.repeat(changes, everyKind)
		equal(t, c.name+": level", restored.s.Level(), max(c.level, FloorLevel))
		equal(t, c.name+": still working", restored.working(), c.working)
	}
}

// Neither the old nor the new password works, because either may be an attacker's. The device that stayed signed in
// still is, and the administrator gets a reset link.
func TestRestoreRevokesAChangedPassword(t *testing.T) {
	w := withFiles(t)
	w.operateAll(SetRole{Name: "ada", Admin: true})
	restored := w.backUp()
	w.try(dev("ada"), Passwd{}, Evidence{Hash: "new", Version: w.s.names["ada"].version})
	plan := NewRestorePlan(restored.reload(), restored.at.Index, restored.at.Time, restored.at.Date)
	equal(t, "can sign in before", plan.CanAdminSignIn(), true)
	changes := restored.compareWith(w, restored.at.Index)
	equal(t, "changes", describeChanges(changes), "ada: the password was changed, so neither the old nor the new one works")
	plan.Reapply(changes[0])
	equal(t, "password", plan.state.names["ada"].hash, revokedPassword)
	equal(t, "devices", len(plan.state.names["ada"].devices), 1)
	equal(t, "can sign in after", plan.CanAdminSignIn(), false)
	equal(t, "reset link for", plan.ResetAdmin(InviteHash{7}), "ada")
	equal(t, "the link works", plan.state.auth.HasReset("ada", InviteHash{7}, restored.at.Time), true)
}

// A 2FA method that was removed later stops working, but the password alone doesn't become enough.
func TestRestoreRevokesARemovedFactor(t *testing.T) {
	w := withProvider(t)
	w.signup("ada")
	w.provePassword("ada")
	w.enrolAda()
	restored := w.backUp()
	w.operateAll(ResetFactors{"ada"})
	restored.repeat(restored.compareWith(w, restored.at.Index), everyKind)
	ada := restored.s.names["ada"]
	equal(t, "needs 2FA", ada.hasFactors(), true)
	equal(t, "methods", fmt.Sprint(restored.s.auth.Factors(ada.uid)), fmt.Sprint(FactorList{}))
}

// A restore keeps the settings that became safer after the backup, and no others.
func TestRestoreKeepsSaferSettings(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	month := SetRetention{Cluster: true, Seconds: 30 * daySec}
	w.operateAll(month, Set{"registration", "invite"})
	restored := w.backUp()
	w.operateAll(SetRetention{Cluster: true, Seconds: daySec}, Set{"registration", "open"}, Set{"max-body", "100"})
	equal(t, "less safe", describeChanges(restored.compareWith(w.world, restored.at.Index)), "")

	w.operateAll(SetRetention{Cluster: true, Seconds: 90 * daySec}, SetRetention{Room: w.board.ID, Seconds: KeepForever},
		Set{"registration", "closed"}, Set{"second-factor", "required"})
	changes := restored.compareWith(w.world, restored.at.Index)
	equal(t, "safer", describeChanges(changes),
		"registration is closed; second-factor is required; the cluster has the longer retention; #board has the longer retention")
	restored.repeat(changes, everyKind)
	equal(t, "the cluster's retention", restored.s.erasure.RetentionSec(), 90*daySec)
	equal(t, "the room's retention", restored.s.erasure.effectiveRetention(restored.s.rooms.byID(w.board.ID)), 0)
	equal(t, "closed", restored.s.settings.ClosedRegistration, true)
	equal(t, "2FA", restored.s.settings.RequireFactor, true)
}

// Undoing an erasure brings back the text and the room's webhook, but not the deleted user's access.
func TestRestoreCanUndoErasures(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	restored := *w
	restored.world = w.backUp()
	bob := w.uid("bob")
	w.operateAll(DeleteRoom{w.board.ID, "#board"}, EraseUser{"bob", bob})
	changes := restored.compareWith(w.world, restored.at.Index)
	equal(t, "changes", describeChanges(changes),
		"the invite 04000000 is revoked; bob: suspended, because the account was deleted; room #board; erasure bob")
	restored.repeat(changes, func(k PostBackupKind) bool { return !k.IsErasure() })
	equal(t, "bob is erased", restored.s.erasure.IsErased(bob), false)
	equal(t, "bob is suspended", restored.s.byUID(bob).suspended, true)
	equal(t, "the webhook posts", restored.posts(hookHash), true)
}

// A cluster that was restored from an earlier point never had the backup's newest devices, which proves nothing.
func TestRestoreComparesWithADivergedHistory(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	other := w.backUp()
	shared := w.at.Index
	w.login(dev("new"), "bob")
	w.signup("eve")
	other.signup("zed", "zoe")
	other.operateAll(Suspend{"cy"}, Suspend{"zed"}, Suspend{"zoe"})
	equal(t, "changes", describeChanges(w.compareWith(other, shared)), "cy: suspended")
}

// After a rollback, the same IDs can mean other accounts and rooms, so only the entries before it are compared.
func TestRestoreFindsARollbackBetweenTheHistories(t *testing.T) {
	first := termRun{first: 5, last: 20, sum: 1}
	const none = math.MaxUint64
	for name, c := range map[string]struct {
		old, later []termRun
		want       uint64
	}{
		"continued":         {[]termRun{first}, []termRun{{first: 5, last: 30, sum: 1}, {first: 31, last: 40, sum: 2}}, none},
		"dropped":           {[]termRun{first}, []termRun{{first: 900, last: 950, sum: 2}}, none},
		"within a stretch":  {[]termRun{first}, []termRun{{first: 5, last: 12, sum: 1}, {first: 14, last: 40, sum: 2}}, 12},
		"between stretches": {[]termRun{first, {first: 22, last: 25, sum: 3}}, []termRun{first, {first: 22, last: 40, sum: 2}}, 20},
		"from the start":    {[]termRun{first}, []termRun{{first: 5, last: 40, sum: 2}}, 4},
	} {
		equal(t, name, lastBeforeRollback(c.old, c.later), c.want)
	}
}

// Whatever happens after a backup, the restored cluster grants nothing and shows nothing that the later one doesn't.
func TestRestoreNeverBringsBackAccessOrText(t *testing.T) {
	tier.Slow(t)
	seen := map[PostBackupKind]bool{}
	for seed := range uint64(60) {
		g := newGenerator(t, seeded(seed), true)
		g.steps(120)
		restored := g.backUp()
		before := g.reload()
		shared := g.at.Index
		g.steps(120)
		changes := restored.compareWith(g.world, shared)
		restored.repeat(changes, everyKind)
		for _, c := range changes {
			seen[c.Kind] = true
		}
		if problem := excessAccess(before, restored.s, g.s) + restored.excessText(g.world, shared); problem != "" {
			t.Fatalf("seed %d: after repeating %s:\n%s", seed, describeChanges(changes), problem)
		}
	}
	for _, kind := range []PostBackupKind{PostBackupAccess, PostBackupRevisions, PostBackupErasure} {
		equal(t, fmt.Sprint("kind ", kind, " occurs"), seen[kind], true)
	}
}

// excessAccess describes what the restored state allows and the later one doesn't, and what it has revoked needlessly.
func excessAccess(before, restored, later *State) (problems string) {
	for _, a := range restored.accounts {
		b := later.byUID(a.uid)
		report := func(isWrong bool, what string) {
			if isWrong {
				problems += a.name + " " + what + "\n"
			}
		}
		report(restored.erasure.IsErased(a.uid) != later.erasure.IsErased(a.uid), "differs in erasure")
		if p := restored.bots.find(a.uid); p != nil && p.hasToken() && restored.revocations.pauseOf(a.uid) == 0 {
			report(p.hash != later.bots.find(a.uid).hash || later.revocations.pauseOf(a.uid) != 0, "has a revoked token")
		}
		report(a.isLiving() != b.isLiving(), "differs in deletion")
		if !a.isLiving() || !b.isLiving() {
			continue
		}
		report(a.hasPassword() && a.hash != revokedPassword && a.hash != b.hash, "has an old password")
		report(a.hash == revokedPassword && before.byUID(a.uid).hash == b.hash, "has lost a current password")
		report(a.suspended != (b.suspended || before.byUID(a.uid).suspended), "differs in suspension")
		report((a.admin && !b.admin) || (!a.isGuest() && b.isGuest()), "has an old role")
		for _, d := range before.byUID(a.uid).devices {
			_, refusal := later.Access(d.id)
			_, is := restored.Access(d.id)
			_, was := before.Access(d.id)
			report((is == OK) != (was == OK && refusal == OK), "differs in a device")
		}
		for _, m := range a.rooms {
			report(m.room.private && later.rooms.byID(m.room.thread.id).member(b) == nil, "is in "+m.room.name)
		}
	}
	for _, v := range restored.invites.all {
		if later.invites.findInvite(v.hash) < 0 {
			problems += "the invite " + v.hash.ID() + " works\n"
		}
	}
	return problems
}

// excessText describes the messages up to a log index whose text the later world has edited or deleted.
func (w *world) excessText(later *world, shared uint64) (problems string) {
	textOf := func(w *world, edit row.Row) string {
		if own, isEdited := w.store[storeKey(edit)]; isEdited {
			return own.Values[4].Str
		}
		return "the original"
	}
	for _, edit := range later.store.rows(editTable) {
		v := edit.Values
		i := slices.IndexFunc(w.store.rows(messageTable), func(r row.Row) bool {
			return r.Values[1].Int == v[0].Int && r.Values[2].Int == v[1].Int
		})
		if i < 0 || uint64(v[3].Int) > shared {
			continue
		}
		msg, _ := MessageOf(w.store.rows(messageTable)[i])
		isShown := msg.Seq > w.s.erasure.ErasedThrough(msg.Conversation) && !w.s.erasure.IsErased(msg.Author)
		if text := textOf(w, edit); isShown && text != "" && text != v[4].Str {
			problems += fmt.Sprintf("message %d has %q instead of %q\n", msg.Index, text, v[4].Str)
		}
	}
	return problems
}
