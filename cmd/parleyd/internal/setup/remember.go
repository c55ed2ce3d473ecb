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

// Remembered is what a server keeps from one start to the next: values as a command line has them, most under the name
// of their flag. Versions 0.1 and 0.2 ignore the file, and recover leaves it in place.
type Remembered map[string]string

// What a remembered flag takes besides a value of its own.
const (
	// Off turns the feature off.
	Off = "off"
	// Default makes the server forget the value.
	Default = "default"
)

// With gives a copy in which some values are replaced.
func (r Remembered) With(changes Remembered) Remembered {
	next := Remembered{}
	maps.Copy(next, r)
	maps.Copy(next, changes)
	return next
}

// RememberedFile returns the path of the file that has what the server in data remembers.
func RememberedFile(data string) string { return filepath.Join(data, "serve.json") }

// Recall reads what the server in data remembers. A server without the file remembers nothing.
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

var remembering sync.Mutex

// Remember changes some values durably, and keeps the others. An empty value is forgotten, and a damaged file is
// replaced. Only one process may call it for a directory at a time.
func Remember(data string, changes Remembered) error {
	remembering.Lock()
	defer remembering.Unlock()
	old, err := Recall(data)
	if errors.As(err, new(*fs.PathError)) {
		return err
	}
	next := old.With(nil)
	for name, value := range changes {
		if !utf8.ValidString(value) { // JSON would keep another text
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
	text, _ := json.MarshalIndent(next, "", "  ") // plain data
	return ReplaceFile(RememberedFile(data), append(text, '\n'))
}

// Absolute is filepath.Abs, but .. means what it means to the system, also if a link led to the working directory.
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
	// PageFlags say where and how the page is served.
	PageFlags = []string{"web", "web-cert", "web-key", "web-url", "web-name"}
	// PortFlags name addresses that the server does without, and tries again, while it cannot listen there.
	PortFlags = []string{"web", "metrics", "domain-listen"}
	// AddressFlags are all remembered flags that say where a server is reached.
	AddressFlags = slices.Concat([]string{"listen"}, PageFlags, PortFlags[1:])
)
