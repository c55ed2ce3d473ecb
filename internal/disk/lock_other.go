//go:build !unix

package disk

import (
	"errors"
	"os"
)

func flock(*os.File) (bool, error) {
	return false, errors.New("this system has no file locks that Parley knows")
}

func unlock(*os.File) error { return nil }
