package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"parley/core/replica"
	"parley/core/store"
	"parley/internal/terminal/shell"
	"parley/realnet"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// remedy says what to do, for one of several servers and for one that is alone: nobody has what that one loses.
type remedy struct{ several, alone string }

func (r remedy) of(alone bool) string {
	if alone {
		return r.alone
	}
	return r.several
}

const (
	restoreCommand = "parleyd backup restore FILE --name n1 --peers n1=HOST:PORT --data NEW_DIR"
	joinHere       = "parleyd join --data NEW_DIR here, with an empty directory"
)

var (
	diskRemedy = remedy{
		several: "no acknowledged data is lost, and the other servers keep working as long as they are a majority. Check the disk (see dmesg), then start the server again",
		alone:   "check the disk (see dmesg), then start the server again. No other server has this data: if the disk fails intermittently, copy the whole directory to another disk first",
	}
	missingRemedy = remedy{
		several: "if its database was moved, move it back. If it is lost, keep this server stopped, because it has lost its votes and acknowledged entries",
		alone:   "if its database was moved, move it back. If it is lost, create a new cluster from a backup: " + restoreCommand,
	}
	damagedRemedy    = "keep the directory unchanged, because no other server has the missing data. Save what is intact with  parleyd backup create FILE --data DIR --damaged  and create a new cluster from that backup with  " + restoreCommand
	rolledBackRemedy = "if you still have its newest data directory, put all of it back. If it is lost, create a new cluster from this " +
		"server's data: parleyd backup create FILE, then " + restoreCommand
)

// replaceRemedy follows what is said of a server that must stay off. It cannot know whether the others go on.
func replaceRemedy(h *serverdir.Home) string {
	return fmt.Sprintf(".\nIf a majority of the servers is running, add this machine as a new member: run parleyd invite server --instead-of %s on one of them, and %s.\n%s",
		serverdir.NodeName(h.ID), joinHere, UnknownMajorityRemedy)
}

// ExplainDataError says what to do about what ended the server in dir, or keeps a command from its data: whether a person must look
// at the directory, something has run out, or the disk fails.
func ExplainDataError(dir string, err error) error {
	if err == nil || errors.As(err, new(*Error)) {
		return err
	}
	if errors.Is(err, realnet.ErrHung) {
		return &Error{ExitTryAgain, err, "check the disk (see dmesg), then start the server again. If the disk is lost: docs/operating/recovery.md"}
	}
	home, unknown := serverdir.LoadHome(dir)
	alone := unknown == nil && home.Alone()
	path, owner, us := serverdir.FindForeignFile(dir)
	var refused *sqlite.Refused
	var old *replica.OlderProgram
	var foreign *serverdir.ForeignFilesError
	switch {
	case errors.As(err, &foreign):
		return Misconfigured(err, "if this directory is a copy, "+OwnFilesRemedy+". If no other server uses that folder, delete "+shell.Path(foreign.Record))
	case errors.Is(err, realnet.ErrRemoved):
		return Misconfigured(err,
			"this data directory cannot be used again. To add the machine as a new member, run parleyd invite server on any server, and "+joinHere)
	case errors.Is(err, realnet.ErrSuperseded):
		return Misconfigured(err,
			"nothing was deleted, and parleyd backup create FILE saves this server's data. To add the machine to the new cluster, run parleyd invite server on the new cluster, and "+joinHere)
	case errors.Is(err, realnet.ErrTwin):
		return Misconfigured(err,
			"do not start this copy again. To add another server, run parleyd invite server on any server, and "+joinHere)
	case isLogConflict(err):
		return &Error{ExitDisk, err, conflictRemedy}
	case errors.As(err, &old):
		return Misconfigured(err, "run a newer version of parleyd here: the other servers already use one. No data was changed")
	case errors.As(err, &refused) && refused.Reason == sqlite.Damaged:
		hint := remedy{refused.Hint, damagedRemedy}
		if refused.Verdict == sqlite.Rollback {
			hint.alone = rolledBackRemedy
		}
		if unknown == nil && (refused.Verdict == sqlite.Rollback || refused.Verdict == sqlite.LostTail) {
			hint.several += replaceRemedy(home)
		}
		return &Error{ExitDisk, err, hint.of(alone)}
	case errors.As(err, &refused) && refused.Reason == sqlite.Missing && unknown == nil:
		return Misconfigured(err, remedy{missingRemedy.several + replaceRemedy(home), missingRemedy.alone}.of(alone))
	case errors.As(err, &refused) && refused.MayBeCorrupt && unknown == nil:
		return Misconfigured(err, remedy{refused.Hint + replaceRemedy(home), refused.Hint}.of(alone)) // damage can look like another version
	case errors.As(err, &refused):
		return Misconfigured(err, refused.Hint)
	case path != "" && (errors.Is(err, fs.ErrPermission) || sqlite.Failed(err)):
		return Misconfigured(fmt.Errorf("%w: %s is owned by %s, but parleyd is running as %s",
			err, path, owner, us), DirOf(dir).ownerRemedy(owner, us))
	}
	return openError(err, alone)
}

// conflictRemedy is for a server whose log contradicts a peer's, which happens after an undetected disk rollback.
const conflictRemedy = "this server's log conflicts with the cluster's, possibly because another server was restored " +
	"from a disk snapshot. The cluster may have lost acknowledged messages, and this directory may hold the only " +
	"copy. " + retrieveRemedy

const retrieveRemedy = "Keep this server stopped. To retrieve the messages, copy its directory to COPY and run  " +
	"parleyd recover --trial --advertise 127.0.0.1:5056 --data COPY  and  parleyd serve --web off --data COPY  and then, " +
	"in another terminal:  parleyd export FILE --private --data COPY"

// isLogConflict reports whether Raft stopped the server. The replica passes on Raft's reason only as text.
func isLogConflict(err error) bool {
	fatal, ok := errors.AsType[*realnet.FatalError](err)
	return ok && strings.HasPrefix(fatal.Err.Error(), "raft: ")
}

// ownerRemedy is for a user, us, who cannot open a file of another owner. It never takes the service's files away from it.
func (d ServerDir) ownerRemedy(owner, us string) string {
	if d.Service && us != serviceUser {
		return sudoRemedy
	}
	path := d.path
	if info, err := os.Lstat(path); err == nil && info.Mode()&fs.ModeSymlink != 0 {
		path += "/" // else chown changes only the link
	}
	chown := fmt.Sprintf("as root, make %s the owner of the whole directory:  chown -R %[1]s %s", us, shell.Path(path))
	return Either(d.Service, chown, "run parleyd as "+owner+", or "+chown)
}

// openError is refuse for what the system says, whatever directory it is about.
func openError(err error, alone bool) error {
	err = realnet.Judged(err)
	what, more := serverdir.Shortage(err)
	switch {
	case errors.Is(err, syscall.EROFS):
		return Misconfigured(err,
			"mount the file system read-write. If it became read-only unexpectedly, its disk has failed: see dmesg")
	case errors.Is(err, syscall.EPERM): // not for want of rights: that is EACCES
		return Misconfigured(err, "even the owner is denied access, so check for a file made immutable (lsattr -d shows it, chattr -i undoes it), or a security module")
	case errors.Is(err, fs.ErrPermission):
		return Misconfigured(err,
			"run parleyd as the user who owns the directory, or change the owner as root: chown -R USER DIR")
	case errors.Is(err, syscall.EADDRINUSE):
		return Misconfigured(err,
			"check whether the server is already running. If another program uses that address, move this server with --advertise HOST:PORT")
	case what != "":
		return &Error{ExitDisk, err, fmt.Sprintf("the machine has run out of %s. No acknowledged data is lost; %s, then try again",
			what, more)}
	case store.EndingOf(err) == store.TryAgain, errors.As(err, new(*realnet.FatalError)):
		return &Error{ExitDisk, err, diskRemedy.of(alone)}
	}
	return Misconfigured(err, "")
}

// OwnFilesRemedy is for a directory that shares its folder of files with another.
const OwnFilesRemedy = "it needs its own attachments folder: replace the link with a copy of the folder, or remove the link to continue without attachments"
