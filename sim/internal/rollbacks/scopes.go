package rollbacks

// Scope defines the bounds of a search.
type Scope struct {
	Name   string // must begin with "rollback" or "restore", for sim/mutants/explore.go
	bounds moveBounds

	fastDisk            bool // the client's saves complete immediately
	stopsOnRollback     bool // FollowRestore is off, so the client stops until the user resumes it
	newDevice           bool // the first command is the signup, which the cluster can then lose too
	historyBoundCommand byte // the letter of a command that must not run in another history, or 0
	compact             bool // the server keeps at most one entry in its log
	withMemory          bool // a rollback also restores the server's memory, so no election follows
}

// QuickScopes returns the scopes that take a few seconds in total.
func QuickScopes() []Scope {
	return []Scope{
		{Name: "rollback-small", bounds: moveBounds{submit: 2, rollBack: 1, repeat: 1, delay: 1, crash: 1}, fastDisk: true},
		{Name: "rollback-void", bounds: moveBounds{submit: 2, rollBack: 1, repeat: 1, cancel: 1}, fastDisk: true},
		{Name: "rollback-others", bounds: moveBounds{submit: 2, rollBack: 1, othersAppend: 1, crash: 1}},
		{Name: "rollback-signup", bounds: moveBounds{submit: 2, rollBack: 1, othersAppend: 1},
			newDevice: true, compact: true},
		{Name: "rollback-memory", bounds: moveBounds{submit: 2, rollBack: 1, othersAppend: 1},
			withMemory: true, compact: true},
		{Name: "rollback-twice-stop", bounds: moveBounds{submit: 3, rollBack: 2}, fastDisk: true, stopsOnRollback: true},
		{Name: "restore-small", bounds: moveBounds{submit: 2, restore: 1, crash: 1, timeOut: 1}},
		{Name: "restore-bound", bounds: moveBounds{submit: 2, restore: 1, crash: 1}, historyBoundCommand: 'b'},
		{Name: "restore-old", bounds: moveBounds{submit: 2, restore: 1, repeat: 1, reachOldCluster: 1},
			fastDisk: true, newDevice: true},
		{Name: "restore-stop", bounds: moveBounds{submit: 1, restore: 1, repeat: 1, delay: 1}, stopsOnRollback: true},
		{Name: "restore-stop-busy", bounds: moveBounds{submit: 1, restore: 1, query: 1, rejectBusy: 1},
			stopsOnRollback: true},
	}
}

// Scopes returns the quick scopes, followed by those that take minutes in total.
func Scopes() []Scope {
	return append(QuickScopes(), []Scope{
		{Name: "rollback-stop", bounds: moveBounds{submit: 2, rollBack: 1, repeat: 1, query: 1, crash: 1},
			fastDisk: true, stopsOnRollback: true},
		{Name: "rollback-timeout", bounds: moveBounds{submit: 2, rollBack: 1, reconnect: 1, delay: 1, timeOut: 1}},
		{Name: "rollback-twice", bounds: moveBounds{submit: 3, rollBack: 2, repeat: 1}, fastDisk: true},
		{Name: "rollback-and-restore", bounds: moveBounds{submit: 2, rollBack: 1, restore: 1, repeat: 1, crash: 1},
			fastDisk: true},
		{Name: "rollback-late", bounds: moveBounds{submit: 2, rollBack: 1, repeat: 1, delay: 2, crash: 1}, fastDisk: true},
		{Name: "rollback-bound", bounds: moveBounds{submit: 3, rollBack: 1, repeat: 1, delay: 1, crash: 1},
			fastDisk: true, historyBoundCommand: 'b'},
		{Name: "restore", bounds: moveBounds{submit: 3, restore: 1, repeat: 1, delay: 1, crash: 1}, fastDisk: true},
		{Name: "rollback", bounds: moveBounds{submit: 3, rollBack: 1, repeat: 1, delay: 1, crash: 1}},
	}...)
}
