package problem

import (
	"cmp"

	"parley/internal/terminal/exit"
)

// These codes identify the errors that don't come from the cluster.
const (
	// NotSignedIn means that the terminal profile has no account.
	// Not applied: run `parley login`.
	NotSignedIn = "E_NOT_SIGNED_IN"
	// ProfileInUse means that another `parley` is receiving this terminal profile's messages.
	// Not applied: close it, or use another `--profile`.
	ProfileInUse = "E_PROFILE_IN_USE"
	// KeyReused means that the `--id` was already used for a different message.
	// Not applied: use a new key, or repeat the original command exactly.
	KeyReused = "E_KEY_REUSED"
	// badUsage means that a command's arguments or flags are invalid.
	// Not applied: see the command's `--help`.
	badUsage = "E_USAGE"
	// badInput means that `parley` found that a name, text, link or file is invalid.
	// Not applied: correct the input.
	badInput = "E_BAD_INPUT"
	// readFailed means that `parley` could not read a local file.
	// Not applied: check the path and its permissions.
	readFailed = "E_READ_FAILED"
	// notFound means that `parley` did not find the named item, such as a device or an invite.
	// Not applied: check the name or ID.
	notFound = "E_NOT_FOUND"
	// notApplied means that a timeout or another temporary problem stopped `parley`.
	// Not applied: run the command again.
	notApplied = "E_NOT_APPLIED"
	// internalError means that a consistency check in `parley` failed.
	// Unknown: report the bug.
	internalError = "E_INTERNAL"
	// exists means that the output file already exists.
	// Not applied: remove it, or choose another path.
	exists = "E_EXISTS"
	// writeFailed means that `parley` could not write a local file, or a download was corrupted.
	// Not applied: check the disk, and run the command again.
	writeFailed = "E_WRITE_FAILED"
	// isUnconfirmed means that `parley` got no confirmation for a command.
	// Unknown: run `parley outbox retry`.
	isUnconfirmed = "E_UNCONFIRMED"
	// mismatch means that a server's version, cluster or key is not the one that `parley` expects.
	// Not applied: follow the hint, or contact the server operator.
	mismatch = "E_MISMATCH"
	// rejected means that `parley` found that the command is not allowed, or the device was signed out.
	// Rejected: follow the hint.
	rejected = "E_REJECTED"
	// badConfig means that a global flag, an environment variable or a local configuration file is invalid.
	// Not applied: correct the configuration.
	badConfig = "E_CONFIG"
	// interrupted means that Ctrl+C stopped `parley` before its command was confirmed.
	// Unknown: run `parley outbox retry`.
	interrupted = "E_INTERRUPTED"
	// failed means that a command had a negative result, or an error with no specific code.
	// Not applied or unknown: read the message.
	failed = "E_FAILED"
)

// codesByExit holds the code of an error that has no more specific one.
var codesByExit = map[int]string{
	exit.Usage:       badUsage,
	exit.Data:        badInput,
	exit.NoInput:     readFailed,
	exit.NoSuch:      notFound,
	exit.NotApplied:  notApplied,
	exit.Bug:         internalError,
	exit.NameTaken:   exists,
	exit.IO:          writeFailed,
	exit.Unknown:     isUnconfirmed,
	exit.Protocol:    mismatch,
	exit.Refused:     rejected,
	exit.Config:      badConfig,
	exit.Interrupted: interrupted,
}

// JSONCode returns the error's code for JSON output, which is never empty.
func (p *Error) JSONCode() string { return cmp.Or(p.Code, codesByExit[p.Exit], failed) }
