package storage

import (
	"context"
	"fmt"
	"os"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet"
	"parley/realnet/progress"
)

// checkAfterLoss follows a list of what is missing. Nothing refers to these rows, so their loss cannot be noticed.
const checkAfterLoss = "A guest's role, a second factor, company sign-in or backup-recipient can be lost without being listed.\n" +
	"In the new cluster, check them with parleyd user list, parleyd sso and parleyd set.\n"

// missingFile lists what is not in a backup of a damaged server.
func missingFile(file string) string { return file + ".missing.txt" }

func (c *creation) mustNotExist(file string) error {
	if !c.damaged {
		return nil
	}
	return mustNotExist(missingFile(file))
}

// salvage gives take what is sound in a damaged server that does not run, and keeps the list of what is not.
func (c *creation) salvage(ctx context.Context, scratch string, take realnet.TakeSnapshot) error {
	defer progress.From(ctx).Start("reading what is sound", 0, progress.Share)()
	return realnet.ReadDamaged(ctx, c.data, scratch, func(w *realnet.Whole, missing []string) error {
		c.missing = missing
		return w.Export(take)
	})
}

// report tells what is missing from a backup of a damaged server: on standard error, and beside the file,
// if there is one.
func (c *creation) report(std cli.Stdio, file string) error {
	if !c.damaged {
		return nil
	}
	if len(c.missing) == 0 {
		fmt.Fprintln(std.Err, "nothing is known to be missing")
		return nil
	}
	text := "Missing from this backup, or not certain:\n\n- " + strings.Join(c.missing, "\n- ") +
		"\n\n" + checkAfterLoss
	fmt.Fprint(std.Err, text)
	if file == "-" {
		return nil
	}
	return os.WriteFile(missingFile(file), []byte(text), 0o600)
}
