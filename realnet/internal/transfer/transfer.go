// Package transfer contains the code shared by uploads and downloads over both gRPC and HTTP: requests, errors, and the
// limits on slow and concurrent transfers.
package transfer

import (
	"io"
	"time"

	"parley/core/session"
)

// Caller is the device that asks for a transfer.
type Caller struct {
	Device session.DeviceID
	Token  session.Token
	Bot    bool // as in replica.Call
}

// Upload is a file that a client offers.
type Upload struct {
	Key  uint64 // drawn by the client, and the same in each attempt
	Size int64
	Name string
	Body io.Reader // is read only if the file may be uploaded

	ForEmoji bool // the file is for a chat.AddEmoji of Name

	SetDeadline func(time.Time) error // makes a Read of Body fail that waits beyond that time; the zero time is none
	Sum         func() []byte         // the client's SHA-256, once Body has ended; nil: it sends none
}

// Refusal is the error of a transfer, for the client.
type Refusal struct {
	Code  string
	Label string // the limit that was met, such as max-file=100MiB
	Why   string
	Again bool // another attempt may succeed, perhaps at another server
}

func (r *Refusal) Error() string {
	if r.Why == "" {
		return r.Code
	}
	return r.Code + ": " + r.Why
}

// The codes that only transfers have. All others are those of the replica and the chat.
const (
	// Stalled means that an upload or download was too slow, or its connection was closed.
	// Not applied: try again, on a faster connection if you can.
	Stalled = "E_STALLED"
	// Disk means that this server could not write or read the file on its disk.
	// Not applied: try again, on another server if possible, and tell an operator.
	Disk = "E_DISK"
)
