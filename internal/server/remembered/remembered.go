// Package remembered stores the flags and other settings that a server keeps across restarts.
package remembered

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"unicode/utf8"

	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
)

// Settings holds the settings that a server keeps across restarts. Values are in command-line form, and most keys are
// flag names. Versions 0.1 and 0.2 ignore the file, and parleyd recover keeps it.
type Settings map[string]string

// A remembered flag also accepts these special values.
const (
	// Off turns the feature off.
	Off = "off"
	// Default makes the server forget the value.
	Default = "default"
)

// With returns a copy of r with changes applied.
func (r Settings) With(changes Settings) Settings {
	next := Settings{}
	maps.Copy(next, r)
	maps.Copy(next, changes)
	return next
}

// File returns the path of the settings file in the data directory.
func File(data string) string { return filepath.Join(data, "serve.json") }

// Load reads the remembered settings from the data directory. It returns nil if the file does not exist.
func Load(data string) (Settings, error) {
	text, err := bounded.ReadFile(File(data), bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var r Settings
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("%s is corrupt: %w", File(data), err)
	}
	return r, nil
}

var updateMu sync.Mutex

// Update durably updates the given settings and keeps the others. An empty value deletes a setting, and a corrupt
// file is replaced. Only one process at a time may call it for a directory.
func Update(data string, changes Settings) error {
	updateMu.Lock()
	defer updateMu.Unlock()
	old, err := Load(data)
	if errors.As(err, new(*fs.PathError)) {
		return err
	}
	next := old.With(nil)
	for name, value := range changes {
		if !utf8.ValidString(value) { // JSON encoding would alter the value
			return fmt.Errorf("%q is not UTF-8", value)
		}
		next[name] = value
		if value == "" {
			delete(next, name)
		}
	}
	if err == nil && maps.Equal(next, old) {
		return nil
	}
	text, _ := json.MarshalIndent(next, "", "  ") // cannot fail for this type
	return durable.Replace(File(data), func(draft *os.File) error {
		_, err := draft.Write(append(text, '\n'))
		return errors.Join(err, durable.ChownToDirOwner(data, draft))
	})
}

// Absolute is like filepath.Abs, but resolves symlinks in the working directory first, so that a leading .. means the
// same as it does to the operating system.
func Absolute(path string) (string, error) {
	if filepath.IsAbs(path) {
		return filepath.Clean(path), nil
	}
	wd, err := os.Getwd()
	if err == nil {
		wd, err = filepath.EvalSymlinks(wd)
	}
	return filepath.Join(wd, path), err
}
