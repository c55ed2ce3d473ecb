package rollbacks

// Scope bounds a search.
type Scope struct {
	Name   string // begins with "rollback" or "restore", by which sim/mutants/explore.go knows it
	bounds bounds

	FastDisk   bool // the client's saves finish at once
	Stops      bool // the client lacks ClientConfig.FollowRestore, so it stops until its user resumes it
	NewDevice  bool // the first command is the signup, so the cluster can lose that too
	Bound      byte // the letter of a command that must not run in another history; 0: none
	Compact    bool // the server keeps at most one entry in its log
	WithMemory bool // a rollback also puts back the server's memory, so no election follows
}

// QuickScopes take a few seconds together.
func QuickScopes() []Scope {
	return []Scope{
		{Name: "rollback-small", bounds: bounds{submit: 2, rollBack: 1, repeat: 1, delay: 1, crash: 1}, FastDisk: true},
		{Name: "rollback-void", bounds: bounds{submit: 2, rollBack: 1, repeat: 1, cancel: 1}, FastDisk: true},
		{Name: "rollback-others", bounds: bounds{submit: 2, rollBack: 1, othersWrite: 1, crash: 1}},
		{Name: "rollback-signup", bounds: bounds{submit: 2, rollBack: 1, othersWrite: 1}, NewDevice: true, Compact: true},
		{Name: "rollback-memory", bounds: bounds{submit: 2, rollBack: 1, othersWrite: 1}, WithMemory: true, Compact: true},
		{Name: "rollback-twice-stop", bounds: bounds{submit: 3, rollBack: 2}, FastDisk: true, Stops: true},
		{Name: "restore-small", bounds: bounds{submit: 2, restore: 1, crash: 1, timeOut: 1}},
		{Name: "restore-bound", bounds: bounds{submit: 2, restore: 1, crash: 1}, Bound: 'b'},
		{Name: "restore-old", bounds: bounds{submit: 2, restore: 1, repeat: 1, reachOld: 1}, FastDisk: true, NewDevice: true},
		{Name: "restore-stop", bounds: bounds{submit: 1, restore: 1, repeat: 1, delay: 1}, Stops: true},
		{Name: "restore-stop-busy", bounds: bounds{submit: 1, restore: 1, query: 1, refuseBusy: 1}, Stops: true},
	}
}

// Scopes returns the quick ones, and then those that take minutes together.
func Scopes() []Scope {
	return append(QuickScopes(), []Scope{
		{Name: "rollback-stop", bounds: bounds{submit: 2, rollBack: 1, repeat: 1, query: 1, crash: 1}, FastDisk: true, Stops: true},
		{Name: "rollback-timeout", bounds: bounds{submit: 2, rollBack: 1, reconnect: 1, delay: 1, timeOut: 1}},
		{Name: "rollback-twice", bounds: bounds{submit: 3, rollBack: 2, repeat: 1}, FastDisk: true},
		{Name: "rollback-and-restore", bounds: bounds{submit: 2, rollBack: 1, restore: 1, repeat: 1, crash: 1}, FastDisk: true},
		{Name: "rollback-late", bounds: bounds{submit: 2, rollBack: 1, repeat: 1, delay: 2, crash: 1}, FastDisk: true},
		{Name: "rollback-bound", bounds: bounds{submit: 3, rollBack: 1, repeat: 1, delay: 1, crash: 1}, FastDisk: true, Bound: 'b'},
		{Name: "restore", bounds: bounds{submit: 3, restore: 1, repeat: 1, delay: 1, crash: 1}, FastDisk: true},
		{Name: "rollback", bounds: bounds{submit: 3, rollBack: 1, repeat: 1, delay: 1, crash: 1}},
	}...)
}
