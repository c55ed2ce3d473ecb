package linearizability

import (
	"cmp"
	"slices"
)

// The limits of rooms, written from docs/reference/limits.md. A history does not say whether send-rate has turned one
// off, nor at which feature level a room was made. So a refusal needs a limit that may be reached, and a success needs
// nothing. The daily limit is outside the specification, which has no clock.

const codeTooManyRooms = "E_TOO_MANY_ROOMS"

// The places of the limits in roomLimits.
const (
	ofRooms = iota
	ofCreated
	ofJoined
	ofAdded
	ofAddedPerson
	ofAddedRoom
	ofMembers
	ofClusterRooms
	ofMemberships
	limitCount
)

var (
	limitNames = [limitCount]string{"max-rooms", "max-created", "max-joined", "max-added",
		"max-added-person", "max-added-room",
		"max-members", "cluster-rooms", "cluster-memberships"}
	limitDefaults = roomLimits{1000, 10_000, 1000, 100_000, 1000, 500, maxMembers, 100_000, 1_000_000}
)

// roomLimits are the values that were set; 0: the default.
type roomLimits [limitCount]uint32

func (l *roomLimits) of(place int) int { return int(cmp.Or(l[place], limitDefaults[place])) }

func (l roomLimits) with(name string, n uint64) roomLimits {
	if place := slices.Index(limitNames[:], name); place >= 0 {
		l[place] = uint32(n)
	}
	return l
}

func (l *roomLimits) addTo(k key) key {
	for place, n := range l {
		if n != 0 {
			k = k.with(uint64(place)<<32 | uint64(n))
		}
	}
	return k
}

// setsLimit says that o may have set one of these limits, or any if none is given.
func (o *operation) setsLimit(places ...int) bool {
	name, _, _ := o.setting()
	place := slices.Index(limitNames[:], name)
	return place >= 0 && o.code() == "" && (places == nil || slices.Contains(places, place))
}

// modelsLimit says that o was refused by a limit, in a history that sets limits. Other histories may be
// of an older level.
func (o *operation) modelsLimit() bool {
	return o.ans.Code == codeTooManyRooms && o.takesPlace() && o.in.setsLimits
}

// takesPlace says that o may add a room or a membership, which the limits count.
func (o *operation) takesPlace() bool {
	return o.creates() || o.joins() || o.verb == RoomUnarchive || o.sendsToGroup()
}

// refusedByLimit says that the call was refused for putting acct into its room, and that a limit explains it. For an
// unarchive, acct is the creator.
func (x *roomStep) refusedByLimit(acct int32) bool {
	if x.st.code() != codeTooManyRooms {
		return false
	}
	places := []int{ofMemberships, ofAdded, ofAddedPerson, ofAddedRoom}
	caller := x.me.account
	switch {
	case x.st.verb == RoomUnarchive:
		places = []int{ofRooms, ofClusterRooms}
		caller = acct
	case acct != caller:
	case x.st.joins():
		places = []int{ofMemberships, ofJoined}
	default:
		places = []int{ofMemberships, ofJoined, ofRooms, ofCreated, ofClusterRooms}
	}
	have := x.s.countFor(caller, acct, x.room.no)
	if x.sp.rooms.warns { // the warningRoom counts, and anybody may be in it
		have[ofClusterRooms]++
		have[ofJoined]++
		have[ofMemberships] += len(x.s.accounts)
	}
	if x.room.isGroup() { // it is not in the state yet, and has its first people
		have[ofMemberships] += len(x.room.members)
		have[ofAdded] += max(len(x.room.members)-1, 0)
	}
	return slices.ContainsFunc(places, func(place int) bool { return have[place] >= x.s.settings.limits.of(place) })
}

// countFor counts what may stand against each limit when caller puts acct into the room with that number.
func (s *state) countFor(caller, acct, no int32) (have [limitCount]int) {
	add := func(place int, counts bool) { have[place] += int(bit(counts)) }
	for r := range s.eachRoom {
		live := r.isLive(s)
		made := r.name != general && r.creator == caller
		add(ofClusterRooms, live)
		add(ofCreated, made)
		add(ofRooms, made && live)
		for _, m := range r.living(s) {
			invited := m.invited && m.inviter == caller
			add(ofMemberships, true)
			add(ofJoined, live && m.account == caller && (!m.invited || r.hasMessageOf(m)))
			add(ofAdded, invited)
			add(ofAddedPerson, invited && m.account == acct)
			add(ofAddedRoom, invited && r.no == no)
		}
	}
	return have
}
