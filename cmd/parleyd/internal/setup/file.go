package setup

import (
	"errors"
	"os"
	"path/filepath"

	"parley/internal/sys/durable"
)

// ReplaceFile is like durable.Replace, for a file that must belong to the owner of its directory. It fails if it cannot
// change the owner, because a command, unlike a server, does not retry when it exits.
func ReplaceFile(file string, text []byte) error {
	return durable.Replace(file, func(draft *os.File) error {
		_, err := draft.Write(text)
		return errors.Join(err, durable.ChownToDirOwner(filepath.Dir(file), draft))
	})
}
