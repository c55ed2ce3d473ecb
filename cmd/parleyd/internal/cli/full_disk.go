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
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
	"parley/realnet/wire"
)

const freeSpaceRemedy = "delete other files on that disk, such as logs or old backups, or enlarge it. Don't delete anything in the store and files folders. The server resumes automatically"

// FullDiskHint returns the hint for a server that rejects messages because its disk is full. canErase says whether
// the cluster still accepts commands that erase data.
func FullDiskHint(canErase bool) string {
	if canErase {
		return freeSpaceRemedy + ".\nOr erase data, which frees space within ten minutes:\n  parleyd room delete ROOM\n  parleyd retention DAYS"
	}
	return freeSpaceRemedy + ".\nTo free enough space for erasing, restart each full server with --ballast 0: docs/operating/troubleshooting.md"
}

// IsSnapshotOutOfSpace reports whether err means that a running server couldn't provide a snapshot, which it first writes
// to its own disk.
func IsSnapshotOutOfSpace(err error) bool { return errors.Is(err, sqlite.ErrNoRoomForSnapshot) }

// noSpaceError explains that the server in data rejected a command for lack of disk space.
func noSpaceError(data string, refused *operator.RejectedError) error {
	text := "a server's disk is too full for this command"
	if home, err := serverdir.LoadHome(data); err == nil && home.Alone() {
		free, _ := realnet.FreeSpace(data)
		text = fmt.Sprintf("the disk of %s is too full for this command: %s are free", data, Size(free).Rounded())
	}
	return &Error{ExitNo, explainedRejection{refused, text}, freeSpaceRemedy + "; parleyd status shows how much space is needed"}
}

// FullDisksError reports a call that timed out while some servers had full disks. It wraps the call's error, which
// determines the exit code.
type FullDisksError struct {
	Servers []string
	Err     error
}

// Error names the full servers instead of suggesting a lost majority.
func (e *FullDisksError) Error() string {
	return "timed out, because the disk is full on " + strings.Join(e.Servers, ", ") +
		Either(errors.Is(e.Err, operator.ErrOutcomeUnknown), ". The command may still take effect", "")
}

// Unwrap returns Err.
func (e *FullDisksError) Unwrap() error { return e.Err }

const statusTimeout = time.Second

// askMembers returns the status of each member, or nil if it doesn't respond. ctx may have expired.
func askMembers(ctx context.Context, data string) []*wire.StatusReply {
	home, err := serverdir.LoadHome(data)
	keys, keysErr := realnet.ReadKeys(data)
	if errors.Join(err, keysErr) != nil {
		return nil
	}
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), statusTimeout)
	defer stop()
	servers := home.Servers()
	replies := make([]*wire.StatusReply, len(servers))
	var asking sync.WaitGroup
	for i, server := range servers {
		asking.Go(func() { replies[i], _ = keys.AskStatus(ctx, server.Address) })
	}
	asking.Wait()
	return replies
}

// explainFullDisks returns a better error for a call that timed out, if full disks are the cause. Otherwise it returns
// nil.
func explainFullDisks(ctx context.Context, data string, unanswered error) error {
	servers := askMembers(ctx, data)
	var full []string
	for _, r := range servers {
		if r.GetFull() && r.GetLeader() != 0 {
			full = append(full, serverdir.NodeName(raft.ID(r.GetId())))
		}
	}
	if len(full) == 0 {
		return nil
	}
	hint := FullDiskHint(false)
	if 2*len(full) < len(servers) {
		hint = freeSpaceRemedy + ".\nMeanwhile, run the command on another server, and start those that are down"
	}
	return &Error{ExitNo, &FullDisksError{full, unanswered}, hint}
}
