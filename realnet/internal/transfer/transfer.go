// Package transfer contains the code shared by uploads and downloads over both gRPC and HTTP: requests, errors, and the
// limits on slow and concurrent transfers.
package transfer

import (
	"io"
	"time"

	"parley/core/session"
)

// Caller identifies the device that requests a transfer.
type Caller struct {
	Device session.DeviceID
	Token  session.Token
	Bot    bool // Token is the hash of a bot's token
}

// Upload is a client's request to upload a file.
type Upload struct {
	Key  uint64 // idempotency key, chosen randomly by the client and reused on retries
	Size int64
	Name string
	Body io.Reader // read only after the upload has been authorised

	ForEmoji bool // the file is the image for a chat.AddEmoji named Name

	SetDeadline func(time.Time) error // sets the read deadline for Body; the zero time clears it
	// Sum returns the SHA-256 that the client sent, once Body has been read. It is nil if the client sends none.
	Sum func() []byte
}

// Rejection is a transfer error that is reported to the client.
type Rejection struct {
	Code          string
	ExceededLimit string // the limit that was exceeded, such as max-file=100MiB
	Reason        string
	Retryable     bool // a retry may succeed, possibly on another server
}

func (r *Rejection) Error() string {
	if r.Reason == "" {
		return r.Code
	}
	return r.Code + ": " + r.Reason
}

// The error codes that are specific to transfers. All other codes come from packages replica and chat.
const (
	// Stalled means that an upload or download was too slow, or its connection was closed.
	// Not applied: try again, on a faster connection if you can.
	Stalled = "E_STALLED"
	// Disk means that this server could not write or read the file on its disk.
	// Not applied: try again, on another server if possible, and tell an operator.
	Disk = "E_DISK"
)
