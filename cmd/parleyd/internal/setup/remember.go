package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"unicode/utf8"
)

// Remembered holds the settings that a server keeps across restarts. Values are in command-line form, and most keys are
// flag names. Versions 0.1 and 0.2 ignore the file, and parleyd recover keeps it.
type Remembered map[string]string

// A remembered flag also accepts these special values.
const (
	// Off turns the feature off.
	Off = "off"
	// Default makes the server forget the value.
	Default = "default"
)

// With returns a copy of r with changes applied.
func (r Remembered) With(changes Remembered) Remembered {
	next := Remembered{}
	maps.Copy(next, r)
	maps.Copy(next, changes)
	return next
}

// RememberedFile returns the path of the settings file in the data directory.
func RememberedFile(data string) string { return filepath.Join(data, "serve.json") }

// Recall reads the remembered settings from the data directory. It returns nil if the file does not exist.
func Recall(data string) (Remembered, error) {
	text, err := os.ReadFile(RememberedFile(data))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var r Remembered
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", RememberedFile(data), err)
	}
	return r, nil
}

var rememberMu sync.Mutex

// Remember durably updates the given settings and keeps the others. An empty value deletes a setting, and a corrupt
// file is replaced. Only one process at a time may call it for a directory.
func Remember(data string, changes Remembered) error {
	rememberMu.Lock()
	defer rememberMu.Unlock()
	old, err := Recall(data)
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
	return ReplaceFile(RememberedFile(data), append(text, '\n'))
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

var (
	// PageFlags lists the flags that configure where and how the web app is served.
	PageFlags = []string{"web", "web-cert", "web-key", "web-url", "web-name"}
	// PortFlags lists the flags for optional listeners. If the server can't listen on such an address, it runs without
	// it and keeps retrying.
	PortFlags = []string{"web", "metrics", "domain-listen"}
	// AddressFlags lists all remembered flags that determine where a server is reached.
	AddressFlags = slices.Concat([]string{"listen"}, PageFlags, PortFlags[1:])
)
