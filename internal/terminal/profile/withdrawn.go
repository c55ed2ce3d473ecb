package profile

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/realnet/client"
)

// MigrateWithdrawals moves the withdrawals of version 0.6 into the outbox. That version stored each one as an empty
// marker file. Call it before a client loads the outbox, because the client starts sending immediately.
func (p *Profile) MigrateWithdrawals(box *client.OutboxFile) error {
	entries, err := os.ReadDir(p.Path(""))
	isMarker := func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), "withdrawn-") }
	if err != nil || !slices.ContainsFunc(entries, isMarker) {
		return err
	}
	var markers []string
	err = box.Withdraw(func(line client.PendingLine) bool {
		if _, isMessage := line.Command.(chat.Send); !isMessage {
			return false
		}
		sum := sha256.Sum256(fmt.Append(nil, p.Device.Secret, line.DSeq, chat.EncodeCommand(line.Command)))
		marker := p.Path(fmt.Sprintf("withdrawn-%x.of-%d", sum[:8], p.Device.UID))
		if _, err := os.Stat(marker); err != nil {
			return false
		}
		markers = append(markers, marker)
		return true
	})
	if err != nil {
		return err
	}
	for _, marker := range markers {
		_ = os.Remove(marker) // a leftover marker matches no other message
	}
	return nil
}
