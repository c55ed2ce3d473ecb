package released

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// Everybody in a release's data reads the same right after the first start and after the upgrade's sweep and purge.
func TestUpgradeErasesNothingReadable(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		for i := range s.Dirs {
			s.start(i, today, "--purge-after", "100ms")
		}
		s.level(today, 3)
		conversations := []string{"ada", "bob", "cleo", "dan"}
		if r.Level >= chat.Rooms {
			conversations = append(conversations, "#general", "#ops", "#secret", "#old:25")
		}
		readAll := func() (all string) {
			for _, home := range []string{"home-ada", "home-bob", "home-cleo"} {
				for _, with := range conversations {
					all += s.storedPerson(dir, home).try("history", with, "--limit", "0").Stdout
				}
			}
			return all
		}
		s.storedPerson(dir, "home-ada").parley("outbox", "retry")
		before := readAll()
		realnettest.Until(t, "the upgrade", func() bool { // it is refused until all servers have been heard
			level, _ := operator.UpgradeCluster(t.Context(), s.Dirs[0])
			return level >= uint32(chat.Teams)
		})
		for i := range s.Dirs {
			s.awaitPurge(i)
		}
		if after := readAll(); after != before || strings.Count(before, "\n") < 40 {
			t.Errorf("before the upgrade people read\n%s\nand now\n%s", before, after)
		}
	})
}

func (s *servers) awaitPurge(i int) {
	keys, err := realnet.ReadKeys(s.Dirs[i])
	if err != nil {
		s.t.Fatal(err)
	}
	realnettest.Until(s.t, "the sweep and the purge", func() bool {
		st, _ := keys.AskStatus(s.t.Context(), s.Addresses[i]) // without an answer it is asked again
		e := st.GetErasure()
		return st.GetLevel() >= uint32(chat.Teams) && e != nil && !e.Blanking && e.Purged == e.Last
	})
}
