package chatfuzz

import (
	"slices"
	"time"

	"parley/core/chat"
)

// followUp runs after each round of the swarm. If the round has entered a rare state, followUp restarts a server or
// signs the sender out before the next command can replace that state.
func (s *swarm) followUp(round []Request) {
	c := s.jobs.fuzzer
	if !s.sim.TakeRareState() {
		return
	}
	c.afterRound = nil // a follow-up has rounds of its own
	defer func() { c.afterRound = s.followUp }()
	switch c.randIntn(4) {
	case 0:
		s.signOutSender(round)
	case 1: // the server replays the state from its log
		c.cluster.Restart(c.randIntn(12))
	default:
		s.sim.Await(50*time.Millisecond, func() bool { return false }) // the swarm's plan saves rows after 20 ms
		c.cluster.Restart(c.randIntn(12))
	}
	for _, name := range c.names {
		if c.feeds[name] != nil {
			c.reopenFeed(name)
		}
	}
}

// signOutSender signs out the account that sent a round's last command, lets the servers' short timers fire, and signs
// the users in again.
func (s *swarm) signOutSender(round []Request) {
	c := s.jobs.fuzzer
	for _, o := range slices.Backward(round) {
		if d := c.model.Device(o.Device); d != nil {
			c.commitAsOperator(chat.EndDevices{Name: d.Account.Name, All: true})
			s.sim.Await(1100*time.Millisecond, func() bool { return false })
			s.signInUsers()
			return
		}
	}
}
