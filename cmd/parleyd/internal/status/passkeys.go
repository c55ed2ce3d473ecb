package status

import (
	"fmt"
	"io"

	"parley/cmd/parleyd/internal/cli"
)

func (v *View) printPasskeys(w io.Writer) {
	if v.StrandedPasskeys == "" {
		return
	}
	fmt.Fprintf(w, "warning: %s. Switching back to the previous name restores them. Otherwise, these users must sign in with their password and a 2FA code, and add a new passkey. For a user without codes, run parleyd user reset-factors NAME\n",
		cli.OneLine(v.StrandedPasskeys))
}
