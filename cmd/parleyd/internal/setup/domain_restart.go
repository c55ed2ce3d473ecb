package setup

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/sys/bounded"
)

// A container or service passes the same --domain at every start, but the operator may have changed the domain since.
// The server therefore records the flags of its previous start, and applies them only when they change.

const domainFlagsName = "domain-flags"

const domainFlagIgnored = "--domain is unchanged since the last start, so the cluster keeps its current domain. To change it, run parleyd domain set NAME"

// RequestIfChanged is like Request for a server that is starting. It ignores flags that have been applied before.
func (f *DomainFlags) RequestIfChanged(dir string, log *slog.Logger) error {
	previous, err := bounded.ReadFile(filepath.Join(dir, domainFlagsName), bounded.Record)
	isUnknown := errors.Is(err, fs.ErrNotExist)
	switch {
	case f.isRequested:
		return nil
	case err != nil && !isUnknown:
		return fmt.Errorf("read the previous value of --domain: %w", err)
	case isUnknown && f.IsForCreation: // any domain was requested when an earlier version created the server
		if f.command != nil {
			log.Info(domainFlagIgnored)
		}
		return f.saveFlags(dir)
	case f.command == nil && (isUnknown || string(previous) == f.describe()):
		return nil
	case f.command == nil:
		return f.saveFlags(dir)
	case string(previous) == f.describe() && !cli.Exists(dir, "domain-request.json"):
		log.Info(domainFlagIgnored)
		return nil
	}
	return f.Request(dir)
}

func (f *DomainFlags) saveFlags(dir string) error {
	if err := ReplaceFile(filepath.Join(dir, domainFlagsName), []byte(f.describe())); err != nil {
		return fmt.Errorf("record --domain: %w", err)
	}
	return nil
}

// describe returns a line that changes whenever the flags or the CA's root certificate do.
func (f *DomainFlags) describe() string {
	if f.command == nil {
		return "none\n"
	}
	return fmt.Sprintf("%q %q %.8x\n", f.command.Name, f.command.Directory, sha256.Sum256([]byte(f.command.Root)))
}
