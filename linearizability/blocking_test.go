package linearizability

import "testing"

// Who blocks an account cannot write to it, until the block or one of the accounts ends.
func TestBlockRefusals(t *testing.T) {
	const (
		blocked = "d1 block bob = 12 @13;"
		talked  = "d1 send bob m1 = 11,12#1 @13; d1 block bob = 12 @14;"
		unsure  = "a: d1 block bob; a info;"
	)
	judgeAnswers(t, [][3]string{
		{"d1 block ann", "! E_YOURSELF", "= 11"},
		{"d1 block bob", "= 12", "! E_YOURSELF"},
		{"d1 unblock bob", "! E_NOT_BLOCKED", "= 12"},
		{"d1 unblock eve", "! E_NO_SUCH_USER", "! E_NOT_BLOCKED"},
		{blocked + "d1 block bob", "= 12", "! E_BLOCKED"},
		{blocked + "d1 unblock bob", "= 12", "! E_NOT_BLOCKED"},
		{blocked + "d2 unblock ann", "! E_NOT_BLOCKED", "= 11"},
		{blocked + "d1 send bob x", "! E_BLOCKED", "= 11,12#1"},
		{blocked + "d2 send ann x", "= 11,12#1", "! E_BLOCKED"},
		{blocked + "d1 unblock bob = 12 @14; d1 send bob x", "= 11,12#1", "! E_BLOCKED"},
		{blocked + "d2 delete = @14; d3 signup bob = 15 @15; d1 send bob x", "= 11,15#1", "! E_BLOCKED"},
		{blocked + "d3 signup cat = 14 @14; d1 room send to=bob,cat body=x", "! E_BLOCKED", "= 99#1"},
		{unsure + "d1 send bob x ! E_BLOCKED @20; d1 send bob y", "! E_BLOCKED", "= 11,12#1"},
		{talked + "d1 room edit to=bob seq=1 body=x", "! E_BLOCKED", "= 13#1"},
		{talked + "d1 room react to=bob seq=1 body=x", "! E_BLOCKED", "= 13#1"},
		{talked + "d1 room unsend to=bob seq=1", "= 13#1", "! E_BLOCKED"},
		{talked + "d1 room mark-read to=bob seq=1 = 13#1 @15; d2 delete = @16; d1 room edit room=13 seq=1 body=x",
			"= 13#1", "! E_BLOCKED"},
		{talked + "d1 room report to=bob seq=1", "! E_YOURSELF", "= 13#1"},
		{talked + "d2 room report to=ann seq=1", "= 13#1", "! E_YOURSELF"},
	})
}

// A history that is not whole may lack a block, such as one from a browser. Nobody is accused for it.
func TestUnrecordedBlockIsBelieved(t *testing.T) {
	judgeBothWays(t, "d1 unblock bob = 12 @13", Pass, "")
	judgeBothWays(t, "d1 send bob x ! E_BLOCKED @13", Unknown, RuleVacuous)
}

// A history that is not whole may also lack an unblock, or somebody else's block of the same account.
func TestUnrecordedUnblockIsBelieved(t *testing.T) {
	const talked = "d1 send bob m1 = 11,12#1 @13; d1 block bob = 12 @14;"
	for call, want := range map[string]Verdict{
		"d1 send bob x = 11,12#2":                           Pass,
		"d1 room edit to=bob seq=1 body=x = 13#1":           Pass,
		"d1 room react to=bob seq=1 body=x = 13#1":          Pass,
		"d1 unblock bob ! E_NOT_BLOCKED":                    Unknown,
		"d3 signup cat = 15 @15; d3 send bob x ! E_BLOCKED": Unknown,
	} {
		judgeBothWays(t, talked+call+" @20", want, "")
		judgeBothWays(t, "phase whole;"+talked+call+" @20", Illegal, "")
	}
}

// A world that ends before it has drained has all blocks all the same.
func TestHistoryWithTheLogHasAllBlocks(t *testing.T) {
	const calls = annAndBob + "d1 block bob = 12 @13\n"
	if newRecord(script(t, never0, calls)).hasAllChanges() {
		t.Error("a history of clients alone is taken for whole")
	}
	if !newRecord(script(t, never0, calls+"entry 11 d1 1")).hasAllChanges() {
		t.Error("a history with the log's entries is not taken for whole")
	}
}
