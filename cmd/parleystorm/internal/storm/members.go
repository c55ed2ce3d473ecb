//go:build linux

package storm

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"parley/core/raft"
	"parley/realnet"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// The test changes the membership as an operator would, with the commands in docs/operating/servers.md.

// members returns the cluster's servers, excluding those that are removed or being removed.
func (s *storm) members() []*server {
	return slices.DeleteFunc(slices.Clone(s.servers), func(v *server) bool { return v.isRemoved })
}

// newServer allocates a directory and addresses for a server. Servers join one at a time, so their IDs are sequential.
func (s *storm) newServer() (*server, error) {
	v := &server{id: raft.ID(len(s.servers) + 1), number: len(s.servers) + 1}
	v.dir = filepath.Join(s.dir, v.String())
	if err := s.assignAddresses(v); err != nil {
		return nil, err
	}
	s.servers = append(s.servers, v)
	return v, nil
}

// openInitArgs returns the arguments that initialise a cluster without passwords or rate limits.
func openInitArgs(first *server) []string {
	return []string{"init", "--advertise", first.advertised,
		"--auth", "open", "--registration", "open", "--login-policy", "exclusive", "--send-rate", "0",
		"--max-queue", "1000000"}
}

// bootstrap creates a cluster of three servers, or of one if s.hasOneServer is set. begin returns the arguments that
// create the first server.
func (s *storm) bootstrap(begin func(first *server) []string) error {
	first, err := s.newServer()
	if err != nil {
		return err
	}
	_, err = s.parleydAt(first, "", append(begin(first), "--data", first.dir, "--listen", first.listen)...)
	if err != nil {
		return err
	}
	if err := s.start(first); err != nil {
		return err
	}
	if _, err := s.leader(); err != nil || s.hasOneServer {
		return err
	}
	for range 2 {
		if err := s.join(first, nil); err != nil {
			return err
		}
	}
	return s.awaitMembers()
}

// These exit codes indicate a bug: a Go runtime panic, and EX_SOFTWARE. The commands that operate runs never use either
// deliberately. Don't pass it parleyd status, which exits with 2 if there is no quorum.
const (
	parleydPanic = 2
	parleydBug   = 70
)

// operate runs a parleyd command on a server's data directory. It retries until the command succeeds, because a server
// on a busy machine may appear to be down. With noRetries, the first error fails the run.
func (s *storm) operate(at *server, stdin string, args ...string) (stdout string, err error) {
	err = s.await("parleyd "+args[0]+" to work", func() (err error) {
		stdout, err = s.parleydAt(at, stdin, slices.Concat(args, []string{"--data", at.dir})...)
		if code := exitCodeOf(err); code == parleydPanic || code == parleydBug || (err != nil && s.noRetries) {
			s.fail(err)
		}
		return err
	})
	return stdout, err
}

// join starts a new server with a token from member. If old is not nil, the new server replaces it.
func (s *storm) join(member, old *server) error {
	invite := []string{"invite", "server"}
	if old != nil {
		old.isRemoved = true
		invite = append(invite, "--instead-of", old.String())
	}
	token, err := s.operate(member, "", invite...)
	if err != nil {
		return err
	}
	v, err := s.newServer()
	if err != nil {
		return err
	}
	if _, err := s.operate(
		v, token, "join", "--no-serve", "--listen", v.listen, "--advertise", v.advertised,
	); err != nil {
		return err
	}
	home, err := serverdir.LoadHome(v.dir)
	if err != nil {
		return err
	}
	v.id = home.ID
	if s.team != nil {
		s.updateClients()
	}
	return s.start(v)
}

func (s *storm) remove(a, b *server) error {
	a.isRemoved = true
	b.isRemoved = true
	_, err := s.operate(s.members()[0], "", "members", "remove", a.String(), b.String())
	return err
}

// awaitMembers waits until every member reports exactly the expected voters, and the removed servers have exited.
func (s *storm) awaitMembers() error {
	want := fmt.Sprint(s.members())
	return s.await("the voters to be "+want, func() error {
		for _, v := range s.servers {
			if v.isRemoved && s.isRunning(v) {
				return fmt.Errorf("%v still runs", v)
			}
		}
		statuses, err := s.statuses()
		for _, status := range statuses {
			if got := formatMembers(status); got != want {
				return fmt.Errorf("n%d has %s", status.GetId(), got)
			}
		}
		return err
	})
}

// formatMembers formats a server's view of the membership, such as "[n1 n2 n3:leaving n4:learner]".
func formatMembers(status *wire.StatusReply) string {
	var list []string
	for _, m := range status.GetMembers() {
		name := serverdir.NodeName(raft.ID(m.GetId()))
		if m.GetLearner() {
			name += ":learner"
		} else if m.GetLeaving() {
			name += ":leaving"
		}
		list = append(list, name)
	}
	return fmt.Sprint(list)
}

// statuses queries the status of all members directly, bypassing their proxies.
func (s *storm) statuses() (list []*wire.StatusReply, err error) {
	for _, v := range s.members() {
		status, err := s.statusOf(v)
		if err != nil {
			return nil, err
		}
		list = append(list, status)
	}
	return list, nil
}

func (s *storm) statusOf(v *server) (*wire.StatusReply, error) {
	ctx, cancel := context.WithTimeout(s.machineContext(v), 20*time.Second)
	defer cancel()
	keys, err := realnet.ReadKeys(v.dir)
	if err != nil {
		return nil, err
	}
	status, err := keys.AskStatus(ctx, v.listen)
	if err != nil {
		return nil, fmt.Errorf("%v does not tell its status: %w", v, err)
	}
	s.term = max(s.term, status.GetTerm())
	return status, nil
}

// leader waits until all members respond and one of them is the leader in the highest term.
func (s *storm) leader() (leader *server, err error) {
	err = s.await("a leader", func() error {
		statuses, err := s.statuses()
		if err != nil {
			return err
		}
		for i, status := range statuses {
			if status.GetRole() == wire.Role_ROLE_LEADER && status.GetTerm() == s.term {
				leader = s.members()[i]
				return nil
			}
		}
		return fmt.Errorf("nobody leads in term %d", s.term)
	})
	return leader, err
}
