package linearizability

import (
	"cmp"
	"slices"
)

// This file models room limits, as specified in docs/reference/limits.md. A history shows neither whether send-rate has
// disabled a limit nor the feature level at which a room was created. The model therefore accepts a rejection only if a
// limit may have been reached, but always accepts a success. The per-day limit is not modelled, because the model has
// no clock.

const codeTooManyRooms = "E_TOO_MANY_ROOMS"

// Indexes into roomLimits.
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
	limitSettingNames = [limitCount]string{"max-rooms", "max-created", "max-joined", "max-added",
		"max-added-person", "max-added-room",
		"max-members", "cluster-rooms", "cluster-memberships"}
	limitDefaults = roomLimits{1000, 10_000, 1000, 100_000, 1000, 500, maxMembers, 100_000, 1_000_000}
)

// roomLimits holds the limits that were set. A zero element means that the default applies.
type roomLimits [limitCount]uint32

func (l *roomLimits) of(place int) int { return int(cmp.Or(l[place], limitDefaults[place])) }

func (l roomLimits) with(name string, n uint64) roomLimits {
	if place := slices.Index(limitSettingNames[:], name); place >= 0 {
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

// setsLimit reports whether o may have set one of the limits with the given indexes, or any limit if there are no
// arguments.
func (o *operation) setsLimit(places ...int) bool {
	name, _, _ := o.setting()
	place := slices.Index(limitSettingNames[:], name)
	return place >= 0 && o.code() == "" && (places == nil || slices.Contains(places, place))
}

// modelsLimit reports whether o was rejected by a room limit in a history that sets limits. Other histories may come
// from an older feature level.
func (o *operation) modelsLimit() bool {
	return o.ans.Code == codeTooManyRooms && o.countsTowardsLimits() && o.in.setsLimits
}

// countsTowardsLimits reports whether o may add a room or a membership.
func (o *operation) countsTowardsLimits() bool {
	return o.creates() || o.joins() || o.verb == RoomUnarchive || o.sendsToGroup()
}

// isRejectedByLimit reports whether the call, which would add acct to its room, was rejected with E_TOO_MANY_ROOMS and
// a limit explains that. For RoomUnarchive, acct is the room's creator.
func (x *roomStep) isRejectedByLimit(acct int32) bool {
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
	have := x.s.limitUsage(caller, acct, x.room.no)
	if x.sp.rooms.warns { // the unmodelled room #parley also counts, and any account may be a member
		have[ofClusterRooms]++
		have[ofJoined]++
		have[ofMemberships] += len(x.s.accounts)
	}
	if x.room.isGroup() { // the new group DM is not in the state yet, but already has members
		have[ofMemberships] += len(x.room.members)
		have[ofAdded] += max(len(x.room.members)-1, 0)
	}
	return slices.ContainsFunc(places, func(place int) bool { return have[place] >= x.s.settings.limits.of(place) })
}

// limitUsage returns the highest possible usage of each limit when caller adds acct to room number no.
func (s *state) limitUsage(caller, acct, no int32) (have [limitCount]int) {
	add := func(place int, counts bool) { have[place] += int(bit(counts)) }
	for r := range s.eachRoom {
		live := r.isActive(s)
		made := r.name != general && r.creator == caller
		add(ofClusterRooms, live)
		add(ofCreated, made)
		add(ofRooms, made && live)
		for _, m := range r.activeMembers(s) {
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
