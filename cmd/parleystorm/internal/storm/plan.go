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

// Plan holds everything that a seed determines about a run in virtual time.
type Plan struct {
	linkDelay      time.Duration // one-way delay of a healthy link
	syncTime       time.Duration // duration of a sync on a healthy disk
	purgeAfter     time.Duration // a short delay compacts the log, so that servers need snapshots
	logsInputs     bool          // servers run with --diary
	ballastBytes   int64         // bytes; 0: 1 MiB
	isSingleServer bool          // the cluster starts with one server instead of three
	backups        *backupPlan   // nil: none are scheduled
	rounds         []plannedRound

	damagesBackups bool // see BackupDamagePlan

	// script, if set, runs instead of the users' workload and the rounds.
	script         func(*virtualCluster) error
	startTime      time.Time // zero: firstDate
	scriptDuration time.Duration
}

type plannedRound struct {
	round
	kind             faultKind
	overlappingFault *faultKind    // the second fault; nil if there is none or it is a kill
	crashAfterEnd    time.Duration // if not 0, a server crashes this long after the fault ends
}

// totalDuration returns the total duration of the plan's faults and script.
func (p Plan) totalDuration() (sum time.Duration) {
	for _, r := range p.rounds {
		sum += r.minDuration
	}
	return sum + p.scriptDuration
}

const (
	maxKindsPerSeed = 4 // with few kinds, each pair occurs more often (Groce et al., Swarm Testing, 2012)
	longestFault    = 9 * time.Hour
)

func isDegraded(k faultKind) bool { return k.name == degradedFault }

// isSeparateRun reports whether a kind runs on its own cluster instead of as a round.
func isSeparateRun(k faultKind) bool { return isDegraded(k) || k.name == backupDamage }

func findKind(kinds []faultKind, name string) (k faultKind, found bool) {
	if i := slices.IndexFunc(kinds, func(k faultKind) bool { return k.name == name }); i >= 0 {
		return kinds[i], true
	}
	return faultKind{}, false
}

// DrawPlans returns a seed's runs: one with rounds of faults, one with a degraded majority and one with damaged
// backups, if kinds selects them. backupRounds is the pattern for BackupDamagePlan.
func DrawPlans(seed uint64, kinds Kinds, backupRounds string) (plans []Plan) {
	if slices.ContainsFunc(kinds, func(k faultKind) bool { return !isSeparateRun(k) }) {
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

// RestingPlan returns a plan without faults, in which each client acts about once a minute for an hour.
func RestingPlan() Plan {
	rest := faultKind{fault: fault{name: "rest"}, beginVirtual: func(*virtualCluster, *round) (func() error, error) {
		return noCleanup, nil
	}}
	return Plan{linkDelay: time.Millisecond, syncTime: time.Millisecond, purgeAfter: 30 * time.Second,
		rounds: []plannedRound{{round: round{minDuration: time.Hour}, kind: rest}}}
}

// drawPlan picks a few kinds of fault at random, and returns a plan with at least one round of each.
func drawPlan(seed uint64, kinds []faultKind) Plan {
	random := rand.New(rand.NewPCG(seed, 0))
	p := Plan{
		linkDelay:      between(random, 100*time.Microsecond, 5*time.Millisecond),
		syncTime:       between(random, 100*time.Microsecond, 10*time.Millisecond),
		purgeAfter:     between(random, 2*time.Second, 30*time.Second).Round(time.Second),
		logsInputs:     random.IntN(10) == 0,
		isSingleServer: isSingleServerSeed(seed, kinds),
	}
	hasContinuousBackup := isContinuous(seed, kinds)
	kinds = slices.DeleteFunc(slices.Clone(kinds), func(k faultKind) bool {
		return k.name == singleServer || k.name == continuousBackup || (p.isSingleServer && slices.Contains(needsPeers, k.name))
	})
	isRemove := func(k faultKind) bool { return k.name == removeFault }
	drawn := slices.DeleteFunc(slices.Clone(kinds), isRemove) // a removal only follows an addition
	drawn = slices.DeleteFunc(drawn, isSeparateRun)
	drawn = slices.DeleteFunc(drawn, breaksConnections)
	drawn = slices.DeleteFunc(drawn, isProcedure)
	random.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	drawn = drawn[:min(len(drawn), 2+random.IntN(maxKindsPerSeed-1))]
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
		p.rounds[i].drawOverlappingFault(kinds)
	}
	p.addConnectionsRound(seed, kinds)
	p.addProcedures(seed, kinds)
	p.addRareRound(seed, kinds)
	if p.isSingleServer {
		p.adaptToSingleServer(random, kinds)
	}
	if hasContinuousBackup && p.totalDuration() <= longestScheduledRun {
		p.addContinuousBackup(seed)
	}
	return p
}

// addRareRound adds, in some seeds, one of two situations that 30 random plans often miss: replacing a dead server, or
// a bot that is offline long enough to get a backlog and miss clicks.
func (p *Plan) addRareRound(seed uint64, kinds []faultKind) {
	k, isDue := findKind(kinds, map[uint64]string{7: "replace-dead", 15: "sleep"}[seed%16])
	if !isDue {
		return
	}
	r := plannedRound{kind: k, round: round{minDuration: activePaceFor, endsOnTime: true, pickSeed: seed}}
	if k.target == oneClient {
		r.victimClient = botName
		r.minDuration = activePaceFor + socketbot.ToldWithin
		r.endsOnTime = false
	}
	p.rounds = slices.Insert(p.rounds, 0, r)
}

func drawRound(random *rand.Rand, k faultKind) plannedRound {
	r := plannedRound{kind: k}
	if random.IntN(4) == 0 {
		r.crashAfterEnd = between(random, time.Millisecond, 5*time.Second)
	}
	r.round = round{minDuration: drawFaultDuration(random, k.maxDuration), targetsLeader: random.IntN(3) > 0,
		pickSeed:       random.Uint64(),
		affectsClients: random.IntN(2) == 0, resetsConnections: random.IntN(2) == 0}
	r.endsOnTime = r.minDuration < 3*answerWithin
	switch k.target {
	case oneServer:
		r.secondFault = random.IntN(5) == 0
	case someServers:
		r.hitsAllServers = random.IntN(3) == 0
	case oneClient:
		r.victimClient = clientNames()[random.IntN(len(clientNames()))]
	case onePerson:
		r.victimClient = names[random.IntN(len(names))]
	}
	if k.target != oneServer && k.target != theCluster && !r.hitsAllServers {
		r.secondFault = r.pickSeed%5 == 0 // another draw would change the later rounds of existing seeds
	}
	return r
}

// faultDurations is the distribution of fault durations, in shares of 1,000. Most faults last about as long as Parley's
// timeouts. Faults of hours are rare, because they cost the most CPU time.
var faultDurations = []struct {
	share    int
	from, to time.Duration
}{
	{200, time.Millisecond, time.Second},
	{580, time.Second, time.Minute},
	{195, time.Minute, 10 * time.Minute},
	{20, 10 * time.Minute, time.Hour},
	{5, time.Hour, longestFault},
}

// drawFaultDuration returns a random fault duration of at most longest, or of any length if longest is 0.
func drawFaultDuration(random *rand.Rand, longest time.Duration) time.Duration {
	for {
		n := random.IntN(1000)
		i := 0
		for ; n >= faultDurations[i].share; i++ {
			n -= faultDurations[i].share
		}
		if d := between(random, faultDurations[i].from, faultDurations[i].to); longest == 0 || d <= longest {
			return d
		}
	}
}

// between returns a log-uniform random duration in a range, rounded to two or three significant digits.
func between(random *rand.Rand, from, to time.Duration) time.Duration {
	d := float64(from) * math.Pow(float64(to)/float64(from), random.Float64())
	return time.Duration(d).Round(time.Duration(math.Pow(10, math.Floor(math.Log10(d))-1)))
}

// Kinds is a selection of the faults and procedures for virtual time.
type Kinds []faultKind

// ChooseKinds returns the kinds in a comma-separated list of names, or the default kinds if the list is empty. A
// leading plus adds the names to the defaults, and a leading minus removes them.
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
		all[i].isNamedInFlag = slices.Contains(wanted, all[i].name)
	}
	withDefaults = withDefaults || len(wanted) == 0
	if !withDefaults && slices.Contains(wanted, addFault) != slices.Contains(wanted, removeFault) {
		return nil, fmt.Errorf("-faults needs both %s and %s, or neither: one undoes the other", addFault, removeFault)
	}
	return slices.DeleteFunc(all, func(k faultKind) bool {
		if excludes {
			return k.disabledForBug != "" || slices.Contains(wanted, k.name)
		}
		isDefault := withDefaults && k.disabledForBug == ""
		return !isDefault && !slices.Contains(wanted, k.name)
	}), nil
}
