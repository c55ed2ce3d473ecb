package replica

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/raft"
)

// cluster has so many voters, and a learner for each voter to be replaced; 0: for none. Server n is at
// "hn", with the key {n}.
func cluster(voters int, insteadOf ...raft.ID) *raft.Members {
	c := &raft.Members{Next: 1}
	for i, old := range append(make([]raft.ID, voters), insteadOf...) {
		if i < voters {
			c.Voters = append(c.Voters, c.Next)
		}
		c.Servers = append(c.Servers,
			raft.Server{ID: c.Next, Address: fmt.Sprint("h", i+1), Key: raft.Key{byte(i + 1)}, InsteadOf: old})
		c.Next++
	}
	return c
}

// ticketed adds a ticket for one server, good until 100.
func ticketed(c *raft.Members, insteadOf raft.ID, usedBy ...raft.Key) *raft.Members {
	c.Tickets = append(c.Tickets, raft.Ticket{UntilMs: 100, Uses: 1, InsteadOf: insteadOf, UsedBy: usedBy})
	return c
}

// replacedInPlace has a learner n4 that replaces n3 at the same address.
func replacedInPlace() *raft.Members {
	c := cluster(3, 3)
	c.Servers[3].Address = "h3"
	return c
}

func planned(c *raft.Members) string {
	if c == nil {
		return "nothing to do"
	}
	return fmt.Sprintf("%v, the last instead of %v, %d tickets",
		c, c.Servers[len(c.Servers)-1].InsteadOf, len(c.Tickets))
}

// Each change leads to a configuration, is done already, or is rejected with its reason. The one before
// stays as it was.
func TestRulesOfChanges(t *testing.T) {
	invite := func(hash byte, old raft.ID) Change {
		return Change{Kind: Invite, Ticket: raft.Ticket{Hash: [32]byte{hash}, UntilMs: 200, Uses: 1, InsteadOf: old}}
	}
	join := func(key byte, address string) Change {
		return Change{Kind: Join, Server: raft.Server{Key: raft.Key{key}, Address: address}}
	}
	remove := func(ids ...raft.ID) Change { return Change{Kind: Remove, IDs: ids} }
	crowded := cluster(1)
	for range raft.MaxTickets {
		ticketed(crowded, 0)
	}
	for _, c := range []struct {
		name   string
		from   *raft.Members
		change Change
		dateMs int64
		want   string
	}{
		{"invite", ticketed(cluster(3), 0), invite(1, 0), 99, "2 tickets"},
		{"invite drops what has expired", ticketed(cluster(3), 0), invite(1, 0), 100, " 1 tickets"},
		{"invite drops the oldest of too many", crowded, invite(1, 0), 0, "16 tickets"},
		{"invite again", ticketed(cluster(3), 0), invite(0, 0), 0, "nothing to do"},
		{"invite instead of nobody", cluster(3), invite(1, 4), 0, "n4 is not in the cluster; its servers are n1, n2, n3"},
		{"invite an eighth", cluster(7), invite(1, 0), 0, "at most 7 voters"},
		{"invite instead of the seventh", cluster(7), invite(1, 7), 0, " 1 tickets"},
		{"join", ticketed(cluster(3), 0), join(20, "new"), 99,
			"voters [n1 n2 n3], learners [n4], the last instead of n0"},
		{"join too late", ticketed(cluster(3), 0), join(20, "new"), 100, "this token has expired"},
		{"join without a ticket", cluster(3), join(20, "new"), 0, "is unknown"},
		{"join again, also late", ticketed(cluster(3, 0), 0, raft.Key{4}), join(4, "h4"), 100, "nothing to do"},
		{"join again as a voter", ticketed(cluster(3), 0, raft.Key{3}), join(3, "h3"), 0, "has been used"},
		{"join again after the removal", ticketed(withoutServers(cluster(3, 0), 4), 0, raft.Key{4}),
			join(4, "h4"), 0, "has been used"},
		{"join with another's token", ticketed(cluster(3, 0), 0, raft.Key{4}), join(20, "new"), 0, "has been used"},
		{"join with a second token", ticketed(cluster(3, 0), 0), join(4, "h4"), 0, "has already joined as n4"},
		{"join at a member's address", ticketed(cluster(3), 0), join(20, "h2"), 0, "n2 already has the address h2"},
		{"join at the address of the replaced", ticketed(cluster(3), 2), join(20, "h2"), 0,
			"learners [n4], the last instead of n2"},
		{"join at a member's address in capitals", ticketed(cluster(3), 0), join(20, "H2"), 0, "n2 already has the address H2"},
		{"join at the address of a replacement", ticketed(replacedInPlace(), 3), join(20, "h3"), 0,
			"parleyd members remove n4"},
		{"join there with a plain token", ticketed(replacedInPlace(), 0), join(20, "h3"), 0,
			"parleyd members remove n4"},
		{"join there after its removal", ticketed(withoutServers(replacedInPlace(), 4), 3), join(20, "h3"), 0,
			"learners [n5], the last instead of n3"},
		{"join there instead of it", ticketed(replacedInPlace(), 4), join(20, "h3"), 0,
			"learners [n5], the last instead of n3"},
		{"join instead of a learner at another's address", ticketed(cluster(3, 3), 4), join(20, "h2"), 0,
			"n2 already has the address h2"},
		{"join instead of a learner", ticketed(cluster(3, 2), 4), join(20, "new"), 0,
			"learners [n5], the last instead of n2"},
		{"join instead of one that has gone", ticketed(withoutServers(cluster(3), 3), 3), join(20, "new"), 0,
			"learners [n4], the last instead of n0"},
		{"join as the tenth", ticketed(cluster(7, 0, 0), 1), join(20, "new"), 0, "at most 9 servers"},
		{"remove", cluster(3, 0), remove(1, 4), 0, "voters [n2 n3], the last"},
		{"remove again", withoutServers(cluster(3), 3), remove(3), 0, "nothing to do"},
		{"remove a stranger", cluster(3), remove(3, 4), 0, "n4 is not in the cluster"},
		{"remove n0", cluster(3), remove(0), 0, "n0 is not in the cluster"},
		{"remove all voters", cluster(2, 0), remove(1, 2), 0, "no voter would be left"},
		{"a kind of a later version", cluster(3), Change{Kind: 99}, 0, "upgrade it"},
	} {
		before := string(c.from.Encode())
		to, got := c.change.nextConfiguration(c.from, c.dateMs)
		if got == "" {
			got = planned(to)
		}
		if !strings.Contains(got, c.want) || (to != nil && to.Check() != nil) || string(c.from.Encode()) != before {
			t.Errorf("%s: %q after %v, want %q", c.name, got, c.from, c.want)
		}
	}
}

// Learners get their votes one in for one out, or so that the number of voters becomes odd.
func TestRulesOfPromotion(t *testing.T) {
	for _, c := range []struct {
		from  *raft.Members
		ready []raft.ID
		want  string
	}{
		{cluster(1, 0, 0), []raft.ID{3}, "nothing to do"},
		{cluster(1, 0, 0, 0), []raft.ID{2, 3, 4}, "voters [n1 n2 n3], learners [n4],"},
		{cluster(2, 0, 0), []raft.ID{3, 4}, "voters [n1 n2 n3], learners [n4],"},
		{cluster(3, 0, 1), []raft.ID{4, 5}, "voters [n2 n3 n5], learners [n4],"},
		{cluster(1, 1), []raft.ID{2}, "voters [n2], the last"},
		{withoutServers(cluster(3, 3), 3), []raft.ID{4}, "voters [n1 n2 n4], the last"},
		{cluster(7, 0, 0), []raft.ID{8, 9}, "nothing to do"},
	} {
		if got := planned(planPromotion(c.from, c.ready)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%v with %v ready: %q, want %q", c.from, c.ready, got, c.want)
		}
	}
}

// However a server goes, no token from before lets anybody in. Who has joined with one can still ask again.
func TestRemovalEndsUnusedTokens(t *testing.T) {
	from := ticketed(cluster(3, 3, 0), 4)
	from.Tickets = append(from.Tickets, raft.Ticket{Hash: [32]byte{1}, UntilMs: 100, Uses: 2, UsedBy: []raft.Key{{5}}})
	removed, _ := planRemove(from, []raft.ID{3})
	madeWay, _ := planJoin(from, [32]byte{}, raft.Server{Key: raft.Key{6}, Address: "h6"}, 0)
	for name, c := range map[string]*raft.Members{
		"nobody goes": from, "removed": removed, "a voter is replaced": planPromotion(from, []raft.ID{4}),
		"a learner is replaced": madeWay,
	} {
		if _, why := planJoin(
			c, [32]byte{1}, raft.Server{Key: raft.Key{20}, Address: "new"}, 0,
		); strings.Contains(why, "was revoked when") == (c == from) {
			t.Errorf("%s: a newcomer is told %q", name, why)
		}
		if to, why := planJoin(c, [32]byte{1}, from.Server(5), 0); to != nil || why != "" {
			t.Errorf("%s: n5 asks again, and is told %q", name, why)
		}
	}
}

// Capitals and a final dot do not make another address.
func TestSameAddress(t *testing.T) {
	for other, want := range map[string]bool{
		"Chat.Example:1": true, "chat.example.:1": true, "chat.example:2": false, "chat:1": false,
	} {
		if SameAddress("chat.example:1", other) != want {
			t.Errorf("%s: want %t", other, want)
		}
	}
}
