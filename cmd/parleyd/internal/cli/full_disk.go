package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"parley/core/raft"
	"parley/realnet"
	"parley/realnet/wire"
)

const freeSpaceRemedy = "delete other files on that disk, such as logs or old backups, or enlarge it. " +
	"Delete nothing in the folders store and files. The server goes on by itself"

// FullDiskRemedy names the ways out for a server that refuses messages. canErase: the cluster still takes
// commands that erase.
func FullDiskRemedy(canErase bool) string {
	if canErase {
		return freeSpaceRemedy + ".\nOr erase, which frees space within ten minutes:" +
			"\n  parleyd room delete ROOM\n  parleyd retention DAYS"
	}
	return freeSpaceRemedy +
		".\nTo get room for erasing, restart each full server with --ballast 0: docs/operating/troubleshooting.md"
}

// NoRoomForSnapshot reports whether a running server could not give its rows, because it writes them to its own disk
// first. Only the text of that error crosses the socket.
func NoRoomForSnapshot(err error) bool {
	return err != nil && strings.Contains(err.Error(), "no room for a snapshot")
}

// noSpaceError is for a command that the server in data has refused for lack of space.
func noSpaceError(data string, refused *realnet.RefusedError) error {
	text := "a server's disk is too full for this command"
	if home, err := realnet.LoadHome(data); err == nil && home.Alone() {
		free, _ := realnet.FreeSpace(data)
		text = fmt.Sprintf("the disk of %s is too full for this command: %s are free", data, Size(free).Rounded())
	}
	return &Error{ExitNo, explainedRefusal{refused, text}, freeSpaceRemedy + "; parleyd status says how much it needs"}
}

// FullDisksError is a call that got no answer while servers had full disks. It wraps the call's error, on which exit
// codes depend.
type FullDisksError struct {
	Servers []string
	Err     error
}

// noMajorityGuess is in the error of each call that got no answer in time.
const noMajorityGuess = "is there a majority?"

// Error names the servers in place of the guess at a missing majority.
func (e *FullDisksError) Error() string {
	cause := "the disk is full on " + strings.Join(e.Servers, ", ") + "."
	return strings.TrimSuffix(strings.Replace(e.Err.Error(), noMajorityGuess, cause, 1), ".")
}

// Unwrap returns Err.
func (e *FullDisksError) Unwrap() error { return e.Err }

const statusTimeout = time.Second

// askMembers returns the status of each member, or nil and an error if it doesn't respond. ctx may have expired.
func askMembers(ctx context.Context, data string) ([]*wire.StatusReply, []error) {
	home, err := realnet.LoadHome(data)
	keys, keysErr := realnet.ReadKeys(data)
	if errors.Join(err, keysErr) != nil {
		return nil, nil
	}
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), statusTimeout)
	defer stop()
	servers := home.Servers()
	replies := make([]*wire.StatusReply, len(servers))
	errs := make([]error, len(servers))
	var asking sync.WaitGroup
	for i, server := range servers {
		asking.Go(func() { replies[i], errs[i] = keys.AskStatus(ctx, server.Address) })
	}
	asking.Wait()
	return replies, errs
}

// blameFullDisks explains a call that got no answer, if full disks are the cause. Otherwise it returns nil.
func blameFullDisks(ctx context.Context, data string, unanswered error) error {
	servers, _ := askMembers(ctx, data)
	var full []string
	for _, r := range servers {
		if r.GetFull() && r.GetLeader() != 0 {
			full = append(full, realnet.NodeName(raft.ID(r.GetId())))
		}
	}
	if len(full) == 0 {
		return nil
	}
	hint := FullDiskRemedy(false)
	if 2*len(full) < len(servers) {
		hint = freeSpaceRemedy + ".\nMeanwhile give the command on another server, and start those that are down"
	}
	return &Error{ExitNo, &FullDisksError{full, unanswered}, hint}
}
