package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// accounts maps devices, names and uids to each other, based on responses and independently of their order. Names are
// in lower case.
type accounts struct {
	uidByDevice  map[string]uint64   // the account of each device
	deviceNames  map[string][]string // the account names that each device may belong to
	names        map[uint64]string   // by uid
	createdUIDs  map[uint64]bool     // uids that recorded calls created, including those of webhooks
	signUps      map[string][]*call  // sign-ups that were not rejected, by name
	integrations map[uint64]bool     // uids of bots, webhooks and imported labels

	// erasedFrom holds when the first call that may have erased an account started, by uid or by name.
	erasedFrom map[any]int64

	groupNames []*call // calls that may have named a user group
}

// signsUp reports whether a call tries to register an account name. It excludes retries of an administrator's command,
// whose response has no uid.
func (c *call) signsUp() bool {
	return c.Op == OpSignup ||
		(c.isAdminOp(AdminCreateBot, AdminImportMember, AdminImportGuest, AdminImportBot) &&
			!(c.succeeded() && c.answer.UID == 0))
}

func findAccounts(calls []*call) *accounts {
	a := &accounts{uidByDevice: map[string]uint64{}, deviceNames: map[string][]string{}, names: map[uint64]string{},
		createdUIDs: map[uint64]bool{}, integrations: map[uint64]bool{}, erasedFrom: map[any]int64{},
		signUps: map[string][]*call{}}
	var nameless []*call // a terminal client that waits for approval may not send a name
	for _, c := range calls {
		if c.Op == OpLogin && c.succeeded() && c.Name == "" {
			nameless = append(nameless, c)
		} else if !c.isRejected() {
			a.recordCall(c)
		}
	}
	for _, c := range nameless {
		c.sharedCallFields = new(*c.sharedCallFields)
		c.Name = a.names[c.answer.UID]
		a.recordCall(c)
	}
	for _, c := range slices.Backward(calls) {
		switch {
		case c.isRejected():
		case c.Erase:
			a.erasedFrom[a.uidByDevice[c.Dev]] = c.from
		case c.isAdminOp(AdminErase) && c.UID == 0:
			a.erasedFrom[lowerASCII(c.Name)] = c.from
		case c.isAdminOp(AdminErase):
			a.erasedFrom[c.UID] = c.from
		}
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
	if c.succeeded() && (c.signsUp() || c.isAdminOp(AdminImportLabel) || c.isRoomOp(RoomCreateHook)) {
		a.createdUIDs[uid] = true
		a.names[uid] = name
	}
	if c.succeeded() && uid != 0 &&
		(c.isAdminOp(AdminCreateBot, AdminImportBot, AdminImportLabel) || c.isRoomOp(RoomCreateHook)) {
		a.integrations[uid] = true
	}
	switch opens := c.Op == OpSignup || c.Op == OpLogin; {
	case opens && c.succeeded():
		a.uidByDevice[c.Dev] = uid
		a.deviceNames[c.Dev] = []string{name}
		a.names[uid] = name
	case opens && a.uidByDevice[c.Dev] == 0 && !slices.Contains(a.deviceNames[c.Dev], name):
		a.deviceNames[c.Dev] = append(a.deviceNames[c.Dev], name)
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
	case c.Op == OpLogin && c.answer.Code == "E_NO_SUCH_USER":
		add(c.Name, findFree, 0, false)
	case c.isRejected():
	case c.namesUserGroup() || c.isAdminOp(AdminDeleteUserGroup):
		a.assignUserGroup(c, all)
	case c.signsUp():
		add(c.Name, signUp, c.answer.UID, c.hasNoResponse())
	case c.Op == OpLogin && c.succeeded():
		add(c.Name, findTaken, c.answer.UID, false)
	case c.Op == OpDelete:
		for _, name := range a.deviceNames[c.Dev] {
			add(name, deleteAccount, a.uidByDevice[c.Dev], c.hasNoResponse() || len(a.deviceNames[c.Dev]) > 1)
		}
	case c.isAdminOp(AdminDelete):
		add(c.Name, deleteAccount, 0, c.hasNoResponse())
	case c.isAdminOp(AdminErase) && c.succeeded() && a.createdUIDs[c.UID]:
		add(c.Name, eraseAccount, c.UID, false)
	case c.isAdminOp(AdminErase): // the uid may belong to a sign-up that got no response
		add(c.Name, deleteAccount, c.UID, true)
	}
}

func (c *call) namesUserGroup() bool {
	return c.isAdminOp(AdminCreateUserGroup, AdminRenameUserGroup)
}

// groupID returns the ID of the user group that a call refers to, or 0 if neither the call nor its response has it.
func (c *call) groupID() uint64 { return cmp.Or(c.answer.Room, c.Room) }

// assignUserGroup adds a call that names a user group or releases its name to the operations that are checked for that
// name. A call that identifies the group by ID releases every name that the group may have had.
func (a *accounts) assignUserGroup(c *call, all *partitions) {
	done := map[string]bool{"": true}
	add := func(name string, k kind, optional bool) {
		if !done[lowerASCII(name)] {
			all.of(object{name: lowerASCII(name)}).add(c, operation{kind: k, uid: c.groupID(), isUserGroup: true},
				optional || c.hasNoResponse())
		}
		done[lowerASCII(name)] = true
	}
	if c.isAdminOp(AdminCreateUserGroup) {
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
		replaces := func(next *call) bool {
			return s.succeeded() && next.succeeded() && s.to < next.from && next.to < c.from
		}
		switch {
		case s.from > c.to, slices.ContainsFunc(signUps, replaces):
		case s.hasNoResponse(), uid != 0:
			return 0
		default:
			uid = s.answer.UID
		}
	}
	return uid
}

// mayBeBetweenAccounts reports whether a call may come from the account caller and name the account other.
func (a *accounts) mayBeBetweenAccounts(c *call, caller, other uint64) bool {
	mayBeFromCaller := a.uidByDevice[c.Dev] == 0 || a.uidByDevice[c.Dev] == caller || c.isRoomOp(RoomRemoveMessage)
	return mayBeFromCaller && (c.To == "" || a.names[other] == "" || a.names[other] == lowerASCII(c.To))
}

// mayBeErased reports whether a call to erase the account had started by the given time.
func (a *accounts) mayBeErased(uid uint64, at int64) bool {
	return slices.ContainsFunc([]any{uid, uint64(0), a.names[uid]}, func(key any) bool {
		from, found := a.erasedFrom[key]
		return found && from <= at
	})
}

// isFromUnknownDevice reports whether a call succeeded on a device that has not signed up or signed in.
func (a *accounts) isFromUnknownDevice(c *call) bool {
	needsAccount := c.Dev != Operator && !c.isIntegrationPost() && c.Op != OpVoid
	return needsAccount && c.succeeded() && a.deviceNames[c.Dev] == nil
}

// mayHaveAssignedName reports whether a call may have assigned the name to an account or a user group.
func (a *accounts) mayHaveAssignedName(name string) bool {
	return a.signUps[lowerASCII(name)] != nil || slices.ContainsFunc(a.groupNames, func(c *call) bool {
		return lowerASCII(c.Name) == lowerASCII(name)
	})
}

// unrecordedAccount describes an account that a call's response reveals but that did not sign up in this history. It
// returns "" if there is none.
func (a *accounts) unrecordedAccount(c *call) string {
	switch {
	case (c.signsUp() || c.namesUserGroup()) && c.answer.Code == "E_NAME_TAKEN" && !a.mayHaveAssignedName(c.Name):
		return quote(c.Name)
	case c.succeeded() && c.isAdminOp(AdminRenameUserGroup, AdminDeleteUserGroup) && c.To != "" && !a.mayHaveAssignedName(c.To):
		return quote(c.To)
	case a.isFromUnknownDevice(c):
		return "the owner of device " + quote(c.Dev)
	}
	uids := []uint64{c.answer.UID, c.answer.dmOfSend().lowUID, c.answer.dmOfSend().highUID}
	for _, row := range c.answer.Rows {
		uids = append(uids, row.author)
	}
	for _, uid := range uids {
		if uid != 0 && !a.createdUIDs[uid] {
			return fmt.Sprintf("account %d", uid)
		}
	}
	return ""
}
