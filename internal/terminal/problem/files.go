package problem

import (
	"errors"
	"fmt"
	"strings"

	"parley/core/session"
	"parley/internal/terminal/exit"
	"parley/realnet/client"
)

// fileSentences overrides sentences for errors from an upload or download.
var fileSentences = map[string]errorTemplate{
	"E_EMPTY":     {exit.Data, "{file} is empty", ""},
	"E_TOO_LARGE": {exit.Data, "{file} is too large", "compress or split it; the max-file setting controls the limit"},
	"E_NO_SPACE": {exit.NotApplied, "the servers don't have enough disk space for {file}",
		diskRemedy + ". Messages without files may still work"},
	"E_NO_SUCH_FILE": {exit.NoSuch, "{file} no longer exists, or you do not have access to it", "its message may have been deleted"},
	"E_FILE_LOST": {exit.NoSuch, "{file} is missing from all servers",
		"ask the sender to upload it again, or the server operator to restore it from a backup"},
	"E_STALLED": {exit.NotApplied, "the transfer of {file} timed out",
		"run the command again on a faster connection"},
	"E_DISK": {exit.NotApplied, "could not transfer {file} because of a disk error on the servers",
		"try again later, or contact the server operator"},
	"E_BAD_FILE": {exit.Data, "{file} was corrupted during the upload", "run the command again"},
}

// fileLimits holds the messages for file limits, keyed by the limit's name in the error's label. {n} is the limit's
// value.
var fileLimits = map[string]struct{ text, hint string }{
	"max-file": {"{file} is too large: the limit is {n} (max-file)",
		"compress or split it, or ask an administrator to raise the limit: parley settings max-file SIZE"},
	"file-quota": {"{file} would exceed your storage quota of {n} (file-quota)",
		"delete messages with attachments to free space, or ask an administrator to raise the limit: parley settings file-quota SIZE"},
	"file-quota-cluster": {"{file} would exceed the team's storage quota of {n} (file-quota-cluster)",
		"ask an administrator to raise the limit: parley settings file-quota-cluster SIZE"},
	"guest-daily-files": {"{file} would exceed the daily upload limit of {n} for guests (guest-daily-files)",
		"try again in 24 hours, or ask an administrator to raise the limit: parley settings guest-daily-files SIZE"},
	"cluster-files": {"cannot upload {file}: the cluster has reached its limit of {n} files",
		"delete messages with attachments to make room"},
	"waiting-files": {"cannot upload {file}: you have {n} uploads that were never sent",
		"try again later; unsent uploads expire after a day"},
}

// aboutFile adapts s to an error from an upload or download.
func (s errorTemplate) aboutFile(code, label string) errorTemplate {
	if words, known := fileSentences[code]; known {
		s = words
	}
	name, value, _ := strings.Cut(label, "=")
	if words, known := fileLimits[name]; known {
		s.text = strings.ReplaceAll(words.text, "{n}", value)
		s.hint = words.hint
	}
	return s
}

// OfTransfer converts an error from uploading or downloading the named file into an *Error. Other local errors are
// returned unchanged.
func OfTransfer(err error, name string) error { return ofTransfer(err, Details{File: name}) }

func ofTransfer(err error, d Details) error {
	name := d.File
	if refusal, ok := errors.AsType[*client.FileError](err); ok {
		d.Label = refusal.Label
		if refusal.Why != "" {
			d.Why = errors.New(refusal.Why)
		}
		p := Refusal(session.Rejected, refusal.Code, d)
		if p.Exit == exit.NotApplied {
			p.Class = ClassName(session.NotApplied)
		}
		return p
	}
	switch {
	case errors.Is(err, client.ErrFileChanged):
		return &Error{Exit: exit.NoInput, Text: fmt.Sprintf("%q changed while it was being read", name),
			Hint: "send it when it is complete, or send a copy"}
	case errors.Is(err, client.ErrChecksumMismatch):
		return &Error{Exit: exit.IO, Text: fmt.Sprintf("%q was corrupted during the download (checksum mismatch)",
			name), Hint: "run the command again"}
	}
	problem := OfOutcome(client.Outcome{Err: err}, d)
	// Replace the generic "no majority" text, because a majority may be up while the only server with the file is down.
	if none, ok := errors.AsType[*client.NotAppliedError](err); ok && none.Code == "E_UNAVAILABLE" &&
		none.Cause != nil && Obstacle(none.Cause) == nil {
		From(problem).Text = fmt.Sprintf("could not transfer %q: %s", name, Reason(none.Cause))
	}
	return problem
}

const diskRemedy = "a server's disk is full. An operator must free space there, or an administrator must erase a room or old messages; " +
	"see parleyd status"
