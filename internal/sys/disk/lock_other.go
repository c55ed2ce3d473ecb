//go:build !unix

package disk

import (
	"errors"
	"os"
)

func flock(*os.File) (bool, error) {
	return false, errors.New("file locks are not supported on this system")
}

func unlock(*os.File) error { return nil }
