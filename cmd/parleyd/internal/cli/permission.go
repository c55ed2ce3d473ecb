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

var permissionHintPattern = regexp.MustCompile(`chown|sudo|--scratch`)

// explainPermission adds a hint to a permission error. Under sudo -u, the usual cause is that the working directory is
// another user's home. For other paths, an existing hint that already addresses permissions is kept.
func explainPermission(err error) error {
	// Match the message, because some errors include their cause only as text.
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
		return &Error{exit.Code, fmt.Errorf("%s cannot access the current directory: %w", who, err),
			"change to an accessible folder, for example with cd /tmp, or pass an absolute path"}
	case (named || (exit.Hint == "" && strings.Contains(err.Error(), " /"))) && !permissionHintPattern.MatchString(exit.Hint):
		return &Error{exit.Code, err, who + " cannot access that path or one of its parent folders. Choose an accessible location. If the command reads a file, copy the file there"}
	}
	return err
}
