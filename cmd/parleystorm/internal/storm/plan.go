//go:build linux && (slow || nightly)

package storm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleystorm/internal/socketbot"
)

// Plan is all that a seed chooses in virtual time.
type Plan struct {
	linkDelay  time.Duration // of a link that is well
	syncTime   time.Duration // of a disk that is well
	purgeAfter time.Duration // a short one keeps the log short, so that servers need snapshots
	logsInputs bool          // servers run with --diary
	ballast    int64         // bytes; 0: 1 MiB
	single     bool          // the cluster starts with one server instead of three
	backups    *backupPlan   // nil: none are scheduled
	rounds     []plannedRound

	damagesBackups bool // see BackupDamagePlan

	// A test may have a script in place of the team and the rounds.
	script      func(*machines) error
	begins      time.Time // zero: firstDate
	scriptLasts time.Duration
}

type plannedRound struct {
	round
	kind       kind
	overlap    *kind         // the second fault, unless that is a kill
	aftershock time.Duration // a server crashes so long after the fault's end, while the cluster recovers; 0: none does
}

// length is how long the faults last together.
func (p Plan) length() (sum time.Duration) {
	for _, r := range p.rounds {
		sum += r.minDuration
	}
	return sum + p.scriptLasts
}

const (
	mostKinds = 4 // of one seed. Few kinds meet more often than many (Groce et al., Swarm Testing, 2012)
	night     = 9 * time.Hour
)

func isDegraded(k kind) bool { return k.name == degradedFault }

// isSeparateRun is true of the kinds that have a cluster of their own instead of a round.
func isSeparateRun(k kind) bool { return isDegraded(k) || k.name == backupDamage }

func findKind(kinds []kind, name string) (k kind, found bool) {
	if i := slices.IndexFunc(kinds, func(k kind) bool { return k.name == name }); i >= 0 {
		return kinds[i], true
	}
	return kind{}, false
}

// DrawPlans returns a seed's runs: one with rounds of faults, one with a degraded majority and one with damaged
// backups, if kinds selects them. backupRounds is the pattern for BackupDamagePlan.
func DrawPlans(seed uint64, kinds Kinds, backupRounds string) (plans []Plan) {
	if slices.ContainsFunc(kinds, func(k kind) bool { return !isSeparateRun(k) }) {
		plans = append(plans, drawPlan(seed, kinds))
	}
	if slices.ContainsFunc(kinds, isDegraded) {
		plans = append(plans, degradedPlan(drawConditions(seed)))
	}
	if hasBackupDamage(seed, kinds) {
		plans = append(plans, BackupDamagePlan(seed, backupRounds))
	}
	return plans
}

// RestingPlan has no faults. Its clients rest for an hour, and each acts about once a minute.
func RestingPlan() Plan {
	rest := kind{fault: fault{name: "rest"}, ownBegin: func(*machines, *round) (func() error, error) {
		return nothingToEnd, nil
	}}
	return Plan{linkDelay: time.Millisecond, syncTime: time.Millisecond, purgeAfter: 30 * time.Second,
		rounds: []plannedRound{{round: round{minDuration: time.Hour}, kind: rest}}}
}

// drawPlan gives each of a few kinds one round or more.
func drawPlan(seed uint64, kinds []kind) Plan {
	random := rand.New(rand.NewPCG(seed, 0))
	p := Plan{
		linkDelay:  between(random, 100*time.Microsecond, 5*time.Millisecond),
		syncTime:   between(random, 100*time.Microsecond, 10*time.Millisecond),
		purgeAfter: between(random, 2*time.Second, 30*time.Second).Round(time.Second),
		logsInputs: random.IntN(10) == 0,
		single:     isSingle(seed, kinds),
	}
	hasContinuousBackup := isContinuous(seed, kinds)
	kinds = slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool {
		return k.name == singleServer || k.name == continuousBackup || (p.single && slices.Contains(needsPeers, k.name))
	})
	isRemove := func(k kind) bool { return k.name == removeFault }
	drawn := slices.DeleteFunc(slices.Clone(kinds), isRemove) // it follows add
	drawn = slices.DeleteFunc(drawn, isSeparateRun)
	drawn = slices.DeleteFunc(drawn, breaksConnections)
	drawn = slices.DeleteFunc(drawn, isProcedure)
	random.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	drawn = drawn[:min(len(drawn), 2+random.IntN(mostKinds-1))]
	for range random.IntN(3) * min(len(drawn), 1) {
		drawn = append(drawn, drawn[random.IntN(len(drawn))])
	}
	grown := false
	for _, k := range drawn {
		if k.name == addFault {
			if grown {
				k = kinds[slices.IndexFunc(kinds, isRemove)]
			}
			grown = !grown
		}
		p.rounds = append(p.rounds, drawRound(random, k))
	}
	if grown {
		remove := kinds[slices.IndexFunc(kinds, isRemove)]
		p.rounds = append(p.rounds, drawRound(random, remove))
	}
	for i := range p.rounds {
		p.rounds[i].drawOverlap(kinds)
	}
	p.addConnectionsRound(seed, kinds)
	p.addProcedures(seed, kinds)
	p.addRareRound(seed, kinds)
	if p.single {
		p.fitToSingle(random, kinds)
	}
	if hasContinuousBackup && p.length() <= longestScheduledRun {
		p.addContinuousBackup(seed)
	}
	return p
}

// addRareRound has seeds take turns at two situations that 30 random draws often miss: replacing a dead server, and a
// bot that is offline long enough to get a backlog and miss clicks.
func (p *Plan) addRareRound(seed uint64, kinds []kind) {
	k, isDue := findKind(kinds, map[uint64]string{7: "replace-dead", 15: "sleep"}[seed%16])
	if !isDue {
		return
	}
	r := plannedRound{kind: k, round: round{minDuration: briskFor, brief: true, pickSeed: seed}}
	if k.target == oneClient {
		r.client = botName
		r.minDuration = briskFor + socketbot.ToldWithin
		r.brief = false
	}
	p.rounds = slices.Insert(p.rounds, 0, r)
}

func drawRound(random *rand.Rand, k kind) plannedRound {
	r := plannedRound{kind: k}
	if random.IntN(4) == 0 {
		r.aftershock = between(random, time.Millisecond, 5*time.Second)
	}
	r.round = round{minDuration: drawLength(random, k.longest), leader: random.IntN(3) > 0, pickSeed: random.Uint64(),
		clientsToo: random.IntN(2) == 0, reset: random.IntN(2) == 0}
	r.brief = r.minDuration < 3*answerWithin
	switch k.target {
	case oneServer:
		r.secondFault = random.IntN(5) == 0
	case someServers:
		r.all = random.IntN(3) == 0
	case oneClient:
		r.client = clientNames()[random.IntN(len(clientNames()))]
	case onePerson:
		r.client = names[random.IntN(len(names))]
	}
	if k.target != oneServer && k.target != theCluster && !r.all {
		r.secondFault = r.pickSeed%5 == 0 // another draw would change the later rounds of existing seeds
	}
	return r
}

// lengths says how many faults of 1,000 last how long. Most are about as long as Parley's timeouts, and
// hours cost the most.
var lengths = []struct {
	share    int
	from, to time.Duration
}{
	{200, time.Millisecond, time.Second},
	{580, time.Second, time.Minute},
	{195, time.Minute, 10 * time.Minute},
	{20, 10 * time.Minute, time.Hour},
	{5, time.Hour, night},
}

// drawLength draws again while the result is above longest, unless that is 0.
func drawLength(random *rand.Rand, longest time.Duration) time.Duration {
	for {
		n := random.IntN(1000)
		i := 0
		for ; n >= lengths[i].share; i++ {
			n -= lengths[i].share
		}
		if d := between(random, lengths[i].from, lengths[i].to); longest == 0 || d <= longest {
			return d
		}
	}
}

// between draws so that each order of magnitude is as likely, and keeps two or three digits.
func between(random *rand.Rand, from, to time.Duration) time.Duration {
	d := float64(from) * math.Pow(float64(to)/float64(from), random.Float64())
	return time.Duration(d).Round(time.Duration(math.Pow(10, math.Floor(math.Log10(d))-1)))
}

// Kinds is a selection of the faults and procedures for virtual time.
type Kinds []kind

// ChooseKinds returns the kinds with these names, or all that are not off. A leading plus adds the names to those,
// and a leading minus removes them.
func ChooseKinds(list string) (Kinds, error) {
	all := allKinds()
	var known []string
	for _, k := range all {
		known = append(known, k.name)
	}
	added, withDefaults := strings.CutPrefix(list, "+")
	added, excludes := strings.CutPrefix(added, "-")
	wanted := strings.FieldsFunc(added, func(r rune) bool { return r == ',' })
	for _, name := range wanted {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("-faults has %q, want some of %s", name, strings.Join(known, ","))
		}
	}
	for i := range all {
		all[i].named = slices.Contains(wanted, all[i].name)
	}
	withDefaults = withDefaults || len(wanted) == 0
	if !withDefaults && slices.Contains(wanted, addFault) != slices.Contains(wanted, removeFault) {
		return nil, fmt.Errorf("-faults needs both %s and %s, or neither: one undoes the other", addFault, removeFault)
	}
	return slices.DeleteFunc(all, func(k kind) bool {
		if excludes {
			return k.off != "" || slices.Contains(wanted, k.name)
		}
		isDefault := withDefaults && k.off == ""
		return !isDefault && !slices.Contains(wanted, k.name)
	}), nil
}
