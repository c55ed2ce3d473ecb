package setup

import (
	"errors"
	"os"
	"path/filepath"

	"parley/internal/durable"
)

// ReplaceFile is durable.Replace for a file that must belong to the owner of its directory. It fails if it cannot
// give the file away, because a command, unlike a server, does not try again when it ends.
func ReplaceFile(file string, text []byte) error {
	return durable.Replace(file, func(draft *os.File) error {
		_, err := draft.Write(text)
		return errors.Join(err, giveToOwnerOf(filepath.Dir(file), draft))
	})
}
