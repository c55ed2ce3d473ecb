package chat

import "testing"

// Apply erases by date only what is imported and old enough, and only while an operator wants that,
// whatever the leader has found.
func TestExpiryByDateIsCheckedAgain(t *testing.T) {
	for _, c := range []struct {
		name          string
		today, date   int64
		through, want uint64
	}{
		{"old", 10 * dayMs, 9 * dayMs, 1, 1},
		{"young", 10 * dayMs, 9*dayMs + 60_000, 1, 0},
		{"ages from the import", 0, -2 * dayMs, 1, 0},
		{"not imported", 10 * dayMs, 0, 2, 0},
	} {
		w := withFiles(t)
		w.internal(Raise{Level: Upkeep})
		id := w.importing(BeginImport{Source: "C", Name: General}, ImportMessage{Body: "old", Date: c.date})
		w.operated(FinishImport{Conversation: id, Name: General}, OK)
		w.send("ada", General, "new")
		w.operated(SetRetention{Cluster: true, Seconds: daySec}, OK)
		w.operated(AgeImports{DateMs: -1}, BadRetention)
		w.operated(AgeImports{DateMs: c.today}, OK)
		w.internal(ExpireImported{[]Expiry{{id, c.through, c.date}}})
		equal(t, c.name, w.s.erasure.ErasedThrough(id), c.want)
	}
}
