package importer

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// server models a Mattermost server whose users and private channels are renamed, deleted and replaced. It knows the
// IDs that exports leave out.
type server struct {
	*rand.Rand
	users, channels []*named
	posts           []serverPost
	second          int
}

type named struct {
	id, name     string
	exportedName string // in the last export that had it
	isDeleted    bool
	members      map[string]bool // of a channel, by ID
}

type serverPost struct {
	in, by *named
	ms     int
	text   string // starts with the IDs of the channel and the author
}

func living(list []*named) []*named {
	return slices.DeleteFunc(slices.Clone(list), func(n *named) bool { return n.isDeleted })
}

func (s *server) pick(list []*named) *named {
	list = living(list)
	return list[s.IntN(len(list))]
}

// change creates, renames or deletes a user or channel. There are so few names that they are often reused.
func (s *server) change(list *[]*named, prefix string) {
	name := fmt.Sprint(prefix, s.IntN(5))
	switch choice := s.IntN(4); {
	case slices.ContainsFunc(living(*list), func(n *named) bool { return n.name == name }):
	case len(living(*list)) < 3 || choice == 0:
		*list = append(*list, &named{id: fmt.Sprint("id", len(*list)), name: name, members: map[string]bool{}})
	case choice == 1:
		s.pick(*list).isDeleted = true
	default:
		s.pick(*list).name = name
	}
}

func (s *server) live() {
	s.second++
	for n := 0; n < 3 || len(s.users) < 3 || len(s.channels) < 3; n++ {
		s.change(&s.users, "user")
		s.change(&s.channels, "acme/channel")
	}
	for range 3 {
		in := s.pick(s.channels)
		who := s.pick(s.users)
		in.members[who.id] = !in.members[who.id]
	}
	s.posts = slices.DeleteFunc(s.posts, func(p serverPost) bool { return p.in.isDeleted || p.by.isDeleted || s.IntN(8) == 0 })
	for n := range 6 {
		p := serverPost{in: s.pick(s.channels), by: s.pick(s.users), ms: s.second*1000 - 10 + n}
		if n > 0 && s.IntN(3) == 0 { // a script posts again in the same millisecond
			p = s.posts[len(s.posts)-1]
		}
		p.text = fmt.Sprint(p.in.id, " ", p.by.id, " ", s.second, "-", n)
		s.posts = append(s.posts, p)
	}
	s.Shuffle(len(s.posts), func(i, j int) { s.posts[i], s.posts[j] = s.posts[j], s.posts[i] })
}

// export returns the export, and the true answers to any questions about it.
func (s *server) export() (lines bulk, answers Options) {
	lines = bulkAt(s.second, bulkTeam("acme", true))
	for _, in := range living(s.channels) {
		lines = append(lines, bulkChannel(in.name, "P"))
	}
	for _, who := range living(s.users) {
		memberships := []string{"acme/town-square"}
		for _, in := range living(s.channels) {
			if in.members[who.id] {
				memberships = append(memberships, in.name)
			}
		}
		lines = append(lines, bulkUser(who.name, who.id, memberships...))
	}
	for _, p := range s.posts {
		lines = append(lines, bulkPost(p.in.name, p.by.name, p.ms, p.text))
	}
	for _, n := range slices.Concat(s.users, s.channels) {
		switch {
		case n.exportedName == "":
		case n.isDeleted:
			answers.Removed = append(answers.Removed, n.exportedName)
		default:
			answers.Renamed = append(answers.Renamed, Rename{n.name, n.exportedName})
		}
		if !n.isDeleted {
			n.exportedName = n.name
		}
	}
	return lines, answers
}

// check fails if a post is missing, repeated, misattributed, in another channel's room, or readable by a stranger.
func (s *server) check(t *testing.T, c *cluster) {
	t.Helper()
	all := c.s.Exportable()
	ids := map[chat.UID]string{}
	for _, a := range all.Accounts {
		ids[a.UID] = a.DisplayName
	}
	copies := map[string]int{}
	for _, room := range all.Conversations {
		if room.Last < room.First {
			continue
		}
		messages, _ := c.s.ReadMessages(room.ID, room.First, room.Last, c.fetch)
		for _, m := range messages {
			copies[m.Body]++
			words := strings.Fields(m.Body)
			in := s.channels[slices.IndexFunc(s.channels, func(n *named) bool { return n.id == words[0] })]
			// A renamed channel that has lost all its posts looks deleted, so its old room keeps its members.
			stillExists := slices.ContainsFunc(s.posts, func(p serverPost) bool { return p.text == m.Body })
			hasStranger := stillExists && slices.ContainsFunc(room.Members, func(uid chat.UID) bool { return !in.members[ids[uid]] })
			isMixed := !strings.HasPrefix(messages[0].Body, in.id+" ")
			if hasStranger || isMixed || ids[m.Author] != words[1] {
				t.Fatalf("%q is wrong in %s:\n%s", m.Body, room.Name, c.shown())
			}
		}
	}
	for _, p := range s.posts {
		if copies[p.text] != 1 {
			t.Fatalf("there are %d copies of %q:\n%s", copies[p.text], p.text, c.shown())
		}
	}
}

// Through any renames, deletions and interruptions, an import either does the right thing or asks.
func TestRandomMattermostHistories(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := &server{Rand: rand.New(rand.NewPCG(seed, 1))}
			c := newCluster(t)
			for range 4 {
				s.live()
				lines, answers := s.export()
				var o Options
				if _, err := c.tryBulk((*Export).DryRun, lines, o); err != nil {
					c.stops(lines, o, "have changed since the earlier import")
					o = answers
				}
				c.stepsLeft = s.IntN(40)
				if _, err := c.tryBulk((*Export).Import, lines, o); err != nil && !errors.Is(err, errKilled) {
					t.Fatal(err)
				}
				c.stepsLeft = -1
				c.importsBulk(lines, o)
				s.check(t, c)
			}
		})
	}
}
