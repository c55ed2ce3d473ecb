package profile

import (
	"os"
	"path/filepath"

	"parley/internal/sys/durable"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/shell"
	"parley/realnet/client"
)

// Dirs are the directories that parley uses.
type Dirs struct {
	config string // config. Empty: there is none
	State  string // PROFILE/ and history
}

// FindDirs follows PARLEY_HOME, which replaces all of them, or the XDG variables. What is no absolute path counts as
// not set: nothing is read from wherever parley happens to be started.
func FindDirs(getenv func(string) string) (Dirs, error) {
	if home := getenv("PARLEY_HOME"); home != "" {
		return Dirs{config: home, State: home}, nil
	}
	base := func(variable, otherwise string) string {
		if dir := getenv(variable); filepath.IsAbs(dir) {
			return filepath.Join(dir, "parley")
		}
		if home := getenv("HOME"); filepath.IsAbs(home) {
			return filepath.Join(home, otherwise, "parley")
		}
		return ""
	}
	p := Dirs{config: base("XDG_CONFIG_HOME", ".config"), State: base("XDG_STATE_HOME", ".local/state")}
	if p.State == "" {
		return Dirs{}, problem.BadConfig("set PARLEY_HOME to a directory that you own", "cannot find a directory for the profile: HOME and XDG_STATE_HOME are not set")
	}
	return p, nil
}

// ConfigFile is the path of the config file. It is empty if there is no place for one.
func (p Dirs) ConfigFile() string {
	if p.config == "" {
		return ""
	}
	return filepath.Join(p.config, "config")
}

// HistoryFile is the path of the lines typed in line mode. All profiles share it.
func (p Dirs) HistoryFile() string { return filepath.Join(p.State, "history") }

func (p Dirs) profile(name string) string { return filepath.Join(p.State, name) }

// File is the path of one of a profile's files.
func (p Dirs) File(profile, name string) string { return filepath.Join(p.profile(profile), name) }

// Profiles lists the profiles that have a device.
func (p Dirs) Profiles() (names []string) {
	devices, _ := filepath.Glob(p.File("*", "device"))
	for _, path := range devices {
		names = append(names, filepath.Base(filepath.Dir(path)))
	}
	return names
}

// lock opens a lock of a profile. It is next to what it protects, so that every process that uses the profile finds it.
func (p Dirs) lock(profile, what string) (*client.FileLock, error) {
	return client.OpenFileLock(p.File(profile, what+".lock"))
}

// ValidName reports whether name can be a directory beside our own files.
func ValidName(name string) bool {
	return format.ValidName(name) && name != "config" && name != "history" && name != "run"
}

// privateDir makes a directory that only its owner may enter, and refuses one that others may.
func privateDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return problem.BadConfig("", "make %s: %v", dir, err)
	}
	info, err := os.Stat(dir)
	if err != nil {
		return problem.BadConfig("", "look at %s: %v", dir, err)
	}
	if info.Mode().Perm()&0o077 != 0 {
		return problem.BadConfig("chmod 700 "+shell.Path(dir), "%s is accessible to other users (mode %#o)", dir, info.Mode().Perm())
	}
	return nil
}

// privateFile refuses a file that others may read.
func privateFile(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.Mode().Perm()&0o077 != 0 {
		return problem.BadConfig("chmod 600 "+shell.Path(path), "%s is accessible to other users (mode %#o)", path, info.Mode().Perm())
	}
	return nil
}

// ReplaceFile puts data where path is, all of it or nothing, and on the disk before it returns.
func ReplaceFile(path string, data []byte) error {
	// Another process may be writing the same file.
	return durable.ReplaceShared(path, draftsOf(path), durable.Bytes(data))
}
