package crosscheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	lin "parley/linearizability"
)

// accounts maps devices, names and uids to each other, based on responses and independently of their order. Names are
// in lower case.
type accounts struct {
	uidByDevice map[string]uint64   // the account of each device
	deviceNames map[string][]string // the account names that each device may belong to
	names       map[uint64]string   // by uid
	createdUIDs map[uint64]bool     // uids that recorded calls created, including those of webhooks
	signUps     map[string][]*call  // sign-ups that were not rejected, by name
	erasures    []*call

	groupNames []*call // calls that may have named a user group
}

// signsUp reports whether a call tries to register an account name. It excludes retries of an administrator's command,
// whose response has no uid.
func (c *call) signsUp() bool {
	return c.Op == lin.OpSignup ||
		(c.isAdmin(lin.AdminCreateBot, lin.AdminImportMember, lin.AdminImportGuest, lin.AdminImportBot) &&
			!(c.ok() && c.answer.UID == 0))
}

func findAccounts(calls []*call) *accounts {
	a := &accounts{uidByDevice: map[string]uint64{}, deviceNames: map[string][]string{}, names: map[uint64]string{},
		createdUIDs: map[uint64]bool{},
		signUps:     map[string][]*call{}}
	var nameless []*call // a terminal client that waits for approval may not send a name
	for _, c := range calls {
		if c.Op == lin.OpLogin && c.ok() && c.Name == "" {
			nameless = append(nameless, c)
		} else if !c.refused() {
			a.recordCall(c)
		}
	}
	for _, c := range nameless {
		c.Name = a.names[c.answer.UID]
		a.recordCall(c)
	}
	return a
}

func (a *accounts) recordCall(c *call) {
	name := lowerASCII(c.Name)
	uid := c.answer.UID
	if c.signsUp() {
		a.signUps[name] = append(a.signUps[name], c)
	}
	if c.namesUserGroup() {
		a.groupNames = append(a.groupNames, c)
	}
	if c.ok() && (c.signsUp() || c.isAdmin(lin.AdminImportLabel) || c.inRoom(lin.RoomCreateHook)) {
		a.createdUIDs[uid] = true
		a.names[uid] = name
	}
	switch opens := c.Op == lin.OpSignup || c.Op == lin.OpLogin; {
	case opens && c.ok():
		a.uidByDevice[c.Dev] = uid
		a.deviceNames[c.Dev] = []string{name}
		a.names[uid] = name
	case opens && a.uidByDevice[c.Dev] == 0 && !slices.Contains(a.deviceNames[c.Dev], name):
		a.deviceNames[c.Dev] = append(a.deviceNames[c.Dev], name)
	case c.Erase, c.isAdmin(lin.AdminErase):
		a.erasures = append(a.erasures, c)
	}
}

// lowerASCII converts only A to Z to lower case, because names are case-sensitive in all other letters.
func lowerASCII(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			r += 'a' - 'A'
		}
		return r
	}, name)
}

// assignToPartition adds a call to the operations that are checked for the account name that it affects.
func (a *accounts) assignToPartition(c *call, all *partitions) {
	add := func(name string, k kind, uid uint64, optional bool) {
		if name != "" {
			all.of(object{name: lowerASCII(name)}).add(c, operation{kind: k, uid: uid}, optional)
		}
	}
	switch {
	case (c.signsUp() || c.namesUserGroup()) && c.answer.Code == "E_NAME_TAKEN":
		add(c.Name, findTaken, 0, false)
	case c.Op == lin.OpLogin && c.answer.Code == "E_NO_SUCH_USER":
		add(c.Name, findFree, 0, false)
	case c.refused():
	case c.namesUserGroup() || c.isAdmin(lin.AdminDeleteUserGroup):
		a.assignUserGroup(c, all)
	case c.signsUp():
		add(c.Name, signUp, c.answer.UID, c.unknown())
	case c.Op == lin.OpLogin && c.ok():
		add(c.Name, findTaken, c.answer.UID, false)
	case c.Op == lin.OpDelete:
		for _, name := range a.deviceNames[c.Dev] {
			add(name, deleteAccount, a.uidByDevice[c.Dev], c.unknown() || len(a.deviceNames[c.Dev]) > 1)
		}
	case c.isAdmin(lin.AdminDelete):
		add(c.Name, deleteAccount, 0, c.unknown())
	case c.isAdmin(lin.AdminErase) && c.ok() && a.createdUIDs[c.UID]:
		add(c.Name, eraseAccount, c.UID, false)
	case c.isAdmin(lin.AdminErase): // the uid may belong to a sign-up that got no response
		add(c.Name, deleteAccount, c.UID, true)
	}
}

func (c *call) namesUserGroup() bool {
	return c.isAdmin(lin.AdminCreateUserGroup, lin.AdminRenameUserGroup)
}

// groupID returns the ID of the user group that a call refers to, or 0 if neither the call nor its response has it.
func (c *call) groupID() uint64 { return cmp.Or(c.answer.Room, c.Room) }

// assignUserGroup adds a call that names a user group or releases its name to the operations that are checked for that
// name. A call that identifies the group by ID releases every name that the group may have had.
func (a *accounts) assignUserGroup(c *call, all *partitions) {
	done := map[string]bool{"": true}
	add := func(name string, k kind, optional bool) {
		if !done[lowerASCII(name)] {
			all.of(object{name: lowerASCII(name)}).add(c, operation{kind: k, uid: c.groupID(), group: true},
				optional || c.unknown())
		}
		done[lowerASCII(name)] = true
	}
	if c.isAdmin(lin.AdminCreateUserGroup) {
		add(c.Name, signUp, false)
		return
	}
	add(c.Name, rename, false)
	if c.Room == 0 {
		add(c.To, deleteAccount, false)
		return
	}
	for _, given := range a.groupNames {
		if given.groupID() == 0 {
			add(given.Name, deleteAccount, true)
		}
	}
	for _, given := range a.groupNames {
		if given.groupID() == c.Room {
			add(given.Name, eraseAccount, false)
		}
	}
}

// partnerUID returns the uid of the account that had the recipient's name (c.To) during an acknowledged call, or 0 if
// that is ambiguous.
func (a *accounts) partnerUID(c *call) (uid uint64) {
	signUps := a.signUps[lowerASCII(c.To)]
	for _, s := range signUps {
		replaces := func(next *call) bool { return s.ok() && next.ok() && s.to < next.from && next.to < c.from }
		switch {
		case s.from > c.to, slices.ContainsFunc(signUps, replaces):
		case s.unknown(), uid != 0:
			return 0
		default:
			uid = s.answer.UID
		}
	}
	return uid
}

// mayBeBetween reports whether a call may come from the account caller and name the account other.
func (a *accounts) mayBeBetween(c *call, caller, other uint64) bool {
	mayBeFromCaller := a.uidByDevice[c.Dev] == 0 || a.uidByDevice[c.Dev] == caller || c.inRoom(lin.RoomRemoveMessage)
	return mayBeFromCaller && (c.To == "" || a.names[other] == "" || a.names[other] == lowerASCII(c.To))
}

// mayBeErased reports whether a call to erase the account had started by the given time.
func (a *accounts) mayBeErased(uid uint64, at int64) bool {
	return slices.ContainsFunc(a.erasures, func(c *call) bool {
		mayEraseItself := c.Erase && (a.uidByDevice[c.Dev] == uid || a.uidByDevice[c.Dev] == 0)
		return c.from <= at && (c.UID == uid || mayEraseItself)
	})
}

// mayHaveAssigned reports whether a call may have assigned the name to an account or a user group.
func (a *accounts) mayHaveAssigned(name string) bool {
	return a.signUps[lowerASCII(name)] != nil || slices.ContainsFunc(a.groupNames, func(c *call) bool {
		return lowerASCII(c.Name) == lowerASCII(name)
	})
}

// unrecordedAccount describes an account that a call's response reveals but that did not sign up in this history. It
// returns "" if there is none.
func (a *accounts) unrecordedAccount(c *call) string {
	switch {
	case (c.signsUp() || c.namesUserGroup()) && c.answer.Code == "E_NAME_TAKEN" && !a.mayHaveAssigned(c.Name):
		return quote(c.Name)
	case c.ok() && c.isAdmin(lin.AdminRenameUserGroup, lin.AdminDeleteUserGroup) && c.To != "" && !a.mayHaveAssigned(c.To):
		return quote(c.To)
	case c.ok() && a.deviceNames[c.Dev] == nil && c.Dev != lin.Operator && !strings.HasPrefix(c.Dev, lin.TokenPrefix):
		return "the owner of device " + quote(c.Dev)
	}
	uids := append([]uint64{c.answer.UID}, c.answer.Conv...)
	for _, row := range c.answer.Rows {
		uids = append(uids, row.From)
	}
	for _, uid := range uids {
		if uid != 0 && !a.createdUIDs[uid] {
			return fmt.Sprintf("account %d", uid)
		}
	}
	return ""
}
