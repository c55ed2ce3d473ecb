package chatfuzz

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// A workload that draws evenly from all commands spreads them too thinly: no account has two related objects, and
// commands undo each other before any collection grows. Swarm testing (Groce et al., ISSTA 2012) instead runs short
// command sequences (episodes) that each use one to three features (topics) heavily, on one user, room and message. An
// episode omits some of its topics' actions (moves) and favours others. The users keep their state, so later episodes
// build on earlier ones. swarm_topics.go lists the topics.

// SwarmCluster is the swarm's interface to a simulation run.
type SwarmCluster interface {
	SignInCluster
	// VisitFuture sets all wall clocks ahead until the scheduled messages that are due then have been sent, and then
	// corrects the clocks.
	VisitFuture(by time.Duration)
	// TakeRareState reports whether the run has entered a rare state since the last call, and wants a follow-up.
	TakeRareState() bool
}

// topic groups the fuzzer's actions for one chat feature, such as the sidebar or email.
type topic struct {
	name     string
	requires Requirements // the features that a run must have before its clients can use this topic
	// moves are small actions, whose arguments usually name objects that exist.
	moves []func()
	// scenarios are longer scripts that take a user's name. One of them may run at the start of an episode, and a few
	// run after all episodes.
	scenarios []func(name string)
	// stateQueries returns the queries that show the topic's state, so that the model sees effects that no result shows.
	stateQueries func() []replica.Query
	// prepare turns the feature on, and cleanUp undoes settings that would block other topics. Both may be nil.
	prepare, cleanUp func()
}

// swarm combines the actions of all fuzzers. They share one fuzzer, and therefore their users and their pending
// requests.
type swarm struct {
	*episode
	sim     SwarmCluster
	jobs    *jobFuzzer
	signIns *signInFuzzer
}

// SwarmOptions sets how much work RunSwarm does, and where it starts.
type SwarmOptions struct {
	Commands int // approximately
	// FirstTopic is any number, and selects the first episode's main topic. Later episodes take the following topics,
	// so consecutive seeds cover all topics evenly.
	FirstTopic uint64
}

// Every swarm run ends by simulating an account theft (see revocation.go), plus one more for each commandsPerTheft of
// its commands.
const commandsPerTheft = 300

// RunSwarm runs random command sequences (episodes) on a new cluster, each concentrating on a few chat features.
func RunSwarm(cluster SwarmCluster, jobs JobCluster, model *chatmodel.Model, upTo func(n int) int, o SwarmOptions) {
	c := &fuzzer{cluster: cluster, model: model, randIntn: upTo, commandsLeft: o.Commands, serial: 1 << 44,
		names: []string{"Vic", "wen", "xia"}, fuzzesThreads: true, fuzzesErasure: true, awaitsLevel: true,
		feeds: map[string]*feed{}}
	s := &swarm{sim: cluster, jobs: &jobFuzzer{fuzzer: c, cluster: jobs}, signIns: newSignInFuzzer(c, cluster)}
	c.beginSegment("swarm", 0)
	if c.oneIn(4) {
		s.beginAtOldLevel()
	}
	c.requireLevel(chat.NewestLevel)
	s.jobs.resetSettings()
	c.afterRound = s.followUp
	for n := 1; c.commandsLeft > 0 && !cluster.Failed(); n++ {
		c.commandsLeft--
		if c.beginSegment("swarm", n) {
			s.runNthEpisode(n, o.FirstTopic+uint64(n))
		}
	}
	scenarios := max(minScenarios, o.Commands/commandsPerScenario)
	for n := 0; n < scenarios && !cluster.Failed(); n++ {
		if c.beginSegment("swarm story", n) {
			s.runTopicScenario(o.FirstTopic*uint64(scenarios) + uint64(n))
		}
	}
	series := 1 + o.Commands/commandsPerSeries
	for n := 0; n < series && !cluster.Failed(); n++ {
		if c.beginSegment("swarm series", n) {
			s.runFailureSeries(n, o.FirstTopic*uint64(series)+uint64(n))
		}
	}
	for n := 0; n <= o.Commands/commandsPerTheft && !cluster.Failed(); n++ {
		if c.beginSegment("swarm theft", n) && s.createEpisodeTarget() {
			c.stealAccount(s.user)
		}
	}
	s.maybeRunApproval()
	c.beginSegment("end of swarm", 0)
	cluster.SettleSignIns()
	cluster.Settle()
	c.restartAndRead()
}

// After its episodes, a swarm runs one scenario for each commandsPerScenario of its commands, but at least
// minScenarios.
const (
	commandsPerScenario = 100
	minScenarios        = 3
)

// runTopicScenario runs the scenario with the given number, counting across all topics. An episode picks its scenario
// at random, so it would take hundreds of seeds to run them all that way.
func (s *swarm) runTopicScenario(number uint64) {
	if s.episode == nil && !s.createEpisodeTarget() {
		return
	}
	var scenarios []func()
	for _, t := range s.topics() {
		for _, scenario := range t.scenarios {
			scenarios = append(scenarios, func() {
				s.signInUsers()
				s.prepareTopic(t)
				scenario(s.user)
				s.commitRound()
				s.cleanUpTopic(t)
			})
		}
	}
	scenarios[number%uint64(len(scenarios))]()
	s.drainFeeds(s.names...)
}

// beginAtOldLevel creates some state at the previous feature level, which the upgrade has to convert.
func (s *swarm) beginAtOldLevel() {
	c := s.jobs.fuzzer
	c.requireLevel(chat.NewestLevel - 1)
	s.jobs.resetSettings()
	if s.createEpisodeTarget() {
		s.createInitialState(OneMessage)
		s.createInitialState(OneAccount)
	}
}

// runNthEpisode runs the nth episode, a random sequence of commands from up to three topics.
func (s *swarm) runNthEpisode(n int, mainTopic uint64) {
	if !s.createEpisodeTarget() {
		return
	}
	s.varyEpisodeTarget()
	all := s.topics()
	topics := []topic{all[mainTopic%uint64(len(all))]}
	for range pick(s.fuzzer, 0, 1, 1, 2) {
		topics = append(topics, pick(s.fuzzer, all...))
	}
	var moves []func()
	for _, t := range topics {
		s.beginTopic(t)
		moves = append(moves, s.chooseWeightedMoves(t.moves)...)
	}
	moves = append(moves, s.chooseWeightedMoves(s.disruptiveMoves())...)
	variation := commandMutation{oneCommandIn: pick(s.fuzzer, 1, 2, 4)}
	readEvery := pick(s.fuzzer, 1, 3, episodeSteps)
	for i := 0; i < episodeSteps && s.commandsLeft > 0 && !s.cluster.Failed(); i++ {
		if !s.beginSegment("swarm step", n*episodeSteps+i) {
			continue
		}
		// Repeat an action, so that collections grow and shrink by more than one element.
		move := s.withMutations(pick(s.fuzzer, moves...), variation)
		for range pick(s.fuzzer, 0, 0, 0, 0, 0, 1, 1, 3) {
			move()
		}
		s.step(move)
		if s.oneIn(readEvery) {
			s.queryAs(pick(s.fuzzer, s.user, s.eitherUser()), pick(s.fuzzer, pick(s.fuzzer, topics...).stateQueries()...))
		}
	}
	s.beginSegment("end of swarm episode", n)
	s.readBackTopics(topics)
}

// createEpisodeTarget signs the users in, and creates the episode's room and message. It reports whether that succeeded.
func (s *swarm) createEpisodeTarget() bool {
	c := s.jobs.fuzzer
	s.signInUsers()
	if s.episode = c.newEpisode(pick(c, OneAccount, OneRoom)); s.episode == nil {
		return false
	}
	s.jobs.rooms = [2]*chatmodel.Conversation{s.room, s.room}
	s.reopenFeed(s.user)
	return true
}

func (s *swarm) signInUsers() {
	c := s.jobs.fuzzer
	c.signInAll()
	for _, name := range c.names {
		s.signIns.ensureSignedIn(name)
	}
}

func (s *swarm) prepareTopic(t topic) {
	if t.prepare != nil {
		t.prepare()
		s.commitRound()
	}
}

// cleanUpTopic undoes the settings that a topic has changed and that would block other topics.
func (s *swarm) cleanUpTopic(t topic) {
	if t.cleanUp != nil {
		t.cleanUp()
	}
	s.jobs.resetSettings()
	s.resetLimits()
}

func (s *swarm) beginTopic(t topic) {
	s.prepareTopic(t)
	if len(t.scenarios) > 0 && s.oneIn(4) {
		pick(s.fuzzer, t.scenarios...)(s.user)
		s.commitRound()
		s.signInAll()
	}
}

// chooseWeightedMoves chooses a few of the actions, and returns a list in which some of them are repeated. With few
// kinds of actions, many of their sequences occur. The list's length varies little, so that a large topic doesn't
// displace a small one.
func (s *swarm) chooseWeightedMoves(moves []func()) (weighted []func()) {
	const slots = 12
	var chosen []func()
	for range pick(s.fuzzer, 3, 6, slots) {
		chosen = append(chosen, pick(s.fuzzer, moves...))
	}
	for i := range min(slots, 3*len(moves)) {
		weighted = append(weighted, chosen[i%len(chosen)])
	}
	return weighted
}

// disruptiveMoves returns one action that lets time pass, or changes something that every topic's state depends on.
func (s *swarm) disruptiveMoves() []func() {
	name := s.user
	return []func(){pick(s.fuzzer, s.passTime, s.passTime, s.passTime, s.toggleMembership, s.toggleBlock, s.removeAccount,
		s.cleanUpRoom, s.editOrDeleteMessage, s.changeSetting, s.changeSetting,
		func() { s.sendWithAdminRights(chat.Suspend{Name: name}, chat.Resume{Name: name}) },
		func() { s.sendWithAdminRights(chat.SetRole{Name: name, Guest: s.oneIn(2)}) },
		func() { s.sendWithAdminRights(chat.EndDevices{Name: name, All: true}) })}
}

// changeSetting changes a limit or a policy until the end of the episode.
func (s *swarm) changeSetting() {
	changeSettingMove(pick(s.fuzzer, settingValues...)[0])(s.jobs, jobTarget{})
}

// readBackTopics reads back all the state of an episode's topics, often after a server has had to load it from its disk.
func (s *swarm) readBackTopics(topics []topic) {
	s.pendingCommands = append(s.pendingCommands, s.delayedCommands...)
	s.commitRound()
	if s.oneIn(2) {
		s.sim.Await(50*time.Millisecond, func() bool { return false }) // long enough to save the rows
		s.cluster.Restart(s.randIntn(12))
	}
	for _, t := range topics {
		s.queryAs(s.user, t.stateQueries()...)
		s.commitRound()
		s.cleanUpTopic(t)
	}
	s.queryAs(s.names[0], replica.ListActions{Limit: 8}, replica.ListBelongings{Name: s.user})
	s.readEveryWay(s.eitherUser(), s.messageLocation())
	s.drainFeeds(s.names...)
}

// expiryPeriods are the periods after which something in the chat expires, such as a lease, a proof of identity, an
// invite, the right to edit or an idle device. TestEveryLongTimeoutIsAccountedFor compares them with core's constants.
var expiryPeriods = []time.Duration{10 * time.Second, 30 * time.Second, time.Minute, 90 * time.Second, 5 * time.Minute,
	10 * time.Minute, 15 * time.Minute, time.Hour, 2 * time.Hour, day, 7 * day, 30 * day, 90*day + time.Hour, 365 * day}

const day = 24 * time.Hour

// nearExpiryPeriod returns a duration just below or just above one of expiryPeriods.
func (c *fuzzer) nearExpiryPeriod() time.Duration {
	return pick(c, expiryPeriods...) + pick(c, -2*time.Second, 2*time.Second)
}

// passTime lets the servers' short timers fire, or advances time to just before or just after something expires.
func (s *swarm) passTime() {
	s.commitRound()
	if s.oneIn(2) {
		s.cluster.AdvanceTime(s.nearExpiryPeriod())
	} else {
		s.sim.Await(pick[time.Duration](s.fuzzer, 900, 1100, 3100)*time.Millisecond, func() bool { return false })
	}
}

// asEpisodeUser binds actions that take a user's name to the episode's user.
func (s *swarm) asEpisodeUser(moves ...func(name string)) (list []func()) {
	for _, move := range moves {
		list = append(list, func() { move(s.user) })
	}
	return list
}

// ignoringUser adapts scenarios that choose their own users to the signature that a topic needs.
func ignoringUser(scenarios ...func()) (list []func(string)) {
	for _, scenario := range scenarios {
		list = append(list, func(string) { scenario() })
	}
	return list
}

// asSignedInUser is like asEpisodeUser, for actions that need the account to exist.
func (s *swarm) asSignedInUser(moves ...func(name string)) (list []func()) {
	for _, move := range moves {
		list = append(list, func() {
			s.commitRound()
			s.signIns.ensureSignedIn(s.user)
			if s.account(s.user) != nil {
				move(s.user)
				s.signIns.replayProof(s.user)
			}
		})
	}
	return list
}

// onEpisodeTarget binds the actions for background jobs to the episode's user and room.
func (s *swarm) onEpisodeTarget(moves ...jobMove) (list []func()) {
	for _, move := range moves {
		list = append(list, func() { move(s.jobs, jobTarget{s.user, s.room}) })
	}
	return list
}

// fixedQueries returns a topic's stateQueries function for queries that don't depend on the state.
func fixedQueries(list ...replica.Query) func() []replica.Query {
	return func() []replica.Query { return slices.Clone(list) }
}
