package importer

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/testing/tier"
)

var seeds = flag.Int("seeds", tier.Size(15, 300), "how many random exports to import")

// randomExport draws from so few names, ids and times that they collide in every way.
func randomExport(r *rand.Rand) export {
	one := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	list := func(most int, item func(i int) string) string {
		items := make([]string, r.IntN(most+1))
		for i := range items {
			items[i] = item(i)
		}
		return "[" + strings.Join(items, ",") + "]"
	}
	user := func(int) string {
		return one(`"U0"`, `"U1"`, `"U1"`, `"U2"`, `"U2"`, `"U3"`, `"U4"`, `"USLACKBOT"`, `""`)
	}
	ts := func() string { return fmt.Sprintf(`"%d.0"`, r.IntN(9)) }
	x := export{"__uploads/F1/a": "a", "users.json": list(6, func(i int) string {
		return fmt.Sprintf(`{"id":"U%d","name":%q%s}`, i, one("ada", "Ada", "ada-2", "_ada", "system", "李", "", "bob"),
			one("", "", "", `,"deleted":true`, `,"is_bot":true`, `,"is_restricted":true`,
				`,"parley":{"kind":"member","suspended":true}`, `,"parley":{"kind":"system"}`))
	})}
	for _, name := range []string{"channels", "groups", "dms", "mpims"} {
		x[name+".json"] = list(3, func(i int) string {
			id := fmt.Sprint(name, i)
			x[id+"/1970-01-01.json"] = list(6, func(int) string {
				return fmt.Sprintf(`{"ts":%s,"user":%s,"text":%q%s%s}`, ts(), user(0),
					one("hi <@U1> <#channels0>", "", strings.Repeat("<@U2> ", 50)), one("", `,"thread_ts":`+ts()),
					one("", "", `,"subtype":"tombstone"`, `,"subtype":"thread_broadcast"`,
						`,"bot_id":"B1"`, `,"pinned_to":["C"]`, `,"files":[{"id":"F1"},{"id":"F1"},{}]`,
						`,"reactions":[{"name":"a b","users":`+list(3, user)+`}]`, `,"parley":{"notice":true}`,
						`,"parley":{"deleted":true,"quote":`+ts()+`}`))
			})
			return fmt.Sprintf(`{"id":%q,"name":%q,"creator":%s,"members":%s%s}`,
				id, one("general", "General", "lunch", "_lunch", "lunch-slack", "parley", "", "dm-ada-2"),
				user(0), one(list(2, user), list(5, user), "null"),
				one("", "", `,"is_archived":true`, `,"is_archived":true,"parley":{}`))
		})
	}
	return x
}

// The cluster takes all of any export, and kills make no difference.
func TestRandomExports(t *testing.T) {
	tier.Again(t, "sweeps")
	for seed := range *seeds {
		r := rand.New(rand.NewPCG(uint64(seed), 0))
		x := randomExport(r)
		undisturbed := inUse(t)
		killed := inUse(t)
		want, err := undisturbed.try(x, Options{})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		var got *Report
		err = errKilled
		for runs := 0; errors.Is(err, errKilled); runs++ {
			killed.stepsLeft = r.IntN(12) + runs // each run repeats the uploads of its first batch
			got, err = killed.try(x, Options{})
		}
		if err != nil {
			t.Fatalf("seed %d, after kills: %v", seed, err)
		}
		got.Already = 0
		got.Changes = want.Changes
		if diff := cmp.Diff(want, got) + cmp.Diff(undisturbed.shown(), killed.shown()); diff != "" {
			t.Fatalf("seed %d:\n%s", seed, diff)
		}
	}
}
