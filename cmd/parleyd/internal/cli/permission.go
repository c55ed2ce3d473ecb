package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

var namesRemedy = regexp.MustCompile(`chown|sudo|--scratch`)

// explainPermission gives a hint to an error about a path that this user may not use. With sudo -u, that is most often
// the working directory, which is somebody else's home. For other paths, a hint that already names a remedy for this
// stays.
func explainPermission(err error) error {
	// some errors have only the text of their cause
	if err == nil || !strings.Contains(err.Error(), syscall.EACCES.Error()) {
		return err
	}
	exit, ok := errors.AsType[*Error](err)
	if !ok {
		exit = &Error{Code: ExitNo}
	}
	who := "this user"
	if u, err := user.Current(); err == nil {
		who = "the user " + u.Username
	}
	denied, named := errors.AsType[*fs.PathError](err)
	relative := (named && !filepath.IsAbs(denied.Path)) || (!named && !strings.Contains(err.Error(), " /"))
	switch _, here := os.Stat("."); {
	case relative && errors.Is(here, fs.ErrPermission):
		return &Error{exit.Code, fmt.Errorf("%s may not enter the current directory: %w", who, err),
			"change to a folder that this user may use, such as with cd /tmp, or give a whole path to one"}
	case (named || (exit.Hint == "" && strings.Contains(err.Error(), " /"))) && !namesRemedy.MatchString(exit.Hint):
		return &Error{exit.Code, err, who + " may not use that path, or a folder above it. " +
			"Choose a place that this user may use. If the command reads a file, copy the file there"}
	}
	return err
}
