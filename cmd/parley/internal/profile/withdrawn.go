package profile

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"parley/core/chat"
	"parley/realnet/client"
)

// Withdrawals marks the messages in a device's outbox that their author has withdrawn. Only the cluster can void a number,
// and the outbox forgets that wish when its process ends. Each mark is an empty file, so processes need no lock.
type Withdrawals struct {
	dir    string
	device Device
}

// Withdrawals returns those of the present device.
func (p *Profile) Withdrawals() Withdrawals { return Withdrawals{p.Path(""), *p.Device} }

func (w Withdrawals) path(line client.PendingLine) string {
	sum := sha256.Sum256(fmt.Append(nil, w.device.Secret, line.DSeq, chat.EncodeCommand(line.Command)))
	return fmt.Sprintf("%s/withdrawn-%x.of-%d", w.dir, sum[:8], w.device.UID)
}

// Has reports whether a line is marked.
func (w Withdrawals) Has(line client.PendingLine) bool {
	if _, isMessage := line.Command.(chat.Send); !isMessage {
		return false
	}
	_, err := os.Stat(w.path(line))
	return err == nil
}

// Add marks a line.
func (w Withdrawals) Add(line client.PendingLine) error { return ReplaceFile(w.path(line), nil) }

// Remove drops the mark of a line that has its answer.
func (w Withdrawals) Remove(line client.PendingLine) error {
	if err := os.Remove(w.path(line)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
