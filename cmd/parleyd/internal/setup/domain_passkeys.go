package setup

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet/operator"
)

// warnOfPasskeys lists the users whose passkeys are registered for a host name other than domain, which may be empty.
// The cluster keeps these passkeys, so they work again if the old name is restored.
func warnOfPasskeys(ctx context.Context, w io.Writer, data, domain string) {
	owners := map[string][]string{}
	for a, err := range operator.ReadAccounts(ctx, data, "") {
		if err != nil {
			fmt.Fprintf(w, "parleyd: warning: passkeys stop working when the web app's domain changes, and their owners cannot be listed: %v\n", err)
		} else if a.Passkeys > 0 && a.PasskeyHost != domain {
			owners[a.PasskeyHost] = append(owners[a.PasskeyHost], a.Name)
		}
	}
	for _, host := range slices.Sorted(maps.Keys(owners)) {
		fmt.Fprintf(w, "parleyd: warning: passkeys that were created for %s don't work on any other domain. These users have one: %s\n",
			host, strings.Join(owners[host], ", "))
	}
	if len(owners) > 0 {
		fmt.Fprintf(w, "They must sign in with their password and a 2FA or recovery code, and add a new passkey. For a user without codes: %s\n",
			cli.DirOf(data).Command("parleyd user reset-factors NAME"))
	}
}
