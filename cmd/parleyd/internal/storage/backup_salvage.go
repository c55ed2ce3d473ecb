package storage

import (
	"context"
	"fmt"
	"os"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet/offline"
	"parley/realnet/progress"
)

// missingListPath returns the path of the file that lists what is missing from a backup of a corrupt server.
func missingListPath(file string) string { return file + ".missing.txt" }

func (c *creation) mustNotExist(file string) error {
	if !c.damaged {
		return nil
	}
	return mustNotExist(missingListPath(file))
}

// salvage passes the intact data of a stopped, corrupt server to take, and stores the list of lost data in c.missing.
func (c *creation) salvage(ctx context.Context, scratch string, take offline.TakeSnapshot) error {
	defer progress.From(ctx).Start("reading what is sound", 0, progress.Percent)()
	return offline.ReadCorrupt(ctx, c.data, scratch, func(w *offline.Whole, missing []string) error {
		c.missing = missing
		return w.Export(take)
	})
}

// report prints what is missing from a backup of a corrupt server to standard error. Unless the backup went to standard
// output, it also writes the list next to the backup.
func (c *creation) report(std cli.Stdio, file string) error {
	if !c.damaged {
		return nil
	}
	if len(c.missing) == 0 {
		fmt.Fprintln(std.Err, "nothing is known to be missing")
		return nil
	}
	text := "Missing from this backup, or not certain:\n\n- " + strings.Join(c.missing, "\n- ") + "\n"
	fmt.Fprint(std.Err, text)
	if file == "-" {
		return nil
	}
	return os.WriteFile(missingListPath(file), []byte(text), 0o600)
}
